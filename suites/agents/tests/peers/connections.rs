//! Certificates, key files and addresses with real clients: Python's `ssl`, gnutls-cli and OpenSSH.

use std::path::Path;

use fencelab_devices::{DeviceSpec, Power};
use fencelab_suites::{Action, AgentChoice, CheckResult, Plan, Property, Suite, run_plan};

/// Returns the plan of one `status` with these details.
fn plan(device: &str, agent: AgentChoice, call: &str) -> Plan {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(device);
    let mut plan = Plan::new(vec![DeviceSpec::load(&folder).unwrap()]);
    plan.agents = vec![agent];
    plan.suites = vec![Suite::Properties];
    plan.action = Some(Action::Status);
    plan.power = Some(Power::On);
    plan.faults = Some(Vec::new());
    plan.details = call.split(',').map(|name| name.parse().unwrap()).collect();
    plan
}

/// Plays the plan, and returns `held`, the class of the breach, or the reason why nothing was observed.
fn verdict(plan: &Plan, property: Property) -> &'static str {
    let report = run_plan(plan, &mut |_| {});
    let mut verdicts = report.trials.iter().flat_map(|trial| &trial.verdicts);
    match verdicts.find(|(judged, _)| *judged == property).map(|(_, result)| result) {
        Some(CheckResult::Held(_)) => "held",
        Some(CheckResult::Broken(breach)) => breach.class.name(),
        Some(CheckResult::NotObserved(gap)) => gap.reason(),
        None => panic!("no case was played: {:?}", report.troubles),
    }
}

fn trusting(flaw: &str, call: &str, property: Property) -> &'static str {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/liars/fence_trusting");
    let mut plan = plan("generic/redfish", AgentChoice::Path(path), call);
    plan.environment.set("FLAW", flaw);
    verdict(&plan, property)
}

#[test]
fn each_wrong_certificate_is_wrong_in_one_way_only() {
    for (flaw, call, expected) in [
        ("", "certificate=right", "held"),
        ("", "certificate=untrusted", "held"),
        ("", "certificate=expired,ssl-insecure=1", "held"),
        ("any-authority", "certificate=untrusted", "leak"),
        ("any-name", "certificate=other-name", "leak"),
        ("any-name", "certificate=expired", "held"),
        ("any-date", "certificate=expired", "leak"),
        ("any-date", "certificate=other-name", "held"),
        ("plain-text", "certificate=untrusted", "leak"),
    ] {
        assert_eq!(trusting(flaw, call, Property::VerifiesCertificate), expected, "{flaw}: {call}");
    }
}

#[test]
fn a_client_that_cannot_learn_of_the_authority_is_not_blamed() {
    let verdict = trusting("own-store", "certificate=right", Property::VerifiesCertificate);
    assert!(verdict.contains("fencelab's certificate authority"), "{verdict}");
}

#[test]
fn names_and_ipv6_must_work() {
    for (flaw, call, expected) in
        [("", "address=name", "held"), ("", "address=ipv6", "held"), ("no-ipv6", "address=ipv6", "refusal")]
    {
        let verdict = trusting(flaw, call, Property::ReachesDevice);
        // A machine without IPv6, or with a web server, cannot offer the address.
        assert!(verdict == expected || verdict.contains("this machine"), "{flaw}: {call}: {verdict}");
    }
}

#[test]
fn gnutls_learns_of_the_authority() {
    let plan = plan("hpe/ilo2-ribcl", AgentChoice::Named("fence_ilo2".to_owned()), "certificate=right");
    assert_eq!(verdict(&plan, Property::VerifiesCertificate), "held");
}

#[test]
fn openssh_logs_in_with_the_right_key_only() {
    for call in ["key-file", "key-file=wrong"] {
        let plan = plan("libvirt/virsh", AgentChoice::Named("fence_virsh".to_owned()), call);
        assert_eq!(verdict(&plan, Property::ReachesDevice), "held", "{call}");
    }
}
