//! Rules out the requests that cannot be a power command, by the other places in which they were sent.

use std::collections::BTreeSet;

use crate::plant::PowerCommand;

/// What each recorded request was sent for. `K` is what equal requests have in common.
///
/// A request is ruled out by what a recording shows, and never by its absence.
#[derive(Clone, Debug)]
pub struct RequestUses<K> {
    harmless: BTreeSet<K>,
    toward_off: BTreeSet<K>,
    toward_on: BTreeSet<K>,
}

impl<K: Ord> RequestUses<K> {
    /// Starts with the requests that were sent where nothing was switched.
    pub fn with_harmless(requests: impl IntoIterator<Item = K>) -> Self {
        Self {
            harmless: requests.into_iter().collect(),
            toward_off: BTreeSet::new(),
            toward_on: BTreeSet::new(),
        }
    }

    /// Adds requests that were sent on the way to off or to on. Those of a cycle rule nothing out, because it may
    /// consist of both.
    pub fn add_toward(&mut self, goal: PowerCommand, requests: impl IntoIterator<Item = K>) {
        match goal {
            PowerCommand::Off => self.toward_off.extend(requests),
            PowerCommand::On => self.toward_on.extend(requests),
            _ => {}
        }
    }

    /// Returns whether a request was sent where nothing was switched.
    pub fn is_harmless(&self, request: &K) -> bool {
        self.harmless.contains(request)
    }

    /// Returns whether a request may be this command, or for a cycle one of its halves.
    pub fn may_cause(&self, request: &K, command: PowerCommand) -> bool {
        let [off, on] = [&self.toward_off, &self.toward_on].map(|requests| requests.contains(request));
        let is_ruled_out = match command {
            PowerCommand::Off => on,
            PowerCommand::On => off,
            _ => off && on,
        };
        !is_ruled_out && !self.is_harmless(request)
    }

    /// Returns whether a request may be this command and no other.
    pub fn is_own(&self, request: &K, command: PowerCommand) -> bool {
        match command {
            PowerCommand::Off | PowerCommand::On => self.may_cause(request, command),
            _ => self.may_cause(request, PowerCommand::Off) && self.may_cause(request, PowerCommand::On),
        }
    }
}
