//! Rehearses the calls of a cluster: runs its installed agents, with its own options and plugs, against emulated devices.
//!
//! An emulated device is not the cluster's device, so a failure alone proves nothing. A mistake is reported only if the call fails
//! on every model of the agent, the usual call works there, and the plug or one option makes the difference.
//!
//! A *model* is an emulated device that lists the agent. The *usual call* has that device's own first plug, and none of the
//! cluster's options.

mod fitting;
mod options;
mod plugs;
mod shared;
mod stage;
mod validation;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_devices::DeviceSpec;
use fencelab_exec::testability;

pub use self::fitting::{FittedDevice, FittedOptions, harmless_options};
use self::options::PassedOptions;
pub use self::options::is_harmless_plug;
use self::plugs::FittedPlugs;
use self::shared::SharedWork;
use self::stage::{CallResult, RehearsalStage};
use crate::execution::loopback::ProcessEnvironment;
use crate::execution::parallel::run_queues;
use crate::execution::stop::StopHandle;
use crate::model::call_detail::PacemakerVersion;
use crate::model::case::Action;
use crate::model::connection::SSL_INSECURE;
use crate::model::protocol::standard_options;

/// The number of models of one agent that are tried.
const MODELS_MAX: usize = 8;

/// One call with which a cluster fences a node. It may hold secrets, which are never passed on.
#[derive(Clone)]
pub struct ClusterCall {
    /// The installed agent.
    pub program: std::path::PathBuf,
    /// The emulated devices that list the agent.
    pub models: Vec<Arc<DeviceSpec>>,
    /// `off` or `reboot`.
    pub action: Action,
    /// The parameters of the resource.
    pub options: BTreeMap<String, String>,
    /// The plug that the agent gets, unless it controls only one machine.
    pub plug: Option<String>,
    /// Whether that plug is the name of the node.
    pub is_node_name: bool,
    /// The version of Pacemaker that makes the call.
    pub pacemaker: PacemakerVersion,
}

/// What a rehearsal has shown.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Rehearsal {
    /// The id of the emulated device.
    pub model: String,
    /// The duration of the call that worked.
    pub took: Duration,
    /// The names of the options that the emulated device cannot follow, and `plug` if it cannot have the cluster's plug.
    pub left_out: Vec<String>,
    /// The names of the options that the cluster lacks, and that were set to reach the emulated device.
    pub supplied: Vec<String>,
    /// The settings that keep the node from being fenced.
    pub mistakes: Vec<CallMistake>,
}

/// A setting with which the agent does not fence.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CallMistake {
    /// The setting.
    pub setting: WrongSetting,
    /// Whether the agent reported success all the same.
    pub is_lie: bool,
    /// The last thing that the agent said. It is empty if the agent did not end.
    pub said: String,
}

/// The part of a call that is wrong.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum WrongSetting {
    /// The plug.
    Plug {
        /// Another spelling of the same plug, with which the call has worked.
        correction: Option<String>,
        /// A plug of the emulated device, which shows the form.
        example: String,
    },
    /// An option whose value the agent refuses, or with which it lies.
    Option(String),
    /// A timeout of the agent that ends before the device has switched.
    Timeout(String),
}

/// The reason why a call was not rehearsed.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum RehearsalObstacle {
    /// No device of the corpus lists the agent.
    #[error("there is no emulated device for its agent")]
    NoModel,
    /// The agent, its libraries or a sandbox are missing.
    #[error("{0}")]
    Machine(String),
    /// The agent does not work with the emulated devices, whatever the cluster's options are.
    #[error("the installed agent does not work with the emulated device {model} ({said})")]
    NoControl {
        /// The id of the first of them.
        model: String,
        /// The last thing that the agent said.
        said: String,
    },
    /// The agent refuses the cluster's options, in its `validate-all` or before it contacts the device.
    #[error("its agent refuses to run without {}", names.join(" and "))]
    Refused {
        /// The options with which it accepts them.
        names: Vec<String>,
        /// What the agent said.
        said: String,
    },
    /// The call works only with a login that the cluster does not give.
    #[error("it has no {}, which the emulated {model} needs", names.join(" and "))]
    NoLogin {
        /// The id of the emulated device.
        model: String,
        /// The options of that login.
        names: Vec<String>,
        /// Whether the agent may get a login in another way, such as the role of a machine in a cloud.
        may_have_other: bool,
    },
    /// The run was stopped before.
    #[error("the rehearsal was interrupted")]
    Interrupted,
}

/// Rehearses the calls side by side, and returns their results in the same order. `on_progress` gets the share that has ended.
pub fn rehearse_calls(
    calls: &[ClusterCall],
    stop: &StopHandle,
    on_progress: &mut dyn FnMut(f64),
) -> Vec<Result<Rehearsal, RehearsalObstacle>> {
    let processes = match ProcessEnvironment::new(false, false) {
        Ok(processes) => processes.without_derived_runs(),
        Err(error) => {
            let why = format!("programs cannot be started ({error})");
            return vec![Err(RehearsalObstacle::Machine(why)); calls.len()];
        }
    };
    let results = Mutex::new(vec![Err(RehearsalObstacle::Interrupted); calls.len()]);
    let shared = SharedWork::default();
    let work = |(at, call): (usize, &ClusterCall)| {
        let result = RehearsalStage::new(&processes, &shared, call, stop).and_then(|mut stage| {
            let device = (call.program.clone(), call.options.clone());
            shared.validations.get(device, || validation::validate(call, stage.metadata()))?;
            let rehearsal = rehearse(&stage, call)?;
            confirm_without_supplied(&mut stage, call, &rehearsal)?;
            confirm_with_verification(&mut stage, call, &rehearsal)?;
            confirm_with_given_login(stage, call, rehearsal)
        });
        // An agent that was stopped looks like one that has failed.
        if !stop.is_requested() {
            lock(&results)[at] = result;
        }
    };
    let width = 2 * std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    run_queues(Vec::new(), calls.iter().enumerate().collect(), width, stop, &work, on_progress);
    results.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// Fails if the agent needs one of the supplied options on any device.
fn confirm_without_supplied(
    stage: &mut RehearsalStage<'_>,
    call: &ClusterCall,
    rehearsal: &Rehearsal,
) -> Result<(), RehearsalObstacle> {
    // The agent of a cloud can ask its machine for its region and the like.
    if testability::is_confined(&call.program) {
        return Ok(());
    }

    let model =
        call.models.iter().find(|model| model.id == rehearsal.model).ok_or(RehearsalObstacle::NoModel)?;
    let mut options = PassedOptions::new(&call.options, stage.metadata());
    options.behaviour.retain(|name, _| !rehearsal.left_out.contains(name));
    let is_of_agent = |name: &&String| {
        model.options.contains_key(*name)
            && !standard_options::is_standard(name)
            && !validation::FROM_NODE.contains(&name.as_str())
    };
    // An option of the agent that the rehearsal withholds may take the place of the supplied one.
    if options.withheld.iter().any(|name| !standard_options::is_standard(name)) {
        return Ok(());
    }

    for name in rehearsal.supplied.iter().filter(is_of_agent) {
        let refusal = stage.refusal_without(name, &FittedPlugs::usual(model), &options.behaviour)?;
        // An agent that tries another address makes no contact either, but it does not name the option.
        if let Some(said) = refusal.filter(|said| said.replace('-', "_").contains(name)) {
            return Err(RehearsalObstacle::Refused { names: vec![name.clone()], said });
        }
    }
    Ok(())
}

/// Fails if the cluster has the agent verify the certificate, and the agent needs further options for that.
///
/// The other runs have `ssl_insecure`, because the cluster's files do not trust an emulated device.
fn confirm_with_verification(
    stage: &mut RehearsalStage<'_>,
    call: &ClusterCall,
    rehearsal: &Rehearsal,
) -> Result<(), RehearsalObstacle> {
    let Some(options) = options::verifying_options(&call.options, stage.metadata()) else { return Ok(()) };

    let model =
        call.models.iter().find(|model| model.id == rehearsal.model).ok_or(RehearsalObstacle::NoModel)?;
    let Some(said) = stage.refusal_without(SSL_INSECURE, &FittedPlugs::usual(model), &options)? else {
        return Ok(());
    };

    // A refused certificate is no mistake of the cluster. The agent then asks for no option, or for a flag.
    let words = said.split(|letter: char| !letter.is_alphanumeric() && !"-_".contains(letter));
    let named = words.filter_map(|word| word.strip_prefix("--")).map(|name| name.replace('-', "_"));
    let names = Vec::from_iter(named.filter(|name| {
        stage.metadata().parameters.get(name).is_some_and(|parameter| parameter.kind == "string")
            && !options::is_given(name, &call.options, stage.metadata())
            && !validation::FROM_NODE.contains(&name.as_str())
    }));
    if names.is_empty() { Ok(()) } else { Err(RehearsalObstacle::Refused { names, said }) }
}

/// Keeps a success only if the agent also fences without the parts of a login that the cluster lacks.
///
/// Those are lent at first, so that a wrong plug also shows for an agent that takes its login from its machine.
fn confirm_with_given_login(
    mut stage: RehearsalStage<'_>,
    call: &ClusterCall,
    rehearsal: Rehearsal,
) -> Result<Rehearsal, RehearsalObstacle> {
    let names = stage.omit_borrowed_login();
    if names.is_empty() || !rehearsal.mistakes.is_empty() {
        return Ok(rehearsal);
    }

    let model =
        call.models.iter().find(|model| model.id == rehearsal.model).ok_or(RehearsalObstacle::NoModel)?;
    let mut options = PassedOptions::new(&call.options, stage.metadata());
    options.behaviour.retain(|name, _| !rehearsal.left_out.contains(name));
    if let CallResult::Fenced(_) = stage.play(&FittedPlugs::usual(model), &options.behaviour)? {
        return Ok(Rehearsal { supplied: stage.supplied(), ..rehearsal });
    }

    let may_have_other = testability::is_confined(&call.program);
    Err(RehearsalObstacle::NoLogin { model: rehearsal.model, names, may_have_other })
}

/// Plays the cluster's call on each model until it works. If it works on none, it looks for the mistakes.
fn rehearse(stage: &RehearsalStage<'_>, call: &ClusterCall) -> Result<Rehearsal, RehearsalObstacle> {
    let options = PassedOptions::new(&call.options, stage.metadata());
    let plug = call.plug.as_deref().filter(|plug| is_harmless_plug(plug));
    let mut left_out = options.withheld.clone();
    if plug.is_none() && call.plug.is_some() {
        left_out.push("plug".to_owned());
    }
    let mut failed = Vec::new();
    for model in call.models.iter().take(MODELS_MAX) {
        let fitted = plug.and_then(|plug| FittedPlugs::new(model, plug, call.is_node_name, &options));
        let result = match (&fitted, plug) {
            (Some(fitted), _) => Some(stage.play(fitted, &options.all())?),
            // The call has no plug that can be passed on, so the model's own plug is used.
            (None, None) => Some(stage.play(&FittedPlugs::usual(model), &options.behaviour)?),
            // This model cannot have the cluster's plug.
            (None, Some(_)) => None,
        };
        if let Some(CallResult::Fenced(took)) = result {
            return Ok(Rehearsal {
                model: model.id.clone(),
                took,
                left_out,
                supplied: stage.supplied(),
                mistakes: Vec::new(),
            });
        }
        failed.push(FailedModel { model, attempt: fitted.zip(result) });
    }
    find_mistakes(stage, &options, failed, left_out, plug.is_some())
}

/// A model on which the cluster's call has failed.
struct FailedModel<'a> {
    model: &'a Arc<DeviceSpec>,
    /// The model with the cluster's plugs and the result of the call, if it can have those plugs.
    attempt: Option<(FittedPlugs, CallResult)>,
}

/// Finds out which settings make the difference between the usual call and the cluster's.
fn find_mistakes(
    stage: &RehearsalStage<'_>,
    options: &PassedOptions,
    failed: Vec<FailedModel<'_>>,
    mut left_out: Vec<String>,
    has_plug: bool,
) -> Result<Rehearsal, RehearsalObstacle> {
    // Only the models on which the usual call works can show a mistake. Each is kept with the duration of that call.
    let mut obstacle = None;
    let mut working = Vec::new();
    for candidate in failed {
        let model = candidate.model;
        match stage.play(&FittedPlugs::usual(model), &BTreeMap::new())? {
            CallResult::Fenced(took) => working.push((candidate, took)),
            other => {
                let said = if other.said().is_empty() { "it does not end" } else { other.said() };
                obstacle.get_or_insert(RehearsalObstacle::NoControl {
                    model: model.id.clone(),
                    said: said.to_owned(),
                });
            }
        }
    }

    // If the cluster's plugs work without its other options, one of those options is to blame.
    for (candidate, _) in &working {
        if let Some((fitted, _)) = &candidate.attempt
            && let CallResult::Fenced(took) = stage.play(fitted, &options.selecting)?
        {
            let rehearsal = Rehearsal {
                model: fitted.spec.id.clone(),
                took,
                left_out,
                supplied: stage.supplied(),
                mistakes: Vec::new(),
            };
            return add_options(stage, fitted, options.selecting.clone(), options, rehearsal);
        }
    }

    // The plug is certainly wrong only if every model reads it as the real device does. After a failure, the agent must
    // also not have looked for it in a place that the emulation may lack. That costs two runs, so it is skipped once in doubt.
    let mut is_certain = !options.may_select_otherwise;
    for (candidate, _) in &working {
        is_certain &= match &candidate.attempt {
            Some((fitted, CallResult::Failed(_))) if is_certain => {
                fitted.is_faithful && !stage.looks_elsewhere(fitted)?
            }
            Some((fitted, _)) => fitted.is_faithful,
            None => false,
        };
    }

    let Some((FailedModel { model, attempt }, took)) = working.into_iter().next() else {
        return Err(obstacle.unwrap_or(RehearsalObstacle::NoModel));
    };
    let usual = FittedPlugs::usual(model);
    let mut mistakes = Vec::new();
    match attempt {
        Some((fitted, result)) if is_certain => {
            let correction = stage.find_correction(&fitted, &options.selecting)?;
            let example = usual.words().join(",");
            mistakes.push(result.into_mistake(WrongSetting::Plug { correction, example }));
        }
        _ if has_plug => left_out.push("plug".to_owned()),
        _ => {}
    }
    let rehearsal =
        Rehearsal { model: model.id.clone(), took, left_out, supplied: stage.supplied(), mistakes };
    add_options(stage, &usual, BTreeMap::new(), options, rehearsal)
}

/// Adds the cluster's options one by one to a call that works with the options `kept`. An option with which the call stops working
/// is taken out again, and noted in `rehearsal` as a mistake or as left out.
fn add_options(
    stage: &RehearsalStage<'_>,
    plugs: &FittedPlugs,
    mut kept: BTreeMap<String, String>,
    options: &PassedOptions,
    mut rehearsal: Rehearsal,
) -> Result<Rehearsal, RehearsalObstacle> {
    // One option may need another, as a short timeout needs a long wait. If all work together, none is to blame.
    let together = kept.clone().into_iter().chain(options.behaviour.clone()).collect();
    if let CallResult::Fenced(took) = stage.play(plugs, &together)? {
        return Ok(Rehearsal { took, ..rehearsal });
    }
    for (name, value) in &options.behaviour {
        kept.insert(name.clone(), value.clone());
        let result = stage.play(plugs, &kept)?;
        let setting = match &result {
            CallResult::Fenced(took) => {
                rehearsal.took = *took;
                continue;
            }
            CallResult::Lied(_) => Some(WrongSetting::Option(name.clone())),
            CallResult::Failed(_) if stage.refuses(plugs, &kept, name)? => {
                Some(WrongSetting::Option(name.clone()))
            }
            CallResult::Failed(_) if stage.is_too_short(plugs, &kept, name)? => {
                Some(WrongSetting::Timeout(name.clone()))
            }
            // The option may describe the cluster's device, such as its cipher or its firmware.
            CallResult::Failed(_) | CallResult::Unfinished => None,
        };
        kept.remove(name);
        match setting {
            Some(setting) => rehearsal.mistakes.push(result.into_mistake(setting)),
            None => rehearsal.left_out.push(name.clone()),
        }
    }
    Ok(rehearsal)
}
