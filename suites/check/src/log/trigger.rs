//! Finds out why a fencing began.

use super::cause::CauseKind;
use super::conclusion;
use super::episode::Episode;
use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;
use super::proof::Proof;

/// The time before a fencing in which its trigger is searched, in seconds. Clouds use token timeouts of up to 30 s.
pub(super) const LEAD_SECONDS: i64 = 120;

/// The longest time between a new membership and the decision of the scheduler that follows from it.
const DECISION_SECONDS_MAX: i64 = 10;

/// The reasons that the scheduler gives. It can give several, and the first known one counts.
const REASONS: &[(&str, CauseKind)] = &[
    ("has not been seen", CauseKind::NodeUnseen),
    ("was requested", CauseKind::TerminateAttribute),
    ("does not have quorum", CauseKind::QuorumLost),
    ("ticket was lost", CauseKind::TicketLost),
    ("no longer part of the cluster", CauseKind::NodeLeft),
    ("expectedly down", CauseKind::NodeLeft),
    // The scheduler says this of a node that is offline, and whose resources were not stopped.
    ("is thought to be active there", CauseKind::NodeLeft),
    ("process is no longer available", CauseKind::PacemakerLost),
    ("connection is unrecoverable", CauseKind::RemoteLost),
    ("connection failure", CauseKind::RemoteLost),
    ("failed there", CauseKind::ResourceFailed),
    ("resource failure", CauseKind::ResourceFailed),
    // Each node is unclean until the scheduler has seen it. Any other way to become unclean has a reason of its own.
    ("node is unclean", CauseKind::NodeUnseen),
];

/// Returns why the fencing began, if the lines prove it.
pub(super) fn trigger<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Proof<'a>> {
    let decision = episode.events.iter().find(|event| matches!(event.fact, Fact::Scheduled | Fact::Unclean));
    let request =
        episode.events.iter().copied().find(|event| !event.client.is_empty() && !event.is_confirmation());
    // A request from outside makes the node leave, after which the scheduler wants to fence it too.
    if let Some(request) = request
        && decision.is_none_or(|decision| request.index < decision.index)
        && let Some(client) = request.outside_client()
    {
        let is_manual = client.trim_end_matches(|c: char| c.is_ascii_digit()) == "stonith_admin.";
        let kind = if is_manual { CauseKind::ManualRequest } else { CauseKind::OtherClient };
        return Some(Proof::new(kind, [request]).detail(client));
    }
    if episode.is_unfencing {
        return request.map(|request| Proof::new(CauseKind::Unfencing, [request]));
    }
    if episode.events[0].fact == Fact::SelfReset {
        let before = history.between(episode.start() - LEAD_SECONDS, episode.start()).iter();
        let warnings = before
            .filter(|event| event.fact == Fact::WatchdogWarning && event.shares_host_with(episode.events[0]));
        let warnings: Vec<_> = warnings.rev().take(3).collect();
        // Without a warning, an excerpt may merely lack the command that another node sent.
        if let Some(&first) = warnings.last() {
            return Some(
                Proof::new(CauseKind::SelfReset, warnings.into_iter().rev().chain([episode.events[0]]))
                    .detail(&first.text),
            );
        }
    }
    from_scheduler(episode, history)
        .or_else(|| Some(Proof::new(CauseKind::NodeLeft, conclusion::split(episode, history)?)))
        .or_else(|| without_reason(episode, history))
}

/// An excerpt may lack the scheduler's reason. A failed stop or a lost node just before leads to fencing.
fn without_reason<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Proof<'a>> {
    let first = episode.events[0];
    if !matches!(first.fact, Fact::Scheduled | Fact::Unclean | Fact::Requested) {
        return None;
    }

    let before = history.between(first.second - DECISION_SECONDS_MAX, first.second);
    before.iter().filter(|event| event.index < first.index).find_map(|event| match event.fact {
        Fact::ResourceFailed if event.action == "stop" && is_same_node(&event.by, episode.target) => {
            Some(Proof::new(CauseKind::StopFailed, [event, first]).detail(&event.resource))
        }
        Fact::NodeLost if is_same_node(&event.text, episode.target) => from_corosync(episode, first, history)
            .or_else(|| Some(Proof::new(CauseKind::NodeLeft, [event, first]))),
        _ => None,
    })
}

/// Takes the trigger from the reason that the scheduler gave, and refines it by the lines of corosync or of
/// the failed resource.
fn from_scheduler<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Proof<'a>> {
    let has_reason =
        |event: &&LogEvent| matches!(event.fact, Fact::Scheduled | Fact::Unclean) && !event.text.is_empty();
    let reasons: Vec<_> = episode.events.iter().copied().filter(has_reason).collect();
    // Later runs of the scheduler see what the fencing itself did to the node.
    let first = *reasons.first()?;
    let known = reasons.iter().take_while(|event| event.second == first.second).find_map(|event| {
        // This general reason counts only if it is the first.
        if event.text == "node is unclean" && event.index != first.index {
            return None;
        }
        let (_, kind) = REASONS.iter().find(|(words, _)| event.text.contains(words))?;
        Some((*kind, *event))
    });
    Some(match known {
        Some((kind @ (CauseKind::NodeLeft | CauseKind::PacemakerLost), decision)) => {
            // The fencing itself makes corosync lose the token, too. Only times show that a node which was still a member lost it before.
            let is_ordered = kind == CauseKind::NodeLeft || decision.entry.timestamp.is_some();
            if is_ordered && let Some(proof) = from_corosync(episode, decision, history) {
                proof
            } else {
                Proof::new(kind, [decision])
            }
        }
        Some((CauseKind::ResourceFailed, decision)) => from_resource(episode, decision, history),
        Some((kind, decision)) => Proof::new(kind, [decision]),
        None => Proof::new(CauseKind::OtherReason, [first]).detail(&first.text),
    })
}

/// Looks for what corosync saw just before the scheduler missed the node.
fn from_corosync<'a>(
    episode: &Episode<'a>,
    decision: &'a LogEvent,
    history: &'a LogHistory,
) -> Option<Proof<'a>> {
    let before = history.between(decision.second - LEAD_SECONDS, decision.second);
    let is_loss = |event: &&LogEvent| {
        matches!(event.fact, Fact::TokenLost | Fact::MessagesLost) && event.index < decision.index
    };
    let losses = before.iter().filter(is_loss);
    let loss = losses
        .clone()
        .rfind(|loss| loss.shares_host_with(decision))
        .or_else(|| losses.clone().next_back())?;

    // The loss must have led to the very membership on which the scheduler acted, and not to an earlier one.
    let first_membership = before.iter().find(|event| {
        event.fact == Fact::Membership
            && (loss.index..decision.index).contains(&event.index)
            && event.shares_host_with(loss)
    });
    if first_membership.is_some_and(|membership| decision.second - membership.second > DECISION_SECONDS_MAX) {
        return None;
    }

    // corosync logs a stall only after it, with its duration in milliseconds.
    let noticed = loss.second;
    let stall = history.between(noticed - 2, episode.end() + LEAD_SECONDS).iter().find(|event| {
        let began = || event.text.parse::<i64>().map(|milliseconds| event.second - milliseconds / 1000);
        event.fact == Fact::CorosyncStalled
            && event.is_from(episode.target)
            && began().is_ok_and(|began| began <= noticed)
    });
    let kind = match (stall, loss.fact) {
        (Some(_), _) => CauseKind::CorosyncStalled,
        (None, Fact::MessagesLost) => CauseKind::MessagesLost,
        (None, _) => CauseKind::TokenLost,
    };
    Some(
        Proof::new(kind, [loss, decision].into_iter().chain(stall))
            .detail(stall.map_or("", |stall| &stall.text)),
    )
}

/// Refines a reason such as `web failed there`. If the resource has the name of the target, it is the
/// connection to a remote node. Otherwise a failed stop is preferred to any other failure.
fn from_resource<'a>(episode: &Episode<'a>, decision: &'a LogEvent, history: &'a LogHistory) -> Proof<'a> {
    let named = decision.text.strip_suffix(" failed there").and_then(|name| name.split(':').next());
    if named == Some(episode.target) {
        return Proof::new(CauseKind::RemoteLost, [decision]);
    }
    let failures =
        history.between(decision.second - LEAD_SECONDS, decision.second + 1).iter().filter(|event| {
            event.fact == Fact::ResourceFailed
                && is_same_node(&event.by, episode.target)
                && named.is_none_or(|name| name == event.resource)
        });
    match failures.clone().find(|event| event.action == "stop") {
        Some(stop) => Proof::new(CauseKind::StopFailed, [stop, decision]).detail(&stop.resource),
        None => {
            let failure = if named.is_some() { failures.clone().next_back() } else { None };
            Proof::new(CauseKind::ResourceFailed, failure.into_iter().chain([decision]))
                .detail(named.unwrap_or("A resource"))
        }
    }
}
