//! Joins the timeline of the plugs to a dialogue: which request has caused each change, and in which states each was answered.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_devices::fault::FaultKind;
use fencelab_devices::{Fault, PlugDelays, Power};
use fencelab_suites::model::timeline::{PlugChange, PlugTimeline};

use super::exchanges::{Exchange, Switch};

/// How far two times may differ and still be one. A stored timeline may be rounded to milliseconds.
const TOLERANCE: Duration = Duration::from_millis(3);

/// The beginnings of requests that change no plug. The metadata service of EC2 gives tokens for PUT.
const READING: [&str; 3] = ["GET ", "get", "PUT /latest/api/token"];

/// The field by which EC2 and similar services read, although the method is POST.
const READING_ACTION: &str = "Action=Describe";

/// A change of a plug, with the request that has caused it.
struct CausedChange<'a> {
    /// The position of that request in the dialogue.
    order_position: usize,
    /// The time of the change, from the start of the agent.
    at: Duration,
    change: &'a PlugChange,
}

/// Fills in the switches and the states of all exchanges.
pub(super) fn apply_timeline(
    dialogue: &mut [Exchange],
    timeline: &PlugTimeline,
    delays: PlugDelays,
    faults: &[Fault],
) {
    let late = faults.iter().find_map(|fault| match fault.kind {
        FaultKind::DoneLate(late) => Some(late),
        _ => None,
    });

    // Give each change to the request that has caused it.
    let mut caused = Vec::new();
    for change in &timeline.changes {
        let at = change.at.saturating_sub(timeline.started);
        // These are the delays that can lie between an order and this change. A plug may come on by an order for on, or
        // at the end of a power cycle.
        let cycle = delays.off.saturating_add(delays.cycle);
        let usual = match change.power {
            Power::Off => vec![delays.off, delays.soft_off],
            Power::On => vec![delays.on, cycle, cycle.saturating_add(delays.on)],
        };
        let possible_delays: Vec<Duration> =
            usual.iter().map(|delay| delay.saturating_add(late.unwrap_or_default())).collect();
        let Some(position) = find_order(dialogue, change, at, &possible_delays) else { continue };
        let Some(order) = dialogue.get_mut(position) else { continue };
        let delay = at.saturating_sub(order.at).saturating_add(TOLERANCE);
        let hundredths = u32::try_from(delay.as_millis() / 10).unwrap_or(u32::MAX);
        order.switches.push(Switch { plug: change.plug.clone(), power: change.power, hundredths });
        caused.push(CausedChange { order_position: position, at, change });
    }

    // A plug is turning from the order for a change until the change itself.
    for (position, exchange) in dialogue.iter_mut().enumerate() {
        exchange.states =
            timeline.initial.iter().map(|(plug, power)| (plug.clone(), power.to_string())).collect();
        // If several changes of a plug are still to come, the first one gives its state.
        let mut turning = BTreeSet::new();
        for CausedChange { at, change, .. } in caused.iter().filter(|caused| caused.order_position < position)
        {
            if *at <= exchange.at.saturating_add(TOLERANCE / 3) {
                exchange.states.insert(change.plug.clone(), change.power.to_string());
            } else if turning.insert(&change.plug) {
                exchange.states.insert(change.plug.clone(), format!("turning {}", change.power));
            }
        }
    }
}

/// Returns the position of the request that has caused a change at the time `at`.
///
/// A transcript does not mark orders. The delay of the plug gives their time, but on a virtual clock several requests share one
/// instant. Of those, an order is one that neither reports a state, nor belongs to the login or the logout, nor only reads.
fn find_order(
    dialogue: &[Exchange],
    change: &PlugChange,
    at: Duration,
    delays: &[Duration],
) -> Option<usize> {
    // The login is all that comes before the first reported state.
    let login_length = dialogue.iter().position(|exchange| !exchange.tells.is_empty()).unwrap_or(0);
    // The criteria are in the order of their weight. Of requests with the same rank, the last one wins.
    let rank = |(position, exchange): &(usize, &Exchange)| {
        let is_due = |delay: &Duration| exchange.at.saturating_add(*delay).abs_diff(at) <= TOLERANCE;
        let is_login = dialogue.iter().take(login_length).any(|earlier| earlier.request == exchange.request);
        let only_reads = READING.iter().any(|start| exchange.request.starts_with(start))
            || exchange.request.contains(READING_ACTION);
        // This is `None` if the time of the request fits no delay. The earlier a delay is in the list, the higher it
        // ranks.
        let due = delays.iter().rev().position(is_due);
        (
            // A poll may fit another delay by chance.
            due.is_some() && !only_reads && !is_login && exchange.tells.is_empty(),
            due,
            !only_reads,
            !is_login,
            exchange.tells.is_empty(),
            // The request is not the order for another plug already.
            exchange.switches.iter().all(|switch| switch.plug == change.plug),
            // The last request is usually the logout.
            position + 1 < dialogue.len(),
        )
    };
    let earlier =
        dialogue.iter().enumerate().filter(|(_, exchange)| exchange.at <= at.saturating_add(TOLERANCE));
    let (last, order) = earlier.max_by_key(rank)?;
    // Each repetition of an order starts the delay anew, but the first one alone would have had the effect.
    let is_same =
        |exchange: &&Exchange| (&exchange.request, &exchange.answer) == (&order.request, &order.answer);
    let repetitions = dialogue
        .iter()
        .take(last)
        .rev()
        .take_while(|exchange| is_same(exchange) && exchange.switches.is_empty());
    Some(last - repetitions.count())
}
