<!-- SUSE: the IPMI plugin of cluster-glue, which lists only its hostname. -->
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
      <primitive id="bmc-ash" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc-ash-options">
          <nvpair id="bmc-ash-hostname" name="hostname" value="ash"/>
          <nvpair id="bmc-ash-ipaddr" name="ipaddr" value="192.0.2.11"/>
          <nvpair id="bmc-ash-userid" name="userid" value="fence"/>
          <nvpair id="bmc-ash-passwd" name="passwd" value="example-password"/>
          <nvpair id="bmc-ash-interface" name="interface" value="lanplus"/>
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
      <primitive id="bmc-oak" class="stonith" type="external/ipmi">
        <instance_attributes id="bmc-oak-options">
          <nvpair id="bmc-oak-hostname" name="hostname" value="oak"/>
          <nvpair id="bmc-oak-ipaddr" name="ipaddr" value="192.0.2.13"/>
          <nvpair id="bmc-oak-userid" name="userid" value="fence"/>
          <nvpair id="bmc-oak-passwd" name="passwd" value="example-password"/>
          <nvpair id="bmc-oak-interface" name="interface" value="lanplus"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="bmc-ash-not-on-ash" rsc="bmc-ash" node="ash" score="-INFINITY"/>
      <rsc_location id="bmc-elm-not-on-elm" rsc="bmc-elm" node="elm" score="-INFINITY"/>
      <rsc_location id="bmc-oak-not-on-oak" rsc="bmc-oak" node="oak" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
