//! The findings in the agents of Debian 12.
//!
//! A reproducer runs in real time. It is left to the campaign `clocks` if its bug depends on a pause or a
//! timeout, or if its agent is fence_ilo, which races with the echo of its terminal.

pub(super) const FOLDER: &str = "docs/findings";

findings! {
    #[cfg(test)]

    common {
        fence_virsh_off_missing_as_off_0 + reproducer
        fence_redfish_status_certificate_untrusted_ssl_insecure_0 + reproducer
        fence_apc_status_ssh_0 + reproducer
        fence_virsh_monitor_no_rights + reproducer
        fence_redfish_status_address_ipv6 + reproducer
        fence_apc_status_inet6_only + reproducer
        fence_redfish_status_password_non_ascii + reproducer
        fence_rhevm_status_password_non_ascii + reproducer
        fence_cisco_ucs_status_password_quotes + reproducer
        fence_virt_status_pacemaker_2_fixed_plug + reproducer
        fence_lpar_validate_all_without_ip + reproducer
        fence_zvmip_reboot_method_cycle + reproducer
        fence_apc_status_variant_latin_1_banner + reproducer
        fence_zvmip_off_close_control + reproducer
        fence_eps_off_garble_1 + reproducer
    }
    consoles {
        fence_ilo_ssh_off_split_word_before
        fence_ilo_mp_off_split_word_before
        fence_apc_on_3_2 + reproducer
        fence_cdu_list + reproducer
        fence_cyberpower_ssh_off_plugs_24 + reproducer
        fence_raritan_list + reproducer
        fence_raritan_off_3_2 + reproducer
        fence_raritan_px3_off + reproducer
        fence_raritan_px3_list + reproducer
        fence_drac5_list_status + reproducer
        fence_brocade_off_99 + reproducer
        fence_sanbox2_off_99 + reproducer
        fence_virt_status_plug_absent + reproducer
        fence_virt_off_drop_control
        fence_zvmip_list_status_error_denied_status + reproducer
        fence_zvmip_off_split_1
        fence_zvmip_off_lnx3_lnx2 + reproducer
    }
    http {
        fence_redfish_off_no_false_off + reproducer
        fence_cisco_ucs_off_state_unknown + reproducer
        fence_skalar_off_state_unknown + reproducer
        fence_vmware_rest_off_state_unknown + reproducer
        fence_vmware_soap_off_state_unknown + reproducer
        fence_ibmz_off_state_degraded + reproducer
        fence_vmware_vcloud_off_state_unknown + reproducer
        fence_vmware_soap_off_node3_node2 + reproducer
        fence_pve_reboot_not_done
        fence_redfish_off_quirk_hypervisor + reproducer
        fence_redfish_off_quirk_hangs_up + reproducer
        fence_ilo_status_quirk_malformed_xml
        fence_rhevm_on_power_wait_0
        fence_ibmz_on_cpc1_linux3_cpc1_linux2 + reproducer
        fence_vmware_rest_off_node3_node2 + reproducer
        fence_pve_list + reproducer
        fence_pve_list_status + reproducer
        fence_cisco_ucs_list + reproducer
        fence_eps_status + reproducer
        fence_ilo_status_split_word_before
        fence_cisco_ucs_status_verbose_1 + reproducer
        fence_redfish_status_drop_status
        fence_ilo2_on_others_state_nth_1
        fence_ilo2_off_others_state_nth_1
    }
    ipmi_and_snmp {
        fence_apc_snmp_off_value_0 + reproducer
        fence_emerson_off_plug_absent + reproducer
        fence_ifmib_off_plug_absent + reproducer
        fence_cisco_mds_off_plug_absent + reproducer
        fence_eaton_snmp_off_longer_12 + reproducer
        fence_lindypdu_list_status_longer_1 + reproducer
        fence_emerson_off_1_1_3 + reproducer
        fence_ipdu_off_25 + reproducer
        fence_intelmodular_off_plugs_2 + reproducer
        fence_cisco_mds_off_fc1_3 + reproducer
        fence_apc_snmp_off_1_5_8 + reproducer
        fence_tripplite_snmp_off_1_13_24 + reproducer
        fence_ipdu_off_1_13_24 + reproducer
        fence_eaton_snmp_off_1_13_24 + reproducer
        fence_ipdu_off_3 + reproducer
        fence_apc_snmp_off_snmp_sec_level_noauthnopriv + reproducer
        fence_cisco_mds_list_status_fc1_3 + reproducer
        fence_ipmilan_off_empty + reproducer
        fence_idrac_off_short_0 + reproducer
        fence_ipmilan_reboot_not_done + reproducer
        fence_ipmilan_status_error_node_busy_exchange_11 + reproducer
        fence_ipmilan_off_no_leak + reproducer
        fence_apc_snmp_off_3 + reproducer
    }
}
