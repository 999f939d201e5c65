//! Whole searches with sound agents.

use fencelab_peers::is_campaign;
use serde_json::json;

use crate::fixture::agents::FIX;
use crate::fixture::{Exit, Fixture};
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
    assert!(text.contains("fence_ipmilan (built-in)") && text.contains("all passed"), "{text}");
    assert!(text.contains("not found on this machine, so not tested: fence_not_here"), "{text}");
    assert!(!folder.path().join("fencelab-findings").exists(), "a folder for no findings");
}

#[test]
fn a_test_completes_the_set_and_a_hunt_says_that_it_did_not() {
    let fixture = Fixture::with_sample_agent(&[]);
    let test = fixture.run_with_report("test builtin apc/rpdu --suite properties --budget 0s --verbose");
    test.assert_success().assert_prints("The run is complete: all ");
    let coverage = &test.report()["coverage"][0];
    assert_eq!((&coverage["basics-left"], &coverage["played"]), (&json!(0), &test.report()["cases"]));
    assert!(coverage["played"].as_u64() > Some(40), "{test}");
    let hunt = fixture.run_with_report("hunt builtin apc/rpdu --cases 3 --verbose");
    hunt.assert_success().assert_prints("The run is not complete: ");
    hunt.assert_prints("\nno findings. ").assert_prints("PASSED. No finding in the ");
    fixture
        .run_with_report("hunt builtin apc/rpdu --budget 0s")
        .assert_exit(Exit::Untested)
        .assert_prints("no fault was tried");
}

/// The complete set takes more than a minute of processor time, so only a campaign plays it. Otherwise the first cases are played,
/// and the variant that needs more than the words of the healthy device.
#[test]
fn the_fixed_agent_passes_with_default_options() {
    let fixture = Fixture::with_sample_agent(&[FIX]);
    let test = "test apc/rpdu-cli --agent ./fence_mine";
    if is_campaign() {
        fixture.run_with_report(test).assert_success().assert_prints(": SAFE. ");
    } else {
        fixture.run_with_report(&format!("{test} --cases 40")).assert_success();
        let variant =
            "--action off --power on --property every-action --shape variant=states-in-capitals --fault=";
        fixture.run_with_report(&format!("{test} {variant}")).assert_success().assert_prints("plug 3 is off");
    }
}
