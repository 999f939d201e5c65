//! Reads from a recorded wire what the device told the agent about which plug.
//!
//! A device may lie: a fault can make it say "off" of a plug that is on, in a whole and properly signed answer. No agent can
//! see through that, so it is no agent's lie. The checkers ask the wire, not the name of the fault: whatever the trouble was,
//! an agent is only excused by an answer that it could not have known to be wrong.

use std::time::Duration;

use fencelab_transcript::{Body, Event, Kind, Side};

use crate::plant::Power;
use crate::rule::{Look, Meaning};

/// A power state that the device really told the agent, read from the wire as the agent saw it: after all faults.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Claim {
    /// When it went out.
    pub at: Duration,
    /// The plug's name.
    pub plug: String,
    /// What it said of the plug; `None` where the answer was whole but named no state.
    pub power: Option<Power>,
    /// Whether it is one more answer to a question that had been answered before: the agent may have gone by the first.
    pub again: bool,
}

/// So many answers back a question is looked for: IPMI's sequence numbers begin anew after 64 (IPMI 2.0, 13.8).
const LOOK_BACK: usize = 16;

/// The last questions that were answered.
#[derive(Debug)]
pub(crate) struct Answered<K>(std::collections::VecDeque<K>);

impl<K: PartialEq> Answered<K> {
    pub(crate) fn new() -> Self {
        Self(std::collections::VecDeque::with_capacity(LOOK_BACK))
    }

    /// Whether this one was answered before; from now on it was.
    pub(crate) fn again(&mut self, question: K) -> bool {
        let again = self.0.contains(&question);
        if self.0.len() >= LOOK_BACK {
            self.0.pop_front();
        }
        self.0.push_back(question);
        again
    }
}

/// The bodies of a protocol in a dialogue.
pub(crate) fn bodies<'a>(
    dialogue: &'a [Event],
    wanted: &'a str,
) -> impl Iterator<Item = (&'a Event, &'a Side, &'a serde_json::Value)> {
    dialogue.iter().filter_map(move |event| match &event.kind {
        Kind::Say { from, body: Body::Object { protocol, value } } if protocol == wanted => {
            Some((event, from, value))
        }
        _ => None,
    })
}

/// Whether a documented state tells nothing of power.
pub(crate) fn is_unclear<A>(look: &&Look<A>) -> bool {
    look.state.means == Meaning::Neither
}

/// The extra field of an event that notes what the device told of its plugs: plug → `on`, `off` or `unknown`.
pub(crate) const TELLS: &str = "tells";

/// The extra field of an event that repeats what was said before.
pub(crate) const AGAIN: &str = "again";

/// What a device told over streams, as far as it came whole. The device itself notes it beside what it says, since only it knows
/// which of its words is about which plug.
pub(crate) fn told(dialogue: &[Event]) -> Vec<Claim> {
    let of_event = |event: &Event| {
        let tells = event.extra.get(TELLS)?.as_object()?.clone();
        let again = event.extra.contains_key(AGAIN);
        let claim = |(plug, power): (String, serde_json::Value)| {
            let power = power.as_str().and_then(|word| match word {
                "on" => Some(Power::On),
                "off" => Some(Power::Off),
                _ => None,
            });
            Claim { at: event.at, plug, power, again }
        };
        Some(tells.into_iter().map(claim).collect::<Vec<_>>())
    };
    dialogue.iter().filter_map(of_event).flatten().collect()
}
