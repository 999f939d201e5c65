//! Emulated devices that power processes, and the pages that show them.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpListener;
use std::path::Path;

use fencelab_agents::Invocation;
use fencelab_link::live::LiveWorld;
use fencelab_peers::{EmulatorProcess, HANG_LIMIT};
use serde_json::Value;

use crate::fixture::Fixture;
use crate::process::request;
use crate::support::rack::{FENCELAB, TestRack, get};

#[test]
fn a_process_ends_when_the_emulator_is_killed() {
    let desk = Fixture::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let power =
        format!("3=run:bash -c 'cat </dev/tcp/127.0.0.1/{}' | cat", listener.local_addr().unwrap().port());
    let emulator = EmulatorProcess::start(Path::new(FENCELAB), ["emulate", "apc/rpdu", "--power", &power], 1);
    let (mut process, _) = listener.accept().unwrap();
    process.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    drop(emulator);
    assert_eq!(process.read(&mut [0]).unwrap(), 0);
    desk.expect("emulate apc/rpdu --power 99=run:true", 3, "has no plug `99`");
    desk.expect("emulate apc/rpdu --power 3=true", 2, "{on|off}");
}

/// Runs our own agent, and returns its exit code.
fn fence(bmc: &EmulatorProcess, action: &str) -> i32 {
    let port = bmc.address().port();
    let stdin = format!(
        "ip=127.0.0.1\nipport={port}\nusername=lab\npassword=fencelab\nlanplus=1\npower_wait=0\n\
         login_timeout=120\nshell_timeout=120\npower_timeout=120\naction={action}\n"
    );
    let call =
        Invocation { program: "fence_ipmilan".to_owned(), stdin: Some(stdin), ..Invocation::default() };
    fencelab_agents::run(&call, &mut LiveWorld::quiet()).exit
}

#[test]
fn off_ends_every_process_that_the_command_has_started() {
    for command in [
        "cd . && timeout 600 MACHINE; echo ended",
        "setsid --fork MACHINE",
        "(cd / && env -i setsid MACHINE &); exit 0",
    ] {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let machine =
            format!("/bin/bash -c 'read -r </dev/tcp/127.0.0.1/{}'", listener.local_addr().unwrap().port());
        let power = format!("system=run:{}", command.replace("MACHINE", &machine));
        let bmc =
            EmulatorProcess::start(Path::new(FENCELAB), ["emulate", "generic/bmc", "--power", &power], 2);
        let (mut machine, _) = listener.accept().unwrap();
        assert_eq!([fence(&bmc, "status"), fence(&bmc, "off")], [0, 0], "{command}");
        // The connection has ended by the time that the plug is off.
        machine.set_nonblocking(true).unwrap();
        assert_eq!(machine.read(&mut [0]).ok(), Some(0), "{command}");
    }
}

#[test]
fn a_container_is_off_only_if_it_stays_stopped() {
    let desk = Fixture::new();
    let state = desk.path_text("state");
    // As with podman, a container between two runs cannot be killed.
    let engine = format!(
        "#!/bin/sh\ncase $2 in\ninspect) cat {state};;\nkill) grep -q running {state} && echo exited >{state};;\nstop) echo exited >{state};;\nesac\n"
    );
    desk.write_program("docker", &engine);
    let path = format!("{}:/usr/bin:/bin", desk.path_text(""));
    for (found, status) in [("running", 0), ("restarting", 0), ("paused", 0), ("novel", 0), ("exited", 2)] {
        desk.write("state", format!("{found}\n"));
        let words = ["emulate", "generic/bmc", "--power", "system=docker:node1"];
        let bmc = EmulatorProcess::start_with(Path::new(FENCELAB), words, 2, &[("PATH", &path)]);
        assert_eq!([fence(&bmc, "status"), fence(&bmc, "off")], [status, 0], "{found}");
        assert_eq!(desk.read("state"), "exited\n", "{found}");
    }
}

#[test]
fn browsers_get_a_page_in_which_names_stay_text() {
    let browse = |ready: &Value| {
        let (status, page) = request(&ready["control"], "GET", "/", "", "Accept: text/html,*/*\r\n");
        assert_eq!(status, 200, "{page}");
        page
    };
    let rack = TestRack::new();
    rack.put("/devices/0/plugs/5", r#"{"power":"off"}"#);
    let page = browse(&rack.devices.faces[0].line);
    assert!(
        page.contains("node1") && page.contains("Device 1: generic/bmc") && page.contains(">5</text>"),
        "{page}"
    );
    assert_eq!(get(&rack.devices, "/")["devices"], 2);
    rack.edit("lab.toml", "node1-a", "<img src=x>");
    let mut server = rack.spawn("lab serve --control 0");
    let ready = BufReader::new(server.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    let page = browse(&serde_json::from_str(&ready).unwrap());
    server.kill().unwrap();
    server.wait().unwrap();
    assert!(page.contains("&lt;img src=x&gt;") && !page.contains("<img"), "{page}");
}
