//! Says what the counters of the ports show. They count for all programs, so they explain a verdict but never decide it.

use super::wording::list;
use crate::bench::{FabricReport, PortErrors};

/// The most ports that are named. The JSON has all.
const NAMED_MAX: usize = 4;

/// Returns a sentence for each port whose error counters have risen, the worst first.
pub(super) fn cable_errors(report: &FabricReport) -> Vec<String> {
    let total = |port: &PortErrors| port.rises().map(|(_, rise)| rise).fold(0, u64::saturating_add);
    let mut ports = Vec::from_iter(report.port_errors.iter().filter(|port| total(port) > 0));
    ports.sort_by_key(|port| std::cmp::Reverse(total(port)));

    let mut sentences = Vec::from_iter(ports.iter().copied().take(NAMED_MAX).map(describe));
    if ports.len() > NAMED_MAX {
        let more = ports.len() - NAMED_MAX;
        sentences
            .push(format!("The field `port_errors` of the JSON shows errors on {more} more of the ports."));
    }
    sentences
}

fn describe(port: &PortErrors) -> String {
    let rises = Vec::from_iter(port.rises().map(|(name, rise)| format!("{name} rose by {rise}")));
    format!(
        "Check the cable at {} on {}: {} during the run. The port counts errors for all programs.",
        port.port,
        port.host,
        list(&rises)
    )
}

/// Names the ports whose errors may have gone uncounted.
pub(super) fn blind_spots(report: &FabricReport) -> Vec<String> {
    let mut sentences = Vec::from_iter(report.port_errors.iter().filter_map(describe_blind_spot));
    if sentences.len() > NAMED_MAX {
        let more = sentences.split_off(NAMED_MAX).len();
        sentences.push(format!("Errors may have gone uncounted on {more} more of the ports."));
    }
    sentences
}

fn describe_blind_spot(port: &PortErrors) -> Option<String> {
    let why = match &port.saturated()[..] {
        [] if port.is_unread() => String::from("its counters could not always be read"),
        [] => return None,
        full => format!("{} cannot count any higher. Reset the counters with `perfquery -R`", list(full)),
    };
    Some(format!("Errors at {} on {} may have gone uncounted: {why}.", port.port, port.host))
}

/// Names the transports whose ports have sent packets again.
pub(super) fn retransmission_notes(report: &FabricReport) -> impl Iterator<Item = String> {
    report.transports.iter().filter_map(|row| {
        let count: f64 = row.cases.iter().flat_map(|case| case.values("port_retransmits")).sum();
        (count > 0.0).then(|| {
            format!(
                "{}: the ports counted {count} retransmissions. That counter belongs to the whole port, so it \
                 counts as loss only where a message of the benchmark was late too.",
                row.full_title()
            )
        })
    })
}
