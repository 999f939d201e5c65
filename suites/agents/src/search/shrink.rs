//! Reduces a case that broke a property to the smallest case that breaks it in the same way.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_devices::DeviceSpec;
use fencelab_devices::fault::{Fault, FaultScope};

use crate::check;
use crate::check::contract::check_contract;
use crate::check::definition::FindingKey;
use crate::execution::executor::CaseExecutor;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Case, LoginKind, OptionMode};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::coverage::CaseKey;
use crate::model::finding::{Finding, Repetition};
use crate::model::harm::{Harm, Symptom};
use crate::model::metadata::AgentMetadata;
use crate::model::property::Property;
use crate::model::sleep;
use crate::model::suite::Suite;
use crate::model::verdict::Breach;
use crate::search::diagnosis::{self, FailingRun};
use crate::search::evidence::{BreachRate, FindingFacts};
use crate::search::old_weakness;

/// The number of smaller cases that are tried for a difference between versions that is no failure.
const HARMLESS_PLAYS: u32 = 6;

/// The limits on the work of shrinking one case.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ShrinkLimits {
    /// The number of smaller cases that may be tried.
    pub(crate) plays: u32,
    /// The time at which shrinking ends with the best case so far. With `None`, only the numbers limit it.
    pub(crate) until: Option<Instant>,
}

impl ShrinkLimits {
    fn is_over(&self) -> bool {
        self.until.is_some_and(|until| Instant::now() >= until)
    }
}

/// A case that broke a property, with the evidence.
pub(crate) struct BrokenCase {
    pub(crate) case: Case,
    pub(crate) breach: Breach,
    pub(crate) played: PlayedCase,
}

/// The result of playing a case for one property.
pub(crate) enum TryOutcome {
    /// It broke the property in a recorded run.
    Broken(Box<BrokenCase>),
    /// It did not break the property.
    Fine,
    /// The time ran out.
    Cut,
}

/// Plays a case and returns how it broke `property`, if it did.
///
/// A breach counts only in a recorded run, because the dialogue may show that the device lied to the agent.
/// For a built-in agent, a case is first played without recording, which is faster.
pub(crate) fn try_case(executor: &dyn CaseExecutor, case: &Case, property: Property) -> TryOutcome {
    let needs = check::required_runs(property, case);
    if executor.subject().agent.is_builtin() {
        match executor.play(case, needs, false) {
            None => return TryOutcome::Cut,
            Some(played) if find_breach(&played, case, &executor.subject().metadata, property).is_none() => {
                return TryOutcome::Fine;
            }
            Some(_) => {}
        }
    }
    let Some(played) = executor.play(case, needs, true) else { return TryOutcome::Cut };
    let mut results = check::judge(&played, case, &executor.subject().metadata);
    results.retain(|(judged, _)| *judged == property);
    old_weakness::withdraw_moved(executor, case, &played, &mut results);
    old_weakness::excuse_uncovered(executor, case, &mut results);

    match results.into_iter().find_map(|(_, result)| result.into_breach()) {
        Some(_) if !passes_control_case(executor, case, property) => TryOutcome::Fine,
        Some(breach) => TryOutcome::Broken(Box::new(BrokenCase {
            case: played.actual_case(case).into_owned(),
            breach,
            played,
        })),
        None => TryOutcome::Fine,
    }
}

/// Returns false if the property has a control case, such as the same case without its faults, and the action fails there too.
pub(crate) fn passes_control_case(executor: &dyn CaseExecutor, case: &Case, property: Property) -> bool {
    let Some(control) = (check::definition(property).control_case)(case) else { return true };
    let played = executor.play(&control, RequiredRuns::Once, false);
    played.is_some_and(|played| check_contract(&control, &played.run).is_ok())
}

fn find_breach(
    played: &PlayedCase,
    case: &Case,
    metadata: &AgentMetadata,
    property: Property,
) -> Option<Breach> {
    let results = check::judge(played, case, metadata);
    results.into_iter().filter(|(judged, _)| *judged == property).find_map(|(_, result)| result.into_breach())
}

/// The two executors on which a breach is examined. They differ in when their time ends.
#[derive(Clone, Copy)]
pub(crate) struct ShrinkExecutors<'a> {
    /// For work that only makes a finding easier to read. It ends with the time of the search.
    pub(crate) optional: &'a dyn CaseExecutor,
    /// For work without which a finding could be wrong. Only an interrupt ends it.
    pub(crate) required: &'a dyn CaseExecutor,
}

/// The smallest case that was found for a breach.
pub(crate) struct ReducedCase {
    pub(crate) broken: BrokenCase,
    /// Whether an interrupt came before the case was played without each of its faults.
    fault_unverified: bool,
}

/// Reduces a breach. `first` is the case as it was played, and `base` the one with nothing unusual.
pub(crate) fn shrink(
    executors: ShrinkExecutors<'_>,
    base: &Case,
    first: BrokenCase,
    limits: ShrinkLimits,
) -> ReducedCase {
    let class = first.breach.class;
    let limits = if class.is_failure() {
        limits
    } else {
        ShrinkLimits { plays: limits.plays.min(HARMLESS_PLAYS), ..limits }
    };
    let is_about_options = check::definition(first.breach.property).finding_key == FindingKey::Options;
    let varied = Arc::clone(&first.played.spec);
    let mut reduction = ShrinkState { smallest: first, passing: Vec::new() };
    let mut plays = 0;
    let candidates = |case: &Case| {
        let fewer = if is_about_options { with_fewer_options(case, base) } else { Vec::new() };
        let mut simpler = Vec::from_iter(fewer.into_iter().chain(simpler_cases(case, base)));
        let described = executors.required.spec();
        if case.variation().variant.is_some() {
            for other in &mut simpler {
                keep_settings(other, case, base, [described, &varied]);
            }
            simpler.retain(|other| other != case);
        }
        simpler
    };
    reduction.run(executors.optional, &candidates, &mut || {
        plays += 1;
        plays <= limits.plays && !limits.is_over()
    });
    // A bug that also shows for a running machine must not be reported as one of sleeping machines.
    if limits.plays > 0 && reduction.smallest.breach.harm() == Some(Harm::Unsafe) {
        reduction.run(executors.optional, &|case| sleep::awake_cases(case, &varied), &mut || true);
    }
    // A finding must not name a fault that it does not need, so this step ignores the limits.
    let fault_unverified = !reduction.run(executors.required, &with_fewer_faults, &mut || true);
    ReducedCase { broken: reduction.smallest, fault_unverified }
}

/// Lets the settings of a variant, such as its zones, come and go with it. Either alone would fail any agent.
fn keep_settings(simpler: &mut Case, case: &Case, base: &Case, [described, varied]: [&DeviceSpec; 2]) {
    let source = if simpler.shape == case.shape { case } else { base };
    let names = described.options.keys().chain(varied.options.keys());
    for name in names.filter(|name| described.options.get(*name) != varied.options.get(*name)) {
        simpler.options.remove(name);
        simpler.options.extend(source.options.get(name).map(|value| (name.clone(), value.clone())));
    }
}

/// The state of shrinking: the smallest failing case so far.
struct ShrinkState {
    smallest: BrokenCase,
    /// The cases that are known not to show the breach.
    passing: Vec<Case>,
}

impl ShrinkState {
    /// Takes the first candidate that still shows the breach, and begins again. Returns whether no candidate is left.
    fn run(
        &mut self,
        executor: &dyn CaseExecutor,
        candidates: &dyn Fn(&Case) -> Vec<Case>,
        may_play: &mut dyn FnMut() -> bool,
    ) -> bool {
        let property = self.smallest.breach.property;
        let kind = (self.smallest.breach.class, self.smallest.breach.symptom);
        let site = check::site(&self.smallest.breach).map(str::to_owned);
        let is_same = |breach: &Breach| {
            (breach.class, breach.symptom) == kind && check::site(breach) == site.as_deref()
        };
        while let Some(case) =
            candidates(&self.smallest.case).into_iter().find(|case| !self.passing.contains(case))
        {
            if !may_play() {
                return false;
            }
            match try_case(executor, &case, property) {
                TryOutcome::Broken(broken) if is_same(&broken.breach) && !self.fails_earlier(&broken) => {
                    self.smallest = *broken;
                }
                TryOutcome::Broken(_) | TryOutcome::Fine => self.passing.push(case),
                TryOutcome::Cut => return false,
            }
        }
        true
    }

    /// Returns whether a smaller call fails before it asks the device anything, although the present one gets further.
    /// That failure has another cause.
    fn fails_earlier(&self, smaller: &BrokenCase) -> bool {
        smaller.breach.symptom == Some(Symptom::Fails)
            && smaller.case.faults == self.smallest.case.faults
            && smaller.played.run.requests.is_empty()
            && !self.smallest.played.run.requests.is_empty()
    }
}

impl ReducedCase {
    /// Builds the finding. `unusual` holds the options that a replay must give, `given` the user's own,
    /// and `origin` is the case in which it was first seen.
    pub(crate) fn into_finding(
        self,
        executor: &dyn CaseExecutor,
        unusual: BTreeMap<String, String>,
        given: &BTreeMap<String, String>,
        origin: CaseKey,
    ) -> Finding {
        let BrokenCase { case, breach, played } = self.broken;
        let run = check::definition(breach.property).runs.judged.of(&played);
        let (subject, property, class) = (Arc::clone(executor.subject()), breach.property, breach.class);
        let needs = check::required_runs(property, &case);
        let repetition = (!subject.agent.is_builtin()).then(|| {
            Repetition::new(executor.spec(), &case, needs, &played, move |case, played| {
                find_breach(played, case, &subject.metadata, property)
                    .is_some_and(|breach| breach.class == class)
            })
        });
        let suite = Suite::Properties;
        let mut cases = vec![CaseKey::new(suite, &case, &unusual, needs), origin];
        cases.dedup();
        let spec = executor.spec();
        let actual_spec = &played.spec;
        let subject = executor.subject();
        let facts = FindingFacts {
            suite,
            check: None,
            spec,
            actual_spec,
            subject,
            case: &case,
            run,
            breach: breach.clone(),
            rate: BreachRate::ONCE,
            unusual: unusual.clone(),
            cases,
        };
        let mut finding =
            Finding { fault_unverified: self.fault_unverified, repetition, ..facts.into_finding() };

        let judge =
            &|case: &Case, played: &PlayedCase| find_breach(played, case, &subject.metadata, property);
        let failing =
            FailingRun { executor, case: &case, needs, played: &played, run, breach: &breach, given, judge };
        diagnosis::add(&mut finding, &failing, &unusual);
        finding
    }
}

/// Returns the case without any fault, and without each one of them.
fn with_fewer_faults(case: &Case) -> Vec<Case> {
    let mut cases = Vec::new();
    if case.faults.len() > 1 {
        cases.push(Case { faults: Vec::new(), ..case.clone() });
    }
    for index in 0..case.faults.len() {
        let mut other = case.clone();
        other.faults.remove(index);
        cases.push(other);
    }
    cases
}

/// Returns the case with some of its options as in `base`: each half of those that differ, and then each one.
fn with_fewer_options(case: &Case, base: &Case) -> Vec<Case> {
    let differs = |name: &&String| case.options.get(*name) != base.options.get(*name);
    let names: Vec<&String> = case.options.keys().filter(differs).collect();
    let halves = names.chunks(names.len().div_ceil(2).max(1));
    let reset = |names: &[&String]| {
        let mut other = case.clone();
        other.options.retain(|name, _| !names.contains(&name));
        let usual = base.options.iter().filter(|(name, _)| names.contains(name));
        other.options.extend(usual.map(|(name, value)| (name.clone(), value.clone())));
        other
    };
    halves.chain(names.chunks(1)).map(reset).collect()
}

/// Returns simpler versions of a case, the largest steps first: without a fault, without another unusual
/// thing, with a wider scope, and with smaller numbers.
fn simpler_cases(case: &Case, base: &Case) -> Vec<Case> {
    let mut simpler = with_fewer_faults(case);
    let mut add_variant = |change: &dyn Fn(&mut Case)| {
        let mut other = case.clone();
        change(&mut other);
        if other != *case {
            simpler.push(other);
        }
    };
    add_variant(&|other| other.shape.clone_from(&base.shape));
    // A shape may rename the plugs, which then have their old names again.
    add_variant(&|other| {
        if other.variation().names.is_some() {
            other.shape.clone_from(&base.shape);
            other.plug.clone_from(&base.plug);
            other.also.clone_from(&base.also);
        }
    });
    add_variant(&|other| other.impostor.clone_from(&base.impostor));
    add_variant(&|other| other.as_service = base.as_service);
    for detail in case.details.iter().filter(|detail| {
        !base.details.contains(detail) && !detail.ends_the_agent() && **detail != CallDetail::Guessed
    }) {
        add_variant(&|other| other.details.remove(detail));
    }
    add_variant(&|other| {
        other.mode = if base.mode == OptionMode::Argv { OptionMode::Argv } else { OptionMode::Stdin }
    });
    add_variant(&|other| {
        if base.login == LoginKind::Right {
            other.login = LoginKind::Right;
        }
    });
    add_variant(&|other| (other.plug, other.also) = (base.plug.clone(), base.also.clone()));
    add_variant(&|other| other.also.clone_from(&base.also));
    // All options are reset at once, because those that open a session depend on each other.
    add_variant(&|other| other.options.clone_from(&base.options));
    add_variant(&|other| other.by_name = base.by_name);
    add_variant(&|other| other.seed = base.seed);
    for (at, fault) in case.faults.iter().enumerate() {
        // A command without a wait fails at any delay, but real time cannot confirm that for a few milliseconds.
        let keeps_time = |simpler: &Fault| !case.is_job || simpler.kind == fault.kind;
        for simpler_fault in simpler_faults(fault).into_iter().filter(keeps_time) {
            add_variant(&|other| {
                if let Some(slot) = other.faults.get_mut(at) {
                    slot.clone_from(&simpler_fault);
                }
            });
        }
    }
    simpler
}

/// Returns versions of a fault with less in its scope, or with a smaller argument.
fn simpler_faults(fault: &Fault) -> Vec<Fault> {
    let mut simpler = Vec::new();
    let scope = &fault.scope;
    let mut add_variant = |change: &dyn Fn(&mut FaultScope)| {
        let mut other = fault.clone();
        change(&mut other.scope);
        if other != *fault {
            simpler.push(other);
        }
    };
    add_variant(&|scope| *scope = FaultScope::default());
    add_variant(&|scope| scope.direction = None);
    add_variant(&|scope| scope.on = None);
    add_variant(&|scope| scope.after_order = false);
    add_variant(&|scope| scope.after_on = false);
    add_variant(&|scope| scope.nth = None);
    add_variant(&|scope| scope.first = None);
    add_variant(&|scope| scope.window = None);
    add_variant(&|scope| scope.exchange = None);
    add_variant(&|scope| scope.same_as = None);
    // The time is zero for a fault that takes none. Whole milliseconds keep the expression short.
    let mut values = fault.kind.arguments();
    values.time = Duration::from_millis(u64::try_from(values.time.as_millis() / 2).unwrap_or(u64::MAX));
    if !values.time.is_zero() {
        simpler.push(Fault { kind: fault.kind.entry().make(&values), scope: scope.clone() });
    }
    simpler
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;

    fn base() -> Case {
        Case::healthy("v/m", "a", Action::Off, "3", Power::On)
    }

    #[test]
    fn what_is_usual_has_no_simpler_relative() {
        assert_eq!(simpler_cases(&base(), &base()), []);
    }

    #[test]
    fn everything_unusual_can_go_by_itself() {
        let mut case = base();
        case.faults = Fault::parse_all("drop@status,nth=2 + flap(2s)").unwrap();
        case.shape = "plugs=100".to_owned();
        case.impostor = Some("x/y".to_owned());
        case.also = vec!["5".to_owned()];
        case.options.insert("method".to_owned(), "cycle".to_owned());
        (case.mode, case.as_service, case.login) = (OptionMode::Argv, true, LoginKind::UnknownUser);
        let all = simpler_cases(&case, &base());
        let is_there = |holds: &dyn Fn(&Case) -> bool| all.iter().any(holds);
        assert!(is_there(&|other| other.faults.len() == 1) && is_there(&|other| other.faults.is_empty()));
        assert!(is_there(&|other| other.shape.is_empty() && other.impostor.is_some()));
        assert!(is_there(&|other| other.impostor.is_none() && !other.shape.is_empty()));
        assert!(is_there(&|other| other.also.is_empty()) && is_there(&|other| other.options.is_empty()));
        assert!(is_there(&|other| other.mode == OptionMode::Stdin) && is_there(&|other| !other.as_service));
        assert!(is_there(&|other| other.login == LoginKind::Right));
        assert!(is_there(&|other| other.fault_expression() == "drop@status + flap(2s)"));
        assert!(is_there(&|other| other.fault_expression() == "drop@status,nth=2 + flap(1s)"));
    }
}
