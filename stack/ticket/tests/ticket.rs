//! What the search and the runs beside booth do not show.

use std::collections::VecDeque;
use std::time::Duration;

use fencelab_ticket::config::Config;
use fencelab_ticket::lease::{Effect, Event, Lease, State};
use fencelab_ticket::wire::{Body, Code, Codec, Message};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

fn config(more: &str) -> anyhow::Result<Config> {
    Config::parse(
        &format!("site=192.0.2.1\nsite = '192.0.2.2' # two\narbitrator=192.0.2.3\nticket=t\n{more}"),
        |_| None,
    )
}

#[test]
fn mistakes_in_a_file_are_named() {
    for (line, words) in [
        ("expire = 1m", "line 5: write expire in seconds"),
        ("Expire=9", "lower case"),
        ("expire=60", "renewal-freq"),
        ("ticket=a b", "letters"),
    ] {
        assert!(format!("{:#}", config(line).unwrap_err()).contains(words), "{line}");
    }
}

#[test]
fn every_signed_byte_counts() {
    let codec = Codec::new(config("").unwrap(), Some(b"a shared key\n")).unwrap();
    let bytes = codec.encode(Duration::ZERO, 1, &Message::default(), Body::Ticket("t"));
    assert_eq!(codec.decode(&bytes).unwrap().from, Some(1));
    for at in 0..124 {
        let mut changed = bytes.clone();
        changed[at] ^= 1;
        assert!(codec.decode(&changed).is_err() && codec.decode(&bytes[..at]).is_err());
    }
}

#[test]
fn a_site_that_has_missed_a_revocation_does_not_take_the_ticket() {
    let config = config("").unwrap();
    for revokes in [false, true] {
        let mut members =
            [0, 1, 2].map(|own| Lease::new(&config.members, &config.tickets[0], own, State::default(), 1));
        let mut events = VecDeque::from([(0, Event::Grant { is_forced: false })]);
        for second in 0..2000 {
            let absent = match second {
                ..10 => 9,
                10..20 => 1,
                _ => 0,
            };
            events.extend(
                (revokes && second == 15)
                    .then_some((0, Event::Revoke))
                    .into_iter()
                    .chain((0..3).map(|own| (own, Event::Tick))),
            );
            while let Some((own, event)) = events.pop_front() {
                events.extend(
                    members[own].handle(Duration::from_secs(second), event).into_iter().filter_map(
                        |effect| match effect {
                            Effect::Send(to, message) if ![own, to].contains(&absent) => {
                                Some((to, Event::Message(own, message)))
                            }
                            Effect::Check => Some((own, Event::Checked(true))),
                            _ => None,
                        },
                    ),
                );
            }
        }
        assert_eq!(members.map(|member| member.state().is_granted), [false, !revokes, false]);
    }
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_message_is_safe(messages: [(usize, usize, u8, bool); 32]) {
        let codec = Codec::new(config("").unwrap(), None).unwrap();
        let mut lease = Lease::new(&codec.config.members, &codec.config.tickets[0], 0, State::default(), 1);
        for (hour, (kind, at, byte, is_last_term)) in (0..).zip(messages) {
            let command = [Code::STATE, Code::ASK_VOTE, Code::VOTE, Code::HEARTBEAT, Code::UPDATE, Code::REVOCATION][kind % 6];
            let message = Message { command, leader: Some(at % 3), term: if is_last_term { u32::MAX } else { 1 }, ..Message::default() };
            let mut bytes = codec.encode(Duration::ZERO, 1, &message, Body::Ticket("t"));
            bytes[at % 124] = byte;
            let received = codec.decode(&bytes).map(|packet| Event::Message(1, packet.message));
            for event in [Event::Tick, Event::Checked(true)].into_iter().chain(received) {
                lease.handle(Duration::from_secs(3600 * hour), event);
            }
            prop_assert!(!lease.state().is_granted, "nobody has acknowledged anything");
        }
    }
}
