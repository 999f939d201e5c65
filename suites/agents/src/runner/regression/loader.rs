//! Makes jobs of a transcript that need not belong to a described device.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_transcript::Transcript;
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::values::check_answered;

use super::actions::RecordedAction;
use super::job::ReplayJob;
use crate::execution::discovery::AgentUnderTest;
use crate::model::agent::AgentChoice;
use crate::search::pair::load_pairs;
use crate::search::plan::Plan;

const HOW_TO_MARK: &str = "mark it with `fencelab import FILE --action ACTION --plug PLUG --exit CODE`";

/// A maker of jobs, which loads an agent once for all transcripts with the same call.
#[derive(Debug)]
pub struct JobLoader<'a> {
    plan: &'a Plan,
    loaded: Vec<LoadedCaller>,
}

#[derive(Debug)]
struct LoadedCaller {
    agent: AgentChoice,
    device: Arc<DeviceSpec>,
    subject: Result<Arc<AgentUnderTest>, String>,
}

impl<'a> JobLoader<'a> {
    /// Creates a loader for agents with the options and variables of a plan.
    pub fn new(plan: &'a Plan) -> Self {
        Self { plan, loaded: Vec::new() }
    }

    /// Returns a job for each action of a transcript, and the reasons for what cannot be replayed.
    /// The result is never empty. `described` is the device that has the transcript as evidence.
    pub fn load(
        &mut self,
        file: &str,
        transcript: &Transcript,
        described: Option<&Arc<DeviceSpec>>,
        agent: &AgentChoice,
    ) -> Vec<Result<ReplayJob, String>> {
        let jobs = match self.marked_jobs(file, transcript, described, agent) {
            Ok(jobs) => jobs,
            Err(why) => return vec![Err(why)],
        };

        let rest = (transcript.actions().len() > jobs.len()).then(|| {
            format!("another action in the recording is unknown or has no exit code; {HOW_TO_MARK}")
        });
        jobs.into_iter().map(Ok).chain(rest.map(Err)).collect()
    }

    /// Gives each job what only the other transcripts in its folder show.
    pub fn complete(jobs: &mut [ReplayJob]) {
        let mut marked: BTreeMap<PathBuf, Vec<String>> = BTreeMap::new();
        for job in &*jobs {
            marked.entry(folder_of(job)).or_default().extend(job.recorded.plug.clone());
        }
        for job in &mut *jobs {
            let plugs = marked.entry(folder_of(job)).or_default();
            job.recorded.complete_plug(plugs);
        }
        RecordedAction::share_dialogues(&mut Vec::from_iter(jobs.iter_mut().map(|job| &mut job.recorded)));
    }

    fn marked_jobs(
        &mut self,
        file: &str,
        transcript: &Transcript,
        described: Option<&Arc<DeviceSpec>>,
        agent: &AgentChoice,
    ) -> Result<Vec<ReplayJob>, String> {
        check_answered(transcript)?;
        let device = match described {
            Some(device) if suits_call(device, transcript) => Arc::clone(device),
            _ => device_of_header(transcript)?,
        };
        let actions = RecordedAction::all_in(file, transcript, &device);
        if actions.is_empty() {
            return Err(format!("the recording has no action with an exit code; {HOW_TO_MARK}"));
        }

        let subject = self.subject(agent, &device)?;
        let metadata = &subject.metadata;

        let unknown =
            self.plan.options.keys().find(|name| !metadata.printed().parameters.contains_key(*name));
        if let Some(name) = unknown.filter(|_| !metadata.is_called_verbatim()) {
            return Err(format!("{} has no option `{name}`; correct --option", subject.agent.name()));
        }
        Ok(actions.into_iter().map(|recorded| ReplayJob::new(&device, &subject, recorded)).collect())
    }

    /// Loads an agent for the device of a job.
    ///
    /// # Errors
    /// The agent cannot run there.
    pub fn subject(
        &mut self,
        agent: &AgentChoice,
        device: &Arc<DeviceSpec>,
    ) -> Result<Arc<AgentUnderTest>, String> {
        if let Some(known) =
            self.loaded.iter().find(|it| it.agent == *agent && calls_alike(&it.device, device))
        {
            return known.subject.clone();
        }

        let plan =
            Plan { devices: vec![Arc::clone(device)], agents: vec![agent.clone()], ..self.plan.clone() };
        let mut troubles = Vec::new();
        // The replay itself shows whether an agent works without what it seems to lack.
        let pair = load_pairs(&plan, &|_, _| true, &mut troubles, &mut Vec::new()).pop();
        let subject = pair.map(|pair| pair.subject).ok_or_else(|| {
            troubles.pop().map_or_else(|| "the agent was not loaded".to_owned(), |it| it.message)
        });

        self.loaded.push(LoadedCaller {
            agent: agent.clone(),
            device: Arc::clone(device),
            subject: subject.clone(),
        });
        subject
    }
}

fn folder_of(job: &ReplayJob) -> PathBuf {
    Path::new(&job.recorded.file).with_file_name("")
}

/// A description has one call, which its author may have corrected. That of another agent is of no use.
fn suits_call(device: &DeviceSpec, transcript: &Transcript) -> bool {
    CallTemplate::from_header(&transcript.header)
        .is_none_or(|own| device.provenance.call.as_ref().is_some_and(|call| call.program == own.program))
}

/// Returns a device whose agent is called and confined as it was for a recording.
pub(super) fn device_of_header(transcript: &Transcript) -> Result<Arc<DeviceSpec>, String> {
    let device = DeviceSpec::from_transcript(transcript.clone()).map_err(|error| error.to_string())?;
    let mut device = Arc::unwrap_or_clone(device);
    device.provenance.call = CallTemplate::from_header(&transcript.header);
    if let Some(call) = &mut device.provenance.call {
        // The usual words need no entry, and without them the calls of all actions are equal.
        call.actions.retain(|action, word| action != word);
    }
    device.sandbox = fencelab_learn::sandbox::as_recorded(&device, &[&transcript.header.link]);
    Ok(Arc::new(device))
}

fn calls_alike(one: &DeviceSpec, other: &DeviceSpec) -> bool {
    one.folder.path == other.folder.path
        && one.provenance.call == other.provenance.call
        && one.sandbox == other.sandbox
        && one.faces.iter().map(|face| face.protocol()).eq(other.faces.iter().map(|face| face.protocol()))
        && program_names(one) == program_names(other)
}

fn program_names(device: &DeviceSpec) -> Vec<String> {
    device.faces.iter().flat_map(|face| face.programs()).map(|program| program.name).collect()
}
