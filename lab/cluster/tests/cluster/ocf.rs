//! `ocf` gives one answer in all its outputs, and says what it needs. These tests need user namespaces.

use crate::fixture::answers::{FAILED, PASSED, UNDECIDED, assert_agrees_under};
use crate::fixture::{Exit, Fixture};
use crate::machine::Machine;

const AGENT: &str = r#"#!/bin/sh
case $1 in
start) touch /run/up ;;
stop) rm -f /run/up ;;
monitor) test -e /run/up || exit 7 ;;
meta-data)
  text='<longdesc lang="en">A file</longdesc><shortdesc lang="en">A file</shortdesc>'
  echo "<resource-agent name='agent'><version>1.0</version>$text<parameters>"
  echo "<parameter name='unused'>$text<content type='string'/></parameter></parameters><actions>"
  printf '<action name="%s" timeout="20s"/>' start stop monitor meta-data
  echo '</actions></resource-agent>' ;;
*) exit 3 ;;
esac
"#;

#[test]
fn ocf_gives_one_answer_in_all_its_outputs() {
    let fixture = Fixture::new();
    let as_root = if nix::unistd::geteuid().is_root() { "" } else { "unshare --map-root-user" };
    let launcher = format!("env PATH=/usr/sbin:/usr/bin:/sbin:/bin {as_root}");

    for (agent, answer) in [
        (AGENT.to_owned(), PASSED),
        (AGENT.replace("rm -f", "true"), FAILED),
        (AGENT.replace("touch /run/up", "exit 5"), UNDECIDED),
    ] {
        fixture.write_program("agent", &agent);
        assert_agrees_under(
            &launcher,
            &fixture,
            "ocf ./agent --alive 'test -e /run/up' --steps start,stop",
            answer,
        );
    }
}

#[test]
fn without_namespaces_ocf_names_the_settings_that_it_needs() {
    let fixture = Fixture::new();
    fixture.write_program("agent", AGENT);

    let run = Machine::WithoutNamespaces.run(&fixture, "fencelab ocf ./agent");

    run.assert_exit(Exit::Untested);
    for setting in ["SYS_ADMIN", "NET_ADMIN", "apparmor=unconfined", "systempaths=unconfined"] {
        run.assert_prints(setting);
    }
}
