//! External agents in virtual time: derived runs, confirmation in real time, and baselines from before the complete set.

use serde_json::{Value, json};

use crate::process::{all_output, run, workspace};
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
fn an_agent_that_gives_up_its_check_after_the_order_is_caught() {
    let gives_up = ("\twhile read_state && ", "\twhile (read_state) && read_state && ");
    let words = format!("{OFF} --property no-false-off --option shell_timeout=1");
    AgentFolder::new(&[FIX, gives_up]).run("r.json", &words).expect(1, "after-order");
    AgentFolder::new(&[FIX]).run("r.json", &words).expect(0, "The run is complete");
}

#[test]
fn each_action_is_watched_for_leaks_and_leftovers() {
    let untidy = "[[ $action == on ]] && { sh -c : \"$password\"; setsid sleep 300 <&- >&- 2>&- 3>&- & }";
    let shop = AgentFolder::new(&[FIX, ("\nlog_in\n", &format!("\n{untidy}\nlog_in\n"))]);
    let run = shop.run("r.json", "test ./fence_mine apc/rpdu-cli --suite properties");
    let findings = run.report["findings"].as_array().unwrap();
    let found = Vec::from_iter(findings.iter().filter(|it| it["action"] == "on").map(|it| &it["property"]));
    assert!(found.contains(&&json!("no-leak")) && found.contains(&&json!("no-leftovers")), "{}", run.text);
}

#[test]
fn a_lock_that_a_failure_leaves_is_seen_by_the_next_run() {
    let shop = AgentFolder::new(&[]);
    // The address tells the cases apart, and stays the same within one.
    let lock = format!("'{}/'$ip", shop.path().display());
    let locked = format!("\nmkdir {lock} || fail locked\nlog_in\n");
    let unlocked = format!("\tswitch \"$action\"\n\trmdir {lock}\n");
    shop.write_agent(&[FIX, ("\nlog_in\n", &locked), ("\tswitch \"$action\"\n", &unlocked)]);
    let words =
        format!("{OFF} --property heals --cases 12 --option shell_timeout=1 --option login_timeout=1");
    shop.run("r.json", &words).expect(1, "heals");
}

#[test]
fn the_answer_that_has_the_state_is_marked_among_those_of_one_instant() {
    let run = AgentFolder::new(&[]).run("r.json", &format!("{OFF} --fault state-unknown")).expect(1, "");
    let marked = run.text.lines().find(|line| line.contains("<- names neither")).unwrap();
    assert!(marked.contains("Outlet 3"), "{}", run.text);
}

#[test]
fn a_line_that_is_written_slowly_reaches_the_device_in_one_piece() {
    let computing = "printf %s \"${1:0:2}\" >&3; for ((i = 0; i < 20000; i++)); do :; done; printf '%s\\r\\n' \"${1:2}\" >&3";
    let run = AgentFolder::new(&[FIX, ("printf '%s\\r\\n' \"$1\" >&3", computing)])
        .run("r.json", &format!("{OFF} --fault="));
    assert!(run.text.contains("agent  → olOff 3\\r\\n"), "{}", run.text);
}

#[test]
fn an_agent_does_not_inherit_nohup() {
    let check = "\n[[ $(trap -p HUP) ]] && fail 'SIGHUP is ignored'\nlog_in\n";
    let shop = AgentFolder::new(&[FIX, ("\nlog_in\n", check)]);
    let mut nohup = std::process::Command::new("nohup");
    nohup.arg(env!("CARGO_BIN_EXE_fencelab")).args(format!("{OFF} --cases 1").split(' '));
    let output = run(nohup.current_dir(shop.path()));
    assert!(output.status.success(), "{}", all_output(&output));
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
