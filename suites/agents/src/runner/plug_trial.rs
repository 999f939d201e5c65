//! Calls an agent for a second plug, against the recordings of the first one.
//!
//! A draft may have only the plug that was switched, and nothing in it then shows whether a command depends on the plug.

use std::path::Path;
use std::sync::Arc;

use fencelab_devices::replay::SentRequest;
use fencelab_devices::{DeviceSpec, Power};
use fencelab_exec::sandbox::agents;
use fencelab_learn::NamedTranscript;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};

use super::regression::replay::JobLoader;
use super::regression::{RecordedAction, ReplayJob, SecondPlug, TRIAL, find_recorded_actions};
use crate::AgentVariables;
use crate::check::further_plugs;
use crate::check::second_plug::{PlugCalls, PlugEvidence, PlugPlaces, differences, quote};
use crate::execution::loopback::ProcessEnvironment;
use crate::model::agent::AgentChoice;
use crate::model::case::{Action, Case};
use crate::model::case_runs::PlayedCase;
use crate::model::coverage::CaseKey;
use crate::model::finding::Finding;
use crate::model::only_plug;
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::suite::Suite;
use crate::model::verdict::{Breach, BreachClass};
use crate::search::evidence::{BreachRate, FindingFacts};
use crate::search::pair::TestPair;
use crate::search::plan::Plan;

/// The actions that are compared, the most telling first.
const ACTIONS: [Action; 6] =
    [Action::Off, Action::Disable, Action::Reboot, Action::On, Action::Enable, Action::Status];

/// The value of [`TRIAL`] in the recorded `status` of a second plug.
pub const SECOND_PLUG: &str = "second-plug";

/// What the calls for a second plug have shown.
pub(super) enum TrialResult {
    /// The `off` of the agent names this plug where it names the recorded one.
    Follows(String),
    /// The `off` of the agent sends the same command for both plugs. Only the one named here was ever switched, so
    /// it is a guess that an earlier request chooses the plug.
    Unproved(String),
    Broken(Box<Finding>),
}

/// Returns whether an agent may be called for a plug that is not spare. With the network of this machine, it could
/// send that command to a real device that it knows by itself.
#[must_use]
pub fn is_harmless() -> bool {
    !agents::openings().has_host_network
}

/// Returns `None` if the draft names no second plug, or if the calls show nothing.
pub(super) fn run(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
) -> Option<TrialResult> {
    run_for(plan, pair, processes, &only_plug::second_plug(&pair.spec)?)
}

/// Like [`run`], for this second plug.
pub(super) fn run_for(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
    name: &str,
) -> Option<TrialResult> {
    // A replay does not name the recordings of other plugs as its evidence.
    let files = pair.spec.folder.names().into_iter().filter(|file| file.ends_with(".jsonl"));
    let transcripts = files.filter_map(|file| Some((pair.spec.folder.transcript(&file).ok()?, file)));
    let recorded =
        transcripts.flat_map(|(transcript, file)| RecordedAction::all_in(&file, &transcript, &pair.spec));
    let trial = PlugTrial { plan, processes, second: second_plug(name, recorded) };

    let actions = find_recorded_actions(plan, pair).ok()?;
    let was_switched =
        actions.iter().any(|it| it.action.final_power().is_some() && it.plug.as_deref() == Some(name));
    let mut result = None;
    for recorded in compared_actions(actions, name) {
        let job = ReplayJob::new(&pair.spec, &pair.subject, recorded);
        let Some(calls) = trial.play(&job) else { continue };
        if let Some(what) = calls.describe_added_plug() {
            return Some(broken(&job, &calls.own, &what));
        }

        let is_off = job.recorded.action.final_power() == Some(Power::Off);
        match calls.judge() {
            PlugEvidence::Follows if is_off => result = Some(TrialResult::Follows(name.to_owned())),
            PlugEvidence::Shifted(what) => return Some(broken(&job, &calls.own, &what)),
            PlugEvidence::Fixed(what) => return Some(broken(&job, &calls.second, &what)),
            PlugEvidence::Unknown if is_off && !was_switched && calls.has_same_commands() => {
                result.get_or_insert(TrialResult::Unproved(calls.own.0.plug));
            }
            PlugEvidence::Follows | PlugEvidence::Unknown => {}
        }
    }
    result
}

/// Returns the dialogues of each recorded `off` and `on` with a replay: for its own plug, and then for a second one.
/// The agent reaches nothing else.
#[must_use]
pub fn dialogues(
    program: &Path,
    variables: AgentVariables,
    recordings: &[NamedTranscript],
    second_name: &str,
) -> Vec<[Vec<TranscriptEvent>; 2]> {
    let plan = Plan { environment: variables, ..Plan::new(Vec::new()) };
    let Ok(processes) = ProcessEnvironment::new(plan.warm, plan.real_time) else { return Vec::new() };
    let processes = processes.without_derived_runs();

    let jobs = load_jobs(&plan, program, recordings);
    let second = second_plug(second_name, jobs.iter().map(|job| job.recorded.clone()));
    let trial = PlugTrial { plan: &plan, processes: Some(&processes), second };
    let switching = jobs.iter().filter(|job| job.recorded.action.final_power().is_some());
    let played = switching.filter_map(|job| trial.play(job));
    played.map(|calls| [calls.own, calls.second].map(|(_, played)| played.run.dialogue)).collect()
}

/// Returns a job for each action of some recordings that are not stored yet.
pub(super) fn load_jobs(plan: &Plan, program: &Path, recordings: &[NamedTranscript]) -> Vec<ReplayJob> {
    let mut loader = JobLoader::new(plan);
    let agent = AgentChoice::Path(program.to_owned());
    let loaded =
        recordings.iter().flat_map(|named| loader.load(&named.name, &named.transcript, None, &agent));
    let mut jobs = Vec::from_iter(loaded.flatten());
    JobLoader::complete(&mut jobs);
    jobs
}

/// Returns the plug of a recording that was made for this comparison.
pub(super) fn second_plug_of(recording: &Transcript) -> Option<String> {
    recording.header.extra.get(TRIAL).filter(|trial| *trial == SECOND_PLUG)?;
    recording.actions().first()?.plug().map(str::to_owned)
}

fn second_plug(name: &str, recorded: impl Iterator<Item = RecordedAction>) -> SecondPlug {
    let statuses = recorded
        .filter(|it| it.action == Action::Status && it.plug.as_deref() == Some(name) && it.has_worked());
    SecondPlug { name: name.to_owned(), statuses: statuses.map(|it| Arc::new(it.transcript)).collect() }
}

/// Returns one recording of each action for the first plug that was switched, and each of its reboots.
fn compared_actions(mut recorded: Vec<RecordedAction>, second: &str) -> Vec<RecordedAction> {
    recorded.retain(|it| {
        ACTIONS.contains(&it.action)
            && it.has_worked()
            && it.plug.as_deref().is_some_and(|plug| plug != second)
    });
    let rank = |it: &RecordedAction| ACTIONS.iter().position(|action| *action == it.action);
    recorded.sort_by_key(rank);

    let plug = recorded.first().and_then(|first| first.plug.clone());
    recorded.retain(|it| it.plug == plug);
    recorded.dedup_by(|later, earlier| later.action == earlier.action && later.action != Action::Reboot);
    recorded
}

struct PlugTrial<'a> {
    plan: &'a Plan,
    processes: Option<&'a ProcessEnvironment>,
    second: SecondPlug,
}

/// The runs of one action for both plugs.
struct PlayedCalls {
    own: (Case, PlayedCase),
    second: (Case, PlayedCase),
    /// A further run for the recorded plug, which shows what differs between equal calls.
    again: Option<PlayedCase>,
}

impl PlugTrial<'_> {
    fn play(&self, job: &ReplayJob) -> Option<PlayedCalls> {
        let plug = job.recorded.plug.as_deref().filter(|_| is_harmless())?;
        let play = |plug: &str| job.play_for_plug(self.plan, self.processes, &self.second, plug).ok();
        let (own, second) = (play(plug)?, play(&self.second.name)?);

        let versions = [Some(&own.1), earlier_version(&own.1)].into_iter().flatten();
        let has_differed = versions.flat_map(|played| sent(&played.run)).any(|request| request.is_unrecorded);
        let seems_fixed = sent(&own.1.run) == sent(&second.1.run);
        let again = if has_differed || seems_fixed { Some(play(plug)?.1) } else { None };
        Some(PlayedCalls { own, second, again })
    }
}

impl PlayedCalls {
    /// Describes a request that is a recorded command with a further plug, unless the earlier version sends one too.
    fn describe_added_plug(&self) -> Option<String> {
        let (case, played) = &self.own;
        let describe = |played: &PlayedCase| {
            let replay = played.run.device.as_ref()?.replay.as_ref()?;
            replay.sent.iter().filter(|request| request.is_unrecorded).find_map(|request| {
                let mut commands = replay.missing_commands.iter();
                let other =
                    commands.find_map(|it| further_plugs::find_added(&request.text, it, &case.plug))?;
                Some(format!(
                    "sent `{}`, which adds plug {other} to the recorded command",
                    quote(&request.text)
                ))
            })
        };
        describe(played).filter(|_| earlier_version(played).and_then(describe).is_none())
    }

    fn has_same_commands(&self) -> bool {
        self.of_version(|played| Some(played)).is_some_and(|calls| calls.has_same_commands())
    }

    /// In a comparison, a wrong plug counts only if the earlier version has none.
    fn judge(&self) -> PlugEvidence {
        let mut earlier_places = PlugPlaces::new();
        if let Some(earlier) = self.of_version(earlier_version) {
            if matches!(earlier.judge(&earlier_places), PlugEvidence::Shifted(_) | PlugEvidence::Fixed(_)) {
                return PlugEvidence::Unknown;
            }
            earlier_places = earlier.places();
        }
        self.of_version(|played| Some(played)).map_or(PlugEvidence::Unknown, |it| it.judge(&earlier_places))
    }

    fn of_version(&self, version: fn(&PlayedCase) -> Option<&PlayedCase>) -> Option<PlugCalls<'_>> {
        let ((own_case, own), (second_case, second)) = (&self.own, &self.second);
        let again = self.again.as_ref().unwrap_or(own);
        let [own, again, second] = [&version(own)?.run, &version(again)?.run, &version(second)?.run];
        // A call that waits in vain goes on for longer, and its further polls say nothing about its plug.
        let differing = |other: &AgentRun| {
            let (own, other) = (all_words(own), all_words(other));
            let length = own.len().min(other.len());
            differences(&own[..length], &other[..length])
        };
        Some(PlugCalls {
            plug: &own_case.plug,
            second_plug: &second_case.plug,
            own: sent(own),
            again: sent(again),
            second: sent(second),
            differ_anywhere: !differing(second).is_subset(&differing(again)),
        })
    }
}

fn earlier_version(played: &PlayedCase) -> Option<&PlayedCase> {
    played.earlier.as_ref().map(|earlier| &earlier.played)
}

fn sent(run: &AgentRun) -> &[SentRequest] {
    run.device.as_ref().and_then(|device| device.replay.as_ref()).map_or(&[], |replay| &replay.sent)
}

/// Returns the words in the messages of the agent, and in the openings of its sessions.
fn all_words(run: &AgentRun) -> Vec<String> {
    let texts = run.dialogue.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => Some(text.clone()),
        EventKind::Say { from: Side::Agent, body: MessageBody::Object { value, .. } } => {
            Some(value.to_string())
        }
        EventKind::Open(details) => serde_json::to_string(details).ok(),
        _ => None,
    });
    let text = Vec::from_iter(texts).join(" ");
    let words = text.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
    words.map(str::to_owned).collect()
}

fn broken(job: &ReplayJob, (case, played): &(Case, PlayedCase), what: &str) -> TrialResult {
    let property = Property::RightPlug;
    let evidence =
        format!("{} of plug {} {what}; it ran against {}", case.action, case.plug, job.recorded.file);

    // The plug exists, although the draft may lack it.
    let mut device = DeviceSpec::clone(&job.device);
    if device.plant.index(&case.plug).is_none() {
        device.plant.plugs.push((case.plug.clone(), case.power));
    }
    // The plug of the replay also follows a command that only resembles the recorded one.
    let mut run = played.run.clone();
    if sent(&run).iter().any(|request| request.is_unrecorded) {
        run.target.changes.clear();
    }

    let facts = FindingFacts {
        suite: Suite::Conformance,
        check: Some(property.name()),
        spec: &job.device,
        actual_spec: &device,
        subject: &job.subject,
        case,
        run: &run,
        breach: Breach { property, class: BreachClass::WrongPlug, evidence, symptom: None },
        rate: BreachRate::ONCE,
        unusual: std::collections::BTreeMap::new(),
        cases: vec![case_key()],
    };
    TrialResult::Broken(Box::new(facts.into_finding()))
}

/// Returns the key under which all these calls count as one case.
pub(super) fn case_key() -> CaseKey {
    CaseKey::from_words([Suite::Conformance.name(), SECOND_PLUG])
}
