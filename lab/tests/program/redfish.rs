//! Our fence_redfish against emulated services.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{EmulatorProcess, run};

use crate::support::pdu::PASSWORD;
use crate::support::programs::{LONG_TIMEOUTS, our_agent};
use crate::support::redfish::every_action;

#[test]
fn ours_does_every_action() {
    every_action(&our_agent(tempfile::tempdir().unwrap().path(), "fence_redfish"));
}

#[test]
fn ours_checks_who_the_device_is() {
    let folder = tempfile::tempdir().unwrap();
    let program = our_agent(folder.path(), "fence_redfish");
    let ca = folder.path().join("ca.pem");
    let fencelab = Path::new(env!("CARGO_BIN_EXE_fencelab"));
    let args = ["emulate", "generic/redfish", "--ca", ca.to_str().unwrap()];
    let emulator = EmulatorProcess::start_with(fencelab, args, 1, &[("FENCELAB_PASSWORD", PASSWORD)]);
    let port = emulator.address().port();
    let status = |host: &str, trusted: &Path| {
        let mut command = Command::new(&program);
        command.env("SSL_CERT_FILE", trusted).args(["--action=status", "--username=lab"]).args(LONG_TIMEOUTS);
        command.args([format!("--ip={host}"), format!("--ipport={port}")]);
        run(command.arg(format!("--password-script=printf %s {PASSWORD}")))
    };
    assert_eq!(status("127.0.0.1", &ca).code, Some(0));
    let stranger = status("127.0.0.1", Path::new("/dev/null"));
    assert_eq!(stranger.code, Some(1));
    assert!(stranger.stderr.contains("its certificate is not trusted"), "{stranger:?}");
}
