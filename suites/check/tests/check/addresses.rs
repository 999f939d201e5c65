//! Addresses of devices that cannot work, or that die with their node.

use fencelab_check::{CheckInput, FindingKind, check, known_agent};

/// Returns what the check says about the address of a device for birch.
fn complaint(agent: &str, address: &str) -> String {
    let text = format!(
        "pcs cluster setup web alder addr=192.0.2.11 addr=2001:db8::11 birch addr=192.0.2.12 addr=2001:db8::12\n\
         pcs stonith create d {agent} ip={address} username=a password=b pcmk_host_list=birch\n"
    );
    let now = jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let report = check(CheckInput::read(text.as_bytes()).unwrap(), &known_agent, &now).unwrap();
    let found = report.findings.into_iter().filter(|finding| finding.kind == FindingKind::UnusableAddress);
    found.map(|finding| finding.reason).collect()
}

#[test]
fn an_unusable_address_is_named_with_its_flaw() {
    for (address, flaw) in [
        ("192.0.2.12", "of birch itself"),
        ("2001:db8:0::12", "of birch itself"),
        ("Birch", "of birch itself"),
        ("192.0.2.11", "of the node alder"),
        ("192.0.2.102/24", "prefix length"),
        ("https://bmc/", "is a URL"),
        ("bmc1,bmc2", "several words"),
        ("bmc:623", "includes a port"),
        ("192.0.2.302", "not a valid IPv4"),
        ("0.0.0.0", "single host"),
        ("localhost", "loopback"),
    ] {
        let said = complaint("fence_ipmilan", address);
        assert!(said.contains(flaw), "{address}: {said}");
    }
}

#[test]
fn an_unusual_address_that_can_work_passes() {
    for (agent, address) in [
        ("fence_ipmilan", "birch.bmc.example.org"),
        ("fence_ipmilan", "2001:db8::102"),
        ("fence_ipmilan", "127.0.0.1 ipport=6230"),
        ("fence_redfish", "bmc:8443"),
        ("fence_amt", "192.0.2.12"),
        ("fence_virsh", "alder"),
        ("fence_mine", "https://bmc/"),
    ] {
        assert_eq!(complaint(agent, address), "", "{agent} {address}");
    }
}
