//! Finds the power commands that no answer confirms: a short cycle, and those of a client that reads no state.
//!
//! Two other things must then agree: the mark of the action, and a word of the request.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::Power;
use fencelab_devices::wording::{self, WordKind};

use super::plugs::HttpStep;
use crate::dialogue::causes::FoundOrders;
use crate::follow::OrderEffect;
use crate::note::Certainty;
use crate::story::{ActionGoal, AgentAction};

/// Returns the commands, if both an off and an on are beyond doubt.
pub(super) fn orders(steps: &[HttpStep<'_>]) -> Option<FoundOrders> {
    let mut effects = BTreeMap::new();
    for action in steps.chunk_by(HttpStep::is_in_action_of) {
        let Some(act) = action[0].act else { continue };
        let (effect, wanted) = match act.goal {
            ActionGoal::Power(Power::Off) => (OrderEffect::Off, WordKind::Off),
            ActionGoal::Power(Power::On) => (OrderEffect::On, WordKind::On),
            ActionGoal::Cycle => (OrderEffect::Cycle, WordKind::Cycle),
            // This client reads a state, so a draft without one would mislead it.
            ActionGoal::Status if act.has_worked() => return None,
            ActionGoal::Status | ActionGoal::Other => continue,
        };

        let mut keys = BTreeSet::new();
        let polls = effect != OrderEffect::Cycle && !action.iter().all(|step| keys.insert(step.key));
        let named =
            action.iter().filter(|step| step.exchange.response.status < 400 && has_word(step, wanted));
        match Vec::from_iter(named)[..] {
            [order] if !polls && *effects.entry(order.key).or_insert(effect) == effect => {}
            [] if effect == OrderEffect::Cycle => {}
            _ => return None,
        }
    }

    let has_both = [OrderEffect::Off, OrderEffect::On]
        .iter()
        .all(|wanted| effects.values().any(|effect| effect == wanted));
    let mut found = FoundOrders::default();
    found.orders.extend(effects.into_iter().map(|(key, effect)| (key, (effect, Certainty::Likely))));
    (has_both && !may_aim_at_two_plugs(steps, &found)).then_some(found)
}

/// Returns whether the off and the on of a plug each have a further word that the other lacks, such as an id.
fn may_aim_at_two_plugs(steps: &[HttpStep<'_>], found: &FoundOrders) -> bool {
    let [offs, ons] = [OrderEffect::Off, OrderEffect::On].map(|wanted| {
        let orders = steps.iter().filter(|step| found.orders.get(&step.key).is_some_and(|it| it.0 == wanted));
        BTreeSet::from_iter(orders.map(|step| (step.plug(), further_words(step))))
    });
    offs.iter().any(|(plug, off)| {
        ons.iter().any(|(other, on)| plug == other && !off.is_subset(on) && !on.is_subset(off))
    })
}

fn further_words(step: &HttpStep<'_>) -> BTreeSet<String> {
    let text = step.request.decoded().to_ascii_lowercase();
    let words = text.split(|c: char| !c.is_alphanumeric());
    words.filter(|word| !wording::is_word(word, &[WordKind::Off, WordKind::On])).map(str::to_owned).collect()
}

/// Adds the cycles that were over before any status could show them.
pub(super) fn add_cycles(steps: &[HttpStep<'_>], found: &mut FoundOrders) {
    let others = steps.iter().filter(|step| step.act.is_none_or(|act| act.goal != ActionGoal::Cycle));
    let other_keys: BTreeSet<usize> = others.map(|step| step.key).collect();
    let orders = steps.iter().filter(|step| found.orders.contains_key(&step.key));
    let successes: BTreeSet<&str> = orders.filter(|step| has_succeeded(step)).map(HttpStep::answer).collect();

    for action in steps.chunk_by(HttpStep::is_in_action_of) {
        if action.iter().any(|step| found.orders.contains_key(&step.key)) {
            continue;
        }
        let own =
            action.iter().filter(|step| !other_keys.contains(&step.key) && has_word(step, WordKind::Cycle));
        let mut own = Vec::from_iter(own);
        own.dedup_by_key(|step| step.key);
        let [cycle] = own[..] else { continue };

        // An agent may report a failure although the device has answered as it does to any other command.
        if cycle.exchange.response.status < 400
            && (has_succeeded(cycle) || successes.contains(cycle.answer()))
        {
            found.orders.insert(cycle.key, (OrderEffect::Cycle, Certainty::Likely));
            found.doubts.retain(|doubt| !doubt.suspects.contains(&cycle.key));
        }
    }
}

fn has_succeeded(step: &HttpStep<'_>) -> bool {
    step.act.is_some_and(AgentAction::has_succeeded)
}

fn has_word(step: &HttpStep<'_>, wanted: WordKind) -> bool {
    wording::has_word(&step.request.decoded().to_ascii_lowercase(), &[wanted])
}
