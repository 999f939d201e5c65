<cib>
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="name" name="cluster-name" value="shop"/>
        <nvpair id="version" name="dc-version" value="2.1.5-1"/>
        <nvpair id="timeout" name="stonith-timeout" value="90s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="n1">
        <instance_attributes id="n1-set"><nvpair id="n1-rack" name="rack" value="1"/></instance_attributes>
      </node>
      <node id="2" uname="n2"/>
      <node id="3" uname="n3"/>
    </nodes>
    <resources>
      <primitive id="bmc" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-set">
          <nvpair id="bmc-ip" name="ip" value="192.0.2.1"/>
          <nvpair id="bmc-password" name="password" value="top secret"/>
          <nvpair id="bmc-hosts" name="pcmk_host_list" value="n1"/>
          <nvpair id="bmc-user" name="username" value="ops"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu" class="stonith" type="fence_apc">
        <instance_attributes id="pdu-set">
          <nvpair id="pdu-ip" name="ip" value="192.0.2.9"/>
          <nvpair id="pdu-password" name="password" value="hunter2"/>
          <nvpair id="pdu-hosts" name="pcmk_host_map" value="n1:1;n2:2;n3:3"/>
          <nvpair id="pdu-user" name="username" value="ops"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="location-bmc-n2--INFINITY" rsc="bmc" node="n2" score="-INFINITY"/>
      <rsc_location id="away" rsc="pdu">
        <rule id="away-rule" score="-INFINITY" boolean-op="and">
          <expression id="away-name" attribute="#uname" operation="eq" value="n1"/>
          <expression id="away-rack" attribute="rack" operation="defined"/>
        </rule>
      </rsc_location>
    </constraints>
    <fencing-topology>
      <fencing-level id="first" target="n1" index="1" devices="bmc"/>
      <fencing-level id="second" target="n1" index="2" devices="pdu"/>
      <fencing-level id="others" target-pattern="n[23]" index="1" devices="pdu"/>
    </fencing-topology>
  </configuration>
</cib>
