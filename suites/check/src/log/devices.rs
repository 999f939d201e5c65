//! Finds the failures outside any fencing: devices that do not start, errors of agents alone, and a setup that Pacemaker refuses.

use std::collections::{BTreeMap, BTreeSet};

use regex::regex;

use super::cause::CauseKind;
use super::episode::Episode;
use super::failure::{Diagnosis, RUN_SECONDS_MAX, is_ended_by_pacemaker};
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;
use super::proof::Proof;
use super::trigger::LEAD_SECONDS;

/// The number of failed devices that are explained.
const FAILED_DEVICES_MAX: usize = 256;

/// The failures of one device, or of the setup.
pub(super) struct DeviceTrouble<'a> {
    /// The device, or its agent if the lines do not name it. It is empty for the setup.
    pub(super) name: &'a str,
    /// There is at least one.
    pub(super) events: Vec<&'a LogEvent>,
    pub(super) diagnosis: Diagnosis<'a>,
    /// The line that shows that it worked again.
    pub(super) recovery: Option<&'a LogEvent>,
}

/// Returns the failures of each device. `configured` has the names of the devices in the configuration.
/// `has_cause` says that the timeline of a fencing names what went wrong.
pub(super) fn troubles<'a>(
    history: &'a LogHistory,
    episodes: &[Episode<'a>],
    configured: &[String],
    has_cause: bool,
) -> Vec<DeviceTrouble<'a>> {
    let named = history.events.iter().map(device_named_by);
    let devices: BTreeSet<_> = named.chain(configured.iter().map(String::as_str)).collect();
    let mut failures = BTreeMap::<&str, Vec<&LogEvent>>::new();
    for event in &history.events {
        match event.fact {
            Fact::DeviceChecked if event.succeeded == Some(false) && event.action != "status" => {
                failures.entry(&event.device).or_default().push(event);
            }
            Fact::ResourceFailed if devices.contains(event.resource.as_str()) => {
                failures.entry(&event.resource).or_default().push(event);
            }
            _ => {}
        }
    }
    let is_alone = failures.len() == 1;
    let mut troubles: Vec<_> = failures
        .into_iter()
        .take(FAILED_DEVICES_MAX)
        .map(|(name, events)| device_trouble(name, events, is_alone, history))
        .collect();
    // The bare errors of agents are reported only if no failure has a cause, and warnings only if the logs
    // show nothing else at all.
    let has_failure =
        episodes.iter().flat_map(|episode| &episode.events).any(|event| event.succeeded == Some(false));
    if !(has_cause && has_failure || has_proof(&troubles)) {
        let is_over = troubles.iter().all(|trouble| trouble.recovery.is_some());
        if has_failure || troubles.is_empty() || !is_over {
            troubles.extend(agent_troubles(history));
        }
    }
    troubles.extend(setup_troubles(history));
    troubles.extend(complaints(history, has_cause || has_proof(&troubles)));
    if troubles.is_empty() && episodes.is_empty() {
        troubles.extend(warning(history, Fact::CorosyncStalled, "corosync", CauseKind::CorosyncPaused));
        troubles.extend(warning(history, Fact::WatchdogWarning, "sbd", CauseKind::SbdUnhealthy));
        troubles.extend(unfinished_wait(history));
    }
    troubles
}

fn has_proof(troubles: &[DeviceTrouble<'_>]) -> bool {
    troubles.iter().any(|trouble| !trouble.diagnosis.proofs.is_empty())
}

/// Returns the causes that daemons and tools have named by themselves.
fn complaints(history: &LogHistory, has_cause: bool) -> Vec<DeviceTrouble<'_>> {
    let has_sequel =
        history.events.iter().any(|event| event.is_result() || event.fact == Fact::WaitsForWatchdog);
    let mut by_kind = BTreeMap::<_, Vec<_>>::new();
    for event in &history.events {
        match event.fact {
            // These accompany the failure of a device, whose own lines say more.
            Fact::Complaint(CauseKind::AgentTimeout | CauseKind::NoMetadata) if has_cause => {}
            Fact::Complaint(CauseKind::NoDeviceLeft) if has_cause || has_sequel => {}
            Fact::Complaint(kind) => by_kind.entry(kind).or_default().push(event),
            _ => {}
        }
    }
    by_kind.into_iter().filter_map(|(kind, events)| proved_by_last(&events[0].agent, kind, events)).collect()
}

/// Returns the fence device that a line names. Pacemaker gives these reasons for no other kind of resource.
fn device_named_by(event: &LogEvent) -> &str {
    let is_of_device = event.fact == Fact::ResourceFailed
        && regex!(r"(?:[('] ?|: )Fence agent ").is_match(&event.entry.line);
    if is_of_device { &event.resource } else { &event.device }
}

/// Explains the last failure of a device. `is_alone` says that no other device has failed.
fn device_trouble<'a>(
    name: &'a str,
    events: Vec<&'a LogEvent>,
    is_alone: bool,
    history: &'a LogHistory,
) -> DeviceTrouble<'a> {
    // The scheduler repeats an old failure in each of its runs, so only the fencing daemon's lines have the true time.
    let last = events.iter().copied().rfind(|event| event.fact == Fact::DeviceChecked).unwrap_or(events[0]);
    let mut diagnosis = Diagnosis::default();
    diagnosis.add_run(last, history);
    // Without a process id, the lines of an agent nearby count only if no other device has failed.
    if diagnosis.proofs.is_empty() && last.pid.is_empty() && is_alone {
        let near = history.between(last.second - 5, last.second + 5).iter();
        let lines: Vec<_> = near.filter(|event| event.fact == Fact::AgentSaid).collect();
        if let Some(proof) = Proof::from_agent(&lines) {
            diagnosis =
                Diagnosis { proofs: vec![proof.device(name)], context: lines, unexplained: Vec::new() };
        }
    }
    // Of the lines about one failure, often only one says that it was a timeout.
    if diagnosis.proofs.is_empty()
        && let Some(timeout) = events.iter().rfind(|event| is_ended_by_pacemaker(&event.result))
    {
        diagnosis.add_run(timeout, history);
    }
    let recovery = history.events[last.index..].iter().find(|event| match event.fact {
        Fact::ResourceStarted => event.resource == name,
        Fact::DeviceEnded => event.device == name && event.succeeded == Some(true),
        _ => false,
    });
    DeviceTrouble { name, events, diagnosis, recovery }
}

/// Returns the errors of agents for which the logs have no success.
fn agent_troubles(history: &LogHistory) -> Vec<DeviceTrouble<'_>> {
    let ends: Vec<_> = history
        .events
        .iter()
        .filter(|event| event.fact == Fact::DeviceEnded || event.is_result())
        .filter(|event| event.succeeded == Some(true))
        .map(|event| event.second)
        .collect();
    let mut by_agent = BTreeMap::<&str, Vec<&LogEvent>>::new();
    for line in history.events.iter().filter(|event| event.fact == Fact::AgentSaid) {
        let next_end = ends.get(ends.partition_point(|end| *end < line.second));
        if next_end.is_none_or(|end| *end > line.second + RUN_SECONDS_MAX) {
            let name = [&line.device, &line.agent].into_iter().find(|name| !name.is_empty());
            by_agent.entry(name.map_or("a fence agent", String::as_str)).or_default().push(line);
        }
    }
    let troubles = by_agent.into_iter().filter_map(|(name, events)| {
        let proof = Proof::from_agent(&events)?;
        let device = &proof.events[0].device;
        let diagnosis = Diagnosis { proofs: vec![proof.device(device)], ..Diagnosis::default() };
        Some(DeviceTrouble { name, events, diagnosis, recovery: None })
    });
    troubles.collect()
}

/// Returns the warnings of a daemon. They are often the last lines of a node that was reset.
fn warning<'a>(
    history: &'a LogHistory,
    fact: Fact,
    daemon: &'a str,
    kind: CauseKind,
) -> Option<DeviceTrouble<'a>> {
    let events: Vec<_> = history.events.iter().filter(|event| event.fact == fact).collect();
    let end = *events.last()?;

    // sbd ends with the same words whatever it has lost. The warning before them says what that was.
    let telling = events.iter().copied().rfind(|event| {
        event.text != "Latency: No liveness"
            && event.shares_host_with(end)
            && event.second >= end.second - LEAD_SECONDS
    });
    let trouble = proved_by_last(daemon, kind, vec![telling.unwrap_or(end)])?;
    Some(DeviceTrouble { events, ..trouble })
}

/// Returns corosync's wait for all nodes. Each start has one, so it counts only if Pacemaker then finds no
/// quorum, and no later line shows it.
fn unfinished_wait(history: &LogHistory) -> Option<DeviceTrouble<'_>> {
    let wait = history.events.iter().rfind(|event| event.fact == Fact::WaitsForAll)?;
    let later = &history.events[wait.index..];
    let is_over =
        later.iter().any(|event| matches!(event.fact, Fact::QuorumAcquired | Fact::ResourceStarted));
    if is_over || later.iter().all(|event| event.fact != Fact::NoQuorum) {
        return None;
    }

    proved_by_last("corosync", CauseKind::WaitsForAll, vec![wait])
}

fn proved_by_last<'a>(
    name: &'a str,
    kind: CauseKind,
    events: Vec<&'a LogEvent>,
) -> Option<DeviceTrouble<'a>> {
    let last = *events.last()?;
    let proof = Proof::new(kind, [last]).detail(&last.text);
    let diagnosis = Diagnosis { proofs: vec![proof], ..Diagnosis::default() };
    Some(DeviceTrouble { name, events, diagnosis, recovery: None })
}

/// Returns Pacemaker's complaints that no device is defined or that the watchdog is unusable, unless later
/// lines show that they are over.
fn setup_troubles(history: &LogHistory) -> impl Iterator<Item = DeviceTrouble<'_>> {
    [(Fact::NoDeviceDefined, CauseKind::NoDeviceDefined), (Fact::WatchdogRefused, CauseKind::WatchdogRefused)]
        .into_iter()
        .filter_map(|(fact, kind)| {
            let last = history.events.iter().rfind(|event| event.fact == fact)?;
            // Each new cluster logs this until it is configured, and starts no resource before then.
            let is_over = history.events[last.index..].iter().any(|event| {
                event.fact == Fact::ResourceStarted
                    || fact == Fact::NoDeviceDefined && event.fact == Fact::DeviceKnown
            });
            let diagnosis = Diagnosis {
                proofs: vec![Proof::new(kind, [last]).detail(&last.text)],
                ..Diagnosis::default()
            };
            (!is_over).then(|| DeviceTrouble { name: "", events: vec![last], diagnosis, recovery: None })
        })
}
