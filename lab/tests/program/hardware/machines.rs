//! Emulated devices that power processes, and the pages that show them.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpListener;
use std::path::Path;

use fencelab_peers::{Emulator, HANG_LIMIT};
use serde_json::Value;

use crate::process::request;
use crate::support::rack::{Desk, FENCELAB, Rack, get};

#[test]
fn a_process_ends_when_the_emulator_is_killed() {
    let desk = Desk::new();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let power =
        format!("3=run:bash -c 'cat </dev/tcp/127.0.0.1/{}' | cat", listener.local_addr().unwrap().port());
    let emulator = Emulator::start(Path::new(FENCELAB), ["emulate", "apc/rpdu", "--power", &power], 1);
    let (mut process, _) = listener.accept().unwrap();
    process.set_read_timeout(Some(HANG_LIMIT)).unwrap();
    drop(emulator);
    assert_eq!(process.read(&mut [0]).unwrap(), 0);
    desk.expect("emulate apc/rpdu --power 99=run:true", 3, "has no plug `99`");
    desk.expect("emulate apc/rpdu --power 3=true", 2, "{on|off}");
}

#[test]
fn browsers_get_a_page_in_which_names_stay_text() {
    let browse = |ready: &Value| {
        let (status, page) = request(&ready["control"], "GET", "/", "", "Accept: text/html,*/*\r\n");
        assert_eq!(status, 200, "{page}");
        page
    };
    let rack = Rack::new();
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
