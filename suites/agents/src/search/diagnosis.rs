//! Explains a failing run by experiments: which conditions it needs, whether the library is at fault, which
//! line decides it, and how to avoid it.

use super::defaults::{base_options, default_plug};
use super::{cause_line, library_bugs, workaround};
use crate::check::every_action::steady_message;
use crate::execution::executor::CaseExecutor;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Case, LoginKind, OptionMode, SWITCH};
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::cause_key::CauseKey;
use crate::model::condition::{self, Condition};
use crate::model::finding::Finding;
use crate::model::harm::{Harm, Symptom};
use crate::model::property::Property;
use crate::model::protocol::AgentOptions;
use crate::model::run::AgentRun;
use crate::model::verdict::Breach;

/// A run that has broken a check, with the means to play variations of its case.
#[derive(Clone, Copy)]
pub(crate) struct FailingRun<'a> {
    pub(crate) executor: &'a dyn CaseExecutor,
    pub(crate) case: &'a Case,
    pub(crate) needs: RequiredRuns,
    pub(crate) played: &'a PlayedCase,
    /// The run of `played` that was judged.
    pub(crate) run: &'a AgentRun,
    pub(crate) breach: &'a Breach,
    /// The options that the user gives the agent in every case. They are no condition.
    pub(crate) given: &'a AgentOptions,
    /// Returns the breach of the same check in another case.
    pub(crate) judge: &'a dyn Fn(&Case, &PlayedCase) -> Option<Breach>,
}

impl FailingRun<'_> {
    /// Plays a variation of the case. Real hardware gets no experiments, because they would move its power.
    pub(super) fn play(&self, case: &Case) -> Option<PlayedCase> {
        if self.run.target.witnessed.is_some() {
            return None;
        }
        self.executor.play(case, self.needs, true)
    }

    /// Plays a variation of the case, and returns its run if it does not break the check.
    pub(super) fn passing_run(&self, case: &Case) -> Option<AgentRun> {
        let played = self.play(case)?;
        // A run that never gets to the device breaks little, and proves nothing.
        let is_observed = played.run.made_contact || case.forced.is_some() || case.action.is_offline();
        (is_observed && (self.judge)(case, &played).is_none()).then_some(played.run)
    }

    /// Returns whether further runs take only milliseconds.
    pub(super) fn is_cheap(&self) -> bool {
        !matches!(self.played.clock, RunClock::Real(_))
    }

    /// Returns the case of the same action with nothing unusual.
    pub(super) fn plain_case(&self) -> Case {
        let (case, spec) = (self.case, self.executor.spec());
        let plug = default_plug(&spec.plant.plugs).map_or(&case.plug, |(name, _)| name);
        let mut plain = Case::healthy(&case.device, &case.agent, case.action, plug, case.power);
        plain.options = base_options(spec, self.executor.subject(), self.given);
        plain.seed = case.seed;
        if case.options.contains_key(SWITCH) {
            plain.set_switch_option();
        }
        plain
    }

    /// Returns a case without one of its conditions.
    pub(super) fn without(&self, case: &Case, condition: &Condition) -> Case {
        let plain = self.plain_case();
        let mut case = case.clone();
        match condition {
            Condition::SeveralPlugs => case.also.clear(),
            Condition::MissingPlug | Condition::OtherDevice | Condition::Shape(..) => {
                if case.plugs().any(|plug| self.executor.spec().plant.index(plug).is_none()) {
                    (case.plug, case.also) = (plain.plug, plain.also);
                }
                (case.shape, case.impostor) = (plain.shape, plain.impostor);
            }
            Condition::ByName => case.by_name = false,
            Condition::Login(_) => case.login = LoginKind::Right,
            Condition::Arguments => case.mode = OptionMode::Stdin,
            Condition::UnderPacemaker => case.as_service = false,
            Condition::Call(detail) => case.details.remove(detail),
            Condition::Option(name, _) => {
                case.options.remove(name);
                case.options.extend(plain.options.into_iter().filter(|(usual, _)| usual == name));
            }
            fault => case.faults.retain(|other| Condition::of_fault(other.kind.entry().condition) != *fault),
        }
        case
    }

    /// Returns whether another case goes wrong in the same way.
    fn shows_in(&self, case: &Case) -> bool {
        let Some(played) = self.play(case) else { return false };
        let Some(breach) = (self.judge)(case, &played) else { return false };

        // An agent can also fail because it now lacks an option that it needs.
        let needs_same_message = matches!(breach.symptom, Some(Symptom::Fails | Symptom::Crashes));
        breach.symptom == self.breach.symptom
            && played.run.requests.is_empty() == self.played.run.requests.is_empty()
            && (!needs_same_message || steady_message(&played.run) == steady_message(&self.played.run))
    }
}

/// Adds to a finding what experiments show about its cause. `unusual` holds the options of its replay.
pub(crate) fn add(finding: &mut Finding, failing: &FailingRun<'_>, unusual: &AgentOptions) {
    let mut all = condition::parts_for(failing.case, &failing.played.spec, true, unusual);
    all.retain(
        |it| !matches!(it, Condition::Option(name, _) if name == SWITCH || failing.given.contains_key(name)),
    );
    let is_comparison = failing.played.earlier.is_some();
    if finding.class.is_failure() && failing.is_cheap() && !is_comparison {
        finding.triggers = needed_conditions(failing, all.clone());
    }
    if finding.is_of(Property::Parity) && !finding.triggers.contains(&Condition::Arguments) {
        finding.triggers.push(Condition::Arguments);
    }

    locate(finding, failing, &all);
    if finding.class.is_failure()
        && !is_comparison
        && (failing.is_cheap() || finding.harm() == Some(Harm::Unsafe))
        && let Some(workaround) = workaround::find(failing, finding)
    {
        finding.workaround = Some(workaround.advice);
        finding.workaround_option = workaround.option;
        finding.workaround_fails_to_fence = workaround.fails_to_fence;
    }
}

/// Adds the line of a finding and the key of its cause.
fn locate(finding: &mut Finding, failing: &FailingRun<'_>, conditions: &[Condition]) {
    // What a comparison finds is new, whatever is known about the library.
    if failing.played.earlier.is_none()
        && let Some((bug, place)) = library_bugs::prove(failing, conditions)
    {
        finding.place = Some(place);
        finding.cause_key = Some(CauseKey { library_bug: Some(bug), ..CauseKey::default() });
        return;
    }

    finding.place = cause_line::find(failing, &finding.triggers);
    if finding.place.is_none() && finding.class.is_failure() {
        finding.function = cause_line::diverging_function(failing, &finding.triggers);
    }
    let agent = failing.executor.subject().code_checksum();
    finding.cause_key = Some(CauseKey::new(finding, agent, &steady_message(failing.run)));
}

/// Takes the conditions away one by one, and returns those without which the breach does not show.
fn needed_conditions(failing: &FailingRun<'_>, mut conditions: Vec<Condition>) -> Vec<Condition> {
    conditions.retain(|condition| *condition != Condition::Call(CallDetail::Guessed));
    let mut case = failing.case.clone();

    // Options may depend on each other, as those of a session do, so they first go all at once.
    let is_option = |condition: &Condition| matches!(condition, Condition::Option(..));
    if conditions.iter().filter(|condition| is_option(condition)).count() > 1 {
        let options = conditions.iter().filter(|condition| is_option(condition));
        let simpler = options.fold(case.clone(), |case, option| failing.without(&case, option));
        if failing.shows_in(&simpler) {
            case = simpler;
            conditions.retain(|condition| !is_option(condition));
        }
    }

    conditions.retain(|condition| {
        let simpler = failing.without(&case, condition);
        let is_needed = simpler != case && !failing.shows_in(&simpler);
        if !is_needed {
            case = simpler;
        }
        is_needed
    });
    conditions
}
