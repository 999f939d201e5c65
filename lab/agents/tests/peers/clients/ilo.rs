//! fence_ilo, ClusterLabs' and ours, against an emulated iLO 2: recorded, replayed, and over old versions of TLS.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{GNUTLS_WITHOUT_ECHO, ProgramOutput, run};

use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::{LONG_TIMEOUTS, our_agents};

const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");
const THEIRS: &str = "/usr/sbin/fence_ilo2";

/// Starts an iLO 2 that switches at once, with one more key in `[device]`.
fn start(folder: &Path, key: &str) -> EmulatedPdu {
    let text = include_str!("../../../../../transcripts/corpus/hpe/ilo2-ribcl/device.toml");
    let text = text.replace("[device]", &format!("[device]\n{key}")).replace("delay =", "# delay =");
    std::fs::write(folder.join("device.toml"), text).unwrap();
    EmulatedPdu::start(folder.to_str().unwrap())
}

/// Runs an agent under a verb of fencelab that fills in the address.
fn run_under(verb: &mut Command, agent: &[&str], password: &str, action: &str) -> ProgramOutput {
    verb.arg("--").args(agent).args(LONG_TIMEOUTS).args([
        "--ip={host}",
        "--ipport={port}",
        "--ssl-insecure",
        "--username=lab",
        "--power-wait=0",
    ]);
    verb.arg(format!("--gnutlscli-path={GNUTLS_WITHOUT_ECHO}"));
    run(verb.args([format!("--action={action}"), format!("--password-script=printf %s {password}")]))
}

fn record(ilo: &EmulatedPdu, recording: &Path, agent: &[&str], action: &str) {
    let mut record = Command::new(FENCELAB);
    let device = format!("{}:{}", ilo.host(), ilo.port());
    record.args(["record", "--link", "ribcl", "--device", &device, "--force", "-o"]).arg(recording);
    let ran = run_under(&mut record, agent, PASSWORD, action);
    assert_eq!(ran.code, Some(0), "{action} of {agent:?}: {ran:?}");
}

#[test]
fn what_is_recorded_replays_with_another_password() {
    let folder = tempfile::tempdir().unwrap();
    let ilo = start(folder.path(), "");
    let recording = folder.path().join("tape.jsonl");
    for (agent, action) in [(&[THEIRS][..], "off"), (&[our_agents().to_str().unwrap(), "fence_ilo2"], "on")] {
        record(&ilo, &recording, agent, action);
        let text = std::fs::read_to_string(&recording).unwrap();
        assert!(text.contains("HOST_POWER") && !text.contains(PASSWORD), "{text}");
        let ran = run_under(Command::new(FENCELAB).arg("replay").arg(&recording), agent, "fencelab", action);
        assert_eq!(ran.code, Some(0), "{action} of {agent:?}: {ran:?}");
    }
    assert_eq!(ilo.changes("system"), "01");
}

#[cfg(feature = "old-tls")]
#[test]
fn an_old_device_is_emulated_recorded_and_fenced() {
    let folder = tempfile::tempdir().unwrap();
    let ilo = start(folder.path(), "tls = { version = '1.0', rsa-bits = 1024 }");
    let host = ilo.host();
    let port = ilo.port();
    let gnutls = |priority: &str| {
        run(Command::new("gnutls-cli").args(["--insecure", "--priority", priority, "-p", &port, &host]))
    };
    let old = gnutls("NORMAL:+VERS-TLS1.0");
    assert!(old.stdout.contains("(TLS1.0") && old.stdout.contains("RSA key 1024 bits"), "{old:?}");
    assert_eq!(gnutls("NORMAL:-VERS-ALL:+VERS-TLS1.2:+VERS-TLS1.3").code, Some(1));

    let off = |security: &str, timeouts: &[&str]| {
        let login = ["-l", "lab", "-S", &format!("printf %s {PASSWORD}")];
        run(Command::new(our_agents())
            .args(["fence_ilo2", "-a", &host, "-u", &port, "-o", "off", security])
            .args(timeouts)
            .args(login))
    };
    assert_eq!(off("--ssl-secure", &["--login-timeout=2"]).code, Some(1));
    let ran = off("--ssl-insecure", &LONG_TIMEOUTS);
    assert_eq!(ran.code, Some(0), "{ran:?}");
    record(&ilo, &folder.path().join("on.jsonl"), &[THEIRS], "on");
    assert_eq!(ilo.changes("system"), "01");
}
