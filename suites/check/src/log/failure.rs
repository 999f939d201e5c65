//! Finds out what went wrong in a fencing.

use super::agent_words::without_prefix;
use super::cause::CauseKind;
use super::episode::Episode;
use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::known_setup::KnownSetup;
use super::messages::Fact;
use super::proof::Proof;

/// The longest time between a line of an agent and the end of its run that is searched, in seconds.
pub(super) const RUN_SECONDS_MAX: i64 = 300;
/// The number of devices whose failures are explained in one fencing.
const DEVICES_MAX: usize = 16;
/// Two requests that are further apart than this are no race.
const RACE_SECONDS_MAX: u64 = 30;

/// What went wrong in a fencing.
#[derive(Default)]
pub(super) struct Diagnosis<'a> {
    pub(super) proofs: Vec<Proof<'a>>,
    /// More lines for the timeline.
    pub(super) context: Vec<&'a LogEvent>,
    /// The failed runs whose cause the lines do not show.
    pub(super) unexplained: Vec<&'a LogEvent>,
}

impl<'a> Diagnosis<'a> {
    /// Explains a failed run of an agent by what that very process wrote, or else by its result.
    pub(super) fn add_run(&mut self, run: &'a LogEvent, history: &'a LogHistory) {
        let lines = agent_lines(run, history);
        let by_result = if run.result.contains("Timer expired") || is_ended_by_pacemaker(&run.result) {
            Some(CauseKind::AgentTimeout)
        } else {
            is_missing_agent(&run.result).then_some(CauseKind::AgentMissing)
        };
        match Proof::from_agent(&lines).or_else(|| Some(Proof::new(by_result?, []))) {
            Some(mut proof) => {
                proof.events.push(run);
                self.add(proof.device(if run.device.is_empty() { &run.resource } else { &run.device }));
            }
            None => self.unexplained.push(run),
        }
        self.context.extend(lines);
    }

    fn add(&mut self, proof: Proof<'a>) {
        if !self.proofs.iter().any(|other| other.kind == proof.kind && other.devices == proof.devices) {
            self.proofs.push(proof);
        }
    }
}

/// Returns what the agent wrote in a run. `run` is the line that reports its end.
///
/// A line belongs to the run by its process id. One without a usable id counts if it is at most two seconds
/// older than the end, and no other device ended a run on that node at about that time.
fn agent_lines<'a>(run: &LogEvent, history: &'a LogHistory) -> Vec<&'a LogEvent> {
    let is_other_run = |other: &LogEvent| {
        matches!(other.fact, Fact::DeviceChecked | Fact::DeviceEnded)
            && other.device != run.device
            && other.shares_host_with(run)
    };
    let is_only_run = !history.between(run.second - 5, run.second + 5).iter().any(is_other_run);
    let is_from_run = |line: &&LogEvent| {
        // sbd and the plugins of cluster-glue are processes of their own, and old agents log no process id.
        let is_unmarked = line.pid.is_empty()
            && (line.agent != "sbd" || run.device.to_lowercase().contains("sbd"))
            || line.agent.starts_with("external/");
        let is_tied = if is_unmarked {
            // fencelab's own daemon names the device instead of the process.
            (is_only_run || !line.device.is_empty() && line.device == run.device)
                && run.second - line.second <= 2
        } else {
            line.pid == run.pid
        };
        line.fact == Fact::AgentSaid && line.shares_host_with(run) && is_tied
    };
    history.between(run.second - RUN_SECONDS_MAX, run.second + 1).iter().filter(is_from_run).collect()
}

/// Returns the lines in which a successful reboot failed to switch on. Agents count only the power-off.
pub(super) fn failed_power_on<'a>(run: &LogEvent, history: &'a LogHistory) -> Vec<&'a LogEvent> {
    if run.fact != Fact::DeviceEnded || run.action != "reboot" || run.succeeded != Some(true) {
        return Vec::new();
    }
    agent_lines(run, history).into_iter().filter(|line| line.text.contains("waiting to power ON")).collect()
}

pub(super) fn is_ended_by_pacemaker(result: &str) -> bool {
    result.to_lowercase().starts_with("timed out")
        || result.contains("did not complete")
        || result.contains(" was killed after ")
        || result == "OCF_TIMEOUT"
}

fn is_missing_agent(result: &str) -> bool {
    result.to_lowercase().starts_with("not installed") || result.contains("No such file or directory")
}

fn is_no_device(event: &LogEvent) -> bool {
    ["No such device", "No fence device", "No capable fence", "have devices capable", "No device configured"]
        .iter()
        .any(|words| event.result.contains(words))
        || event.fact == Fact::GaveUp && event.result == "giving up"
}

/// Finds the causes of a fencing's failures, of its not being tried, and of a target that survived it.
pub(super) fn diagnose<'a>(
    episode: &Episode<'a>,
    history: &'a LogHistory,
    setup: &KnownSetup,
) -> Diagnosis<'a> {
    let mut diagnosis = Diagnosis::default();
    // Take the last failed run of each device on each node, the newest first.
    let mut runs = Vec::<&LogEvent>::new();
    for run in episode.all(Fact::DeviceEnded).filter(|run| run.succeeded == Some(false)).rev() {
        if runs.len() < DEVICES_MAX
            && !runs.iter().any(|other| other.device == run.device && other.shares_host_with(run))
        {
            runs.push(run);
        }
    }
    for run in runs.iter().rev() {
        diagnosis.add_run(run, history);
        // The last run has the cause that still holds, and the timeline shows the first.
        let first = episode
            .all(Fact::DeviceEnded)
            .find(|other| other.device == run.device && other.shares_host_with(run));
        if let Some(first) = first {
            diagnosis.context.extend(agent_lines(first, history));
        }
    }
    if runs.is_empty() {
        add_failure_without_run(&mut diagnosis, episode, history);
        if let Some(proof) = unknown_target(episode, setup) {
            diagnosis.proofs.retain(|other| other.kind != CauseKind::NoDevice);
            diagnosis.proofs.push(proof);
        }
    }
    for run in episode.all(Fact::DeviceEnded) {
        if let Some(line) = failed_power_on(run, history).pop() {
            let proof = Proof::new(CauseKind::LeftOff, [line, run]);
            diagnosis.add(proof.detail(without_prefix(&line.text)).device(&run.device));
        }
    }
    if !episode.was_requested() {
        diagnosis.proofs.extend(obstacle(episode, history));
    }
    if let Some(survived) = episode.first(Fact::Survived).or_else(|| own_success(episode)) {
        let proof = Proof::new(CauseKind::TargetSurvived, episode.success().into_iter().chain([survived]));
        let used = episode.all(Fact::DeviceEnded).filter(|run| run.succeeded == Some(true));
        diagnosis.add(used.fold(proof, |proof, run| proof.device(&run.device)));
    }
    diagnosis
}

/// Returns the line in which the target logs the success of its own fencing, which a stopped node cannot do.
fn own_success<'a>(episode: &Episode<'a>) -> Option<&'a LogEvent> {
    episode
        .all(Fact::Ended)
        .find(|event| event.succeeded == Some(true) && !event.is_unfencing() && event.is_from(episode.target))
}

/// Returns the proof that someone asked for a name that the cluster does not have.
fn unknown_target<'a>(episode: &Episode<'a>, setup: &KnownSetup) -> Option<Proof<'a>> {
    let failure = episode.failures().next_back()?;
    let is_listed = setup.nodes.iter().any(|node| node.eq_ignore_ascii_case(episode.target));
    // The cluster itself asks only for its nodes, and a device that is tried has accepted the name.
    let was_known = episode.events.iter().any(|event| {
        matches!(event.fact, Fact::Scheduled | Fact::Unclean | Fact::Delegated)
            || !event.client.is_empty() && event.outside_client().is_none()
    });
    (!setup.nodes.is_empty() && !is_listed && !was_known)
        .then(|| Proof::new(CauseKind::TargetUnknown, [failure]))
}

/// Explains a failure for which no log has the end of an agent's run.
fn add_failure_without_run<'a>(
    diagnosis: &mut Diagnosis<'a>,
    episode: &Episode<'a>,
    history: &'a LogHistory,
) {
    let Some(last) = episode.failures().next_back() else { return };
    let during = history.between(episode.start() - 5, last.second);
    // Pacemaker 1.1 also answers "No such device" after each device has failed, and then names the node that tried last.
    let was_tried =
        episode.first(Fact::Delegated).is_some() || episode.failures().any(|event| !event.by.is_empty());
    if !was_tried && let Some(result) = episode.failures().find(|event| is_no_device(event)) {
        let proof = missing_device(episode, result, during);
        // If a device could not list its plugs, its agent may have said why.
        let list = if proof.kind == CauseKind::ListFailed { proof.events.first().copied() } else { None };
        diagnosis.add(proof);
        if let Some(list) = list {
            let near = history.between(list.second - 2, list.second + 1).iter();
            let lines: Vec<_> =
                near.filter(|line| line.fact == Fact::AgentSaid && line.shares_host_with(list)).collect();
            diagnosis.proofs.extend(Proof::from_agent(&lines).map(|proof| proof.device(&list.device)));
        }
        return;
    }
    // An excerpt can lack the line that ties an agent's words to the fencing. They count if no other run can have written them.
    let has_other_run = history.between(episode.start() - 5, last.second + 5).iter().any(|event| {
        matches!(event.fact, Fact::DeviceChecked | Fact::DeviceEnded | Fact::ListFailed)
            && event.succeeded != Some(true)
    });
    let lines: Vec<_> =
        during.iter().filter(|event| event.fact == Fact::AgentSaid && !has_other_run).collect();
    if let Some(mut proof) = Proof::from_agent(&lines) {
        proof.events.push(last);
        diagnosis.proofs.push(proof);
    } else if let Some(proof) = proof_from_results(episode) {
        diagnosis.proofs.push(proof);
    }
    diagnosis.context.extend(lines);
}

/// Returns the cause that the results of the failed attempts state: a missing agent, or else a timeout.
fn proof_from_results<'a>(episode: &Episode<'a>) -> Option<Proof<'a>> {
    const TIMEOUT_WORDS: [&str; 3] = ["Timer expired", "within timeout", "did not complete within"];
    let missing =
        episode.failures().find(|event| is_missing_agent(&event.result) && event.result.contains("/fence_"));
    if let Some(event) = missing {
        return Some(Proof::new(CauseKind::AgentMissing, [event]));
    }
    let event =
        episode.failures().find(|event| TIMEOUT_WORDS.iter().any(|words| event.result.contains(words)))?;
    let is_of_agent = event.result.contains("Fence agent did not complete");
    Some(Proof::new(if is_of_agent { CauseKind::AgentTimeout } else { CauseKind::RequestTimeout }, [event]))
}

/// Finds out why no node had a device.
fn missing_device<'a>(episode: &Episode<'a>, result: &'a LogEvent, during: &'a [LogEvent]) -> Proof<'a> {
    let about = |fact| {
        during.iter().filter(move |event| event.fact == fact && is_same_node(&event.target, episode.target))
    };
    let general = Proof::new(CauseKind::NoDevice, [result]);
    // Some node had a device. That explains the failure only if no node but the target had one.
    if about(Fact::Eligible).next().is_some() {
        if !about(Fact::Eligible).all(|event| event.is_from(episode.target)) {
            return general;
        }
        return proof_by_devices(CauseKind::OnlyTargetHasDevice, about(Fact::Eligible), result)
            .unwrap_or(general);
    }

    let is_failed_list = |event: &&LogEvent| {
        event.fact == Fact::ListFailed
            || event.fact == Fact::DeviceChecked && event.action == "list" && event.succeeded == Some(false)
    };
    if let Some(list) = during.iter().find(is_failed_list) {
        return Proof::new(CauseKind::ListFailed, [list, result]).device(&list.device);
    }

    // Otherwise the target was missing from the list of a device or from its host list, or there is no
    // device.
    let not_in_device_list = about(Fact::NotEligible).filter(|event| event.text.starts_with("dynamic-list"));
    let asked = not_in_device_list.chain(during.iter().filter(|event| event.fact == Fact::Listed));
    if let Some(proof) = proof_by_devices(CauseKind::NotInDeviceList, asked, result) {
        return proof;
    }
    let not_in_host_list = about(Fact::NotEligible).filter(|event| event.text.starts_with("static-list"));
    if let Some(proof) = proof_by_devices(CauseKind::NotInHostList, not_in_host_list, result) {
        return proof;
    }
    match during.iter().find(|event| event.fact == Fact::NoDeviceDefined) {
        Some(undefined) => Proof::new(CauseKind::NoDeviceDefined, [undefined, result]),
        None => general,
    }
}

/// Returns a proof of the first line about each device and the result, unless no line names a device.
fn proof_by_devices<'a>(
    kind: CauseKind,
    events: impl Iterator<Item = &'a LogEvent>,
    result: &'a LogEvent,
) -> Option<Proof<'a>> {
    let mut proof = Proof::new(kind, []);
    for event in events {
        if !proof.devices.contains(&event.device.as_str()) && proof.devices.len() < DEVICES_MAX {
            proof.events.push(event);
            proof = proof.device(&event.device);
        }
    }
    proof.events.push(result);
    (!proof.devices.is_empty()).then_some(proof)
}

/// Finds what kept the cluster from trying.
fn obstacle<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Proof<'a>> {
    let last = *episode.events.last()?;
    let near = history.between(last.second - 1, last.second + 1);
    [(Fact::FencingDisabled, CauseKind::FencingDisabled), (Fact::NoQuorum, CauseKind::NoQuorum)]
        .into_iter()
        .find_map(|(fact, kind)| {
            let line = near.iter().find(|event| event.fact == fact && event.shares_host_with(last))?;
            Some(Proof::new(kind, [last, line]))
        })
}

/// Returns the proof that the target of a fencing tried to fence the node that asked for it.
pub(super) fn race<'a>(
    episode: &Episode<'a>,
    all: &[Episode<'a>],
    history: &LogHistory,
    setup: &KnownSetup,
) -> Option<Proof<'a>> {
    let request = |side: &Episode<'a>, by: &str| side.all(Fact::Requested).find(|event| event.is_from(by));
    let precedes_end = |line: &LogEvent, side: &Episode<'_>| {
        side.success().is_none_or(|success| line.second <= success.second)
    };
    all.iter()
        .filter(|other| !episode.is_unfencing && !other.is_unfencing && !other.is_like(episode))
        .find_map(|other| {
            let (ours, theirs) = (request(episode, other.target)?, request(other, episode.target)?);
            let is_race = ours.second.abs_diff(theirs.second) <= RACE_SECONDS_MAX
                && precedes_end(ours, other)
                && precedes_end(theirs, episode);
            // With a delay on one side, both ask and one wins. That is the intended result. If both succeed, the
            // first has not stopped its target, which no further delay would change.
            let has_winner = episode.success().is_some() || other.success().is_some();
            // Up to 2.0.2, the line about a delay names no target, so it is part of neither fencing.
            let during = history.between(episode.start().min(other.start()), episode.end().max(other.end()));
            let has_delay = setup.has_agent_delay || during.iter().any(|event| event.fact == Fact::Delayed);
            (is_race && !(has_winner && has_delay))
                .then(|| Proof::new(CauseKind::FenceRace, [ours, theirs]).detail(other.target))
        })
}
