<cib crm_feature_set="3.0.9" validate-with="pacemaker-3.0" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cluster-name" name="cluster-name" value="shop"/>
        <nvpair id="stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="stonith-timeout" name="stonith-timeout" value="60s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1"/>
      <node id="2" uname="n2"/>
    </nodes>
    <resources>
      <primitive id="bmc1" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc1-options">
          <nvpair id="bmc1-ip" name="ipaddr" value="192.0.2.101"/>
          <nvpair id="bmc1-username" name="userid" value="lab"/>
          <nvpair id="bmc1-password" name="passwd" value="example-password"/>
          <nvpair id="bmc1-interface" name="interface" value="lanplus"/>
          <nvpair id="bmc1-hosts" name="hostname" value="n1"/>
          <nvpair id="bmc1-delay" name="pcmk_delay_base" value="15s"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc2" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc2-options">
          <nvpair id="bmc2-ip" name="ipaddr" value="192.0.2.102"/>
          <nvpair id="bmc2-username" name="userid" value="lab"/>
          <nvpair id="bmc2-password" name="passwd" value="example-password"/>
          <nvpair id="bmc2-interface" name="interface" value="lanplus"/>
          <nvpair id="bmc2-hosts" name="hostname" value="n2"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-a" class="stonith" type="apcmaster">
        <instance_attributes id="pdu-a-options">
          <nvpair id="pdu-a-ip" name="ipaddr" value="192.0.2.110"/>
          <nvpair id="pdu-a-username" name="login" value="lab"/>
          <nvpair id="pdu-a-password" name="password" value="example-password"/>
          <nvpair id="pdu-a-hosts" name="pcmk_host_list" value="n1,n2"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-b" class="stonith" type="apcmaster">
        <instance_attributes id="pdu-b-options">
          <nvpair id="pdu-b-ip" name="ipaddr" value="192.0.2.111"/>
          <nvpair id="pdu-b-username" name="login" value="lab"/>
          <nvpair id="pdu-b-password" name="password" value="example-password"/>
          <nvpair id="pdu-b-hosts" name="pcmk_host_list" value="n1,n2"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="bmc1-not-on-n1" rsc="bmc1" node="n1" score="-INFINITY"/>
      <rsc_location id="bmc2-not-on-n2" rsc="bmc2" node="n2" score="-INFINITY"/>
    </constraints>
    <fencing-topology>
      <fencing-level id="n1-1" target="n1" index="1" devices="bmc1"/>
      <fencing-level id="n1-2" target="n1" index="2" devices="pdu-a,pdu-b"/>
      <fencing-level id="n2-1" target="n2" index="1" devices="bmc2"/>
      <fencing-level id="n2-2" target="n2" index="2" devices="pdu-a,pdu-b"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>
