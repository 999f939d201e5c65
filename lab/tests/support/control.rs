//! A client for the control interface of an emulator, which shows the true state.

use fencelab_peers::EmulatorProcess;
use serde_json::Value;

/// Sends a request that must be granted, and returns the answer.
pub(crate) fn ask(emulator: &EmulatorProcess, method: &str, path: &str, body: &str) -> Value {
    let (status, answer) = crate::process::ask(&emulator.faces[0].line["control"], method, path, body, "");
    assert_eq!(status, 200, "{method} {path}: {answer}");
    answer
}
