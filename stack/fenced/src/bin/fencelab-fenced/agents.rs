//! Agents as processes.

use std::io;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use fencelab_fenced::{Input, Outcome, Run};
use fencelab_process::KillOnDrop;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;
use tokio::time::timeout;

use crate::daemon::Inbox;

const OUTPUT_MAX: usize = 256 * 1024;
/// Where `cibsecret` keeps the values that the CIB has as `lrm://`.
const SECRETS: &str = "/var/lib/pacemaker/lrm/secrets";

pub(crate) fn start(folder: &Path, mut run: Run, inbox: Inbox) {
    let program = folder.join(&run.agent);
    tokio::spawn(async move {
        tracing::debug!(agent = run.agent, device = run.device, action = run.input.get("action"), "starting");
        let outcome = match timeout(run.timeout, execute(&program, &mut run)).await {
            Ok(Ok(outcome)) => outcome,
            Ok(Err(error)) => {
                let status = if error.kind() == io::ErrorKind::NotFound {
                    Outcome::NOT_INSTALLED
                } else {
                    Outcome::ERROR
                };
                Outcome::failed(status, format!("cannot run {}: {error}", program.display()))
            }
            Err(_) => Outcome::failed(
                Outcome::TIMEOUT,
                format!("{} was killed after {:.0?}", run.agent, run.timeout),
            ),
        };
        inbox.send(Some(Input::Ended(run.id, outcome)));
    });
}

async fn execute(program: &Path, run: &mut Run) -> io::Result<Outcome> {
    let mut secrets = Vec::new();
    for (name, value) in &mut run.input {
        let is_stored = value == "lrm://" && !name.contains('/') && !run.device.contains('/');
        if is_stored {
            let stored = std::fs::read_to_string(Path::new(SECRETS).join(&run.device).join(name));
            stored
                .map_err(|error| io::Error::other(format!("the secret {name} cannot be read: {error}")))?
                .trim_end()
                .clone_into(value);
        }
        let is_secret = is_stored
            || ["passw", "community", "secret", "token", "_kg"].iter().any(|word| name.contains(word));
        secrets.extend((is_secret && value.len() > 2).then(|| value.clone()));
    }
    let mut command = Command::new(program);
    let mut child = command
        .env("PCMK_service", "pacemaker-fenced")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .process_group(0)
        .spawn()?;
    // Neither the agent nor its children may give an order after the daemon has given up.
    let group = KillOnDrop::new(child.id());
    if let Some(mut input) = child.stdin.take() {
        // An agent need not read it.
        let _ = input
            .write_all(
                run.input
                    .iter()
                    .map(|(name, value)| format!("{name}={value}\n"))
                    .collect::<String>()
                    .as_bytes(),
            )
            .await;
    }
    let (mut stdout, mut stderr, mut said, mut errors) =
        (child.stdout.take(), child.stderr.take(), Vec::new(), Vec::new());
    let status = {
        let mut reading = std::pin::pin!(async {
            tokio::join!(collect(stdout.as_mut(), &mut said), collect(stderr.as_mut(), &mut errors))
        });
        tokio::select! {
            _ = &mut reading => {}
            // A child of the agent may keep the pipes open.
            _ = child.wait() => drop(timeout(Duration::from_millis(200), reading).await),
        }
        child.wait().await?
    };
    group.release();
    let hidden = |bytes: &[u8]| {
        secrets.iter().fold(String::from_utf8_lossy(bytes).into_owned(), |text, secret| {
            text.replace(secret, "********")
        })
    };
    hidden(&errors)
        .lines()
        .filter(|line| !line.is_empty())
        .for_each(|line| tracing::warn!("{} says: {}", run.agent, line.escape_debug()));
    // The names in a list must stay whole, even if a password is a part of one.
    let said = if run.input.contains_key("nodename") {
        hidden(&said)
    } else {
        String::from_utf8_lossy(&said).into_owned()
    };
    Ok(status.code().map_or_else(
        || Outcome::failed(Outcome::ERROR, format!("{} ended with {status}", run.agent)),
        |code| Outcome::exited(code, said),
    ))
}

async fn collect(mut pipe: Option<impl AsyncRead + Unpin>, bytes: &mut Vec<u8>) {
    while let Some(pipe) = &mut pipe
        && let Ok(1..) = pipe.read_buf(bytes).await
    {
        bytes.truncate(OUTPUT_MAX);
    }
}
