//! The gate for speed and the room that is left. No result depends on real time.

use serde_json::json;

use crate::fixture::agents::FIX;
use crate::fixture::{Exit, Fixture, Run};

const BENCH: &str = "bench agent ./fence_mine --device apc/rpdu-cli --virtual-time --action off";
const STATUS: &str = "bench agent ./fence_mine --device apc/rpdu-cli --action status";
const LOGIN: &str = "\nlog_in\n";
const PAUSE: (&str, &str) = (LOGIN, "\nlog_in\nread -r -t 0.3 -u 3\n");
const NO_WAIT: (&str, &str) = ("\tsend_command \"$1\"\n", "\tsend_command \"$1\"; return\n");

fn compare(change: (&str, &str), more: &str) -> Run {
    Fixture::with_changed_agent(change).run(&format!("{BENCH} --against ../old/fence_mine {more}"))
}

fn room(changes: &[(&str, &str)], more: &str) -> Run {
    Fixture::with_sample_agent(changes).run_with_report(&format!("{BENCH} --room {more}"))
}

#[test]
fn the_device_may_be_named_as_for_test() {
    let fixture = Fixture::with_sample_agent(&[]);

    for targets in ["./fence_mine apc/rpdu-cli", "apc/rpdu-cli ./fence_mine"] {
        let run = fixture.run(&format!("bench agent {targets} --virtual-time --action off"));

        run.assert_success().assert_prints("off by fence_mine on apc/rpdu-cli takes");
    }
}

#[test]
fn a_misspelt_device_is_not_taken_for_a_second_agent() {
    let run = Fixture::with_sample_agent(&[]).run("bench agent ./fence_mine apc/rpdu-clj");

    run.assert_exit(Exit::Usage).assert_prints("nor `apc/rpdu-clj` is a device");
}

#[test]
fn an_unchanged_agent_needs_no_tolerance() {
    compare((LOGIN, LOGIN), "--tolerance 0").assert_success().assert_prints("Speed: THE SAME");
}

#[test]
fn a_pause_of_300_ms_is_worse() {
    compare(PAUSE, "").assert_exit(Exit::Findings).assert_prints("truly off: 0.80 s instead of 0.50 s");
}

#[test]
fn a_tolerance_allows_the_pause() {
    compare(PAUSE, "--tolerance 400ms").assert_success();
}

#[test]
fn a_further_login_poll_or_program_is_worse() {
    for (lines, figure) in [
        ("\n(log_in)\nlog_in\n", "logins: 2"),
        ("\nlog_in\nread_state\n", "requests: "),
        ("\nlog_in\nsleep 0\n", "programs: "),
    ] {
        compare((LOGIN, lines), "").assert_exit(Exit::Findings).assert_prints(figure);
    }
}

#[test]
fn an_agent_that_is_faster_by_lying_is_unsafe() {
    let run = compare(NO_WAIT, "");

    run.assert_exit(Exit::Findings).assert_prints("Speed: UNSAFE").assert_never_prints("BETTER");
}

#[test]
fn a_baseline_without_the_verdict_of_the_plug_shows_it_by_its_times() {
    let fixture = Fixture::with_sample_agent(&[NO_WAIT]);
    let run_against = |said: f64| {
        let runs = [json!({"said": said, "truly-off": 0.5, "requests": 99, "unanswered": 9, "attempts": 9})];
        let row = json!({"device": "apc/rpdu-cli", "agent": "fence_mine", "clock": "virtual", "runs": runs});
        fixture.write("old.json", json!({"format": "1.1", "action": "off", "rows": [row]}).to_string());
        fixture.run(&format!("{BENCH} --baseline old.json"))
    };

    run_against(0.6).assert_exit(Exit::Findings).assert_prints("Speed: UNSAFE");
    run_against(0.4)
        .assert_success()
        .assert_prints("Speed: THE SAME")
        .assert_prints("before the plug is off");
}

#[test]
fn each_action_is_compared_with_its_own_baseline() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.run(&format!("{BENCH},status --json speed.json")).assert_success();
    fixture.write_sample_agent(&[("sleep 0.3", "sleep 1")]);

    let run = fixture.run(&format!("{BENCH},status --baseline speed.json --junit speed.xml"));

    run.assert_exit(Exit::Findings).assert_prints("WORSE in 1 of 2 actions").assert_prints("worse: off by");
    assert_eq!(fixture.read("speed.xml").matches("<failure").count(), 1);
}

#[test]
fn a_baseline_of_format_1_0_is_compared_in_real_time() {
    let fixture = Fixture::with_sample_agent(&[]);
    let runs = [json!({"said": 9.0, "requests": 0, "unanswered": 0, "attempts": 0})];
    let row = json!({"device": "apc/rpdu-cli", "agent": "/old/fence_mine", "runs": runs});
    fixture.write("old.json", json!({"format": "1.0", "action": "status", "rows": [row]}).to_string());

    let run =
        fixture.run("bench agent ./fence_mine --device apc/rpdu-cli --action status --baseline old.json");

    run.assert_exit(Exit::Findings).assert_prints("requests: ").assert_prints("medians in real time");
}

#[test]
fn the_history_has_the_entries_of_github_action_benchmark() {
    let fixture = Fixture::with_sample_agent(&[]);

    fixture.run(&format!("{BENCH} --history history.json")).assert_success();

    let entry = json!({"name": "off by fence_mine on apc/rpdu-cli: truly off", "unit": "s", "value": 0.5});
    assert!(fixture.read_json("history.json").as_array().unwrap().contains(&entry));
}

#[test]
fn a_failed_write_does_not_cost_the_other_files() {
    let fixture = Fixture::with_sample_agent(&[]);

    fixture.run(&format!("{BENCH} --json /dev/full --history history.json")).assert_exit(Exit::System);

    assert!(fixture.path("history.json").exists());
}

#[test]
fn the_room_ends_at_the_option_whose_raising_helps() {
    room(&[FIX], "--option power_timeout=2").assert_success().assert_prints("; power_timeout=2 ends first");
}

#[test]
fn the_room_ends_at_the_timeout_of_pacemaker() {
    let run = room(&[FIX], "--stonith-timeout 2");

    // The relay takes 0.5 s, and the last poll within 2 s comes after 1.8 s.
    let room = &run.assert_success().report()["rows"][0]["room"];
    assert_eq!(room["limit"], json!({"pacemaker": 2.0}));
    assert!((3.5..3.61).contains(&room["factor"].as_f64().unwrap()), "{room}");
}

#[test]
fn an_action_that_is_late_already_has_no_room() {
    room(&[FIX], "--stonith-timeout 400ms").assert_exit(Exit::Findings).assert_prints("Room: NONE");
}

#[test]
fn the_room_of_a_fixed_wait_ends_with_a_false_success() {
    let fixed_wait = ("\tsend_command \"$1\"\n", "\tsend_command \"$1\"; sleep 1; return\n");
    room(&[fixed_wait], "").assert_prints("beyond that, the agent reports success while the plug is on");
}

#[test]
fn a_comparison_of_behaviour_shows_a_slowdown_and_passes() {
    let test =
        "test ./fence_mine apc/rpdu-cli --against ../old --suite properties --action status --power on";

    let run = Fixture::with_changed_agent(PAUSE).run(&format!("{test} --cases 1 --strict"));

    run.assert_success().assert_prints("slower, and nothing else is worse").assert_prints("0.3 s later");
}

#[test]
fn an_agent_that_leaves_the_virtual_clock_is_undecided() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.run(&format!("{BENCH} --json speed.json")).assert_success();
    fixture.write("timer.c", "#include <sys/timerfd.h>\nint main(void) { timerfd_settime(-1, 0, 0, 0); }\n");
    fixture.run_command(&mut fixture.shell("cc timer.c -o timer")).assert_success();
    fixture.write_sample_agent(&[(LOGIN, &format!("\n'{}'{LOGIN}", fixture.path_text("timer")))]);

    let run = fixture.run(&format!("{BENCH} --baseline speed.json"));

    run.assert_exit(Exit::Untested).assert_prints("Speed: UNDECIDED").assert_prints("`timer`");
}

#[test]
fn the_default_clock_is_virtual() {
    let run = Fixture::with_sample_agent(&[]).run_with_report(STATUS);

    assert_eq!(run.assert_success().report()["rows"][0]["clock"], "virtual");
}

#[test]
fn rounds_are_real_runs_with_processor_time() {
    let run = Fixture::with_sample_agent(&[]).run_with_report(&format!("{STATUS} --rounds 15"));

    let row = &run.assert_success().report()["rows"][0];
    assert!(row["clock"] == "real" && row["runs"][14]["processor"].is_f64(), "{row}");
}

#[test]
fn noise_in_real_time_is_undecided() {
    let fixture = Fixture::with_sample_agent(&[]);
    let runs = [1e-6, 1e3, 1e-6, 1e3, 1e-6, 1e3]
        .map(|said| json!({"said": said, "requests": 99, "unanswered": 9, "attempts": 0}));
    let row = json!({"device": "apc/rpdu-cli", "agent": "fence_mine", "runs": runs});
    fixture.write("old.json", json!({"format": "1.0", "action": "status", "rows": [row]}).to_string());

    let run = fixture.run(&format!("{STATUS} --rounds 6 --baseline old.json --junit speed.xml"));

    run.assert_exit(Exit::Untested).assert_prints("Speed: UNDECIDED");
    assert!(fixture.read("speed.xml").contains("<error"));
}

#[test]
fn a_baseline_in_virtual_time_chooses_that_clock() {
    let fixture = Fixture::with_sample_agent(&[]);
    fixture.run(&format!("{STATUS} --virtual-time --json speed.json")).assert_success();

    fixture.run(&format!("{STATUS} --baseline speed.json")).assert_success().assert_prints("Speed: THE SAME");
}
