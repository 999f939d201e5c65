//! Finds the cycles that no answer confirms, because they were over before any status could show them.
//!
//! Two other things must then agree: the mark of the action, and a word of the request.

use std::collections::BTreeSet;

use fencelab_devices::wording::{self, WordKind};

use super::plugs::HttpStep;
use crate::dialogue::causes::FoundOrders;
use crate::follow::OrderEffect;
use crate::note::Certainty;
use crate::story::{ActionGoal, AgentAction};

pub(super) fn add(steps: &[HttpStep<'_>], found: &mut FoundOrders) {
    let others = steps.iter().filter(|step| step.act.is_none_or(|act| act.goal != ActionGoal::Cycle));
    let other_keys: BTreeSet<usize> = others.map(|step| step.key).collect();
    let orders = steps.iter().filter(|step| found.orders.contains_key(&step.key));
    let successes: BTreeSet<&str> = orders.filter(|step| has_succeeded(step)).map(HttpStep::answer).collect();

    for action in steps.chunk_by(HttpStep::is_in_action_of) {
        if action.iter().any(|step| found.orders.contains_key(&step.key)) {
            continue;
        }
        let own = action.iter().filter(|step| !other_keys.contains(&step.key) && names_cycle(step));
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

fn names_cycle(step: &HttpStep<'_>) -> bool {
    wording::has_word(&step.request.decoded().to_ascii_lowercase(), &[WordKind::Cycle])
}
