<!-- SUSE: fence_sbd as newer releases of crmsh write it, without its disks. -->
<cib crm_feature_set="3.16.2" validate-with="pacemaker-3.9" epoch="1" num_updates="0" admin_epoch="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="option-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="option-have-watchdog" name="have-watchdog" value="true"/>
        <nvpair id="option-stonith-timeout" name="stonith-timeout" value="150"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="ash"/>
      <node id="2" uname="elm"/>
      <node id="3" uname="oak"/>
    </nodes>
    <resources>
      <primitive id="sbd" class="stonith" type="fence_sbd">
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
