//! The logs of agents that run ipmitool or net-snmp are imported, and compared with a BMC or a PDU.

use crate::fixture::{Exit, Fixture};

const STAMP: &str = "2026-11-27 18:55:28,798";
const OFF: (&str, &str) = ("off", "0 Chassis Power Control: Down/Off");
const IS_ON: (&str, &str) = ("status", "0 Chassis Power is on");
const IS_OFF: (&str, &str) = ("status", "0 Chassis Power is off");

fn ipmi_log(calls: &[(&str, &str)]) -> String {
    let tool = "/usr/bin/ipmitool -I lanplus -H 192.0.2.1 -p 623 -U admin -P Walnut77 chassis power";
    let records = calls.iter().map(|(word, answer)| {
        format!("{STAMP} INFO: Executing: {tool} {word}\n\n{STAMP} DEBUG: {answer}\n \n\n")
    });
    Vec::from_iter(records).concat()
}

/// Returns the log in which this code switches outlet 3 off.
fn snmp_log(code: u8) -> String {
    let options = "-m '' -Oeqn  -v '1' -c 'Walnut77' '192.0.2.1:161'";
    let (state, control) = (".1.3.6.1.4.1.318.1.1.12.3.5.1.1.4.3", ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.3");
    let records = [
        format!("/usr/bin/snmpget {options} '{state}'"),
        format!("{state} 1\r\n"),
        format!("/usr/bin/snmpset {options} '{control}' i '{code}'"),
        format!("{control} {code}\r\n"),
        format!("/usr/bin/snmpget {options} '{state}'"),
        format!("{state} 2\r\n"),
    ];
    records.map(|text| format!("{STAMP} DEBUG: {text}\n\n")).concat()
}

fn with_log(log: &str) -> Fixture {
    let fixture = Fixture::new();
    fixture.write("agent.log", log);
    fixture
}

#[test]
fn each_form_of_a_log_gives_all_answers_and_no_secret() {
    for log in [ipmi_log(&[IS_ON, OFF, IS_OFF]), snmp_log(2)] {
        let bare = log.replace(&format!("{STAMP} INFO: "), "").replace(&format!("{STAMP} DEBUG: "), "");
        let quoted = log.replace('\n', "\r\n> ");
        let of_cluster =
            Vec::from_iter(log.lines().map(|line| format!("warning: fence_x[71] stderr: [ {line} ]\n")))
                .concat();

        for text in [log, bare, quoted, of_cluster] {
            let run = with_log(&text).run("import agent.log");

            run.assert_success().assert_never_prints("Walnut77");
            assert_eq!(run.stdout().matches(r#""exit":0"#).count(), 3, "{run}");
        }
    }
}

#[test]
fn an_action_covers_all_calls_of_one_run() {
    let log =
        ipmi_log(&[IS_ON, OFF, IS_OFF]) + "Success: Powered OFF\n" + &ipmi_log(&[IS_OFF]) + "Status: OFF\n";

    let run = with_log(&log).run("import agent.log --action off,status");

    run.assert_success().assert_prints("marked as `status`, with exit code 2");
}

#[test]
fn a_slow_bmc_fits_and_one_that_stays_on_differs() {
    for (last, exit) in [(IS_OFF, Exit::Success), (IS_ON, Exit::Findings)] {
        let fixture = with_log(&ipmi_log(&[IS_ON, OFF, IS_ON, last]));
        fixture.run("import agent.log --vendor Dell -o off.jsonl").assert_success();

        fixture.run("verify dell/idrac9 off.jsonl").assert_exit(exit);
    }
}

#[test]
fn a_status_without_a_power_command_is_undecided() {
    let fixture = with_log(&ipmi_log(&[IS_ON]));
    fixture.run("import agent.log --vendor Dell -o status.jsonl").assert_success();

    let run = fixture.run("verify dell/idrac9 status.jsonl");

    run.assert_exit(Exit::Untested).assert_prints("no power command was compared");
}

#[test]
fn a_pdu_fits_only_if_the_same_code_switches_it_off() {
    for (code, exit) in [(2, Exit::Success), (1, Exit::Findings)] {
        with_log(&snmp_log(code)).run("verify apc/rpdu agent.log").assert_exit(exit);
    }
}

#[test]
fn a_failed_login_proves_nothing() {
    let log = ipmi_log(&[("status", "1  Error: Unable to establish IPMI v2 / RMCP+ session")]);

    with_log(&log).run("verify dell/idrac9 agent.log").assert_exit(Exit::Untested);
}
