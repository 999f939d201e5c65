//! `emulate` and its control interface.

use nix::sys::signal::Signal;

use crate::fixture::{Exit, Fixture};
use crate::process::{ServingProgram, ask, fencelab};

#[test]
fn the_control_interface_refuses_with_reasons() {
    let mut serving =
        ServingProgram::start(fencelab().args(["emulate", "hpe/ilo4", "--control", "127.0.0.1:0"]));
    let face = serving.ready();
    let refused = |method: &str, path: &str, body: &str, header: &str| {
        let (status, answer) = ask(&face["control"], method, path, body, header);
        for part in ["what", "where", "mend"] {
            assert!(answer["error"][part].as_str().is_some_and(|text| !text.is_empty()), "{answer}");
        }
        status
    };
    assert_eq!(refused("GET", "/devices/1", "", ""), 404);
    assert_eq!(refused("GET", "/nothing", "", ""), 404);
    assert_eq!(refused("PUT", "/devices/0/plugs/3", r#"{"power":"on"}"#, ""), 404);
    assert_eq!(refused("PUT", "/devices/0/plugs/system", r#"{"power":"up"}"#, ""), 400);
    assert_eq!(refused("PUT", "/devices/0/faults", r#"["dorp"]"#, ""), 400);
    assert_eq!(refused("POST", "/devices", "", ""), 405);
    assert_eq!(refused("GET", "/devices", "", "Origin: http://evil.example\r\n"), 403);
    assert_eq!(refused("PUT", "/devices/0/faults", &"x".repeat(70_000), ""), 413);
    assert_eq!(ask(&face["control"], "GET", "/", "", "").1["devices"], 1);
}

#[test]
fn a_thousand_devices_are_ready_each_with_its_own_port() {
    let mut serving =
        ServingProgram::start(fencelab().args(["emulate", "generic/ipmi-2.0", "--count", "1000"]));
    let ports: std::collections::BTreeSet<u64> =
        (0..1000).map(|_| serving.ready()["port"].as_u64().unwrap()).collect();
    assert_eq!(ports.len(), 1000);
    assert_eq!(serving.end(Signal::SIGINT), Some(0));
}

/// The Python module calls it in this way, so that the name of a folder may begin with a dash.
#[test]
fn several_devices_share_one_control_port() {
    let mut serving =
        ServingProgram::start(fencelab().args(["emulate", "--control", "0", "hpe/ilo4", "apc/rpdu"]));
    let face = serving.ready();

    assert_eq!(ask(&face["control"], "GET", "/", "", "").1["devices"], 2);
}

#[test]
fn the_ports_count_up_at_the_address_of_each_device() {
    // The address is this process's own, and the system hands out no ports as low as these.
    let [.., high, low] = std::process::id().to_be_bytes();
    let line =
        format!("emulate apc/rpdu-cli --count 2 --own-address --port 20230 --listen 127.{high}.{low}.201");
    let mut serving = ServingProgram::start(fencelab().args(line.split(' ')));

    let ports = [(); 4].map(|()| serving.ready()["port"].as_u64().unwrap());
    assert_eq!(ports, [20230, 20231, 20230, 20231]);
}

#[test]
fn a_command_runs_in_the_working_folder_and_decides_the_exit_code() {
    let fixture = Fixture::new();
    fixture.write_program("client", "#!/bin/bash\nexec 3<>/dev/tcp/$1/$2 && head -c 4 <&3 && exit $3\n");

    fixture
        .run("emulate apc/rpdu-cli -- ./client {host} {ssh-port} 0")
        .assert_success()
        .assert_prints("SSH-");
    fixture
        .run("emulate apc/rpdu-cli -- ./client {host} {port} 2")
        .assert_exit(Exit::Findings)
        .assert_prints("command: 2");
    fixture.run("emulate apc/rpdu-cli -- ./missing {port}").assert_exit(Exit::Command);
}
