//! Turns the checkouts that the user has named into the agents of a plan.
//!
//! A checkout is a source tree of agents, or one agent that is tested together with its library or its history.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::scratch::ScratchFolder;
use fencelab_devices::DeviceSpec;
use fencelab_exec::checkout::{Checkout, CheckoutError};
use fencelab_suites::static_checks::StaticChecks;
use fencelab_suites::{
    AgentChoice, AgentVariables, GraveTrouble, OmittedAgents, Report, UnreachedLine, UntestedPart,
};

use super::args::SearchArgs;

const NO_DEVICE: &str = "no device";
const NO_NAMED_DEVICE: &str = "not listed by the named devices";
const NOT_BUILT: &str = "written in C and not built from these sources";
const REMOVED: &str = "removed by the change";

/// A checkout, with the names of its agents that are tested.
pub(crate) struct ChosenCheckout {
    pub(crate) checkout: Checkout,
    pub(crate) names: Vec<String>,
    /// Whether the user has named these agents one by one.
    pub(super) is_named: bool,
    /// The names of those that are left out because no device lists them, or because they are not built.
    pub(super) left_out: Vec<String>,
}

/// The checkouts of a run. Their agents work only as long as this value exists.
#[derive(Default)]
pub(crate) struct RunCheckouts {
    pub(crate) chosen: Vec<ChosenCheckout>,
    omitted: Vec<OmittedAgents>,
    /// Why it is no error that no agent is left.
    pub(super) nothing_to_test: Option<String>,
    /// What keeps the run from passing, whatever its cases show.
    pub(super) troubles: Vec<UntestedPart>,
    /// The agents that only the earlier version has.
    pub(super) removed: Vec<GraveTrouble>,
    /// The changed lines of the agents that are left out.
    pub(super) unreached: Vec<UnreachedLine>,
    /// The changed lines of each other agent, by its name. They stay unreached if this machine cannot test it.
    pub(super) changes: BTreeMap<String, Vec<UnreachedLine>>,
    /// The changed agents, for the checks that need no device.
    pub(super) static_checks: StaticChecks,
    /// The earlier versions that the agents are compared with.
    pub(super) earlier: Vec<Checkout>,
    /// The temporary folder of the run, which holds the prepared agents.
    pub(super) scratch: Option<ScratchFolder>,
}

impl RunCheckouts {
    /// Takes the checkouts out of `choices`, together with the names that select agents of them.
    pub(super) fn take_from(choices: &mut Vec<AgentChoice>, search: &SearchArgs) -> Result<Self, VerbError> {
        let environment = search.given.environment();
        let is_taken = |choice: &mut AgentChoice| match choice {
            AgentChoice::Path(path) => search.needs_history() || is_checkout(path, &environment),
            _ => false,
        };
        let paths: Vec<AgentChoice> = choices.extract_if(.., is_taken).collect();
        let mut all =
            RunCheckouts { scratch: (!paths.is_empty()).then(ScratchFolder::start), ..Self::default() };
        for choice in paths {
            let AgentChoice::Path(path) = choice else { continue };
            let checkout = Checkout::open(&path, &environment).map_err(checkout_failure)?;
            all.chosen.push(ChosenCheckout {
                names: checkout.names(),
                is_named: checkout.is_one_agent(),
                left_out: Vec::new(),
                checkout,
            });
        }
        all.narrow_to_names(choices)?;
        if search.needs_history() && (all.chosen.is_empty() || !choices.is_empty()) {
            let words = "--changed and --against need the path of a checkout or of an agent, for example: fencelab test . --against REV";
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        Ok(all)
    }

    /// Makes names beside a folder, as in `TREE fence_apc`, select agents of that folder.
    fn narrow_to_names(&mut self, choices: &mut Vec<AgentChoice>) -> Result<(), VerbError> {
        let mut folders: Vec<&mut ChosenCheckout> =
            self.chosen.iter_mut().filter(|chosen| !chosen.is_named).collect();
        let Some(first) = folders.first() else { return Ok(()) };
        let mut names = Vec::new();
        for choice in choices.extract_if(.., |choice| matches!(choice, AgentChoice::Named(_))) {
            let AgentChoice::Named(name) = choice else { continue };
            if !folders.iter().any(|folder| folder.names.contains(&name)) {
                let checkout = first.checkout.label().to_owned();
                return Err(checkout_failure(CheckoutError::NoSuchAgent { checkout, name }));
            }
            names.push(name);
        }
        if names.is_empty() {
            return Ok(());
        }
        for folder in &mut folders {
            folder.names.retain(|name| names.contains(name));
            folder.is_named = true;
        }
        Ok(())
    }

    /// Prepares the agents that can be tested on these devices, and notes the others as left out. Afterwards, the
    /// `names` of each checkout are only the prepared agents.
    ///
    /// `has_named_devices` says whether the user has named the devices.
    pub(super) fn prepare(
        &mut self,
        devices: &[Arc<DeviceSpec>],
        has_named_devices: bool,
        search: &SearchArgs,
    ) -> Result<Vec<AgentChoice>, VerbError> {
        let listed: BTreeSet<&String> = devices.iter().flat_map(|spec| &spec.agents).collect();
        let changed = search.changed.as_deref();
        let mut choices = Vec::new();
        let no_device = if has_named_devices { NO_NAMED_DEVICE } else { NO_DEVICE };
        let mut without_device = BTreeSet::new();
        let mut not_built = BTreeSet::new();
        let mut removed: BTreeSet<String> = BTreeSet::new();
        let mut is_any_touched = false;
        for ChosenCheckout { checkout, names, is_named, left_out } in &mut self.chosen {
            // With `--changed`, only the agents that the change touches are kept.
            if let Some(revision) = changed {
                let touched = checkout.touched_since(revision).map_err(checkout_failure)?;
                names.retain(|name| touched.changed.contains(name));
                if !*is_named {
                    removed.extend(touched.removed);
                }
                is_any_touched |= !names.is_empty() || !removed.is_empty();
            }
            // A named agent is tested on all named devices, whether or not they list it.
            let is_everywhere = *is_named && has_named_devices;
            for name in std::mem::take(names) {
                if !is_everywhere && !listed.contains(&name) {
                    // No device lists this agent. That is an error if the user has asked for it, but not with
                    // `--changed`.
                    if *is_named && changed.is_none() {
                        return Err(unlisted_agent(&name));
                    }
                    // With a few named devices, nearly all agents of a tree have none. Only those that changed matter.
                    if !has_named_devices || changed.is_some() {
                        left_out.push(name.clone());
                        without_device.insert(name);
                    }
                } else if !*is_named && checkout.needs_build(&name) {
                    // An agent that is not built is left out, unless the user has asked for it.
                    left_out.push(name.clone());
                    not_built.insert(name);
                } else {
                    let agent = checkout.agent(&name).map_err(checkout_failure)?;
                    choices.push(if is_everywhere {
                        AgentChoice::Exact(agent)
                    } else {
                        AgentChoice::Listed(agent)
                    });
                    names.push(name);
                }
            }
        }
        self.omit(no_device, without_device);
        self.omit(NOT_BUILT, not_built);
        self.omit(REMOVED, removed);
        // If no agent is left, that is an error, unless only a change was to be tested.
        if choices.is_empty() {
            let Some(revision) = changed.or(search.against.as_deref()) else {
                let words = "each of these agents is either not built or not listed by any device; name one agent and its \
                             device: FOLDER fence_NAME --device vendor/model (`fencelab list` shows the devices)";
                return Err(VerbError::new(ExitKind::Input, words));
            };
            let which = if is_any_touched || changed.is_none() { " that can be tested here" } else { "" };
            self.nothing_to_test = Some(format!("the change since {revision} touches no agent{which}"));
        }
        Ok(choices)
    }

    /// Notes that these agents are left out, and why.
    pub(super) fn omit(&mut self, reason: &str, agents: BTreeSet<String>) {
        if !agents.is_empty() {
            self.omitted
                .push(OmittedAgents { reason: reason.to_owned(), agents: agents.into_iter().collect() });
        }
    }

    /// Adds to a report what was left out of the checkouts.
    pub(crate) fn annotate(&self, report: &mut Report) {
        // The changed lines of each agent that the run has omitted count as not reached.
        let untested = report
            .omitted
            .iter()
            .flat_map(|omitted| &omitted.agents)
            .filter_map(|name| self.changes.get(name));
        // Of a library that another agent has loaded, the run knows what was reached.
        let is_untested = |line: &&UnreachedLine| report.sources.iter().all(|file| file.path != line.path);
        let lines = Vec::from_iter(untested.flatten().chain(&self.unreached).filter(is_untested).cloned());
        report.unreached.extend(lines);
        report.omitted.extend_from_slice(&self.omitted);
        self.troubles.iter().for_each(|trouble| report.add_trouble(trouble.clone()));
        report.unreached.sort();
        report.unreached.dedup();
        report.nothing_to_test = if self.troubles.is_empty() { self.nothing_to_test.clone() } else { None };
    }
}

/// Returns whether a path is tested as a checkout, and not as the program that it is.
pub(crate) fn is_checkout(path: &Path, environment: &AgentVariables) -> bool {
    // A user who gives a built agent a library has chosen both.
    let has_library =
        environment.arguments().any(|variable| variable.split('=').next() == Some("PYTHONPATH"));
    let is_built = path.is_file() && path.extension().is_none();
    !(is_built && has_library) && Checkout::is_needed_for(path)
}

/// Returns the error for a named agent that no device lists.
pub(super) fn unlisted_agent(name: &str) -> VerbError {
    let words = format!(
        "no device lists an agent `{name}`; name its device with --device vendor/model (`fencelab list` shows the \
         devices)"
    );
    VerbError::new(ExitKind::Input, words)
}

/// Returns the error for a checkout that cannot be used.
pub(crate) fn checkout_failure(error: CheckoutError) -> VerbError {
    VerbError::new(ExitKind::Input, error)
}
