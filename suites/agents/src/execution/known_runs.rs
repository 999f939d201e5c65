//! Derives the run of a case from a run that was played already.
//!
//! In virtual time, an agent is a function of its call and of the answers that it gets. So if a device gives the same bytes at the
//! same times to the requests of a known run with the same call, the agent would do exactly what it did then. Only the device has
//! to run, and its plugs show what really happens in the new case.

use std::collections::HashMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::{Device, DeviceSpec, Power};
use fencelab_serve::{DeviceTape, StepDigest};

use crate::execution::agent_runner::StartMode;
use crate::execution::arguments::{AgentInput, TargetAddress};
use crate::execution::emulation;
use crate::execution::executor::CaseExecutor;
use crate::model::case::Case;
use crate::model::connection::ConnectionFacts;
use crate::model::metadata::AgentMetadata;
use crate::model::protocol;
use crate::model::run::AgentResult;
use crate::model::time_limits::TimeLimits;

/// The memory that all runs may take. A long search then begins anew.
const SIZE_LIMIT: usize = 256 << 20;
/// The number of runs that are kept for one call, because each new case is compared with all of them.
const RUNS_PER_CALL: usize = 2048;

/// Everything about a run that the agent can see without asking the device.
#[derive(Clone, Debug, Eq, Hash, PartialEq)]
pub(crate) struct CallKey(String);

impl CallKey {
    /// `spec` is the device that answers in this case. Programs and descriptions are told apart by their
    /// addresses in memory.
    pub(crate) fn new(
        executor: &dyn CaseExecutor,
        spec: &Arc<DeviceSpec>,
        case: &Case,
        start_mode: StartMode,
    ) -> Self {
        // The other devices of a rack begin with the power of the case, and no tape has their answers.
        let is_rack = executor.subject().command.as_ref().is_some_and(|command| command.devices.len() > 1);
        let power = if is_rack { case.power } else { Power::On };
        let mut call = Case { faults: Vec::new(), power, ..case.clone() };
        let mut device = spec;

        // Other names, plugs and banners show only in the agent's input and in the answers. A variant may
        // also have another transport, which no tape shows.
        let variation = case.variation();
        if variation.variant.is_none() && variation.quirk.is_none() && case.impostor.is_none() {
            call.shape.clear();
            device = executor.spec();
        }

        let agent = executor.subject();
        let input = describe_input(case, spec, &agent.metadata);
        CallKey(format!("{:p} {:p} {start_mode:?} {call:?} {input}", *agent, *device))
    }
}

/// Describes the parts of a call that depend on the device, apart from its address.
fn describe_input(case: &Case, spec: &DeviceSpec, metadata: &AgentMetadata) -> String {
    let case = emulation::with_plug_names(spec, case);
    let protocol = protocol::for_device(spec);
    let anywhere = TargetAddress { host: "127.0.0.1".to_owned(), port: 1 };
    let input = AgentInput::new(&case, metadata, &*protocol, &anywhere, &emulation::account(spec, &case), "");
    let limits = TimeLimits::new(&case, &metadata.defaults(), protocol.exchange_counts(spec, case.by_name));

    format!(
        "{:?}",
        (input.args, input.stdin, input.variables, protocol.variables(&case), limits.kill_time(case.action))
    )
}

/// The agent's side of a run, and what it got from the device.
pub(crate) struct KnownRun {
    pub(crate) result: AgentResult,
    pub(crate) connection: ConnectionFacts,
    /// Whether it has begun a handshake, which the device does not see.
    pub(crate) tried_handshake: bool,
    /// What the agent has sent, and when.
    pub(crate) tape: Arc<DeviceTape>,
    /// Checksums of the answers at each step of the tape. The exact one proves that two answers are equal, and the rough one
    /// can be compared between tapes.
    pub(crate) answers: Vec<StepDigest>,
}

/// The runs that have been run in virtual time.
#[derive(Default)]
pub(crate) struct KnownRuns(Mutex<RunsByCall>);

#[derive(Default)]
struct RunsByCall {
    runs: HashMap<CallKey, Vec<Arc<KnownRun>>>,
    size: usize,
}

impl KnownRuns {
    pub(crate) fn add(&self, key: CallKey, run: KnownRun) {
        let mut known = lock(&self.0);
        let trace = run.result.process.as_ref().and_then(|process| process.trace.as_deref());
        known.size += trace.map_or(0, |trace| 2 * size_of_val(trace.steps.as_slice()));
        known.size += key.0.len() + run.tape.size() + run.result.stdout.len() + run.result.stderr.len();
        if known.size > SIZE_LIMIT {
            *known = RunsByCall::default();
        }
        let runs = known.runs.entry(key).or_default();
        if runs.len() < RUNS_PER_CALL {
            runs.push(Arc::new(run));
        }
    }

    /// Returns the known run with this call to which a new device gives exactly the same answers.
    ///
    /// `create` makes that device, and `start` is its time. `number` tells this run from the earlier ones on the device. The runs
    /// are tried from the oldest on, by playing their requests to a device of their own.
    pub(crate) fn find(
        &self,
        key: &CallKey,
        start: Duration,
        number: u8,
        create: impl Fn() -> Device,
    ) -> Option<Arc<KnownRun>> {
        let mut candidates = lock(&self.0).runs.get(key)?.clone();
        candidates.reverse();
        while let Some(run) = candidates.pop() {
            let mut seen = Vec::new();
            let is_same = run.tape.play(&mut create(), start, number, &mut |digest| {
                seen.push(digest.rough);
                run.answers.get(seen.len() - 1).is_some_and(|known| known.exact == digest.exact)
            });
            if is_same {
                return Some(run);
            }
            // Up to the first other answer, the agent would have sent what it sent in that run. So the device's answers so far are
            // the true ones, and only runs that have got them are worth trying.
            candidates.retain(|other| {
                other.answers.iter().map(|digest| digest.rough).take(seen.len()).eq(seen.iter().copied())
            });
        }
        None
    }
}
