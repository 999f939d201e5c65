//! Tests of learning devices from the HTTP traffic of ClusterLabs' agents.

use std::process::Command;

use fencelab_peers::run;

use crate::support::pdu::{EmulatedPdu, PASSWORD};
use crate::support::programs::LONG_TIMEOUTS;

fn is_learnt(id: &str, agent: &str, plugs: [&str; 2], kept: &[&str]) {
    let folder = tempfile::tempdir().unwrap();
    let fencelab = || Command::new(env!("CARGO_BIN_EXE_fencelab"));
    let args = |host: &str, port: &str, plug: &str, action: &str| {
        let options = format!(
            "--ip={host} --ipport={port} --plug={plug} --action={action} --ssl-insecure --power-wait=0"
        );
        let login = ["--username=lab".to_owned(), format!("--password-script=printf %s {PASSWORD}")];
        options.split(' ').chain(LONG_TIMEOUTS).map(str::to_owned).chain(login).collect::<Vec<_>>()
    };
    let real = EmulatedPdu::start(id);
    let agent = format!("/usr/sbin/{agent}");
    let mut learn = fencelab();
    learn.args(["learn", "-o", "my/device"]).current_dir(&folder);
    for (plug, action) in plugs.into_iter().flat_map(|plug| [(plug, "off"), (plug, "on")]) {
        let recording = format!("{plug}-{action}.jsonl");
        let device = format!("{}:{}", real.host(), real.port());
        let mut record = fencelab();
        record.args(["record", "--link", "https", "--device", &device, "-o", &recording]);
        record.args(kept.iter().map(|value| format!("--keep={value}"))).args(["--", &agent]);
        let ran = run(record.args(args("{host}", "{port}", plug, action)).current_dir(&folder));
        assert_eq!(ran.code, Some(0), "{ran:?}");
        learn.arg(recording);
    }
    let ran = run(&mut learn);
    assert_eq!(ran.code, Some(0), "{ran:?}");

    let learnt = EmulatedPdu::start(folder.path().join("my/device").to_str().unwrap());
    let [other, plug] = plugs;
    for (plug, action, exit) in [(plug, "off", 0), (plug, "status", 2), (other, "status", 0), (plug, "on", 0)]
    {
        let ran = run(Command::new(&agent).args(args(&learnt.host(), &learnt.port(), plug, action)));
        assert_eq!(ran.code, Some(exit), "{action} of {plug}: {ran:?}");
    }
    assert_eq!([learnt.changes(plug), learnt.changes(other)], ["01", ""]);
}

#[test]
fn json_with_a_session_is_learnt() {
    is_learnt("vmware/vcenter-rest", "fence_vmware_rest", ["node1", "node2"], &[]);
}

#[test]
fn xml_with_a_password_in_the_content_is_learnt() {
    is_learnt("cisco/ucs", "fence_cisco_ucs", ["node1", "node2"], &["nuova"]);
}
