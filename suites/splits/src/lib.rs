//! Searches quorum and tickets for faults that show in a split, in virtual time.

mod booth;
mod network;
mod quorum;
mod scenario;
pub mod steps;
mod tickets;
pub mod vqsim;

use std::time::Duration;

use scenario::Scenario;

/// What is searched.
#[derive(Clone, Copy, Debug)]
pub enum Subject {
    /// votequorum's rules, with our device and arbiter.
    Quorum,
    /// Our ticket daemon.
    Tickets,
    /// A model of the rules of booth 1.2.
    Booth,
}

/// A broken property.
#[derive(Debug)]
pub struct Finding {
    /// Its name.
    pub property: &'static str,
    /// The cluster.
    pub scenario: String,
    /// What happened up to then. No trouble can be left out of it.
    pub story: Vec<(Duration, String)>,
}

impl Subject {
    /// Plays the scenario of a seed, and returns how often the quorum or the ticket was gained.
    ///
    /// # Errors
    /// A property is broken.
    pub fn play(self, seed: u64) -> Result<usize, Finding> {
        self.search(Scenario::draw(seed))
    }

    fn search(self, scenario: Scenario) -> Result<usize, Finding> {
        let run = |troubles: &[_]| {
            let scenario = Scenario { troubles: troubles.to_vec(), ..scenario.clone() };
            match self {
                Self::Quorum => quorum::run(&scenario),
                Self::Tickets => tickets::run(&scenario, false),
                Self::Booth => tickets::run(&scenario, true),
            }
        };
        run(&scenario.troubles).or_else(|first| {
            run(&shrink(scenario.troubles.clone(), |fewer| {
                run(fewer).is_err_and(|it| it.property == first.property)
            }))
        })
    }
}

/// Leaves out one or two items at a time, for as long as the rest still fails.
fn shrink<T: Clone>(mut items: Vec<T>, fails: impl Fn(&[T]) -> bool) -> Vec<T> {
    loop {
        let ranges = (1..=2).flat_map(|count| (count..=items.len()).rev().map(move |end| (end - count, end)));
        match ranges.map(|(start, end)| [&items[..start], &items[end..]].concat()).find(|fewer| fails(fewer))
        {
            Some(fewer) => items = fewer,
            None => return items,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn our_cores_keep_their_word() {
        for subject in [Subject::Quorum, Subject::Tickets] {
            let gains: usize = (0..100)
                .map(|seed| subject.play(seed).unwrap_or_else(|finding| panic!("{seed}: {finding:#?}")))
                .sum();
            assert!(gains > 150, "{subject:?} was gained only {gains} times");
        }
    }

    #[test]
    fn two_candidates_do_not_block_each_other() {
        Subject::Tickets.play(2136).unwrap();
    }

    #[test]
    fn a_clock_far_beyond_the_limit_is_found() {
        for (subject, property) in [(Subject::Quorum, "one-quorum"), (Subject::Tickets, "one-holder")] {
            let findings = (0..300).map(Scenario::draw).filter_map(|mut scenario| {
                scenario.clocks[1] = 150;
                subject.search(scenario).err()
            });
            assert!(findings.into_iter().any(|finding| finding.property == property), "{subject:?}");
        }
    }

    #[test]
    fn booth_grants_twice_after_a_reconnection() {
        assert!(
            (5500..6000)
                .filter_map(|seed| Subject::Booth.play(seed).err())
                .any(|finding| finding.property == "one-holder-after-reconnection")
        );
    }
}
