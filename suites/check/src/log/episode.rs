//! Groups the lines that name a target by fencing. The repeated attempts of one request are one fencing.

use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;

/// The longest pause between two attempts, in seconds. After it has given up, Pacemaker tries again every 15 minutes.
const RETRY_PAUSE_SECONDS: i64 = 20 * 60;
/// The time for which other nodes may still log a fencing after its success, because their clocks differ.
const ECHO_SECONDS: i64 = 120;
/// Lines that are at most this number of seconds apart count as simultaneous.
const SAME_MOMENT_SECONDS: i64 = 2;
/// The number of earlier fencings among which a line's own is searched.
const LOOK_BACK: usize = 256;

/// The lines of one fencing.
pub(super) struct Episode<'a> {
    pub(super) target: &'a str,
    pub(super) is_unfencing: bool,
    /// There is at least one.
    pub(super) events: Vec<&'a LogEvent>,
    success: Option<&'a LogEvent>,
    /// The last line with a result.
    result: Option<&'a LogEvent>,
    /// The clients that asked for it. `None` stands for the cluster itself.
    clients: Vec<Option<&'a str>>,
    /// The first line in which each node logged the success. Such a node is called informed.
    informed: Vec<&'a LogEvent>,
    /// Whether the only node that knew of it has started anew before any result.
    is_forgotten: bool,
}

impl<'a> Episode<'a> {
    pub(super) fn start(&self) -> i64 {
        self.events[0].second
    }

    pub(super) fn end(&self) -> i64 {
        self.events[self.events.len() - 1].second
    }

    pub(super) fn all(&self, fact: Fact) -> impl DoubleEndedIterator<Item = &'a LogEvent> {
        self.events.iter().copied().filter(move |event| event.fact == fact)
    }

    pub(super) fn first(&self, fact: Fact) -> Option<&'a LogEvent> {
        self.all(fact).next()
    }

    pub(super) fn success(&self) -> Option<&'a LogEvent> {
        self.success
    }

    /// Returns the lines that say that an attempt failed.
    pub(super) fn failures(&self) -> impl DoubleEndedIterator<Item = &'a LogEvent> {
        let is_failure = |event: &&LogEvent| {
            event.fact == Fact::GaveUp || event.is_result() && event.succeeded == Some(false)
        };
        self.events.iter().copied().filter(is_failure)
    }

    /// Returns whether anything was tried, and not only decided.
    pub(super) fn was_requested(&self) -> bool {
        self.events
            .iter()
            .any(|event| !matches!(event.fact, Fact::Unclean | Fact::Scheduled) && !is_unclean_status(event))
    }

    /// Returns the node that has logged all its lines, if the logs name one.
    pub(super) fn only_host(&self) -> Option<&'a str> {
        let host = self.events[0].entry.host.as_str();
        (!host.is_empty() && self.events.iter().all(|event| event.is_from(host))).then_some(host)
    }

    /// Returns whether nothing says how it ended.
    pub(super) fn is_open(&self) -> bool {
        self.success.is_none() && self.failures().next().is_none()
    }

    /// Returns whether both fence the same node, or both unfence it.
    pub(super) fn is_like(&self, other: &Self) -> bool {
        self.is_unfencing == other.is_unfencing && is_same_node(self.target, other.target)
    }

    fn has_client_of(&self, event: &LogEvent) -> bool {
        !event.client.is_empty() && self.clients.contains(&event.outside_client())
    }

    /// Returns whether a line about the same target belongs to this fencing, and not to a later one.
    fn takes(&self, event: &LogEvent) -> bool {
        if self.is_forgotten || event.second > self.end() + RETRY_PAUSE_SECONDS {
            return false;
        }
        // After a result, a line of another client begins a new fencing.
        let is_other_client =
            !event.client.is_empty() && !self.clients.is_empty() && !self.has_client_of(event);
        // Pacemaker merges equal requests, and answers them at the same moment.
        let is_after_end = |result: &LogEvent| {
            event.fact == Fact::Requested || event.second > result.second + SAME_MOMENT_SECONDS
        };
        if is_other_client && !event.is_confirmation() && self.result.is_some_and(is_after_end) {
            return false;
        }
        let Some(success) = self.success else { return true };
        let informed = self.informed.iter().find(|line| line.shares_host_with(event));
        // The fencing has succeeded, so it only takes lines that still report on it.
        match informed {
            _ if event.second > success.second + ECHO_SECONDS => false,
            _ if event.fact == Fact::Survived => true,
            // An informed node may log the same success in several lines.
            Some(line) if event.succeeded == Some(true) => event.second <= line.second + 5,
            // The history has the time of another node's clock.
            _ if event.fact == Fact::Summary && event.succeeded == Some(false) => {
                event.second <= success.second + SAME_MOMENT_SECONDS && self.failures().next().is_some()
            }
            // Any other line of an informed node is about a new fencing, except for a confirmation.
            Some(_) => event.is_confirmation(),
            // This node has not logged the success yet, so its line is about this fencing. Only a later
            // failure begins a new one, and only if no attempt of this one has failed.
            None => {
                event.succeeded != Some(false)
                    || event.second <= success.second + SAME_MOMENT_SECONDS
                    || self.failures().next().is_some()
            }
        }
    }

    fn add(&mut self, event: &'a LogEvent) {
        self.events.push(event);
        if !event.client.is_empty() && !self.has_client_of(event) && self.clients.len() < LOOK_BACK {
            self.clients.push(event.outside_client());
        }
        if event.is_result() {
            self.result = Some(event);
        }
        if event.fact == Fact::Confirmed || event.is_result() && event.succeeded == Some(true) {
            self.success.get_or_insert(event);
            let informs = if event.fact == Fact::Summary {
                // The result of `pcs stonith fence` is often pasted above the log that leads to it. So a
                // summary counts only if it has a time and is the first line of the fencing.
                event.entry.timestamp.is_some() && self.events.len() == 1
            } else {
                !self.informed.iter().any(|line| line.shares_host_with(event))
            };
            if informs {
                self.informed.push(event);
            }
        }
    }
}

fn is_unclean_status(event: &LogEvent) -> bool {
    event.fact == Fact::Summary && event.text == "UNCLEAN"
}

/// Returns the node whose fencing a line is part of.
fn target_of(event: &LogEvent) -> Option<&str> {
    match event.fact {
        Fact::ResetReceived | Fact::SelfReset | Fact::Survived => {
            Some(if event.entry.host.is_empty() { "the node of this log" } else { &event.entry.host })
        }
        Fact::Eligible | Fact::NotEligible | Fact::ListFailed => None,
        Fact::DeviceEnded if !matches!(event.action.as_str(), "reboot" | "off" | "on") => None,
        // Pacemaker first tries to connect to the remote node again.
        Fact::Scheduled if event.text.contains("will be revoked") => None,
        _ if event.target.is_empty() => None,
        _ => Some(event.target.as_str()),
    }
}

/// Returns the fencings in the order of their starts.
pub(super) fn episodes(history: &LogHistory) -> Vec<Episode<'_>> {
    let mut episodes = Vec::<Episode<'_>>::new();
    // A summary without a time cannot be placed, so it counts only if the logs have nothing about its node.
    let is_undated = |event: &&LogEvent| event.fact == Fact::Summary && event.entry.timestamp.is_none();
    let (undated, dated): (Vec<_>, Vec<_>) = history.events.iter().partition(is_undated);
    for event in dated {
        if event.fact == Fact::Started {
            forget_requests(&mut episodes, event);
        }
        place(&mut episodes, event);
    }
    let logged = episodes.len();
    for event in undated {
        let is_known = |episode: &Episode<'_>| {
            let has_result = match event.succeeded {
                Some(true) => episode.success.is_some(),
                Some(false) => episode.failures().next().is_some(),
                None => episode.success.is_none(),
            };
            has_result && is_same_node(episode.target, &event.target)
        };
        if !episodes[..logged].iter().any(is_known) {
            place(&mut episodes, event);
        }
    }
    episodes.iter_mut().for_each(|episode| episode.events.sort_by_key(|event| event.second));
    episodes.sort_by_key(Episode::start);
    episodes
}

/// Ends the open requests that only a node knew which now starts anew.
fn forget_requests(episodes: &mut [Episode<'_>], start: &LogEvent) {
    for episode in episodes.iter_mut().rev().take(LOOK_BACK).filter(|episode| episode.was_requested()) {
        episode.is_forgotten |=
            episode.is_open() && episode.only_host().is_some_and(|host| start.is_from(host));
    }
}

/// Adds a line to the fencing that it belongs to, or starts a new one with it.
fn place<'a>(episodes: &mut Vec<Episode<'a>>, event: &'a LogEvent) {
    let Some(target) = target_of(event) else { return };
    let recent = || episodes.iter().enumerate().rev().take(LOOK_BACK);
    // The `on` that ends a reboot by several devices is no unfencing, and some lines do not name their action.
    let fits_any_action = event.action.is_empty() && matches!(event.fact, Fact::GaveUp | Fact::Summary)
        || event.is_unfencing() && matches!(event.fact, Fact::Delegated | Fact::DeviceEnded | Fact::Delayed);
    let same_target = recent().filter(|(_, episode)| {
        is_same_node(episode.target, target)
            && (episode.is_unfencing == event.is_unfencing() || fits_any_action && episode.success.is_none())
    });
    // The candidate is a recent fencing of the same outside client, or else the newest one of the target.
    let newest = same_target.clone().next();
    let same_client = same_target
        .take(8)
        .find(|(_, episode)| event.outside_client().is_some() && episode.has_client_of(event));
    let mut found = same_client.or(newest).filter(|(_, episode)| episode.takes(event));
    if found.is_none() && event.fact == Fact::Survived {
        // The name of the machine need not be that of the node, but this line directly follows the result.
        let is_result = |line: &LogEvent| {
            line.shares_host_with(event) && event.second <= line.second + SAME_MOMENT_SECONDS
        };
        let has_just_ended = |episode: &Episode<'_>| {
            let last = episode.events[episode.events.len() - 1];
            last.succeeded == Some(true) && event.second <= last.second + SAME_MOMENT_SECONDS
        };
        found = recent().find(|(_, episode)| {
            !episode.is_unfencing
                && (has_just_ended(episode) || episode.informed.iter().any(|line| is_result(line)))
        });
    }
    let index = found.map_or(episodes.len(), |(index, _)| index);
    if index == episodes.len() {
        episodes.push(Episode {
            target,
            is_unfencing: event.is_unfencing(),
            events: Vec::new(),
            success: None,
            result: None,
            clients: Vec::new(),
            informed: Vec::new(),
            is_forgotten: false,
        });
    }
    episodes[index].add(event);
}
