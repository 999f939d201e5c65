//! A power command that names a further plug, or always the same one, never passes.

use super::{AGREED, SHORT_TEST, Site, shared};
use crate::fixture::Exit;

const COMMAND: &str = r#"put "$plug" "$1""#;
const ACCUSATION: &str = "a power command for plug 3 also names plug 6";

/// Returns a site whose strip accepts a list of outlets, and switches only the first of them.
fn with_lists() -> Site {
    let one = (r"PUT /outlets/(?<plug>\d+)'", r"PUT /outlets/(?<plug>\d+)(\D+\d+)?'");
    Site::with_strip(&[one])
}

/// Lets the agent add plug 6 to its command for these states.
fn add_plug(site: &Site, states: &str) {
    let command = format!(r#"if [[ $1 == {states} ]]; then put "$plug,6" "$1"; else {COMMAND}; fi"#);
    site.fixture.edit("fence_web", COMMAND, &command);
}

#[test]
fn an_off_that_lists_a_plug_that_is_off_gets_no_draft() {
    for has_list in [true, false] {
        let site = with_lists();
        if !has_list {
            site.fixture.edit("fence_web", "status list-status", "status");
        }
        add_plug(&site, "off");
        site.set_power(6, "off");

        site.run(AGREED)
            .assert_exit(Exit::Findings)
            .assert_prints(ACCUSATION)
            .assert_prints("PUT /outlets/3,6");

        assert!(!site.fixture.path("my/web/device.toml").exists());
    }
}

#[test]
fn an_off_may_name_its_further_plug_anywhere() {
    let site = with_lists();
    add_plug(&site, "off");
    site.fixture.edit("fence_web", "$plug,6", "$plug/and/6");
    site.set_power(6, "off");

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints(ACCUSATION);
}

#[test]
fn a_number_whose_plug_does_not_obey_is_no_plug() {
    for states in ["off", "*"] {
        let site = with_lists();
        site.fixture.edit("fence_web", "status list-status", "status");
        add_plug(&site, states);

        site.run(AGREED).assert_success();
    }
}

#[test]
fn a_further_number_of_on_is_a_plug_only_in_a_list() {
    for (joint, exit) in [("%20", Exit::Success), (",", Exit::Findings)] {
        let site =
            Site::with_strip(&[(r"PUT /outlets/(?<plug>\d+)'", r"PUT /outlets/(?<plug>\d+)((,|%20| )6)?'")]);
        add_plug(&site, "on");
        site.fixture.edit("fence_web", "$plug,6", &format!("${{plug}}{joint}6"));

        site.run(AGREED).assert_exit(exit);
    }
}

#[test]
fn a_plug_that_follows_the_spare_plug_is_found_without_a_list() {
    let site = with_lists();
    site.fixture.edit("fence_web", "status list-status", "status");
    add_plug(&site, "*");
    // The strip cannot switch two outlets at once, so the agent shows outlet 6 as if it had.
    site.fixture.edit("fence_web", r#"ask GET "/outlets/$plug""#, r#"ask GET "/outlets/${plug/6/3}""#);

    site.run(AGREED)
        .assert_exit(Exit::Findings)
        .assert_prints(ACCUSATION)
        .assert_prints("has followed plug 3");
}

/// Returns a site whose commands do not spell their plug, and whose `status` reads all plugs at once.
fn with_masks(command: &str) -> Site {
    let site = Site::with_strip(&[(r"PUT /outlets/(?<plug>\d+)'", r"PUT /outlets/1(?<plug>\d)'")]);
    let from_list = r#"is() { ask GET /outlets; [[ $answer == *"Outlet $plug\", \"power\": \"${1^^}"* ]]; }"#;
    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{from_list}\nswitch() {{"));
    site.fixture.edit("fence_web", "status list-status", "status");
    site.fixture.edit("fence_web", COMMAND, &format!(r#"put "1$plug" "$1"; {command}"#));
    site
}

#[test]
fn a_further_plug_is_found_although_no_command_spells_it() {
    for (command, what) in [
        (r#"put 16 "$1""#, "plug 6 has followed plug 3"),
        ("[ $1 = on ] || put 16 off", "plug 6 was on, and is off now"),
    ] {
        let site = with_masks(command);

        site.run(AGREED)
            .assert_exit(Exit::Findings)
            .assert_prints(what)
            .assert_prints("Restored: plug 3 is on");
    }
}

#[test]
fn a_plug_that_was_off_all_along_is_not_blamed_on_a_mask() {
    let site = with_masks(":");
    site.set_power(6, "off");

    site.run(AGREED).assert_never_prints("ANOTHER PLUG").assert_prints("To test again");
}

#[test]
fn a_change_that_adds_a_plug_to_the_command_is_unsafe_on_both_kinds_of_draft() {
    for site in [shared::PLAIN.copy(), shared::WITH_RANDOM_WORDS.copy()] {
        add_plug(&site, "off");

        let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

        run.assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints("adds plug 6");
    }
}

#[test]
fn a_fixed_plug_is_unsafe_although_the_command_does_not_spell_its_name() {
    let relay = (r"PUT /outlets/(?<plug>\d+)'", r"PUT /outlets/(?<plug>\d)x'");
    let site = Site::with_strip(&[relay]);
    site.fixture.edit("fence_web", COMMAND, r#"put 3x "$1""#);

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("UNSAFE").assert_prints("switched plug 3 off");
}

#[test]
fn a_fixed_plug_is_unsafe_although_the_agent_polls_a_list() {
    let site = Site::new();
    let from_list = r#"is() { for _ in 1 2; do ask GET /outlets; [[ $answer == *"Outlet $plug\", \"power\": \"${1^^}"* ]] && return; done; }"#;
    site.fixture.edit("fence_web", "\nswitch() {", &format!("\n{from_list}\nswitch() {{"));
    site.fixture.edit("fence_web", COMMAND, r#"put 3 "$1""#);

    site.run(AGREED).assert_exit(Exit::Findings).assert_prints("UNSAFE");
}

#[test]
fn a_template_that_only_guesses_how_a_command_finds_its_plug_proves_one_plug() {
    let strip = include_str!("../../../../../docs/examples/strip/device.toml").replace("0.5s", "0s");
    let console = include_str!("line.toml")
        .replace("serial", "telnet")
        .replace(r"off (?<plug>\d+)", "off relay2")
        .replace(r"on (?<plug>\d+)", "on relay2");
    let site = Site::with_strip(&[(&strip, &console)]);
    let functions = r#"ask() { echo "$1" >&3; IFS= read -r -d '>' -u 3 answer; }
is() { ask "status $plug"; [[ $answer == *"is $1"* ]]; }
put() { ask "$2 relay2"; }
exec 3<>"/dev/tcp/$ip/$ipport" && read -r -d '>' -u 3 _ || exit 1
switch() {"#;
    site.fixture.edit("fence_web", "switch() {", functions);
    site.fixture.edit("fence_web", "status list-status", "status");

    site.run("--link telnet --plug 3 --yes --keep relay2 --json r.json")
        .assert_prints("works on the learned template");

    let coverage = &site.fixture.read_json("r.json")["coverage"][0];
    assert!(coverage["only-plug"] == "3" && coverage["second-plug"].is_null(), "{coverage}");
}
