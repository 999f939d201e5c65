//! The suites with our agents on a node, judged by its witnesses.

use crate::support::rack::{GIVES_UP, TestRack};
use crate::support::time::in_virtual_time;

/// An agent has to give up under a fault, and with a wrong community, which gets no answer.
const TIMEOUTS: &str = "--option power_timeout=3 --option shell_timeout=1 --option login_timeout=2";

fn assert_passes(agent: &str, suite: &str) {
    let rack = TestRack::for_agent(agent);
    let planned = rack.plan(&format!("node1 --agent builtin:{agent} --suite {suite} {TIMEOUTS}"));

    rack.expect(&planned, 0, " checks passed");

    assert_eq!(rack.states(), "on on on on");
}

#[test]
fn a_truthful_agent_conforms_over_snmp() {
    in_virtual_time(|| assert_passes("fence_apc_snmp", "conformance"));
}

#[test]
fn a_truthful_agent_conforms_over_ipmi() {
    in_virtual_time(|| assert_passes("fence_ipmilan", "conformance"));
}

#[test]
fn a_truthful_agent_conforms_over_redfish() {
    in_virtual_time(|| assert_passes("fence_redfish", "conformance"));
}

#[test]
fn a_truthful_agent_passes_under_faults_over_snmp() {
    in_virtual_time(|| assert_passes("fence_apc_snmp", "properties"));
}

#[test]
fn a_truthful_agent_passes_under_faults_over_ipmi() {
    in_virtual_time(|| assert_passes("fence_ipmilan", "properties"));
}

#[test]
fn a_truthful_agent_passes_under_faults_over_redfish() {
    in_virtual_time(|| assert_passes("fence_redfish", "properties"));
}

#[test]
fn the_whole_plan_decides_and_its_cases_are_counted_in_one_way() {
    in_virtual_time(|| {
        let rack = TestRack::for_agent("fence_ipmilan");
        let options = format!("node1 --agent builtin:fence_ipmilan {GIVES_UP} --json report.json");
        let plan = rack.expect(&format!("lab plan {options}"), 0, "Plan id");
        let numbers = plan.lines().filter_map(|line| line.split_whitespace().next()?.parse::<u64>().ok());
        let cases = numbers.max().unwrap();

        let text =
            rack.expect(&format!("{} --verbose", rack.plan(&options)), 0, "through bmc (hardware): SAFE.");

        assert!(text.contains(&format!("{cases} of {cases} cases in the plan")), "{text}");
        assert_eq!(rack.read_json("report.json")["cases"], cases);
    });
}
