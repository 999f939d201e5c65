//! Finds the replayed load in a report, and says what limits its figures.

use crate::bench::{FabricReport, LoadKind, MeasuredCase, TransportResults};
use crate::load::OfferedLoad;

pub(super) fn is_replayed(case: &MeasuredCase) -> bool {
    case.load == LoadKind::Replay || case.offer.as_deref().is_some_and(OfferedLoad::is_recorded_name)
}

/// Returns the case in which a transport has carried a recorded load.
pub fn replayed_case(tested: &TransportResults) -> Option<&MeasuredCase> {
    tested.cases.iter().find(|case| is_replayed(case))
}

/// Returns what limits the comparison of the transports with each other and with the recording.
pub(super) fn notes(report: &FabricReport) -> Vec<String> {
    let Some(recorded) = &report.recorded else { return Vec::new() };
    let mut notes = recorded.notes.clone();
    if recorded.waiting_messages > 0 {
        notes.push(format!(
            "Judging by the recorded times, {} of the messages wait for a request or a \
             reply. The duration and the rates are therefore estimates, which exclude \
             the time that each recorded reply took.",
            recorded.waiting_messages
        ));
    }
    if recorded.nodes != report.settings.nodes {
        notes.push(format!(
            "The recording has {} nodes, but the replay has {}.",
            recorded.nodes, report.settings.nodes
        ));
    }

    for tested in &report.transports {
        let Some(case) = replayed_case(tested) else { continue };
        if case.values("lost").iter().any(|lost| *lost > 0.0) {
            let stalls = if recorded.waiting_messages > 0 {
                " The duration includes the time spent waiting for the lost messages."
            } else {
                ""
            };
            notes.push(format!(
                "{}: messages were lost, and the delay covers only the messages that arrived.{stalls}",
                tested.full_title()
            ));
        }
        let clock_error = case.median("clock_error_us").unwrap_or(report.clock_error_us);
        if case.median("transfer_p50_us").is_some_and(|delay| delay < clock_error) {
            notes.push(format!(
                "{}: the delay is smaller than the error between the nodes' clocks.",
                tested.full_title()
            ));
        }
    }
    notes
}
