//! `fencelab new`, with an emulated strip as the real device. Its timeline shows what was really switched.

mod calls;
mod further_plugs;
mod harmless;
mod proofs;
mod replays;
mod restoring;
mod second_plug;
mod shared;
mod unusual_agents;

use std::os::unix::process::CommandExt;
use std::process::Command;

use fencelab_peers::HANG_LIMIT;
use serde_json::Value;

use crate::fixture::{Exit, Fixture, Run};
use crate::process::{ServingProgram, ask};

const AGENT: &str = include_str!("new/fence_web");
const PASSWORD: &str = "Walnut-7731";
const USUAL: &str = "--ip=127.0.0.1 --username=lab --password=Walnut-7731";
const AGREED: &str = "--link http --plug 3 --yes";
const SHORT_TEST: &str = "--suite conformance --action off";

struct Site {
    fixture: Fixture,
    port: Value,
    control: Value,
    _strip: ServingProgram,
}

impl Site {
    fn new() -> Self {
        Self::with_strip(&[])
    }

    /// Returns a site whose strip has these changes of its description.
    fn with_strip(changes: &[(&str, &str)]) -> Self {
        let fixture = Fixture::new();
        fixture.write_program("fence_web", AGENT);
        fixture.copy("docs/examples/strip/device.toml", "strip/device.toml");
        fixture.edit("strip/device.toml", "0.5s", "0s");
        changes.iter().for_each(|(old, new)| fixture.edit("strip/device.toml", old, new));

        let mut emulate = fixture.command("emulate ./strip --port 0 --control 127.0.0.1:0");
        let mut strip = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", PASSWORD));
        let ready = strip.ready();
        Self { fixture, port: ready["port"].clone(), control: ready["control"].clone(), _strip: strip }
    }

    /// The agent finds the process id of the command in `$NEW`.
    fn command(&self, options: &str, agent_options: &str) -> Command {
        self.fixture.shell(&format!(
            "export NEW=$$; exec \"$0\" new --device 127.0.0.1:{} --settle 0s {SHORT_TEST} {options} \
             -- ./fence_web {agent_options}",
            self.port
        ))
    }

    fn run(&self, options: &str) -> Run {
        self.run_agent(options, USUAL)
    }

    fn run_agent(&self, options: &str, agent_options: &str) -> Run {
        self.fixture.run_command(&mut self.command(options, agent_options))
    }

    /// Lets the agent run a line of shell `BEFORE` or `AFTER` the power command of one action.
    fn run_misbehaving(&self, when: &str, action: &str, line: &str) -> Run {
        let mut command = self.command(AGREED, USUAL);
        command.env(when, format!("if [ $action = {action} ]; then {line}; fi")).process_group(0);
        self.fixture.run_command(&mut command)
    }

    fn get(&self, list: &str) -> Vec<Value> {
        let (_, answer) = ask(&self.control, "GET", &format!("/devices/0/{list}"), "", "");
        answer
            .get("changes")
            .or(answer.get(list))
            .unwrap_or(&answer)
            .as_array()
            .unwrap_or_else(|| panic!("{answer}"))
            .clone()
    }

    fn switched(&self) -> String {
        let changes = self.get("timeline").into_iter().map(|it| format!("{} {}", it["plug"], it["power"]));
        Vec::from_iter(changes).join(", ").replace('"', "")
    }

    #[track_caller]
    fn assert_no_file_has_the_password(&self) {
        let mut search = self.fixture.shell(&format!("grep -rl {PASSWORD} .."));
        assert_eq!(self.fixture.run_command(&mut search).stdout(), "");
    }

    /// Answers the offers with no, and then the plan and the question about the power. Returns the rest of the output.
    fn run_at_terminal(&self, consent: &str, lost_power: &str) -> String {
        let limit = Some(HANG_LIMIT.as_millis().try_into().unwrap());
        let command = self.command("--link http --plug 3", USUAL);
        let mut terminal = rexpect::session::spawn_command(command, limit).unwrap();
        for (question, answer) in
            [("second spare plug", ""), ("wrong password?", "n"), ("Is that safe?", consent)]
        {
            terminal.exp_string(question).unwrap();
            terminal.send_line(answer).unwrap();
        }
        if consent == "y" {
            terminal.exp_string("really lost power?").unwrap();
            assert_eq!(self.switched(), "3 off");
            terminal.send_line(lost_power).unwrap();
        }
        terminal.exp_eof().unwrap()
    }
}

#[test]
fn one_command_gives_a_verdict_and_leaves_no_secret() {
    let site = Site::new();

    let run = site.run("--plug 3 --yes --wrong-login --suite regression --json report.json");

    run.assert_success().assert_prints("over http:").assert_never_prints(PASSWORD);
    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on");
    for file in ["report.json", "my/web/wrong-login.jsonl", "my/web/missing-plug.jsonl"] {
        assert!(site.fixture.path(file).exists(), "{file}");
    }
    site.assert_no_file_has_the_password();
}

#[test]
fn without_a_terminal_or_consent_the_device_is_not_contacted() {
    let site = Site::new();

    site.run("--plug 3").assert_exit(Exit::Refused).assert_prints("SWITCH plug 3").assert_prints("--yes");

    assert!(site.get("requests").is_empty());
}

#[test]
fn an_empty_answer_is_no_consent() {
    let site = Site::new();

    assert!(site.run_at_terminal("", "").contains("nothing was switched"));
    assert!(site.get("requests").is_empty());
}

#[test]
fn a_yes_at_the_terminal_is_consent() {
    assert!(Site::new().run_at_terminal("y", "").contains("Restored: plug 3 is on."));
}

#[test]
fn only_a_yes_makes_the_user_a_witness() {
    for (answer, plug) in [("y", Value::from("3")), ("", Value::Null)] {
        let site = Site::new();
        site.run_at_terminal("y", answer);

        let run = site.fixture.run_with_report(&format!("test ./fence_web my/web {SHORT_TEST}"));

        assert_eq!(run.report()["coverage"][0]["witnessed-plug"], plug);
    }
}

#[test]
fn only_a_witness_shows_that_a_recording_is_from_hardware() {
    for (answer, basis) in [("y", "seen"), ("", "documented")] {
        let site = Site::new();
        site.run_at_terminal("y", answer);
        site.fixture.write_program("careless/fence_web", &AGENT.replace(r#"put "$plug" "$1""#, "exit 0"));

        let case = "--property no-false-off --action off --power on --plug 3 --fault=";
        let run = site.fixture.run_with_report(&format!("test careless/fence_web my/web {case}"));

        assert_eq!(run.report()["findings"][0]["basis"], basis);
    }
}

#[test]
fn a_machine_that_still_has_power_stops_the_recording() {
    let site = Site::new();

    assert!(site.run_at_terminal("y", "n").contains("REPORTS OFF FOR A MACHINE THAT HAS POWER"));
    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn after_a_no_nothing_is_switched_without_a_witness() {
    let site = Site::new();
    site.run_at_terminal("y", "n");

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("kept its power");

    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn the_protocol_is_taken_from_the_requests_of_the_agent() {
    let site = Site::new();

    site.run("--plug 3 --yes").assert_success().assert_prints("over http:");

    let requests = Value::from(site.get("requests")).to_string();
    assert!(requests.contains("GET") && !requests.contains("HEAD"), "{requests}");
}

#[test]
fn nothing_is_switched_if_the_first_status_cannot_be_replayed() {
    // Each call has a longer query than the one before it.
    let site = Site::with_strip(&[(r"\d+)'", r"\d+)\?\S*'"), ("/outlets'", r"/outlets\?\S*'")]);
    let query = site.fixture.path_text("query");
    site.fixture.write("query", "");
    site.fixture.edit(
        "fence_web",
        "$1 $2 HTTP",
        &format!("$1 $2?$(cat {query}; printf 'a.' >>{query}) HTTP"),
    );

    let run = site.run(AGREED);

    run.assert_exit(Exit::Untested).assert_prints("cannot be replayed").assert_never_prints(PASSWORD);
    assert_eq!(site.switched(), "");
}

#[test]
fn options_that_aim_elsewhere_are_refused() {
    let site = Site::new();

    for options in ["--plug=5", "--plug=3 --plug=5", "--plug=3,5", "--ipport=1", "--ip=127.0.0.2"] {
        site.run_agent(AGREED, options).assert_exit(Exit::Usage);
    }
    site.run("--yes --plug all").assert_exit(Exit::Usage);
    site.run("--yes").assert_exit(Exit::Usage);

    assert!(site.get("requests").is_empty());
}

#[test]
fn a_plug_that_was_off_ends_off() {
    let site = Site::new();
    ask(&site.control, "PUT", "/devices/0/plugs/3", r#"{"power":"off"}"#, "");

    site.run_agent(AGREED, &format!("{USUAL} --action=on --action=on")).assert_success();

    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on, 3 off, 3 on, 3 off");
}

#[test]
fn another_plug_that_moves_stops_it_and_is_not_touched() {
    let site = Site::new();

    let run = site.run_misbehaving("AFTER", "off", "put 5 off");

    run.assert_exit(Exit::Findings).assert_prints("plug 5 was on and is now off");
    assert_eq!(site.switched(), "3 off, 5 off, 3 on");
}

#[test]
fn other_plugs_are_watched_if_the_list_has_only_names() {
    let site = Site::new();
    site.fixture.write_program("fence_web", &AGENT.replace(r"\1,,\2", r"\1,"));

    let run = site.run_misbehaving("AFTER", "off", "put 5 off");

    run.assert_exit(Exit::Findings).assert_prints("plug 5 was on and is now off");
}

#[test]
fn a_false_off_on_the_real_device_is_a_finding() {
    let run = Site::new().run_misbehaving("BEFORE", "off", "exit 0");

    run.assert_exit(Exit::Findings).assert_prints("does not show plug 3 as off");
}

#[test]
fn a_refused_login_is_tried_once() {
    let site = Site::new();

    let mut command = site.command(AGREED, "--username=lab --password=Chestnut-1");

    let run = site.fixture.run_command(command.env("REFUSED", "echo refused with $password; echo >>tries"));

    run.assert_exit(Exit::Network).assert_prints("refused with").assert_never_prints("Chestnut");
    assert_eq!(site.fixture.read("tries"), "\n");
}

#[test]
fn a_second_call_records_only_what_is_missing() {
    let site = Site::new();
    site.run(AGREED).assert_success();
    let (requests, switched) = (site.get("requests"), site.switched());

    site.run("--plug 3").assert_success();
    assert_eq!(site.get("requests"), requests);

    site.run(&format!("{AGREED} --plug 4")).assert_success();
    assert_eq!(site.switched(), switched + ", 4 off, 4 on");
}

#[test]
fn an_agent_without_metadata_may_have_any_names_on_standard_input() {
    let site = Site::new();
    site.fixture.write_program("fence_web", &AGENT.replace("== metadata", "== never"));
    let input =
        format!("<<END\nurl=http://127.0.0.1:{}/\nwho=lab\nword={PASSWORD}\nsocket=3\nEND", site.port);

    site.run_agent("--plug 3 --yes", &input).assert_exit(Exit::Refused).assert_prints("--password-in");
    let run = site.run_agent("--plug 3 --yes --password-in word", &input);

    run.assert_prints("Restored: plug 3 is on.")
        .assert_prints("my/web is ready")
        .assert_never_prints(PASSWORD);
    site.assert_no_file_has_the_password();
}

#[test]
fn an_agent_without_status_needs_the_state() {
    let site = Site::new();
    site.fixture.write_program("fence_web", &AGENT.replace("reboot status list-status", ""));

    site.run(AGREED).assert_exit(Exit::Refused).assert_prints("--state");
    let options = format!("{USUAL} --ipport={}", site.port);
    site.run_agent(&format!("{AGREED} --state on"), &options).assert_prints("cannot confirm");

    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn a_plug_stays_on_if_nothing_could_confirm_that_it_is_restored() {
    let site = Site::new();
    let agent = AGENT.replace("reboot status list-status", "") + "exit 1\n";
    site.fixture.write_program("fence_web", &agent);

    let run = site.run_agent(&format!("{AGREED} --state on"), &format!("{USUAL} --ipport={}", site.port));

    run.assert_exit(Exit::Command).assert_prints("exit with 0 on success").assert_prints(r#""ON""#);
    assert_eq!(site.switched(), "");
}

#[test]
fn a_byte_order_mark_does_not_hide_the_first_option() {
    let run = Site::new().run_agent(AGREED, "<<END\n\u{feff}plug=5\r\n# spare\r\npassword=x\r\nEND");

    run.assert_exit(Exit::Usage).assert_prints("names a different plug than --plug");
}

#[test]
fn a_second_plug_or_host_is_refused_under_any_name() {
    let site = Site::new();
    site.fixture.write_program("fence_web", &AGENT.replace("== metadata", "== never"));

    for line in ["socket=5", "ipaddr=127.0.0.2"] {
        let run = site.run_agent(AGREED, &format!("<<END\nip=127.0.0.1\nsocket=3\n{line}\nEND"));
        run.assert_exit(Exit::Usage).assert_prints("a second plug or host");
    }
}

#[test]
fn the_plug_may_be_in_a_standard_option_with_another_meaning() {
    let site = Site::new();
    let agent = AGENT
        .replace("password plug", "password switch")
        .replace("socket) plug=$value", "switch) plug=${value#n}");
    site.fixture.write_program("fence_web", &agent.replace("status list-status", "status"));

    let run = site.run_agent("--link http --plug n3 --yes", &format!("{USUAL} --switch=n3"));

    run.assert_prints("my/web is ready").assert_never_prints("the draft is at fault");
}

#[test]
fn a_hashed_login_reaches_no_file() {
    let site = Site::new();
    let hash = r#""X-Hmac: c0ffee$(md5sum <<<"$RANDOM$password" | cut -c-26)" 'Host: strip'"#;
    site.fixture.edit("fence_web", "'Host: strip'", hash);

    site.run(&format!("{AGREED} --suite regression")).assert_success();

    assert_eq!(site.fixture.run_command(&mut site.fixture.shell("grep -rl c0ffee my")).stdout(), "");
}
