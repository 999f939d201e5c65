//! Finds the commands and the reads of a recorded action, where its protocol does not name them.
//!
//! An agent reads the power, gives a command, and reads until the answer changes. A request that fits nowhere
//! in this pattern stays unknown.

use std::collections::{HashMap, HashSet};

use fencelab_transcript::redact::PLACEHOLDER;

use super::marks::MarkedPart;
use super::request::{Purpose, RecordedRequest, RequestKey};
use super::table::{KnownEffect, RecordedCall};
use crate::wording;

/// Takes back the guess that a request is only a login, if no other request can have done the work of its action.
///
/// Some devices take the login with every request, as an iLO does, and a command line may have a password.
pub(super) fn correct_logins(requests: &mut [RecordedRequest], calls: &[RecordedCall<'_>]) {
    let statuses = calls.iter().filter(|(action, _)| action.found.is_some());
    let sent = statuses.clone().flat_map(|(_, range)| &requests[range.clone()]);
    let of_status = HashSet::<_>::from_iter(sent.clone().map(RecordedRequest::key));

    let mut working = HashSet::new();
    let has_both_powers =
        statuses.clone().zip(statuses.skip(1)).any(|(one, next)| one.0.found != next.0.found);
    if has_both_powers && varying(sent.clone()).is_empty()
        || sent.clone().all(|it| it.purpose == Purpose::Login)
    {
        working.extend(sent.filter(|it| carries_login(it)).map(RecordedRequest::key));
    }

    for (_, range) in calls.iter().filter(|(action, _)| action.has_switched()) {
        let own = requests[range.clone()].iter().filter(|request| !of_status.contains(&request.key()));
        if own.clone().all(|request| request.purpose == Purpose::Login) {
            working.extend(own.filter(|it| carries_login(it)).map(RecordedRequest::key));
        }
    }

    for index in select(requests, |_, request| carries_login(request) && working.contains(&request.key())) {
        requests[index].purpose = Purpose::Unknown;
    }
}

/// Returns whether the device has accepted a request that has a secret and further content.
fn carries_login(request: &RecordedRequest) -> bool {
    request.purpose == Purpose::Login
        && request.answer.is_some()
        && request.content.contains(PLACEHOLDER)
        && request.content.contains(char::is_alphanumeric)
}

/// Sets the purposes of the requests of one action. Returns those after which the plug moves.
///
/// `known` has the effect of each request, as far as the table shows it. Words decide only where it shows none.
pub(super) fn assign(
    requests: &mut [RecordedRequest],
    action: &MarkedPart,
    known: &[Option<KnownEffect>],
) -> Vec<usize> {
    if action.only_reads {
        set_unknown(requests, 0..requests.len(), Purpose::Read);
        return Vec::new();
    }

    let with_effect = |effect| (0..known.len()).filter(move |index| known[*index] == Some(effect));
    set_unknown(requests, with_effect(KnownEffect::Reads), Purpose::Read);
    set_unknown(requests, with_effect(KnownEffect::Switches), Purpose::Command);

    set_unknown(requests, enclosing_poll(requests), Purpose::Read);
    let mut commands = find_commands(requests, action);
    if !action.brings.is_empty() {
        commands.drain(..commands.len().saturating_sub(action.brings.len()));
    }
    set_unknown(requests, with_other_parts(requests, &commands), Purpose::Command);
    set_unknown(requests, with_effect(KnownEffect::Asks), Purpose::Command);

    // The marks say that the plug has moved, so it has done so by the last request.
    if commands.is_empty() && action.has_switched() {
        commands.extend(requests.iter().rposition(|request| request.purpose == Purpose::Unknown));
    }
    set_unknown(requests, find_reads(requests, &commands), Purpose::Read);
    commands
}

fn set_unknown(requests: &mut [RecordedRequest], indexes: impl IntoIterator<Item = usize>, purpose: Purpose) {
    for index in indexes {
        if requests[index].purpose == Purpose::Unknown {
            requests[index].purpose = purpose;
        }
    }
}

fn select(requests: &[RecordedRequest], wanted: impl Fn(usize, &RecordedRequest) -> bool) -> Vec<usize> {
    (0..requests.len()).filter(|index| wanted(*index, &requests[*index])).collect()
}

/// Returns the requests that have got different answers.
pub(super) fn varying<'a>(
    requests: impl IntoIterator<Item = &'a RecordedRequest>,
) -> HashSet<RequestKey<'a>> {
    let mut answers = HashMap::new();
    requests
        .into_iter()
        .filter(|request| {
            matches!(request.purpose, Purpose::Read | Purpose::Unknown) && request.answer.is_some()
        })
        .filter(|request| *answers.entry(request.key()).or_insert(&request.answer) != &request.answer)
        .map(RecordedRequest::key)
        .collect()
}

/// Returns the request that is sent around all others and gets another answer at the end. It is a read even
/// if it has the word of a command, as `/outlets?start=0` does.
fn enclosing_poll(requests: &[RecordedRequest]) -> Vec<usize> {
    let polls = varying(requests);
    let polled = select(requests, |_, request| polls.contains(&request.key()));
    let (Some(&first), Some(&last)) = (polled.first(), polled.last()) else { return Vec::new() };

    let key = requests[first].key();
    let encloses_command = requests[first..last].iter().any(|it| it.key() != key && is_worded_as_command(it));
    select(requests, |_, request| encloses_command && requests[last].key() == key && request.key() == key)
}

/// Returns the commands by the strongest sign that any request has.
fn find_commands(requests: &[RecordedRequest], action: &MarkedPart) -> Vec<usize> {
    if requests.iter().any(|request| request.purpose == Purpose::Command) {
        return select(requests, |_, request| {
            request.purpose == Purpose::Command && request.answer.is_some()
        });
    }

    let polls = varying(requests);
    let polled =
        select(requests, |_, request| polls.contains(&request.key()) && !is_worded_as_command(request));
    let worded = select(requests, |index, request| {
        let is_confirmed = requests.get(index + 1).is_some_and(|next| wording::confirms(&next.content));
        request.purpose == Purpose::Unknown && is_worded_as_command(request) && !is_confirmed
    });
    if !worded.is_empty() || !action.has_switched() {
        return worded;
    }

    let (Some(first), Some(last)) = (polled.first(), polled.last()) else { return Vec::new() };
    let outside: HashSet<_> =
        requests[..*first].iter().chain(&requests[*last..]).map(RecordedRequest::key).collect();
    let between = select(requests, |index, request| {
        (first..last).contains(&&index)
            && request.purpose == Purpose::Unknown
            && !polls.contains(&request.key())
            && !outside.contains(&request.key())
            && (request.writes || !wording::reads(&request.content))
    });
    if between.iter().any(|index| requests[*index].writes) {
        return between.into_iter().filter(|index| requests[*index].writes).collect();
    }
    // Of several new requests in a row, as in a menu, the last one completes the command.
    between.iter().copied().filter(|index| between.binary_search(&(index + 1)).is_err()).collect()
}

fn is_worded_as_command(request: &RecordedRequest) -> bool {
    let text = &request.content;
    wording::confirms(text) || wording::switches(text) && (request.writes || !wording::reads(text))
}

/// Returns the commands with their earlier attempts, and with the lines that they confirm.
fn with_other_parts(requests: &[RecordedRequest], commands: &[usize]) -> Vec<usize> {
    let keys: HashSet<_> = commands.iter().map(|index| requests[*index].key()).collect();
    select(requests, |index, request| {
        let is_confirmed =
            commands.binary_search(&(index + 1)).is_ok() && wording::confirms(&requests[index + 1].content);
        keys.contains(&request.key()) || is_confirmed && is_worded_as_command(request)
    })
}

fn find_reads(requests: &[RecordedRequest], commands: &[usize]) -> Vec<usize> {
    let mut counts: HashMap<RequestKey<'_>, usize> = HashMap::new();
    for request in requests {
        *counts.entry(request.key()).or_default() += 1;
    }
    let commands_write = commands.iter().any(|index| requests[*index].writes);

    let mut reads = select(requests, |index, request| {
        request.purpose == Purpose::Read
            || request.purpose == Purpose::Unknown
                && commands.binary_search(&index).is_err()
                && !is_worded_as_command(request)
                && (counts[&request.key()] > 1
                    || !request.writes && (commands_write || wording::reads(&request.content)))
    });
    // What comes before the first look at the power only prepares the session.
    if let Some(first) = reads.first().copied().filter(|first| commands.first().is_some_and(|it| first < it))
    {
        reads.extend(0..first);
    }
    reads
}
