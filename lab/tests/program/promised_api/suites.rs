//! The items of `fencelab-suites` that a README shows.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::{DeviceSpec, Fault, Power};
use fencelab_suites::report::DeviceNote;
use fencelab_suites::{
    Action, Agent, AgentChoice, AgentUnderTest, AgentVariables, CallDetails, CaseCoverage, FaultRun, Finding,
    FindingCause, FixedFinding, KnownFindings, LoadedLibrary, LoginKind, OmittedAgents, OptionMode, Plan,
    Property, Report, ReportCell, RunProgress, SearchEnd, SourceCoverage, StopHandle, Suite, UnknownCoverage,
    UnreachedLine,
};

promise!(functions {
    fn fencelab_suites::run_plan(&Plan, &mut dyn FnMut(&RunProgress)) -> Report;
});

promise!(type fencelab_suites::Plan {
    pub ..;
    let devices: Vec<Arc<DeviceSpec>>;
    let agents: Vec<AgentChoice>;
    let needs_all_agents: bool;
    let subjects: Vec<Arc<AgentUnderTest>>;
    let earlier: BTreeMap<Agent, Agent>;
    let strict: bool;
    let chooses_agents: bool;
    let suites: Vec<Suite>;
    let property: Option<Property>;
    let action: Option<Action>;
    let power: Option<Power>;
    let plugs: Vec<String>;
    let faults: Option<Vec<Fault>>;
    let shape: String;
    let impostor: Option<String>;
    let by_name: bool;
    let call: (OptionMode, LoginKind, bool);
    let details: CallDetails;
    let shard: (u32, u32);
    let journal: Option<PathBuf>;
    let options: BTreeMap<String, String>;
    let environment: AgentVariables;
    let seed: u64;
    let budget: Option<Duration>;
    let cases: Option<u64>;
    let concurrency: usize;
    let warm: bool;
    let real_time: bool;
    let first: bool;
    let completes_basics: bool;
    let baseline: Vec<Finding>;
    let expected: KnownFindings;
    let paths: BTreeMap<String, String>;
    let again: Vec<String>;
    let stop: StopHandle;
    fn new(Vec<Arc<DeviceSpec>>) -> It;
    fn is_narrowed(&It) -> bool;
});

promise!(type fencelab_suites::Progress {
    pub ..;
    let suite: Suite;
    let doing: String;
    let cases: u64;
    let planned: Option<u64>;
    let findings: u64;
    let done: f64;
    let left: Option<Duration>;
});

promise!(type fencelab_suites::Report {
    pub ..;
    let seed: u64;
    let budget: Duration;
    let case_limit: Option<u64>;
    let ended_by: Option<SearchEnd>;
    let fixed_set: bool;
    let took: Duration;
    let causes: Vec<FindingCause>;
    let cells: Vec<ReportCell>;
    let devices: Vec<DeviceNote>;
    let mended: Vec<FixedFinding>;
    let troubles: Vec<String>;
    let not_observed: Vec<String>;
    let coverage: Vec<CaseCoverage>;
    let libraries: Vec<LoadedLibrary>;
    let sources: Vec<SourceCoverage>;
    let unknown_coverage: Vec<UnknownCoverage>;
    let unreached: Vec<UnreachedLine>;
    let strict: bool;
    let omitted: Vec<OmittedAgents>;
    let nothing_to_test: Option<String>;
    let trials: Vec<FaultRun>;
    const INTERRUPTED: &str;
    fn default() -> It;
    fn holds(&It) -> bool;
    fn holds_in_full(&It) -> bool;
    fn is_interrupted(&It) -> bool;
    fn mark_expected(&mut It, &dyn Fn(&Finding) -> Option<String>);
    fn has_failed(&It) -> bool;
    fn findings(&It) -> Vec<&Finding>;
    fn cases(&It) -> u64;
});
