//! `test` with our own agents.

use crate::process::{fencelab, succeed, workspace};

#[test]
fn our_agent_holds_and_an_agent_that_is_not_on_the_machine_is_named() {
    let folder = tempfile::tempdir().unwrap();
    let device = workspace().join("transcripts/corpus/generic/ipmi-2.0/device.toml");
    let text = std::fs::read_to_string(device).unwrap();
    let agents = text.lines().find(|line| line.starts_with("agents ")).unwrap();
    let text = text.replacen(agents, r#"agents = ["fence_not_here"]"#, 1);
    let home = folder.path().join("vendor/model");
    std::fs::create_dir_all(&home).unwrap();
    std::fs::write(home.join("device.toml"), text).unwrap();
    let mut test = fencelab();
    test.args([
        "test",
        "--verbose",
        "--cases",
        "2000",
        "--agent",
        "builtin:fence_ipmilan",
        "--agent",
        "external",
    ]);
    let text = succeed(test.arg("--corpus").arg(folder.path()).current_dir(folder.path()));
    assert!(text.contains("fence_ipmilan (built-in)") && text.contains("all holds"), "{text}");
    assert!(text.contains("not found on this machine, so not tested: fence_not_here"), "{text}");
    assert!(!folder.path().join("fencelab-findings").exists(), "a folder for no findings");
}

#[test]
fn a_run_under_one_fault_is_shown_also_when_all_holds() {
    let folder = tempfile::tempdir().unwrap();
    let mut test = fencelab();
    test.args([
        "test",
        "generic/ipmi-2.0",
        "--agent",
        "builtin:fence_ipmilan",
        "--fault",
        "drop@from-device",
    ]);
    let text = succeed(test.current_dir(folder.path()));
    for part in ["off, plug system is on, drop@from-device", "agent  →", "ended ", "system: on", "right-plug"]
    {
        assert!(text.contains(part), "{part:?} is missing: {text}");
    }
    assert!(text.contains(": status, ") && text.contains(": reboot, "), "{text}");
}
