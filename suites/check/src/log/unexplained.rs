//! Quotes the errors in the logs that no timeline accounts for, so that they never count as health.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use fencelab_cib::Element;
use fencelab_secrets::{PLACEHOLDER, SecretMasker};
use regex::regex;

use super::agent_words::{self, without_prefix};
use super::cause::CauseKind;
use super::collector::LINES_MAX;
use super::devices::DeviceTrouble;
use super::error_lines::{self, DaemonError};
use super::failure::{RUN_SECONDS_MAX, failed_power_on};
use super::fencing::LogLine;
use super::header::{Timestamp, host};
use super::history::{LogEvent, LogHistory};
use super::last_words::LostSpan;
use super::messages::{Fact, Message};
use super::other_programs::{ForeignReport, fenced_node};
use super::proof::Proof;
use crate::{CheckFinding, FindingKind, quote};

/// The number of different lines that the finding quotes.
const QUOTES_MAX: usize = 5;

/// Who wrote a line that is not in the history.
#[derive(Debug)]
enum Writer {
    Agent(Box<Message>),
    Daemon(DaemonError),
    /// Another program, which has logged a failure or that it waits.
    Other {
        program: String,
        is_waiting: bool,
    },
}

#[derive(Debug)]
struct UnknownLine {
    writer: Writer,
    source: Arc<str>,
    line: String,
}

/// The lines that may be errors, and have no place in the history.
#[derive(Debug, Default)]
pub(super) struct UnknownLines {
    lines: VecDeque<UnknownLine>,
    /// The last line for which there was no room. It stands for all such lines, and nothing excuses it.
    dropped: Option<UnknownLine>,
    /// The first debug line of an agent. If no daemon says how that run has ended, it may have failed.
    debug_line: Option<UnknownLine>,
    /// Whether there is a line of Pacemaker's daemons.
    pub(super) has_daemon_lines: bool,
    /// These agents also write what is no error.
    verbose_agents: BTreeSet<String>,
}

impl UnknownLines {
    pub(super) fn add_of_daemon(&mut self, source: &Arc<str>, line: &str, error: DaemonError) {
        self.add(source, line, Writer::Daemon(error));
    }

    /// Adds a line in which another program reports on fencing. A success ends that program's waits on the same node, unless
    /// they are for another victim.
    pub(super) fn add_of_other_program(
        &mut self,
        source: &Arc<str>,
        line: &str,
        program: &str,
        report: ForeignReport,
    ) {
        if report != ForeignReport::Succeeded {
            let is_waiting = report == ForeignReport::Waiting;
            return self.add(source, line, Writer::Other { program: program.to_owned(), is_waiting });
        }
        self.lines.retain(|old| {
            let is_wait =
                matches!(&old.writer, Writer::Other { program: name, is_waiting: true } if name == program);
            let is_same_victim = fenced_node(&old.line).is_none_or(|node| fenced_node(line) == Some(node));
            !(is_wait && is_same_victim && host(&old.line) == host(line))
        });
    }

    /// Adds a line of an agent. Unless it is verbose, an agent logs only warnings and errors.
    pub(super) fn add_of_agent(&mut self, source: &Arc<str>, line: &str, message: Message) {
        if error_lines::is_debugging(&message.text) {
            if self.verbose_agents.len() < LINES_MAX {
                self.verbose_agents.insert(message.agent.clone());
            }
            self.debug_line.get_or_insert_with(|| UnknownLine {
                writer: Writer::Agent(Box::new(message)),
                source: source.clone(),
                line: line.to_owned(),
            });
            return;
        }

        let is_verbose = self.verbose_agents.contains(&message.agent) || message.agent == "fence_virtd";
        if !is_verbose || error_lines::has_error_words(&message.text) {
            self.add(source, line, Writer::Agent(Box::new(message)));
        }
    }

    fn add(&mut self, source: &Arc<str>, line: &str, writer: Writer) {
        if self.lines.len() == LINES_MAX {
            self.dropped = self.lines.pop_front();
        }
        self.lines.push_back(UnknownLine { writer, source: source.clone(), line: line.to_owned() });
    }

    /// Takes back the last line, which has turned out to be the start of a known message.
    pub(super) fn take_back(&mut self, line: &str) {
        if self.lines.back().is_some_and(|last| line.starts_with(&last.line)) {
            self.lines.pop_back();
        }
    }

    /// Forgets that corosync has marked a ring as faulty, if this line says that it works again.
    pub(super) fn forget_recovered_ring(&mut self, line: &str) {
        let Some(found) = regex!(r"Automatically recovered ring (\d)").captures(line) else { return };
        let fault = format!("ringid {} interface", &found[1]);
        self.lines.retain(|old| !(old.line.contains(&fault) && host(&old.line) == host(line)));
    }

    /// Takes out the errors that a node has logged while it was lost, and returns them without their secrets.
    pub(super) fn take_last_words(&mut self, span: &LostSpan<'_>, cib: Option<&Element>) -> Vec<LogLine> {
        let (taken, kept) =
            std::mem::take(&mut self.lines).into_iter().partition(|line| span.has(&line.line));
        self.lines = kept;
        let masked = |line: UnknownLine| LogLine {
            source: line.source.to_string(),
            text: without_secrets(&line.line, cib),
        };
        VecDeque::into_iter(taken).map(masked).collect()
    }

    /// Returns a note with the lines that failed runs wrote besides their known errors, if those leave the cause open.
    pub(super) fn note_on_failed_runs(
        &self,
        history: &LogHistory,
        troubles: &[DeviceTrouble<'_>],
        cib: Option<&Element>,
    ) -> Option<CheckFinding> {
        let explained = Explained::new(history, troubles);
        let mut quotes = Vec::new();
        for line in self.lines.iter().filter(|line| explained.has_line(line)) {
            let Writer::Agent(message) = &line.writer else { continue };
            let run = history
                .events
                .iter()
                .filter(|event| event.fact == Fact::AgentSaid && event.pid == message.pid);
            let (causes, _) = agent_words::agent_causes(&message.agent, run.map(|event| event.text.as_str()));
            let quote = format!(
                "\"{}\"",
                without_secrets(&agent_words::without_arguments(without_prefix(&message.text)), cib)
            );
            if causes.len() != 1 && !agent_words::is_noise(&message.text) && !quotes.contains(&quote) {
                quotes.push(quote);
            }
            if quotes.len() == QUOTES_MAX {
                break;
            }
        }

        let reason = format!("An agent that failed also wrote {}.", quotes.join("; "));
        (!quotes.is_empty()).then(|| CheckFinding::new(FindingKind::NotEvaluated, reason).into_note())
    }

    /// Returns the finding that quotes those of these lines, and of the errors in the history, that belong to
    /// no fencing and no failure. `reports_loss` says that another finding is about corosync's lost contact.
    pub(super) fn finding(
        &self,
        history: &LogHistory,
        troubles: &[DeviceTrouble<'_>],
        cib: Option<&Element>,
        reports_loss: bool,
        spans: &[LostSpan<'_>],
    ) -> Option<CheckFinding> {
        let explained = Explained::new(history, troubles);
        let events = history.events.iter().filter(|event| {
            let is_loss = matches!(event.fact, Fact::TokenLost | Fact::MessagesLost);
            !(is_loss && reports_loss
                || explained.has_event(event)
                || spans.iter().any(|span| span.has(&event.entry.line)))
        });
        let others = self.lines.iter().filter(|line| !explained.has_line(line)).chain(&self.dropped);
        let mut lines: Vec<_> = events.map(|event| (&event.entry.source, &event.entry.line)).collect();
        lines.extend(others.map(|other| (&other.source, &other.line)));
        if lines.is_empty() && !self.has_daemon_lines && troubles.is_empty() {
            // The agent's own lines are all that is known of its run.
            let known = history
                .events
                .iter()
                .filter(|event| event.fact == Fact::AgentSaid && error_lines::is_debugging(&event.text));
            let mut debug_lines = known.map(|event| (&event.entry.source, &event.entry.line));
            lines.extend(
                debug_lines.next().or(self.debug_line.as_ref().map(|line| (&line.source, &line.line))),
            );
        }

        // Repetitions differ in their times and process ids.
        let mut seen = BTreeSet::new();
        lines.retain(|(_, line)| seen.insert(line.replace(|c: char| c.is_ascii_digit(), "")));
        if lines.is_empty() {
            return None;
        }

        let mut quotes = Vec::new();
        for (source, line) in lines.iter().take(QUOTES_MAX) {
            quotes.push(format!("\"{}\" ({source})", without_secrets(line, cib)));
        }
        if lines.len() > QUOTES_MAX {
            quotes.push(format!("and {} more", lines.len() - QUOTES_MAX));
        }
        let start = "The logs contain errors that fencelab does not understand";
        let summary = format!("{start}: {}{}.", quotes[0], if quotes.len() > 1 { ", and more" } else { "" });
        let reason = format!("{start}: {}.", quotes.join("; "));
        let remedy = "Read the lines around them. If you have already fixed their cause, pass only the logs written since then.";
        Some(CheckFinding::new(FindingKind::NotEvaluated, reason).summary(summary).remedy(remedy))
    }
}

/// Returns a line of an agent as a report may quote it.
pub(crate) fn quote_agent(line: &str, cib: &Element) -> String {
    without_secrets(&agent_words::without_arguments(without_prefix(line.trim())), Some(cib))
}

pub(super) fn without_secrets(line: &str, cib: Option<&Element>) -> String {
    let mut masker = SecretMasker::default();
    for pair in cib.iter().flat_map(|cib| cib.all("nvpair")) {
        for secret in fencelab_cib::secrets_in(pair.get("name"), pair.get("value")) {
            for part in secret.split_whitespace().chain([secret]) {
                masker.known.add(pair.get("name"), part.as_bytes());
            }
        }
    }

    // The configuration may have only the first word of a password that lacked its quotes.
    let masked = masker.mask(&line.split_whitespace().collect::<Vec<_>>().join(" "), None);
    match masked.split_once(PLACEHOLDER) {
        Some((start, _)) => quote::before_secrets(&format!("{start}…")),
        None => quote::before_secrets(&masked),
    }
}

/// The times of some lines, as seconds of the year.
#[derive(Default)]
struct Moments(BTreeSet<Option<i64>>);

impl Moments {
    fn add(&mut self, event: &LogEvent) {
        self.0.insert(event.entry.timestamp.map(Timestamp::second_of_year));
    }

    /// Returns whether one of them may be within one run of an agent from `time`.
    fn is_near(&self, time: Option<Timestamp>) -> bool {
        let Some(second) = time.map(Timestamp::second_of_year) else { return !self.0.is_empty() };
        self.0.range(Some(second - RUN_SECONDS_MAX)..=Some(second + RUN_SECONDS_MAX)).next().is_some()
    }
}

/// What the timelines of a report account for.
#[derive(Default)]
struct Explained<'a> {
    fencings: Moments,
    failures: Moments,
    /// The positions in the history of the lines that the failures of devices show.
    shown: BTreeSet<usize>,
    /// The process ids of the agents whose errors belong to a failure.
    runs: BTreeSet<&'a str>,
    /// Their words, which syslog and each further attempt repeat.
    words: BTreeSet<&'a str>,
}

impl<'a> Explained<'a> {
    fn new(history: &'a LogHistory, troubles: &[DeviceTrouble<'_>]) -> Self {
        let mut explained = Self::default();
        let mut failed_runs = BTreeSet::new();
        for event in troubles.iter().flat_map(|trouble| &trouble.events) {
            explained.shown.insert(event.index);
        }
        for line in history.events.iter().flat_map(|run| failed_power_on(run, history)) {
            explained.shown.insert(line.index);
        }
        for event in &history.events {
            let is_of_fencing = is_of_fencing(event);
            if is_of_fencing {
                explained.fencings.add(event);
            }
            if is_of_fencing && event.succeeded == Some(false) || explained.shown.contains(&event.index) {
                explained.failures.add(event);
                failed_runs.extend(pid(event));
            }
        }

        for event in history.events.iter().filter(|event| event.fact == Fact::AgentSaid) {
            let is_of_failed_run = pid(event).is_some_and(|pid| failed_runs.contains(pid));
            if explained.failures.is_near(event.entry.timestamp)
                && (is_of_failed_run || Proof::from_agent(&[event]).is_some())
            {
                explained.runs.extend(pid(event));
                explained.words.insert(without_prefix(&event.text));
            }
        }
        explained
    }

    fn has_event(&self, event: &LogEvent) -> bool {
        let time = event.entry.timestamp;
        match event.fact {
            _ if self.shown.contains(&event.index) => true,
            Fact::AgentSaid => self.has_words(event, time) || error_lines::is_debugging(&event.text),
            // The watchdog, or a node that answers late, may still fence.
            Fact::Complaint(CauseKind::NoDeviceLeft) => self.fencings.is_near(time),
            Fact::ListFailed | Fact::Complaint(_) => self.failures.is_near(time),
            Fact::TokenLost | Fact::MessagesLost | Fact::CorosyncStalled | Fact::WatchdogWarning => {
                self.fencings.is_near(time)
            }
            // `status` ends with 2 for a plug that is off.
            Fact::DeviceChecked | Fact::DeviceEnded if event.succeeded == Some(false) => {
                self.failures.is_near(time) || event.action == "status" && event.result.starts_with('2')
            }
            _ => true,
        }
    }

    fn has_line(&self, line: &UnknownLine) -> bool {
        let time = Timestamp::find(&line.line);
        match &line.writer {
            Writer::Agent(message) => self.has_words(message, time),
            Writer::Daemon(DaemonError::EchoOfFailure) => self.failures.is_near(time),
            Writer::Daemon(DaemonError::EchoOfFencing) => self.fencings.is_near(time),
            Writer::Daemon(DaemonError::Unknown) | Writer::Other { .. } => false,
        }
    }

    fn has_words(&self, message: &Message, time: Option<Timestamp>) -> bool {
        self.failures.is_near(time)
            && (self.runs.contains(message.pid.as_str())
                || self.words.contains(without_prefix(&message.text)))
    }
}

fn pid(message: &Message) -> Option<&str> {
    (!message.pid.is_empty()).then_some(&message.pid)
}

fn is_of_fencing(message: &Message) -> bool {
    match message.fact {
        Fact::DeviceEnded => matches!(message.action.as_str(), "reboot" | "off" | "on"),
        Fact::Unclean | Fact::Scheduled | Fact::Requested | Fact::Ended | Fact::Summary => true,
        fact => matches!(fact, Fact::ResetReceived | Fact::SelfReset | Fact::Confirmed),
    }
}
