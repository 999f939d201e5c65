//! Says in which ways a baseline was measured differently from this run.

use super::{busy_warning, never_settled};
use crate::bench::{FabricReport, LoadKind};
use crate::transport::TransportKind;

pub(super) fn baseline_notes(before: &FabricReport, now: &FabricReport) -> Vec<String> {
    let mut notes = Vec::new();
    if matches!(before.fabric.as_str(), "1.4" | "1.5" | "1.6" | "1.7") {
        notes.push(format!(
            "The baseline has format {}. Since format 1.8, the bench can reach more \
             bandwidth on the same link, so measure a new baseline.",
            before.fabric
        ));
    }
    // Only reports from format 1.12 on have a plan.
    if before.planned_comparisons.is_none() && now.planned_comparisons.is_some() {
        notes.extend(changed_figures(before));
    }
    let waits = |report: &FabricReport| report.recorded.as_ref().map(|it| it.waiting_messages > 0);
    if (waits(before), waits(now)) == (Some(false), Some(true)) {
        notes.push(String::from(
            "The baseline's replay did not wait for replies. Its delays may include \
             queueing that this replay avoids, so measure a new baseline.",
        ));
    }
    if busy_warning(before).is_some() {
        notes.push(String::from("The baseline was measured on a busy machine."));
    }
    if !never_settled(before).is_empty() {
        notes.push(String::from(
            "Some figures of the baseline never settled, so a small change in them can pass. Its field `unsettled` names them.",
        ));
    }
    notes
}

/// Names the figures of a baseline before format 1.12 whose meaning has changed since.
fn changed_figures(before: &FabricReport) -> Option<String> {
    let has = |is_wanted: fn(TransportKind, LoadKind) -> bool| {
        before.transports.iter().any(|row| row.cases.iter().any(|case| is_wanted(row.kind, case.load)))
    };
    let is_remote = before.clock_error_us > 0.0;
    let changes = [
        (
            has(|kind, load| kind == TransportKind::Rc && load == LoadKind::Stream),
            "RC streams no longer copy their messages",
        ),
        (has(|_, load| load == LoadKind::WriteLatency), "write latency is measured without relaxed ordering"),
        (
            is_remote && has(|_, load| load == LoadKind::Replay),
            "the delay of a replay uses clocks that are compared over the link",
        ),
        (
            is_remote && has(|_, load| matches!(load, LoadKind::Stream | LoadKind::Replay)),
            "the processor time of streams and replays includes the kernel's receive processing",
        ),
    ];
    let changes =
        Vec::from_iter(changes.into_iter().filter_map(|(applies, change)| applies.then_some(change)));
    (!changes.is_empty()).then(|| {
        format!(
            "The baseline has the older format {}, so measure a new baseline. Since that format, {}.",
            before.fabric,
            changes.join("; ")
        )
    })
}
