//! Emulated devices that power something real.

use std::io::{BufRead, BufReader, Read};
use std::os::unix::net::UnixListener;
use std::path::Path;
use std::process::Command;

use fencelab_peers::{Emulator, run};

use crate::rack::{Desk, FENCELAB, PASSWORD, Rack, curl, emulate, get};

/// Runs an agent of the field, and returns its exit code.
fn fence(agent: &str, emulator: &Emulator, endpoint: usize, options: &str) -> i32 {
    let port = emulator.faces[endpoint].address.port();
    let login = if agent == "apc_snmp" { "--community" } else { "--username lab --password" };
    let line = format!(
        "--ip 127.0.0.1 --ipport {port} {login} {PASSWORD} --power-wait 0 --power-timeout 4 {options}"
    );
    run(Command::new(format!("/usr/sbin/fence_{agent}")).args(line.split(' '))).code.unwrap()
}

#[test]
fn a_node_lives_on_one_feed_and_its_load_follows() {
    let rack = Rack::new();
    assert_eq!(fence("apc_snmp", &rack.devices, 0, "-n node1-a -o off"), 0);
    assert_eq!(rack.states(), "on off on on");
    rack.expect("lab check", 0, "outlet 3 of pdu: off, 0 W\n  outlet 11 of pdu: on, 2");
    assert_eq!(fence("redfish", &rack.devices, 2, "--ssl-insecure -o off"), 0);
    assert_eq!(fence("ipmilan", &rack.devices, 1, "-P -o status"), 2);
    assert_eq!(get(&rack.devices, "/nodes")[0]["plugs"][1]["watts"], 10.0);
}

#[test]
fn a_plug_is_off_only_when_its_machine_is() {
    let desk = Desk::new();
    let file = desk.path("runs");
    desk.write("nodes.toml", &format!("[node.a]\nplugs = ['system']\npower = '{{mkdir|rmdir}} {file}'\nstatus = 'test -d {file} || exit 3'\nshutdown = '1s'"));
    let bmc = emulate(&format!("generic/bmc --nodes {}", desk.path("nodes.toml")), 2);
    assert_eq!(fence("ipmilan", &bmc, 0, "-P -o status"), 2);
    assert_eq!(fence("ipmilan", &bmc, 0, "-P -o on"), 0);
    desk.write("runs/busy", "");
    assert_eq!(fence("ipmilan", &bmc, 0, "-P -o off"), 1);
    std::fs::remove_file(desk.path("runs/busy")).unwrap();
    assert_eq!(fence("ipmilan", &bmc, 0, "-P -o off"), 0);
    assert!(!Path::new(&file).exists());
}

#[test]
fn a_process_ends_when_the_emulator_is_killed() {
    let desk = Desk::new();
    let listener = UnixListener::bind(desk.path("socket")).unwrap();
    let power = format!("3=run:socat -u UNIX:{} - | cat", desk.path("socket"));
    let emulator = Emulator::start(Path::new(FENCELAB), ["emulate", "apc/rpdu", "--power", &power], 1);
    let (mut process, _) = listener.accept().unwrap();
    process.set_read_timeout(Some(std::time::Duration::from_secs(30))).unwrap();
    drop(emulator);
    assert_eq!(process.read(&mut [0]).unwrap(), 0);
    desk.expect("emulate apc/rpdu --power 99=run:true", 3, "has no plug `99`");
    desk.expect("emulate apc/rpdu --power 3=true", 2, "{on|off}");
}

#[test]
fn browsers_get_a_page_in_which_names_stay_text() {
    let (rack, browser) = (Rack::new(), ["-H", "Accept: text/html,*/*"]);
    rack.put("/devices/0/plugs/5", r#"{"power":"off"}"#);
    let page = curl(&rack.devices.faces[0].line, "/", &browser);
    assert!(
        page.contains("node1") && page.contains("Device 1: generic/bmc") && page.contains(">5</text>"),
        "{page}"
    );
    assert_eq!(get(&rack.devices, "/")["devices"], 2);
    rack.edit("lab.toml", "node1-a", "<img src=x>");
    let mut server = rack.spawn("lab serve --control 0");
    let ready = BufReader::new(server.stdout.take().unwrap()).lines().next().unwrap().unwrap();
    let page = curl(&serde_json::from_str(&ready).unwrap(), "/", &browser);
    server.kill().unwrap();
    server.wait().unwrap();
    assert!(page.contains("&lt;img src=x&gt;") && !page.contains("<img"), "{page}");
}
