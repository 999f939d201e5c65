//! The warm interpreters of a whole run of the lab, one for each script, started when it is first needed.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use tokio::sync::OnceCell;

use super::WarmInterpreter;
use crate::exec::parallel::lock;
use crate::exec::process::{ProcessOutput, ProgramCall};

/// The warm interpreters, by the path of the script. A script that cannot start warm is remembered, too.
#[derive(Debug, Default)]
pub(crate) struct WarmAgents(Mutex<BTreeMap<PathBuf, Arc<OnceCell<Option<WarmInterpreter>>>>>);

impl WarmAgents {
    /// Runs a program from its warm interpreter, which is started in `folder` if there is none yet. Returns
    /// `None` if it must be run cold.
    pub(crate) async fn run(
        &self,
        program: &ProgramCall,
        stdin: &str,
        bound: Duration,
        folder: &Path,
    ) -> Option<ProcessOutput> {
        let cell = Arc::clone(lock(&self.0).entry(program.path.clone()).or_default());
        let warm = cell
            .get_or_init(|| {
                WarmInterpreter::start_with(&program.path, super::early_variables(&program.env), folder)
            })
            .await;
        warm.as_ref()?.run(program, stdin, bound).await
    }
}
