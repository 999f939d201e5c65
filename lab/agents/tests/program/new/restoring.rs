//! `fencelab new` puts the spare plug back into its first state, however the run ends.

use super::{AGREED, PASSWORD, Site, USUAL};
use crate::fixture::Exit;

#[test]
fn the_plug_is_restored_after_a_failure() {
    let site = Site::new();

    let run = site.run_misbehaving("AFTER", "off", "echo sorry $password; exit 1");

    run.assert_exit(Exit::Command).assert_prints("sorry").assert_never_prints(PASSWORD);
    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn the_plug_is_restored_after_a_signal_to_the_whole_group() {
    for signal in ["INT", "TERM"] {
        let site = Site::new();

        let run = site.run_misbehaving("BEFORE", "off", &format!("kill -{signal} -- -$NEW"));

        run.assert_exit(Exit::Untested).assert_prints("Restored: plug 3 is on.");
        assert_eq!(site.switched(), "3 off, 3 on");
    }
}

#[test]
fn the_learner_ends_with_the_command() {
    let site = Site::new();
    site.run(AGREED).assert_success();

    // `new` reads each recording before it starts the learner. That waits for the end of a recording, and `cat` for the end of the learner.
    let script = format!(
        "mkfifo output my/web/endless.jsonl
         \"$0\" new --device 127.0.0.1:{} {AGREED} -- ./fence_web {USUAL} >output 2>&1 &
         exec 3<output
         cat my/web/reboot-1-reboot.jsonl >my/web/endless.jsonl
         while read -r line <&3 && echo \"$line\" && [ \"$line\" != 'Learning the draft:' ]; do :; done
         exec 4>my/web/endless.jsonl
         kill -KILL $!
         cat <&3",
        site.port
    );
    let run = site.fixture.run_command(&mut site.fixture.shell(&script));

    run.assert_success().assert_prints("Learning the draft:");
}

#[test]
fn a_second_signal_ends_a_hanging_agent_and_the_plug_is_restored() {
    let site = Site::new();

    let run = site.run_misbehaving("AFTER", "off", "kill -INT $NEW; kill -TERM $NEW; tail -f /dev/null");

    run.assert_exit(Exit::Untested);
    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn a_plug_that_cannot_be_restored_is_reported_loudly() {
    let run = Site::new().run_misbehaving("BEFORE", "on", "exit 0");

    run.assert_exit(Exit::Refused).assert_prints("NOT RESTORED: plug 3 was on.");
}

#[test]
fn the_next_call_restores_the_plug_of_a_killed_one() {
    let site = Site::new();
    site.run_misbehaving("AFTER", "off", "kill -KILL $NEW; exit");
    assert_eq!(site.switched(), "3 off");

    site.run(AGREED).assert_success().assert_prints("SWITCH plug 3 back on");

    assert!(site.switched().ends_with("3 on"));
}

#[test]
fn a_plug_is_not_restored_on_the_device_behind_another_port() {
    let (mut site, other) = (Site::new(), Site::new());
    site.run_misbehaving("AFTER", "off", "kill -KILL $NEW; exit");
    site.port = other.port.clone();

    site.run(AGREED).assert_exit(Exit::Refused).assert_prints("repeat that command");

    assert!(other.get("requests").is_empty());
}
