<!-- AWS with SUSE: the EC2 plugin, which finds each node by a tag. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-stonith-action" name="stonith-action" value="off"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="600s"/>
        <nvpair id="option-priority-fencing-delay" name="priority-fencing-delay" value="20"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
    </nodes>
    <resources>
      <primitive id="aws" class="stonith" type="external/ec2">
        <instance_attributes id="aws-options">
          <nvpair id="aws-tag" name="tag" value="pacemaker"/>
          <nvpair id="aws-profile" name="profile" value="cluster"/>
          <nvpair id="aws-pcmk_delay_max" name="pcmk_delay_max" value="10"/>
        </instance_attributes>
      </primitive>
    </resources>
    <constraints/>
    <rsc_defaults>
      <meta_attributes id="defaults">
        <nvpair id="defaults-priority" name="priority" value="1"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status/>
</cib>
