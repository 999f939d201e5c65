//! Puts lines and proofs into words, without the secrets that the lines hold.

use fencelab_cib::Element;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::{PLACEHOLDER, SecretMasker};

use super::cause::{CauseKind, LoggedCause};
use super::conclusion::Conclusion;
use super::fencing::{FencingStep, LogLine, StepKind};
use super::history::LogEvent;
use super::known_setup::KnownSetup;
use super::messages::Fact;
use super::proof::Proof;
use super::{advice, agent_words, passwords};
use crate::finding::join_with_and;

/// The number of steps in one timeline. Those in the middle are left out.
const STEPS_MAX: usize = 60;

/// Writes the texts of a report.
pub(super) struct Narrator {
    masker: SecretMasker,
}

impl Narrator {
    /// Makes one that also knows the passwords of the configuration.
    pub(super) fn new(cib: Option<&Element>) -> Self {
        let mut masker = SecretMasker::default();
        for pair in cib.iter().flat_map(|cib| cib.all("nvpair")) {
            for secret in fencelab_secrets::given::in_value(pair.get("name"), pair.get("value")) {
                masker.known.add(pair.get("name"), secret.as_bytes());
                // An agent that splits the password at its blanks prints the parts.
                for word in secret.split_whitespace() {
                    masker.known.add(pair.get("name"), word.as_bytes());
                }
            }
        }
        Self { masker }
    }

    /// Masks a text that has words of an agent or a resource. The other messages hold only names.
    pub(super) fn mask(&self, event: &LogEvent, text: &str) -> String {
        // The name of a device can look like that of a secret, as in "fence-token: static-list".
        let has_foreign_words = matches!(
            event.fact,
            Fact::AgentSaid | Fact::ListFailed | Fact::ResourceFailed | Fact::Complaint(_)
        ) || event.result.contains('(');
        let mut text = agent_words::without_arguments(text);
        // The configuration may have only the first word of a password that lacked its quotes.
        if has_foreign_words && let Some((start, _)) = self.masker.mask(&text, None).split_once(PLACEHOLDER) {
            text = format!("{start}…");
        }

        self.masker.mask(
            &if has_foreign_words || text.contains('=') { passwords::cut(&text) } else { text },
            has_foreign_words.then(|| FieldFinder::new(TextSyntax::Log)),
        )
    }

    fn line(&self, event: &LogEvent) -> LogLine {
        LogLine { source: event.entry.source.to_string(), text: self.mask(event, &event.entry.line) }
    }

    /// Puts a cause into the words that fit its case.
    pub(super) fn cause(
        &self,
        proof: &Proof<'_>,
        target: &str,
        conclusion: Option<Conclusion<'_>>,
        setup: &KnownSetup,
    ) -> LoggedCause {
        let mut cause = self.general_cause(proof, target);
        if let Some(Conclusion { statement, advice, mut events }) = conclusion {
            events.extend(&proof.events);
            events.sort_by_key(|event| event.index);
            let lines = events.into_iter().map(|event| self.line(event)).collect();
            cause = LoggedCause { statement, advice, lines, ..cause };
        }

        cause.lines.dedup();
        cause.advice =
            advice::with_option_names(advice::for_case(proof, setup).unwrap_or(cause.advice), setup);
        cause
    }

    fn general_cause(&self, proof: &Proof<'_>, target: &str) -> LoggedCause {
        let agent = proof.events.iter().map(|event| &event.agent).find(|agent| !agent.is_empty());
        let device = match agent {
            _ if !proof.devices.is_empty() => join_with_and(&proof.devices),
            Some(agent) => format!("the {agent} device"),
            None => "the device".to_owned(),
        };
        let detail = match proof.events.first() {
            Some(line) if matches!(line.fact, Fact::AgentSaid | Fact::Complaint(_)) => {
                format!("\"{}\"", self.mask(line, proof.detail).trim_end_matches('.'))
            }
            _ => proof.detail.to_owned(),
        };
        let values = [("NODE", target), ("DEVICE", device.as_str()), ("DETAIL", detail.as_str())];
        let (statement, advice) = proof.texts();
        let mut events = proof.events.clone();
        events.sort_by_key(|event| event.index);
        LoggedCause {
            kind: proof.kind,
            candidates: proof.candidates.clone(),
            devices: proof.devices.iter().map(ToString::to_string).collect(),
            statement: fill(&statement, &values),
            advice: fill(&advice, &values),
            lines: events.into_iter().map(|event| self.line(event)).collect(),
            findings: Vec::new(),
        }
    }

    /// Returns the timeline of the lines. What several nodes logged, or what happened again, is one step.
    pub(super) fn steps(&self, mut events: Vec<&LogEvent>) -> Vec<FencingStep> {
        events.sort_by_key(|event| event.index);
        events.dedup_by_key(|event| event.index);
        // The line that stands for each step, with its last repetition.
        let mut firsts = Vec::<(&LogEvent, Option<&LogEvent>)>::new();
        for event in events {
            match firsts.iter_mut().rev().take(STEPS_MAX).find(|(first, _)| is_same_step(first, event)) {
                Some((first, repetition)) => {
                    // A later line of the same node is a repetition. Of lines at about the same time, the one
                    // that says most stands for the step.
                    if event.second > first.second + 2
                        && event.fact != Fact::Summary
                        && event.shares_host_with(first)
                    {
                        *repetition = Some(event);
                    } else if event.second <= first.second + 2 && detail(event) > detail(first) {
                        *first = event;
                    }
                }
                None => firsts.push((event, None)),
            }
        }
        if firsts.len() > STEPS_MAX {
            firsts.drain(STEPS_MAX / 2..firsts.len() - STEPS_MAX / 2);
        }
        let start = firsts
            .iter()
            .filter(|(event, _)| event.entry.timestamp.is_some())
            .map(|(event, _)| event.second)
            .min();
        let time = |event: &LogEvent| event.entry.timestamp.map(|time| time.to_string());
        let steps = firsts.into_iter().map(|(event, repetition)| {
            let (kind, text) = describe(event);
            FencingStep {
                time: time(event),
                seconds: event.entry.timestamp.and(start).map(|start| event.second - start),
                node: (!event.entry.host.is_empty()).then(|| event.entry.host.clone()),
                kind,
                text: self.mask(event, &text),
                repeated_until: repetition.and_then(time),
                line: self.line(event),
            }
        });
        steps.collect()
    }
}

/// Replaces the placeholders of a template by their values. It takes one pass, because a name from the log
/// can itself contain a placeholder.
pub(super) fn fill(template: &str, values: &[(&str, &str)]) -> String {
    let mut text = String::new();
    for piece in template.split_inclusive(|c: char| !c.is_ascii_uppercase() && c != '_') {
        match values.iter().find(|(name, _)| piece.starts_with(name)) {
            Some((name, value)) => text.extend([*value, &piece[name.len()..]]),
            None => text += piece,
        }
    }
    match text.strip_prefix("the ") {
        Some(rest) => format!("The {rest}"),
        None => text,
    }
}

/// Returns how much a line says, to choose among those for one step.
fn detail(event: &LogEvent) -> usize {
    [&event.client, &event.text, &event.result].iter().filter(|part| !part.is_empty()).count()
        * usize::from(event.fact != Fact::Summary)
}

/// Returns whether two lines of one fencing report the same thing, so that the timeline shows only one.
fn is_same_step(a: &LogEvent, b: &LogEvent) -> bool {
    let is_decision = |event: &LogEvent| matches!(event.fact, Fact::Scheduled | Fact::Unclean);
    if a.is_result() && b.is_result() {
        return a.succeeded == b.succeeded;
    }
    if is_decision(a) && is_decision(b) {
        return true;
    }
    if a.fact != b.fact {
        return false;
    }
    match a.fact {
        Fact::Requested => {
            a.client.is_empty() || b.client.is_empty() || a.outside_client() == b.outside_client()
        }
        Fact::AgentSaid => {
            a.shares_host_with(b)
                && agent_words::without_prefix(&a.text) == agent_words::without_prefix(&b.text)
        }
        Fact::DeviceEnded | Fact::DeviceChecked => {
            a.shares_host_with(b)
                && (&a.device, &a.action, a.succeeded) == (&b.device, &b.action, b.succeeded)
        }
        Fact::GaveUp => true,
        _ => {
            (&a.by, &a.device, &a.resource, &a.action, &a.text)
                == (&b.by, &b.device, &b.resource, &b.action, &b.text)
        }
    }
}

/// Returns what a line says in plain words.
fn describe(event: &LogEvent) -> (StepKind, String) {
    use StepKind::{Failure, Progress, Success, Trigger};
    let part =
        |before: &str, value: &str| if value.is_empty() { String::new() } else { format!("{before}{value}") };
    let (target, device, action, text) = (&event.target, &event.device, &event.action, &event.text);
    let (by, result) = (part(" on ", &event.by), part(": ", &event.result));
    match (event.fact, event.succeeded) {
        (Fact::Started, _) => (Progress, "The cluster software starts".to_owned()),
        (Fact::TokenLost, _) => (Trigger, "corosync loses the token".to_owned()),
        (Fact::MessagesLost, _) => (Trigger, "corosync fails to receive messages".to_owned()),
        (Fact::CorosyncStalled, _) => {
            (Trigger, format!("corosync notices that it did not run for {text} ms"))
        }
        (Fact::Membership, _) => (Progress, "corosync forms a new membership".to_owned()),
        (Fact::KernelTrouble | Fact::LinkDown, _) => (Trigger, format!("The kernel says: {text}")),
        (Fact::NodeLost, _) => (Trigger, format!("Pacemaker loses {text}")),
        (Fact::NodeJoined, _) => (Progress, format!("{text} joins the cluster")),
        (Fact::WaitsForAll, _) => (Progress, "corosync waits for all nodes".to_owned()),
        (Fact::QuorumAcquired, _) => (Success, "The partition has quorum again".to_owned()),
        (Fact::WatchdogWarning, _) => (Trigger, format!("sbd warns: {text}")),
        (Fact::Complaint(CauseKind::AgentTimeout), _) => {
            (Failure, format!("The action `{action}` times out"))
        }
        (Fact::FailureCounted, _) => (Failure, format!("{} has failed", event.resource)),
        (Fact::WatchdogRefused | Fact::Complaint(_), _) => (Failure, text.clone()),
        (Fact::DeviceKnown, _) => (Progress, format!("{device} is a fence device")),
        (Fact::ResourceFailed, _) => {
            (Failure, format!("The `{action}` action of {} fails{by}{result}", event.resource))
        }
        (Fact::ResourceStarted, _) => (Success, format!("{} starts{by}", event.resource)),
        (Fact::NoDeviceDefined, _) => (Failure, "The scheduler finds no fence device".to_owned()),
        (Fact::Unclean, _) => (Trigger, format!("The scheduler finds {target} unclean{}", part(": ", text))),
        (Fact::NoQuorum, _) => (Failure, "The partition has no quorum, and does not fence".to_owned()),
        (Fact::FencingDisabled, _) => (Failure, "Fencing is disabled".to_owned()),
        (Fact::Scheduled, _) => {
            (Trigger, format!("The scheduler decides to fence {target}{}", part(": ", text)))
        }
        (Fact::Requested, _) if event.client.is_empty() => {
            (Progress, format!("The action `{action}` is requested for {target}"))
        }
        (Fact::Requested, _) => {
            (Progress, format!("{} requests the action `{action}` for {target}", event.client))
        }
        (Fact::Listed, _) => (Progress, format!("{device} lists its plugs")),
        (Fact::Eligible, _) => (Progress, format!("{device} can fence {target} ({text})")),
        (Fact::NotEligible, _) => (Progress, format!("{device} cannot fence {target} ({text})")),
        (Fact::Delegated, _) => {
            (Progress, format!("{} is asked to run `{action}`{}", event.by, part(" with ", device)))
        }
        (Fact::Delayed, _) => (Progress, format!("{device} waits for {text}")),
        (Fact::WaitsForWatchdog, _) => {
            (Progress, format!("The cluster waits {text} for the watchdog of {target}"))
        }
        (Fact::ResetReceived, _) if event.by.is_empty() => {
            (Progress, format!("sbd obeys the command `{action}` on its disk"))
        }
        (Fact::ResetReceived, _) => {
            (Progress, format!("sbd finds the command `{action}` from {} on its disk", event.by))
        }
        (Fact::SelfReset, _) => (Success, "sbd resets the node".to_owned()),
        (Fact::AgentSaid, _) => {
            let name = [&event.agent, device].into_iter().find(|name| !name.is_empty());
            (
                Failure,
                format!(
                    "{} says: {}",
                    name.map_or("The agent", String::as_str),
                    agent_words::without_prefix(text)
                ),
            )
        }
        (Fact::ListFailed, _) => (Failure, format!("{device} cannot list its plugs")),
        (Fact::DeviceChecked | Fact::DeviceEnded, Some(true)) => {
            (Success, format!("{device} reports success for `{action}`"))
        }
        (Fact::DeviceChecked | Fact::DeviceEnded, _) => {
            (Failure, format!("{device} fails to run `{action}`{}", part(" with the result ", &event.result)))
        }
        (Fact::Confirmed, _) => (Success, format!("Someone confirms that {target} is down")),
        (Fact::Ended | Fact::Summary, Some(true)) => {
            (Success, format!("The request succeeds{}", part(", carried out by ", &event.by)))
        }
        (Fact::Ended | Fact::Summary, Some(false)) => (Failure, format!("The request fails{result}")),
        (Fact::Ended, None) => (Failure, "A result arrives too late".to_owned()),
        (Fact::Summary, None) => (Progress, format!("{target} is waiting to be fenced")),
        (Fact::Survived, _) => {
            (Failure, "The target is still running, and learns that it was fenced".to_owned())
        }
        (Fact::GaveUp, _) => (Failure, "The controller gives up for now".to_owned()),
    }
}
