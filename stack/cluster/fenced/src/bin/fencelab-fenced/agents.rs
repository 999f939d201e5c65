//! Runs fence agents as child processes.

use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use fencelab_base::process::KillOnDrop;
use fencelab_fenced::{ActionOutcome, AgentRun, ExecutionStatus, FenceAction, FencerInput};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::time::timeout;

use crate::inbox::{LoopEvent, LoopInbox};
use crate::secrets;

/// The number of bytes that are kept of each output of an agent.
const OUTPUT_MAX: usize = 256 * 1024;
/// The time for which the pipes are still read after the agent has exited.
const DRAIN_TIME: Duration = Duration::from_millis(200);

/// Starts an agent from `folder` in the background, and sends its outcome to the inbox.
pub(crate) fn start(folder: &Path, mut run: AgentRun, inbox: LoopInbox) {
    let program = folder.join(&run.agent);
    tokio::spawn(async move {
        tracing::debug!(agent = run.agent, device = run.device, action = run.input.get("action"), "starting");
        let outcome = match secrets::substitute(&mut run) {
            Ok(secrets) => supervise(&program, &run, &secrets).await,
            Err(error) => ActionOutcome::failed(ExecutionStatus::NoSecrets, format!("{error:#}")),
        };
        inbox.send(LoopEvent::Input(Box::new(FencerInput::Ended(run.id, outcome))));
    });
}

/// Runs an agent within its timeout, and turns each failure into an outcome.
async fn supervise(program: &Path, run: &AgentRun, secrets: &[String]) -> ActionOutcome {
    match timeout(run.timeout, execute(program, run, secrets)).await {
        Ok(Ok(outcome)) => outcome,
        Ok(Err(error)) => {
            let status = if error.kind() == io::ErrorKind::NotFound {
                ExecutionStatus::NotInstalled
            } else {
                ExecutionStatus::Error
            };
            ActionOutcome::failed(status, format!("cannot run {}: {error}", program.display()))
        }
        Err(_) => ActionOutcome::failed(
            ExecutionStatus::Timeout,
            format!("{} was killed after {:.0?}", run.agent, run.timeout),
        ),
    }
}

/// Runs an agent until it exits. The `secrets` are masked in what it prints.
async fn execute(program: &Path, run: &AgentRun, secrets: &[String]) -> io::Result<ActionOutcome> {
    let mut command = Command::new(program);
    let mut child = command
        .env("PCMK_service", "pacemaker-fenced")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()?;
    // Neither the agent nor its children may switch a plug after the daemon has given up.
    let group = KillOnDrop::new(child.id());
    if let Some(mut stdin) = child.stdin.take() {
        let input: String = run.input.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
        // An agent does not have to read its input, so a failed write is no error.
        let _ = stdin.write_all(input.as_bytes()).await;
    }
    let mut stdout = child.stdout.take();
    let mut stderr = child.stderr.take();
    let mut printed = Vec::new();
    let mut errors = Vec::new();
    let status = {
        let mut reading = std::pin::pin!(async {
            tokio::join!(collect(stdout.as_mut(), &mut printed), collect(stderr.as_mut(), &mut errors))
        });
        tokio::select! {
            _ = &mut reading => {}
            // A child of the agent may keep the pipes open.
            _ = child.wait() => drop(timeout(DRAIN_TIME, reading).await),
        }
        child.wait().await?
    };
    group.release();

    let device = run.device.as_ref().map(|id| format!(" of {id}")).unwrap_or_default();
    for line in mask_secrets(&errors, secrets).lines().filter(|line| !line.is_empty()) {
        tracing::warn!("{}{device} says: {}", run.agent, line.escape_debug());
    }
    // The names in a list must stay whole, even if a password is a part of one.
    let printed = match run.action {
        FenceAction::List | FenceAction::Metadata => String::from_utf8_lossy(&printed).into_owned(),
        _ => mask_secrets(&printed, secrets),
    };
    Ok(match status.code() {
        Some(code) => ActionOutcome::exited(code, printed),
        None => ActionOutcome::failed(ExecutionStatus::Error, format!("{} ended with {status}", run.agent)),
    })
}

fn mask_secrets(output: &[u8], secrets: &[String]) -> String {
    let mut text = String::from_utf8_lossy(output).into_owned();
    for secret in secrets {
        text = text.replace(secret, "********");
    }
    text
}

/// Reads a pipe to its end, and keeps the first `OUTPUT_MAX` bytes.
async fn collect(mut pipe: Option<impl AsyncRead + Unpin>, bytes: &mut Vec<u8>) {
    while let Some(pipe) = &mut pipe
        && let Ok(1..) = pipe.read_buf(bytes).await
    {
        bytes.truncate(OUTPUT_MAX);
    }
}
