<!-- Azure with SUSE: a service principal, and machines that have the names of their nodes. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="900"/>
        <nvpair id="option-concurrent-fencing" name="concurrent-fencing" value="true"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="azure" class="stonith" type="fence_azure_arm">
        <instance_attributes id="azure-options">
          <nvpair id="azure-resourceGroup" name="resourceGroup" value="shop"/>
          <nvpair id="azure-subscriptionId" name="subscriptionId" value="0000-1111"/>
          <nvpair id="azure-power_timeout" name="power_timeout" value="240"/>
          <nvpair id="azure-pcmk_reboot_timeout" name="pcmk_reboot_timeout" value="900"/>
          <nvpair id="azure-pcmk_monitor_timeout" name="pcmk_monitor_timeout" value="120"/>
          <nvpair id="azure-pcmk_monitor_retries" name="pcmk_monitor_retries" value="4"/>
          <nvpair id="azure-pcmk_action_limit" name="pcmk_action_limit" value="3"/>
          <nvpair id="azure-tenantId" name="tenantId" value="2222-3333"/>
          <nvpair id="azure-login" name="login" value="4444-5555"/>
          <nvpair id="azure-passwd" name="passwd" value="example-password"/>
          <nvpair id="azure-pcmk_delay_max" name="pcmk_delay_max" value="15"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
