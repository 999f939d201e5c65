//! Deals the kinds of cases that an agent's devices have in common among them, so that together they play a covering set.
//!
//! Only the descriptions of the devices and the agent's metadata decide this. So every machine, every shard and every version of the
//! agent gets the same cases. Only a comparison prefers the devices that lead nearest to its change.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::pair::TestPair;
use super::plan::Plan;
use super::shares;
use super::target::HuntTarget;
use crate::execution::substitutes::ImpostorIndex;
use fencelab_base::fnv;

/// Creates the targets of the plan's shard, and tells each which kinds it leaves to other devices.
pub(super) fn create_targets(plan: &Plan, pairs: &[TestPair]) -> Vec<HuntTarget> {
    let mut impostors = ImpostorIndex::default();
    let targets: Vec<(&TestPair, HuntTarget)> = shares::in_shard(plan, pairs)
        .map(|(pair, cases)| (pair, HuntTarget::new(plan, pairs, pair, cases, &mut impostors)))
        .collect();
    let target_of = |pair: &TestPair| {
        targets.iter().find(|(other, _)| std::ptr::eq(*other, pair)).map(|(_, target)| target)
    };
    for group in groups(pairs) {
        if plan.faults.is_some() || group.len() < 2 || group.iter().all(|pair| target_of(pair).is_none()) {
            continue;
        }
        let mut devices_by_kind: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (index, pair) in group.iter().enumerate() {
            let of_other_shard = || HuntTarget::new(plan, pairs, pair, None, &mut impostors).shared_kinds();
            for kind in target_of(pair).map_or_else(of_other_shard, HuntTarget::shared_kinds) {
                devices_by_kind.entry(kind).or_default().push(index);
            }
        }
        for devices in devices_by_kind.values_mut() {
            if devices.iter().any(|index| !group[*index].is_far) {
                devices.retain(|index| !group[*index].is_far);
            }
        }
        for (index, pair) in group.iter().enumerate() {
            if let Some(target) = target_of(pair) {
                target.share(&kinds_of_others(index, &devices_by_kind), group.len());
            }
        }
    }
    targets.into_iter().map(|(_, target)| target).collect()
}

/// Groups the pairs that have the same agent and the same protocol. Each group is sorted by device.
fn groups(pairs: &[TestPair]) -> Vec<Vec<&TestPair>> {
    let protocol = |pair: &TestPair| pair.spec.faces.first().map(|face| face.protocol().to_owned());
    let mut groups: Vec<Vec<&TestPair>> = Vec::new();
    for pair in pairs {
        let is_alike = |other: &&TestPair| {
            Arc::ptr_eq(&other.subject, &pair.subject) && protocol(other) == protocol(pair)
        };
        match groups.iter_mut().find(|group| group.first().is_some_and(is_alike)) {
            Some(group) => group.push(pair),
            None => groups.push(vec![pair]),
        }
    }
    for group in &mut groups {
        group.sort_by_key(|pair| &pair.spec.id);
    }
    groups
}

/// Returns the kinds that another device than this one plays. `devices` lists the devices that have each kind.
fn kinds_of_others(device: usize, devices: &BTreeMap<String, Vec<usize>>) -> BTreeSet<String> {
    let chosen_device = |kind: &str, candidates: &[usize]| {
        // The low bits of the checksum are the least mixed.
        let turn = usize::try_from(fnv::hash_words([kind]) >> 32).unwrap_or_default();
        candidates.get(turn % candidates.len().max(1)).copied()
    };
    devices
        .iter()
        .filter(|(kind, candidates)| chosen_device(kind, candidates) != Some(device))
        .map(|(kind, _)| kind.clone())
        .collect()
}
