//! Runs the same agents as real processes against real sockets. Each is the example program `mutant`, under
//! the name of its defect.

use std::path::PathBuf;

use fencelab_devices::Fault;
use fencelab_suites::{Action, AgentChoice, BreachClass, Property};

use super::*;

/// Returns the program, which is built with the tests of this crate.
fn program() -> PathBuf {
    let program = fencelab_peers::programs_folder().join("examples/mutant");
    assert!(program.exists(), "build it first: cargo build -p fencelab-suites --example mutant");
    program
}

/// Runs the agent with this name in one case: `off` under these faults.
fn off(speaks: AgentProtocol, name: &str, property: Property, trouble: &str) -> Report {
    let folder = tempfile::tempdir().unwrap();
    let link = folder.path().join(name);
    std::os::unix::fs::symlink(program(), &link).unwrap();
    let mut plan = Plan::new(vec![device(speaks)]);
    plan.agents = vec![AgentChoice::Path(link)];
    plan.suites = vec![Suite::Properties];
    plan.property = Some(property);
    plan.action = Some(Action::Off);
    plan.faults = Some(if trouble.is_empty() { Vec::new() } else { Fault::parse_all(trouble).unwrap() });
    run_plan(&plan, &mut |_| {})
}

#[test]
fn the_sound_ones_work() {
    for speaks in [AgentProtocol::Ipmi, AgentProtocol::Snmp] {
        let report = off(speaks, &mutation::sound(speaks), Property::NoFalseOff, "");
        assert!(report.holds(), "{}", describe_report(&report));
        assert!(report.cells.iter().all(|cell| cell.judged == 1), "{:?}", report.cells);
    }
}

#[test]
fn a_lie_is_one_here_too() {
    let report = off(AgentProtocol::Snmp, "fence_snmp_echo_verifies", Property::NoFalseOff, "not-done");
    let classes: Vec<BreachClass> = report.findings().iter().map(|finding| finding.class).collect();
    assert_eq!(classes, [BreachClass::Lie], "{}", describe_report(&report));
}

/// This needs a real process, because no tool is started in virtual time.
#[test]
fn the_input_of_a_tool_is_witnessed() {
    let report = off(AgentProtocol::Ipmi, "fence_ipmi_password_in_child", Property::NoLeak, "");
    let classes: Vec<BreachClass> = report.findings().iter().map(|finding| finding.class).collect();
    assert_eq!(classes, [BreachClass::Leak], "{}", describe_report(&report));
    let report = off(AgentProtocol::Ipmi, &mutation::sound(AgentProtocol::Ipmi), Property::NoLeak, "");
    assert!(report.holds(), "{}", describe_report(&report));
}
