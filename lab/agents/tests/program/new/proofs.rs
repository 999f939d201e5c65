//! A draft must repeat its recordings before it may judge an agent.

use super::{AGENT, SHORT_TEST, Site, shared};
use crate::fixture::Exit;

#[test]
fn a_new_request_is_to_be_recorded_by_the_same_command() {
    let site = shared::PLAIN.copy();
    site.fixture.write_program("fence_web", &AGENT.replace("switch() {", "switch() { (ask GET /version)"));

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Untested).assert_prints("repeat `fencelab new` with --force");
    run.assert_prints("not observed: fence_web on my/web: ");
}

#[test]
fn a_draft_that_differs_from_its_recording_is_blamed_and_not_the_agent() {
    let site = shared::PLAIN.copy();
    site.fixture.edit("my/web/device.toml", "off = \"OFF\"", "off = \"DARK\"");

    let run = site.fixture.run_with_report(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Untested).assert_prints("the draft is at fault");
    assert!(run.findings().is_empty());
}

#[test]
fn a_list_that_follows_only_the_recorded_plug_is_the_fault_of_the_draft() {
    let site = shared::PLAIN.copy();
    site.fixture.edit("my/web/device.toml", "p.shows", "p.shows if p.id == '3' else 'ON'");

    let run = site.fixture.run("test ./fence_web my/web --suite conformance --action list-status");

    run.assert_exit(Exit::Untested).assert_prints("with several plugs switched");
}

#[test]
fn an_agent_that_has_changed_is_blamed_and_not_the_draft() {
    let site = shared::PLAIN.copy();
    site.fixture.write_program("fence_web", &AGENT.replace("put \"$plug\" \"$1\"", "return 0"));

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Findings).assert_never_prints("the draft is at fault");
}

/// Returns a site whose draft shows a word for off that the agent does not know.
fn with_wrong_draft() -> Site {
    let site = shared::WITH_LIBRARY.copy();
    site.fixture.edit("my/web/device.toml", "off = \"OFF\"", "off = \"DARK\"");
    site
}

#[test]
fn a_draft_is_proved_with_further_options_too() {
    let site = with_wrong_draft();

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST} --option username=lab"));

    run.assert_exit(Exit::Untested).assert_prints("the draft is at fault");
}

#[test]
fn an_agent_whose_library_has_changed_does_not_prove_the_draft() {
    let site = with_wrong_draft();
    site.fixture.write("library.sh", "# two\n");

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Findings).assert_never_prints("the draft is at fault");
}

#[test]
fn a_draft_with_an_unreadable_recording_judges_nothing() {
    let site = shared::PLAIN.copy();
    site.fixture.write("my/web/plug-3-2-off.jsonl", "<<<<<<< HEAD\n");

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Input).assert_prints("plug-3-2-off.jsonl");
}

#[test]
fn a_draft_without_its_recordings_judges_nothing() {
    let site = shared::PLAIN.copy();
    site.fixture.edit("my/web/device.toml", "\nevidence =", "\n# evidence =");

    let run = site.fixture.run(&format!("test ./fence_web my/web {SHORT_TEST}"));

    run.assert_exit(Exit::Untested).assert_prints("cannot be checked against its recordings");
}
