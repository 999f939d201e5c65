<cib validate-with="pacemaker-3.5" admin_epoch="1" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="options"><nvpair id="deadtime" name="dc-deadtime" value="5s"/></cluster_property_set>
    </crm_config>
    <nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes>
    <resources>
      <primitive id="bmc1" class="stonith" type="fence_ilo4">
        <instance_attributes id="bmc1-options">
          <nvpair id="bmc1-ip" name="ip" value="192.0.2.101"/>
          <nvpair id="bmc1-username" name="username" value="lab"/>
          <nvpair id="bmc1-password" name="password" value="fencelab"/>
          <nvpair id="bmc1-cipher" name="cipher" value="3"/>
          <nvpair id="bmc1-pcmk_host_list" name="pcmk_host_list" value="n1"/>
          <nvpair id="bmc1-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="120"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc3" class="stonith" type="fence_ilo4">
        <instance_attributes id="bmc3-options">
          <nvpair id="bmc3-ip" name="ip" value="192.0.2.103"/>
          <nvpair id="bmc3-username" name="username" value="lab"/>
          <nvpair id="bmc3-password" name="password" value="fencelab"/>
          <nvpair id="bmc3-cipher" name="cipher" value="3"/>
          <nvpair id="bmc3-pcmk_host_list" name="pcmk_host_list" value="n3"/>
          <nvpair id="bmc3-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="120"/>
          <nvpair id="bmc3-pcmk_reboot_retries" name="pcmk_reboot_retries" value="1"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-a" class="stonith" type="fence_apc_snmp">
        <instance_attributes id="pdu-a-options">
          <nvpair id="pdu-a-ip" name="ip" value="192.0.2.111"/>
          <nvpair id="pdu-a-community" name="community" value="fencelab"/>
          <nvpair id="pdu-a-pcmk_host_map" name="pcmk_host_map" value="n1:1;n2:2,12;n3:3"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-b" class="stonith" type="fence_apc_snmp">
        <instance_attributes id="pdu-b-options">
          <nvpair id="pdu-b-ip" name="ip" value="192.0.2.112"/>
          <nvpair id="pdu-b-community" name="community" value="fencelab"/>
          <nvpair id="pdu-b-pcmk_host_map" name="pcmk_host_map" value="n1:1;n3:3"/>
        </instance_attributes>
      </primitive>
    </resources>
    <!-- Only one node may use each BMC, so that requests have to travel between the daemons. -->
    <constraints>
      <rsc_location id="only-bmc1" rsc="bmc1">
        <rule id="rule-bmc1" score="-INFINITY"><expression id="not-bmc1" attribute="#uname" operation="ne" value="n2"/></rule>
      </rsc_location>
      <rsc_location id="only-bmc3" rsc="bmc3">
        <rule id="rule-bmc3" score="-INFINITY"><expression id="not-bmc3" attribute="#uname" operation="ne" value="n1"/></rule>
      </rsc_location>
    </constraints>
    <fencing-topology>
      <fencing-level id="n1-1" target="n1" index="1" devices="bmc1"/>
      <fencing-level id="n3-1" target="n3" index="1" devices="bmc3"/>
      <fencing-level id="n3-2" target="n3" index="2" devices="pdu-a,pdu-b"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>
