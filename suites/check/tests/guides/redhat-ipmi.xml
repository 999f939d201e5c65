<!-- Red Hat: one BMC for each node, and a delay that lets ash win a race. -->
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
      <primitive id="bmc-ash" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-ash-options">
          <nvpair id="bmc-ash-ip" name="ip" value="192.0.2.11"/>
          <nvpair id="bmc-ash-lanplus" name="lanplus" value="1"/>
          <nvpair id="bmc-ash-username" name="username" value="fence"/>
          <nvpair id="bmc-ash-password" name="password" value="example-password"/>
          <nvpair id="bmc-ash-pcmk_host_list" name="pcmk_host_list" value="ash"/>
          <nvpair id="bmc-ash-pcmk_delay_base" name="pcmk_delay_base" value="10s"/>
        </instance_attributes>
      </primitive>
      <primitive id="bmc-elm" class="stonith" type="fence_ipmilan">
        <instance_attributes id="bmc-elm-options">
          <nvpair id="bmc-elm-ip" name="ip" value="192.0.2.12"/>
          <nvpair id="bmc-elm-lanplus" name="lanplus" value="1"/>
          <nvpair id="bmc-elm-username" name="username" value="fence"/>
          <nvpair id="bmc-elm-password" name="password" value="example-password"/>
          <nvpair id="bmc-elm-pcmk_host_list" name="pcmk_host_list" value="elm"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
