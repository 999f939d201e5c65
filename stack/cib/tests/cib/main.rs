//! The library and the program beside Pacemaker's tools.

mod admin;
mod converters;
mod patches;

use std::process::Command;

use fencelab_cib::{Element, cman};

const CLUSTER_CONF: &str = include_str!("../../../../docs/examples/cluster.conf");

fn xml(text: &str) -> Element {
    Element::parse_document(text).unwrap()
}

fn example() -> Element {
    cman::convert(&xml(CLUSTER_CONF), false).unwrap().cib
}

/// Returns the exit code and the standard output.
fn run(command: &mut Command) -> (i32, String) {
    let output = command.output().unwrap();
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}
