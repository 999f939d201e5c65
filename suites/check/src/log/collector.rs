//! Collects the lines of logs that say something about fencing.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;

use regex::regex;

use super::by_hand::ManualRun;
use super::error_lines::{self, DaemonError};
use super::header::{self, Timestamp};
use super::hints::MentionedError;
use super::messages::{Fact, Message};
use super::undefined::OrdinaryResources;
use super::unexplained::UnknownLines;
use super::{agent_words, other_programs, pasted};

/// The number of lines that are kept of each kind of message. A flood of one kind cannot push out the others.
pub(super) const LINES_MAX: usize = 4_000;
/// The number of bytes that are read of a line.
const LINE_BYTES_MAX: usize = 1_024;

/// The length within which a line names its node.
const HEADER_BYTES: usize = 64;
const HOSTS_MAX: usize = 2_048;

/// A line that was kept.
#[derive(Clone, Debug)]
pub(super) struct LogEntry {
    pub(super) message: Message,
    pub(super) source: Arc<str>,
    pub(super) line: String,
    /// The node that wrote it. It is empty if the line does not say.
    pub(super) host: String,
    pub(super) timestamp: Option<Timestamp>,
    /// Its position among all lines that were kept.
    pub(super) position: u64,
}

/// The last line of a log, with the rests that were joined to it. A mail program may have wrapped it.
#[derive(Debug)]
struct LastLine {
    text: String,
    /// The width of its last piece.
    width: usize,
    is_known: bool,
    /// The number of lines that were kept before it.
    count_before: u64,
}

/// The lines of logs that say something about fencing.
#[derive(Debug, Default)]
pub struct LogCollector {
    pub(super) entries: BTreeMap<Fact, VecDeque<LogEntry>>,
    pub(super) unknown: UnknownLines,
    /// The nodes that have written the lines.
    pub(super) hosts: BTreeSet<String>,
    /// The first mention of each cause.
    pub(super) mentions: Vec<MentionedError>,
    /// Whether a line came from a daemon or tool of the cluster, or had a known message.
    pub(super) has_cluster_lines: bool,
    /// Whether a kind of message had more than [`LINES_MAX`] lines, so that its oldest were dropped.
    pub(super) has_dropped_lines: bool,
    /// Whether a line of any log was seen, even one of another program.
    has_log_lines: bool,
    /// The number of lines that were kept so far, which gives each its position.
    count: u64,
    /// The file or paste of the last line.
    source: Arc<str>,
    last: Option<LastLine>,
    manual_run: ManualRun,
    /// Whether the text so far has the name of an agent.
    names_agent: bool,
    pub(super) ordinary: OrdinaryResources,
    /// The second of the year at which sbd last missed the other of two nodes.
    peer_missed_at: Option<i64>,
}

impl LogCollector {
    /// Offers a line of the file or paste `source`, and returns whether it is a line of a log.
    pub fn add_line(&mut self, source: &str, line: &str) -> bool {
        if *self.source != *source {
            self.source = source.into();
            self.last = None;
            self.manual_run = ManualRun::default();
            self.names_agent = false;
        }

        let mut is_log = false;
        for line in pasted::split_joined(&pasted::unescape(line)) {
            is_log |= self.add_single_line(line[..line.floor_char_boundary(LINE_BYTES_MAX)].trim_end());
        }
        is_log
    }

    fn add_single_line(&mut self, line: &str) -> bool {
        self.manual_run.follow(line);
        self.ordinary.note(line);
        self.forget_lack_of_devices(line);
        if line.trim_start().starts_with('#') && !header::is_cluster_line(line) {
            return false;
        }

        self.names_agent = self.names_agent || line.contains("fence_");
        let is_log = if header::is_log_line(line) {
            self.has_cluster_lines = self.has_cluster_lines || header::is_cluster_line(line);
            self.note_host(line);
            self.forget_warnings_of_recovered_watcher(line);
            self.unknown.forget_recovered_ring(line);
            if line.contains("requires both nodes present") {
                self.peer_missed_at = Timestamp::find(line).map(Timestamp::second_of_year);
            }

            if !self.keep_as_last(line, line.len()) {
                match error_lines::daemon_error(line) {
                    Some(error) => self.keep_error(line, error),
                    None => _ = self.keep_if_foreign(line),
                }
            }
            true
        } else {
            self.add_bare_line(line)
        };
        self.has_log_lines |= is_log;
        is_log
    }

    fn note_host(&mut self, line: &str) {
        // Most lines are from a node that is known already, and finding the name takes a while.
        let start = &line[..line.floor_char_boundary(HEADER_BYTES)];
        if self.hosts.len() < HOSTS_MAX && !start.split(' ').any(|word| self.hosts.contains(word)) {
            self.hosts.extend(header::host(line).map(str::to_owned));
        }
    }

    /// Returns whether no line of a log was seen.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        !self.has_log_lines
    }

    /// Takes a line without the start of a log, and returns whether it belongs to a log all the same: as a
    /// message alone, the rest of a wrapped line, or a line of a status.
    fn add_bare_line(&mut self, line: &str) -> bool {
        let text = line.trim_start_matches([' ', '\t', '>']);
        if text.is_empty() || text.starts_with('#') {
            return false;
        }
        let previous = self.last.take();

        // A status can wrap an entry of its history before the time, which then belongs to the last entry.
        if ["last-failed=", "last-successful=", "completed="].iter().any(|start| text.starts_with(start)) {
            let last = self.entries.get_mut(&Fact::Summary).and_then(VecDeque::back_mut);
            if let Some(entry) = last.filter(|entry| entry.timestamp.is_none()) {
                entry.timestamp = Timestamp::find(text);
            }
            return true;
        }
        if previous.is_some_and(|previous| self.join(previous, text, line.len())) {
            return true;
        }
        let is_xml = text.starts_with('<');
        if is_xml {
            return false;
        }
        let rest_of_log = self.last.take();
        if self.keep_as_last(line, line.len()) {
            return true;
        }
        self.last = rest_of_log;

        let is_error = error_lines::is_bare_error(text);
        if is_error {
            self.keep_error(text, DaemonError::Unknown);
        }
        // Without a time, only a process id shows that the line is from a log.
        let is_foreign =
            !is_error && regex!(r"^[\w./-]+\[\d+\]: ").is_match(text) && self.keep_if_foreign(text);
        self.keep_if_mentioned(text) || is_error || is_foreign
    }

    /// Keeps a line if its message is known, and lets the next line continue it.
    fn keep_as_last(&mut self, line: &str, width: usize) -> bool {
        let count_before = self.count;
        let is_known = self.keep_if_known(line);
        self.last = Some(LastLine { text: line.to_owned(), width, is_known, count_before });
        is_known
    }

    /// Joins a line to the one before it, and returns whether they make a known message.
    fn join(&mut self, previous: LastLine, rest: &str, width: usize) -> bool {
        let joined = format!("{} {rest}", previous.text);
        let is_message = Message::find(rest).is_some();
        let is_quoted = pasted::has_open_quotation(&previous.text) && (!is_message || rest.ends_with(']'));
        let is_cut = pasted::is_wrapped(previous.width, rest) && !is_message || rest.starts_with("status=");
        let is_rest = (is_quoted || is_cut) && pasted::can_be_rest(rest) && !error_lines::is_bare_error(rest);
        // An unknown start may be wrapped at any width, because only the right rest makes it known.
        let is_start = !previous.is_known && previous.text.len() == previous.width;
        if joined.len() > LINE_BYTES_MAX || !is_rest && !is_start {
            return false;
        }

        let Some(message) = Message::find(&joined) else {
            self.last = is_rest.then_some(LastLine { text: joined, width, ..previous });
            return false;
        };
        if previous.is_known {
            let has_open_end =
                message.succeeded == Some(false) || matches!(message.fact, Fact::Scheduled | Fact::Unclean);
            if !is_quoted && !has_open_end {
                return false;
            }
            for entries in self.entries.values_mut() {
                if entries.back().is_some_and(|entry| entry.position > previous.count_before) {
                    entries.pop_back();
                }
            }
        }
        if previous.is_known || !is_message {
            self.unknown.take_back(&previous.text);
        }
        self.keep_as_last(&joined, width)
    }

    /// A guide shows the tools' complaint that there is no device, and then creates one.
    fn forget_lack_of_devices(&mut self, line: &str) {
        if let Some(complaints) = self.entries.get_mut(&Fact::NoDeviceDefined)
            && regex!(r"pcs .*stonith create |primitive \S+ stonith:").is_match(line)
        {
            complaints.retain(|old| old.source != self.source || old.timestamp.is_some());
        }
    }

    /// Returns whether a line outside a log mentions an error of an agent.
    fn keep_if_mentioned(&mut self, line: &str) -> bool {
        let Some(mention) = MentionedError::find(&self.source, line, self.names_agent) else { return false };
        self.has_cluster_lines = true;
        if self.mentions.iter().all(|old| old.kind != mention.kind) {
            self.mentions.push(mention);
        }
        true
    }

    /// Returns whether another program reports on fencing in this line.
    fn keep_if_foreign(&mut self, line: &str) -> bool {
        let Some((program, report)) = other_programs::read(line) else { return false };
        self.has_cluster_lines = true;
        self.unknown.add_of_other_program(&self.source, line, program, report);
        true
    }

    fn keep_error(&mut self, line: &str, error: DaemonError) {
        self.has_cluster_lines = true;
        self.unknown.add_of_daemon(&self.source, line, error);
    }

    /// Returns whether this is the warning that sbd logs whenever the other of two nodes stops.
    fn only_misses_peer(&self, message: &Message, line: &str) -> bool {
        if message.fact != Fact::WatchdogWarning || !message.text.split(' ').any(|word| word == "cluster") {
            return false;
        }
        let times = self.peer_missed_at.zip(Timestamp::find(line));
        times.is_some_and(|(missed, time)| time.second_of_year().abs_diff(missed) <= 1)
    }

    /// sbd warns while Pacemaker starts or a peer joins. That is over if the same process finds it healthy.
    fn forget_warnings_of_recovered_watcher(&mut self, line: &str) {
        let Some(warnings) = self.entries.get_mut(&Fact::WatchdogWarning) else { return };
        let recovery = regex!(r"(sbd\[\d+\]).*Servant (pcmk|cluster) is healthy");
        let Some((_, [process, watcher])) = recovery.captures(line).map(|found| found.extract()) else {
            return;
        };

        let host = header::host(line).unwrap_or_default();
        warnings.retain(|old| {
            let is_of_process = old.source == self.source && old.host == host && old.line.contains(process);
            !(is_of_process && old.message.text.split(' ').any(|word| word == watcher))
        });
    }

    /// Returns whether a line has a known message. Such a line is kept, unless it is mere noise of an agent.
    fn keep_if_known(&mut self, line: &str) -> bool {
        self.unknown.has_daemon_lines |= regex!(r"pacemaker|stonith-ng|crmd|corosync").is_match(line);
        let manual = self.manual_run.error_in(line);
        let is_manual = manual.is_some();
        let Some(message) = manual.or_else(|| Message::find(line)) else { return false };
        self.has_cluster_lines |= !matches!(message.fact, Fact::KernelTrouble | Fact::LinkDown);
        let is_noise = message.fact == Fact::AgentSaid && error_lines::is_ordinary_for_agent(&message.text);
        if is_noise || self.only_misses_peer(&message, line) {
            return true;
        }
        if message.fact == Fact::AgentSaid && !agent_words::matters(&message.text) {
            // Outside a log, `fence_a: ...` may also be a line of a status about a device with that name.
            let is_output = is_manual
                || header::is_log_line(line)
                || line.contains("stderr")
                || regex!(r"(?i)error").is_match(line);
            if is_output {
                self.unknown.add_of_agent(&self.source, line, message);
            }
            return true;
        }
        let entries = self.entries.entry(message.fact).or_default();
        if entries.len() == LINES_MAX {
            entries.pop_front();
            self.has_dropped_lines = true;
        }
        self.count += 1;
        entries.push_back(LogEntry {
            message,
            source: self.source.clone(),
            line: line.split_whitespace().collect::<Vec<_>>().join(" "),
            host: header::host(line).unwrap_or_default().to_owned(),
            timestamp: Timestamp::find(line),
            position: self.count,
        });
        true
    }
}
