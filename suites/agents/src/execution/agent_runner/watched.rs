//! Runs an agent as an impatient caller does, and looks for the programs that outlive it.

use std::time::Duration;

use fencelab_base::process::leftovers::LeftoverGuard;
use fencelab_base::process::{GroupId, KillOnDrop, Signal};
use fencelab_clock::Clock;
use fencelab_devices::fault::FaultKind;
use fencelab_serve::DeviceHandle;
use tokio::process::Child;

use super::AgentJob;
use super::files::RunFolder;
use crate::model::call_detail::CallDetail;
use crate::model::conduct::{CallerSignal, ProcessNotes};
use crate::model::deadline::ActionDeadline;
use crate::model::run::AgentExit;
use fencelab_exec::process::{self, ProcessOutput, ProcessStreams, ProgramCall};

/// How long an agent may take to end after SIGTERM.
const TERMINATION_GRACE: Duration = Duration::from_secs(5);
/// How long the programs of an agent may take to end after it, as ssh does when its terminal is gone.
const SURVIVOR_GRACE: Duration = Duration::from_secs(2);
/// The pause between two looks at the device or at the processes.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// A run that has ended.
pub(super) struct EndedProcess {
    pub(super) output: ProcessOutput,
    /// The notes, still without the files and the trace.
    pub(super) notes: ProcessNotes,
    pub(super) at: Duration,
}

/// Does the same as [`process::run`], but sends the signal that the case asks for, and notes what goes on running.
pub(super) async fn run(
    job: &AgentJob<'_>,
    program: &ProgramCall,
    folder: &RunFolder,
    stdin: &str,
    bound: Duration,
) -> EndedProcess {
    let clock = &program.clock;
    let leftovers = LeftoverGuard::for_run(&program.folder);
    let mut child = match process::start(program).await {
        Ok(child) => child,
        Err(error) => {
            let output = ProcessOutput::not_started(format!("{}: {error}", program.path.display()));
            return EndedProcess { output, notes: ProcessNotes::default(), at: clock.now() };
        }
    };
    let group = KillOnDrop::new(child.id());
    let streams = ProcessStreams::new(child.stdin.take(), stdin, child.stdout.take(), child.stderr.take());
    let leader = child.id();
    let supervise = async {
        let signal = tokio::select! {
            biased;
            _ = clock.timeout(bound, child.wait()) => None,
            Some(signal) = wait_for_signal(job, clock, folder) => Some(signal),
        };
        if signal == Some(CallerSignal::Terminated) && !terminate(clock, &mut child).await {
            return Some(CallerSignal::TerminationIgnored(TERMINATION_GRACE));
        }
        signal
    };
    // The clock keeps an error, and the caller then discards this run.
    let signal = clock.govern(leader, supervise).await.unwrap_or_default();
    let at = clock.now();
    let status = child.try_wait().ok().flatten();
    let programs =
        if status.is_some() { clock.govern(None, survivors(clock, &leftovers)).await.ok() } else { None };
    drop((group, leftovers));
    let _ = child.wait().await;
    let output = streams.finish(status.map_or(AgentExit::Killed, process::exit_from_status)).await;
    EndedProcess { output, notes: ProcessNotes { programs, signal, ..ProcessNotes::default() }, at }
}

/// Waits until the signal of the case is due. Returns `None` at once if the case has none.
async fn wait_for_signal(job: &AgentJob<'_>, clock: &Clock, folder: &RunFolder) -> Option<CallerSignal> {
    let device = job.device.as_ref()?;
    if job.case.details.contains(&CallDetail::Terminated) {
        wait_for_silence(clock, device).await;
        return Some(CallerSignal::Terminated);
    }
    if !job.case.details.contains(&CallDetail::KilledAtLimit) {
        return None;
    }
    let deadline = ActionDeadline::new(&job.subject.metadata, job.case.action)?;
    // An agent that states no limit may wait for its caller's. That does harm only if it holds files meanwhile.
    let is_harmless = async {
        wait_for_silence(clock, device).await;
        !deadline.is_stated && folder.new_files().is_empty()
    };
    tokio::select! {
        true = is_harmless => Some(CallerSignal::KilledEarly),
        () = clock.sleep(deadline.limit) => Some(CallerSignal::KilledAtLimit(deadline.limit)),
    }
}

/// Waits until a request or its answer has been dropped, so that the agent is known to be waiting.
async fn wait_for_silence(clock: &Clock, device: &DeviceHandle) {
    let has_dropped = || {
        device.with(|device, _| {
            let mut drops = device.faults().filter(|fault| fault.kind == FaultKind::Drop);
            drops.any(|fault| device.idle_faults().all(|idle| idle != fault))
        })
    };
    while !has_dropped() {
        clock.sleep(POLL_INTERVAL).await;
    }
}

/// Sends SIGTERM to the agent's process group, and returns whether the agent has ended in time.
async fn terminate(clock: &Clock, child: &mut Child) -> bool {
    if let Some(id) = child.id() {
        let _ = GroupId::from_leader(id).signal(Signal::SIGTERM);
    }
    clock.timeout(TERMINATION_GRACE, child.wait()).await.is_some()
}

/// Returns the programs that do not end soon after the agent.
async fn survivors(clock: &Clock, leftovers: &LeftoverGuard) -> Vec<String> {
    let until = clock.now() + SURVIVOR_GRACE;
    loop {
        clock.sleep(POLL_INTERVAL).await;
        let programs = leftovers.running_programs();
        if programs.is_empty() || clock.now() >= until {
            return programs;
        }
    }
}
