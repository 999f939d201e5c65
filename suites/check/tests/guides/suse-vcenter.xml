<!-- SUSE: the vCenter plugin, which maps nodes to virtual machines itself. -->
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
      <primitive id="vcenter" class="stonith" type="external/vcenter">
        <instance_attributes id="vcenter-options">
          <nvpair id="vcenter-VI_SERVER" name="VI_SERVER" value="192.0.2.30"/>
          <nvpair id="vcenter-VI_CREDSTORE" name="VI_CREDSTORE" value="/etc/vicredentials.xml"/>
          <nvpair id="vcenter-HOSTLIST" name="HOSTLIST" value="ash=vm-ash;elm=vm-elm"/>
          <nvpair id="vcenter-RESETPOWERON" name="RESETPOWERON" value="0"/>
          <nvpair id="vcenter-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
