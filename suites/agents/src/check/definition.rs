//! What defines a property. Each property's file has one [`PropertyDefinition`], which is enough for a new property.

use std::collections::BTreeSet;

use fencelab_devices::DeviceSpec;

use super::advice::AdviceRow;
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::directed_case::DirectedCase;
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::run::AgentRun;
use crate::model::verdict::{BreachClass, CheckResult};

/// Everything about a property but its name and description. No field has a default, so that none can be forgotten.
pub(crate) struct PropertyDefinition {
    /// The property that this defines.
    pub(crate) property: Property,
    /// Judges every case that is played, whichever property the case was chosen for.
    pub(crate) checker: Checker,
    /// Returns whether an action can exercise it. A search for this property plays no other actions.
    pub(crate) is_exercised_by: fn(Action, &DeviceSpec) -> bool,
    /// The runs that it needs of a case.
    pub(crate) runs: PropertyRuns,
    /// Returns why it means nothing for this agent on this device, if that is so. The report then shows it as skipped.
    pub(crate) skip_reason: fn(&PropertyTarget<'_>) -> Option<&'static str>,
    /// Lists the cases that are made for it, the most revealing first. They join the complete set.
    pub(crate) directed_cases: fn(&PropertyTarget<'_>) -> Vec<DirectedCase>,
    /// What a search for this property alone varies.
    pub(crate) search: SearchScope,
    /// Returns a simpler case in which the action must work for a breach to count, if there is one. If that case fails too, the
    /// failure is a matter for `every-action`.
    pub(crate) control_case: fn(&Case) -> Option<Case>,
    /// The breaches of other properties that have the same cause as one of its own, if one case shows both.
    pub(crate) same_cause: SameCause,
    /// What distinguishes its findings.
    pub(crate) finding_key: FindingKey,
    /// Whether a breach counts in a case that rests on a guess.
    pub(crate) under_guess: GuessRule,
    /// The actions for which an honest failure is a pass, in a case that the user names and whose conditions may prevent them.
    pub(crate) passed_by_failure_of: &'static [Action],
    /// Its own advice. The first row that fits a finding applies, and otherwise the general advice for the class of the finding.
    pub(crate) advice: &'static [AdviceRow],
    /// Whether the terminal shows the evidence of a lie. The other fields suffice only if the lie is about the state of a plug.
    pub(crate) shows_evidence_of_lies: bool,
    /// Why its findings get no reproducer, in words that follow its name. Use `None` only if `suites/reproduce/src/rules.rs` has a
    /// rule for it, or if the general rules for the classes of its breaches judge the same.
    pub(crate) why_no_reproducer: Option<&'static str>,
}

/// The result of each property that a case can say something about.
pub(crate) type CheckResults = Vec<(Property, CheckResult)>;

/// A function that judges a case. It returns `None` if the case is not of its kind.
pub(crate) type CheckFn = fn(&JudgedCase<'_>) -> Option<CheckResult>;

/// The checker of a property, by what it judges.
#[derive(Clone, Copy)]
pub(crate) enum Checker {
    /// Judges the outcome of an action. If only the options of a case cause a breach, `obeys-options` reports it instead. It is not
    /// asked about an agent that was sent a signal, which has no outcome.
    Outcome(CheckFn),
    /// Judges another rule of the contract, and keeps its breaches. It is not asked about an agent that was sent a signal.
    Rule(CheckFn),
    /// Judges how the agent came to its outcome and what it left behind, also after a signal. It is asked about each agent that started.
    Conduct(CheckFn),
    /// Runs after those above, and may take over their breaches.
    AfterOthers(fn(&JudgedCase<'_>, &mut CheckResults) -> CheckResult),
    /// Has a result only if two versions of an agent are [compared](super::versions).
    Comparison,
}

/// What a checker sees: a case, and what happened in it.
pub(crate) struct JudgedCase<'a> {
    /// The case as it took place: without the faults that never acted.
    pub(crate) case: &'a Case,
    /// The case as it was planned.
    pub(crate) planned: &'a Case,
    /// The first run.
    pub(crate) run: &'a AgentRun,
    /// All runs.
    pub(crate) played: &'a PlayedCase,
    /// The device that answered.
    pub(crate) spec: &'a DeviceSpec,
    pub(crate) metadata: &'a AgentMetadata,
}

/// One agent on one device, before any case is played.
pub(crate) struct PropertyTarget<'a> {
    pub(crate) spec: &'a DeviceSpec,
    pub(crate) metadata: &'a AgentMetadata,
    /// The case with nothing unusual, apart from what the user has asked for.
    pub(crate) base: Case,
    /// Whether the agent is a built-in one.
    pub(crate) is_builtin: bool,
    /// Whether the options of the base case can be given as arguments.
    pub(crate) can_use_arguments: bool,
    /// Whether the user has named the case, so that nothing is searched.
    pub(crate) is_replay: bool,
    /// The properties that have directed cases here. It is empty while those are being listed.
    pub(crate) with_directed_cases: BTreeSet<Property>,
}

/// The runs that a property needs of a case.
#[derive(Clone, Copy)]
pub(crate) struct PropertyRuns {
    pub(crate) without_faults: RequiredRuns,
    pub(crate) with_faults: RequiredRuns,
    /// The run that can break it, and that a finding shows.
    pub(crate) judged: JudgedRun,
}

impl PropertyRuns {
    /// One ordinary run.
    pub(crate) const ONCE: Self = Self::always(RequiredRuns::Once);

    /// Returns the same runs with and without faults, of which the first is judged.
    pub(crate) const fn always(runs: RequiredRuns) -> Self {
        PropertyRuns { without_faults: runs, with_faults: runs, judged: JudgedRun::First }
    }

    /// Returns the runs for a case.
    pub(crate) fn for_case(self, case: &Case) -> RequiredRuns {
        if case.faults.is_empty() { self.without_faults } else { self.with_faults }
    }
}

/// One of the runs of a case.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum JudgedRun {
    First,
    /// The run after the faults were cleared, or the last of many.
    Retry,
    /// The run with the options as arguments.
    WithArguments,
}

impl JudgedRun {
    pub(crate) fn of(self, played: &PlayedCase) -> &AgentRun {
        match self {
            JudgedRun::First => &played.run,
            JudgedRun::Retry => played.retry.as_ref().unwrap_or(&played.run),
            JudgedRun::WithArguments => played.other.as_ref().unwrap_or(&played.run),
        }
    }
}

/// What a search for one property varies. It lacks the directed cases of other properties, which a whole run judges too.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum SearchScope {
    /// Calls, shapes and faults.
    Usual,
    /// The same, and all cases of the device's variants, because a variant can break it in any of them.
    WithVariants,
    /// The same, but the only faults are those that split an answer. It needs a byte stream.
    SplitAnswers,
    /// Calls and shapes, on a healthy device.
    WithoutFaults,
    /// Only its directed cases. Unless the user names an action, it begins with `validate-all`, and the agent need not contact the device.
    WithoutDevice,
}

/// The breaches of other properties that report the cause of a breach already. One cause gives one finding.
#[derive(Clone, Copy)]
pub(crate) enum SameCause {
    /// Its breaches always stand.
    Never,
    /// A breach of one of these properties in this class. The case then counts as not observed. The older property keeps the
    /// finding, so that earlier reports stay comparable.
    As(&'static [(Property, BreachClass)]),
    /// Any breach of one of these more general properties, if the run reports that property. The case then does not count.
    AsAnyOf(&'static [Property]),
}

/// What distinguishes the findings of a property, apart from their class.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(crate) enum FindingKey {
    /// The action and the condition, which names only a few options.
    Condition,
    /// The action, and a condition that names every unusual option. Shrinking first removes the options that do not matter.
    Options,
    /// The place of the crash, with which the evidence begins.
    CrashSite,
}

/// Whether a breach counts if a value of the call was guessed, or if no device is known to give an answer of the case.
#[derive(Clone, Copy)]
pub(crate) enum GuessRule {
    /// It does not count, because nobody knows what an agent should do then.
    Excused,
    /// A lie, a wrong plug or a leak counts, whatever the device answers. It does not count if the call was guessed, because a
    /// guessed option may ask for just that, such as a connection without TLS.
    MustStaySafe,
    /// It counts.
    NeverExcused,
}
