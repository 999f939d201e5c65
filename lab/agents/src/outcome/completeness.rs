//! Says whether a run has played the complete set of cases, and on which clock.

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_common::wording::{ENOUGH_TO_ESTIMATE, counted, format_duration};
use fencelab_suites::report::DeviceNote;
use fencelab_suites::{CaseCoverage, ClockCounts, Report, SetPart, SubjectKind};

/// Returns a sentence on how much of the complete set the run has played, or `None` if no cases were planned.
pub(crate) fn describe_set(report: &Report) -> Option<String> {
    if let [DeviceNote { hardware: Some(run), .. }] = report.devices.as_slice() {
        return Some(format!(
            "Tested on {run}: {} of {} in the plan.",
            run.judged,
            counted(run.planned, "case")
        ));
    }
    // There is one entry for each pair of an agent and a device.
    let pairs = &report.coverage;
    let sum = |field: fn(&CaseCoverage) -> u64| pairs.iter().map(field).fold(0, u64::saturating_add);
    let (played, planned) = (sum(|pair| pair.played), sum(|pair| pair.planned));
    if planned == 0 {
        return None;
    }
    let cases = |number: u64| counted(usize::try_from(number).unwrap_or(usize::MAX), "case");
    if !report.fixed_set {
        return Some(
            "This run is from an earlier release, which did not run the complete set of cases.".to_owned(),
        );
    }
    if pairs.iter().all(|pair| pair.played >= pair.planned) {
        let spared = sum(|pair| pair.spared);
        if spared > 0 {
            return Some(format!(
                "The run is complete for this change: {} were judged, and {spared} were not needed. \
                 `fencelab hunt` runs all cases.",
                cases(planned)
            ));
        }

        let failed = BTreeSet::from_iter(pairs.iter().flat_map(|pair| &pair.failed_actions));
        let note = match Vec::from_iter(failed.iter().map(|action| action.name())).join(", ") {
            names if names.is_empty() => names,
            names => format!(" Actions that fail on the healthy device got fewer cases: {names}."),
        };
        // A narrowed run is not called complete, because its verdict says that cases are missing.
        if pairs.iter().any(|pair| pair.narrowed) {
            return Some(format!("All {} that the options select were judged.{note}", cases(planned)));
        }

        let set = if sum(|pair| pair.shared) > 0 { "a set that covers the devices" } else { "the set" };
        return Some(format!("The run is complete: all {} of {set} were judged.{note}", cases(planned)));
    }

    let parts: BTreeSet<_> = pairs.iter().flat_map(|pair| &pair.missing).collect();
    // How many cases these parts have is known only when the others have been played.
    let is_estimate = parts.contains(&SetPart::Silences) || parts.contains(&SetPart::FollowUps);
    let parts = Vec::from_iter(parts.into_iter().map(|part| part.name())).join(", ");
    let mut text = format!(
        "The run is not complete: {}{} did not run (kinds of case: {parts})",
        if is_estimate { "about " } else { "" },
        cases(planned.saturating_sub(played))
    );
    // The first cases pay for the start of the agents, and say nothing about an agent that has played none.
    let can_estimate_time = played as f64 >= planned as f64 * ENOUGH_TO_ESTIMATE
        && pairs.iter().all(|pair| pair.played > 0 || pair.planned == 0);
    if can_estimate_time && !report.is_interrupted() {
        let time = pairs.iter().map(|pair| pair.time_left).fold(report.took, Duration::saturating_add);
        text += &format!(
            "; at this speed, a complete run takes about {}",
            format_duration(time.max(Duration::from_secs(1)))
        );
    }
    Some(text + ".")
}

/// Returns a sentence on how many cases ran in virtual and in real time, or `None` without an external agent.
pub(crate) fn describe_clock(report: &Report) -> Option<String> {
    let mut counts = ClockCounts::default();
    report.coverage.iter().for_each(|coverage| counts.add(&coverage.clock));
    let mut parts = Vec::new();
    if counts.virtual_time > 0 {
        parts.push(format!("{} ran in virtual time", counts.virtual_time));
    }
    if counts.derived > 0 {
        parts.push(format!("the results of {} were derived from those runs", counts.derived));
    }
    parts.extend(
        counts.real_time.iter().map(|(why, count)| format!("{count} ran in real time, because {why}")),
    );
    let tested = match report.subject_kind() {
        SubjectKind::Agent => "external agents",
        SubjectKind::Command => "the command",
    };
    (!parts.is_empty()).then(|| format!("Cases of {tested}: {}.", parts.join("; ")))
}
