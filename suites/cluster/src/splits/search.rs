//! Plays the scenario of a seed, and removes the faults that a finding does not need.

use crate::simulation::{ScenarioFinding, ShrinkStrategy, shrink};

use crate::splits::scenario::SplitScenario;
use crate::splits::{quorum, tickets};

/// The part of the stack that a search tests.
#[derive(Clone, Copy, Debug)]
pub enum SearchSubject {
    /// votequorum's rules, with our device and arbiter.
    Quorum,
    /// Our ticket daemon.
    Tickets,
    /// A model of the rules of booth 1.2.
    Booth,
}

impl SearchSubject {
    /// Plays the scenario of a seed, and returns how often the quorum or the ticket was gained.
    ///
    /// # Errors
    /// A property is broken.
    pub fn play(self, seed: u64) -> Result<usize, ScenarioFinding> {
        self.search(SplitScenario::draw(seed))
    }

    fn search(self, scenario: SplitScenario) -> Result<usize, ScenarioFinding> {
        let run = |troubles: &[_]| {
            let scenario = SplitScenario { troubles: troubles.to_vec(), ..scenario.clone() };
            match self {
                Self::Quorum => quorum::run(&scenario),
                Self::Tickets => tickets::run(&scenario, false),
                Self::Booth => tickets::run(&scenario, true),
            }
        };
        let first = match run(&scenario.troubles) {
            Ok(gains) => return Ok(gains),
            Err(finding) => finding,
        };
        let needed = shrink(scenario.troubles.clone(), ShrinkStrategy::SinglesAndPairs, |fewer| {
            run(fewer).is_err_and(|finding| finding.property == first.property)
        });
        run(&needed)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn our_quorum_and_tickets_break_no_property() {
        for subject in [SearchSubject::Quorum, SearchSubject::Tickets] {
            let gains: usize = (0..100)
                .map(|seed| subject.play(seed).unwrap_or_else(|finding| panic!("{seed}: {finding:#?}")))
                .sum();
            assert!(gains > 150, "{subject:?} was gained only {gains} times");
        }
    }

    #[test]
    fn two_candidates_do_not_block_each_other() {
        SearchSubject::Tickets.play(2136).unwrap();
        SearchSubject::Tickets.play(128_162).unwrap();
    }

    #[test]
    fn candidates_that_cannot_win_do_not_block_one_that_can() {
        SearchSubject::Tickets.play(970).unwrap();
    }

    #[test]
    fn a_clock_far_beyond_the_limit_is_found() {
        for (subject, property) in
            [(SearchSubject::Quorum, "one-quorum"), (SearchSubject::Tickets, "one-holder")]
        {
            let findings = (0..300).map(SplitScenario::draw).filter_map(|mut scenario| {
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
                .filter_map(|seed| SearchSubject::Booth.play(seed).err())
                .any(|finding| finding.property == "one-holder-after-reconnection")
        );
    }
}
