<!-- SUSE: a crash dump device for each node, before its BMC. -->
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
      <primitive id="dump-ash" class="stonith" type="fence_kdump">
        <instance_attributes id="dump-ash-options">
          <nvpair id="dump-ash-nodename" name="nodename" value="ash"/>
          <nvpair id="dump-ash-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="dump-ash-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="dump-ash-pcmk_monitor_action" name="pcmk_monitor_action" value="metadata"/>
          <nvpair id="dump-ash-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="dump-ash-timeout" name="timeout" value="60"/>
          <nvpair id="dump-ash-pcmk_host_list" name="pcmk_host_list" value="ash"/>
        </instance_attributes>
      </primitive>
      <primitive id="dump-elm" class="stonith" type="fence_kdump">
        <instance_attributes id="dump-elm-options">
          <nvpair id="dump-elm-nodename" name="nodename" value="elm"/>
          <nvpair id="dump-elm-pcmk_host_check" name="pcmk_host_check" value="static-list"/>
          <nvpair id="dump-elm-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
          <nvpair id="dump-elm-pcmk_monitor_action" name="pcmk_monitor_action" value="metadata"/>
          <nvpair id="dump-elm-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
          <nvpair id="dump-elm-timeout" name="timeout" value="60"/>
          <nvpair id="dump-elm-pcmk_host_list" name="pcmk_host_list" value="elm"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc-ash" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc-ash-options">
          <nvpair id="bmc-ash-hostname" name="hostname" value="ash"/>
          <nvpair id="bmc-ash-ipaddr" name="ipaddr" value="192.0.2.11"/>
          <nvpair id="bmc-ash-userid" name="userid" value="fence"/>
          <nvpair id="bmc-ash-passwd" name="passwd" value="example-password"/>
          <nvpair id="bmc-ash-interface" name="interface" value="lanplus"/>
          <nvpair id="bmc-ash-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc-elm" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc-elm-options">
          <nvpair id="bmc-elm-hostname" name="hostname" value="elm"/>
          <nvpair id="bmc-elm-ipaddr" name="ipaddr" value="192.0.2.12"/>
          <nvpair id="bmc-elm-userid" name="userid" value="fence"/>
          <nvpair id="bmc-elm-passwd" name="passwd" value="example-password"/>
          <nvpair id="bmc-elm-interface" name="interface" value="lanplus"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="bmc-ash-not-on-ash" rsc="bmc-ash" node="ash" score="-INFINITY"/>
      <rsc_location id="bmc-elm-not-on-elm" rsc="bmc-elm" node="elm" score="-INFINITY"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="ash-1" target="ash" index="1" devices="dump-ash"/>
      <fencing-level id="ash-2" target="ash" index="2" devices="bmc-ash"/>
      <fencing-level id="elm-1" target="elm" index="1" devices="dump-elm"/>
      <fencing-level id="elm-2" target="elm" index="2" devices="bmc-elm"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>
