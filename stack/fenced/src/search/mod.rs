//! Searches for conditions under which a cluster of our daemons breaks its word, in virtual time.

mod cluster;
mod properties;
mod scenario;

use std::time::Duration;

use scenario::Scenario;

/// A mistake that a test plants in the core, to show that the search finds it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Defect {
    DelayIgnored,
    FailedLevelPasses,
    UnequalMerged,
}

impl Defect {
    #[cfg(not(test))]
    pub(crate) fn is_planted(self) -> bool {
        false
    }
}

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
    let judge =
        |scenario: &Scenario, tally: &mut Tally| properties::check(scenario, &cluster::run(scenario), tally);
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
    use std::cell::Cell;

    use super::*;

    thread_local!(static PLANTED: Cell<Option<Defect>> = const { Cell::new(None) });

    impl Defect {
        pub(crate) fn is_planted(self) -> bool {
            PLANTED.get() == Some(self)
        }
    }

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
    fn planted_defects_are_found() {
        for (defect, property) in [
            (Defect::DelayIgnored, "delays-hold"),
            (Defect::FailedLevelPasses, "no-false-success"),
            (Defect::UnequalMerged, "no-false-success"),
        ] {
            PLANTED.set(Some(defect));
            assert_eq!(
                (0..100)
                    .find_map(|seed| play(seed, &mut Tally::default()).err())
                    .map(|finding| finding.property),
                Some(property),
                "{defect:?}"
            );
        }
    }
}
