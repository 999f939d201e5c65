//! The history of fencing. Entries keep the form in which peers and clients get them.

use std::collections::BTreeMap;
use std::time::Duration;

use crate::{Element, Outcome};

const ENTRIES_MAX: usize = 500;
pub(crate) const DONE: u8 = 2;
pub(crate) const FAILED: u8 = 4;

/// The attributes that say who has asked for what.
pub(crate) const REQUEST: [&str; 6] =
    ["st_remote_op", "st_target", "st_device_action", "st_origin", "st_clientid", "st_clientname"];

/// Of two versions of an entry, the one with the higher rank is right. Only a peer that has seen a success reports one.
pub(crate) fn rank(entry: &Element) -> u8 {
    match entry.number("st_state") {
        DONE => 2,
        FAILED => 1,
        _ => 0,
    }
}

pub(crate) fn pending(request: &Element) -> Element {
    Element::new("st_execute").copying(request, &REQUEST).with("st_state", 0).with("st_date", 0)
}

pub(crate) fn ended(request: &Element, delegate: &str, outcome: &Outcome, date: Duration) -> Element {
    let entry = pending(request)
        .with("st_delegate", delegate)
        .with("st_state", if outcome.is_ok() { DONE } else { FAILED });
    outcome
        .write(entry)
        .with("st_output", "")
        .with("st_date", date.as_secs())
        .with("st_date_nsec", date.subsec_nanos())
}

#[derive(Default)]
pub(crate) struct History(pub(crate) BTreeMap<String, Element>);

impl History {
    /// Takes an entry, and returns whether it was news.
    pub(crate) fn merge(&mut self, entry: Element) -> bool {
        let id = entry.get("st_remote_op").to_owned();
        if id.is_empty() || self.0.get(&id).map(rank) >= Some(rank(&entry)) {
            return false;
        }
        self.0.insert(id, entry);
        if self.0.len() > ENTRIES_MAX {
            let oldest = self
                .0
                .iter()
                .min_by_key(|(_, entry)| (rank(entry) == 0, entry.number::<u64>("st_date")))
                .map(|(id, _)| id.clone());
            self.0.remove(&oldest.unwrap_or_default());
        }
        true
    }

    /// Returns the entries about a node, or all if `target` is empty.
    pub(crate) fn list(&self, target: &str) -> Element {
        Element::new("st_history")
            .holding(self.0.values().filter(|entry| ["", entry.get("st_target")].contains(&target)).cloned())
    }

    pub(crate) fn clear(&mut self, target: &str) {
        self.0.retain(|_, entry| rank(entry) == 0 || !["", entry.get("st_target")].contains(&target));
    }

    /// Returns whether the last success for a node was this action, at `since` or later.
    pub(crate) fn has_done(&self, target: &str, action: &str, since: u64) -> bool {
        let date = |entry: &&Element| (entry.number::<u64>("st_date"), entry.number::<u64>("st_date_nsec"));
        let last = self
            .0
            .values()
            .filter(|entry| entry.get("st_target") == target && entry.number::<u8>("st_state") == DONE)
            .max_by_key(date);
        last.is_some_and(|entry| entry.get("st_device_action") == action && date(&entry).0 >= since)
    }
}
