<!-- Red Hat: one PDU with a host map, under the older names of its options. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash.example.org"/>
      <node id="2" uname="elm.example.org"/>
    </nodes>
    <resources>
      <primitive id="pdu" class="stonith" type="fence_apc_snmp">
        <instance_attributes id="pdu-options">
          <nvpair id="pdu-ipaddr" name="ipaddr" value="192.0.2.20"/>
          <nvpair id="pdu-login" name="login" value="fence"/>
          <nvpair id="pdu-passwd" name="passwd" value="example-password"/>
          <nvpair id="pdu-pcmk_host_map" name="pcmk_host_map" value="ash.example.org:1;elm.example.org:2"/>
          <nvpair id="pdu-pcmk_delay_max" name="pcmk_delay_max" value="10"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
