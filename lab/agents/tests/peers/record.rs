//! Tests of `record` with a BMC that is not ours, and of replaying the recording in its place.

use std::path::Path;
use std::process::Command;

use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource};
use nix::sys::signal::Signal;

use crate::fixture::Fixture;
use crate::process::{ServingProgram, all_output, fencelab, run, succeed};
use crate::support::programs::{LONG_TIMEOUTS, script};

const AGENT: [&str; 9] = [
    "fence_ipmilan",
    "--ip={host}",
    "--ipport={port}",
    "--lanplus",
    "--cipher=3",
    "--power-wait=0",
    "--password-script",
    "{script}",
    "--username",
];

/// Returns the command line of ClusterLabs' agent, with a script for the password.
fn agent(user: &str, action: &str, script: &Path) -> Vec<String> {
    let script = script.display().to_string();
    let words = AGENT.iter().map(|word| word.replace("{script}", &script));
    words.chain([user.to_owned(), format!("--action={action}")]).collect()
}

fn record(sim: &IpmiSim, file: &Path) -> Command {
    let mut record = fencelab();
    record.args(["record", "--link", "ipmi", "--device", &sim.address.to_string(), "-o"]).arg(file);
    record.env("FENCELAB_BMC_USER", IpmiSim::LOGIN.0).env("FENCELAB_BMC_PASSWORD", IpmiSim::LOGIN.1);
    record.args(["--vendor", "OpenIPMI", "--model", "ipmi_sim", "--licence", "CC0-1.0"]);
    record
}

#[test]
fn an_agent_is_recorded_and_its_recording_satisfies_it_when_the_bmc_is_gone() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("off.jsonl");
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let real = script(folder.path(), IpmiSim::LOGIN.1);
    let words = agent(IpmiSim::LOGIN.0, "off", &real);
    succeed(record(&sim, &file).arg("--").args(&words));
    assert!(!sim.is_on(), "the agent did not reach the BMC through the proxy");
    drop(sim);

    let text = std::fs::read_to_string(&file).unwrap();
    assert!(!text.contains("secret\""), "the password is in the transcript");
    assert!(text.contains(r#""mark":"begin","action":"off""#) && text.contains(r#""exit":0"#), "{text}");
    assert_eq!(
        succeed(fencelab().args(["lint", "--strict"]).arg(&file).env("FENCELAB_BMC_PASSWORD", "secret")),
        ""
    );
    let shown = succeed(fencelab().arg("show").arg(&file));
    assert!(shown.contains("Chassis Control: power down") && shown.contains("[power is off]"), "{shown}");

    // An existing transcript is not overwritten.
    let sim = IpmiSim::start(IpmiSimSetup::default());
    let again = run(record(&sim, &file).arg("--").args(&words));
    assert_eq!(again.status.code(), Some(4), "{}", all_output(&again));
    assert_eq!(std::fs::read_to_string(&file).unwrap(), text);
    drop(sim);

    // The replay authenticates with the lab's login in place of the recorded one.
    let lab = script(folder.path(), "fencelab");
    let replayed = run(fencelab().arg("replay").arg(&file).arg("--").args(agent("lab", "off", &lab)));
    assert_eq!(replayed.status.code(), Some(0), "{}", all_output(&replayed));

    // The replay cannot know the password that a script prints.
    let own = run(fencelab().arg("replay").arg(&file).arg("--").args(&words));
    assert_eq!(own.status.code(), Some(1), "{}", all_output(&own));
    assert!(all_output(&own).contains("the replay expects `fencelab`"), "{}", all_output(&own));
    let login = folder.path().join("login.txt");
    std::fs::write(&login, format!("password={}\n", IpmiSim::LOGIN.1)).unwrap();
    succeed(fencelab().arg("replay").arg(&file).arg("--credentials").arg(&login).arg("--").args(&words));

    // The recorded user works as the lab's does.
    succeed(fencelab().arg("replay").arg(&file).arg("--").args(agent(IpmiSim::LOGIN.0, "off", &lab)));

    // Another action differs from the recording, and the error names the missing command.
    let other = run(fencelab().arg("replay").arg(&file).arg("--").args(agent("lab", "on", &lab)));
    assert_eq!(other.status.code(), Some(1), "{}", all_output(&other));
    assert!(all_output(&other).contains("no longer sends the power command `off`"), "{}", all_output(&other));
}

#[test]
fn ipmitool_is_recorded_while_the_proxy_serves_and_replayed() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("status.jsonl");
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let ipmitool = |face: &serde_json::Value, user: &str, password: &str| {
        let mut command = Command::new("ipmitool");
        command.args(["-I", "lanplus", "-C", "3", "-N", "120", "-H", face["address"].as_str().unwrap()]);
        command.args(["-p", &face["port"].to_string(), "-U", user, "-E", "chassis", "power", "status"]);
        succeed(command.env("IPMI_PASSWORD", password))
    };
    let mut recording = ServingProgram::start(&mut record(&sim, &file));
    let proxy = recording.ready();
    assert_eq!(ipmitool(&proxy, IpmiSim::LOGIN.0, IpmiSim::LOGIN.1), "Chassis Power is on\n");
    assert_eq!(recording.end(Signal::SIGINT), Some(0));
    drop(sim);

    let mut replay = ServingProgram::start(fencelab().arg("replay").arg(&file));
    let face = replay.ready();
    assert_eq!(ipmitool(&face, "lab", "fencelab"), "Chassis Power is on\n");
    assert_eq!(replay.end(Signal::SIGINT), Some(0));
}

#[test]
fn a_device_folder_made_of_a_recording_satisfies_the_same_agent() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("off.jsonl");
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let real = script(folder.path(), IpmiSim::LOGIN.1);
    succeed(record(&sim, &file).arg("--").args(agent(IpmiSim::LOGIN.0, "off", &real)));
    drop(sim);
    let toml = r#"format = "1.0"

[device]
vendor     = "OpenIPMI"
model      = "ipmi_sim"
agents     = ["fence_ipmilan"]
evidence   = ["off.jsonl"]
provenance = { kind = "recorded", software = "OpenIPMI ipmi_sim", from = ["off.jsonl"] }

[plant]
plugs = [{ name = "system", power = "on" }]

[face.ipmi]
answers-cipher-suites = false
answers = ["off.jsonl"]
"#;
    std::fs::write(folder.path().join("device.toml"), toml).unwrap();
    assert_eq!(succeed(fencelab().arg("lint").arg(folder.path())), "");
    let mut serving = ServingProgram::start(
        fencelab().arg("emulate").arg(folder.path()).args(["--control", "127.0.0.1:0"]),
    );
    let face = serving.ready();
    let lab = script(folder.path(), "fencelab");
    let filled = agent("lab", "off", &lab).into_iter().map(|word| {
        word.replace("{host}", face["address"].as_str().unwrap()).replace("{port}", &face["port"].to_string())
    });
    let filled: Vec<String> = filled.collect();
    succeed(Command::new(&filled[0]).args(&filled[1..]));
    let (_, plugs) = crate::process::ask(&face["control"], "GET", "/devices/0/plugs", "", "");
    assert_eq!(plugs[0]["power"], "off");
}

#[test]
fn a_console_is_recorded_and_no_password_is_in_its_file() {
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("off.jsonl");
    let consoles = crate::process::workspace().join("transcripts/corpus");
    let mut emulate = fencelab();
    emulate.args(["emulate", "apc/rpdu-cli", "--corpus"]).arg(consoles).args(["--control", "127.0.0.1:0"]);
    let mut serving = ServingProgram::start(emulate.env("FENCELAB_PASSWORD", "s3cr3t-Zebra"));
    let mut face = serving.ready();
    while face["face"] != "telnet" {
        face = serving.ready();
    }
    let right = script(folder.path(), "s3cr3t-Zebra");
    let device = format!("{}:{}", face["address"].as_str().unwrap(), face["port"]);
    let words = [
        "/usr/sbin/fence_apc".to_owned(),
        "--ip={host}".to_owned(),
        "--ipport={port}".to_owned(),
        "--username=lab".to_owned(),
        format!("--password-script={}", right.display()),
        "--action=off".to_owned(),
        "--plug=3".to_owned(),
        "--power-wait=0".to_owned(),
    ];
    let mut record = fencelab();
    record
        .args(["record", "--link", "telnet", "--device", &device, "-o"])
        .arg(&file)
        .arg("--")
        .args(words)
        .args(LONG_TIMEOUTS);
    let ran = run(&mut record);
    assert_eq!(ran.status.code(), Some(0), "{}", all_output(&ran));
    assert!(all_output(&ran).contains(" messages and the device sent "), "{}", all_output(&ran));
    assert_eq!(serving.end(Signal::SIGINT), Some(0));
    let text = std::fs::read_to_string(&file).unwrap();
    assert!(!text.contains("s3cr3t-Zebra") && text.contains(r#""text":"********\r"#), "{text}");
    assert!(text.contains(r#"{"protocol":"telnet","transport":"tcp","port":"#), "{text}");
    assert!(text.contains(r#""mark":"begin","action":"off","plug":"3""#), "{text}");
    let lint =
        fencelab().arg("lint").arg(&file).env("FENCELAB_BMC_PASSWORD", "s3cr3t-Zebra").output().unwrap();
    assert!(lint.status.success(), "{}", all_output(&lint));
}

/// Records a client in a network of the test's own, in which an emulated device has the address 192.0.2.5.
fn record_by_address(device: &str, link: &str, client: &str) -> (crate::fixture::Fixture, String) {
    const PASSWORD: &str = "Walnut77x";
    let fixture = crate::fixture::Fixture::new();
    fixture.write_program(
        "scene",
        &format!(
            "#!/bin/sh -e\nPATH=$PATH:/usr/sbin\nip link set lo up\nip address add 192.0.2.5/32 dev lo\n\
             FENCELAB_PASSWORD={PASSWORD} \"$1\" emulate {device} --listen 192.0.2.5 --expose -- \
             env -u FENCELAB_PASSWORD \"$1\" record --link {link} --device 192.0.2.5 -o out.jsonl -- {}\n",
            client.replace("PASSWORD", PASSWORD)
        ),
    );

    let run = fixture.run_command(&mut fixture.shell("unshare -rn ./scene \"$0\""));

    run.assert_success().assert_never_prints(PASSWORD).assert_never_prints("could not be read");
    let transcript = fixture.read("out.jsonl");
    assert!(!transcript.contains(PASSWORD), "{transcript}");
    let shown = fixture.run("show out.jsonl").text();
    (fixture, shown)
}

#[test]
fn ipmitool_is_recorded_by_the_address_and_the_login_in_its_command() {
    let client = "ipmitool -I lanplus -C3 -H 192.0.2.5 -U lab -P PASSWORD chassis power off";
    let (_, shown) = record_by_address("dell/idrac9 --port 623", "ipmi", client);
    assert!(shown.contains("Chassis Control"), "{shown}");
}

#[test]
fn snmp_v3_is_recorded_by_the_address_and_the_login_in_its_command() {
    let client =
        "snmpget -v3 -l authPriv -u lab -a SHA -A PASSWORD -x AES -X PASSWORD 192.0.2.5 1.3.6.1.2.1.1.1.0";
    let (_, shown) = record_by_address("apc/rpdu --port 161", "snmp", client);
    assert!(shown.contains("APC"), "{shown}");
}

#[test]
fn an_agent_that_was_recorded_by_its_address_can_be_replayed() {
    let client = "fence_ipmilan --ip=192.0.2.5 --lanplus --username=lab --password=PASSWORD --action=status";
    let (fixture, _) = record_by_address("dell/idrac9 --port 623", "ipmi", client);
    fixture.run("replay out.jsonl --junit out.xml").assert_success();
}

#[test]
fn an_agent_of_new_never_gets_the_address_that_freeipmi_takes_for_its_own_bmc() {
    let fixture = Fixture::new();
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let (port, (user, password)) = (sim.address.port(), IpmiSim::LOGIN);
    let agent = format!(
        r#"#!/bin/sh
eval "$(cat)"
[ "$ip" != 127.0.0.1 ] || exit 1
power() {{ IPMI_PASSWORD=$password ipmitool -I lanplus -C 3 -H "$ip" -p {port} -U "$username" -E power "$1"; }}
case $action in
on | off) power "$action" ;;
status) case $(power status) in *on) ;; *off) exit 2 ;; *) exit 1 ;; esac ;;
*) exit 1 ;;
esac
"#
    );
    fixture.write_program("fence_box", &agent);
    let new =
        format!(r#""$0" new --link ipmi --device {} --yes --settle 2s --suite regression"#, sim.address);
    let line =
        format!("printf '%s\\n' ip=127.0.0.1 username={user} password={password} | {new} -- ./fence_box");

    fixture.run_command(&mut fixture.shell(&line)).assert_success();
}
