//! Tests that a search tries the variants of a device, and judges them by what they expect.

use std::path::{Path, PathBuf};

use fencelab_devices::quirk::ExpectedBehaviour;
use fencelab_devices::{DeviceSpec, DeviceSummary, Power, corpus};
use fencelab_suites::{Action, AgentChoice, Plan, Report, Suite, run_plan};

fn corpus_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus")
}

/// Returns a plan in which the built-in agents switch a plug off.
fn off_plan(folder: &Path) -> Plan {
    let mut plan = Plan::new(vec![DeviceSpec::load(folder).unwrap()]);
    plan.agents = vec![AgentChoice::Builtin];
    plan.suites = vec![Suite::Properties];
    plan.action = Some(Action::Off);
    plan.power = Some(Power::On);
    plan
}

/// Searches a Redfish service that has a variant which ignores the order to switch off.
fn search_with_broken_variant(expects: &str) -> Report {
    let folder = tempfile::tempdir().unwrap();
    let described = std::fs::read_to_string(corpus_root().join("generic/redfish/device.toml")).unwrap();
    let variant = format!(
        "[[variant]]\nname = 'deaf'\nwhat = 'ignores off'\nsource = 'this test'\nagent = '{expects}'\n\
         face.redfish.rule = [{{ on = {{ request = 'off' }}, done = false }}]\n"
    );
    std::fs::write(folder.path().join("device.toml"), described + &variant).unwrap();
    run_plan(&Plan { cases: Some(200), ..off_plan(folder.path()) }, &mut |_| {})
}

#[test]
fn a_failure_is_a_finding_only_at_a_variant_that_expects_success() {
    let report = search_with_broken_variant("succeeds");
    let found: Vec<_> = report.findings().iter().map(|it| (it.check.clone(), it.shape.clone())).collect();
    assert_eq!(found, [("every-action".to_owned(), "variant=deaf".to_owned())]);
    assert!(search_with_broken_variant("may-fail").holds());
}

#[test]
fn the_built_in_agents_work_with_the_variants_of_their_devices() {
    let mut judged = 0;
    for folder in corpus::folders(&corpus_root()).unwrap() {
        let device = DeviceSummary::read(&folder).unwrap();
        let is_wanted = |it: &&fencelab_devices::variant::DeviceVariant| {
            !it.is_common && it.agent == ExpectedBehaviour::Succeeds
        };
        for variant in device.variants.iter().filter(is_wanted) {
            let mut plan = off_plan(&folder.path);
            plan.shape = format!("variant={}", variant.name);
            plan.faults = Some(Vec::new());
            let report = run_plan(&plan, &mut |_| {});
            let evidence: Vec<String> = report.findings().iter().map(|it| it.evidence.to_string()).collect();
            assert!(evidence.is_empty(), "{} {}: {evidence:?}", device.id, plan.shape);
            judged += usize::from(report.cells.iter().any(|cell| cell.judged > 0));
        }
    }
    assert!(judged >= 30, "{judged}");
}
