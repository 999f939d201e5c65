//! Handles the messages of peers, and keeps the history in step with theirs.

use std::collections::BTreeSet;
use std::time::Duration;

use super::operation::ResultSource;
use super::state::{FencerCore, ReplyRecipient};
use crate::message::{
    ClientNotice, FenceJob, Header, HistoryRecord, MessageVerb, NoticeTopic, OperationEnd, OperationInfo,
    PeerMessage, ResultAnnouncement,
};
use crate::{ActionOutcome, ExecutionStatus};

/// An unfinished operation blocks later ones for at most this multiple of its timeout.
const ABANDONED: u32 = 10;

/// Returns the operation that a query or an order belongs to.
pub(super) fn subject(header: &Header, job: &FenceJob, origin: &str) -> Option<OperationInfo> {
    Some(OperationInfo {
        id: header.operation.clone()?,
        target: job.target.clone()?,
        action: job.action,
        origin: origin.to_owned(),
        client_id: header.client_id.clone(),
        client_name: header.client_name.clone(),
    })
}

impl FencerCore {
    pub(super) fn set_members(&mut self, members: BTreeSet<String>) {
        tracing::info!("The members are {members:?}");
        self.broadcast(PeerMessage::Poke);
        if !members.is_subset(&self.members) {
            self.share_history(false);
        }
        self.members = members;
    }

    pub(super) fn receive_from_peer(&mut self, peer: String, message: PeerMessage) {
        match message {
            PeerMessage::Poke => {}
            PeerMessage::Query { header, job, origin, .. } => {
                tracing::trace!(peer, id = header.operation, "query");
                let job = self.with_node_name(&header, job);
                // All peers get the queries in the same order, so they build the same queue.
                if let Some(subject) = subject(&header, &job, &origin) {
                    let is_new = self.record(HistoryRecord { subject: subject.clone(), completion: None });
                    if is_new {
                        let abandoned_at = self.now + Duration::from_secs(job.timeout.into()) * ABANDONED;
                        self.queue.push((subject, abandoned_at));
                    }
                }
                self.start_task(ReplyRecipient::Peer(peer), MessageVerb::Query, header, job);
            }
            PeerMessage::Order { header, job, .. } => {
                tracing::trace!(peer, id = header.operation, "order");
                self.start_task(ReplyRecipient::Peer(peer), MessageVerb::Fence, header, job);
            }
            PeerMessage::Relay(header, job) => self.start_operation(None, header, job),
            PeerMessage::Reply(reply) => {
                tracing::trace!(peer, id = reply.header.operation, verb = ?reply.verb, "reply");
                self.receive_reply(&peer, &reply);
            }
            PeerMessage::Result(result) => self.receive_result(result, ResultSource::Announcement),
            PeerMessage::ClearHistory(target) => {
                self.history.clear(target.as_deref());
                self.notify(&ClientNotice::Plain(NoticeTopic::HistoryChanged));
            }
            PeerMessage::History { records, is_answer } => self.receive_history(&peer, &records, is_answer),
        }
    }

    /// Merges a record into the history, and returns whether that changed it. A finished operation also
    /// leaves the queue.
    fn record(&mut self, record: HistoryRecord) -> bool {
        self.queue.retain(|(subject, _)| record.completion.is_none() || subject.id != record.subject.id);
        let has_changed = self.history.merge(record);
        if has_changed {
            self.notify(&ClientNotice::Plain(NoticeTopic::HistoryChanged));
        }
        has_changed
    }

    /// Sends the result of an operation to all peers, and returns the announcement.
    pub(super) fn announce(
        &mut self,
        subject: &OperationInfo,
        delegate: Option<String>,
        outcome: ActionOutcome,
    ) -> ResultAnnouncement {
        let result =
            ResultAnnouncement { id: subject.id.clone(), subject: Some(subject.clone()), delegate, outcome };
        self.broadcast(PeerMessage::Result(result.clone()));
        result
    }

    pub(super) fn receive_result(&mut self, result: ResultAnnouncement, source: ResultSource) {
        let ResultAnnouncement { id, subject, delegate, outcome } = result;
        let Some(subject) = self.history.get(&id).map(|known| known.subject.clone()).or(subject) else {
            return tracing::warn!("The unknown operation {id} has ended with {outcome}");
        };
        self.settle_operations(&subject, delegate.as_deref(), &outcome, source);
        let completion =
            OperationEnd { delegate: delegate.clone(), outcome: outcome.without_output(), date: self.date };
        let is_new = self.record(HistoryRecord { subject: subject.clone(), completion: Some(completion) });
        if is_new {
            tracing::info!(
                "Operation '{}' targeting {} by {} for {} ended with {outcome}",
                subject.action,
                subject.target,
                delegate.as_deref().unwrap_or("nobody"),
                subject.client()
            );
            self.notify(&ClientNotice::Fenced(Box::new(subject), delegate, outcome));
        }
    }

    pub(super) fn share_history(&mut self, is_answer: bool) {
        self.broadcast(PeerMessage::History { records: self.history.list(None), is_answer });
    }

    /// Merges a peer's history, and answers with this daemon's if the peer lacks a part of it.
    fn receive_history(&mut self, peer: &str, records: &[HistoryRecord], is_answer: bool) {
        self.notify(&ClientNotice::Plain(NoticeTopic::HistoryShared));
        let foreign = if peer == self.name { &[] } else { records };
        for record in foreign {
            if self.leads(&record.subject.id) {
                continue;
            }
            let has_changed = self.record(record.clone());
            // This daemon is named as the leader but does not know the operation, so it must have been
            // restarted.
            if has_changed && record.completion.is_none() && record.subject.origin == self.name {
                let outcome =
                    ActionOutcome::failed(ExecutionStatus::Error, "the daemon that led it was restarted");
                let result = self.announce(&record.subject, None, outcome);
                self.receive_result(result, ResultSource::Announcement);
            }
        }
        let is_shared = |local: &HistoryRecord| {
            records
                .iter()
                .any(|record| record.subject.id == local.subject.id && record.progress() >= local.progress())
        };
        if !is_answer && !self.history.list(None).iter().all(is_shared) {
            self.share_history(true);
        }
    }
}
