//! Healthy sites that make released agents lie, and sound agents in runs that are narrowed.

use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use fencelab_peers::is_campaign;
use serde_json::Value;

use crate::process::{all_output, fencelab, run};

const OFF: &str = "--suite properties --action off --power on --fault=";

/// Runs `test` in a folder, and returns its exit code, its output and its report.
fn test_in(folder: &Path, words: &str) -> (Option<i32>, String, Value) {
    let output = run(fencelab().arg("test").args(words.split(' ')).arg("--json=r.json").current_dir(folder));
    let text = all_output(&output);
    let report = std::fs::read(folder.join("r.json")).unwrap_or_else(|error| panic!("{error}: {text}"));
    (output.status.code(), text, serde_json::from_slice(&report).unwrap())
}

fn write_program(path: &Path, text: &str) {
    std::fs::write(path, text).unwrap();
    std::fs::set_permissions(path, std::fs::Permissions::from_mode(0o755)).unwrap();
}

/// Returns a folder in which `fence_new` is an installed agent with one text replaced.
fn with_changed(agent: &str, old: &str, new: &str) -> tempfile::TempDir {
    let text = std::fs::read_to_string(Path::new("/usr/sbin").join(agent)).unwrap();
    assert!(text.contains(old), "{agent} has no {old:?}");

    let folder = tempfile::tempdir().unwrap();
    write_program(&folder.path().join("fence_new"), &text.replace(old, new));
    folder
}

#[test]
fn a_diag_that_hangs_shows_in_a_search_for_that_property() {
    let folder = tempfile::tempdir().unwrap();
    let case = "fence_redfish generic/redfish --property bounded --action diag --power on --fault drop";

    let (_, text, report) = test_in(folder.path(), &format!("{case} --fail-on=unsafe"));

    assert_eq!(report["findings"][0]["symptom"], "hangs", "{text}");
}

#[test]
fn a_plug_with_a_comma_in_its_name_is_one_plug_that_exists() {
    let folder = tempfile::tempdir().unwrap();
    let words = format!("test fence_drac5 dell/cmc --shape names=blank {OFF} --json=r.json --plug");

    let output =
        run(fencelab().args(words.split(' ')).arg(r#"rack 3, "node 3" 'left'"#).current_dir(&folder));

    let report: Value =
        serde_json::from_slice(&std::fs::read(folder.path().join("r.json")).unwrap()).unwrap();
    let triggers = serde_json::json!([{"shape": ["names", "blank"]}]);
    assert_eq!(report["findings"][0]["triggers"], triggers, "{}", all_output(&output));
}

#[test]
fn a_namesake_and_another_language_each_cause_a_false_off() {
    let folder = tempfile::tempdir().unwrap();
    for case in [
        "fence_vmware_rest vmware/vcenter-rest --shape variant=namesake-first",
        "fence_virsh libvirt/virsh --shape variant=translated",
    ] {
        let (_, text, report) = test_in(folder.path(), &format!("{case} {OFF}"));

        assert_eq!(report["findings"][0]["symptom"], "false-off", "{text}");
        assert_eq!(report["verdicts"][0]["rating"], "unsafe", "{text}");
    }
}

/// The search meets `in shutdown` first, and no source shows a guest that still runs in that state.
#[test]
fn a_state_without_a_source_does_not_hide_one_that_has_a_source() {
    let folder = tempfile::tempdir().unwrap();
    let run = "fence_virsh libvirt/virsh --suite properties --property no-false-off --action off --power on";

    let (_, text, report) = test_in(folder.path(), run);

    let mut findings = report["findings"].as_array().unwrap().iter();
    assert!(findings.any(|it| it["fault"] == "state(pmsuspended)" && it["basis"] == "documented"), "{text}");
}

#[test]
fn an_agent_that_sets_its_locale_is_not_misled() {
    for (old, new) in [("\"virsh domstate", "\"LC_ALL=C virsh domstate"), ("PS1=", "LANG=C PS1=")] {
        let folder = with_changed("fence_virsh", old, new);

        let (code, text, _) =
            test_in(folder.path(), &format!("./fence_new libvirt/virsh --shape variant=translated {OFF}"));

        assert!(code == Some(0) && !text.contains("UNSAFE"), "{text}");
    }
}

#[test]
fn an_agent_that_only_asks_the_node_to_shut_down_fails() {
    let folder = with_changed("fence_redfish", "ForceOff", "GracefulShutdown");

    // This is long enough for a node that obeys. A finding that fails no run is not repeated in real time.
    let case = "--shape variant=hung-guest --option power_timeout=60 --fail-on unsafe";

    let (_, text, report) = test_in(folder.path(), &format!("./fence_new generic/redfish {case} {OFF}"));

    assert_eq!(report["findings"][0]["symptom"], "fails", "{text}");
    let id = report["findings"][0]["id"].as_str().unwrap();
    let card = all_output(&run(fencelab().args(["show", "r.json", id]).current_dir(&folder)));
    assert!(card.contains("cut the power"), "{card}");
}

#[test]
fn a_change_that_refuses_namesakes_is_not_worse() {
    let folder = with_changed("fence_vmware_rest", "len(res) == 0", "len(res) != 1");
    let case = "--against /usr/sbin/fence_vmware_rest --shape variant=namesake-last";

    let (code, text, _) = test_in(folder.path(), &format!("./fence_new vmware/vcenter-rest {case} {OFF}"));

    assert!(code == Some(0) && text.contains("check on hardware"), "{text}");
}

#[test]
fn a_crash_in_place_of_a_cycle_is_worse() {
    let function = "def reboot_cycle(_, options):\n";
    let folder = with_changed("fence_ipmilan", function, &format!("{function}\traise KeyError()\n"));
    let case = "--suite properties --action reboot --power on --option method=cycle --fault=";

    let (code, text, _) = test_in(
        folder.path(),
        &format!("./fence_new generic/ipmi-2.0 --against /usr/sbin/fence_ipmilan {case}"),
    );

    assert!(code == Some(1) && !text.contains("no longer unsafe"), "{text}");
}

/// The built-in agents are sound, and as programs they are judged like any other.
#[test]
fn no_narrowed_run_accuses_a_sound_agent() {
    let verifying = [
        "--suite properties --action monitor --option ssl_insecure=0 --fault=",
        "--suite conformance --action monitor --option ssl_insecure=0",
    ];
    let mut runs = Vec::from(verifying.map(|words| ("fence_redfish", "generic/redfish", words)));
    if is_campaign() {
        for (agent, device) in [
            ("fence_ipmilan", "generic/ipmi-2.0"),
            ("fence_apc_snmp", "apc/rpdu"),
            ("fence_redfish", "generic/redfish"),
            ("fence_apc", "apc/rpdu-cli"),
            ("fence_virsh", "libvirt/virsh"),
            ("fence_ilo2", "hpe/ilo2-ribcl"),
            ("fence_virt", "libvirt/fence-virtd"),
        ] {
            let narrowed = ["--action monitor", "--action off", "--property every-action"];
            runs.extend(narrowed.map(|words| (agent, device, words)));
        }
    }

    let folder = tempfile::tempdir().unwrap();
    let program = Path::new(fencelab().get_program()).with_file_name("fence-agents");
    for (agent, device, words) in runs {
        let link = folder.path().join(agent);
        if !link.exists() {
            std::os::unix::fs::symlink(&program, link).unwrap();
        }

        let (_, text, report) = test_in(folder.path(), &format!("./{agent} {device} {words}"));

        assert!(report["cases"].as_u64() > Some(0), "{text}");
        assert_eq!(report["findings"], Value::Array(Vec::new()), "{agent} {words}: {text}");
    }
}
