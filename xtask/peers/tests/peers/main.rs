//! Tests of the peers that start the real programs.

use std::process::Command;

use fencelab_peers::{HANG_LIMIT, SILENCE_LIMIT, SnmpUser, Snmpd, SnmpdSetup, run};

#[test]
fn snmpd_serves_what_was_set_up_and_keeps_what_is_written() {
    let command = ".1.3.6.1.4.1.318.1.1.12.3.3.1.1.4.1";
    let user =
        SnmpUser { name: "lab", auth: Some(("SHA", "authphrase")), privacy: Some(("AES", "privphrase")) };
    let setup = SnmpdSetup::new().community("private", true).user(user).object(command, "integer", "1");
    let snmpd = Snmpd::start(&setup);
    let tool = |name: &str, args: &[&str]| {
        run(Command::new(name)
            .env("MIBS", "")
            .args(["-On", "-r0", &format!("-t{}", HANG_LIMIT.as_secs())])
            .args(args))
    };
    let v3 = ["-v3", "-u", "lab", "-l", "authPriv", "-a", "SHA", "-A", "authphrase", "-x", "AES", "-X"];
    let set = tool("snmpset", &[&v3[..], &["privphrase", &snmpd.peer(), command, "i", "2"]].concat());
    assert_eq!(set.code, Some(0), "{}", set.text());
    let got = tool("snmpget", &["-v1", "-c", "private", &snmpd.peer(), command]);
    assert_eq!(got.stdout.trim(), format!("{command} = INTEGER: 2"), "{}", got.text());
    let timeout = format!("-t{}", SILENCE_LIMIT.as_secs());
    let refused = tool("snmpget", &[&timeout, "-v1", "-c", "public", &snmpd.peer(), command]);
    assert_ne!(refused.code, Some(0), "{}", refused.text());
}
