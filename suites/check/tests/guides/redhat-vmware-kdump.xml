<!-- Red Hat: wait for a crash dump, and then ask vCenter. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="dump" class="stonith" type="fence_kdump">
        <instance_attributes id="dump-options">
          <nvpair id="dump-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="dump-pcmk_host_list" name="pcmk_host_list" value="ash elm"/>
        </instance_attributes>
      </primitive>
      <primitive id="vcenter" class="stonith" type="fence_vmware_rest">
        <instance_attributes id="vcenter-options">
          <nvpair id="vcenter-ip" name="ip" value="192.0.2.30"/>
          <nvpair id="vcenter-ssl" name="ssl" value="1"/>
          <nvpair id="vcenter-ssl_insecure" name="ssl_insecure" value="1"/>
          <nvpair id="vcenter-username" name="username" value="fence"/>
          <nvpair id="vcenter-password" name="password" value="example-password"/>
          <nvpair id="vcenter-pcmk_host_map" name="pcmk_host_map" value="ash:vm-ash;elm:vm-elm"/>
          <nvpair id="vcenter-pcmk_delay_max" name="pcmk_delay_max" value="15"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <fencing-topology>
      <fencing-level id="ash-1" target="ash" index="1" devices="dump"/>
      <fencing-level id="ash-2" target="ash" index="2" devices="vcenter"/>
      <fencing-level id="elm-1" target="elm" index="1" devices="dump"/>
      <fencing-level id="elm-2" target="elm" index="2" devices="vcenter"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>
