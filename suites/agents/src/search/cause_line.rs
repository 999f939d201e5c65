//! Finds the line at which a failing run went wrong. A line is named only with [evidence](LineEvidence).
//!
//! The main experiment forces one decision of the agent the other way, and sees whether the finding goes. It
//! forces only what the agent has also done by itself in a passing run, so it starts no code that is meant
//! for another setup.

mod change;
mod words;

use fencelab_devices::Power;
use fencelab_devices::fault::FaultKind;

use self::words::WordChange;
use super::diagnosis::FailingRun;
use crate::check;
use crate::check::contract::check_contract;
use crate::model::case::{Action, Case};
use crate::model::case_runs::{PlayedCase, RequiredRuns};
use crate::model::condition::Condition;
use crate::model::crash::CrashReport;
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::protocol::{self, is_login_option};
use crate::model::run::{AgentExit, AgentRun};
use crate::model::source::{AgentSources, DecisionKind, Point, RunTrace};
use crate::model::source_report::{LineEvidence, SourcePlace};

/// The number of decisions of one kind that are forced for one finding.
const FORCED_DECISIONS: usize = 4;

/// Returns the line of a failing run. `triggers` are the conditions that it needs.
pub(super) fn find(failing: &FailingRun<'_>, triggers: &[Condition]) -> Option<SourcePlace> {
    let agent = failing.executor.subject().followed()?;
    let (sources, trace) = (&agent.sources, failing.run.trace()?);
    let symptom = failing.breach.symptom.filter(|_| failing.breach.class.is_failure());
    let change = agent.change.as_ref().filter(|change| trace.reaches_any(&change.gates));

    // A crash in code that has not changed follows from the change, but which of several is not known.
    if matches!(symptom, Some(Symptom::Fails | Symptom::Crashes | Symptom::MinorAction))
        && let Some(point) = crash_point(sources, failing.run, symptom?)
        && change.is_none_or(|change| change.changed.contains(&point) || !change::is_single(change, trace))
    {
        return sources.place(point, LineEvidence::Traceback);
    }
    if let Some(change) = change {
        let old_agent = failing.executor.subject().earlier.as_ref().and_then(|earlier| earlier.followed());
        let old_run = failing.played.earlier.as_ref().map(|earlier| &earlier.played.run);
        let old = old_agent.map(|agent| &agent.sources).zip(old_run.and_then(AgentRun::trace));
        let sent = old_run.map(|old| WordChange::of_requests(failing.run, old)).unwrap_or_default();
        return sources.place(change::find(change, (sources, trace), old, &sent)?, LineEvidence::Change);
    }

    match symptom? {
        Symptom::Hangs => sources.place(waiting_point(failing, sources)?, LineEvidence::Wait),
        symptom @ (Symptom::SecretInArguments | Symptom::SecretInOutput) => {
            sources.place(secret_point(sources, trace, symptom)?, LineEvidence::Secret)
        }
        symptom if symptom.is_about_result() && failing.is_cheap() && failing.played.earlier.is_none() => {
            // The lines that read the state of the wrong thing are innocent.
            if run_with_named_target(failing).is_some() {
                return None;
            }
            line_of_false_status(failing, triggers)
                .or_else(|| Experiment { failing, sources, trace, triggers }.run())
                .or_else(|| end_of_script(failing, sources, trace))
        }
        _ => None,
    }
}

/// A user's own script usually leaves its waiting loop and ends in one line, so that line has misjudged the state.
fn end_of_script(failing: &FailingRun<'_>, sources: &AgentSources, trace: &RunTrace) -> Option<SourcePlace> {
    let has_misjudged = failing.executor.subject().command.is_some()
        && matches!(failing.breach.symptom, Some(Symptom::FalseOff | Symptom::StillOff));
    sources.place(trace.last.filter(|_| has_misjudged && failing.run.exit.is_success())?, LineEvidence::End)
}

/// Returns the function of the agent's script in which a failing run first parts from a passing one.
pub(super) fn diverging_function(failing: &FailingRun<'_>, triggers: &[Condition]) -> Option<String> {
    let sources = &failing.executor.subject().followed()?.sources;
    if !failing.is_cheap() || !failing.breach.symptom?.is_about_result() {
        return None;
    }

    if let Some(passing) = run_with_named_target(failing) {
        return skipped_function(sources, failing.run.trace()?, passing.trace()?);
    }
    if let Some(function) = with_false_status(failing, &|status| diverging_function(status, triggers)) {
        return Some(function);
    }

    let passing = passing_sibling(failing, triggers)?;
    let (trace, passing) = (failing.run.trace()?, passing.trace()?);
    let point = trace.steps.iter().find(|point| sources.is_own(**point) && !passing.reaches(**point))?;
    sources.statement(*point)?.function.clone()
}

/// Returns whether the device has answered a question about a plug of the case, with or without a state.
fn has_asked_about_plug(failing: &FailingRun<'_>) -> bool {
    failing.run.claims.iter().any(|claim| failing.case.plugs().any(|plug| *plug == claim.plug))
}

/// Returns whether the agent has read the state of something else than its plug.
fn has_read_other_target(failing: &FailingRun<'_>, triggers: &[Condition]) -> bool {
    let run = failing.run;
    if has_asked_about_plug(failing) || triggers.iter().any(Condition::withholds_answer) {
        return false;
    }

    // An answer about a system that is no plug, such as a hypervisor, leaves no claim.
    let got_only_answers = !run.requests.is_empty() && !run.requests.iter().any(|it| it.outcome.is_error());
    let is_healthy = triggers.iter().all(Condition::is_ordinary_call);
    run.claims.iter().any(|claim| claim.power.is_some()) || is_healthy && got_only_answers
}

/// For an agent that never asked about its plug, returns a run that passes because an option says what to ask about.
fn run_with_named_target(failing: &FailingRun<'_>) -> Option<AgentRun> {
    if has_asked_about_plug(failing) {
        return None;
    }

    let mut case = failing.case.clone();
    case.options.extend(protocol::for_device(failing.executor.spec()).precautions(&case.plug));
    (case != *failing.case).then(|| failing.passing_run(&case)).flatten()
}

/// Returns the first function of the agent's script that a failing run enters, and a passing one does not.
fn skipped_function(sources: &AgentSources, failing: &RunTrace, passing: &RunTrace) -> Option<String> {
    let functions = |trace: &RunTrace| {
        let own = trace.steps.iter().filter(|point| sources.is_own(**point));
        Vec::from_iter(own.filter_map(|point| sources.statement(*point)?.function.clone()))
    };
    let of_passing = functions(passing);
    functions(failing).into_iter().find(|function| !of_passing.contains(function))
}

/// Returns a run that passes because it lacks one of the conditions.
fn passing_sibling(failing: &FailingRun<'_>, triggers: &[Condition]) -> Option<AgentRun> {
    triggers.iter().find_map(|trigger| failing.passing_run(&failing.without(failing.case, trigger)))
}

/// Returns the line at which `status` goes wrong in the same circumstances, if the failing run has passed
/// it too. The other actions act on that false state.
fn line_of_false_status(failing: &FailingRun<'_>, triggers: &[Condition]) -> Option<SourcePlace> {
    let place = with_false_status(failing, &|status| find(status, triggers))?;
    let file = failing.executor.subject().followed()?.sources.files().find(|file| file.path == place.path)?;
    failing.run.trace()?.reaches(file.point(file.statement_at(place.line)?)).then_some(place)
}

/// Plays `status` in the circumstances of an action that switches, and examines it if it reports a false state.
fn with_false_status<T>(
    failing: &FailingRun<'_>,
    examine: &dyn Fn(&FailingRun<'_>) -> Option<T>,
) -> Option<T> {
    let FailingRun { executor, case, .. } = *failing;
    let metadata = &executor.subject().metadata;
    let switches = case.action.promises_off() || case.action.final_power().is_some();
    if !switches || !metadata.actions.contains(&Action::Status) {
        return None;
    }

    let judge = &|case: &Case, played: &PlayedCase| {
        let results = check::judge(played, case, metadata).into_iter();
        results
            .filter_map(|(_, result)| result.into_breach())
            .find(|it| it.property == Property::NoFalseStatus)
    };
    [Power::On, Power::Off].into_iter().find_map(|power| {
        let case = &Case { action: Action::Status, power, ..case.clone() };
        let needs = RequiredRuns::Once;
        let played = &executor.play(case, needs, true)?;
        let breach = &judge(case, played)?;

        // A cautious "on" cannot explain a false "off".
        let is_false_off = |symptom| symptom == Some(Symptom::FalseOff);
        if is_false_off(failing.breach.symptom) && !is_false_off(breach.symptom) {
            return None;
        }
        examine(&FailingRun { case, needs, played, run: &played.run, breach, judge, ..*failing })
    })
}

/// The search for a decision whose other outcome removes a finding.
struct Experiment<'a> {
    failing: &'a FailingRun<'a>,
    sources: &'a AgentSources,
    trace: &'a RunTrace,
    triggers: &'a [Condition],
}

impl Experiment<'_> {
    fn run(&self) -> Option<SourcePlace> {
        if self.may_have_misread_state()
            && let Some(point) = self.false_state()
        {
            return self.sources.place(point, LineEvidence::State);
        }
        self.sources.place(self.wrong_branch()?, LineEvidence::Branch)
    }

    /// With an unusual call or firmware, a false state may be the true one of another plug, so that the line
    /// that returns it is innocent. The same holds if an answer has the right state among others.
    fn may_have_misread_state(&self) -> bool {
        let FailingRun { case, run, .. } = *self.failing;
        if has_read_other_target(self.failing, self.triggers) {
            return false;
        }

        let got_no_state = !run.requests.is_empty() && run.claims.iter().all(|claim| claim.power.is_none());
        if self.triggers.is_empty() || got_no_state {
            return true;
        }
        if case.faults.iter().any(|fault| matches!(fault.kind, FaultKind::Longer(_))) {
            return false;
        }

        let has_asked = has_asked_about_plug(self.failing);
        self.triggers.iter().any(|it| it.withholds_answer() || it.is_firmware() && has_asked)
    }

    /// Returns the first statement that has returned the false state, if the other state removes the finding.
    fn false_state(&self) -> Option<Point> {
        let false_state = match self.failing.breach.symptom? {
            Symptom::FalseOff => DecisionKind::OFF_RESULT,
            Symptom::FalseOn | Symptom::CautiousOn => DecisionKind::ON_RESULT,
            _ => return None,
        };
        let candidates = self.other_outcomes(&|_, _, outcome| outcome == (DecisionKind::Result, false_state));
        candidates.into_iter().find(|other| {
            let case = Case { forced: Some(*other), ..self.failing.case.clone() };
            let breach = self.failing.play(&case).map(|played| (self.failing.judge)(&case, &played));
            // An agent that can never see that state may now fail honestly, or take a missing plug for on.
            breach.is_some_and(|breach| {
                breach.is_none_or(|breach| breach.symptom != self.failing.breach.symptom)
            })
        })
    }

    /// Returns a decision that repairs the agent if it always goes as in a passing run.
    fn wrong_branch(&self) -> Option<Point> {
        let passing = passing_sibling(self.failing, self.triggers)?;
        let passing = passing.trace()?;
        let candidates = self.other_outcomes(&|taken, other, (kind, outcome)| {
            let is_state = kind == DecisionKind::Result && outcome <= DecisionKind::OFF_RESULT;
            !is_state && !passing.reaches(taken) && passing.reaches(other)
        });
        candidates.into_iter().find(|other| self.is_repair(*other))
    }

    /// A failure in place of a lie repairs the agent only if it still knows both states of a healthy plug.
    fn is_repair(&self, forced: Point) -> bool {
        let FailingRun { executor, case, breach, .. } = *self.failing;
        let Some(run) = self.passes_with(forced) else { return false };
        if check_contract(case, &run).is_ok() {
            // An agent that ignores an error can be right by luck.
            return !self.triggers.iter().any(Condition::withholds_answer);
        }

        let is_lie =
            matches!(breach.symptom, Some(Symptom::FalseOff | Symptom::FalseOn | Symptom::CautiousOn));
        is_lie
            && [Power::On, Power::Off].into_iter().all(|power| {
                let control = Case { power, forced: Some(forced), ..self.failing.plain_case() };
                let played = executor.play(&control, RequiredRuns::Once, false);
                played.is_some_and(|played| check_contract(&control, &played.run).is_ok())
            })
    }

    fn passes_with(&self, forced: Point) -> Option<AgentRun> {
        self.failing.passing_run(&Case { forced: Some(forced), ..self.failing.case.clone() })
    }

    /// Returns the other outcome of the first few decisions of the run that `is_wanted` accepts.
    fn other_outcomes(&self, is_wanted: &dyn Fn(Point, Point, (DecisionKind, u32)) -> bool) -> Vec<Point> {
        let mut others = Vec::new();
        for &taken in &self.trace.steps {
            let Some((file, meaning)) = self.sources.find(taken) else { continue };
            let Some((kind, outcome)) = meaning.outcome.filter(|(_, it)| *it != DecisionKind::OTHER_RESULT)
            else {
                continue;
            };

            // ClusterLabs' library reads the options, so forcing it would only take the condition away.
            let other = Point(taken.0 - outcome + (outcome ^ 1));
            if !file.name().starts_with("fencing.py")
                && is_wanted(taken, other, (kind, outcome))
                && !others.contains(&other)
            {
                others.push(other);
            }
        }
        others.truncate(FORCED_DECISIONS);
        others
    }
}

/// Returns the statement of its script at which the agent waits. One that has only ended too late is shown
/// the same case with a silent device.
fn waiting_point(failing: &FailingRun<'_>, sources: &AgentSources) -> Option<Point> {
    let killed_at = |run: &AgentRun| {
        run.trace()?.last.filter(|point| run.exit == AgentExit::Killed && sources.is_own(*point))
    };
    if failing.run.exit == AgentExit::Killed {
        return killed_at(failing.run);
    }

    let mut case = failing.case.clone();
    let delay = case.faults.iter_mut().find(|fault| matches!(fault.kind, FaultKind::Delay(_)))?;
    delay.kind = FaultKind::Drop;
    killed_at(&failing.play(&case)?.run)
}

/// Returns the statement that the interpreter names in its report of an error.
fn crash_point(sources: &AgentSources, run: &AgentRun, symptom: Symptom) -> Option<Point> {
    let report = CrashReport::find(&run.stderr, !run.exit.is_success())?;
    // If the traceback is all that is wrong, the handler that prints it is the one place to fix.
    let (name, line) = report.caught_at.filter(|_| symptom == Symptom::Crashes).or(report.place)?;
    let file = sources.files().find(|file| file.name() == name)?;
    Some(file.point(file.statement_at(line)?))
}

/// Returns the only statement of the script that has read the secret, or the only one that has printed it.
fn secret_point(sources: &AgentSources, trace: &RunTrace, symptom: Symptom) -> Option<Point> {
    const PRINTING: [&str; 6] = ["print", "write", "debug", "info", "warning", "error"];

    let script = &sources.script;
    let mut uses = script.statements.iter().enumerate().filter(|(index, statement)| {
        let prints = statement.names.iter().any(|name| PRINTING.contains(&name.as_str()));
        // Without its dashes, the name of an option is also in the lists that declare it.
        let reads = |text: &String| {
            (prints || text.starts_with("--"))
                && is_login_option(&text.trim_start_matches('-').replace('-', "_"))
        };
        trace.reaches(script.point(*index))
            && !statement.is_compound
            && statement.texts.iter().any(reads)
            && prints == (symptom == Symptom::SecretInOutput)
    });
    match (uses.next(), uses.next()) {
        (Some((index, _)), None) => Some(script.point(index)),
        _ => None,
    }
}
