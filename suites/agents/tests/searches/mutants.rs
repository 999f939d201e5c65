//! Tests the search with two small agents that can be given defects. The sound agents must have no findings,
//! and each defect must be found.

#[allow(dead_code, reason = "programs and tests share it, and each uses a part")]
mod fixture;

use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_suites::{AgentUnderTest, Plan, Report, Suite, run_plan};

use fixture::mutation::{self, AgentProtocol, DefectEntry, MUTATIONS};

mod bench;
mod by_hand;
mod defects;
mod process;
mod sound;
mod versions;

/// Returns the folder of the device that an agent is tested on.
fn folder(speaks: AgentProtocol) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus").join(speaks.device())
}

fn device(speaks: AgentProtocol) -> Arc<DeviceSpec> {
    DeviceSpec::load(&folder(speaks)).unwrap()
}

/// Returns a plan for one agent in virtual time.
fn plan(speaks: AgentProtocol, program: &str, suite: Suite) -> Plan {
    let mut plan = Plan::new(vec![device(speaks)]);
    plan.agents = Vec::new();
    plan.subjects = vec![Arc::new(AgentUnderTest::in_process(program, fixture::run).unwrap())];
    plan.suites = vec![suite];
    plan
}

/// Reads a number from an environment variable, for longer measurements.
fn from_environment(name: &str, otherwise: u64) -> u64 {
    std::env::var(name)
        .map_or(otherwise, |text| text.parse().unwrap_or_else(|error| panic!("{name}: {error}")))
}

fn describe_report(report: &Report) -> String {
    let findings = report.findings();
    let lines = findings.iter().map(|it| {
        format!(
            "{} {} {}\n    {}\n    {}\n{}",
            it.check, it.class, it.fault, it.replay, it.evidence, it.said.stderr
        )
    });
    lines.collect::<Vec<_>>().join("\n") + &report.troubles.join("\n")
}

/// Runs a plan that must find nothing.
fn assert_clean(plan: &Plan) {
    let report = run_plan(plan, &mut |_| {});
    if !report.findings().is_empty() {
        eprintln!("{}", describe_report(&report));
    }
    assert!(report.holds(), "{}", describe_report(&report));
}
