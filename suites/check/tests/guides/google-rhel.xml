<!-- Google with Red Hat: a device for each instance, banned from it, without host lists. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="300s"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="gce-ash" class="stonith" type="fence_gce">
        <instance_attributes id="gce-ash-options">
          <nvpair id="gce-ash-port" name="port" value="ash"/>
          <nvpair id="gce-ash-zone" name="zone" value="europe-west1-b"/>
          <nvpair id="gce-ash-project" name="project" value="shop"/>
          <nvpair id="gce-ash-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="300"/>
          <nvpair id="gce-ash-pcmk_monitor_retries" name="pcmk_monitor_retries" value="4"/>
          <nvpair id="gce-ash-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
      </primitive>
      <primitive id="gce-elm" class="stonith" type="fence_gce">
        <instance_attributes id="gce-elm-options">
          <nvpair id="gce-elm-port" name="port" value="elm"/>
          <nvpair id="gce-elm-zone" name="zone" value="europe-west1-c"/>
          <nvpair id="gce-elm-project" name="project" value="shop"/>
          <nvpair id="gce-elm-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="300"/>
          <nvpair id="gce-elm-pcmk_monitor_retries" name="pcmk_monitor_retries" value="4"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="gce-ash-not-on-ash" rsc="gce-ash" node="ash" score="-INFINITY"/>
      <rsc_location id="gce-elm-not-on-elm" rsc="gce-elm" node="elm" score="-INFINITY"/>
    </constraints>
  </configuration>
  <status/>
</cib>
