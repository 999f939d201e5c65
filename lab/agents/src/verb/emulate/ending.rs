//! Reports how a command and its device have ended.

use std::process::ExitStatus;
use std::time::Duration;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_devices::Device;
use fencelab_exec::sandbox::NOT_STARTED_CODE;

/// Prints what the plugs have done, and what they are still going to do.
pub(super) fn print_plugs(device: &mut Device, now: Duration) {
    let plant = device.plant();
    // The last state alone would not show whether a reboot has happened.
    let changes = plant.timeline().iter().map(|it| format!("{}={} at {:.1?}", it.plug, it.power, it.at));
    print_list("changes", changes, ", ");
    print_list(
        "true state",
        plant.plugs().iter().map(|plug| format!("{}={}", plug.name(), plug.power())),
        " ",
    );

    let mut later = plant.clone();
    later.advance(Duration::MAX);
    let pending = later.timeline().iter().filter(|change| change.at > now);
    print_list("pending", pending.map(|it| format!("{}={} in {:.1?}", it.plug, it.power, it.at - now)), ", ");
}

fn print_list(title: &str, items: impl Iterator<Item = String>, separator: &str) {
    let text = Vec::from_iter(items).join(separator);
    if !text.is_empty() {
        eprintln!("{title}: {}", harmless(&text));
    }
}

/// Prints the exit code of the command. Any code but 0 is a failure.
pub(super) fn exit(status: ExitStatus) -> Result<ExitKind, VerbError> {
    match status.code() {
        None => Err(VerbError::new(ExitKind::Command, "the command was killed by a signal")),
        Some(code) if code == i32::from(NOT_STARTED_CODE) => {
            Err(VerbError::new(ExitKind::Command, "the command could not be started"))
        }
        Some(code) => {
            eprintln!("exit code of the command: {code}");
            Ok(if code == 0 { ExitKind::Success } else { ExitKind::Findings })
        }
    }
}
