//! Runs the recorded command, and waits for its job to end.

use std::future::poll_fn;
use std::io;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::task::Poll;
use std::time::{Duration, Instant};

use fencelab_base::process::Signal;
use fencelab_base::process::foreground::ForegroundCommand;
use fencelab_common::signals::{ShutdownSignals, is_ignored};
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_exec::observer::{BusyProcess, FORWARDED_SIGNALS, ObservedCommand, Observer};
use fencelab_recorder::run::CommandResult;
use tokio::runtime::Runtime;
use tokio::signal::unix::{self, SignalKind};
use tokio::sync::{Notify, oneshot};

use super::job::JobWatch;
use crate::protocol::stand_ins::KEEPER_VERB;

/// The shortest and the longest pause between two looks at the background processes.
const PAUSES: [Duration; 2] = [Duration::from_millis(1), Duration::from_millis(500)];
/// A background process that ends within this time is not worth a message.
const SILENT_WAIT: Duration = Duration::from_millis(500);

/// Runs an agent until it ends, a signal comes or `stop` is notified, and then ends all that it has started.
/// `keeper` starts this program in the agent's sandbox.
pub(super) fn run_sandboxed(
    words: &[String],
    stdin: Stdio,
    mut keeper: Command,
    runtime: &Runtime,
    stop: &Notify,
) -> CommandResult {
    let mut signals =
        runtime.block_on(async { ShutdownSignals::catch() }).map_err(|it| io::Error::other(it.error))?;
    keeper.arg(KEEPER_VERB).stdin(stdin);
    let command = ForegroundCommand::spawn(keeper, &super::plugin::wrap(words)?)?;
    let ended = in_thread(command.waiter()?);
    runtime.block_on(async {
        tokio::select! {
            ended = ended => ended.map_or(Ok(None), |status| status.map(Some)),
            () = signals.wait() => Ok(None),
            () = stop.notified() => Ok(None),
        }
    })
}

/// Runs the user's command as a shell would, and then waits for the processes that it has left in the background.
pub(super) fn run_observed(
    words: &[String],
    stdin: Stdio,
    (observer, mut keeper): (Observer, Command),
    watch: &Arc<JobWatch>,
    runtime: &Runtime,
) -> CommandResult {
    let mut signals = runtime.block_on(async { ForwardedSignals::catch() })?;
    keeper.stdin(stdin);
    let mut command = observer.spawn(keeper, &super::plugin::wrap(words)?, watch.clone())?;
    let mut ended = in_thread(command.waiter()?);

    runtime.block_on(async {
        let (mut is_interrupted, mut is_refused) = (false, false);
        let status = loop {
            tokio::select! {
                // The signal that has ended the command must not also end the wait for its background processes.
                biased;
                signal = signals.next() => {
                    is_interrupted = true;
                    command.forward(signal);
                }
                () = watch.progress.refusal.notified() => {
                    is_refused = true;
                    command.stop();
                }
                status = &mut ended => break status.map_err(io::Error::other)??,
            }
        };
        let is_complete = wait_for_background(&mut command, &mut signals, &watch.progress.refusal).await;
        let is_cut_short = is_refused || !is_complete || is_interrupted && status.code().is_none();
        Ok((!is_cut_short).then_some(status))
    })
}

fn in_thread(
    wait: impl FnOnce() -> io::Result<ExitStatus> + Send + 'static,
) -> oneshot::Receiver<io::Result<ExitStatus>> {
    let (sender, receiver) = oneshot::channel();
    // The receiver is gone if a signal came first.
    std::thread::spawn(move || drop(sender.send(wait())));
    receiver
}

/// Returns whether the job has ended before a signal has come.
async fn wait_for_background(
    command: &mut ObservedCommand,
    signals: &mut ForwardedSignals,
    refusal: &Notify,
) -> bool {
    let (started, [mut pause, longest]) = (Instant::now(), PAUSES);
    let mut is_announced = false;
    while let Some(BusyProcess { id, name }) = command.busy_process() {
        let name = harmless(&name);
        if !is_announced && started.elapsed() >= SILENT_WAIT {
            is_announced = true;
            print_notice(format!(
                "the command has ended, but its background process {id} ({name}) still runs, so the recording goes on. \
                 Press Ctrl-C to end the recording now"
            ));
        }
        tokio::select! {
            () = tokio::time::sleep(pause) => pause = longest.min(pause * 2),
            () = refusal.notified() => command.stop(),
            _ = signals.next() => {
                print_notice(format!("process {id} ({name}) goes on, and its further traffic is not recorded"));
                return false;
            }
        }
    }
    true
}

/// The listeners for the signals that are meant for the command.
struct ForwardedSignals(Vec<(Signal, unix::Signal)>);

impl ForwardedSignals {
    /// A signal that is ignored stays so, because the command inherits that.
    fn catch() -> io::Result<Self> {
        let wanted = Vec::from_iter(FORWARDED_SIGNALS.into_iter().filter(|signal| !is_ignored(*signal)));
        let listeners = wanted.into_iter().map(|it| Ok((it, unix::signal(SignalKind::from_raw(it as i32))?)));
        listeners.collect::<io::Result<_>>().map(Self)
    }

    async fn next(&mut self) -> Signal {
        poll_fn(|context| {
            let mut listeners = self.0.iter_mut();
            let received =
                listeners.find_map(|(signal, it)| it.poll_recv(context).is_ready().then_some(*signal));
            received.map_or(Poll::Pending, Poll::Ready)
        })
        .await
    }
}
