//! The findings in the newest agents.

pub(super) const FOLDER: &str = "docs/findings/newest";

findings! {
    #[ignore = "needs the newest agents: cargo xtask campaign agents"]

    clouds {
        fence_aws_vpc_net_off_not_done_off
        fence_aws_vpc_net_status_error_http_403
        fence_aws_vpc_net_monitor_wrong_password
        fence_aws_vpc_net_list_status
        fence_azure_arm_off_state_hibernated_status
        fence_azure_arm_off_error_http_409_off
        fence_gce_reboot_retrysleep_1
        fence_gce_reboot_done_late_20s_control
        fence_gce_status_apitimeout_60
        fence_gce_reboot_not_done_control
        fence_gce_list_variant_several_zones + reproducer
        fence_kubevirt_off_error_http_404_status_nth_1
        fence_kubevirt_off_state_pod_remains_status
        fence_kubevirt_monitor_error_http_500_status
        fence_kubevirt_on_variant_guest_shut_down
        fence_kubevirt_off_node3_node2
        fence_kubevirt_reboot_no_leftovers
        fence_openstack_off_state_powering_on
        fence_openstack_list_variant_small_pages
        fence_openstack_off_error_http_409_soft_off
        fence_openstack_off_error_http_500_status
        fence_compute_monitor_wrong_password
        fence_compute_status_wrong_password
        fence_ibm_vpc_monitor_error_http_500_status
        fence_ibm_powervs_monitor_wrong_password
        fence_ibm_powervs_reboot_not_done
        fence_ibm_powervs_status_error_http_401_status_nth_1
        fence_ibm_vpc_list_plugs_60
        fence_ibm_vpc_validate_all_without_apikey
        fence_nutanix_ahv_off_state_paused
        fence_nutanix_ahv_reboot_method_cycle
        fence_nutanix_ahv_status_drop_status
        fence_nutanix_ahv_status_state_undetermined
        fence_nutanix_ahv_list_plugs_60
        fence_ecloud_off_state_unknown
        fence_ovm_off_state_suspended
        fence_ecloud_status
        fence_ecloud_monitor_honest_monitor
        fence_ecloud_off_close
        fence_hetzner_cloud_off_verbose_1
        fence_hetzner_cloud_on_power_wait_0
        fence_aliyun_list_plugs_101
        fence_aliyun_list_status_complete_list
        fence_aliyun_off_i_bp67acfmxazb4p00003_i_bp67acfmxazb4p00002
        fence_ovh_reboot_no_crash
    }
    others {
        fence_amt_off_state_suspended_to_ram
        fence_vmware_off_state_suspended
        fence_amt_reboot_method_cycle
        fence_amt_status_password_quotes
        fence_vmware_off_short_5_status_nth_1
        fence_vmware_status_no_leak
        fence_ironic_off_every_action
        fence_ironic_monitor_refuse
        fence_powerman_status_parity
        fence_vmware_monitor_every_action
        fence_powerman_status_refuse
        fence_eaton_ssh_monitor
        fence_epsr2_status_drop_status
        fence_shelly_gen2_list
        fence_ibmz_off
    }
    storage {
        fence_scsi_off_variant_paths_failed
        fence_scsi_off_variant_power_lost
        fence_mpath_off_variant_power_lost
        fence_scsi_off_empty_status
        fence_mpath_off_empty_status
        fence_scsi_off_variant_local_fenced
        fence_scsi_off_variant_victim_holds
        fence_scsi_off_right_plug
        fence_scsi_on_error_denied_on_nth_2
        fence_sbd_off_variant_split
        fence_sbd_off_variant_just_written
        fence_sbd_reboot_variant_read_only
    }
}
