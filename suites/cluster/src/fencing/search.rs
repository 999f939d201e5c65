//! Plays a scenario, and removes the events that a finding does not need.

use crate::simulation::{ScenarioFinding, ShrinkStrategy, shrink};

use crate::fencing::cluster::{self, MessageTampering};
use crate::fencing::properties::{self, RequestTally};
use crate::fencing::scenario::Scenario;

/// Plays the scenario of a seed, and adds its requests to the tally.
///
/// # Errors
/// A property is broken.
pub fn play(seed: u64, tally: &mut RequestTally) -> Result<(), ScenarioFinding> {
    play_with(seed, tally, |_| {})
}

fn play_with(
    seed: u64,
    tally: &mut RequestTally,
    tampering: MessageTampering,
) -> Result<(), ScenarioFinding> {
    let judge = |scenario: &Scenario, tally: &mut RequestTally| {
        properties::check(scenario, &cluster::run(scenario, tampering), tally)
    };
    let scenario = Scenario::draw(seed);
    let Err(mut finding) = judge(&scenario, tally) else { return Ok(()) };
    shrink(scenario.events.clone(), ShrinkStrategy::OnePass, |fewer| {
        match judge(&Scenario { events: fewer.to_vec(), ..scenario }, &mut RequestTally::default()) {
            Err(shorter) if shorter.property == finding.property => {
                finding = shorter;
                true
            }
            _ => false,
        }
    });
    Err(finding)
}

#[cfg(test)]
mod tests {
    use fencelab_fenced::message::{PeerMessage, RequestDelay};
    use fencelab_fenced::{ActionOutcome, FenceAction};

    use super::*;

    #[test]
    fn the_daemons_break_no_property() {
        let mut tally = RequestTally::default();
        for seed in 0..300 {
            play(seed, &mut tally).unwrap_or_else(|finding| panic!("seed {seed}: {finding:#?}"));
        }
        assert!(
            tally.deceived > 0 && (tally.requests / 3..tally.requests).contains(&tally.successes),
            "{tally:?}"
        );
    }

    /// A leader misses its own announcement of a success, and is then asked to fence the node again.
    #[test]
    fn a_request_does_not_share_a_result_that_is_older_than_itself() {
        play(125_729, &mut RequestTally::default()).unwrap_or_else(|finding| panic!("{finding:#?}"));
    }

    #[test]
    fn misbehaving_daemons_are_found() {
        fn skip_delays(message: &mut PeerMessage) {
            if let PeerMessage::Order { job, .. } = message {
                job.delay = RequestDelay::Disabled;
            }
        }
        fn hide_failures(message: &mut PeerMessage) {
            if let PeerMessage::Reply(reply) = message {
                reply.outcome = ActionOutcome::SUCCESS;
            }
        }
        fn only_switch_on(message: &mut PeerMessage) {
            if let PeerMessage::Order { job, .. } = message {
                job.action = FenceAction::On;
            }
        }
        for (tampering, property) in [
            (skip_delays as MessageTampering, "delays-hold"),
            (hide_failures, "no-false-success"),
            (only_switch_on, "no-false-success"),
        ] {
            let finding =
                (0..100).find_map(|seed| play_with(seed, &mut RequestTally::default(), tampering).err());
            assert_eq!(finding.map(|finding| finding.property), Some(property));
        }
    }
}
