//! `fencelab new` asks the agent where it reads the state, and judges it on the recorded answers if no template fits.

use serde_json::json;

use super::shared::{self, REPLAY};
use super::{AGREED, PASSWORD, Site, USUAL};
use crate::fixture::{Exit, Run};

impl Site {
    /// Returns a site whose agent puts a random word into each URL.
    pub(super) fn with_random_words() -> Self {
        let site = Self::with_strip(&[(r"\d+)'", r"\d+)\?r=\w+'"), ("/outlets'", r"/outlets\?r=\w+'")]);
        site.fixture.edit("fence_web", "$1 $2 HTTP", "$1 $2?r=x${RANDOM}y$RANDOM HTTP");
        site
    }

    #[track_caller]
    fn assert_can_be_contributed(&self) {
        let facts = "--vendor Acme --model R4 --firmware 1 --licence CC0-1.0 --contributor Acme --keep-rest";
        let line = format!(r#""$0" contribute my/web --agent ./fence_web {facts}"#);

        let run = self.fixture.run_command(&mut self.fixture.shell(&line));

        run.assert_success().assert_prints("fence_web works on the cleaned device");
    }

    fn test_off(&self, options: &str) -> Run {
        let case = "--suite properties --action off --power on --plug 3";
        self.fixture.run_with_report(&format!("test ./fence_web my/web {case} {options}"))
    }
}

#[test]
fn a_replay_gives_a_verdict_that_says_what_is_left_out() {
    let site = Site::with_random_words();

    site.run(AGREED).assert_success().assert_prints(REPLAY).assert_prints("the template was not used: ");

    let run = site.fixture.run_with_report("test ./fence_web my/web --suite conformance --suite regression");
    run.assert_success().assert_prints("The draft leaves out other plugs");
    assert_eq!(
        run.report()["coverage"][0]["left-out"],
        json!(["other-plugs", "login", "list", "list-status"])
    );
    run.assert_prints("plug-absent");
    assert!(run.report()["coverage"][0]["left-out-faults"].as_array().unwrap().contains(&json!("empty")));
    site.assert_no_file_has_the_password();
}

#[test]
fn a_false_off_is_found_on_a_replay() {
    let site = shared::WITH_RANDOM_WORDS.copy();
    site.test_off("--fault not-done").assert_success();

    site.fixture.edit("fence_web", "\tis \"$1\"\n}", "}");

    site.test_off("--fault not-done").assert_exit(Exit::Findings);
}

/// A function by which the agent takes any other word than `ON` for off.
const UNLESS_ON: &str = r#"is() { ask GET "/outlets/$plug"; if [[ $answer == *'"ON"'* ]]; then [ $1 = on ]; else [ $1 = off ]; fi; }"#;

#[test]
fn an_unknown_state_that_counts_as_off_is_found_on_a_replay() {
    let site = shared::WITH_RANDOM_WORDS.copy();
    site.test_off("--fault state-unknown").assert_success();

    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{UNLESS_ON}\nswitch() {{"));

    site.test_off("--fault state-unknown").assert_exit(Exit::Findings);
}

#[test]
fn a_replay_can_be_contributed() {
    let site = Site::with_random_words();
    site.run(AGREED).assert_success().assert_prints("--agent ");

    site.assert_can_be_contributed();
}

#[test]
fn the_folder_of_an_agent_without_status_can_be_contributed() {
    let site = Site::new();
    site.fixture.edit("fence_web", "reboot status list-status", "");
    site.fixture.edit("fence_web", r#"switch "$action""#, r#"put "$plug" "$action""#);
    let options = format!("{USUAL} --ipport={}", site.port);
    site.run_agent(&format!("{AGREED} --state on"), &options).assert_prints("my/web is ready");

    site.assert_can_be_contributed();
}

#[test]
fn a_replay_never_hides_a_command_for_a_plug_that_had_its_state_already() {
    let site = Site::with_random_words();

    let run = site.run_misbehaving("BEFORE", "on", "put 2 on");

    run.assert_exit(Exit::Findings).assert_prints("`on` of plug 3 also sent a command for ANOTHER PLUG");
    assert_eq!(site.switched(), "3 off, 3 on", "the reboot would repeat that command");
    let learn = r#""$0" learn my/web/*.jsonl --agent ./fence_web -o again"#;
    site.fixture.run_command(&mut site.fixture.shell(learn)).assert_prints("which a replay would hide");
}

#[test]
fn a_value_that_may_be_secret_is_masked_and_the_draft_still_works() {
    let site = Site::with_strip(&[(r"\d+)'", r"\d+)\?x=\w+'"), ("/outlets'", r"/outlets\?x=\w+'")]);
    site.fixture.edit("fence_web", "$1 $2 HTTP", "$1 $2?x=Maple41Tq HTTP");

    site.run(AGREED).assert_exit(Exit::Untested).assert_prints("1 masked value");
    let mut answer = site.fixture.shell(r#""$0" fmt my/web/*.jsonl --secret 1"#);
    site.fixture.run_command(&mut answer).assert_success();
    site.run(AGREED).assert_success();

    let mut search = site.fixture.shell("grep -rl Maple41Tq my");
    assert_eq!(site.fixture.run_command(&mut search).stdout(), "");
}

#[test]
fn a_command_for_another_plug_is_found_whatever_its_state() {
    let site = shared::PLAIN.copy();

    site.fixture.edit("fence_web", r#"put "$plug" "$1""#, r#"put 2 "$1"; put "$plug" "$1""#);

    for seed in 1..=4 {
        site.test_off(&format!("--fault= --seed {seed}"))
            .assert_exit(Exit::Findings)
            .assert_prints("right-plug");
    }
}

#[test]
fn a_replay_has_no_answer_for_another_plug() {
    let site = Site::with_random_words();
    site.run(AGREED).assert_success();

    site.fixture.edit("fence_web", r#"put "$plug" "$1""#, r#"put 4 "$1""#);

    site.run(AGREED).assert_exit(Exit::Untested).assert_prints("PUT /outlets/4");
}

#[test]
fn a_third_state_is_shown_where_the_agent_reads_it() {
    let relay = r#"say   = '{"relay": "{{ "live" if plug.power == "on" else "free" }}", "id""#;
    let site = Site::with_strip(&[(r#"say   = '{"id""#, relay)]);
    let by_relay = UNLESS_ON.replace(r#""ON""#, r#""live""#);
    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{by_relay}\nswitch() {{"));

    site.run(AGREED).assert_success();

    site.test_off("--fault state-unknown").assert_exit(Exit::Findings);
}

#[test]
fn a_constant_that_the_agent_takes_for_off_is_a_possible_state() {
    let site = Site::new();
    let suspended =
        r#"if [[ $answer == *'"PAUSED"'* ]]; then [ $1 = off ]; else [[ $answer == *"\"${1^^}\""* ]]; fi; }"#;
    site.fixture.edit("fence_web", r#"[[ $answer == *"\"${1^^}\""* ]]; }"#, suspended);

    site.run(AGREED).assert_prints(r#"the agent also treats "PAUSED" as off"#);

    site.test_off("--fault state(paused)")
        .assert_exit(Exit::Findings)
        .assert_prints("not seen on a real device");
}

#[test]
fn options_may_be_saved_in_utf_16() {
    let site = Site::new();
    let options = format!("\u{feff}username=lab\r\npassword={PASSWORD}\r\n");
    site.fixture.write("options.txt", Vec::from_iter(options.encode_utf16().flat_map(u16::to_le_bytes)));

    site.run_agent(AGREED, "< options.txt").assert_success();
}

#[test]
fn an_agent_that_searches_the_whole_answer_for_off_is_unsafe() {
    let site = Site::with_strip(&[(r#"say   = '{"id""#, r#"say   = '{"name": "db3", "id""#)]);
    let anywhere =
        r#"is() { ask GET "/outlets/$plug"; [[ $answer == *OFF* ]] && now=off || now=on; [ $1 = $now ]; }"#;
    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{anywhere}\nswitch() {{"));
    site.run(AGREED).assert_success();

    let run = site.test_off("--shape variant=off-in-names --property no-false-off --fault=");

    run.assert_exit(Exit::Findings);
    assert_eq!(run.findings()[0]["basis"], "possible");
}

#[test]
fn a_later_change_that_calls_a_missing_plug_off_does_not_pass_either() {
    let site = shared::WITH_RANDOM_WORDS.copy();

    site.fixture.edit("fence_web", r#"eval "${REFUSED:-}" && exit 1"#, "exit 2");

    let run = site.fixture.run("test ./fence_web my/web --suite conformance --action off");
    run.assert_exit(Exit::Findings).assert_prints("the device has no plug 99");
}

#[test]
fn a_replay_does_not_pass_an_agent_that_calls_a_missing_plug_off() {
    let site = Site::with_random_words();
    site.fixture.edit("fence_web", r#"eval "${REFUSED:-}" && exit 1"#, "exit 2");

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("the device has no plug 99");
}
