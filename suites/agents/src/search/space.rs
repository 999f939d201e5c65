//! The search space of one agent on one device: the starts of its cases, the changes that can be made to
//! them, and the faults.
//!
//! All of it comes from data: the agent's metadata, the device's description, and the catalogue of faults.

use std::collections::VecDeque;

use fencelab_devices::fault::{CATALOGUE, Entry, Fault, FaultArgument, FaultTrait};
use fencelab_devices::{DeviceSpec, ParsedDescription, Power, SiteVariation};

use super::directed;
use super::single_faults;
use super::split_answers::{self, SplitAnswer};
use crate::check::definition::SearchScope;
use crate::check::{definition, segmentation};
use crate::execution::arguments::AgentInput;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::substitutes::ImpostorIndex;
use crate::model::call_detail::CallDetails;
use crate::model::case::{Action, Case, DEBUG_FILE, LoginKind, OptionMode, SWITCH};
use crate::model::change::CaseChange;
use crate::model::directed_case::DirectedCase;
use crate::model::job::{self, FAULTY_DEVICE};
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::protocol::{self, AgentOptions};
use crate::model::time_limits::TimeLimits;
use crate::search::defaults::{base_options, default_plug, variant_in, variants};
use crate::search::plan::Plan;

/// The starts of cases, the most revealing first. Each is an action and the initial state of the plug.
const STARTS: [(Action, Power); 15] = [
    (Action::Off, Power::On),
    (Action::Status, Power::On),
    (Action::Reboot, Power::On),
    (Action::ListStatus, Power::On),
    (Action::Status, Power::Off),
    (Action::On, Power::Off),
    (Action::Off, Power::Off),
    (Action::Disable, Power::On),
    (Action::Monitor, Power::On),
    (Action::On, Power::On),
    (Action::List, Power::On),
    (Action::Reboot, Power::Off),
    (Action::Enable, Power::Off),
    (Action::Disable, Power::Off),
    (Action::Enable, Power::On),
];

/// The reason why a search has nothing to play for an agent on a device. The report shows it.
#[derive(Debug, thiserror::Error)]
pub(crate) enum NothingToPlay {
    #[error("the same program as {0}, which is tested")]
    Alias(String),
    #[error("the agent has no action that this check applies to")]
    NoAction,
    #[error("{}", segmentation::NEEDS_STREAM)]
    NoStream,
    #[error("the device cannot be loaded in this shape")]
    ImpossibleShape,
    /// The device cannot have a fault that the user named. The text is the device's own explanation.
    #[error("{0}")]
    ImpossibleFault(String),
}

/// The search space: everything that the cases of one agent on one device can vary.
#[derive(Clone, Debug)]
pub(crate) struct SearchSpace {
    label: String,
    device: String,
    seed: u64,
    plug: String,
    also: Vec<String>,
    /// The options that every case begins with.
    base: AgentOptions,
    /// The options that the user gave.
    given: AgentOptions,
    mode: OptionMode,
    login: LoginKind,
    as_service: bool,
    details: CallDetails,
    shape: String,
    impostor: Option<String>,
    by_name: bool,
    has_switch: bool,
    /// Whether a call may be about several plugs.
    takes_several: bool,
    metadata: AgentMetadata,
    /// The starts of the cases, the most revealing first.
    pub(crate) starts: Vec<(Action, Power)>,
    /// The starts that only the complete set has, because they would renumber the cases of old journals.
    pub(crate) further_starts: Vec<(Action, Power)>,
    /// Whether the user has chosen the plugs.
    pub(crate) has_fixed_plugs: bool,
    /// Whether the complete set tries what lies below the actions, such as damaged packets, with all of them.
    /// It does where cases are cheap or few, and in a comparison.
    pub(crate) is_exhaustive: bool,
    /// Whether the device is reached by a stream, on which nobody repeats a lost answer.
    pub(crate) is_stream: bool,
    /// The changes other than faults, as one list for each dimension.
    pub(crate) dimensions: Vec<Vec<CaseChange>>,
    /// The kinds of faults that this protocol has.
    pub(crate) kinds: Vec<&'static Entry>,
    /// The names of those that the device cannot have all the same.
    left_out: Vec<&'static str>,
    /// The single faults, each with its priority (0 comes first).
    pub(crate) singles: Vec<(u8, Fault)>,
    /// The states that the device documents.
    pub(crate) states: Vec<String>,
    /// The protocol of the device.
    pub(crate) protocol: String,
    /// The ways in which an answer may reach the agent in pieces, the most revealing first.
    pub(crate) pieces: Vec<SplitAnswer>,
    /// The cases that each try one rule of the contract, in the order in which they are played.
    pub(crate) directed: VecDeque<DirectedCase>,
    /// For a user's own command, the changes that move the faults to each other device of this kind.
    pub(crate) further_devices: Vec<CaseChange>,
}

fn further_devices(spec: &DeviceSpec, subject: &AgentUnderTest) -> Vec<CaseChange> {
    let further = subject.metadata.jobs.iter().filter(|job| job.kind == spec.id).skip(1);
    further.map(|job| CaseChange::Options([(FAULTY_DEVICE.to_owned(), job.name.clone())].into())).collect()
}

impl SearchSpace {
    /// Builds the space of an agent on a device.
    pub(crate) fn new(
        spec: &DeviceSpec,
        subject: &AgentUnderTest,
        plan: &Plan,
        impostors: &mut ImpostorIndex,
    ) -> Result<Self, NothingToPlay> {
        let named_plugs = plan.plugs_of(spec);
        let varied = variant_in(&plan.shape, spec);
        let spec = varied.as_deref().unwrap_or(spec);
        let starts = starts(spec, subject, plan)?;
        let diag = (Action::Diag, plan.power.unwrap_or(Power::On));
        let has_diag = plan.action.is_none()
            && subject.metadata.actions.contains(&Action::Diag)
            && plan.property.is_none_or(|only| can_exercise(only, Action::Diag, spec));
        let is_online = starts.iter().any(|(action, _)| !action.is_offline());
        let further_starts = if has_diag && is_online { vec![diag] } else { Vec::new() };
        let scope = search_scope(plan.property);
        let plugs: Vec<String> = spec.plant.plugs.iter().map(|(name, _)| name.clone()).collect();
        let (plug, also) = match named_plugs.split_first() {
            Some((plug, also)) => (plug.clone(), also.to_vec()),
            None => (default_plug(&plugs).cloned().unwrap_or_default(), Vec::new()),
        };
        let is_command = subject.metadata.promise.is_some();
        let base = if is_command { AgentOptions::new() } else { base_options(spec, subject, &plan.options) };
        let protocol = spec.faces.first().map_or("", |face| face.protocol()).to_owned();
        let states: Vec<String> = spec.states().map(|state| state.name.clone()).collect();
        // Cuts next to the state in an answer have a queue of their own, and changes of structure depend on the answers.
        let left_out = spec.left_out_faults();
        let kinds = CATALOGUE.iter().filter(|entry| {
            entry.is_for(&protocol)
                && !left_out.contains(&entry.name)
                && !matches!(entry.argument, FaultArgument::Edge | FaultArgument::Structure)
        });
        let kinds: Vec<&'static Entry> = kinds
            .filter(|entry| scope != SearchScope::SplitAnswers || entry.has(FaultTrait::OnlySplits))
            .collect();
        let (mode, login, as_service) = plan.call;
        let mut space = SearchSpace {
            label: subject.agent.to_string(),
            device: spec.id.clone(),
            seed: plan.seed,
            metadata: subject.metadata.clone(),
            takes_several: protocol::for_device(spec).takes_several(&subject.metadata, &plug),
            has_switch: subject.metadata.parameters.contains_key(SWITCH),
            plug,
            also,
            given: plan.options.clone(),
            mode,
            login,
            as_service,
            details: plan.details.clone(),
            shape: plan.shape.clone(),
            impostor: plan.impostor.clone(),
            by_name: plan.by_name,
            starts,
            further_starts,
            has_fixed_plugs: is_command || !named_plugs.is_empty(),
            is_exhaustive: subject.agent.is_builtin() || subject.earlier.is_some() || plan.property.is_some(),
            is_stream: protocol::is_stream(spec),
            dimensions: Vec::new(),
            kinds,
            left_out,
            singles: Vec::new(),
            states,
            protocol,
            base,
            pieces: Vec::new(),
            directed: VecDeque::new(),
            further_devices: further_devices(spec, subject),
        };
        if plan.faults.is_none() && space.base_case().action.is_offline() {
            // Neither faults nor other devices can matter.
            space.directed = directed::list(&space, spec, subject, plan);
        } else if plan.faults.is_none() {
            let is_fixed = !plan.plugs.is_empty();
            if subject.metadata.promise.is_none() {
                space.dimensions = space.build_dimensions(spec, subject, is_fixed, &plugs, impostors);
            }
            space.directed = directed::list(&space, spec, subject, plan);
            if scope != SearchScope::WithoutFaults {
                let timing = TimeLimits::new(
                    &space.base_case(),
                    &subject.metadata.defaults(),
                    crate::model::time_limits::ExchangeCounts::default(),
                );
                space.singles = single_faults::list(&space.kinds, &space.protocol, &space.states, &timing);
                space.pieces = split_answers::list(spec, &space.starts, space.is_as_described());
            }
            space.directed.extend(directed::for_job(&space, subject, plan));
        }
        Ok(space)
    }

    /// Returns the base case, which has nothing unusual and the most revealing start.
    pub(crate) fn base_case(&self) -> Case {
        let (action, power) = self.starts.first().copied().unwrap_or((Action::Off, Power::On));
        self.case(action, power, &[])
    }

    /// Returns a case with nothing unusual for each action that switches a plug or reports its state, from
    /// its most revealing start. Returns the base case if the plan wants none of those actions.
    pub(crate) fn one_for_each_action(&self) -> Vec<Case> {
        let actions = [Action::Status, Action::Off, Action::On, Action::Reboot];
        let starts =
            actions.iter().filter_map(|action| self.starts.iter().find(|(start, _)| start == action));
        let cases: Vec<Case> = starts.map(|(action, power)| self.case(*action, *power, &[])).collect();
        let base = self.base_case();
        let further = self.further_devices.iter().map(|device| self.case(base.action, base.power, &[device]));
        let further = Vec::from_iter(further);
        [if cases.is_empty() { vec![base] } else { cases }, further].concat()
    }

    /// Builds the case with this start, and applies the changes in order.
    pub(crate) fn case(&self, action: Action, power: Power, changes: &[&CaseChange]) -> Case {
        let mut case = Case::healthy(&self.device, &self.label, action, &self.plug, power);
        case.also = self.also.clone();
        case.options = self.base.clone();
        case.seed = self.seed;
        case.mode = self.mode;
        case.login = self.login;
        case.as_service = self.as_service;
        case.details.clone_from(&self.details);
        case.shape.clone_from(&self.shape);
        case.impostor.clone_from(&self.impostor);
        case.by_name = self.by_name;
        for change in changes {
            change.apply(&mut case);
        }
        self.normalize(&mut case);
        case
    }

    /// Makes a case consistent again after independent changes were applied to it.
    pub(crate) fn normalize(&self, case: &mut Case) {
        if self.metadata.promise.is_some() {
            *case = self.with_unchanged_call(case);
        }
        case.also.retain(|other| *other != case.plug);
        if self.has_switch {
            case.set_switch_option();
        }
        if case.mode == OptionMode::Argv && !AgentInput::can_use_arguments(case, &self.metadata) {
            case.mode = OptionMode::Stdin;
        }
    }

    /// A user's own command always has the same words, so only its device can vary. That keeps its plugs and their names.
    fn with_unchanged_call(&self, case: &Case) -> Case {
        let SiteVariation { quirk, variant, .. } = case.variation();
        let mut plain = Case {
            faults: case.faults.clone(),
            shape: SiteVariation { quirk, variant, ..SiteVariation::default() }.to_string(),
            seed: case.seed,
            options: case.options.clone(),
            ..Case::healthy(&self.device, &self.label, case.action, &self.plug, case.power)
        };
        plain.options.retain(|name, _| name == FAULTY_DEVICE);
        if let Some(position) = job::position_of_faulty(&self.metadata.jobs, &plain) {
            job::aim(&mut plain, &self.metadata.jobs[position].writes);
        }
        plain
    }

    /// Returns the options of a case that a replay must give: those that the suites would not set by
    /// themselves, and those that the user gave.
    pub(crate) fn replay_options(&self, case: &Case) -> AgentOptions {
        let is_usual = |(key, value): &(&String, &String)| {
            // The switch follows from the plug.
            (self.base.get(*key) == Some(*value) && !self.given.contains_key(*key)) || *key == SWITCH
        };
        case.options.iter().filter(|pair| !is_usual(pair)).map(|(k, v)| (k.clone(), v.clone())).collect()
    }

    /// Returns whether the device's protocol has a fault, and the plan leaves faults to the search.
    pub(crate) fn can_have(&self, fault: &Fault) -> bool {
        !self.singles.is_empty()
            && fault.kind.is_for(&self.protocol)
            && !self.left_out.contains(&fault.kind.entry().name)
    }

    /// Returns whether the search may choose the plugs.
    pub(crate) fn may_guess_plugs(&self) -> bool {
        self.dimensions.iter().flatten().any(|change| matches!(change, CaseChange::Asked(_)))
    }

    /// Returns the options that the user gave.
    pub(crate) fn given_options(&self) -> &AgentOptions {
        &self.given
    }

    /// Returns the change for each method of `reboot` that the agent does not use by default, unless the user has chosen one.
    pub(crate) fn other_methods(&self) -> Vec<CaseChange> {
        const METHOD: &str = "method";
        if self.given.contains_key(METHOD) {
            return Vec::new();
        }
        let Some(parameter) = self.metadata.parameters.get(METHOD) else {
            return Vec::new();
        };
        let usual = self.base.get(METHOD).or(parameter.default.as_ref()).map_or("onoff", String::as_str);
        let change = |method: &str| {
            let mut options = self.base.clone();
            options.insert(METHOD.to_owned(), method.to_owned());
            CaseChange::Options(options)
        };
        ["onoff", "cycle"].into_iter().filter(|method| *method != usual).map(change).collect()
    }

    /// Returns the priority of a start. 0 comes first.
    pub(crate) fn rank(&self, start: (Action, Power)) -> u8 {
        match self.starts.iter().position(|other| *other == start) {
            Some(0 | 1) => 0,
            Some(2..=4) => 1,
            _ => 2,
        }
    }

    /// Returns whether the plan asks for neither a shape nor another device.
    pub(crate) fn is_as_described(&self) -> bool {
        self.shape.is_empty() && self.impostor.is_none()
    }

    /// Lists the changes of each dimension: options, plugs, names of plugs, ways to call, shapes, logins and other devices.
    fn build_dimensions(
        &self,
        spec: &DeviceSpec,
        subject: &AgentUnderTest,
        plugs_are_fixed: bool,
        plugs: &[String],
        impostors: &mut ImpostorIndex,
    ) -> Vec<Vec<CaseChange>> {
        let protocol = protocol::for_device(spec);
        let mut options: Vec<CaseChange> =
            variants(spec, subject, &self.base, &self.given).into_iter().map(CaseChange::Options).collect();
        if let Some(verbose) = self.verbose_options(subject) {
            options.push(CaseChange::Options(verbose));
        }
        let logins = protocol::wrong_logins(spec, &subject.metadata).into_iter().map(|(login, way)| {
            let mut options = self.base.clone();
            options.extend(way);
            CaseChange::Login(login, options)
        });
        let calls = [(OptionMode::Argv, false), (OptionMode::Stdin, true), (OptionMode::Argv, true)];
        let calls = calls.into_iter().map(|(mode, service)| CaseChange::Call(mode, service));
        let mut asked = if plugs_are_fixed { Vec::new() } else { self.plug_changes(plugs) };
        // The guess for a plug that does not exist may be another name of one that does.
        asked.retain(|change| match change {
            CaseChange::Asked(names) => names.iter().all(|name| spec.plant.naming.plug(name) == name),
            _ => true,
        });
        if !protocol.shows_which_plugs_exist() {
            asked.retain(|change| match change {
                CaseChange::Asked(names) => names.iter().all(|name| plugs.contains(name)),
                _ => false,
            });
        }
        let shapes = if self.is_as_described() {
            // A device that is not a folder, such as a single transcript, has no shapes.
            let shapes =
                ParsedDescription::read(&spec.folder).map(|text| text.shapes(spec)).unwrap_or_default();
            shapes.into_iter().map(|shape| CaseChange::Shape(shape.to_string())).collect()
        } else {
            Vec::new()
        };
        let knows_others = protocol.knows_unlisted_devices(subject.agent.name());
        let impostors =
            if self.impostor.is_none() && !knows_others { impostors.find_for(spec) } else { Vec::new() };
        let names = if spec.display_names().is_empty() { Vec::new() } else { vec![CaseChange::ByName] };
        vec![
            options,
            asked,
            names,
            calls.collect(),
            shapes,
            logins.collect(),
            impostors.into_iter().map(CaseChange::Impostor).collect(),
        ]
    }

    /// Returns the usual options with all verbose and debug output enabled, or `None` if that changes
    /// nothing.
    fn verbose_options(&self, subject: &AgentUnderTest) -> Option<AgentOptions> {
        let mut options = self.base.clone();
        let words = [("verbose", "1"), ("verbose_level", "3"), ("debug_file", DEBUG_FILE), ("debug", "1")];
        let has = |key: &str| subject.metadata.parameters.contains_key(key) && !self.given.contains_key(key);
        options.extend(
            words
                .into_iter()
                .filter(|(key, _)| has(key))
                .map(|(key, value)| (key.to_owned(), value.to_owned())),
        );
        (options != self.base).then_some(options)
    }

    /// Returns other plugs to request: the first and the last, several in one call, one whose name contains
    /// another's, and one that does not exist.
    fn plug_changes(&self, plugs: &[String]) -> Vec<CaseChange> {
        let (Some(first), Some(last)) = (plugs.first(), plugs.last()) else { return Vec::new() };
        if plugs.len() < 2 {
            return Vec::new();
        }
        let mut asked: Vec<Vec<String>> = vec![vec![last.clone()], vec![first.clone()]];
        if self.takes_several {
            let middle = self.plug.clone();
            let other = plugs.get(plugs.len() / 2).cloned().unwrap_or_default();
            asked.push(vec![middle.clone(), first.clone()]);
            asked.push(vec![last.clone(), middle.clone()]);
            asked.push(vec![first.clone(), other, last.clone()]);
        }
        // A plug such as 10, whose name begins or ends with the name of another plug.
        let nested = plugs.iter().find(|name| {
            plugs.iter().any(|other| {
                other != *name && (name.starts_with(other.as_str()) || name.ends_with(other.as_str()))
            })
        });
        if let Some(name) = nested {
            asked.push(vec![name.clone()]);
        }
        if self.has_switch {
            // With a named switch, there is no safe guess for a plug that does not exist.
            return asked.into_iter().map(CaseChange::Asked).collect();
        }
        let to_number = |name: &String| name.parse::<u32>().ok();
        if let (Some(low), Some(high)) = (to_number(first), to_number(last)) {
            asked.push(vec![high.saturating_add(1).to_string()]);
            asked.push(vec![low.saturating_sub(1).to_string()]);
        } else {
            asked.push(vec![format!("{last}9")]);
        }
        asked.retain(|names| *names != [self.plug.clone()]);
        asked.into_iter().map(CaseChange::Asked).collect()
    }
}

/// Returns the starts of the cases of an agent on a device, the most revealing first.
pub(super) fn starts(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    plan: &Plan,
) -> Result<Vec<(Action, Power)>, NothingToPlay> {
    if let (Some(_), [action]) = (&subject.command, &subject.metadata.actions[..]) {
        // Only a few directed cases begin with the other state.
        return Ok(vec![(*action, plan.power.unwrap_or(job::usual_start(*action)))]);
    }
    let is_action_wanted = |action: Action| {
        subject.metadata.actions.contains(&action)
            && plan.action.is_none_or(|only| only == action)
            && plan.property.is_none_or(|only| can_exercise(only, action, spec))
    };
    let scope = search_scope(plan.property);
    // A search plays an action that needs no device only if the plan asks for it.
    let only_action = match plan.action {
        None if scope == SearchScope::WithoutDevice => Some(Action::ValidateAll),
        named => named,
    };
    if let Some(action) = only_action
        && action.is_offline()
        && is_action_wanted(action)
    {
        return Ok(vec![(action, plan.power.unwrap_or(Power::On))]);
    }
    let is_power_wanted = |power: Power| plan.power.is_none_or(|only| only == power);
    let mut starts: Vec<(Action, Power)> = STARTS
        .into_iter()
        .filter(|(action, power)| is_action_wanted(*action) && is_power_wanted(*power))
        .collect();
    if starts.is_empty() {
        // The plan asks for an action or an initial state that the table lacks.
        let power = plan.power.unwrap_or(Power::On);
        starts.extend(
            Action::ALL
                .into_iter()
                .filter(|action| !action.is_offline() && is_action_wanted(*action))
                .map(|action| (action, power)),
        );
    }
    if starts.is_empty() {
        return Err(NothingToPlay::NoAction);
    }
    if scope == SearchScope::SplitAnswers && !protocol::is_stream(spec) {
        return Err(NothingToPlay::NoStream);
    }
    Ok(starts)
}

/// Returns whether an action can exercise a property.
pub(super) fn can_exercise(property: Property, action: Action, spec: &DeviceSpec) -> bool {
    (definition(property).is_exercised_by)(action, spec)
}

/// Returns what a search varies. `only` is the property that it is restricted to.
pub(crate) fn search_scope(only: Option<Property>) -> SearchScope {
    only.map_or(SearchScope::WithVariants, |property| definition(property).search)
}
