//! Runs a fence_redfish, ours or ClusterLabs', against an emulated service.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{ProgramOutput, run};

use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::LONG_TIMEOUTS;

pub(crate) fn agent(program: &Path, service: &EmulatedPdu, action: &str) -> ProgramOutput {
    let host = service.host();
    let port = service.port();
    run(Command::new(program).args(LONG_TIMEOUTS).args([
        &format!("--ip={host}"),
        &format!("--ipport={port}"),
        "--username=lab",
        &format!("--password-script=printf %s {PASSWORD}"),
        &format!("--action={action}"),
        "--ssl-insecure",
        "--power-wait=0",
    ]))
}

pub(crate) fn every_action(program: &Path) {
    let service = EmulatedPdu::start("generic/redfish");
    let exits = |action: &str, expected: i32| {
        let ran = agent(program, &service, action);
        assert_eq!(ran.code, Some(expected), "{action}: {ran:?}");
    };
    for (action, expected) in
        [("status", 0), ("off", 0), ("status", 2), ("on", 0), ("reboot", 0), ("monitor", 0)]
    {
        exits(action, expected);
    }
    assert_eq!(service.changes("1"), "0101");
}
