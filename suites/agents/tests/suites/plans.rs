//! Plans for the built-in agents on all devices of the corpus.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, corpus};
use fencelab_suites::{AgentChoice, Plan, Report, Suite};

pub(crate) fn devices() -> Vec<Arc<DeviceSpec>> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let all = corpus::load_all(&root).unwrap();
    assert!(all.len() >= 6, "the corpus has at least six devices");
    all.into_iter().map(|(_, spec)| spec.unwrap()).collect()
}

pub(crate) fn plan(suites: &[Suite]) -> Plan {
    let mut plan = Plan::new(devices());
    plan.agents = vec![AgentChoice::Builtin];
    plan.suites = suites.to_vec();
    plan
}

/// Returns a search of this number of cases.
pub(crate) fn search(cases: u64) -> Plan {
    Plan { cases: Some(cases), ..plan(&[Suite::Properties]) }
}

pub(crate) fn assert_clean(report: &Report) {
    let findings = report.findings();
    let lines: Vec<String> =
        findings.iter().map(|finding| format!("{}\n    {}", finding.replay, finding.evidence)).collect();
    assert!(report.holds(), "{}\n{}", lines.join("\n"), report.troubles.join("\n"));
}
