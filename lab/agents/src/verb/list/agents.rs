//! Finds the agents of this machine, and whether each can be tested here.

use std::collections::BTreeSet;
use std::io::IsTerminal;
use std::path::PathBuf;

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_common::text_table::TextTable;
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSummary;
use fencelab_exec::agent_sandbox;
use fencelab_exec::library;
use fencelab_exec::programs::find_program;
use fencelab_exec::programs::installed_agents;
use fencelab_exec::sandbox::SandboxError;
use fencelab_exec::testability::{self, MissingNeed};
use fencelab_suites::RunClock;
use fencelab_suites::{Agent, AgentChoice, AgentVariables, Plan, builtin_names, clocks};
use serde_json::{Value, json};

/// Returns the names of the agents that are built in, installed, or listed by a device.
pub(super) fn names(devices: &[DeviceSummary]) -> BTreeSet<String> {
    let listed = devices.iter().flat_map(|device| device.agents.iter().cloned());
    listed.chain(builtin_names().into_iter().map(str::to_owned)).chain(installed_agents()).collect()
}

/// Plays one healthy case of each agent that can be tested, and notes its clock.
pub(super) fn find_clocks(agents: &mut [AgentRow], corpus: &CorpusArgs) -> Result<(), VerbError> {
    let is_testable = |agent: &&mut AgentRow| agent.program.is_some() && agent.obstacle().is_none();
    let testable = Vec::from_iter(agents.iter_mut().filter(is_testable));
    let mut plan = Plan::new(Vec::new());
    let devices: BTreeSet<&String> = testable.iter().filter_map(|agent| agent.devices.first()).collect();
    if devices.is_empty() {
        return Ok(());
    }
    plan.devices = corpus.devices(&Vec::from_iter(devices.into_iter().cloned()))?;
    let programs = testable.iter().filter_map(|agent| agent.program.clone());
    plan.agents = programs.map(|program| AgentChoice::Listed(Agent::External(program))).collect();
    if testable.len() > 1 && std::io::stderr().is_terminal() {
        eprintln!("Starting {} agents once, to see which run in virtual time.", testable.len());
    }
    let mut clocks = clocks::find_clocks(&plan).or_exit(ExitKind::System)?;
    testable.into_iter().for_each(|agent| agent.clock = clocks.remove(&agent.name));
    Ok(())
}

pub(super) fn table(agents: &[AgentRow], shows_clocks: bool) -> TextTable {
    let columns = ["agent", "built-in", "on this machine", "can be tested", "clock"];
    let count = columns.len() - usize::from(!shows_clocks);
    let mut table = TextTable::new(columns.into_iter().take(count)).may_drop(&["built-in"]);
    agents.iter().for_each(|agent| table.add_row(agent.cells().into_iter().take(count)));
    table
}

/// One agent, with what keeps its installed program from being tested.
pub(super) struct AgentRow {
    name: String,
    program: Option<PathBuf>,
    devices: Vec<String>,
    missing: Vec<MissingNeed>,
    /// Why none of its devices can have the sandbox that it needs.
    sandbox_error: Option<SandboxError>,
    /// The clock of a healthy run, if one was played.
    clock: Option<RunClock>,
}

impl AgentRow {
    /// Examines an agent without starting it.
    pub(super) fn new(name: String, all: &[DeviceSummary]) -> Self {
        let program = find_program(&name);
        let devices: Vec<&DeviceSummary> =
            all.iter().filter(|device| device.agents.contains(&name)).collect();
        let mut missing = Vec::new();
        let mut sandbox_error = None;
        if !devices.is_empty()
            && let Some(program) = &program
        {
            missing = testability::missing_needs(program, &AgentVariables::default());
            let usual = testability::sandbox_of_program(program);
            let error = |device: &&DeviceSummary| {
                agent_sandbox::check_support(device.sandbox.as_ref().or(usual.as_ref())?).err()
            };
            // There is an error only if every device has one.
            sandbox_error =
                devices.iter().map(error).collect::<Option<Vec<_>>>().and_then(|mut errors| errors.pop());
        }
        let devices = devices.into_iter().map(|device| device.id.clone()).collect();
        Self { name, program, devices, missing, sandbox_error, clock: None }
    }

    /// Starts an agent that seems to lack a module, in a sandbox, if it may know a further folder.
    pub(super) fn ask_for_modules(&mut self) {
        let Some(program) = &self.program else { return };
        if self.missing.iter().any(|need| need.python.is_some())
            && testability::may_compute_folders(program)
            && library::confined_metadata(program).is_some()
        {
            self.missing = testability::missing_needs(program, &AgentVariables::default());
        }
    }

    /// Returns why the installed program cannot be tested, with what to do.
    fn obstacle(&self) -> Option<String> {
        let interpreter = testability::missing_interpreter(self.program.as_ref()?);
        let mut reasons = Vec::new();
        if let Some(name) = interpreter {
            reasons.push(format!("this machine lacks its interpreter {name}"));
        }
        if self.devices.is_empty() {
            reasons.push("no device lists this agent".to_owned());
        }
        if !self.missing.is_empty() {
            reasons.push(MissingNeed::describe(&self.missing));
        }
        if let Some(error) = &self.sandbox_error {
            reasons.push(error.to_string());
        }
        if reasons.is_empty() { None } else { Some(reasons.join("; ")) }
    }

    fn is_builtin(&self) -> bool {
        builtin_names().contains(&self.name.as_str())
    }

    fn cells(&self) -> [String; 5] {
        let (external, testable) = match (&self.program, self.obstacle()) {
            (None, _) => ("not found".to_owned(), "-".to_owned()),
            (Some(path), None) => (path.display().to_string(), "yes".to_owned()),
            (Some(path), Some(why)) => (path.display().to_string(), format!("no: {why}")),
        };
        let builtin = if self.is_builtin() { "yes" } else { "-" }.to_owned();
        let clock = self.describe_clock().unwrap_or_else(|| "-".to_owned());
        [self.name.clone(), builtin, external, testable, clock].map(|text| harmless(&text))
    }

    fn describe_clock(&self) -> Option<String> {
        Some(match self.clock.as_ref()? {
            RunClock::Real(why) => format!("real: {why}"),
            RunClock::Virtual | RunClock::Derived => "virtual".to_owned(),
        })
    }

    pub(super) fn to_json(&self) -> Value {
        json!({
            "name": self.name, "built-in": self.is_builtin(), "external": self.program, "devices": self.devices,
            "testable": self.program.as_ref().map(|_| self.obstacle().is_none()),
            "reason": self.obstacle(), "missing": self.missing, "clock": self.describe_clock(),
        })
    }
}
