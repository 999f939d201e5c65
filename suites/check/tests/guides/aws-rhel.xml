<!-- AWS with Red Hat: instance ids in a host map, and an option of newer agents. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="600"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="aws" class="stonith" type="fence_aws">
        <instance_attributes id="aws-options">
          <nvpair id="aws-region" name="region" value="eu-west-1"/>
          <nvpair id="aws-pcmk_host_map" name="pcmk_host_map" value="ash:i-0a1;elm:i-0b2"/>
          <nvpair id="aws-skip_os_shutdown" name="skip_os_shutdown" value="true"/>
          <nvpair id="aws-pcmk_delay_max" name="pcmk_delay_max" value="45"/>
          <nvpair id="aws-power_timeout" name="power_timeout" value="600"/>
          <nvpair id="aws-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="600"/>
          <nvpair id="aws-pcmk_reboot_retries" name="pcmk_reboot_retries" value="4"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
