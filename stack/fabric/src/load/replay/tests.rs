//! Programs are recorded on one simulated link, and replayed on another, in virtual time.

use std::collections::{BTreeMap, HashMap};

use proptest::prelude::*;

use super::*;
use crate::load::ring::{nanoseconds, seconds};

/// A link on which each direction carries one piece at a time.
#[derive(Clone, Copy)]
struct SimulatedLink {
    seconds_per_kilobyte: f64,
    latency: f64,
    /// How late the timers of its nodes are.
    oversleep: f64,
    /// Whether the piece with this count is lost.
    loses: fn(usize, &ReplayPiece) -> bool,
}

const FAST: SimulatedLink =
    SimulatedLink { seconds_per_kilobyte: 1e-6, latency: 1e-5, oversleep: 0.0, loses: |_, _| false };
/// A message takes 17 ms, and occupies the link for that time.
const NARROW: SimulatedLink = SimulatedLink { seconds_per_kilobyte: 0.017, latency: 0.0, ..FAST };
/// A message takes 30 ms, beside any number of others.
const DISTANT: SimulatedLink = SimulatedLink { latency: 0.03, ..FAST };

#[derive(Debug)]
struct Outcome {
    received: u64,
    /// When the last message arrived.
    seconds: f64,
    /// When nothing was left to do.
    ended: f64,
    longest_delay: f64,
}

fn replay(transfers: &[RecordedTransfer], link: SimulatedLink) -> Outcome {
    let mut transfers = transfers.to_vec();
    transfers.sort_by(|one, other| one.seconds.total_cmp(&other.seconds));
    let rules = send_rules(&transfers);
    let mut nodes: Vec<_> =
        (0..4).map(|own| ReplayNode::new(&ReplayLoad::new(own, 0, false, &transfers, &rules))).collect();
    let mut in_flight = BTreeMap::new();
    let mut free_at: HashMap<_, u64> = HashMap::new();
    let (mut now, mut count) = (0, 0);
    loop {
        for (from, node) in nodes.iter_mut().enumerate() {
            node.queue_due(now, 0);
            while let Some(piece) = node.next_piece(1000) {
                let free_at = free_at.entry((from, piece.peer)).or_default();
                *free_at =
                    now.max(*free_at) + nanoseconds(link.seconds_per_kilobyte * piece.bytes as f64 / 1e3);
                count += 1;
                if !(link.loses)(count, &piece) {
                    in_flight.insert((*free_at + nanoseconds(link.latency), count), (from, piece));
                }
            }
        }

        let arrival = in_flight.first_key_value().map(|((time, _), _)| *time);
        let timers = nodes.iter().filter_map(ReplayNode::next_time);
        let Some(next) = timers.map(|time| time + nanoseconds(link.oversleep)).chain(arrival).min() else {
            break;
        };
        now = now.max(next);
        assert!(now < nanoseconds(600.0), "the replay hangs");
        if let Some(entry) = in_flight.first_entry().filter(|entry| entry.key().0 <= now) {
            let (from, piece) = entry.remove();
            let header = PieceHeader::parse(&piece.header.to_bytes()).unwrap();
            nodes[piece.peer].handle_piece(ReplayPiece { peer: from, header, ..piece }, now);
        }
    }

    let mut times = LatencyHistogram::default();
    nodes.iter().for_each(|node| times.add(&node.result.times));
    Outcome {
        received: times.count(),
        seconds: nodes.iter().map(|node| node.result.seconds).fold(0.0, f64::max),
        ended: seconds(now),
        longest_delay: times.quantiles().map_or(0.0, |quantiles| quantiles.max / 1e6),
    }
}

fn message(seconds: f64, from: NodeId, to: NodeId) -> RecordedTransfer {
    let connection = (1 << from) | (1 << to);
    RecordedTransfer { seconds, from, to, bytes: 1000, is_read: false, answered: None, connection }
}

/// Returns a factor near 1 that looks random.
fn jitter(count: usize) -> f64 {
    1.0 + (count * count * 7919 % 101) as f64 / 2000.0
}

/// Returns 100 rounds of messages, each with its sender, its receiver, and the time since the one before it.
fn rounds(round: &[(NodeId, NodeId, f64)]) -> Vec<RecordedTransfer> {
    let mut seconds = -round[0].2;
    let steps = round.iter().cycle().take(100 * round.len()).enumerate();
    let timed = steps.map(|(count, (from, to, gap))| {
        seconds += gap * jitter(count);
        message(seconds, *from, *to)
    });
    timed.collect()
}

/// Returns the messages of a timer during one second.
fn stream(from: NodeId, to: NodeId, first: f64, period: f64) -> Vec<RecordedTransfer> {
    let times = (0..).map(|count| first + f64::from(count) * period);
    times.take_while(|seconds| *seconds < 1.0).map(|seconds| message(seconds, from, to)).collect()
}

#[track_caller]
fn assert_takes(outcome: &Outcome, seconds: f64) {
    assert!((outcome.seconds / seconds - 1.0).abs() < 0.1, "{outcome:?} should take {seconds} s");
}

#[test]
fn on_a_slower_link_each_message_waits_for_the_one_before() {
    let ping_pong = rounds(&[(0, 1, 2e-4), (1, 0, 1e-4)]);
    let mut on_two_connections = ping_pong.clone();
    on_two_connections.iter_mut().for_each(|it| it.connection = it.from.try_into().unwrap());
    let programs = [
        ping_pong,
        on_two_connections,
        [stream(0, 1, 0.0, 0.002), stream(1, 0, 1e-4, 0.002)].concat(),
        rounds(&[(0, 1, 1e-4), (1, 2, 1e-4), (2, 0, 1e-4)]),
        rounds(&[(0, 1, 1e-4), (1, 0, 1e-4), (0, 2, 1e-4), (2, 0, 1e-4)]),
        rounds(&[(0, 1, 1e-4), (1, 2, 1e-4), (2, 1, 1e-4), (1, 0, 1e-4)]),
    ];
    for program in programs {
        let outcome = replay(&program, NARROW);
        assert_takes(&outcome, 0.017 * program.len() as f64);
        assert!(outcome.longest_delay < 0.019, "{outcome:?}");
    }
}

#[test]
fn on_a_faster_link_the_time_of_the_recorded_one_is_saved() {
    for [request, reply] in [[0.0167, 0.0167], [1e-4, 0.0334]] {
        let outcome = replay(&rounds(&[(0, 1, request), (1, 0, reply)]), FAST);
        assert!(outcome.received == 200 && outcome.seconds < 0.15, "{outcome:?}");
    }
}

#[test]
fn the_pause_before_a_request_is_kept() {
    let program = rounds(&[(0, 1, 0.07), (1, 0, 1e-4)]);
    assert_takes(&replay(&program, FAST), 7.0);
    assert_takes(&replay(&program, DISTANT), 13.0);
}

#[test]
fn late_timers_do_not_add_up() {
    let link = SimulatedLink { oversleep: 0.002, ..FAST };
    assert_takes(&replay(&rounds(&[(0, 1, 0.007), (1, 0, 1e-4)]), link), 0.72);
}

#[test]
fn a_release_without_a_reply_does_not_hide_the_wait_for_a_lock() {
    assert_takes(&replay(&rounds(&[(0, 1, 7e-4), (1, 0, 1e-4), (0, 1, 5e-5)]), DISTANT), 6.0);
}

#[test]
fn a_long_reply_is_awaited_to_its_end() {
    let program = rounds(&[(0, 1, 1e-4), (1, 0, 1e-4), (1, 0, 1e-5), (1, 0, 1e-5)]);
    assert_takes(&replay(&program, NARROW), 400.0 * 0.017);
}

#[test]
fn reads_wait_for_their_bytes() {
    let mut program = rounds(&[(0, 1, 7e-5)]);
    program.iter_mut().for_each(|it| (it.is_read, it.answered) = (true, Some(it.seconds + 5e-5)));
    assert_takes(&replay(&program, DISTANT), 6.0);
}

#[test]
fn requests_that_were_open_together_stay_so() {
    let program = [stream(0, 1, 0.0, 0.0007), stream(1, 0, 0.0025, 0.0007)].map(|all| all[..400].to_vec());
    assert_takes(&replay(&program.concat(), DISTANT), 6.0);
}

#[test]
fn clients_do_not_wait_for_each_other() {
    let program = rounds(&[(1, 0, 3e-4), (0, 1, 2e-5), (2, 0, 3e-4), (0, 2, 2e-5)]);
    assert_takes(&replay(&program, DISTANT), 6.0);
}

#[test]
fn streams_keep_their_pace_on_any_link_that_carries_them() {
    let mut on_its_own_connection = stream(1, 0, 0.005, 0.01);
    on_its_own_connection.iter_mut().for_each(|it| it.connection = 99);
    let mut once_ahead = stream(1, 0, 1e-4, 0.01);
    once_ahead[50].seconds -= 2e-4;
    let mut often_behind = stream(1, 0, 0.0099, 0.01);
    often_behind.iter_mut().step_by(20).for_each(|it| it.seconds += 2e-4);
    let ways_back = [
        Vec::new(),
        stream(1, 0, 0.0901, 0.1),
        stream(1, 0, 0.0101, 0.02),
        stream(1, 0, 0.0, 0.01),
        stream(1, 0, 0.003, 0.007),
        stream(1, 0, 0.003, 0.010_03),
        on_its_own_connection,
        once_ahead,
        often_behind,
        [stream(1, 2, 0.001, 0.004), stream(2, 0, 0.002, 0.013)].concat(),
    ];
    for (count, way_back) in ways_back.into_iter().enumerate() {
        let program = [stream(0, 1, 0.0, 0.01), way_back].concat();
        let seconds = [FAST, DISTANT].map(|link| replay(&program, link).seconds);
        assert!(seconds.iter().all(|seconds| (0.98..1.04).contains(seconds)), "{count}: {seconds:?}");
    }
}

#[test]
fn timers_that_alternate_are_not_sped_up() {
    assert_takes(&replay(&[stream(0, 1, 0.0, 0.01), stream(1, 0, 0.005, 0.01)].concat(), FAST), 1.0);
}

#[test]
fn a_stream_queues_on_a_link_that_is_too_narrow() {
    assert!(replay(&stream(0, 1, 0.0, 0.01), NARROW).longest_delay > 0.7);
}

#[test]
fn a_loss_costs_one_wait() {
    let link = SimulatedLink {
        loses: |_, piece| matches!(piece.header, PieceHeader::Part { number, .. } if number % 31 == 7),
        ..FAST
    };
    let outcome = replay(&rounds(&[(0, 1, 1e-4), (1, 2, 1e-4), (2, 0, 1e-4)]), link);
    assert_eq!(outcome.received, 290);
    assert_takes(&outcome, 10.0 * 0.05);
}

#[test]
fn a_message_that_is_only_slow_is_not_given_up() {
    let link = SimulatedLink { latency: 0.4, ..FAST };
    assert_takes(&replay(&rounds(&[(0, 1, 2e-4), (1, 0, 1e-4)]), link), 80.0);
}

#[test]
fn a_silent_node_is_waited_for_once() {
    let link = SimulatedLink { loses: |_, piece| piece.peer == 0, ..FAST };
    let outcome = replay(&rounds(&[(0, 1, 2e-4), (1, 0, 1e-4)]), link);
    assert_eq!(outcome.received, 100);
    assert_takes(&outcome, 3.0);
}

#[test]
fn a_link_that_loses_all_messages_is_not_asked_about_each() {
    let link = SimulatedLink { loses: |_, piece| piece.bytes > HEADER_BYTES, ..FAST };
    let outcome = replay(&rounds(&[(0, 1, 2e-4), (1, 0, 1e-4)]), link);
    assert!(outcome.ended < 6.5, "{outcome:?}");
}

#[test]
fn a_regular_loss_does_not_stall_the_questions() {
    let losses: [fn(usize, &ReplayPiece) -> bool; 3] =
        [|count, _| count % 2 == 0, |count, _| count % 3 == 0, |count, _| count % 4 == 0];
    for loses in losses {
        let outcome = replay(&rounds(&[(0, 1, 2e-4), (1, 0, 1e-4)]), SimulatedLink { loses, ..FAST });
        assert!(outcome.ended < 20.0, "{outcome:?}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(32))]

    #[test]
    fn any_recording_is_played_to_its_end(
        messages in prop::collection::vec((0..3_usize, 1..3_usize, 0..4_u8, 0..2_u32, prop::bool::weighted(0.1)), 0..40),
    ) {
        let mut seconds = 0.0;
        let mut program = Vec::new();
        for (from, step, gap, connection, is_read) in messages {
            seconds += f64::from(gap).powi(4) * 1e-4;
            let answered = is_read.then_some(seconds + f64::from(connection) * 1e-3);
            program.push(RecordedTransfer { is_read, answered, connection, ..message(seconds, from, (from + step) % 3) });
        }

        prop_assert_eq!(replay(&program, FAST).received, program.len() as u64);
        replay(&program, SimulatedLink { loses: |count, _| count * count % 7 == 1, ..FAST });
    }
}
