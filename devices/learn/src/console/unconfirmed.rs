//! Finds the power commands of a client that reads no state.
//!
//! Its off and its on must differ in a single word, and that word must agree with their marks.

use std::collections::BTreeSet;

use fencelab_devices::Power;
use fencelab_devices::wording::{self, WordKind};

use crate::dialogue::causes::{FoundOrders, names_restart};
use crate::dialogue::{MarkedRun, RunStep, words};
use crate::follow::OrderEffect;
use crate::note::Certainty;
use crate::story::ActionGoal;

/// Returns the commands, if all of them are beyond doubt.
pub(super) fn orders(runs: &[MarkedRun<'_>]) -> Option<FoundOrders> {
    // This client reads a state, so a draft without one would mislead it.
    if runs.iter().any(|run| run.act.goal == ActionGoal::Status && run.act.has_worked()) {
        return None;
    }

    let mut found = FoundOrders::default();
    let mut known = BTreeSet::new();
    for off in successes(runs, ActionGoal::Power(Power::Off)) {
        let on = successes(runs, ActionGoal::Power(Power::On)).find(|on| on.plug == off.plug)?;
        known.extend(off.steps.iter().chain(&on.steps).map(|step| step.key));

        let (off, on) =
            only_difference(&off.steps, &on.steps, |a, b| a.key != b.key || a.answer != b.answer)?;
        if !are_off_and_on(off, on) {
            return None;
        }
        found.orders.insert(off.key, (OrderEffect::Off, Certainty::Likely));
        found.orders.insert(on.key, (OrderEffect::On, Certainty::Likely));
    }
    if found.orders.is_empty() {
        return None;
    }

    for reboot in successes(runs, ActionGoal::Cycle) {
        match Vec::from_iter(reboot.steps.iter().filter(|step| !known.contains(&step.key)))[..] {
            [] => {}
            [cycle] if names_restart(cycle) => {
                found.orders.insert(cycle.key, (OrderEffect::Cycle, Certainty::Likely));
            }
            // Its effect stays unknown, so `reboot` is not judged. The off and the on still are.
            [_] => {}
            _ => return None,
        }
    }
    Some(found)
}

fn successes<'r, 'a>(runs: &'r [MarkedRun<'a>], goal: ActionGoal) -> impl Iterator<Item = &'r MarkedRun<'a>> {
    runs.iter().filter(move |run| run.act.goal == goal && run.act.has_succeeded())
}

fn only_difference<'t, T>(a: &'t [T], b: &'t [T], differ: impl Fn(&T, &T) -> bool) -> Option<(&'t T, &'t T)> {
    let mut pairs = a.iter().zip(b).filter(|(a, b)| differ(a, b));
    let first = pairs.next()?;
    (a.len() == b.len() && pairs.next().is_none()).then_some(first)
}

fn are_off_and_on(off: &RunStep<'_>, on: &RunStep<'_>) -> bool {
    let (off, on) = (words::split(&off.request), words::split(&on.request));
    only_difference(&off, &on, |a, b| a.text != b.text)
        .is_some_and(|(off, on)| meaning(off.text) == Some(Power::Off) && meaning(on.text) == Some(Power::On))
}

fn meaning(word: &str) -> Option<Power> {
    let commands = [(WordKind::Off, Power::Off), (WordKind::On, Power::On)];
    let command = commands.into_iter().find(|(kind, _)| wording::is_word(word, &[*kind]));
    command.map(|(_, power)| power).or_else(|| words::usual_meaning(word))
}
