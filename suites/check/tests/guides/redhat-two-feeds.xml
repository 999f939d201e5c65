<!-- Red Hat: BMCs first, and then both power feeds in one level. -->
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
      <node id="3" uname="oak"/>
    </nodes>
    <resources>
      <primitive id="bmc-ash" class="stonith" type="fence_ilo5">
        <instance_attributes id="bmc-ash-options">
          <nvpair id="bmc-ash-ip" name="ip" value="192.0.2.11"/>
          <nvpair id="bmc-ash-username" name="username" value="fence"/>
          <nvpair id="bmc-ash-password" name="password" value="example-password"/>
          <nvpair id="bmc-ash-pcmk_host_list" name="pcmk_host_list" value="ash"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc-elm" class="stonith" type="fence_ilo5">
        <instance_attributes id="bmc-elm-options">
          <nvpair id="bmc-elm-ip" name="ip" value="192.0.2.12"/>
          <nvpair id="bmc-elm-username" name="username" value="fence"/>
          <nvpair id="bmc-elm-password" name="password" value="example-password"/>
          <nvpair id="bmc-elm-pcmk_host_list" name="pcmk_host_list" value="elm"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc-oak" class="stonith" type="fence_ilo5">
        <instance_attributes id="bmc-oak-options">
          <nvpair id="bmc-oak-ip" name="ip" value="192.0.2.13"/>
          <nvpair id="bmc-oak-username" name="username" value="fence"/>
          <nvpair id="bmc-oak-password" name="password" value="example-password"/>
          <nvpair id="bmc-oak-pcmk_host_list" name="pcmk_host_list" value="oak"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-a" class="stonith" type="fence_apc">
        <instance_attributes id="pdu-a-options">
          <nvpair id="pdu-a-ip" name="ip" value="192.0.2.20"/>
          <nvpair id="pdu-a-username" name="username" value="fence"/>
          <nvpair id="pdu-a-password" name="password" value="example-password"/>
          <nvpair id="pdu-a-pcmk_host_map" name="pcmk_host_map" value="ash:1;elm:2;oak:3"/>
        </instance_attributes>
      </primitive>
      <primitive id="pdu-b" class="stonith" type="fence_apc">
        <instance_attributes id="pdu-b-options">
          <nvpair id="pdu-b-ip" name="ip" value="192.0.2.21"/>
          <nvpair id="pdu-b-username" name="username" value="fence"/>
          <nvpair id="pdu-b-password" name="password" value="example-password"/>
          <nvpair id="pdu-b-pcmk_host_map" name="pcmk_host_map" value="ash:1;elm:2;oak:3"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <fencing-topology>
      <fencing-level id="ash-1" target="ash" index="1" devices="bmc-ash"/>
      <fencing-level id="ash-2" target="ash" index="2" devices="pdu-a,pdu-b"/>
      <fencing-level id="elm-1" target="elm" index="1" devices="bmc-elm"/>
      <fencing-level id="elm-2" target="elm" index="2" devices="pdu-a,pdu-b"/>
      <fencing-level id="oak-1" target="oak" index="1" devices="bmc-oak"/>
      <fencing-level id="oak-2" target="oak" index="2" devices="pdu-a,pdu-b"/>
    </fencing-topology>
  </configuration>
  <status/>
</cib>
