<!-- Red Hat: reservations on a multipath device, with a key for each node. -->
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
      <primitive id="disk" class="stonith" type="fence_mpath">
        <instance_attributes id="disk-options">
          <nvpair id="disk-devices" name="devices" value="/dev/mapper/mpatha"/>
          <nvpair id="disk-pcmk_host_map" name="pcmk_host_map" value="ash:1;elm:2;oak:3"/>
          <nvpair id="disk-pcmk_host_argument" name="pcmk_host_argument" value="key"/>
          <nvpair id="disk-pcmk_monitor_action" name="pcmk_monitor_action" value="metadata"/>
          <nvpair id="disk-pcmk_reboot_action" name="pcmk_reboot_action" value="off"/>
        </instance_attributes>
        <meta_attributes id="disk-meta">
          <nvpair id="disk-provides" name="provides" value="unfencing"/>
        </meta_attributes>
      </primitive>
    </resources>
    <constraints/>
  </configuration>
  <status/>
</cib>
