//! The explanations of logs.

mod combined;
mod forms;
mod joined;
mod lifetimes;
mod posted;
mod real;
mod signatures;

use fencelab_check::{CheckInput, CheckReport, LoggedFencing, check, known_agent};
use fencelab_cib::Element;

/// Checks logs, each with its name and text.
fn explain(logs: &[(&str, &str)], cib: Option<Element>) -> CheckReport {
    let mut input = CheckInput { cib, ..CheckInput::default() };
    for (name, text) in logs {
        for line in text.lines() {
            input.logs.add_line(name, line);
        }
    }
    check(input, &known_agent, &jiff::Timestamp::UNIX_EPOCH.to_zoned_datetime(jiff::tz::TimeZone::UTC))
        .unwrap()
}

/// Returns the target or device, the trigger, the outcome and the causes of a fencing in one line.
fn outline(fencing: &LoggedFencing) -> String {
    let subject = fencing.target.as_ref().or(fencing.device.as_ref()).map_or("setup", String::as_str);
    let trigger = fencing.trigger.as_ref().map_or("?", |cause| cause.kind.name());
    let outcome = format!("{:?}", fencing.outcome).to_lowercase();
    let words = [subject, trigger, &outcome].into_iter().chain(fencing.recovered.then_some("recovered"));
    words.chain(fencing.causes.iter().map(|cause| cause.kind.name())).collect::<Vec<_>>().join(" ")
}

fn outlines(report: &CheckReport) -> String {
    report.fencings.iter().map(outline).collect::<Vec<_>>().join("; ")
}
