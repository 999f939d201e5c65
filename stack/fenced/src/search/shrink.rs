//! Plays a scenario, and removes the events that a finding does not need.

use std::time::Duration;

use super::cluster::{self, Tampering};
use super::properties;
use super::scenario::Scenario;

/// What has come of the requests in scenarios without a finding.
#[derive(Debug, Default)]
pub struct Tally {
    /// The number of requests.
    pub requests: usize,
    /// The number of those that succeeded.
    pub successes: usize,
    /// The number of successes that rest on an agent's lie, which no daemon can see.
    pub deceived: usize,
}

/// A broken property.
#[derive(Debug)]
pub struct Finding {
    /// Its name.
    pub property: &'static str,
    /// The scenario, without the events that do not matter.
    pub scenario: String,
    /// What happened up to then.
    pub story: Vec<(Duration, String)>,
}

/// Plays the scenario of a seed.
///
/// # Errors
/// A property is broken.
pub fn play(seed: u64, tally: &mut Tally) -> Result<(), Finding> {
    play_with(seed, tally, |_| {})
}

fn play_with(seed: u64, tally: &mut Tally, tampering: Tampering) -> Result<(), Finding> {
    let judge = |scenario: &Scenario, tally: &mut Tally| {
        properties::check(scenario, &cluster::run(scenario, tampering), tally)
    };
    let mut scenario = Scenario::draw(seed);
    let Err(mut finding) = judge(&scenario, tally) else { return Ok(()) };
    for at in (0..scenario.events.len()).rev() {
        let event = scenario.events.remove(at);
        match judge(&scenario, &mut Tally::default()) {
            Err(shorter) if shorter.property == finding.property => finding = shorter,
            _ => scenario.events.insert(at, event),
        }
    }
    Err(finding)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{Delay, PeerMessage};
    use crate::{Action, Outcome};

    #[test]
    fn the_core_keeps_its_word() {
        let mut tally = Tally::default();
        for seed in 0..300 {
            play(seed, &mut tally).unwrap_or_else(|finding| panic!("seed {seed}: {finding:#?}"));
        }
        assert!(
            tally.deceived > 0 && (tally.requests / 3..tally.requests).contains(&tally.successes),
            "{tally:?}"
        );
    }

    #[test]
    fn misbehaving_daemons_are_found() {
        fn skip_delays(message: &mut PeerMessage) {
            if let PeerMessage::Order { job, .. } = message {
                job.delay = Delay::Disabled;
            }
        }
        fn hide_failures(message: &mut PeerMessage) {
            if let PeerMessage::Reply(reply) = message {
                reply.outcome = Outcome::SUCCESS;
            }
        }
        fn only_switch_on(message: &mut PeerMessage) {
            if let PeerMessage::Order { job, .. } = message {
                job.action = Action::On;
            }
        }
        for (tampering, property) in [
            (skip_delays as Tampering, "delays-hold"),
            (hide_failures, "no-false-success"),
            (only_switch_on, "no-false-success"),
        ] {
            let finding = (0..100).find_map(|seed| play_with(seed, &mut Tally::default(), tampering).err());
            assert_eq!(finding.map(|finding| finding.property), Some(property));
        }
    }
}
