//! Reads the start of a line of a log: its time, and the node that wrote it.

use std::sync::LazyLock;

use regex::bytes::{Regex, RegexBuilder};

const MONTHS: [&str; 12] =
    ["Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul", "Aug", "Sep", "Oct", "Nov", "Dec"];
const DAYS_BEFORE_MONTH: [i64; 12] = [0, 31, 60, 91, 121, 152, 182, 213, 244, 274, 305, 335];
/// Syslog has no years, so every year counts as a leap year. That keeps the order of all dates.
pub(super) const YEAR_SECONDS: i64 = 366 * 86_400;

const DAEMONS: &str =
    r"pacemaker[\w-]*|fencelab-fenced|stonith-ng|stonithd?|crmd|pengine|lrmd|attrd|corosync|sbd";

/// Compiles a pattern for bytes, which is faster than one for Unicode.
pub(super) fn compile(pattern: &str) -> Regex {
    RegexBuilder::new(pattern).unicode(false).build().expect("the patterns are constants that tests compile")
}

static LOG_LINE: LazyLock<Regex> = LazyLock::new(|| {
    let starts = [
        // A date in any language and a time. A quoted mail has `>` before them, and grep the name of a file.
        r"^[\s>]*(?:\S+[:-])?(?:\S+ )?(?:\d{4}-\d\d-\d\d[T ]|\S+ +\d\d? )\d\d:\d\d:\d\d\S*\s.*[:\]]",
        r"^[\s>]*\[ *\d+\.\d+\] ",
        r"^[\s>]*(?:emerg|crit|error|warning|notice|info): ",
        r"^-- (?:Logs begin|Journal begins|Boot|Reboot|No entries)",
        r"^[\s>]*(?:Fencing History|(?:Failed|Pending) (?:Fencing |Resource )?Actions):",
        r"^\d+ events? found",
    ];
    compile(&format!(r"{}|\b(?:{DAEMONS}) *(?:\[\d+\]:? |: +[a-z]+: )", starts.join("|")))
});

static CLUSTER_LINE: LazyLock<Regex> = LazyLock::new(|| {
    compile(&format!(
        r"\b(?:{DAEMONS})(?: *\[\d+\]|: )|\[(?:TOTEM|QUORUM) ?\]|Fencing History:|Actions:$|^\d+ events? found"
    ))
});

static TIME: LazyLock<Regex> = LazyLock::new(|| {
    let date = format!(
        r"(?<year>\d{{4}})-(?<month>\d\d)-(?<day>\d\d)[T ]|(?<name>{}) +(?<date>\d\d?) ",
        MONTHS.join("|")
    );
    compile(&format!(
        r"(?:{date})(?<h>\d\d):(?<m>\d\d):(?<s>\d\d)(?:[.,](?<part>\d+))?(?: (?<late>20\d\d)\b)?"
    ))
});

/// Matches the time, the node and the program, as in `Mar  4 10:20:30 n1 pacemaker-fenced[812]`. Older logs
/// of Pacemaker have the process id before the node.
static HOST: LazyLock<Regex> = LazyLock::new(|| {
    let clock = r"\d\d:\d\d:\d\d\S*(?: +(?:[A-Z]{3,4}|[+-]\d\d:?\d\d))?";
    compile(&format!(
        r"^(?:[^:]*|\S+:[^:]*){clock} +(?:\[\d+\] +)?(?<host>[\w.-]+) +(?:<[\w.]+> +)?/?[A-Za-z][\w./()-]*(?: *\[\d+\]|:| +[a-z]+ +\[)"
    ))
});

/// Returns whether a line has the form of a line of any log.
pub(super) fn is_log_line(line: &str) -> bool {
    LOG_LINE.is_match(line.as_bytes())
}

/// Returns whether a daemon or a tool of the cluster wrote the line.
pub(super) fn is_cluster_line(line: &str) -> bool {
    CLUSTER_LINE.is_match(line.as_bytes())
}

/// Returns the name of the node that wrote the line.
pub(super) fn host(line: &str) -> Option<&str> {
    let host = line.get(HOST.captures(line.as_bytes())?.name("host")?.range())?;
    // corosync's own file may name no node, so that the name of the program stands in its place.
    // Earlier versions of fencelab's daemon have the level there.
    (!["corosync", "ERROR", "INFO", "WARN"].contains(&host)).then_some(host)
}

/// Returns the program and its message. The name of a file or a node may hold words such as "warn" or "fail".
pub(super) fn after_host(line: &str) -> &str {
    let host = HOST.captures(line.as_bytes()).and_then(|found| found.name("host"));
    host.filter(|host| host.as_bytes() != b"corosync").and_then(|host| line.get(host.end()..)).unwrap_or(line)
}

/// Returns whether two names mean the same node. Syslog often leaves out the domain.
pub(crate) fn is_same_node(a: &str, b: &str) -> bool {
    let is_short_for = |short: &str, long: &str| {
        long.split_once('.').is_some_and(|(first, _)| first.eq_ignore_ascii_case(short))
    };
    a.eq_ignore_ascii_case(b) || is_short_for(a, b) || is_short_for(b, a)
}

/// A time as a line has it. The zone is left out, because most logs have none and all logs of a node use the same.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) struct Timestamp {
    pub(super) year: Option<i64>,
    month: usize,
    day: i64,
    second_of_day: i64,
    pub(super) microsecond: Option<u32>,
}

impl Timestamp {
    /// Returns the first time in a line.
    pub(super) fn find(line: &str) -> Option<Self> {
        let found = TIME.captures(line.as_bytes())?;
        let text = |name| line.get(found.name(name)?.range());
        let number = |name| text(name)?.parse::<i64>().ok();
        let month = match text("name") {
            Some(name) => MONTHS.iter().position(|month| *month == name)?,
            None => usize::try_from(number("month")? - 1).ok().filter(|month| *month < 12)?,
        };
        Some(Self {
            year: number("year").or_else(|| number("late")),
            month,
            day: number("day").or_else(|| number("date"))?,
            second_of_day: number("h")? * 3600 + number("m")? * 60 + number("s")?,
            microsecond: text("part").and_then(|digits| format!("{digits:0<6.6}").parse().ok()),
        })
    }

    pub(super) fn second_of_year(self) -> i64 {
        (DAYS_BEFORE_MONTH[self.month] + self.day - 1) * 86_400 + self.second_of_day
    }
}

impl std::fmt::Display for Timestamp {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let second = self.second_of_day;
        let year = self.year.map(|year| format!(" {year}")).unwrap_or_default();
        write!(
            f,
            "{} {}{year} {:02}:{:02}:{:02}",
            MONTHS[self.month],
            self.day,
            second / 3600,
            second / 60 % 60,
            second % 60
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_form_of_a_line_has_its_time_and_node() {
        for (line, node) in [
            ("Mar  4 10:20:30 db1 pacemaker-fenced[7]:  notice: x", Some("db1")),
            ("Mar 04 10:20:30.123456 db1 crmd[7]: notice: x", Some("db1")),
            ("Mar 04 10:20:30.123 db1 pacemaker-fenced    [7] (log_action) \twarning: x", Some("db1")),
            (
                "Mar 04 10:20:30 [7] db1.example.org stonith-ng:    error: remote_op_done: x",
                Some("db1.example.org"),
            ),
            ("Mar 04 10:20:30 [7] db1 corosync notice  [TOTEM ] x", Some("db1")),
            ("2024-03-04T10:20:30+0100 db1 sbd[7]: x", Some("db1")),
            ("2024-03-04T10:20:30.5+01:00 db1 /fence_ipmilan: x", Some("db1")),
            ("Mon 2024-03-04 10:20:30 CET db1 corosync[7]: x", Some("db1")),
            ("> Mar  4 10:20:30 db1 kernel: x", Some("db1")),
            ("/var/log/messages:Mar  4 10:20:30 db1 crmd[7]: x", Some("db1")),
            ("Mar  4 10:20:30 crmd[7]:  notice: x", None),
            ("Mar  4 10:20:30 pacemaker-fenced    [7] (log_action) warning: x", None),
            ("Mar  4 10:20:30 corosync notice  [TOTEM ] x", None),
        ] {
            assert!(is_log_line(line), "{line}");
            assert_eq!(
                Timestamp::find(line).unwrap().to_string().replace(" 2024", ""),
                "Mar 4 10:20:30",
                "{line}"
            );
            assert_eq!(host(line), node, "{line}");
        }
    }

    #[test]
    fn a_configuration_has_no_lines_of_a_log() {
        for line in [
            "",
            "[root@n1 ~]# pcs config",
            "Mon Mar  4 10:20:30 CET 2024",
            " Resource: sbd (class=stonith type=fence_sbd)",
            "primitive sbd stonith:external/sbd",
            "    logfile: /var/log/corosync.log",
            "    debug: off",
            "Timeout (watchdog) : 5",
        ] {
            assert!(!is_log_line(line), "{line}");
        }
    }
}
