//! `test` with an external agent in virtual time, and the confirmation in real time.

use insta::assert_snapshot;
use serde_json::{Value, json};

use crate::fixture::agents::{FIX, NO_ORDER, PDU};
use crate::fixture::{Exit, Fixture, Run};

const OFF: &str = "test ./fence_mine --suite properties --action off --power on";

fn clock_counts(run: &Run) -> &Value {
    &run.report()["coverage"][0]["clock"]
}

#[test]
fn a_timeout_of_a_day_passes_in_virtual_time() {
    let fixture = Fixture::with_sample_agent(&[FIX]);

    let run = fixture
        .run_with_report(&format!("{OFF} apc/rpdu-cli --fault drop --option login_timeout=86400 --verbose"));

    assert_snapshot!(run.assert_success());
    assert_eq!(clock_counts(&run)["real-time"], json!({}));
}

#[test]
fn real_time_can_be_asked_for() {
    let fixture = Fixture::with_sample_agent(&[]);

    let run = fixture.run_with_report(&format!("{OFF} {PDU} --cases 1 --real-time"));

    assert_snapshot!(run.assert_success());
    assert_eq!(clock_counts(&run)["virtual-time"], 0);
}

#[test]
fn the_answer_with_the_unknown_state_is_marked() {
    let fixture = Fixture::with_sample_agent(&[]);

    let run = fixture.run(&format!("{OFF} {PDU} --fault state-unknown --verbose"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
}

#[test]
fn a_slowly_written_line_arrives_in_one_piece() {
    let slowly = r#"printf %s "${1:0:2}" >&3
        [[ $1 == olOff* ]] && for ((i = 0; i < 20000; i++)); do :; done
        printf '%s\r\n' "${1:2}" >&3"#;
    let fixture = Fixture::with_sample_agent(&[FIX, (r#"printf '%s\r\n' "$1" >&3"#, slowly)]);

    let run = fixture.run_with_report(&format!("{OFF} {PDU} --fault= --verbose"));

    assert_snapshot!(run.assert_success());
    assert_eq!(clock_counts(&run)["virtual-time"], 1);
}

#[test]
fn an_agent_does_not_inherit_nohup() {
    let check = "\n[[ $(trap -p HUP) ]] && fail 'SIGHUP is ignored'\nlog_in\n";
    let fixture = Fixture::with_sample_agent(&[FIX, ("\nlog_in\n", check)]);

    let run = fixture.run_command(&mut fixture.shell(&format!("nohup \"$0\" {OFF} {PDU} --cases 1")));

    assert_snapshot!(run.assert_success());
}

#[test]
fn a_finding_is_confirmed_in_real_time() {
    let fixture = Fixture::with_sample_agent(&[NO_ORDER]);

    let run = fixture.run_with_report(&format!("{OFF} {PDU} --cases 1"));

    assert_snapshot!(run.assert_exit(Exit::Findings));
    assert_eq!(run.findings()[0]["confirmed"], "real-time");
}

#[test]
fn a_finding_only_in_virtual_time_is_a_disagreement() {
    let only_virtual =
        ("\tsend_command \"$1\"\n", "\t[[ ${FENCELAB_CLOCK-} ]] && return\n\tsend_command \"$1\"\n");
    let fixture = Fixture::with_sample_agent(&[only_virtual]);

    let run = fixture.run_with_report(&format!("{OFF} {PDU} --cases 1"));

    assert_snapshot!(run.assert_exit(Exit::Untested));
    assert_eq!(run.report()["findings"], json!([]));
    assert_eq!(run.report()["holds"], false);
}
