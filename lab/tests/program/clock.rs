//! External agents in virtual time: derived runs, confirmation in real time, and baselines from before the complete set.

use serde_json::{Value, json};

use crate::process::workspace;
use crate::sample_agent::{AgentFolder, FIX, NO_ORDER, RunResult};

const OFF: &str = "test ./fence_mine apc/rpdu-cli --suite properties --action off --power on";

fn clock_counts(run: &RunResult) -> &Value {
    &run.report["coverage"][0]["clock"]
}

#[test]
fn a_silence_as_long_as_a_day_is_waited_out() {
    let shop = AgentFolder::new(&[FIX]);
    let run = shop.run("r.json", &format!("{OFF} --fault drop --option login_timeout=86400")).expect(0, "");
    assert_eq!(clock_counts(&run)["real-time"], json!({}), "{}", run.text);
    assert!(run.text.contains("exit 1") && run.text.contains("played in virtual time"), "{}", run.text);
}

#[test]
fn real_time_can_be_asked_for() {
    let run = AgentFolder::new(&[]).run("r.json", &format!("{OFF} --cases 1 --real-time"));
    let run = run.expect(0, "1 played in real time, because it was asked for");
    assert_eq!(clock_counts(&run)["virtual-time"], 0);
}

#[test]
fn a_derived_run_is_judged_by_the_plug_of_its_own_case() {
    // This agent believes an acknowledgement, so it cannot tell a relay that never moves from one that does.
    let trusting = ("\tsend_command \"$1\"\n", "\tsend_command \"$1\"\n\treturn\n");
    let shop = AgentFolder::new(&[]);
    let starts = shop.path().join("starts");
    let counted = format!("\necho >>'{}'\nlog_in\n", starts.display());
    shop.write_agent(&[FIX, trusting, ("\nlog_in\n", &counted)]);
    let run = shop.run("r.json", &format!("{OFF} --property no-false-off")).expect(1, "The run is complete");
    let [played, derived] = ["virtual-time", "derived"].map(|it| clock_counts(&run)[it].as_u64().unwrap());
    let started = std::fs::read(starts).unwrap().len() as u64;
    assert!(derived > 50 && started < played + derived, "{started} starts: {}", run.text);
    let coverage = &run.report["coverage"][0];
    assert!(coverage["broken"].as_object().unwrap().len() > 1, "{}", run.text);
    shop.run("r.json", &format!("{OFF} --fault not-done")).expect(1, "no-false-off");
}

#[test]
fn a_finding_is_confirmed_in_real_time() {
    let run = AgentFolder::new(&[NO_ORDER]).run("r.json", &format!("{OFF} --cases 1"));
    assert_eq!(run.expect(1, "no-false-off").report["findings"][0]["confirmed"], "real-time");
}

#[test]
fn a_finding_of_virtual_time_alone_is_reported_as_a_disagreement() {
    let only_virtual =
        ("\tsend_command \"$1\"\n", "\t[[ ${FENCELAB_CLOCK-} ]] && return\n\tsend_command \"$1\"\n");
    let run = AgentFolder::new(&[only_virtual]).run("r.json", &format!("{OFF} --cases 1"));
    let run = run.expect(8, "the two clocks disagree about no-false-off");
    assert_eq!((&run.report["findings"], &run.report["holds"]), (&json!([]), &json!(false)));
}

#[test]
fn a_baseline_from_before_the_complete_set_fails_only_for_its_own_cases() {
    let shop = AgentFolder::new(&[]);
    std::fs::copy(workspace().join("lab/tests/stored/report-1.6.json"), shop.path().join("old.json"))
        .unwrap();
    let words = "test ./fence_mine apc/rpdu-cli --suite properties --action off --baseline old.json";
    shop.run("r.json", words).expect(0, "Compared with the baseline: 0 new").expect(0, "2 unchanged");
    shop.write_agent(&[NO_ORDER]);
    shop.run("r.json", &format!("{words} --cases 5")).expect(1, "on a healthy device");
}
