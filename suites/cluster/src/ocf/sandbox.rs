//! Starts a sandbox: new namespaces, in which changes to files go to memory.

use std::process::Command;
use std::time::Duration;

use fencelab_host::command;

use crate::ocf::inside::{OcfCase, StepObservation};
use crate::ocf::recipe::ocf_root;
use crate::ocf::{Recipe, memory};

/// The reason why a sandbox gave no result.
#[derive(Debug, thiserror::Error)]
pub(crate) enum SandboxError {
    #[error("{0:#}")]
    Start(anyhow::Error),
    #[error("the preparation has failed: {0}")]
    Preparation(String),
    #[error("the processes of the sandbox use more than {0} MiB; allow more with --memory")]
    Memory(u32),
    #[error("the run was interrupted")]
    Interrupted,
    #[error("the sandbox hangs, or was killed")]
    Killed,
    #[error("the sandbox has given no result: {0}")]
    NoResult(serde_json::Error),
}

/// The command that makes the namespaces.
const UNSHARE: &str = "unshare --mount --net --pid --ipc --uts --cgroup --fork --kill-child";

/// Returns whether this process may make the namespaces of a sandbox, and mount files in them.
#[must_use]
pub fn can_make_sandbox() -> bool {
    let probe = Command::new("sh").args(["-c", &format!("{UNSHARE} --mount-proc true")]).output();
    probe.is_ok_and(|output| output.status.success())
}

fn sandbox(recipe: &Recipe) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL"]).args(UNSHARE.split(' ')).args(["sh", "-euc"]);
    command.args([include_str!("sandbox.sh"), "sh"]).env_clear().envs(recipe.variables());
    command
        .env("PATH", std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/usr/bin:/sbin:/bin")
        .env("OCF_ROOT", ocf_root());
    command
        .env("MEMORY_MIB", recipe.memory_mib().to_string())
        .env("PREPARE", &recipe.prepare)
        .env("ATTRIBUTES", include_str!("attributes.sh"))
        .env("AGENT", &recipe.path);
    command.env("OCF_RESOURCE_TYPE", recipe.name()).envs([
        ("HOME", "/root"),
        ("SHELL", "/bin/bash"),
        ("HA_LOGFACILITY", "none"),
        ("OCF_RA_VERSION_MAJOR", "1"),
        ("OCF_RA_VERSION_MINOR", "1"),
        ("OCF_RESOURCE_INSTANCE", "lab"),
        ("OCF_RESKEY_CRM_meta_on_node", "node1"),
        ("OCF_RESKEY_CRM_meta_timeout", "20000"),
        ("OCF_RESKEY_crm_feature_set", "3.16.1"),
    ]);
    command
}

/// Returns a command that runs a text in a prepared sandbox, where `$AGENT` is the agent.
#[must_use]
pub fn shell(recipe: &Recipe, text: &str) -> Command {
    let mut command = sandbox(recipe);
    command.args(["sh", "-c", text]);
    command
}

/// Plays a case in a new sandbox. Returns the observation before the first step, and one after each step.
pub(crate) fn play(
    case: &OcfCase,
    is_stopped: &dyn Fn() -> bool,
) -> Result<Vec<StepObservation>, SandboxError> {
    if is_stopped() {
        return Err(SandboxError::Interrupted);
    }
    let start = || {
        let mut command = sandbox(&case.recipe);
        command::start(
            command.arg(std::env::current_exe()?).args(["ocf", "--inside"]),
            &serde_json::to_vec(case)?,
        )
    };
    let limit = Duration::from_secs(120) + case.timeout * case.steps.len() as u32;
    let ended = start().map_err(SandboxError::Start)?.end_when(|elapsed| elapsed > limit || is_stopped());
    match ended.code {
        Some(0) => serde_json::from_slice(&ended.output).map_err(SandboxError::NoResult),
        Some(memory::EXCEEDED) => Err(SandboxError::Memory(case.recipe.memory_mib())),
        Some(_) => Err(SandboxError::Preparation(case.recipe.reason(&ended.errors))),
        None if is_stopped() => Err(SandboxError::Interrupted),
        None => Err(SandboxError::Killed),
    }
}
