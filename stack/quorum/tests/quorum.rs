//! What the comparisons with corosync's programs cannot show: wrong files and wrong bytes.

use std::time::Duration;

use fencelab_quorum::arbiter::Arbiter;
use fencelab_quorum::client::{Client, Settings};
use fencelab_quorum::conf::Section;
use fencelab_quorum::qnet::{Message, Ring};
use fencelab_quorum::rules::Rules;
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

const FILE: &str = include_str!("../../../docs/examples/corosync.conf");

#[test]
fn mistakes_in_a_file_are_named() {
    for (line, words) in [
        ("two_node: yes", "line 8: two_node must be a number"),
        ("device { model: net }", "line 8: corosync allows nothing after"),
        ("device {", "line 6: the section `quorum` lacks"),
        ("two_node: 1\ndevice {\nmodel: net\n}", "refuses a device together with two_node"),
        ("Wait_For_All: 1", "Wait_For_All is no option"),
        ("auto_tie_breaker: 1\nauto_tie_breaker_node: 2,3", "as \"2\""),
    ] {
        let rules =
            Section::parse(&FILE.replace("auto_tie_breaker: 1", line)).and_then(|file| Rules::of(&file));
        let said = rules.map_or_else(|error| error.to_string(), |rules| rules.warnings.concat());
        assert!(said.contains(words), "{said}");
    }
}

/// Returns the last vote of one node, which has talked to an arbiter for `seconds`.
fn vote(seconds: u64, mut damage: impl FnMut(&mut u8)) -> Option<bool> {
    let settings = Settings::of(&Section::parse(FILE).unwrap()).unwrap();
    let (mut arbiter, mut client, mut vote) =
        (Arbiter::default(), Client::new(Duration::ZERO, &settings, 1), None);
    let mut carry = |message: Message| {
        let mut bytes = message.encode();
        bytes.iter_mut().for_each(&mut damage);
        Message::take(&mut bytes).ok().flatten()
    };
    for now in (0..seconds).map(Duration::from_secs) {
        vote = client.tick(now, &Ring { id: 1, members: [1, 2].into() }, Some(true)).ok()?;
        client.outbox.drain(..).filter_map(&mut carry).for_each(|message| arbiter.receive(now, 1, &message));
        arbiter
            .outbox
            .drain(..)
            .filter_map(|(_, message)| carry(message?))
            .try_for_each(|message| client.receive(&message))
            .ok()?;
    }
    vote
}

#[test]
fn a_new_arbiter_waits_for_the_votes_of_absent_nodes_to_end() {
    assert_eq!([vote(18, |_| ()), vote(25, |_| ())], [None, Some(true)]);
}

proptest! {
    #![proptest_config(Config { cases: 2000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..Config::default() })]

    #[test]
    fn damaged_messages_are_safe(damage in prop::collection::hash_map(0..900, prop_oneof![0..24_u8, any::<u8>()], 1..4)) {
        let mut positions = 0..;
        vote(25, |byte| *byte = positions.next().and_then(|at| damage.get(&at).copied()).unwrap_or(*byte));
    }
}
