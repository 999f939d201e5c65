//! Makes the timelines of all fencings, and the findings that count for the verdict.

use fencelab_cib::Element;

use super::cause::{CauseKind, LoggedCause};
use super::collector::{LINES_MAX, LogCollector};
use super::devices::{self, DeviceTrouble};
use super::episode::{self, Episode};
use super::failure::{self, Diagnosis};
use super::fencing::{FencingOutcome, LogGap, LoggedFencing};
use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::known_setup::KnownSetup;
use super::last_words::LostSpan;
use super::messages::Fact;
use super::proof::Proof;
use super::trigger::{self, LEAD_SECONDS};
use super::wording::Narrator;
use super::{conclusion, lifetimes, membership, undefined};
use crate::{CheckFinding, FindingKind};

/// The number of fencings that a report shows.
const FENCINGS_MAX: usize = 200;

/// What the logs add to a report.
#[derive(Default)]
pub(crate) struct LogExplanation {
    pub(crate) fencings: Vec<LoggedFencing>,
    pub(crate) findings: Vec<CheckFinding>,
    /// The findings that only suggest a failure.
    pub(crate) hints: Vec<CheckFinding>,
    pub(crate) remarks: Vec<String>,
    /// Whether the configuration lists all nodes, and each has written some of the lines.
    pub(crate) is_from_all_nodes: bool,
    /// The nodes that have written lines.
    pub(crate) logged_nodes: Vec<String>,
}

/// Explains the logs. The CIB says which resources are fence devices, and which passwords to mask.
pub(crate) fn explain(mut logs: LogCollector, cib: Option<&Element>, setup: &KnownSetup) -> LogExplanation {
    let mut result = LogExplanation::default();
    if logs.is_empty() {
        return result;
    }
    if logs.has_dropped_lines {
        result.remarks.push(format!(
            "Some messages occur very often in the logs, so only the last {LINES_MAX} of each were read."
        ));
    }
    let has_log = |node: &String| logs.hosts.iter().any(|host| is_same_node(host, node));
    result.is_from_all_nodes = !setup.nodes.is_empty() && setup.nodes.iter().all(has_log);
    result.logged_nodes = logs.hosts.into_iter().collect();
    let history = LogHistory::new(logs.entries.into_values().flatten().collect());
    let narrator = Narrator::new(cib);
    let mut episodes = episode::episodes(&history);
    // A node that is cut off finds the others unclean. That is no fencing, so such episodes are dropped.
    let is_outdated: Vec<_> =
        episodes.iter().map(|episode| is_view_of_minority(episode, &episodes, &history)).collect();
    let mut is_outdated = is_outdated.into_iter();
    episodes.retain(|_| is_outdated.next() == Some(false));
    if episodes.len() > FENCINGS_MAX {
        result.remarks.push(format!(
            "The logs have {} fencings. The report shows {FENCINGS_MAX} of them.",
            episodes.len()
        ));
        episodes = most_important(episodes);
    }
    let spans = Vec::from_iter(episodes.iter().filter_map(|episode| LostSpan::of(episode, &history)));
    let are_last_words = |events: &[&LogEvent]| {
        spans.iter().any(|span| events.iter().all(|event| span.has(&event.entry.line)))
    };
    for (index, episode) in episodes.iter().enumerate() {
        let mut fencing = explain_episode(episode, &episodes, &history, &narrator, setup);
        if let Some(span) = LostSpan::of(episode, &history) {
            span.quote(&logs.unknown.take_last_words(&span, cib), &mut fencing.steps);
        }
        let later_outcomes: Vec<FencingOutcome> =
            episodes[index + 1..].iter().filter(|other| other.is_like(episode)).map(outcome).collect();
        let mentions_later_success =
            episode.failures().next_back().is_some_and(|line| line.entry.line.contains("a later attempt"));
        fencing.recovered = !fencing.outcome.is_success()
            && (later_outcomes.iter().any(|later| later.is_success()) || mentions_later_success);
        // Of the failures since the last success, the last one stands for all.
        let is_repeated = later_outcomes.contains(&FencingOutcome::Failed);
        let is_of_lost_node = fencing.outcome == FencingOutcome::Failed && are_last_words(&episode.events);
        if !fencing.recovered && !is_of_lost_node && (fencing.outcome.is_success() || !is_repeated) {
            result.findings.extend(finding(&fencing));
        }
        result.fencings.push(fencing);
    }

    let configured: Vec<_> = setup.agents.keys().cloned().collect();
    let has_cause = result.fencings.iter().any(|fencing| !fencing.causes.is_empty());
    let troubles = devices::troubles(&history, &episodes, &configured, has_cause);
    let reports_loss = episodes.is_empty()
        && troubles.is_empty()
        && (cib.is_none() || split_without_fencing(&history).is_some());
    let unknown_errors = logs.unknown.finding(&history, &troubles, cib, reports_loss, &spans);
    result.hints.extend(logs.unknown.note_on_failed_runs(&history, &troubles, cib));
    let undefined = undefined::failures(&history, &troubles, &logs.ordinary, cib);
    for trouble in troubles {
        let is_of_lost_node = are_last_words(&trouble.events);
        let fencing = explain_trouble(trouble, &narrator, setup);
        if !fencing.recovered && !is_of_lost_node {
            result.findings.extend(finding(&fencing));
        }
        result.fencings.push(fencing);
    }
    result.hints.extend(logs.mentions.iter().filter_map(|mention| mention.finding(&result.fencings, cib)));
    for (name, failure) in undefined {
        let list = if undefined::is_like_device(name) { &mut result.hints } else { &mut result.findings };
        list.push(undefined::finding(name, failure));
    }

    if !logs.has_cluster_lines {
        let reason = "fencelab understood no line of the logs. Pass the logs of Pacemaker, corosync or sbd, such as \
                      /var/log/pacemaker/pacemaker.log or the output of `journalctl`.";
        result.findings.push(CheckFinding::new(FindingKind::LogIncomplete, reason));
    } else if result.fencings.is_empty()
        && let Some(split) = split_without_fencing(&history)
    {
        // It explains the errors of corosync, so it comes before the finding that quotes them.
        result.hints.push(split);
    } else if result.fencings.is_empty() && cib.is_none() {
        let reason = "The logs show no fencing and no failure of a fence device.";
        let remedy = "Add the logs of the other nodes: the \
                      designated controller (DC) logs why a node is fenced, and the fenced node often logs nothing.";
        let loss =
            history.events.iter().rfind(|event| matches!(event.fact, Fact::TokenLost | Fact::MessagesLost));
        let loss = loss.map(|event| {
            format!(
                " corosync did lose contact with a node, which usually leads to fencing: \"{}\".",
                event.entry.line
            )
        });
        result.findings.push(
            CheckFinding::new(FindingKind::LogIncomplete, reason.to_owned() + &loss.unwrap_or_default())
                .remedy(remedy),
        );
    } else if result.fencings.is_empty() {
        result.remarks.push("The logs show no fencing.".to_owned());
    }
    result.hints.extend(unknown_errors);
    result
}

/// Keeps the last fencing of each node, and as many of the newest others as fit.
fn most_important(episodes: Vec<Episode<'_>>) -> Vec<Episode<'_>> {
    let mut seen = std::collections::HashSet::new();
    let mut kept = Vec::new();
    let mut older = Vec::new();
    for (index, episode) in episodes.into_iter().enumerate().rev() {
        if seen.insert((episode.target, episode.is_unfencing)) {
            kept.push((index, episode));
        } else {
            older.push((index, episode));
        }
    }
    kept.append(&mut older);
    kept.truncate(FENCINGS_MAX);
    kept.sort_by_key(|(index, _)| *index);
    kept.into_iter().map(|(_, episode)| episode).collect()
}

/// Returns whether a node only found the target unclean while it was cut off itself: it was then fenced, or got quorum.
fn is_view_of_minority(episode: &Episode<'_>, all: &[Episode<'_>], history: &LogHistory) -> bool {
    let last = episode.events[episode.events.len() - 1];
    if episode.was_requested() || last.entry.host.is_empty() {
        return false;
    }
    let is_fenced =
        |other: &Episode<'_>| other.was_requested() && !other.is_unfencing && last.is_from(other.target);
    let overlaps = |other: &&Episode<'_>| {
        other.start() <= episode.end() + LEAD_SECONDS && episode.start() <= other.end() + LEAD_SECONDS
    };
    let has_quorum = |event: &LogEvent| event.fact == Fact::QuorumAcquired && event.shares_host_with(last);
    all.iter().filter(overlaps).any(is_fenced) || history.events[last.index..].iter().any(has_quorum)
}

/// Returns how a fencing ended. The strongest evidence comes first: a confirmation, then the result of the
/// whole request, and only then a reset by sbd or the last run of a device.
fn outcome(episode: &Episode<'_>) -> FencingOutcome {
    if episode.events.iter().any(|event| event.is_confirmation()) {
        FencingOutcome::Confirmed
    } else if episode.success().is_some() || episode.first(Fact::Survived).is_some() {
        FencingOutcome::Succeeded
    } else if episode.failures().next().is_some() {
        FencingOutcome::Failed
    } else if episode.first(Fact::SelfReset).is_some() {
        FencingOutcome::Succeeded
    } else if episode.all(Fact::DeviceEnded).next_back().is_some_and(|run| run.succeeded == Some(false)) {
        FencingOutcome::Failed
    } else {
        FencingOutcome::Unknown
    }
}

fn explain_episode<'a>(
    episode: &Episode<'a>,
    all: &[Episode<'a>],
    history: &'a LogHistory,
    narrator: &Narrator,
    setup: &KnownSetup,
) -> LoggedFencing {
    let trigger = trigger::trigger(episode, history);
    let mut diagnosis = failure::diagnose(episode, history, setup);
    if diagnosis.proofs.iter().all(|proof| proof.kind != CauseKind::TargetSurvived) {
        diagnosis.proofs.extend(lifetimes::survival(episode, all, history));
    }
    diagnosis.proofs.extend(failure::race(episode, all, history, setup));
    diagnosis.proofs.extend(lifetimes::fence_loop(episode, all, history));
    let is_blocked = !episode.was_requested() && !diagnosis.proofs.is_empty();
    let outcome = if is_blocked { FencingOutcome::Blocked } else { outcome(episode) };
    let mut gaps = Vec::new();
    if trigger.is_none() {
        let known = episode
            .first(Fact::ResetReceived)
            .map_or("", |_| ", only that sbd obeyed a fencing message on its disk");
        gaps.push(LogGap::new(
            format!("The logs do not show why the fencing began{known}."),
            "Add the log of the designated controller (DC).",
        ));
    }
    gaps.extend(unexplained_runs(&diagnosis, narrator));
    if episode.failures().next().is_some()
        && diagnosis.proofs.is_empty()
        && diagnosis.unexplained.is_empty()
        && diagnosis.context.is_empty()
    {
        let executor = episode.events.iter().rev().find(|event| !event.by.is_empty());
        let node = executor.map_or("the node that ran the device", |event| &event.by);
        gaps.push(LogGap::new(
            format!("The logs do not show why the fencing failed.{}", misleading_result(episode)),
            format!("Add the log of {node}."),
        ));
    }
    let ended_with_its_node =
        outcome == FencingOutcome::Unknown && lifetimes::ended_with_its_node(episode, all);
    if outcome == FencingOutcome::Unknown && !ended_with_its_node {
        gaps.push(LogGap {
            statement: "The logs do not show how the fencing ended.".to_owned(),
            advice: None,
        });
    }
    let proved = trigger.iter().chain(&diagnosis.proofs).flat_map(|proof| &proof.events);
    let warnings = history.between(episode.start() - LEAD_SECONDS, episode.end()).iter();
    let warnings =
        warnings.filter(|event| event.fact == Fact::WatchdogWarning && event.is_from(episode.target));
    let events = episode.events.iter().chain(proved).chain(&diagnosis.context).copied().chain(warnings);
    let action = episode.events.iter().map(|event| &event.action).find(|action| !action.is_empty());
    LoggedFencing {
        target: Some(episode.target.to_owned()),
        device: None,
        action: action.cloned(),
        time: episode.events.iter().find_map(|event| event.entry.timestamp).map(|time| time.to_string()),
        outcome,
        recovered: false,
        ended_with_its_node,
        trigger: trigger.as_ref().map(|proof| cause(proof, episode, history, narrator, setup)),
        causes: diagnosis
            .proofs
            .iter()
            .map(|proof| cause(proof, episode, history, narrator, setup))
            .collect(),
        gaps,
        steps: narrator.steps(events.collect()),
    }
}

/// Explains a result of Pacemaker that reads like a cause, but is none. The text begins with a blank.
fn misleading_result(episode: &Episode<'_>) -> &'static str {
    if episode.failures().any(|event| event.result.contains("No such device")) {
        " Pacemaker says \"No such device\" if no device is configured for this node, or if every device has failed."
    } else if episode.failures().any(|event| event.result.contains("No route to host")) {
        " Pacemaker says \"No route to host\" if no device is left to try, even if the network works."
    } else {
        ""
    }
}

fn cause<'a>(
    proof: &Proof<'a>,
    episode: &Episode<'a>,
    history: &'a LogHistory,
    narrator: &Narrator,
    setup: &KnownSetup,
) -> LoggedCause {
    narrator.cause(proof, episode.target, conclusion::draw(proof, episode, history, setup), setup)
}

/// Returns the finding for the last split of the network, in logs that show no fencing.
fn split_without_fencing(history: &LogHistory) -> Option<CheckFinding> {
    let (one, other) = history
        .events
        .iter()
        .rev()
        .find_map(|event| Some((&membership::other_side(event, history)?.entry, &event.entry)))?;
    let reason = format!(
        "The network split: {} and {} lost each other, but the logs show no fencing. The lines are \"{}\" and \"{}\".",
        one.host, other.host, one.line, other.line
    );
    Some(
        CheckFinding::new(FindingKind::LogIncomplete, reason)
            .remedy("Check the network between them, and add the logs of Pacemaker."),
    )
}

fn unexplained_runs(diagnosis: &Diagnosis<'_>, narrator: &Narrator) -> Vec<LogGap> {
    if diagnosis.proofs.is_empty()
        && let Some(line) = diagnosis.context.last()
    {
        let words = narrator.mask(line, super::agent_words::without_prefix(&line.text));
        let statement = format!("fencelab does not understand the agent's error: \"{words}\".");
        return vec![LogGap::new(statement, "Run `fencelab check --probe` to ask the device.")];
    }

    let name = |run: &LogEvent| if run.device.is_empty() { run.resource.clone() } else { run.device.clone() };
    let mut names: Vec<_> = diagnosis.unexplained.iter().map(|run| name(run)).collect();
    names.retain(|name| !diagnosis.proofs.iter().any(|proof| proof.devices.contains(&name.as_str())));
    names.sort();
    names.dedup();
    let gap = |name| {
        LogGap::new(
            format!("The logs do not show why {name} failed."),
            "Look for \"stderr\" in the log of the node that ran it (journalctl needs --all). Run `fencelab check --probe` there.",
        )
    };
    names.into_iter().map(gap).collect()
}

fn explain_trouble(trouble: DeviceTrouble<'_>, narrator: &Narrator, setup: &KnownSetup) -> LoggedFencing {
    let DeviceTrouble { name, events, diagnosis, recovery } = trouble;
    LoggedFencing {
        target: None,
        device: (!name.is_empty()).then(|| name.to_owned()),
        action: (!events[0].action.is_empty()).then(|| events[0].action.clone()),
        time: events[0].entry.timestamp.map(|time| time.to_string()),
        outcome: if matches!(
            events[0].fact,
            Fact::WatchdogWarning | Fact::CorosyncStalled | Fact::WaitsForAll
        ) {
            FencingOutcome::Unknown
        } else {
            FencingOutcome::Failed
        },
        recovered: recovery.is_some(),
        ended_with_its_node: false,
        trigger: None,
        causes: diagnosis.proofs.iter().map(|proof| narrator.cause(proof, "the node", None, setup)).collect(),
        gaps: unexplained_runs(&diagnosis, narrator),
        steps: narrator.steps(events.into_iter().chain(diagnosis.context).chain(recovery).collect()),
    }
}

/// Returns what a fencing that no later one has made up for means for the verdict.
fn finding(fencing: &LoggedFencing) -> Option<CheckFinding> {
    let kind = fencing.judgement().0?;
    let reason = fencing.reason();
    let mut devices: Vec<_> =
        fencing.causes.iter().flat_map(|cause| &cause.devices).chain(&fencing.device).collect();
    devices.sort();
    devices.dedup();
    Some(CheckFinding::new(kind, reason).nodes(&fencing.target).devices(devices))
}
