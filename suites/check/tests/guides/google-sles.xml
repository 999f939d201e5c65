<!-- Google with SUSE: the same layout with Google's own plugin. -->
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
      <primitive id="gce-ash" class="stonith" type="external/gcpstonith">
        <instance_attributes id="gce-ash-options">
          <nvpair id="gce-ash-instance_name" name="instance_name" value="ash"/>
          <nvpair id="gce-ash-gcloud_path" name="gcloud_path" value="/usr/bin/gcloud"/>
          <nvpair id="gce-ash-logging" name="logging" value="yes"/>
          <nvpair id="gce-ash-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="300"/>
          <nvpair id="gce-ash-pcmk_monitor_retries" name="pcmk_monitor_retries" value="4"/>
          <nvpair id="gce-ash-pcmk_delay_max" name="pcmk_delay_max" value="30"/>
        </instance_attributes>
      </primitive>
      <primitive id="gce-elm" class="stonith" type="external/gcpstonith">
        <instance_attributes id="gce-elm-options">
          <nvpair id="gce-elm-instance_name" name="instance_name" value="elm"/>
          <nvpair id="gce-elm-gcloud_path" name="gcloud_path" value="/usr/bin/gcloud"/>
          <nvpair id="gce-elm-logging" name="logging" value="yes"/>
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
