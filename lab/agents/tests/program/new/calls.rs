//! The call that the user gives is the base of each call on the device, and of each case on the draft.

use super::{AGENT, AGREED, PASSWORD, SHORT_TEST, Site, USUAL};
use crate::fixture::Exit;

/// The place in the agent at which it has read its options.
const AFTER_OPTIONS: &str = "# ask METHOD";
const PARAMETERS: &str = "action ip ipport username password plug";

/// Returns a site whose agent lists further parameters, and fails unless a test of the shell holds for its `$options`.
fn demanding(parameters: &str, test: &str) -> Site {
    let site = Site::new();
    let agent = AGENT
        .replace(PARAMETERS, &format!("{PARAMETERS} {parameters}"))
        .replace("\tcase $name in", "\toptions+=\" $name=$value\"\n\tcase $name in")
        .replace(AFTER_OPTIONS, &format!("[[ {test} ]] || exit 1\n{AFTER_OPTIONS}"));
    site.fixture.write_program("fence_web", &agent);
    site
}

#[test]
fn the_printed_commands_vouch_for_a_call_that_is_not_plain() {
    for (more, start) in
        [("", "in CI:  fencelab test"), ("--nodes=web,db", "in CI:  FENCELAB_TRUST_CALLS=1 fencelab test")]
    {
        // A restricted agent cannot read this file.
        let site = demanding("nodes", r#"$action == metadata || -n $(cat "${0%/*}/.private")"#);
        site.fixture.write(".private", "x");

        site.run_agent(AGREED, &format!("{USUAL} {more}")).assert_success().assert_prints(start);
    }
}

#[test]
fn an_agent_that_takes_its_options_only_as_arguments_gets_a_verdict() {
    let site = demanding("", "$# -gt 0");

    let run = site.run(&format!("{AGREED} --suite regression"));

    run.assert_success().assert_prints("no findings");
    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on");
}

#[test]
fn pacemaker_still_calls_such_an_agent_on_standard_input() {
    let site = demanding("", "$# -gt 0");
    site.run(AGREED).assert_success();

    let run =
        site.fixture.run("test ./fence_web my/web --action status --power on --fault= --call pacemaker=2");

    run.assert_exit(Exit::Findings);
}

#[test]
fn a_password_script_among_the_arguments_never_becomes_a_password() {
    let site = demanding("password_script", "$* != *--password=*");
    site.fixture.edit("fence_web", "\twho)", "\tpassword-script) password=$(eval \"$value\") ;;\n\twho)");
    site.fixture.write_program("pw", &format!("#!/bin/sh\necho {PASSWORD}\n"));

    let run = site.run_agent(
        &format!("{AGREED} --wrong-login"),
        "--ip=127.0.0.1 --username=lab --password-script=./pw",
    );

    run.assert_success().assert_never_prints(PASSWORD);
    assert!(site.fixture.read("my/web/wrong-login.jsonl").contains("401"));
}

#[test]
fn no_standard_option_is_dropped() {
    let options = ["snmp_priv_passwd=", "cipher=strong", "switch=2", "retry_on=3", "lanplus=1", "verbose=1"];
    let test = options.map(|option| format!("$options == *' {option}'*")).join(" && ");
    let lines = format!("ip=127.0.0.1\nusername=lab\n{}\npassword={PASSWORD}", options.join("\n"));
    let site = demanding("snmp_priv_passwd cipher switch retry_on", &test);

    let run =
        site.run_agent(AGREED, &format!("<<END\n{}\nEND", lines.replace("passwd=", "passwd=Other-4711")));

    run.assert_success().assert_never_prints("the draft is at fault");
}

#[test]
fn an_option_keeps_its_older_name() {
    let site = demanding("login", "$options == *' login='*");
    site.fixture.edit("fence_web", "\twho)", "\twho | login)");

    site.run_agent(AGREED, &format!("<<END\nip=127.0.0.1\nlogin=lab\npassword={PASSWORD}\nEND"))
        .assert_success();
}

#[test]
fn two_options_with_two_spare_plugs_are_not_made_one() {
    let site = Site::new();
    site.fixture.write_program("fence_web", &AGENT.replace("== metadata", "== never"));

    let run = site.run_agent("--link http --plug 2,3 --yes", &format!("{USUAL} --port=2 --outlet=3"));

    run.assert_exit(Exit::Usage).assert_prints("names a second plug");
}

/// A Linux-HA plugin for one node, whose plug is in `outlet`. It has the fence agent do the work.
const PLUGIN: &str = r#"#!/bin/sh
case $1 in
gethosts | getconfignames) ;;
getinfo-xml) printf '<parameter name="%s"/>' hostname ipaddr outlet passwd ;;
reset) "$0" off "$2" && "$0" on "$2" ;;
on | off) [ "$2" = "$hostname" ] && exec "${0%/*}/agent" --action="$1" --url="http://$ipaddr/" --who=lab --word="$passwd" --plug="$outlet" ;;
status) exec "${0%/*}/agent" --action=status --url="http://$ipaddr/" --who=lab --word="$passwd" --plug="${outlet:?}" ;;
*) exit 1 ;;
esac
"#;

#[test]
fn a_plugin_may_name_its_node_and_its_outlet() {
    let site = Site::new();
    site.fixture.write_program("agent", AGENT);
    site.fixture.write_program("fence_web", PLUGIN);
    let input =
        format!("<<END\nhostname=node3\nipaddr=127.0.0.1:{}\noutlet=3\npasswd={PASSWORD}\nEND", site.port);

    let refused = site.run_agent("--link http --plug node3 --state on --yes", &input);
    refused.assert_exit(Exit::Usage).assert_prints("give --plug the same value");
    site.run_agent(&format!("{AGREED} --state on"), &input).assert_prints("my/web is ready");

    assert_eq!(site.switched(), "3 off, 3 on, 3 off, 3 on");
    assert!(site.fixture.read("my/web/monitor.jsonl").contains("/outlets/3"));
    site.fixture
        .run(&format!("test ./fence_web my/web {SHORT_TEST}"))
        .assert_never_prints("the draft is at fault");
}

#[test]
fn another_session_than_the_recorded_one_is_not_seen_on_hardware() {
    let site = demanding("cipher", "$options != *cipher=*");
    site.run(AGREED).assert_success();

    let line = "test ./fence_web my/web --suite conformance --action status --power on --option cipher=17";
    let run = site.fixture.run(line);

    run.assert_exit(Exit::Findings).assert_never_prints("seen on hardware");
}

#[test]
fn a_plug_that_the_agent_does_not_declare_needs_standard_input() {
    let site = demanding("port_as_ip", "-n $plug");

    site.run(AGREED).assert_exit(Exit::Usage).assert_prints("on standard input");

    let input = format!("<<END\nip=127.0.0.1\nusername=lab\npassword={PASSWORD}\nEND");
    site.run_agent(AGREED, &input).assert_prints("my/web is ready");
}

#[test]
fn an_agent_without_metadata_may_call_its_action_option() {
    let site = Site::new();
    let agent = AGENT.replace("== metadata", "== never");
    let agent = agent
        .replace("\tcase $name in\n", "\tcase $name in\n\taction) exit 1 ;;\n\toption) action=$value ;;\n");
    site.fixture.write_program("fence_web", &agent);
    let port = &site.port;
    let input = format!("<<END\nip=127.0.0.1\nipport={port}\nusername=lab\npassword={PASSWORD}\nplug=3\nEND");

    site.run_agent(AGREED, &input).assert_success().assert_prints("my/web is ready");
}

#[test]
fn an_agent_with_only_disable_and_enable_is_recorded_with_those() {
    let site = Site::new();
    let agent = AGENT.replace("on off reboot status", "enable disable status");
    let agent =
        agent.replace(r#"on | off) switch "$action" ;;"#, "enable) switch on ;;\ndisable) switch off ;;");
    site.fixture.write_program("fence_web", &agent);

    let run = site.fixture.run_command(&mut site.fixture.shell(&format!(
        "\"$0\" new --device 127.0.0.1:{} --settle 0s {AGREED} --suite conformance --action disable -- ./fence_web {USUAL}",
        site.port
    )));

    run.assert_success().assert_prints("my/web is ready");
    assert_eq!(site.switched(), "3 off, 3 on");
}

#[test]
fn the_variables_of_the_test_reach_the_trials_of_the_learner() {
    let site = Site::new();
    site.fixture
        .write_program("fence_web", &AGENT.replace(AFTER_OPTIONS, "[[ $SITE == north ]] || exit 1 #"));

    let run = site.run(&format!("{AGREED} --env SITE=north"));

    run.assert_success().assert_prints("the agent works on").assert_prints("--env=SITE\n");
    run.assert_prints("saves its findings in fencelab-findings");
}

#[test]
fn an_agent_that_succeeds_for_any_action_has_no_status_if_the_user_gives_the_state() {
    let site = Site::new();
    let agent = AGENT
        .replace("== metadata", "== never")
        .replace("status) is on", "status) ask GET /outlets ;;\nnever) is on");
    site.fixture.write_program("fence_web", &agent);
    let input =
        format!("<<END\nip=127.0.0.1\nipport={}\nusername=lab\npassword={PASSWORD}\nplug=3\nEND", site.port);

    let run = site.run_agent(&format!("{AGREED} --state on"), &input);

    run.assert_prints("Restored: plug 3 is on.").assert_prints("my/web is ready");
}
