//! A command that is given no address cannot get past the recorder. These tests need user namespaces and curl.

mod agents;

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
fn no_other_server_can_be_reached() {
    let [device, other] = [(); 2].map(|()| TcpListener::bind("127.0.0.1:0").unwrap());
    other.set_nonblocking(true).unwrap();
    let record = format!("record --link http --device {}", device.local_addr().unwrap());

    let other_address = other.local_addr().unwrap().to_string();
    for (option, reason) in [("--proxytunnel", "was refused"), ("--noproxy 127.0.0.1", &other_address)] {
        let run =
            Fixture::new().run(&format!("{record} -- curl {option} http://{}/", other.local_addr().unwrap()));

        run.assert_exit(Exit::Network).assert_prints(reason);
        assert!(other.accept().is_err());
    }
}
