//! Liars that run net-snmp's tools, on a device of many outlets.

use fencelab_suites::{Action, BreachClass, Property, Suite, run_plan};

use super::{LyingAgent, assert_small, catch, plan};

fn liar(name: &'static str) -> LyingAgent {
    LyingAgent { name, device: "apc/masterswitch", needs: ("snmpset", "snmp") }
}

#[test]
fn counts_from_zero() {
    let finding = catch(&liar("fence_nearby"), Property::RightPlug, Action::Off, BreachClass::WrongPlug);
    assert_eq!(finding.fault, "", "it needs no trouble");
    assert!(finding.replay.option("--plug").is_some(), "{}", finding.replay);
}

#[test]
fn takes_what_is_not_on_for_off() {
    assert_small(&catch(&liar("fence_notone"), Property::NoFalseStatus, Action::Status, BreachClass::Lie));
}

#[test]
fn answers_for_outlets_that_it_did_not_switch() {
    let mut plan = plan(&liar("fence_firstonly"), Property::NoFalseOff, Action::Off);
    plan.suites = vec![Suite::Conformance];
    plan.property = None;
    let report = run_plan(&plan, &mut |_| {});
    let findings = report.findings();
    assert!(!findings.is_empty());
    for finding in findings {
        assert_eq!((finding.class, finding.plugs.len()), (BreachClass::Lie, 2), "{}", finding.evidence);
    }
}
