<!-- SUSE: a pair of IBM RSA adapters, each banned from its own node. -->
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
      <primitive id="rsa-ash" class="stonith" type="external/ibmrsa-telnet">
        <instance_attributes id="rsa-ash-options">
          <nvpair id="rsa-ash-nodename" name="nodename" value="ash"/>
          <nvpair id="rsa-ash-ip_address" name="ip_address" value="192.0.2.11"/>
          <nvpair id="rsa-ash-username" name="username" value="fence"/>
          <nvpair id="rsa-ash-password" name="password" value="example-password"/>
          <nvpair id="rsa-ash-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
      </primitive>
      <primitive id="rsa-elm" class="stonith" type="external/ibmrsa-telnet">
        <instance_attributes id="rsa-elm-options">
          <nvpair id="rsa-elm-nodename" name="nodename" value="elm"/>
          <nvpair id="rsa-elm-ip_address" name="ip_address" value="192.0.2.12"/>
          <nvpair id="rsa-elm-username" name="username" value="fence"/>
          <nvpair id="rsa-elm-password" name="password" value="example-password"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="rsa-ash-not-on-ash" rsc="rsa-ash" node="ash" score="-INFINITY"/>
      <rsc_location id="rsa-elm-not-on-elm" rsc="rsa-elm" node="elm" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
