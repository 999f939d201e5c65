//! `fencelab new` leaves no plug in doubt, switches no other one, and keeps the secrets of files.

use super::{AGENT, AGREED, PASSWORD, SHORT_TEST, Site, USUAL};
use crate::fixture::{Exit, Run};
use crate::process::ask;

const OUTSTANDING: &str = "NOT RESTORED: plug 3 was on. The power command `off` is still pending";

impl Site {
    /// Returns a site whose agent has no list, and has these further changes.
    pub(super) fn without_list(changes: &[(&str, &str)]) -> Self {
        let site = Self::new();
        site.fixture.edit("fence_web", "status list-status", "status");
        changes.iter().for_each(|(old, new)| site.fixture.edit("fence_web", old, new));
        site
    }

    pub(super) fn set_power(&self, plug: u8, power: &str) {
        ask(
            &self.control,
            "PUT",
            &format!("/devices/0/plugs/{plug}"),
            &format!(r#"{{"power":"{power}"}}"#),
            "",
        );
    }

    /// Lets the device accept `off`, while no status ever shows it.
    fn run_with_unseen_off(&self) -> Run {
        self.run_misbehaving("AFTER", "off", "put 3 on")
    }
}

#[test]
fn a_command_that_acts_late_is_undone_by_the_next_call() {
    let site = Site::new();

    let run = site.run_with_unseen_off();
    run.assert_exit(Exit::Refused).assert_prints(OUTSTANDING).assert_never_prints("Restored");
    site.set_power(3, "off");

    site.run(AGREED).assert_success().assert_never_prints("NOT RESTORED");
    assert!(site.switched().ends_with("3 on"));
}

#[test]
fn each_way_out_names_an_outstanding_command() {
    let site = Site::new();
    site.run_with_unseen_off();
    let switched = site.switched();

    for (options, agent_options) in [
        (AGREED, USUAL),
        ("--link http --plug 3", USUAL),
        ("--link http --plug 4 --yes", USUAL),
        (AGREED, "--username=lab --password=Chestnut-1"),
        (AGREED, "--username=lab --password-script=false"),
        (AGREED, "--plug=5"),
    ] {
        let run = site.run_agent(options, agent_options);
        run.assert_exit(Exit::Refused).assert_prints(OUTSTANDING).assert_never_prints("Restored");
    }
    assert_eq!(site.switched(), switched);
}

#[test]
fn the_user_may_know_that_a_command_will_never_act() {
    let site = Site::new();
    site.run_with_unseen_off();

    site.run(&format!("{AGREED} --forget")).assert_success();
}

#[test]
fn the_command_of_a_killed_call_is_outstanding() {
    let site = Site::new();
    site.run_misbehaving("AFTER", "off", "put 3 on; kill -KILL $NEW; exit");

    site.run(AGREED).assert_exit(Exit::Refused).assert_prints(OUTSTANDING);
}

#[test]
fn a_refused_command_is_not_outstanding() {
    let run = Site::new().run_misbehaving("BEFORE", "off", "password=wrong");

    run.assert_exit(Exit::Command).assert_prints("Restored: plug 3 is on.");
}

#[test]
fn an_action_that_fails_before_it_connects_has_no_outstanding_command() {
    let site = Site::new();
    site.fixture.edit("fence_web", "reboot) switch off", "reboot) exit 1; switch off");

    site.run(AGREED).assert_success().assert_prints("Restored: plug 3 is on.");
}

#[test]
fn a_cycle_that_the_device_has_accepted_is_done_even_if_the_agent_fails() {
    let cycle = "[[face.http.request]]\nmatch = 'POST /cycle/(?<plug>\\d+)'\norders = \"reset\"\n\n[[face.http.request]]\nmatch = 'GET /outlets'";
    let site = Site::with_strip(&[("[[face.http.request]]\nmatch = 'GET /outlets'", cycle)]);
    site.fixture.edit("fence_web", "reboot) switch off", "reboot) ask POST /cycle/$plug; exit 1; switch off");

    site.run(AGREED).assert_prints("Restored: plug 3 is on.").assert_never_prints("NOT RESTORED");
}

#[test]
fn the_command_of_a_failed_reboot_is_outstanding_and_is_not_sent_again() {
    let site = Site::new();

    let run = site.run_misbehaving("AFTER", "reboot", "put 3 on");
    run.assert_exit(Exit::Refused).assert_prints("`cycle` is still pending");
    let switched = site.switched();

    site.run(&format!("{AGREED} --forget")).assert_prints("Restored: plug 3 is on.");
    assert_eq!(site.switched(), switched);
}

const IGNORES_PLUG: (&str, &str) = ("\nif [[ $action == metadata", "\nplug=5\nif [[ $action == metadata");

#[test]
fn an_agent_that_ignores_its_plug_switches_nothing() {
    for site in [Site::new(), Site::without_list(&[])] {
        site.fixture.edit("fence_web", IGNORES_PLUG.0, IGNORES_PLUG.1);

        let run = site.run(AGREED);

        run.assert_exit(Exit::Findings).assert_prints("IGNORES ITS PLUG").assert_prints("> GET /outlets/5");
        assert_eq!(site.switched(), "");
    }
}

#[test]
fn an_agent_that_ignores_its_plug_for_one_that_is_off_is_found_and_undone() {
    let site = Site::without_list(&[IGNORES_PLUG]);
    site.set_power(5, "off");

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("IGNORES ITS PLUG");

    assert_eq!(site.switched(), "5 off, 5 on, 5 off");
}

#[test]
fn a_device_with_one_machine_needs_no_plug() {
    let site = Site::new();
    site.fixture.edit("fence_web", IGNORES_PLUG.0, IGNORES_PLUG.1);
    site.fixture.edit("fence_web", "\task GET /outlets\n", "\task GET /outlets; echo N/A; exit\n");

    site.run(AGREED).assert_prints("Restored: plug 3 is on.").assert_never_prints("IGNORES");
}

#[test]
fn an_agent_may_pick_its_plug_from_a_list() {
    let site = Site::new();
    let from_list = r#"is() { ask GET /outlets; if [[ $answer == *"Outlet $plug\", \"power\": \"OFF"* ]]; then [ $1 = off ]; else [ $1 = on ]; fi; }"#;
    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{from_list}\nswitch() {{"));
    site.set_power(5, "off");

    site.run(AGREED).assert_prints("Restored: plug 3 is on.").assert_never_prints("IGNORES");
}

#[test]
fn a_command_for_another_plug_is_quoted_and_not_sent_again() {
    let site = Site::without_list(&[]);

    let run = site.run_misbehaving("AFTER", "off", "put 4 off");

    run.assert_exit(Exit::Findings).assert_prints("ANOTHER PLUG MAY HAVE CHANGED STATE");
    run.assert_prints(r#"> PUT /outlets/4 {"power": "OFF"}"#).assert_never_prints("draft");
    assert_eq!(site.switched(), "3 off, 4 off, 3 on");
}

#[test]
fn a_reboot_that_switches_another_plug_is_quoted() {
    let run = Site::without_list(&[]).run_misbehaving("AFTER", "reboot", "put 4 off");

    run.assert_exit(Exit::Findings).assert_prints("`reboot` of plug 3 sent a command for another plug");
}

#[test]
fn the_commands_of_an_off_that_misses_its_plug_are_quoted() {
    let run = Site::without_list(&[]).run_misbehaving("BEFORE", "off", "put 4 off; exit");

    run.assert_prints("Check that none of them switched ANOTHER PLUG:").assert_prints("> PUT /outlets/4");
}

#[test]
fn a_report_does_not_replace_a_file_that_the_piped_options_name() {
    let site = Site::new();
    site.fixture.write("secret", PASSWORD);

    site.run_agent(&format!("{AGREED} --json secret"), "<<END\npassword_file=./secret\nEND")
        .assert_exit(Exit::Refused);

    assert_eq!(site.fixture.read("secret"), PASSWORD);
}

/// Returns a site whose agent takes `word`, and sends the password that this code makes of it in each URL.
fn with_password_in_urls(code: &str) -> Site {
    let site = Site::with_strip(&[(r"\d+)'", r"\d+)\?x=\S+'"), ("/outlets'", r"/outlets\?x=\S+'")]);
    let agent =
        AGENT.replace("word) password=$value", &format!("word | word_file | token_file) password=$({code})"));
    let agent = agent
        .replace("ip ipport username password plug", "ip ipport username word word_file token_file plug");
    site.fixture.write_program("fence_web", &agent.replace("$1 $2 HTTP", "$1 $2?x=$password HTTP"));
    site
}

#[test]
fn a_password_from_a_file_reaches_no_other_and_the_test_needs_no_file() {
    for (option, ending) in [("token_file=secret", "\n"), ("word=@secret", "")] {
        let site = with_password_in_urls(r#"cat "${value#@}""#);
        site.fixture.write("secret", format!("{PASSWORD}{ending}"));

        let run = site.run_agent(AGREED, &format!("<<END\nusername=lab\n{option}\nEND"));
        std::fs::remove_file(site.fixture.path("secret")).unwrap();

        run.assert_success().assert_never_prints(PASSWORD);
        site.assert_no_file_has_the_password();
        site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}")).assert_success();
    }
}

#[test]
fn a_password_in_a_file_of_settings_reaches_no_other() {
    let site = with_password_in_urls(r#"sed -n 's/^password = //p' "$value""#);
    site.fixture.write("settings", format!("[strip]\npassword = {PASSWORD}\n"));

    let run =
        site.run_agent(&format!("{AGREED} --json r.json"), "<<END\nusername=lab\nword_file=./settings\nEND");
    std::fs::remove_file(site.fixture.path("settings")).unwrap();

    run.assert_prints("Restored: plug 3 is on.").assert_never_prints(PASSWORD);
    site.assert_no_file_has_the_password();
}

#[test]
fn a_password_from_a_file_reaches_no_report() {
    let site = with_password_in_urls(r#"cat "$value""#);
    site.fixture.write("secret", PASSWORD);
    // On a strip that takes no query the agent fails, so the report has its dialogue.
    site.fixture.copy("docs/examples/strip/device.toml", "strip/device.toml");
    let option = format!("--option token_file={}", site.fixture.path_text("secret"));

    let run = site.fixture.run_with_report(&format!("test ./fence_web ./strip {SHORT_TEST} {option} -v"));
    std::fs::remove_file(site.fixture.path("secret")).unwrap();

    run.assert_exit(Exit::Findings).assert_prints("?x=********").assert_never_prints(PASSWORD);
    site.assert_no_file_has_the_password();
}
