//! Plays the calls that a check has planned, with the installed agents and the devices of the corpus.

use std::collections::{BTreeMap, BTreeSet};
use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_check::{AGENT_FOLDER, CallOutcome, MistakenSetting, PlannedCall, RehearsedMistake};
use fencelab_devices::corpus::Corpus;
use fencelab_devices::{DeviceSpec, DeviceSummary};
use fencelab_suites::model::call_detail::PacemakerVersion;
use fencelab_suites::rehearsal::{
    CallMistake, ClusterCall, Rehearsal, RehearsalObstacle, WrongSetting, rehearse_calls,
};
use fencelab_suites::{Action, StopHandle};
use indicatif::{ProgressBar, ProgressStyle};

/// The number of different calls that one check rehearses.
const CALLS_MAX: usize = 256;

pub(crate) fn rehearse(corpus: &Corpus, planned: &[PlannedCall], stop: &StopHandle) -> Vec<CallOutcome> {
    let agents = planned.iter().map(|call| call.agent.as_str()).filter(|agent| installed(agent).is_some());
    let models = find_models(corpus, &agents.collect());
    let mut calls = Vec::new();
    let mut obstacles = Vec::new();
    for call in planned {
        match prepare(call, &models) {
            Ok(_) if calls.len() == CALLS_MAX => {
                obstacles.push(Some(format!("a check makes at most {CALLS_MAX} calls")))
            }
            Ok(call) => {
                calls.push(call);
                obstacles.push(None);
            }
            Err(why) => obstacles.push(Some(why)),
        }
    }

    // Each planned call without an obstacle takes the next result.
    let mut played = play(&calls, stop).into_iter().map(outcome);
    obstacles
        .into_iter()
        .map_while(|obstacle| match obstacle {
            Some(why) => Some(CallOutcome::Impossible(why)),
            None => played.next(),
        })
        .collect()
}

/// Returns the program of an agent. The name comes from a document, which must not be able to choose another program.
pub(super) fn installed(agent: &str) -> Option<PathBuf> {
    let path = Path::new(AGENT_FOLDER).join(agent);
    (agent.starts_with("fence_") && !agent.contains('/') && path.is_file()).then_some(path)
}

/// Returns the devices that list each of these agents. A device that cannot be loaded is left out; `fencelab lint` reports it.
pub(crate) fn find_models<'a>(
    corpus: &Corpus,
    agents: &BTreeSet<&'a str>,
) -> BTreeMap<&'a str, Vec<Arc<DeviceSpec>>> {
    if agents.is_empty() {
        return BTreeMap::new();
    }
    let mut models = BTreeMap::<_, Vec<_>>::new();
    for folder in &corpus.folders().unwrap_or_default() {
        let listed = DeviceSummary::read(folder).map(|summary| summary.agents).unwrap_or_default();
        for agent in agents.iter().filter(|agent| listed.iter().any(|name| name == *agent)) {
            models.entry(*agent).or_default().extend(DeviceSpec::load(folder));
        }
    }
    // The configuration does not name the vendor, so a generic device comes first.
    for models in models.values_mut() {
        models.sort_by_key(|model| (!model.id.starts_with("generic/"), model.id.clone()));
    }
    models
}

fn prepare(call: &PlannedCall, models: &BTreeMap<&str, Vec<Arc<DeviceSpec>>>) -> Result<ClusterCall, String> {
    if !call.agent.starts_with("fence_") {
        return Err(RehearsalObstacle::NoModel.to_string());
    }
    let program = installed(&call.agent).ok_or_else(|| format!("{} is not installed here", call.agent))?;
    let action = call.action.parse().ok().filter(|action: &Action| action.promises_off());
    Ok(ClusterCall {
        program,
        models: models.get(call.agent.as_str()).cloned().unwrap_or_default(),
        action: action.ok_or("its action switches nothing off")?,
        options: call.options.clone(),
        plug: call.plug.clone(),
        is_node_name: call.is_node_name,
        pacemaker: if call.is_pacemaker_3 { PacemakerVersion::Three } else { PacemakerVersion::Two },
    })
}

fn play(calls: &[ClusterCall], stop: &StopHandle) -> Vec<Result<Rehearsal, RehearsalObstacle>> {
    if calls.is_empty() {
        return Vec::new();
    }
    let bar = if std::io::stderr().is_terminal() { ProgressBar::new(100) } else { ProgressBar::hidden() };
    if let Ok(style) =
        ProgressStyle::with_template("Rehearsing with emulated devices [{bar:30}] {percent:>3}%")
    {
        bar.set_style(style.progress_chars("=> "));
    }
    let results = rehearse_calls(calls, stop, &mut |done| bar.set_position((done * 100.0) as u64));
    bar.finish_and_clear();
    results
}

fn outcome(result: Result<Rehearsal, RehearsalObstacle>) -> CallOutcome {
    let mistake = |CallMistake { setting, is_lie, said }| {
        let setting = match setting {
            WrongSetting::Plug { correction, example } => MistakenSetting::Plug { correction, example },
            WrongSetting::Option(name) => MistakenSetting::Option(name),
            WrongSetting::Timeout(name) => MistakenSetting::Timeout(name),
        };
        RehearsedMistake { setting, is_lie, said }
    };
    match result {
        Ok(Rehearsal { model, took, left_out, supplied, mistakes }) => CallOutcome::Played {
            model,
            seconds: took.as_secs(),
            left_out,
            supplied,
            mistakes: mistakes.into_iter().map(mistake).collect(),
        },
        Err(RehearsalObstacle::Refused { names, said }) => CallOutcome::Refused { names, said },
        Err(RehearsalObstacle::NoLogin { model, names, may_have_other: false }) => {
            CallOutcome::NoLogin { model, names }
        }
        Err(RehearsalObstacle::Interrupted) => CallOutcome::Interrupted,
        Err(why) => CallOutcome::Impossible(why.to_string()),
    }
}
