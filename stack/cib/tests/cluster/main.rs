//! The library and the program beside Pacemaker's tools.

mod admin;
#[path = "../common/mod.rs"]
mod common;
mod patches;

use std::process::Command;

/// Returns the exit code and the standard output.
fn run(command: &mut Command) -> (i32, String) {
    let output = command.output().unwrap_or_else(|error| {
        panic!("cannot run {}: {error}; install pacemaker-cli-utils", command.get_program().display())
    });
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

#[test]
fn pacemaker_accepts_a_converted_cluster_conf() {
    // With fencing, crm_verify warns that nodes without a status are unclean.
    let unfenced = common::example()
        .to_string()
        .replace("stonith-enabled\" value=\"true", "stonith-enabled\" value=\"false");
    assert_eq!(run(Command::new("/usr/sbin/crm_verify").args(["--xml-text", &unfenced])).0, 0);
}
