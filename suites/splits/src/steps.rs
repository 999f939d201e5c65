//! Searches one configuration for steps that leave two partitions quorate.

use fencelab_quorum::Nodes;
use fencelab_quorum::cluster::{Cluster, Step};
use fencelab_quorum::rules::Rules;

use crate::scenario::Dice;

/// Returns a `corosync.conf` for nodes with these votes. It has no addresses, so that corosync-vqsim starts no node by itself.
#[must_use]
pub fn file(votes: &[u32], options: &str) -> String {
    let nodes: String = (1..)
        .zip(votes)
        .map(|(id, votes)| format!("node {{\nnodeid: {id}\nquorum_votes: {votes}\n}}\n"))
        .collect();
    format!(
        "totem {{\ncluster_name: lab\n}}\nquorum {{\nprovider: corosync_votequorum\n{options}\n}}\nnodelist {{\n{nodes}}}\n"
    )
}

/// Plays the steps of a seed. If they end in a split brain, it returns those that matter. A device votes for one partition only.
#[must_use]
pub fn split_brain(rules: &Rules, start: &Cluster<'_>, seed: u64) -> Option<Vec<Step>> {
    let (mut dice, mut cluster, mut steps) = (Dice::new(seed), start.clone(), Vec::new());
    let all: Nodes = rules.votes.keys().copied().collect();
    for _ in 0..12 {
        let ring = dice.pick(&cluster.rings().into_iter().chain([all.clone()]).collect::<Vec<_>>());
        let some = dice.some(&ring);
        let step = match dice.below(9) {
            0..3 => Step::Split([&ring - &some, some].into_iter().filter(|part| !part.is_empty()).collect()),
            3 => Step::Split(vec![if ring == all { ring } else { &all - &ring }]),
            4 => Step::Down(some),
            5 => Step::Leave(some),
            6 if rules.device_votes > 0 => Step::Vote(ring),
            _ => Step::Wait,
        };
        steps.extend(takes(&mut cluster, &step).then_some(step));
        if cluster.has_split_brain() {
            return Some(crate::shrink(steps, |fewer| {
                let mut cluster = start.clone();
                fewer.iter().all(|step| takes(&mut cluster, step)) && cluster.has_split_brain()
            }));
        }
    }
    None
}

fn takes(cluster: &mut Cluster<'_>, step: &Step) -> bool {
    !matches!(step, Step::Vote(ring) if !cluster.rings().contains(ring)) && cluster.take(step).is_ok()
}
