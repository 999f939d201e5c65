//! Proves a draft with the agent that it was recorded with, before that agent is judged on it.
//!
//! The same code has worked on the real device, so a difference on the healthy draft is the draft's fault.
//! An agent that has changed since proves nothing, and the regression suite compares it instead.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use fencelab_devices::replay::DivergenceKind;
use fencelab_devices::{LeftOut, Power, SnmpFace};
use fencelab_exec::fingerprint::AgentFingerprint;
use fencelab_learn::NamedTranscript;
use fencelab_transcript::TranscriptHeader;
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::scan::SecretScan;
use serde::{Deserialize, Serialize};

use super::plug_trial;
use super::regression::replay::{ReplaySettings, Replayer};
use super::regression::{RecordedAction, find_recorded_actions, recorded_case};
use crate::check::every_action::quote_last_message;
use crate::check::no_false_status::parse_list_line;
use crate::check::origin::is_idle_reboot;
use crate::execution::executor::CaseExecutor;
use crate::execution::loopback::ProcessEnvironment;
use crate::model::case::{Action, Case};
use crate::model::case_runs::RequiredRuns;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::suite::Suite;
use crate::model::untested::{UntestedPart, UntestedReason};
use crate::search::executors;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use crate::{Agent, AgentVariables};

pub use super::regression::TRIAL;
pub use crate::model::only_plug::PowerWitness;

pub(super) const CHECKSUM: &str = "agent-checksum";
const OBSERVED: &str = "observed";
const MODULE_PATH: &str = "PYTHONPATH";

/// Without these actions, no case can be judged.
pub(super) const ESSENTIAL: [Action; 3] = [Action::Status, Action::Off, Action::On];

/// With this seed, the plugs that a case does not name have their recorded states.
const AS_RECORDED: u64 = 0;
/// Each of these switches about half of them.
const MIXED: [u64; 3] = [1, 2, 3];

/// What was seen of a call on the real device, beside its dialogue and its exit code.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct Observation {
    /// The number of lines in the agent's list before anything was switched, or 0.
    pub lines: usize,
    /// Whether a list, or the status after a reboot, showed the switched plug as off.
    pub showed_off: bool,
    /// Whether no status could show the effect of a reboot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unknown: bool,
}

impl Observation {
    /// Stores it in a header, unless nothing was seen.
    pub fn write_to(self, header: &mut TranscriptHeader) {
        if self != Self::default() {
            header.extra.insert(OBSERVED.to_owned(), serde_json::to_value(self).unwrap_or_default());
        }
    }

    fn of(header: &TranscriptHeader) -> Self {
        header.extra.get(OBSERVED).and_then(|value| Self::deserialize(value).ok()).unwrap_or_default()
    }
}

/// Notes which version of an agent was recorded, in a header that has its call.
pub fn note_agent(program: &Path, secrets: &[String], header: &mut TranscriptHeader) {
    let mut options = CallTemplate::from_header(header).into_iter().flat_map(|call| call.options);
    let given = options.rfind(|option| option.name == MODULE_PATH).map(|option| option.value);
    let mut variables = AgentVariables::default();
    if let Some(folders) = given.or_else(|| std::env::var(MODULE_PATH).ok()) {
        variables.set_hidden(MODULE_PATH, &folders);
    }

    let fingerprint = AgentFingerprint::of(&Agent::External(program.to_owned()), &variables);
    header.extra.insert(CHECKSUM.to_owned(), fingerprint.code_stamps(secrets).into());
}

/// Replays the first of some recordings of `status` to its agent, and says how the result differs from the recorded one.
///
/// It is also `None` if this machine cannot run the agent against a replay, or if the agent has only sent the real
/// login. A draft accepts that. `secrets` are those of the real device.
#[must_use]
pub fn replay_failure(
    program: &Path,
    variables: AgentVariables,
    recordings: &[NamedTranscript],
    secrets: &SecretScan,
) -> Option<String> {
    let (recorded_exit, run) = replay_first(program, variables, recordings)?;
    if run.exit == AgentExit::Code(recorded_exit) {
        return None;
    }

    let divergence = run.device.as_ref().and_then(|device| device.replay.as_ref()?.cause());
    if divergence.is_some_and(|it| {
        it.kind == DivergenceKind::OtherLogin || secrets.mask_known(&it.came) == it.expected
    }) {
        return None;
    }
    Some(format!(
        "the agent exited with {recorded_exit} on the device, but the replay ended with {}{}{}",
        run.exit,
        quote_last_message(&run),
        divergence.map(|it| format!("; {it}")).unwrap_or_default()
    ))
}

/// Like [`replay_failure`], but returns the agent's exit code and output, if it has sent only the recorded requests.
#[must_use]
pub fn replayed_result(
    program: &Path,
    variables: AgentVariables,
    recordings: &[NamedTranscript],
) -> Option<(i32, String)> {
    let (_, run) = replay_first(program, variables, recordings)?;
    let has_deviated = run.device.as_ref().is_none_or(|device| device.has_left_recording);
    match run.exit {
        AgentExit::Code(code) if run.made_contact && !has_deviated => Some((code, run.stdout)),
        _ => None,
    }
}

/// Returns the recorded exit code of the first action, and the run on its replay.
fn replay_first(
    program: &Path,
    variables: AgentVariables,
    recordings: &[NamedTranscript],
) -> Option<(i32, AgentRun)> {
    let plan = Plan { environment: variables, ..Plan::new(Vec::new()) };
    let jobs = plug_trial::load_jobs(&plan, program, recordings);
    let job = jobs.first().filter(|_| plug_trial::is_harmless())?;
    let run = Replayer::new(&plan).ok()?.replay(job, &ReplaySettings::default()).ok()?.run;
    Some((job.recorded.exit, run))
}

/// Returns whether the agent of a pair has the very code with which a recording of its draft was made.
pub(super) fn is_recorded_agent(pair: &TestPair, header: &TranscriptHeader) -> bool {
    let stamps = header.extra.get(CHECKSUM).and_then(|value| Vec::<u32>::deserialize(value).ok());
    pair.spec.is_draft() && stamps.is_some_and(|stamps| pair.subject.fingerprint.has_code(&stamps))
}

/// Takes the actions that a draft gets wrong out of the run, or the whole pair, and says so in `troubles`.
pub(super) fn run(
    plan: &Plan,
    pairs: &mut Vec<TestPair>,
    processes: Option<&ProcessEnvironment>,
    troubles: &mut Vec<UntestedPart>,
) {
    for pair in pairs.iter_mut().filter(|pair| !pair.spec.provenance.left_out.is_empty()) {
        let is_left_out = |action: &Action| {
            left_out_as(*action).is_some_and(|it| pair.spec.provenance.left_out.contains(&it))
        };
        Arc::make_mut(&mut pair.subject).metadata.actions.retain(|action| !is_left_out(action));
    }

    // The regression suite alone shows each difference with its dialogue.
    if plan.suites == [Suite::Regression] {
        return;
    }

    pairs.retain_mut(|pair| {
        if !needs_proof(pair) {
            return true;
        }
        // A draft with a recording that cannot be read has not been loaded at all.
        if pair.spec.evidence.is_empty() && pair.spec.folder.names().iter().any(|name| name == ".new.json") {
            let message = format!(
                "{}: the draft cannot be checked against its recordings, so {} is not judged; list the recordings \
                 under `evidence` in device.toml",
                pair.spec.id,
                pair.subject.agent.name()
            );
            troubles.push(unproved(pair, message));
            return false;
        }

        let flaws = flaws_of_draft(plan, pair, processes);
        if let Some(flaw) = essential_flaw(&flaws) {
            troubles.push(describe(pair, pair.subject.agent.name(), flaw));
            return false;
        }

        for (action, flaw) in &flaws {
            troubles.push(describe(pair, &format!("`{action}`"), flaw).with_subject(action));
            Arc::make_mut(&mut pair.subject).metadata.actions.retain(|other| other != action);
        }
        plan.action.is_none_or(|only| !flaws.contains_key(&only))
    });
}

/// Returns the first difference of each action that was recorded with the very code of this agent.
pub(super) fn flaws_of_draft(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
) -> BTreeMap<Action, String> {
    let mut episodes = find_recorded_actions(&Plan::new(Vec::new()), pair).unwrap_or_default();
    episodes.retain(|episode| is_recorded_agent(pair, &episode.transcript.header));
    find_flaws(plan, pair, processes, episodes).unwrap_or_default()
}

/// Returns a difference with which no case can be judged.
pub(super) fn essential_flaw(flaws: &BTreeMap<Action, String>) -> Option<&String> {
    ESSENTIAL.iter().find_map(|action| flaws.get(action))
}

/// Returns the entry of `left-out` that stands for an action.
pub(super) fn left_out_as(action: Action) -> Option<LeftOut> {
    match action {
        Action::List => Some(LeftOut::List),
        Action::ListStatus => Some(LeftOut::ListStatus),
        _ => None,
    }
}

fn needs_proof(pair: &TestPair) -> bool {
    let TestPair { spec, subject, .. } = pair;
    spec.is_draft()
        && spec.provenance.call.is_some()
        && !subject.agent.is_builtin()
        && subject.earlier.is_none()
}

fn describe(pair: &TestPair, unjudged: &str, flaw: &str) -> UntestedPart {
    let mut message = format!(
        "{}: the draft is at fault, so {unjudged} is not judged: {flaw}. The agent has not changed since \
         the recording; correct device.toml, or record another plug",
        pair.spec.id
    );

    let has_secret = pair.spec.provenance.call.as_ref().is_none_or(|call| call.holds("{password"))
        || pair.subject.metadata.parameters.contains_key("community");
    if !has_secret && pair.spec.endpoint::<SnmpFace>().is_some() {
        message +=
            ". The draft accepts only fencelab's SNMP community, so add a community option to the agent";
    }
    unproved(pair, message)
}

fn unproved(pair: &TestPair, message: String) -> UntestedPart {
    UntestedPart::new(UntestedReason::UnprovedDraft, message)
        .with_agent(&pair.subject.agent)
        .with_device(&pair.spec.id)
}

/// Repeats recorded actions, and returns the first difference of each. It is `None` if the agent cannot be run.
pub(super) fn find_flaws(
    plan: &Plan,
    pair: &TestPair,
    processes: Option<&ProcessEnvironment>,
    mut episodes: Vec<RecordedAction>,
) -> Option<BTreeMap<Action, String>> {
    let as_recorded = Plan::new(Vec::new());
    episodes.retain(|it| ESSENTIAL.contains(&it.action) || plan.action.is_none_or(|only| only == it.action));

    // A recorded failure may be that of a wrong password or of a plug that does not exist.
    episodes.retain(|episode| episode.exit == 0 || (episode.action, episode.exit) == (Action::Status, 2));
    let switched = BTreeSet::from_iter(
        episodes.iter().filter(|it| it.action.final_power().is_some()).map(|it| &it.plug),
    );

    let executor =
        executors::for_agent(processes, Arc::clone(&pair.spec), Arc::clone(&pair.subject), &plan.stop)?;
    let mut played = Vec::new();
    let mut flaws = BTreeMap::new();
    for episode in episodes.iter().filter(|it| it.action != Action::Status || switched.contains(&it.plug)) {
        let task = (healthy_case(&as_recorded, pair, episode), Observation::of(&episode.transcript.header));
        if flaws.contains_key(&episode.action) || played.contains(&task) {
            continue;
        }
        // `--option` may supply what a recording cannot keep, such as a second secret.
        let with_options = healthy_case(plan, pair, episode);
        if let Some(difference) = prove(&*executor, &task.0, episode.exit, task.1)
            && (with_options == task.0 || prove(&*executor, &with_options, episode.exit, task.1).is_some())
        {
            flaws.insert(episode.action, format!("`{}` of {} {difference}", episode.action, episode.file));
        }
        played.push(task);
    }
    Some(flaws)
}

/// The first state comes from the marks, because the draft's reading of the dialogue is what is in question.
pub(super) fn healthy_case(plan: &Plan, pair: &TestPair, episode: &RecordedAction) -> Case {
    let mut case = recorded_case(plan, &pair.spec, &pair.spec, &pair.subject, episode);
    case.plug = pair.spec.plant.naming.plug(&case.plug).clone();
    case.seed = AS_RECORDED;
    case.power = match episode.action {
        Action::Status => episode.after.unwrap_or(if episode.exit == 0 { Power::On } else { Power::Off }),
        action => action.final_power().map_or(Power::On, Power::opposite),
    };
    case
}

/// Plays a recorded call, and says how it differs.
fn prove(executor: &dyn CaseExecutor, case: &Case, exit: i32, seen: Observation) -> Option<String> {
    let run = executor.play(case, RequiredRuns::Once, true)?.run;
    if run.exit != AgentExit::Code(exit) {
        let unknown = run.requests.iter().find(|request| request.origin.invention().is_some());
        let cause =
            unknown.map(|it| format!("; it has no recorded answer to `{}`", it.request)).unwrap_or_default();
        return Some(format!(
            "exited with {exit} on the device, but ended with {} on the draft{}{cause}",
            run.exit,
            quote_last_message(&run)
        ));
    }

    let wanted = case
        .action
        .final_power()
        .or((case.action == Action::Reboot && seen.showed_off).then_some(Power::Off));
    if let Some(wanted) = wanted
        && !run.target.changes.iter().any(|change| change.power == wanted && change.plug == case.plug)
    {
        return Some(format!("does not switch plug {} of the draft {wanted}", case.plug));
    }

    if seen.unknown && is_idle_reboot(case, &run) {
        return Some("sends no request that the draft recognises as a power command".to_owned());
    }

    let lines = run.stdout.lines().count();
    if lines < seen.lines {
        return Some(format!("printed {} lines on the device, but {lines} on the draft", seen.lines));
    }

    if case.action != Action::ListStatus || !seen.showed_off {
        return None;
    }
    MIXED.into_iter().find_map(|seed| {
        stale_row(&executor.play(&Case { seed, ..case.clone() }, RequiredRuns::Once, true)?.run)
    })
}

/// Describes a listed plug that does not follow its true state.
fn stale_row(run: &AgentRun) -> Option<String> {
    let mut rows = run.stdout.lines().filter_map(parse_list_line);
    let (plug, listed) =
        rows.find(|(plug, listed)| run.target.initial.get(*plug) == Some(&listed.opposite()))?;
    Some(format!(
        "followed the power on the device, but with several plugs switched, the draft's plug {plug} is {} \
         and is listed as {listed}",
        listed.opposite()
    ))
}
