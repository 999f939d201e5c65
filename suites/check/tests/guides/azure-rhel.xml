<!-- Azure with Red Hat: a managed identity, a host map, priorities, and kdump first. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="900"/>
        <nvpair id="option-concurrent-fencing" name="concurrent-fencing" value="true"/>
        <nvpair id="option-priority-fencing-delay" name="priority-fencing-delay" value="15s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="azure" class="stonith" type="fence_azure_arm">
        <instance_attributes id="azure-options">
          <nvpair id="azure-resourceGroup" name="resourceGroup" value="shop"/>
          <nvpair id="azure-subscriptionId" name="subscriptionId" value="0000-1111"/>
          <nvpair id="azure-power_timeout" name="power_timeout" value="240"/>
          <nvpair id="azure-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="900"/>
          <nvpair id="azure-pcmk_monitor_timeout" name="pcmk_monitor_timeout" value="120"/>
          <nvpair id="azure-pcmk_monitor_retries" name="pcmk_monitor_retries" value="4"/>
          <nvpair id="azure-pcmk_action_limit" name="pcmk_action_limit" value="3"/>
          <nvpair id="azure-msi" name="msi" value="true"/>
          <nvpair id="azure-pcmk_host_map" name="pcmk_host_map" value="ash:vm-ash;elm:vm-elm"/>
        </instance_attributes>
      </primitive>
      <primitive id="dump" class="stonith" type="fence_kdump">
        <instance_attributes id="dump-options">
          <nvpair id="dump-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="dump-pcmk_host_list" name="pcmk_host_list" value="ash elm"/>
          <nvpair id="dump-timeout" name="timeout" value="30"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <fencing-topology>
      <fencing-level id="ash-1" target="ash" index="1" devices="dump"/>
      <fencing-level id="ash-2" target="ash" index="2" devices="azure"/>
      <fencing-level id="elm-1" target="elm" index="1" devices="dump"/>
      <fencing-level id="elm-2" target="elm" index="2" devices="azure"/>
    </fencing-topology>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-priority" name="priority" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
