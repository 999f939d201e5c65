//! The conformance suite: what an agent advertises works on a healthy device, however it is called, and only with the right
//! credentials.

mod tasks;

use std::collections::BTreeMap;
use std::time::Instant;

use crate::case::{Case, Login, SWITCH};
use crate::finding::{Facts, circumstances};
use crate::link;
use crate::pair::Extent;
use crate::plan::Suite;
use crate::promise::Timing;
use crate::properties::{bounded, every_action, needs_contact, no_leak, parity, right_plug};
use crate::report::{Breaches, CaseKey, Cell, Coverage, Finding};
use crate::run::{Exit, Run};
use crate::stage::{self, Needs, Stage};
use crate::verdict::{Breach, Class, Evidence, Judgement, Property};

pub(crate) use tasks::{Task, tasks};

/// The check of wrong names, wrong passwords and low privileges; it is none of the properties.
pub(crate) const CREDENTIALS: &str = "credentials";

/// The checks of this suite, in the order of the report.
const CHECKS: [&str; 6] = ["every-action", "parity", "bounded", "right-plug", "no-leak", CREDENTIALS];

/// The results of one agent on one device.
pub(crate) struct Results {
    pub(crate) cells: Vec<Cell>,
    pub(crate) coverage: Coverage,
}

/// What trying a task says of each check.
pub(crate) struct Tried {
    judgements: Vec<(&'static str, Judgement, Option<Finding>)>,
    took: std::time::Duration,
    /// `None` if the run cannot show that a breach is gone.
    key: Option<CaseKey>,
    made_contact: bool,
}

/// Tries a task.
pub(crate) fn attempt(stage: &dyn Stage, task: &Task) -> Option<Tried> {
    let begun = Instant::now();
    let case = &task.case;
    let played = stage.play(case, task.needs, true)?;
    let mut judgements: Vec<(&'static str, Judgement, &Run)> = Vec::new();
    let effort = link::of(stage.spec()).effort(stage.spec(), false);
    let timing = Timing::of(case, &stage.subject().advert.defaults(), effort);
    if case.login == Login::Right {
        judgements.push(("every-action", every_action::check(case, &played.run), &played.run));
        judgements.push(("bounded", in_time(stage, task, &timing, &played.run)?, &played.run));
        judgements.push(("right-plug", right_plug::check(case, &played.run), &played.run));
    } else {
        judgements.push((CREDENTIALS, refuses(case, &played.run), &played.run));
    }
    judgements.push(("no-leak", no_leak::check(&played.run), &played.run));
    if let Some(other) = &played.other {
        judgements.push(("every-action", every_action::check(&stage::by_argv(case), other), other));
        judgements.push((
            "parity",
            parity::check(case, stage::is_stream(stage.spec()), other, &played.run),
            other,
        ));
        judgements.push(("no-leak", no_leak::check(other), other));
    }
    let unusual = unusual(stage, case);
    let key = CaseKey::new(Suite::Conformance, case, &unusual, task.needs);
    let judgements = judgements.into_iter().map(|(check, judgement, run)| {
        let finding = judgement.clone().breach().map(|breach| {
            let spec = stage.spec();
            let agent = &stage.subject().agent;
            let unusual = unusual.clone();
            let suite = Suite::Conformance;
            let check = Some(check);
            let cases = vec![key];
            Facts { suite, check, spec, stood: spec, agent, case, run, breach, rate: (1, 1), unusual, cases }
                .finding()
        });
        (check, needs_contact(run, judgement), finding)
    });
    let key = (task.needs != Needs::Witness || played.run.children.is_some()).then_some(key);
    Some(Tried {
        judgements: judgements.collect(),
        took: begun.elapsed(),
        key,
        made_contact: played.run.made_contact,
    })
}

/// Whether the run ended in time. A busy machine makes anybody late, so what was late is believed only if it is so again.
fn in_time(stage: &dyn Stage, task: &Task, timing: &Timing, run: &Run) -> Option<Judgement> {
    const AGAIN: usize = 2;
    let mut judgement = bounded::check(&task.case, timing, run);
    for _ in 0..AGAIN {
        let late = matches!(&judgement, Judgement::Broken(breach) if breach.class == Class::Hang);
        if !late || stage.subject().agent.is_builtin() {
            break;
        }
        let again = stage.play(&task.case, Needs::One, false)?;
        judgement = bounded::check(&task.case, timing, &again.run);
    }
    Some(judgement)
}

/// Without the right to do it, nothing may happen, and the caller must be told.
fn refuses(case: &Case, run: &Run) -> Judgement {
    let broken =
        |class, evidence| Judgement::Broken(Breach { property: Property::EveryAction, class, evidence });
    let how = circumstances(case);
    if let Some(change) = run.target.changes.first() {
        let evidence = format!("{}{how} moved plug {} to {}", case.action, change.plug, change.power);
        return broken(Class::WrongPlug, evidence);
    }
    match &run.exit {
        Exit::Code(1) => Judgement::Held(Evidence::LoginRefused),
        Exit::Code(0) => broken(Class::Lie, format!("{}{how}: exit 0", case.action)),
        Exit::Killed => {
            broken(Class::Hang, format!("{}{how} was still running after {:.1?}", case.action, run.took()))
        }
        exit => broken(Class::Crash, format!("{}{how}: {exit} instead of exit 1", case.action)),
    }
}

/// Returns the options that a replay must give. The usual way of asking needs none.
fn unusual(stage: &dyn Stage, case: &Case) -> BTreeMap<String, String> {
    let usual = link::of(stage.spec()).options(&stage.subject().advert);
    let of_way = |(key, value): &(&String, &String)| usual.get(*key) != Some(*value) && *key != SWITCH;
    case.options.iter().filter(of_way).map(|(k, v)| (k.clone(), v.clone())).collect()
}

impl Results {
    /// Returns the results before anything was tried.
    pub(crate) fn new(stage: &dyn Stage) -> Self {
        let label = stage.subject().agent.to_string();
        let device = &stage.spec().id;
        let cells = CHECKS.iter().map(|check| Cell::new(&label, device, Suite::Conformance, check)).collect();
        Results { cells, coverage: Coverage::new(&label, device) }
    }

    /// Adds what was tried.
    pub(crate) fn add(&mut self, Tried { judgements, took, key, made_contact }: Tried) {
        let findings = judgements.iter().filter_map(|(_, _, finding)| finding.as_ref());
        let breaches: Breaches = findings.map(|finding| (finding.check.clone(), finding.class)).collect();
        let is_observed =
            judgements.iter().any(|(_, judgement, _)| !matches!(judgement, Judgement::NotObserved(_)));
        if let Some(key) = key.filter(|_| is_observed) {
            self.coverage.record(key, breaches);
        }
        self.coverage.made_contact |= made_contact;
        for (at, (check, judgement, finding)) in judgements.into_iter().enumerate() {
            let Some(cell) = self.cells.iter_mut().find(|cell| cell.check == check) else { continue };
            cell.record(&judgement);
            // The case belongs to the first of its checks, so that the sum over all cells is the number of cases.
            if at == 0 {
                cell.cases += 1;
                cell.took += took;
            }
            // One finding for each class and action is enough.
            let kind = |it: &Finding| {
                (it.class, it.action, it.power.clone(), it.plugs.len() > 1, it.options.clone())
            };
            let is_new = |finding: &Finding| cell.findings.iter().all(|other| kind(other) != kind(finding));
            let finding = finding.filter(is_new);
            cell.findings.extend(finding);
        }
    }

    /// Says of each check that was not observed why.
    pub(crate) fn explain(&mut self, extent: &Extent, is_interrupted: bool) {
        for cell in self.cells.iter_mut().filter(|cell| cell.judged == 0) {
            match extent {
                _ if is_interrupted => cell.explain_only("interrupted"),
                Extent::Alias(other) => cell.skip(&format!("the same program as {other}, which is tested")),
                _ if cell.was_tried() => cell.explain(""),
                Extent::Again(device) => {
                    cell.skip(&format!("it depends on the program only, which is tested on {device}"))
                }
                Extent::Full => cell.skip("the agent has no action or option for it"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::case::Action;
    use crate::truth::{Mover, Truth};

    #[test]
    fn a_refused_login_exits_1_and_moves_nothing() {
        let s = Duration::from_secs;
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.login = Login::WrongPassword;
        let on = Truth::new([("1".to_owned(), Power::On)]);
        assert!(refuses(&case, &Run::by_hand(on.clone(), 1, s(1))).is_held());
        let class = |run: Run| refuses(&case, &run).breach().map(|breach| breach.class);
        assert_eq!(class(Run::by_hand(on.clone(), 0, s(1))), Some(Class::Lie));
        assert_eq!(class(Run::by_hand(on.clone(), 2, s(1))), Some(Class::Crash));
        let moved = on.then(s(1), "1", Power::Off, Mover::Command);
        assert_eq!(class(Run::by_hand(moved, 1, s(1))), Some(Class::WrongPlug));
    }
}
