//! A command that is given no address is recorded all the same. These tests need user namespaces and curl.

mod agents;

use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;

use crate::fixture::{Exit, Fixture};
use crate::process::ServingProgram;

#[test]
fn a_client_with_a_fixed_host_is_recorded_whether_or_not_it_uses_the_proxy() {
    let fixture = Fixture::new();
    let mut device = ServingProgram::start(&mut fixture.command("emulate generic/redfish --port 0"));
    let host = format!("localhost:{}", device.ready()["port"]);

    for option in ["--proxytunnel", "--noproxy localhost"] {
        let client = format!("curl -ksSf {option} https://{host}/redfish/v1/");
        fixture
            .run(&format!("record --link https --device {host} --force -o x.jsonl -- {client}"))
            .assert_success();

        let text = fixture.read("x.jsonl");
        assert!(text.contains("GET /redfish/v1/ ") && text.contains(r#""fixed-host":"localhost""#), "{text}");
    }
}

#[test]
fn another_server_is_reached_directly() {
    let [device, other] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    let (device_address, other_address) = (device.local_addr().unwrap(), other.local_addr().unwrap());
    std::thread::spawn(move || {
        let (mut client, _) = other.accept().unwrap();
        BufReader::new(&client).lines().map(Result::unwrap).find(String::is_empty);
        client.write_all(b"HTTP/1.0 200 OK\r\n\r\nfrom the other server").unwrap();
    });

    let run = Fixture::new()
        .run(&format!("record --link http --device {device_address} -- curl http://{other_address}/"));

    run.assert_exit(Exit::Network).assert_prints("from the other server").assert_prints("never connected");
}
