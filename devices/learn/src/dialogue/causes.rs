//! Finds the orders. An order is a request after which the power of a plug changed.
//!
//! The requests before a change are its suspects, unless their [effects](fencelab_devices::replay::effects) rule them out. This
//! module weighs the suspects that remain. If several are alike, none becomes an order.

use std::collections::{BTreeMap, BTreeSet};

use super::{MarkedRun, RunStep};
use crate::device::EvidenceCheck;
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::escape::escape_controls;
use crate::follow::OrderEffect;
use crate::note::{Certainty, LearnNote};
use crate::story::{ActionGoal, EvidenceLine};
use fencelab_devices::Power;
use fencelab_devices::replay::effects::{ChangeProof, RequestUses, ShownChange, find_changes};
use fencelab_devices::wording::{self, WordKind};

/// The orders of a device, and the switching that the recordings do not explain.
#[derive(Debug, Default)]
pub(crate) struct FoundOrders {
    /// The effect of each order, by the key of its request.
    pub(crate) orders: BTreeMap<usize, (OrderEffect, Certainty)>,
    pub(crate) doubts: Vec<OrderDoubt>,
    /// The requests that may have a part in a change, although they are no orders, by their keys.
    unproven: BTreeMap<usize, LearnNote>,
}

/// A marked action that switches, and whose order is not known.
#[derive(Debug)]
pub(crate) struct OrderDoubt {
    /// The keys of the requests that may be the order.
    pub(crate) suspects: BTreeSet<usize>,
    note: LearnNote,
    difference: AnswerDifference,
}

/// A change of power, with the requests before it.
struct PowerChange<'r, 'a> {
    run: &'r MarkedRun<'a>,
    effect: OrderEffect,
    proof: ChangeProof,
    /// The requests that may be its order.
    before: Vec<&'r RunStep<'a>>,
    /// All requests since the previous change, up to the one that shows this change.
    all_steps: Vec<&'r RunStep<'a>>,
}

impl FoundOrders {
    /// Returns whether the request with this key may be an order that was not identified.
    pub(crate) fn is_suspect(&self, key: usize) -> bool {
        !self.orders.contains_key(&key) && self.doubts.iter().any(|doubt| doubt.suspects.contains(&key))
    }

    /// Returns whether the request with this key may commit an order, or may switch although its answer shows the power.
    pub(crate) fn is_unproven(&self, key: usize) -> bool {
        self.unproven.contains_key(&key)
    }

    /// Adds a note for each doubt. A draft with doubts must not pass, even if it gives all recorded answers.
    pub(crate) fn report_doubts(&self, notes: &mut Vec<LearnNote>, proof: &mut EvidenceCheck) {
        notes.extend(self.unproven.values().cloned());
        for doubt in &self.doubts {
            notes.push(doubt.note.clone());
            proof.asked += 1;
            proof.differences.push(doubt.difference.clone());
        }
    }

    /// Notes the requests between the order of a change and the answer that shows it, because the order may only be staged until
    /// one of them commits it. If there is no order, any request that shows the power may also have switched it.
    fn note_unproven(&mut self, change: &PowerChange<'_, '_>, readings: &BTreeSet<usize>) {
        let order = change.all_steps.iter().rposition(|step| self.orders.contains_key(&step.key));
        let rest = &change.all_steps[order.map_or(0, |order| order + 1)..];
        for step in rest.iter().filter(|step| !step.form.is_innocent && !readings.contains(&step.key)) {
            let request = escape_controls(&step.request);
            let text = match order.map(|order| change.all_steps[order]) {
                Some(order) => {
                    self.orders.entry(order.key).and_modify(|(_, certainty)| *certainty = Certainty::Likely);
                    let order = escape_controls(&order.request);
                    format!(
                        "the recordings do not show whether `{order}` takes effect without \
                         the `{request}` that follows it; the draft assumes that it does. \
                         To confirm that, record a `status` call that sends the second request, or a \
                         session that reads the state before the second request"
                    )
                }
                None if step.is_query => {
                    format!(
                        "`{request}` shows the power state, but may also switch the plug; if it \
                         does not switch, record a status action that uses it"
                    )
                }
                None => continue,
            };
            let note = LearnNote::new(Certainty::Unknown, "orders", text).with_evidence([step.place]);
            self.unproven.entry(step.key).or_insert(note);
        }
    }

    /// Notes that the order of a change is not known, unless the same suspects are noted already.
    fn doubt(&mut self, change: &PowerChange<'_, '_>, suspects: &[&RunStep<'_>], why: &str) {
        let keys: BTreeSet<usize> = suspects.iter().map(|step| step.key).collect();
        if self.doubts.iter().any(|doubt| doubt.suspects == keys) {
            return;
        }
        let place: &EvidenceLine = &change.run.act.place;
        let named: Vec<String> =
            suspects.iter().map(|step| format!("`{}`", escape_controls(&step.request))).collect();
        let named = if named.is_empty() {
            "which request".to_owned()
        } else {
            format!("whether {}", named.join(" or "))
        };
        let text = format!(
            "the recordings do not show {named} {}, so the draft lacks this power command: {why}",
            change.effect.describe()
        );
        let places = suspects.iter().map(|step| step.place).chain([place]);
        let difference = AnswerDifference {
            place: place.clone(),
            request: format!("the action on plug {}", change.run.plug),
            recorded: format!("a command that {}", change.effect.describe()),
            learnt: "without switching".to_owned(),
            power: true,
        };
        let note = LearnNote::new(Certainty::Unknown, "orders", text).with_evidence(places);
        self.doubts.push(OrderDoubt { suspects: keys, note, difference });
    }
}

/// Finds the orders in runs whose readings are known.
///
/// # Errors
/// The same request switches off and on.
pub(crate) fn find(runs: &[MarkedRun<'_>]) -> Result<FoundOrders, LearnError> {
    let mut changes: Vec<PowerChange<'_, '_>> =
        (0..runs.len()).flat_map(|index| changes_in(runs, index)).collect();

    let uses = uses_in(runs, &changes);
    for change in &mut changes {
        change.before.retain(|step| !step.form.is_innocent && !uses.is_harmless(&step.key));
    }
    refuse_toggle(&changes)?;
    refuse_opposite_order(runs, &changes, &uses)?;

    for change in &mut changes {
        change.before.retain(|step| uses.may_cause(&step.key, change.effect.command()));
    }
    let mut changes = join_cycles(changes);
    // The clearest changes come first, because their orders explain the others.
    changes
        .sort_by_key(|change| (change.proof, change.run.act.goal == ActionGoal::Cycle, change.before.len()));
    let mut found = FoundOrders::default();
    for change in &changes {
        explain(change, &changes, &mut found);
    }
    let readings: BTreeSet<usize> =
        read_keys(runs).into_iter().chain(runs.iter().flat_map(polled_keys)).collect();
    for change in &changes {
        found.note_unproven(change, &readings);
    }
    Ok(found)
}

/// A request is on the way to a power in a successful action with that goal, or before a change to it that was seen.
fn uses_in(runs: &[MarkedRun<'_>], changes: &[PowerChange<'_, '_>]) -> RequestUses<usize> {
    let mut uses = RequestUses::with_harmless(read_keys(runs));
    for run in runs.iter().filter(|run| run.act.has_succeeded()) {
        if let Some(goal) = run.act.goal.command() {
            uses.add_toward(goal, run.steps.iter().map(|step| step.key));
        }
    }
    for change in changes.iter().filter(|change| change.proof == ChangeProof::Seen) {
        let suspects = change.before.iter().filter(|step| !step.form.is_innocent);
        uses.add_toward(change.effect.command(), suspects.map(|step| step.key));
    }
    uses
}

/// Returns the requests of the actions that only read.
fn read_keys(runs: &[MarkedRun<'_>]) -> BTreeSet<usize> {
    keys(runs.iter().filter(|run| run.act.is_reading).flat_map(|run| &run.steps))
}

/// Returns the requests that show the power, and that an off or an on repeats. A client does not repeat a toggle.
fn polled_keys(run: &MarkedRun<'_>) -> BTreeSet<usize> {
    let mut seen = BTreeSet::new();
    let queries =
        run.steps.iter().filter(|step| step.is_query && matches!(run.act.goal, ActionGoal::Power(_)));
    queries.map(|step| step.key).filter(|key| !seen.insert(*key)).collect()
}

fn keys<'r, 'a: 'r>(steps: impl Iterator<Item = &'r RunStep<'a>>) -> BTreeSet<usize> {
    steps.map(|step| step.key).collect()
}

/// Returns the changes of the run at this index, each with the requests since the previous one.
fn changes_in<'r, 'a>(runs: &'r [MarkedRun<'a>], index: usize) -> Vec<PowerChange<'r, 'a>> {
    let run = &runs[index];
    let Some(goal) = run.act.goal.command().filter(|_| run.act.has_succeeded()) else { return Vec::new() };
    let shown = Vec::from_iter(run.steps.iter().map(|step| step.shows));

    let mut changes = Vec::new();
    for ShownChange { command, mut proof, requests } in find_changes(goal, &shown) {
        if proof == ChangeProof::Claimed && is_shown_later(runs, index) {
            proof = ChangeProof::Suggested;
        }
        let all_steps = Vec::from_iter(&run.steps[requests]);
        let before = all_steps.iter().copied().filter(|step| !step.is_query).collect();
        changes.push(PowerChange {
            run,
            effect: OrderEffect::from_command(command),
            proof,
            before,
            all_steps,
        });
    }
    changes
}

/// Returns whether an off or an on that has not seen its goal was on the way to it.
fn is_shown_later(runs: &[MarkedRun<'_>], index: usize) -> bool {
    let ActionGoal::Power(goal) = runs[index].act.goal else { return false };
    next_reading(runs, index) == Some(goal) || ends_in_transition(&runs[index])
}

/// Returns whether the last reading of an action shows neither power, although the same request did before.
fn ends_in_transition(run: &MarkedRun<'_>) -> bool {
    let Some(read) = run.steps.iter().find(|step| step.is_query && step.shows.is_some()) else {
        return false;
    };
    run.steps
        .iter()
        .rfind(|step| step.key == read.key)
        .is_some_and(|last| last.shows.is_none() && !last.words.is_empty())
}

/// Returns what the next action on the same plug finds, before it can have switched anything.
fn next_reading(runs: &[MarkedRun<'_>], index: usize) -> Option<Power> {
    let plug = runs[index].plug;
    let next = runs[index + 1..].iter().find(|run| run.plug == plug && run.act.goal != ActionGoal::Other)?;
    let first = next.steps.iter().find_map(|step| step.shows);
    match next.act.goal {
        ActionGoal::Status => first.or(next.act.found(plug)),
        // Its own goal may be the result of its own order.
        goal => first.filter(|power| goal != ActionGoal::Power(*power)),
    }
}

/// Fails if the same requests come before an off and before an on.
fn refuse_toggle(changes: &[PowerChange<'_, '_>]) -> Result<(), LearnError> {
    let seen_change =
        |effect| changes.iter().find(|change| change.effect == effect && change.proof == ChangeProof::Seen);
    let (Some(off), Some(on)) = (seen_change(OrderEffect::Off), seen_change(OrderEffect::On)) else {
        return Ok(());
    };
    let is_same = keys(off.before.iter().copied()) == keys(on.before.iter().copied());
    match [off, on].map(|change| change.before.iter().max_by_key(|step| step.form.weight)) {
        [Some(off), Some(on)] if is_same => Err(LearnError::Toggles {
            request: off.request.clone(),
            off: off.place.clone(),
            on: on.place.clone(),
        }),
        _ => Ok(()),
    }
}

/// Fails if an action has missed its goal after it sent just the requests that bring the other power.
fn refuse_opposite_order(
    runs: &[MarkedRun<'_>],
    changes: &[PowerChange<'_, '_>],
    uses: &RequestUses<usize>,
) -> Result<(), LearnError> {
    for (index, run) in runs.iter().enumerate() {
        let ActionGoal::Power(goal) = run.act.goal else { continue };
        let is_suspect =
            |step: &&RunStep<'_>| !step.is_query && !step.form.is_innocent && !uses.is_harmless(&step.key);
        let suspects = || run.steps.iter().filter(is_suspect);
        let Some(order) = suspects().max_by_key(|step| step.form.weight) else { continue };

        let last_reading =
            run.steps.iter().filter(|step| step.id > order.id).rev().find_map(|step| step.shows);
        if next_reading(runs, index).or(last_reading) != Some(goal.opposite()) || last_reading == Some(goal) {
            continue;
        }

        let opposite = changes.iter().find(|change| {
            change.effect == OrderEffect::from_power(goal.opposite())
                && change.proof != ChangeProof::Claimed
                && change
                    .before
                    .iter()
                    .max_by_key(|step| step.form.weight)
                    .is_some_and(|step| step.key == order.key)
                && keys(change.before.iter().copied()).is_subset(&keys(suspects()))
        });
        if let Some(change) = opposite {
            let (place, proof) = (order.place.clone(), change.run.act.place.clone());
            return Err(LearnError::OppositeOrder {
                goal,
                request: escape_controls(&order.request),
                place,
                proof,
            });
        }
    }
    Ok(())
}

/// Returns whether a request has a usual word for a restart.
pub(crate) fn names_restart(step: &RunStep<'_>) -> bool {
    wording::has_part(&step.request, &[WordKind::Cycle])
}

/// Joins the halves of a reboot if the plug came back without a further request: the device has cycled it.
fn join_cycles<'r, 'a>(changes: Vec<PowerChange<'r, 'a>>) -> Vec<PowerChange<'r, 'a>> {
    let mut joined: Vec<PowerChange<'r, 'a>> = Vec::new();
    for change in changes {
        let is_by_itself =
            change.effect == OrderEffect::On && change.before.iter().all(|step| step.form.is_last);
        match joined
            .last_mut()
            .filter(|off| std::ptr::eq(off.run, change.run) && off.effect == OrderEffect::Off)
        {
            Some(off) if is_by_itself => {
                off.effect = OrderEffect::Cycle;
                off.proof = off.proof.max(change.proof);
                // The last line of a session may be a logout, or the order to switch on.
                off.before.extend(change.before);
                off.all_steps.extend(change.all_steps);
            }
            _ => joined.push(change),
        }
    }
    joined
}

/// Finds the order of a change, or notes a doubt.
fn explain(change: &PowerChange<'_, '_>, all_changes: &[PowerChange<'_, '_>], found: &mut FoundOrders) {
    let effect_of = |step: &&RunStep<'_>| found.orders.get(&step.key).map(|(effect, _)| *effect);
    // An order that is known from another change may explain this one. Only the other requests are suspects.
    let known: Vec<OrderEffect> = change.before.iter().filter_map(effect_of).collect();
    let is_explained = known.contains(&change.effect)
        || change.effect == OrderEffect::Cycle
            && known.contains(&OrderEffect::Off)
            && known.contains(&OrderEffect::On);
    let mut distinct = BTreeSet::new();
    let unexplained =
        change.before.iter().copied().filter(|step| effect_of(step).is_none() && distinct.insert(step.key));
    let suspects: Vec<&RunStep<'_>> = unexplained.collect();
    // An action that finds its goal at once may have had nothing to do.
    let is_seen_elsewhere = |other: &PowerChange<'_, '_>| {
        other.proof == ChangeProof::Seen && other.effect == change.effect && other.run.plug == change.run.plug
    };
    let had_nothing_to_do = match change.proof {
        ChangeProof::Seen => false,
        ChangeProof::Suggested => suspects.is_empty() || all_changes.iter().any(is_seen_elsewhere),
        ChangeProof::Claimed => change.before.is_empty(),
    };
    if is_explained || had_nothing_to_do {
        return;
    }
    // A reset is too short for any status to show it, so its name has to agree with the mark instead.
    let is_restart = change.effect == OrderEffect::Cycle && suspects.iter().any(|step| names_restart(step));
    if change.proof == ChangeProof::Claimed && !is_restart {
        let why = "no answer shows that the power changed; record the action again, \
            with a status query right after the power command";
        return found.doubt(change, &suspects, why);
    }
    // Of several suspects, only those that look most like an order are considered.
    let weight = suspects.iter().map(|step| step.form.weight).max();
    let heaviest: Vec<&RunStep<'_>> =
        suspects.iter().copied().filter(|step| Some(step.form.weight) == weight).collect();
    let order = match heaviest.split_last() {
        Some((only, [])) => Some(only),
        // Menus and questions lead to a confirmation, and nothing happens before it.
        Some((last, earlier)) => {
            (last.form.confirms && earlier.iter().all(|step| step.form.moves_on)).then_some(last)
        }
        None => None,
    };
    match order {
        _ if suspects.iter().any(|step| step.form.is_early) => {
            found.doubt(
                change,
                &suspects,
                "the client typed while the device was still sending; record a client that waits",
            );
        }
        // If a known order with another effect also came before the change, it remains a doubt.
        Some(order) if known.is_empty() => {
            let is_certain = change.proof == ChangeProof::Seen && suspects.len() == 1;
            found.orders.insert(
                order.key,
                (change.effect, if is_certain { Certainty::Certain } else { Certainty::Likely }),
            );
        }
        _ if suspects.is_empty() => {
            found.doubt(
                change,
                &suspects,
                "every request before the power changed either reads the state or was also sent when \
                 nothing changed; check the action and plug that each recording is marked with",
            );
        }
        _ => found.doubt(
            change,
            &suspects,
            "all of these requests came before the power changed; record \
             both an off and an on, with a status query",
        ),
    }
}
