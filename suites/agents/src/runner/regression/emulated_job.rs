//! Replays a recorded job on the device that `fencelab test` uses for it, with the recorded times.

use std::sync::Arc;

use fencelab_devices::replay::{JobOptions, ReplayLogin};
use fencelab_devices::time::has_measured_times;
use fencelab_devices::{DeviceSpec, Power};
use fencelab_learn::{JobDevice, KnownDevices, NamedTranscript, RecordedJob};
use fencelab_transcript::Transcript;

use super::actions::RecordedAction;
use crate::model::job::{change, find_flaw};
use crate::model::promise::CommandPromise;
use crate::model::run::AgentRun;

/// The writes of a recorded command, and the emulated device that stands for the real one.
#[derive(Debug)]
pub struct EmulatedJob {
    spec: Arc<DeviceSpec>,
    writes: RecordedJob,
}

impl EmulatedJob {
    /// Returns `None` if the recording has to be replayed request by request: no standard says which of its requests
    /// read, its command is not known to have succeeded or has written nothing, or only its marks say what switches.
    pub(super) fn new(recorded: &RecordedAction, known: KnownDevices<'_>) -> Option<Self> {
        let transcript = &recorded.transcript;
        if !recorded.has_exit || recorded.exit != 0 || transcript.actions().len() > 1 {
            return None;
        }
        let named = [NamedTranscript { name: "job.jsonl".to_owned(), transcript: transcript.clone() }];
        let spec = Arc::clone(JobDevice::choose(&named[0], &named, known)?.spec());
        let writes = RecordedJob::play(&spec, transcript);
        let is_marked =
            writes.commands.is_empty() && transcript.actions().iter().any(|it| it.kind().switches());
        (!writes.is_empty() && !is_marked).then_some(Self { spec, writes })
    }

    /// Returns the device, whose plugs begin as the recording shows them.
    pub(super) fn device(&self, recording: &Transcript, login: &ReplayLogin) -> DeviceSpec {
        let options = JobOptions {
            login: login.clone(),
            has_recorded_power: self.writes.commands.is_empty(),
            has_recorded_times: has_measured_times(recording),
            settings: None,
        };
        let mut spec = self.spec.for_recorded_job(recording, &options);
        let first_reading = RecordedJob::first_reading(recording).filter(|_| spec.plant.plugs.len() == 1);
        let claims = self.spec.claims(&recording.events);
        for (plug, power) in &mut spec.plant.plugs {
            let shown = match self.writes.commands_for(plug).first() {
                Some(command) => Some(command.goal().map_or(Power::On, Power::opposite)),
                None => claims.iter().find(|claim| claim.plug == *plug).and_then(|claim| claim.power),
            };
            *power = first_reading.or(shown).unwrap_or(*power);
        }
        spec
    }

    /// Returns whether each plug has passed through the recorded states. A warm reset has none.
    pub(super) fn has_reached_states(&self, run: &AgentRun) -> bool {
        find_flaw(&self.writes, CommandPromise::NewState, run).is_none()
    }

    /// Says how the writes of a run differ from the recorded ones. A run that has failed may have stopped early.
    pub(super) fn find_change(&self, run: &AgentRun) -> Option<String> {
        let mut changes = change::unrecorded_writes(run);
        changes.extend(change::other_write(&self.writes, run).filter(|_| run.exit.is_success()));
        (!changes.is_empty()).then(|| format!("the job has changed: {}", changes.join("; ")))
    }
}
