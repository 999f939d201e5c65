//! The warm interpreters of a whole run of the lab, started when they are first needed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use tokio::sync::OnceCell;

use super::WarmInterpreter;
use super::tables::{self, ShortRegistry};
use crate::process::{ProcessOutput, ProgramCall};

/// The run at which a script gets a further interpreter for other variables. Starting one costs as much as a few cold runs.
const WORTHWHILE_RUN: u32 = 4;

/// The variables that an interpreter has from its start.
type EarlyVariables = BTreeMap<String, String>;

/// The warm interpreters, by the path of the script, by whether they run in a sandbox, and by their variables. A script that cannot start warm is remembered, too.
#[derive(Debug, Default)]
pub struct WarmAgents(Mutex<BTreeMap<(PathBuf, bool), BTreeMap<EarlyVariables, InterpreterSlot>>>);

/// The place of an interpreter that may not have been started yet.
#[derive(Debug)]
struct InterpreterSlot {
    /// The number of runs that start cold before it is started.
    cold_runs: u32,
    agent: Arc<OnceCell<Option<WarmAgent>>>,
}

/// An interpreter, with what is known about its script.
#[derive(Debug)]
struct WarmAgent {
    interpreter: WarmInterpreter,
    reads_registry: bool,
}

impl WarmAgents {
    /// Runs a program from its warm interpreter, which is started in `folder` if there is none yet. Returns
    /// `None` if it must be run cold.
    pub async fn run(
        &self,
        program: &ProgramCall,
        stdin: &str,
        bound: Duration,
        folder: &Path,
    ) -> Option<ProcessOutput> {
        if program.sandbox.as_ref().is_some_and(|entry| entry.keeper_for_forks.is_none()) {
            return None;
        }
        let shared = super::shared_variables(program);
        let early = super::early_variables(&shared);
        let cell = self.cell_for(program, &early)?;
        // The libraries of clouds read further variables when they are imported.
        let env = if program.sandbox.is_some() { shared } else { early };
        let start = || async {
            let interpreter =
                WarmInterpreter::start_with(&program.path, env, folder, program.sandbox.clone()).await?;
            Some(WarmAgent { interpreter, reads_registry: tables::reads_registry(&program.path) })
        };
        let agent = cell.get_or_init(start).await.as_ref()?;
        let _registry = agent.reads_registry.then(|| ShortRegistry::create(&program.folder));
        agent.interpreter.run(program, stdin, bound).await
    }

    /// Returns the cell for the interpreter of a run, or `None` while too few runs have had these variables.
    fn cell_for(
        &self,
        program: &ProgramCall,
        early: &EarlyVariables,
    ) -> Option<Arc<OnceCell<Option<WarmAgent>>>> {
        let mut scripts = lock(&self.0);
        let slots = scripts.entry((program.path.clone(), program.sandbox.is_some())).or_default();
        // The first interpreter of a script starts at once.
        let cold_runs = if slots.is_empty() { 0 } else { WORTHWHILE_RUN - 1 };
        let slot = slots
            .entry(early.clone())
            .or_insert_with(|| InterpreterSlot { cold_runs, agent: Arc::default() });
        if slot.cold_runs > 0 {
            slot.cold_runs -= 1;
            return None;
        }
        Some(Arc::clone(&slot.agent))
    }
}
