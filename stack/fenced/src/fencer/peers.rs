//! The messages of peers, and the history that they share.

use std::collections::BTreeSet;
use std::time::Duration;

use super::{Asker, Fencer, command, option, timeout};
use crate::history::{self, REQUEST, rank};
use crate::xml::Envelope;
use crate::{Element, Outcome};

/// An operation of a peer that hangs holds up others for at most this many times its timeout.
const ABANDONED: u64 = 10;
/// This marks a history that answers another one, and is not answered again. Pacemaker ignores those that have its own mark for that.
const ANSWER: &str = "fencelab_answer";

impl Fencer {
    pub(super) fn set_members(&mut self, members: BTreeSet<String>) {
        tracing::info!("The members are {members:?}");
        // Pacemaker learns the name of a peer from its messages.
        self.broadcast(command("poke"));
        if !members.is_subset(&self.members) {
            self.synchronise(false);
        }
        self.members = members;
    }

    pub(super) fn hear_peer(&mut self, peer: String, message: Element) {
        tracing::trace!(
            peer,
            kind = message.name,
            request = message.get("st_op"),
            id = message.get("st_remote_op")
        );
        match (message.name == "st-reply", message.get("st_op")) {
            (true, "st_notify") => self.hear_result(&peer, message.data()),
            (true, _) => self.hear_reply(&peer, &message),
            (false, "st_query") => {
                if self.record(history::pending(&message)) {
                    self.queue.push((
                        message.clone(),
                        self.now + Duration::from_secs(ABANDONED * timeout(&message)),
                    ));
                }
                self.start_task(Asker::Peer(peer), message);
            }
            (false, "st_fence") => self.start_task(Asker::Peer(peer), message),
            (false, "st_relay") => self.start_operation(None, message),
            (false, "st_fence_history") if option::has(&message, option::CLEAR) => {
                self.history.clear(message.data().get("st_target"));
                self.notify(&Outcome::default(), Element::new("st_notify_history"));
            }
            (false, "st_fence_history") => self.hear_history(&peer, message.data()),
            _ => {}
        }
    }

    fn record(&mut self, entry: Element) -> bool {
        self.queue
            .retain(|(query, _)| rank(&entry) == 0 || query.get("st_remote_op") != entry.get("st_remote_op"));
        let is_news = self.history.merge(entry);
        if is_news {
            self.notify(&Outcome::default(), Element::new("st_notify_history"));
        }
        is_news
    }

    /// Tells all peers the result of an operation, and returns what they get.
    pub(super) fn announce(&mut self, query: &Element, delegate: &str, outcome: &Outcome) -> Element {
        let state = if outcome.is_ok() { history::DONE } else { history::FAILED };
        let result = outcome.write(
            Element::new("st_notify_fence")
                .copying(query, &REQUEST)
                .with("state", state)
                .with("st_delegate", delegate),
        );
        self.broadcast(
            Element::new("st-reply")
                .with("t", "st_notify")
                .with("subt", "broadcast")
                .with("st_op", "st_notify")
                .with_data(result.clone()),
        );
        result
    }

    pub(super) fn hear_result(&mut self, peer: &str, result: &Element) {
        // The delegate itself announces the result if the leader was the target.
        let delegate = if result.name == "st-reply" { peer } else { result.get("st_delegate") };
        let (outcome, request) =
            (Outcome::read(result), self.history.0.get(result.get("st_remote_op")).unwrap_or(result));
        let entry = history::ended(request, delegate, &outcome, self.date);
        self.settle_operations(&entry, &outcome);
        if self.record(entry.clone()) {
            let [action, target, client] =
                ["st_device_action", "st_target", "st_clientname"].map(|name| entry.get(name));
            tracing::info!(
                "Operation '{action}' targeting {target} by {} for {client} ended with {outcome}",
                if delegate.is_empty() { "nobody" } else { delegate }
            );
            self.notify(
                &outcome,
                Element::new("st_notify_fence").copying(&entry, &REQUEST).with("st_delegate", delegate),
            );
        }
    }

    pub(super) fn broadcast_history(&mut self, option: u32, data: Element) {
        self.broadcast(
            command("st_fence_history")
                .with("subt", "broadcast")
                .with("st_callopt", option | option::NO_REPLY)
                .with_data(data),
        );
    }

    pub(super) fn synchronise(&mut self, is_answer: bool) {
        self.broadcast_history(
            option::SYNCHRONISE,
            Element::new("history").with(ANSWER, is_answer).holding([self.history.list("")]),
        );
    }

    fn hear_history(&mut self, peer: &str, data: &Element) {
        self.notify(&Outcome::default(), Element::new("st_notify_history_synced"));
        let entries = data.all("st_execute");
        for entry in entries.iter().filter(|_| peer != self.name).collect::<Vec<_>>() {
            if !self.leads(entry.get("st_remote_op"))
                && self.record((*entry).clone())
                && rank(entry) == 0
                && entry.get("st_origin") == self.name
            {
                let result = self.announce(
                    entry,
                    "",
                    &Outcome::failed(Outcome::ERROR, "the daemon that led it was restarted"),
                );
                self.hear_result(peer, &result);
            }
        }
        let is_answer = data.is(ANSWER) || data.children.iter().any(|list| list.is("st_differential"));
        let has = |(id, own): (&String, &Element)| {
            entries.iter().any(|entry| entry.get("st_remote_op") == id && rank(entry) >= rank(own))
        };
        if !is_answer && !self.history.0.iter().all(has) {
            self.synchronise(true);
        }
    }
}
