//! What a draft has to invent is neither a finding nor a pass, and a plug has each name that the agent takes.

use crate::fixture::{Exit, Fixture};

/// The start of an agent. `ask` sends a request, and returns whether it was accepted.
const AGENT: &str = r#"#!/bin/bash
while IFS== read -r key value; do declare "$key=$value"; done < <([ $# = 0 ] && cat)
if [ $# != 0 ] || [ "$action" = metadata ]; then
    echo '<resource-agent name="fence_mine"><parameters>'
    printf '<parameter name="%s"><content type="string"/></parameter>' action ip ipport plug password
    echo '</parameters><actions>'
    printf '<action name="%s"/>' off list metadata
    echo '</actions></resource-agent>'
    exit
fi
ask() {
    exec 3<>"/dev/tcp/$ip/$ipport"
    printf '%s HTTP/1.1\r\nHost: strip\r\nKey: %s\r\nConnection: close\r\n\r\n' "$1" "$password" >&3
    answer=$(cat <&3)
    [[ $answer = "HTTP/1.1 200"* ]]
}
"#;

const SOUND: &str = r#"ask "POST /$plug/off" && ask "GET /$plug" && [[ $answer = *OFF ]]"#;
const BLIND: &str = r#"ask "POST /$plug/off"; true"#;

const DRAFT: &str = r#"
format = "1.0"
[device]
vendor = "Acme"
model = "Strip"
provenance = { kind = "recorded", learnt = true, from = ["this test"] }
[plant]
plugs = { count = 4 }
delay.off = "0s"
[face.http]
plain = true
words = { on = "ON", off = "OFF" }
[[face.http.request]]
match = 'GET /(?<plug>\d+)'
say = 'power: {{ plug.shows }}'
[[face.http.request]]
match = 'POST /(?<plug>\d+)/off'
orders = "off"
say = 'accepted'
"#;

const KEY: &str = r"login = { key = '(?i)key: (?<password>\S+)' }";
const SERIALS: &str = "plug.serial = ['71', '72', '73', '74']";

const OFF: &str = "test ./strip ./fence_mine --suite properties --action off --power on";

fn with_draft(draft: &str, agent: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("strip/device.toml", draft);
    fixture.write_program("fence_mine", &format!("{AGENT}{agent}\n"));
    fixture
}

fn draft_with(keys: &str) -> String {
    DRAFT.replace("plain = true", &format!("plain = true\n{keys}"))
}

/// Returns a draft whose requests choose a plug only by the column `serial`.
fn draft_by_serial(column: &str) -> String {
    draft_with(column).replace("say =", "plug-by = 'serial'\nsay =")
}

/// Asserts that `off` has no finding, and fails the run for this kind of invention.
#[track_caller]
fn assert_unrecorded(fixture: &Fixture, options: &str, kind: &str) {
    let run = fixture.run_with_report(&format!("{OFF} {options}"));

    assert_eq!(run.assert_exit(Exit::Untested).report()["coverage"][0]["unrecorded"][0]["kind"], kind);
}

#[test]
fn a_sound_agent_passes() {
    with_draft(DRAFT, SOUND).run(&format!("{OFF} --fault=")).assert_success();
}

#[test]
fn an_unknown_request_during_off_is_named_with_its_recording() {
    let fixture = Fixture::with_strip_recordings();
    fixture.run("learn off.jsonl on.jsonl --plugs 1-4 -o strip").assert_success();
    fixture.write_program("fence_mine", &format!("{AGENT}ask 'POST /all/off'; {SOUND}\n"));

    let run = fixture.run_with_report(&format!("{OFF} --cases 1"));

    run.assert_exit(Exit::Untested).assert_prints("/all/off").assert_prints("more-off.jsonl");
}

#[test]
fn an_unknown_request_is_noticed_behind_a_login() {
    let fixture = with_draft(&draft_with(KEY), &format!("password= ask 'POST /all/off'; {SOUND}"));

    assert_unrecorded(&fixture, "--cases 1", "unknown-request");
}

#[test]
fn a_failure_after_an_unknown_request_is_a_finding_only_on_a_described_device() {
    let agent = SOUND.replace("/off", "/stop");

    assert_unrecorded(&with_draft(DRAFT, &agent), "--cases 1", "unknown-request");
    with_draft(&DRAFT.replace("learnt = true, ", ""), &agent)
        .run(&format!("{OFF} --fault="))
        .assert_exit(Exit::Findings);
}

#[test]
fn a_command_for_a_plug_that_the_draft_lacks_does_not_pass() {
    let fixture =
        with_draft(&draft_with("absent = { status = 404 }"), &format!("ask 'POST /30/off'; {SOUND}"));

    assert_unrecorded(&fixture, "--cases 1", "unknown-plug");
}

#[test]
fn a_wrong_plug_before_an_unknown_request_is_a_finding() {
    let agent = format!("for other in 1 2 4; do ask \"POST /$other/off\"; done; ask 'GET /logout'; {SOUND}");

    with_draft(DRAFT, &agent).run(&format!("{OFF} --seed 1 --fault=")).assert_exit(Exit::Findings);
}

#[test]
fn a_status_in_the_same_instant_does_not_excuse_a_wrong_plug() {
    let fixture = with_draft(DRAFT, &format!("ask 'POST /4/off'; ask 'GET /4'; {SOUND}"));

    fixture.run(&format!("{OFF} --seed 1 --fault=")).assert_exit(Exit::Findings);
}

#[test]
fn a_recorded_request_that_may_switch_passes_only_once_it_is_declared_harmless() {
    let draft = format!("{DRAFT}[[face.http.request]]\nmatch = 'POST /bank/off'\nsay = 'ok'\nharmless = ");
    let agent = format!("{SOUND} && ask 'POST /bank/off'");

    assert_unrecorded(&with_draft(&format!("{draft}false"), &agent), "--cases 1", "unknown-effect");
    with_draft(&format!("{draft}true"), &agent).run(&format!("{OFF} --fault=")).assert_success();
}

#[test]
fn a_cycle_that_leaves_a_plug_off_is_a_finding_only_on_a_described_device() {
    let fixture = with_draft(&DRAFT.replace(r#"orders = "off""#, r#"orders = "cycle""#), BLIND);
    fixture.edit("fence_mine", "off list", "reboot");
    let line = "test ./strip ./fence_mine --suite properties --action reboot --power off --fault=";

    let run = fixture.run_with_report(line);
    assert!(run.findings().is_empty());
    assert_eq!(run.report()["coverage"][0]["unrecorded"][0]["kind"], "cycle-while-off");

    fixture.edit("strip/device.toml", "learnt = true, ", "");
    fixture.run(line).assert_exit(Exit::Findings);
}

#[test]
fn an_injected_fault_is_judged() {
    with_draft(DRAFT, BLIND).run(&format!("{OFF} --fault not-done")).assert_exit(Exit::Findings);
}

#[test]
fn a_missing_plug_is_judged_once_its_answer_is_known() {
    let options = "--plug 9 --fault=";

    assert_unrecorded(&with_draft(DRAFT, BLIND), options, "missing-plug");
    with_draft(&draft_with("absent = { status = 404 }"), BLIND)
        .run(&format!("{OFF} {options}"))
        .assert_exit(Exit::Findings);
}

#[test]
fn a_wrong_login_is_judged_once_its_answer_is_known() {
    let options = "--login wrong-password --fault=";
    let with_refusal = draft_with(&format!("{KEY}\nerrors.wrong-login = {{ status = 403 }}"));

    assert_unrecorded(&with_draft(&draft_with(KEY), BLIND), options, "refused-login");
    with_draft(&with_refusal, BLIND).run(&format!("{OFF} {options}")).assert_exit(Exit::Findings);
}

#[test]
fn a_wrong_login_that_the_draft_lets_in_is_not_judged() {
    assert_unrecorded(&with_draft(DRAFT, SOUND), "--login wrong-password --fault=", "unchecked-login");
}

#[test]
fn an_account_without_rights_is_not_judged() {
    assert_unrecorded(&with_draft(&draft_with(KEY), BLIND), "--login no-rights --fault=", "no-rights");
}

#[test]
fn another_number_of_plugs_is_not_judged() {
    assert_unrecorded(&with_draft(DRAFT, SOUND), "--shape plugs=8 --fault=", "shape");
}

#[test]
fn a_frozen_state_makes_no_lie() {
    let agent = r#"ask "POST /$plug/off" && [[ $answer = *OFF ]]"#;

    assert_unrecorded(
        &with_draft(&DRAFT.replace("accepted", "power: OFF"), agent),
        "--fault not-done",
        "frozen-state",
    );
}

#[test]
fn a_frozen_state_does_not_excuse_ignoring_a_later_status() {
    let fixture = with_draft(&DRAFT.replace("accepted", "power: OFF"), &format!("{SOUND}; true"));

    fixture.run(&format!("{OFF} --fault not-done")).assert_exit(Exit::Findings);
}

#[test]
fn an_unknown_state_that_the_draft_words_as_off_deceives_the_agent() {
    let draft = DRAFT.replace("plug.shows", r#""ON" if plug.power == "on" else "OFF""#);
    let fixture = with_draft(&draft, &format!(r#"ask "GET /$plug"; [[ $answer = *OFF ]] && exit; {SOUND}"#));

    let run = fixture.run_with_report(&format!("{OFF} --fault state-unknown"));

    assert_eq!(run.assert_success().report()["verdicts"][0]["deceived-by"][0], "state-unknown");
}

#[test]
fn an_agent_may_poll_by_a_command_that_answers_with_the_state() {
    let draft = DRAFT.replace("say = 'accepted'", "answers-after = true\nsay = '{{ plug.shows }}'");
    let agent =
        r#"for _ in {1..9}; do ask "POST /$plug/off"; [[ $answer = *OFF ]] && exit; sleep 1; done; false"#;

    let run = with_draft(&draft, agent).run(&format!("{OFF} --fault done-late(1500ms)"));

    run.assert_success().assert_prints("and the plug was off");
}

#[test]
fn a_case_that_was_not_recorded_is_not_seen_on_hardware() {
    let run = with_draft(DRAFT, r#"ask "GET /$plug""#).run_with_report(&format!("{OFF} --fault="));

    assert_eq!(run.assert_exit(Exit::Findings).report()["findings"][0]["basis"], "documented");
}

#[test]
fn the_agent_gets_the_names_that_it_takes() {
    let run = with_draft(&draft_by_serial(SERIALS), SOUND).run_with_report(&format!("{OFF} --fault="));

    assert_eq!(run.assert_success().report()["coverage"][0]["plugs-by"], "serial");
}

#[test]
fn an_agent_that_takes_an_id_for_the_next_plug_has_a_finding() {
    let fixture = with_draft(&draft_by_serial(SERIALS), &format!("((plug++)); {SOUND}"));

    fixture.run(&format!("{OFF} --fault=")).assert_exit(Exit::Findings);
}

#[test]
fn the_user_may_name_a_plug_by_its_id() {
    with_draft(&draft_with(SERIALS), SOUND).run(&format!("{OFF} --plug 72 --fault=")).assert_success();
}

#[test]
fn an_agent_that_is_off_by_one_gets_no_other_names() {
    let fixture = with_draft(&draft_by_serial("plug.serial = ['0', '1', '2', '3']"), SOUND);

    fixture.run(&format!("{OFF} --fault=")).assert_exit(Exit::Findings);
}

#[test]
fn the_columns_of_a_list_may_be_separated_by_tabs() {
    with_draft(DRAFT, r"ask 'GET /1' && printf '%s\tRack A, left\n' 1 2 3 4")
        .run("test ./strip ./fence_mine --suite properties --action list --fault=")
        .assert_success();
}

#[test]
fn an_agent_without_metadata_is_not_held_to_the_usual_timeouts() {
    let call = "[call]\nprogram = 'fence_mine'\nactions = { status = 'status' }\n\
                input = ['ip={host}', 'ipport={port}', 'plug={plug}', 'action={action}']";
    let fixture = with_draft(&format!("{DRAFT}{call}"), r#"sleep 50; ask "GET /$plug""#);
    let line = "test ./strip ./fence_mine --suite properties --action status --power on --fault=";
    fixture.edit("fence_mine", "echo '<resource-agent", "exit 1; echo '");

    fixture.run(line).assert_success();
}

#[test]
fn an_address_that_cannot_be_offered_is_not_judged_by_the_run_of_a_plain_case() {
    let service = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let port = service.local_addr().unwrap().port();
    let fixture = with_draft(&draft_with(&format!("port = {port}")), SOUND);
    fixture.edit("fence_mine", "plug password", "plug password inet4_only");

    // In the network of agents the port would be free.
    fixture
        .run(&format!("{OFF} --suite conformance --property reaches-device --host-network"))
        .assert_success();
}

#[test]
fn a_list_may_have_only_names_that_the_agent_takes() {
    let list = r#"[ "$action" = list ] && ask 'GET /1' && printf '%s,node\n' 71 72 73 74 && exit"#;
    let line = "test ./strip ./fence_mine --suite properties --action list --fault=";

    with_draft(&draft_with(SERIALS), &format!("{list}; {SOUND}")).run(line).assert_success();
    with_draft(&draft_with(SERIALS), &format!("{list}; ((plug < 5)) && {SOUND}"))
        .run(line)
        .assert_exit(Exit::Findings);
}
