//! A correct agent gets no finding at the variants that healthy sites have, with or without a fault.
//!
//! CI runs single cases. A campaign runs each case of the complete set that reads or switches off a running node.

use std::path::{Path, PathBuf};

use fencelab_peers::is_campaign;
use serde_json::json;

use crate::process::{all_output, fencelab, run, workspace};

/// Each device with two machines of one name, and the value of `API` with which `fence_sound_hypervisor` speaks to it.
const HYPERVISORS: [(&str, &str); 4] = [
    ("vmware/vcenter-rest", "vcenter"),
    ("vmware/vsphere", "vsphere"),
    ("xenserver/xapi", "xapi"),
    ("nutanix/prism-central", "prism"),
];

fn sound_agent(name: &str) -> PathBuf {
    workspace().join("suites/agents/tests/sound").join(name)
}

/// Asserts that the cases which `words` select for a running node have no finding.
fn assert_no_finding(agent: &Path, device: &str, words: &str) {
    let folder = tempfile::tempdir().unwrap();
    let mut test = fencelab();
    test.arg("test").arg(agent).args([device, "--suite=properties", "--power=on", "--json=r.json"]);
    let text = all_output(&run(test.args(words.split(' ')).current_dir(&folder)));

    let report =
        std::fs::read(folder.path().join("r.json")).unwrap_or_else(|error| panic!("{error}: {text}"));
    let report: serde_json::Value = serde_json::from_slice(&report).unwrap();
    assert!(report["cases"].as_u64() > Some(0), "{device} {words}: {text}");
    assert_eq!(report["findings"], json!([]), "{device} {words}: {text}");
}

/// Checks `off` at a variant. Only a campaign adds the faults.
fn assert_fences_at(agent: &Path, device: &str, variant: &str) {
    assert_no_finding(agent, device, &format!("--shape=variant={variant} --action=off --fault="));
    if is_campaign() {
        let search = format!("--shape=variant={variant} --action=off --property=no-false-off");
        assert_no_finding(agent, device, &search);
    }
}

#[test]
fn an_answer_with_only_the_stopped_namesake_accuses_no_agent() {
    let agent = sound_agent("fence_sound_hypervisor");
    // The agent asks for all three machines, and the last one is the node.
    let case =
        "--shape=variant=namesake-first --plug=node3 --action=status --fault=restructure(missing,row:last)";

    for (device, api) in HYPERVISORS {
        assert_no_finding(&agent, device, &format!("--env=API={api} {case}"));
    }
}

#[test]
fn no_fault_beside_a_namesake_accuses_a_sound_agent() {
    let agent = sound_agent("fence_sound_hypervisor");
    let faults = if is_campaign() { "--property=no-false-off" } else { "--fault=" };

    for (device, api) in HYPERVISORS {
        for variant in ["namesake-first", "namesake-last"] {
            let words = format!("--env=API={api} --shape=variant={variant} --action=off {faults}");
            assert_no_finding(&agent, device, &words);
        }
    }
}

/// The built-in agents are sound, and as programs they are judged like any other agent.
#[test]
fn a_hung_guest_or_another_language_accuses_no_builtin_agent() {
    let folder = tempfile::tempdir().unwrap();
    let program = Path::new(fencelab().get_program()).with_file_name("fence-agents");

    for (name, device, variant) in [
        ("fence_virsh", "libvirt/virsh", "translated"),
        ("fence_vbox", "oracle/virtualbox", "hung-guest"),
        ("fence_drac", "dell/drac4", "hung-guest"),
        ("fence_ipmilan", "generic/ipmi-2.0", "hung-guest"),
        ("fence_redfish", "generic/redfish", "hung-guest"),
        ("fence_ibmblade", "ibm/bladecenter", "hung-guest"),
        ("fence_ilo", "hpe/ilo2-ribcl", "hung-guest"),
    ] {
        let link = folder.path().join(name);
        std::os::unix::fs::symlink(&program, &link).unwrap();

        assert_fences_at(&link, device, variant);
    }
}

#[test]
fn a_hung_guest_accuses_no_sound_agent_of_a_cloud() {
    assert_fences_at(&sound_agent("fence_sound_kubevirt"), "kubevirt/api", "hung-guest");
    assert_fences_at(&sound_agent("fence_sound_openstack"), "openstack/nova", "hung-guest");
}
