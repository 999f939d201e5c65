//! Selects the plugs that a finding is about, and describes what they did.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_common::wording::named_plug;
use fencelab_suites::model::timeline::ChangeCause;
use fencelab_suites::{Finding, SubjectKind};

use super::marked_dialogue::is_untrue;

/// Compares two names in natural order, in which numbers count as numbers: 1, 2, 10.
pub(crate) fn natural_order(a: &str, b: &str) -> Ordering {
    let mut left = parts(a);
    let mut right = parts(b);
    loop {
        let order = match (left.next(), right.next()) {
            (None, None) => return a.cmp(b),
            (left_part, right_part) => left_part.cmp(&right_part),
        };
        if order.is_ne() {
            return order;
        }
    }
}

/// A part of a name. Numbers sort before text.
#[derive(Eq, Ord, PartialEq, PartialOrd)]
enum NamePart<'a> {
    /// A number without leading zeros. It sorts by the count of its digits, and then by those digits.
    Number {
        length: usize,
        digits: &'a str,
    },
    Text(&'a str),
}

/// Splits a name into its numbers and the text between them.
fn parts(name: &str) -> impl Iterator<Item = NamePart<'_>> {
    let mut rest = name;
    std::iter::from_fn(move || {
        let first = rest.chars().next()?;
        let is_number = first.is_ascii_digit();
        let end = rest.find(|c: char| c.is_ascii_digit() != is_number).unwrap_or(rest.len());
        let (part, after) = rest.split_at(end);
        rest = after;
        let digits = part.trim_start_matches('0');
        Some(if is_number { NamePart::Number { length: digits.len(), digits } } else { NamePart::Text(part) })
    })
}

/// Returns at most `limit` relevant plugs in natural order, and how many more there are. A plug is relevant if
/// it exists and was requested, changed, or was reported wrongly.
pub(crate) fn relevant(finding: &Finding, limit: usize) -> (Vec<&str>, usize) {
    let asked = finding.plugs.iter().map(String::as_str);
    let moved = finding.truth.changes.iter().map(|change| change.plug.as_str());
    let untrue = finding
        .told
        .iter()
        .filter(|reported| is_untrue(finding, reported))
        .map(|reported| reported.plug.as_str());
    let mut seen = BTreeSet::new();
    let mut plugs: Vec<&str> = asked
        .chain(moved)
        .chain(untrue)
        .filter(|plug| finding.truth.initial.contains_key(*plug) && seen.insert(*plug))
        .collect();
    let omitted = plugs.len().saturating_sub(limit);
    plugs.truncate(limit);
    plugs.sort_by(|a, b| natural_order(a, b));
    (plugs, omitted)
}

/// How many plugs are described one by one.
const IN_FULL: usize = 4;

/// Describes what the plugs did while the agent ran, as in `plug 3 was on all the time`.
pub(crate) fn describe(finding: &Finding) -> String {
    let (plugs, omitted) = relevant(finding, IN_FULL);
    let absent = finding.plugs.iter().filter(|plug| !finding.truth.initial.contains_key(*plug));
    let mut words: Vec<String> = absent.map(|plug| format!("the device has no plug {plug}")).collect();
    words.extend(plugs.iter().map(|plug| describe_plug(finding, plug)));
    if omitted > 0 {
        words.push(format!("{omitted} more plugs changed state or were reported wrongly"));
    }
    if plugs.is_empty() {
        words.push(String::from("no plug changed state"));
    }
    words.join("; ")
}

fn describe_plug(finding: &Finding, plug: &str) -> String {
    let start = finding
        .truth
        .state_before_run(plug, Duration::ZERO)
        .map(|power| power.to_string())
        .unwrap_or_default();
    let changes: Vec<String> = finding
        .truth
        .plug_changes(plug)
        .map(|change| {
            let (power, at) = (change.power, change.at.as_secs_f64());
            match change.by {
                ChangeCause::Command => format!("was switched {power} at {at:.3} s"),
                ChangeCause::Device => format!("went {power} by itself at {at:.3} s"),
                ChangeCause::Control => format!("was switched {power} by fencelab at {at:.3} s"),
            }
        })
        .collect();
    let name = name(finding, plug);
    if changes.is_empty() {
        format!("{name} was {start} all the time")
    } else {
        format!("{name} was {start}, then {}", changes.join(", then "))
    }
}

/// Names the plugs that the action was requested for, as in `plugs 1, 13`.
pub(super) fn requested(finding: &Finding) -> String {
    match finding.plugs.as_slice() {
        [only] => name(finding, only),
        several => format!("plugs {}", several.join(", ")),
    }
}

/// Returns what a text calls a plug. The user of a command that switches a BMC has never named one.
pub(super) fn name(finding: &Finding, plug: &str) -> String {
    let is_server = finding.subject_kind() == SubjectKind::Command && finding.truth.initial.len() == 1;
    if is_server { "the server".to_owned() } else { named_plug(plug) }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::Power;
    use fencelab_suites::model::finding::ReportedState;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn plugs_stand_in_natural_order() {
        let mut plugs = ["10", "B2", "2", "1:10", "B10", "1:2", "1", "02"];
        plugs.sort_by(|a, b| natural_order(a, b));
        assert_eq!(plugs, ["1", "1:2", "1:10", "02", "2", "10", "B2", "B10"]);
    }

    #[test]
    fn a_plug_that_switches_at_once_was_on_before() {
        let mut finding = sample::finding(24);
        finding.truth = finding.truth.with_change(Duration::ZERO, "3", Power::Off, ChangeCause::Command);
        finding.truth.started = Duration::ZERO;
        let answer = ReportedState { at: Duration::ZERO, plug: "3".to_owned(), power: Some(Power::On) };

        assert_eq!(describe(&finding), "plug 3 was on, then was switched off at 0.000 s");
        assert!(!is_untrue(&finding, &answer));
    }

    #[test]
    fn only_plugs_that_matter_are_described() {
        let mut finding = sample::finding(24);
        assert_eq!(describe(&finding), "plug 3 was on all the time");
        finding.truth =
            finding.truth.with_change(Duration::from_millis(1500), "12", Power::Off, ChangeCause::Command);
        assert_eq!(
            describe(&finding),
            "plug 3 was on all the time; plug 12 was on, then was switched off at 1.500 s"
        );
        finding = sample::finding(24);
        finding.plugs = vec![String::from("99")];
        finding.told.clear();
        assert_eq!(describe(&finding), "the device has no plug 99; no plug changed state");
    }
}
