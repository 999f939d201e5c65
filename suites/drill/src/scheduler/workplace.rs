//! The places where the scheduler's tools run.

use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use std::time::{Duration, Instant};

use fencelab_cib::Element;
use fencelab_exec::programs::find_program;
use fencelab_host::command;
use fencelab_suites::StopHandle;

use crate::DrillError;
use crate::harness::Cluster;
use crate::inside::CommandOutput;

/// The time that the scheduler gets for one question of a check, however large the cluster is.
const QUESTION_TIME: Duration = Duration::from_secs(120);

/// Where scripts with `crm_simulate` and `crm_mon` run.
pub(super) enum Workplace<'a> {
    /// A machine of the harness, which has the same version of Pacemaker as the nodes of a drill.
    Machine(Box<Cluster<'a>>),
    /// This machine. The tools only read and write files, so this needs no namespaces.
    Here {
        /// The folders of the tools, and of the usual programs.
        search_path: String,
        deadline: Instant,
        stop: &'a StopHandle,
    },
}

impl<'a> Workplace<'a> {
    /// Returns this machine, if it has the tools.
    pub(super) fn here(stop: &'a StopHandle) -> Result<Self, DrillError> {
        let mut folders = Vec::new();
        for tool in ["crm_simulate", "crm_mon"] {
            let missing = || {
                DrillError::Machine(format!(
                    "{tool} is not installed (it is in pacemaker-cli-utils or pacemaker-cli)"
                ))
            };
            let folder =
                find_program(tool).ok_or_else(missing)?.parent().map(PathBuf::from).unwrap_or_default();
            folders.push(std::path::absolute(folder)?.display().to_string());
        }
        let search_path = format!("{}:/usr/bin:/bin", folders.join(":"));
        Ok(Self::Here { search_path, deadline: Instant::now() + QUESTION_TIME, stop })
    }

    /// Runs a script in a private folder, whose file `before.xml` has a CIB.
    pub(super) fn run(&mut self, cib: &Element, script: &str) -> Result<CommandOutput, DrillError> {
        let (search_path, deadline, stop) = match self {
            Self::Machine(machine) => {
                machine.write(0, "/tmp/before.xml", cib.to_string())?;
                return machine.run(0, &format!("cd /tmp\n{script}"));
            }
            Self::Here { search_path, deadline, stop } => (search_path, *deadline, *stop),
        };

        let folder = tempfile::Builder::new().permissions(PermissionsExt::from_mode(0o700)).tempdir()?;
        std::fs::write(folder.path().join("before.xml"), cib.to_string())?;
        // Variables such as `CIB_shadow` would lead the tools to another cluster.
        let mut shell = command::shell(script);
        shell
            .env_clear()
            .env("PATH", search_path)
            .env("CIB_shadow_dir", folder.path())
            .current_dir(folder.path());
        let running =
            command::start(&mut shell, &[]).map_err(|error| DrillError::Machine(format!("{error:#}")))?;
        let ended = running.end_when(|_| stop.is_requested() || Instant::now() > deadline);
        match ended.code {
            Some(code) => Ok(CommandOutput {
                is_success: code == 0,
                text: String::from_utf8_lossy(&ended.output).into_owned(),
            }),
            None if stop.is_requested() => Err(DrillError::Interrupted),
            None => Err(DrillError::Machine(format!(
                "crm_simulate did not finish within {} s",
                QUESTION_TIME.as_secs()
            ))),
        }
    }
}
