//! The statistics of captures of corosync.

use fencelab_peers::captures;
use fencelab_recorder::fabric::load;
use fencelab_recorder::import::fabric::FabricProtocol;

use crate::common::fabric_captures::{KNET, UDPU, import_path, statistics};

#[test]
fn the_engineer_sees_rings_rotations_and_load() {
    for path in captures::named(KNET) {
        let imported = import_path(&path, FabricProtocol::Corosync);
        let seen = statistics(&imported.transcript);
        let words: Vec<&str> = seen.membership.iter().map(|(_, words)| words.as_str()).collect();
        let count = |start: &str, end: &str| {
            words.iter().filter(|words| words.starts_with(start) && words.ends_with(end)).count()
        };
        // The two nodes meet, and once more after their cable was cut.
        assert_eq!(count("ring 1.", " is formed of nodes 1, 2"), 2, "{words:#?}");
        assert!(count("node 1 asks for a new membership", "") >= 2, "{words:#?}");
        assert_eq!(count("node 1 leaves", ""), 1, "{words:#?}");
        // All tokens but those that were sent again and the first at each node.
        let rotations: usize = seen.rotations.values().map(|times| times.count).sum();
        assert_eq!(rotations as u64 + seen.tokens_again + 2, seen.kinds["totem token"]);
        let [one, two] = [1, 2].map(|node| seen.rotations[&node]);
        assert!(one.p50 <= one.p99 && one.p99 <= one.max && two.max < seen.duration);
        assert_eq!(seen.pongs[&0].count as u64 + seen.unanswered, seen.kinds["knet ping"]);
        assert_eq!(seen.messages.count, load(&imported.transcript).len());
        let text = seen.to_string();
        let line = format!("token rotation at node 2: {} times, p50 ", two.count);
        assert!(text.contains(&line), "{text}");
    }
}

#[test]
fn copies_are_distinguished_from_what_is_sent_again() {
    // After its links came back a node has more sockets to the same peer, and each message goes out more than once.
    for path in captures::named(UDPU) {
        let imported = import_path(&path, FabricProtocol::Corosync);
        let seen = statistics(&imported.transcript);
        assert!(seen.copies > 0);
        assert_eq!(seen.retransmitted, 0);
        assert_eq!(load(&imported.transcript).len() as u64 + seen.copies, seen.kinds["totem mcast"]);
    }
}
