//! What `record --walk` rejects.

use std::net::UdpSocket;

use insta::assert_snapshot;

use crate::fixture::{Exit, Fixture, Run};

fn record_walk(link: &str) -> Run {
    let device = UdpSocket::bind("127.0.0.1:0").unwrap();
    let address = device.local_addr().unwrap();
    Fixture::new().run(&format!("record --link {link} --device {address} --walk 1.3.6.1"))
}

#[test]
fn record_rejects_walk_over_ipmi() {
    let run = record_walk("ipmi");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}

#[test]
fn record_rejects_walk_without_credentials() {
    let run = record_walk("snmp");

    assert_snapshot!(run.assert_exit(Exit::Usage));
}
