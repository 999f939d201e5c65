//! Parses the times of log lines, and merges the logs of all nodes by time.

use std::collections::{BTreeMap, HashMap};
use std::time::UNIX_EPOCH;

use jiff::{Timestamp, ZonedDateTime, civil};

use crate::files::{CLOCK, Files};

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];

/// A line of a log, with its time.
pub(crate) struct TimedLine<'a> {
    /// A line without a time has that of the line before.
    pub(crate) at: Option<Timestamp>,
    pub(crate) whole: &'a str,
    /// The line without its time.
    rest: &'a str,
}

/// Reads a log that was collected at `now`, which gives the zone and the year to times that lack them.
pub(crate) fn lines<'a>(text: &'a str, now: &ZonedDateTime) -> impl Iterator<Item = TimedLine<'a>> {
    let mut last_time = None;
    text.lines().map(move |whole| match split_time(whole, now) {
        Some((at, rest)) => {
            last_time = Some(at);
            TimedLine { at: last_time, whole, rest }
        }
        None => TimedLine { at: last_time, whole, rest: whole },
    })
}

/// Returns the time at the start of a line, and the rest of the line. The time can be like `Mar  1 14:00:00`,
/// `2026-03-01T14:00:00Z` or `2026/03/01 14:00:00`.
fn split_time<'a>(line: &'a str, now: &ZonedDateTime) -> Option<(Timestamp, &'a str)> {
    let (first, mut rest) = line.split_once(' ')?;
    let date = if let Some((month, _)) = (1..).zip(MONTHS).find(|(_, name)| *name == first) {
        let day;
        (day, rest) = rest.trim_start().split_once(' ')?;
        let day = day.parse().ok()?;
        // The line has no year. A date that would be later than tomorrow is from the year before.
        let latest = now.date().tomorrow().ok()?;
        let is_last_year = (month, day) > (latest.month(), latest.day());
        let year = if is_last_year { latest.year() - 1 } else { latest.year() };
        civil::Date::new(year, month, day).ok()?
    } else if let Ok(at) = first.parse() {
        return Some((at, rest));
    } else {
        first.replace('/', "-").parse().ok()?
    };
    let (clock, rest) = rest.split_once(' ')?;
    Some((now.time_zone().to_timestamp(date.to_datetime(clock.parse().ok()?)).ok()?, rest))
}

/// Formats the records of a flight recorder as log lines.
pub(crate) fn format_blackbox(dump: &fencelab_blackbox::BlackboxDump) -> String {
    let lines = dump.records.iter().map(|record| {
        let at = Timestamp::try_from(UNIX_EPOCH + record.at).unwrap_or_default();
        format!(
            "{at:.6} ({}) {}: {}\n",
            record.function,
            fencelab_blackbox::PRIORITIES[record.priority],
            record.message
        )
    });
    lines.collect()
}

/// Returns the lines of the logs of all nodes in the order of their times, each with its node and file.
pub(crate) fn merge(nodes: &BTreeMap<String, Files>) -> String {
    let mut merged = Vec::new();
    for (node, files) in nodes {
        let now =
            files.get(CLOCK).and_then(|text| text.trim().parse().ok()).unwrap_or_else(ZonedDateTime::now);
        // crm_report has the same lines in several files. Each is taken only from the first of them.
        let mut first_paths = HashMap::new();
        for (path, text) in files.iter().filter(|(path, _)| is_log(path)) {
            let file_name = path.rsplit('/').next().unwrap_or_default();
            for line in lines(text, &now) {
                let first_path = *first_paths.entry(line.whole).or_insert(path);
                if first_path == path
                    && let Some(at) = line.at
                {
                    merged.push((at, format!("{at:.3} {node} {file_name} {}\n", line.rest)));
                }
            }
        }
    }
    merged.sort_by_key(|(at, _)| *at);
    merged.into_iter().map(|(_, line)| line).collect()
}

fn is_log(path: &str) -> bool {
    ["log", "messages", "blackbox", "fdata"].iter().any(|word| path.contains(word))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zones_and_the_turn_of_the_year_are_respected() {
        let node = |name: &str, clock: &str, log: &str| {
            (
                name.to_owned(),
                [(CLOCK, clock), ("log", log)].map(|(a, b)| (a.to_owned(), b.to_owned())).into(),
            )
        };
        let nodes = [
            node(
                "a",
                "2027-01-01T03:00+02:00[+02:00]",
                "Dec 31 23:59:59.5 first\n more\nJan  1 02:30:00 last\n",
            ),
            node(
                "b",
                "2027-01-01T01:00+00:00[UTC]",
                "2026-12-31T23:00:00+0100 second\n2027/01/01 00:10:00.1 third\n",
            ),
        ];
        let expected = "2026-12-31T21:59:59.500Z a log first\n2026-12-31T21:59:59.500Z a log  more\n2026-12-31T22:00:00.000Z b log second\n\
                        2027-01-01T00:10:00.100Z b log third\n2027-01-01T00:30:00.000Z a log last\n";
        assert_eq!(merge(&nodes.into()), expected);
    }
}
