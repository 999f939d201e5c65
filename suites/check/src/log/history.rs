//! Puts the lines of all logs in one order, and removes those that two logs share.

use std::collections::HashMap;
use std::ops::Deref;

use super::collector::LogEntry;
use super::header::{Timestamp, YEAR_SECONDS, is_same_node};
use super::messages::{Fact, Message};

/// A line with its place in time. It dereferences to its message.
#[derive(Debug)]
pub(super) struct LogEvent {
    pub(super) entry: LogEntry,
    /// Its time in seconds. A line without a time has that of its neighbour in the same file.
    pub(super) second: i64,
    /// Its position in the history.
    pub(super) index: usize,
}

impl Deref for LogEvent {
    type Target = Message;

    fn deref(&self) -> &Message {
        &self.entry.message
    }
}

impl LogEvent {
    pub(super) fn is_from(&self, node: &str) -> bool {
        is_same_node(&self.entry.host, node)
    }

    /// Returns whether one node may have written both lines.
    pub(super) fn shares_host_with(&self, other: &Self) -> bool {
        self.entry.host.is_empty() || other.entry.host.is_empty() || self.is_from(&other.entry.host)
    }
}

/// A line with the keys by which it is sorted.
struct KeyedEntry {
    second: i64,
    /// The furthest step of a fencing that its log has reached in that second.
    phase: Fact,
    entry: LogEntry,
}

/// The lines of all logs, the oldest first.
pub(super) struct LogHistory {
    pub(super) events: Vec<LogEvent>,
}

impl LogHistory {
    pub(super) fn new(mut entries: Vec<LogEntry>) -> Self {
        entries.sort_by_key(|entry| entry.position);
        let seconds = seconds_of(&entries);
        let mut timed: Vec<_> = seconds.into_iter().zip(entries).collect();
        remove_copies(&mut timed);
        // Within one second, the lines of each log keep their order, and those of different logs take that of a fencing.
        let mut keyed = Vec::<KeyedEntry>::new();
        for (second, entry) in timed {
            let mut phase = entry.message.fact;
            if let Some(last) = keyed.last()
                && last.second == second
                && last.entry.source == entry.source
                && last.entry.host == entry.host
            {
                phase = phase.max(last.phase);
            }
            keyed.push(KeyedEntry { second, phase, entry });
        }
        keyed.sort_by_key(|line| (line.second, line.phase));

        // If all lines of a second have exact times, those decide.
        for same_second in keyed.chunk_by_mut(|a, b| a.second == b.second) {
            if same_second.iter().all(|line| microsecond(&line.entry).is_some()) {
                same_second.sort_by_key(|line| microsecond(&line.entry));
            }
        }
        let events = keyed.into_iter().enumerate();
        Self {
            events: events
                .map(|(index, KeyedEntry { second, entry, .. })| LogEvent { entry, second, index })
                .collect(),
        }
    }

    /// Returns the lines from one second to another, both included.
    pub(super) fn between(&self, first: i64, last: i64) -> &[LogEvent] {
        let start = self.events.partition_point(|event| event.second < first);
        let end = self.events.partition_point(|event| event.second <= last);
        &self.events[start..end.max(start)]
    }
}

fn microsecond(entry: &LogEntry) -> Option<u32> {
    entry.timestamp?.microsecond
}

/// Keeps the most precise copy of each line. The journal and Pacemaker's own file have the same messages, up to a second apart.
fn remove_copies(timed: &mut Vec<(i64, LogEntry)>) {
    timed.sort_by_key(|(second, entry)| (*second, microsecond(entry).is_none()));
    let mut seen = HashMap::new();
    timed.retain(|(second, entry)| {
        let host = entry.host.split('.').next().unwrap_or_default().to_lowercase();
        let last = seen.entry((host, entry.message.clone())).or_insert(i64::MIN);
        let is_new = entry.timestamp.is_none() || *second > last.saturating_add(1);
        if is_new {
            *last = *second;
        }
        is_new
    });
    timed.sort_by_key(|(_, entry)| entry.position);
}

/// Returns the time of each line in seconds. A line without one gets that of the line before it in its file,
/// or else the first time of that file.
fn seconds_of(entries: &[LogEntry]) -> Vec<i64> {
    let calendar = Calendar::new(&entries.iter().filter_map(|entry| entry.timestamp).collect::<Vec<_>>());
    let mut seconds = Vec::new();
    let latest = entries.iter().filter_map(|entry| entry.timestamp).map(|time| calendar.second(time)).max();
    for file in entries.chunk_by(|a, b| a.source == b.source) {
        let second_of = |entry: &LogEntry| entry.timestamp.map(|time| calendar.second(time));
        // A file without any time is most likely a status that was saved after the logs.
        let mut current = file.iter().find_map(second_of).or(latest).unwrap_or(0);
        for entry in file {
            current = second_of(entry).unwrap_or(current);
            seconds.push(current);
        }
    }
    seconds
}

/// Gives years to the times that have none.
///
/// Such times lie on the circle of one year, and the logs are taken to begin after the longest pause on it.
/// With lines of Dec 30 and Jan 2, they begin on Dec 30, and Jan 2 is in the next year.
struct Calendar {
    /// The second of the year at which the logs without years begin: the end of their longest pause.
    start: i64,
    /// The year in which they begin.
    year: i64,
}

impl Calendar {
    fn new(times: &[Timestamp]) -> Self {
        let mut yearless: Vec<_> =
            times.iter().filter(|time| time.year.is_none()).map(|time| time.second_of_year()).collect();
        yearless.sort_unstable();
        // Each time is paired with the one before it. Before the first comes the last, one year earlier.
        let previous =
            yearless.last().map(|last| last - YEAR_SECONDS).into_iter().chain(yearless.iter().copied());
        let pause = previous.zip(yearless.iter().copied()).max_by_key(|(before, after)| after - before);
        let (before, start) = pause.unwrap_or_default();
        let dated =
            times.iter().filter_map(|time| Some(time.year? * YEAR_SECONDS + time.second_of_year())).max();
        // Both kinds of times end in the same year, or as near to each other as they can.
        let end = before + YEAR_SECONDS;
        Self {
            start,
            year: dated.map_or(0, |dated| (dated - end + YEAR_SECONDS / 2).div_euclid(YEAR_SECONDS)),
        }
    }

    fn second(&self, time: Timestamp) -> i64 {
        let second = time.second_of_year();
        time.year.unwrap_or(self.year + i64::from(second < self.start)) * YEAR_SECONDS + second
    }
}
