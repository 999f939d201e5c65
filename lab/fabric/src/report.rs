//! Renders the results of `bench fabric`: tables for the terminal, and a page with charts.

mod chart;
mod history;
mod junit;
mod matrix;
mod page;
mod page_top;
mod replayed_load;
mod result;
mod table;

use fencelab_common::conclusion::Conclusion;
use fencelab_common::exit::VerbError;
use fencelab_common::report::envelope::{Envelope, ReportKind};
use fencelab_common::terminal::harmless;
use fencelab_fabric::bench::{
    FabricReport, FigureComparison, LoadKind, MeasuredCase, MeasuringProgram, ToolComparison,
    TransportResults,
};
use fencelab_fabric::device::RdmaDevice;
use fencelab_fabric::judge::{
    BaselineComparison, FabricAnswer, FabricVerdict, RdmaGains, describe, format_number, format_seconds,
    format_size, groups, never_settled,
};
use fencelab_fabric::survey::HostTuning;
use fencelab_fabric::transport::RdmaPriority;
use serde::Serialize;

pub(crate) use history::history;
pub(crate) use matrix::terminal as matrices;
pub(crate) use page::render as page;
pub(crate) use result::{FabricResult, MeasurementGap};
pub(crate) use table::{render as terminal, verdict};

/// The titles of the table that compares the key figures with a baseline.
const KEY_TITLES: [&str; 5] = ["transport", "verdict", "figure", "baseline", "now"];

/// Returns the report as JSON, with its verdicts.
pub(crate) fn json(
    report: &FabricReport,
    comparison: Option<&BaselineComparison>,
    conclusion: &Conclusion,
) -> Result<String, VerbError> {
    /// The JSON form of a report, with the verdicts added.
    #[derive(Serialize)]
    struct WithVerdicts<'a> {
        answer: FabricAnswer,
        comparison: Option<&'a BaselineComparison>,
        #[serde(flatten)]
        report: &'a FabricReport,
        verdicts: Vec<FabricVerdict>,
        gains: Vec<RdmaGains>,
        unsettled: Vec<String>,
    }

    let body = WithVerdicts {
        answer: FabricAnswer::new(report, comparison),
        comparison,
        report,
        verdicts: FabricVerdict::all(report),
        gains: RdmaGains::all(report),
        unsettled: never_settled(report),
    };
    Envelope::around_answer(ReportKind::BenchFabric, conclusion, &body).render()
}

/// Returns the name of a transport and of its way of waiting.
fn name(tested: &TransportResults) -> String {
    harmless(&tested.full_title())
}

/// Describes the load of a case.
fn describe_load(case: &MeasuredCase) -> String {
    harmless(&describe(case.load, case.bytes, case.offer.as_deref()))
}

/// Returns the transports that could not be measured, grouped by the reason.
fn unavailable(report: &FabricReport) -> Vec<(String, &str)> {
    let mut reasons: Vec<(Vec<&str>, &str)> = Vec::new();
    for tested in report.transports.iter().filter(|tested| !tested.optional) {
        let (kind, Some(why)) = (tested.kind.name(), tested.unavailable.as_deref()) else { continue };
        match reasons.iter_mut().find(|(_, other)| *other == why) {
            Some((kinds, _)) if kinds.contains(&kind) => {}
            Some((kinds, _)) => kinds.push(kind),
            None => reasons.push((vec![kind], why)),
        }
    }
    reasons.into_iter().map(|(kinds, why)| (kinds.join(", "), why)).collect()
}

/// Returns what was wrong with the optional networks.
fn notes(report: &FabricReport) -> Vec<String> {
    let unavailable = report.transports.iter().filter(|tested| tested.optional).filter_map(|tested| {
        Some(format!(
            "{} on {} is not measured: {}",
            tested.kind,
            report.network(tested)?.name(),
            tested.unavailable.as_ref()?
        ))
    });
    let mut notes = Vec::from_iter(report.notes.iter().map(ToString::to_string).chain(unavailable));
    notes.dedup();
    notes
}

/// The titles of the table with the figures of other tools.
const BESIDE_TOOLS: [&str; 7] = ["transport", "load", "figure", "other tool", "theirs", "ours", "ratio"];

/// Returns the rows of that table.
fn beside_tools(report: &FabricReport) -> Vec<[String; 7]> {
    let row = |comparison: &ToolComparison<'_>| {
        let result = comparison.result;
        let load = describe(result.load, result.bytes.unwrap_or(0), result.offer.as_deref());
        let missing = || format!("{} (no such case in this run)", result.kind);
        let ours = |show: &dyn Fn(f64) -> String| {
            comparison.ours.map_or(String::from("-"), |(_, value)| show(value))
        };
        [
            comparison.ours.map_or_else(missing, |(tested, _)| name(tested)),
            if result.bytes.is_some() { load } else { format!("{load}, size not stated") },
            format!("{}, {}", comparison.figure.label, comparison.figure.unit),
            result.test.clone(),
            format_number(comparison.theirs),
            ours(&format_number),
            ours(&|value| format!("{:.2}", value / comparison.theirs)),
        ]
    };
    report.beside_tools().iter().map(row).collect()
}

/// Explains why our streams over sockets differ from those of qperf, if the table has any.
fn beside_tools_note(report: &FabricReport) -> Option<&'static str> {
    let has_socket_stream = report.beside_tools().iter().any(|ToolComparison { result, ours, .. }| {
        ours.is_some()
            && result.tool == MeasuringProgram::Qperf
            && result.load == LoadKind::Stream
            && !result.kind.is_rdma()
    });
    has_socket_stream.then_some(
        "fencelab's UDP and TCP streams pass up to 32 messages per system call, while qperf \
         passes one. System calls limit the rate of short messages, so fencelab can be many \
         times faster. To compare links, use messages of 32 KiB or more.",
    )
}

/// Describes the settings of the parts that have results, and of no others.
fn method(report: &FabricReport) -> String {
    let settings = &report.settings;
    let cases = || report.transports.iter().flat_map(|tested| &tested.cases);
    let has = |load| cases().any(|case| case.load == load);
    let detections = report.transports.iter().flat_map(|tested| &tested.detection);
    let runs: Vec<usize> = cases()
        .map(|case| case.runs.len())
        .chain(detections.map(|detection| detection.runs_ms.len()))
        .collect();
    let run_duration = format_seconds(settings.seconds);
    let mut parts = vec![format!("{} nodes", settings.nodes)];
    match (runs.iter().min(), runs.iter().max()) {
        (Some(1), Some(1)) => parts.push(String::from("figures of 1 run")),
        (Some(min), Some(max)) if min == max => parts.push(format!("medians of {max} runs")),
        (Some(min), Some(max)) => parts.push(format!("medians of {min} to {max} runs")),
        _ => {}
    }
    if has(LoadKind::PingPong) || has(LoadKind::WriteLatency) {
        parts.push(format!(
            "ping-pong of {} round trips after {} warm-up round trips",
            settings.iterations, settings.warm_up
        ));
    }
    if report.transports.iter().any(|tested| !tested.pairs.is_empty()) {
        parts.push(String::from(
            "short runs between pairs of hosts, with disjoint pairs measured in parallel",
        ));
    }
    if has(LoadKind::Stream) || has(LoadKind::WriteStream) {
        parts.push(format!("streams of {run_duration}"));
    }
    if has(LoadKind::Ring) {
        parts.push(format!("ring runs of {run_duration} with a token timeout of {} ms", settings.token_ms));
    }
    if has(LoadKind::Locks) {
        parts.push(format!("locks for {run_duration}"));
    }
    if report.transports.iter().any(|tested| tested.timeout.is_some()) {
        parts.push(format!("token timeouts tried in runs of {run_duration}"));
    }
    parts.push(format!("packets of {} bytes at most", settings.packet));
    parts.push(format!("clocks agree to within {:.0} us", report.clock_error_us));
    parts.join("; ")
}

/// Describes each machine and each of its RDMA devices in one line.
fn describe_machines(report: &FabricReport) -> Vec<String> {
    let mut lines = Vec::new();
    let mut seen = std::collections::BTreeSet::new();
    for (node, machine) in report.environments.iter().enumerate() {
        // With several networks, each has a line of its own.
        let interface = match &machine.interface {
            Some(interface) if report.networks.is_empty() => {
                let driver =
                    interface.driver.as_deref().map_or(String::new(), |driver| format!(", driver {driver}"));
                let mode = interface.mode.as_deref().map_or(String::new(), |mode| format!(", {mode} mode"));
                let link_type = link_type_name(interface.kind);
                format!("; {}: {link_type}{driver}{mode}, MTU {}", interface.name, interface.mtu)
            }
            _ => String::new(),
        };
        let governor = machine.governor.as_deref().unwrap_or("unknown");
        let pinned = machine.pinned.as_deref().map_or(String::new(), |cpus| format!(", pinned to {cpus}"));
        let is_virtual = if machine.is_virtual { ", a virtual machine" } else { "" };
        let line = format!(
            "{}: Linux {}, {} x {}{is_virtual}, governor {governor}{pinned}{interface}",
            machine.host, machine.kernel, machine.processors, machine.processor
        );
        // Nodes of one machine have one line.
        if seen.insert(line.clone()) {
            lines.push(format!("node {node} on {line}"));
            lines.extend(machine.devices.iter().map(device));
        }
    }
    lines
}

/// Describes the machines, the method and the transports, in one line each.
fn environment(report: &FabricReport) -> Vec<String> {
    let mut lines = describe_machines(report);
    lines.extend(report.tuning.iter().map(HostTuning::describe));
    lines.extend(report.networks.iter().map(|network| format!("network {network}")));
    let RdmaPriority { traffic_class, service_level } = report.settings.priority;
    if (traffic_class, service_level) != (0, 0) {
        lines.push(format!("RDMA with traffic class {traffic_class} and service level {service_level}"));
    }
    lines.push(method(report));
    lines.extend(processor_time_note(report).map(String::from));
    for tested in &report.transports {
        if let (Some(limits), Some(guarantees)) = (&tested.limits, &tested.guarantees) {
            let text_if = |condition: bool, words: &'static str| if condition { words } else { "" };
            lines.push(format!(
                "{}: {}; messages of {} bytes at most, inline {}{}{}{}",
                name(tested),
                tested.kind.description(),
                limits.message,
                limits.inline,
                text_if(guarantees.reliable, ", reliable"),
                text_if(guarantees.ordered, ", in order"),
                text_if(guarantees.multicast, ", multicast")
            ));
        }
    }
    lines
}

/// Says which processor times include the kernel's receiving. On one machine all do, and the nodes have one clock.
fn processor_time_note(report: &FabricReport) -> Option<&'static str> {
    let mut cases = report.transports.iter().flat_map(|tested| &tested.cases).peekable();
    cases.peek().filter(|_| report.clock_error_us > 0.0)?;
    Some(if cases.any(|case| case.median("cpu_error_us").is_some()) {
        "processor time includes the kernel's receive processing only for \
         streams and replays; do not compare it for other loads"
    } else {
        "processor time excludes the kernel's receive processing, so \
         do not compare it between RDMA and IP"
    })
}

/// Describes an RDMA device.
fn device(device: &RdmaDevice) -> String {
    let driver = match (&device.driver, device.is_emulated) {
        (_, true) => "software",
        (Some(driver), false) => driver.as_str(),
        (None, false) => "driver unknown",
    };
    let ports = device.ports.iter().map(|port| {
        let mtu = port.mtu.map_or(String::new(), |mtu| format!(", MTU {mtu}"));
        format!("port {}: {:?}, {}, {}{mtu}", port.number, port.link_layer, port.state, port.rate)
    });
    format!("RDMA device {} ({driver}); {}", device.name, ports.collect::<Vec<_>>().join("; "))
}

/// Returns the name of an ARP hardware type (linux/if_arp.h).
fn link_type_name(kind: u32) -> String {
    match kind {
        1 => String::from("Ethernet"),
        32 => String::from("InfiniBand (IPoIB)"),
        772 => String::from("loopback"),
        65_534 => String::from("a tunnel"),
        other => format!("link type {other}"),
    }
}

/// Describes the load of a comparison.
fn compared_load(comparison: &FigureComparison) -> String {
    describe(comparison.load, comparison.bytes, comparison.offer.as_deref())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a stored report in version 1.4 of the format.
    pub(super) fn stored_report() -> FabricReport {
        serde_json::from_str(include_str!("../../../stack/fabric/tests/data/report-1.4.json")).unwrap()
    }

    #[test]
    fn only_parts_that_ran_are_described() {
        let mut report = stored_report();
        report.clock_error_us = 0.0;
        assert_eq!(
            method(&report),
            "2 nodes; medians of 5 runs; ping-pong of 20 round trips after 2 warm-up round trips; streams of 0.05 s; \
             ring runs of 0.05 s with a token timeout of 1000 ms; token timeouts tried in runs of 0.05 s; \
             packets of 1408 bytes at most; clocks agree to within 0 us"
        );
        report.transports[0].cases[0].runs.truncate(2);
        assert!(method(&report).contains("medians of 2 to 5 runs"));
        report.transports[0].cases.clear();
        report.transports[0].detection.clear();
        assert_eq!(
            method(&report),
            "2 nodes; token timeouts tried in runs of 0.05 s; packets of 1408 bytes at most; clocks agree to within 0 us"
        );
    }

    #[test]
    fn texts_of_other_machines_cannot_control_the_terminal() {
        let mut report = stored_report();
        report.environments[0].host = "\x1b[31mnode".into();
        report.transports[0].troubles.push("\x1b[2J".into());
        report.transports[1].unavailable = Some("\x1b[2J".into());
        report.broken_off = Some("\x1b[2J".into());
        let text = terminal(&report, None, fencelab_common::terminal::TermPainter::plain(), None);
        assert!(text.contains("[31mnode") && !text.contains('\x1b'), "{text}");
    }

    #[test]
    fn the_json_has_the_verdict_and_is_still_a_report() {
        let conclusion = Conclusion::labelled(fencelab_common::conclusion::Answer::Passed, "");
        let text = json(&stored_report(), None, &conclusion).unwrap();
        assert_eq!(serde_json::from_str::<FabricReport>(&text).unwrap().transports.len(), 2);
        let value: serde_json::Value = serde_json::from_str(&text).unwrap();
        let udp = &value["verdicts"][0]["transports"][0];
        assert_eq!(
            udp["held"][0],
            serde_json::json!({"token_ms": 16.122_239, "runs": 30, "failures": 0, "held_s": 1.5})
        );
        assert_eq!(udp["failed"].as_array().unwrap().len(), 4);
        assert_eq!(
            udp["advice"],
            serde_json::json!({"token_ms": 3000.0, "margin": 3.0, "doubts": ["emulated", "too-short"]})
        );
    }

    #[test]
    fn the_page_has_the_verdict_and_a_whisker_on_each_bar() {
        let page = page(&stored_report(), None);
        assert!(page.contains("16.1 ms held in 30 runs") && page.contains("Advice: keep"), "{page}");
        assert!(!page.contains(" safe"), "{page}");
        // Two key figures, one timeout and three kinds of failure. An idle ring has no rate to draw.
        let count = |class: &str| page.matches(&format!("class=\"{class}\"")).count();
        assert_eq!((count("bar"), count("whisker")), (6, 6));
    }
}
