//! Scripts are recorded as they are, with the login that they find by themselves.

use std::net::{TcpListener, UdpSocket};
use std::os::unix::net::UnixListener;

use fencelab_peers::{IpmiSim, IpmiSimSetup, PowerSource, Sshd};

use super::{shell, with_ipmitool, with_recording};
use crate::fixture::{Exit, Fixture, Run};
use crate::machine::Machine;

/// Sends a datagram to the port of the BMC at another address.
const OTHER_HOST: &str = "echo off >/dev/udp/127.0.0.2/$port";

/// Records a script in which `$bmc` is ipmitool with all options but the password, and `$port` is the port of the BMC.
fn record_script(fixture: &Fixture, text: &str) -> (Run, IpmiSim) {
    let sim = IpmiSim::start(IpmiSimSetup { power: PowerSource::Script, ..IpmiSimSetup::default() });
    let (address, user) = (sim.address, IpmiSim::LOGIN.0);
    let bmc = format!("ipmitool -I lanplus -C3 -H {} -p {} -U {user}", address.ip(), address.port());
    fixture.write("script", format!("bmc='{bmc}' port={}\n{text}\n", address.port()));
    (
        shell(
            fixture,
            &format!("fencelab record --link ipmi --device {address} -o off.jsonl -- bash script"),
        ),
        sim,
    )
}

#[test]
fn the_replay_looks_for_the_password_where_the_recorder_found_it() {
    let fixture = Fixture::new();
    fixture.write("settings", format!("RACK=a7\nKEY={}\n", IpmiSim::LOGIN.1));

    let (run, _) = record_script(&fixture, ". ./settings\n$bmc -P \"$KEY\" chassis power off");

    run.assert_success();
    assert!(fixture.read("off.jsonl").contains("login-source"));
    fixture.write("settings", "RACK=a7\nKEY=in-the-pipeline\n");
    shell(&fixture, "fencelab replay off.jsonl -- bash script").assert_success();
}

/// Returns a line that switches the server off with a password that no call shows.
fn hidden_off() -> String {
    let backwards = String::from_iter(IpmiSim::LOGIN.1.chars().rev());
    format!("echo {backwards} | rev | $bmc -f /dev/stdin chassis power off")
}

#[test]
fn the_login_comes_from_the_call_of_the_tool() {
    let backwards = String::from_iter(IpmiSim::LOGIN.1.chars().rev());
    let computed = format!("$(echo {backwards} | rev)");
    for call in [format!("$bmc -P {computed}"), format!("IPMI_PASSWORD={computed} $bmc -E")] {
        let fixture = Fixture::new();

        let (run, sim) = record_script(&fixture, &format!("{call} chassis power off"));

        run.assert_success().assert_prints("marked as `off`");
        assert!(!sim.is_on());
    }
}

#[test]
fn a_command_that_cannot_be_read_is_stopped_before_it_switches() {
    let fixture = Fixture::new();

    let (run, sim) = record_script(&fixture, &hidden_off());

    run.assert_exit(Exit::Refused).assert_prints("--credentials");
    assert!(sim.is_on());
}

#[test]
fn a_job_that_has_begun_goes_on_although_it_cannot_be_read() {
    let fixture = Fixture::new();

    let (run, sim) = record_script(&fixture, &format!("{OTHER_HOST}\n{}", hidden_off()));

    run.assert_exit(Exit::Refused).assert_prints("the recording lacks them");
    assert!(!sim.is_on());
    assert!(!fixture.read("off.jsonl").contains("\"why\""));
    assert!(fixture.read("off.jsonl").contains("\"incomplete\":true"));
    shell(&fixture, "fencelab replay off.jsonl -- bash script")
        .assert_exit(Exit::Untested)
        .assert_prints("could not decrypt the requests");
}

#[test]
fn a_second_address_is_named_and_prevents_a_pass() {
    let fixture = Fixture::new();
    let text = format!("{OTHER_HOST}\n$bmc -P {} chassis power off", IpmiSim::LOGIN.1);

    let (run, _) = record_script(&fixture, &text);

    run.assert_exit(Exit::Untested).assert_prints("127.0.0.2");
    shell(&fixture, "fencelab replay off.jsonl -- bash script")
        .assert_exit(Exit::Untested)
        .assert_prints("127.0.0.2");
}

#[test]
fn the_port_of_the_device_stays_closed_on_other_hosts() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);
    let other = UdpSocket::bind(("127.0.0.2", sim.address.port())).unwrap();
    other.set_nonblocking(true).unwrap();
    fixture.write("script", format!("port={}\n{OTHER_HOST}\n{command} off\n", sim.address.port()));
    let replay =
        |option: &str| shell(&fixture, &format!("fencelab replay off.jsonl {option} -- bash script"));

    for option in ["", "--host-network", "--allow-host 127.0.0.3"] {
        replay(option)
            .assert_exit(Exit::Untested)
            .assert_prints("may be a further device")
            .assert_never_prints("add --");
    }
    assert!(other.recv(&mut [0; 9]).is_err());

    replay("--allow-host 127.0.0.2").assert_success();
    assert!(other.recv(&mut [0; 9]).is_ok() && sim.is_on());
}

#[test]
fn a_background_process_may_do_the_job_and_an_idle_one_is_no_hang() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("script", format!("sleep 9999 &\n(sleep 20; {command} off) &\n"));

    for verb in ["replay off.jsonl", "test off.jsonl --no-wait --power on --fault ''"] {
        shell(&fixture, &format!("fencelab {verb} -- sh script"))
            .assert_success()
            .assert_never_prints("real time");
    }
}

#[test]
fn a_background_process_is_seen_after_a_long_sleep() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    for seconds in [90, 40_000] {
        fixture.write("script", format!("{command} off\n(sleep {seconds}; {command} on) &\n"));

        shell(&fixture, "fencelab replay off.jsonl -- sh script")
            .assert_exit(Exit::Findings)
            .assert_prints("the job has changed");
    }
}

#[test]
fn a_name_gets_the_advice_to_allow_it_unless_it_may_be_a_device() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    // The name server is in a network of the test's own, where nothing answers.
    fixture.write("resolver", "nameserver 127.0.0.1\n");
    let line = "unshare -rnm sh -ec 'ip link set lo up; mount --bind resolver /etc/resolv.conf; \
                fencelab replay off.jsonl -- sh script'";
    let replay = |attempt: &str| {
        fixture.write("script", format!("{attempt}\n{command} off\n"));
        shell(&fixture, line)
    };

    replay("curl -s https://hook.test/done")
        .assert_exit(Exit::Untested)
        .assert_prints("--allow-host hook.test:443");
    replay("bash -c 'echo off >/dev/udp/bmc2.test/623'")
        .assert_exit(Exit::Untested)
        .assert_prints("bmc2.test")
        .assert_never_prints("--allow-host");
}

#[test]
fn a_script_can_wait_for_an_allowed_pipe() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("script", format!("timeout 9 cat vault && {command} off\n"));
    // The service computes for a moment after the script has opened the pipe.
    let scene = "mkfifo vault; python3 -c 'v = open(\"vault\", \"w\"); print(sum(range(10**7)), file=v)' &
        fencelab replay off.jsonl --allow-socket vault -- sh script; code=$?; true <>vault; exit $code";

    for machine in Machine::PROTECTED {
        machine
            .run(&fixture, &format!("rm -f vault; {scene}"))
            .assert_success()
            .assert_never_prints("real time");
    }
}

#[test]
fn the_replay_of_a_command_whose_only_write_was_refused_is_undecided() {
    let fixture = Fixture::new();
    // A mere user may not switch.
    record_script(&fixture, &format!("$bmc -L USER -P {} chassis power off", IpmiSim::LOGIN.1));

    shell(&fixture, "fencelab replay off.jsonl -- bash script")
        .assert_exit(Exit::Untested)
        .assert_prints("wrote nothing");
}

#[test]
fn a_script_can_wait_for_an_allowed_socket() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let vault = UnixListener::bind(fixture.path("vault")).unwrap();
    // The service computes for a moment, and a virtual clock would skip the timeout meanwhile.
    std::thread::spawn(move || {
        for mut client in vault.incoming().flatten() {
            let _ = std::process::Command::new("python3").args(["-c", "sum(range(10**6))"]).status();
            let _ = std::io::Write::write(&mut client, b"!");
        }
    });
    let wait =
        "import socket; s = socket.socket(socket.AF_UNIX); s.connect('vault'); s.settimeout(9); s.recv(1)";
    fixture.write("script", format!("python3 -c \"{wait}\" && {command} off\n"));

    shell(
        &fixture,
        "fencelab test off.jsonl --no-wait --power on --fault '' --allow-socket vault -- sh script",
    )
    .assert_success();
}

#[test]
fn the_replay_of_a_command_that_failed_before_its_first_write_is_undecided() {
    let fixture = Fixture::new();
    record_script(&fixture, &format!("$bmc -P {} chassis power status; exit 3", IpmiSim::LOGIN.1));

    shell(&fixture, "fencelab replay off.jsonl -- bash script")
        .assert_exit(Exit::Untested)
        .assert_prints("wrote nothing");
}

#[test]
fn a_script_keeps_the_ids_of_the_user() {
    let fixture = Fixture::new();
    let text = format!("echo $(id -u) $(id -g) >>ids\n$bmc -P {} chassis power off", IpmiSim::LOGIN.1);

    record_script(&fixture, &text).0.assert_success();
    shell(&fixture, "fencelab replay off.jsonl --allow-write ids -- bash script").assert_success();

    let own = format!("{} {}\n", nix::unistd::geteuid(), nix::unistd::getegid());
    assert_eq!(fixture.read("ids"), own.repeat(2));
}

#[test]
fn a_new_password_is_in_no_report_and_need_not_be_the_recorded_one() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);
    let set = command.replace("chassis power", "user set password 3");
    let replay = |file: &str, password: &str| {
        let run = shell(&fixture, &format!("fencelab replay {file} --json r.json -- {set} {password}"));
        let shown = run.text() + &fixture.read("r.json");
        assert!(!shown.contains("Birch5") && !shown.contains("426972636835"), "{shown}");
        run
    };

    replay("off.jsonl", "Birch5NewPw").assert_exit(Exit::Findings).assert_prints("Set User Password");

    let record = format!("fencelab record --link ipmi --device {} -o set.jsonl", sim.address);
    shell(&fixture, &format!("{record} -- {set} Birch5OldPw")).assert_success();
    replay("set.jsonl", "Birch5NewPw").assert_success();
}

#[test]
fn a_token_in_a_path_is_compared_after_masking() {
    let curl = |token: &str| format!("curl -sk https://192.0.2.5/api/{token}/outlets/3");
    let client = format!("env STRIP_TOKEN=Tok8Finch2Lm {}", curl("Tok8Finch2Lm"));
    let fixture = with_recording("generic/redfish --port 443", "redfish", "admin", &client);
    assert!(!fixture.read("off.jsonl").contains("Tok8Finch2Lm"));

    let line = format!("STRIP_TOKEN=Other9Token fencelab replay off.jsonl -- {}", curl("Other9Token"));
    shell(&fixture, &line).assert_success().assert_never_prints("Other9Token");
}

#[test]
fn a_command_with_placeholders_can_wait_for_another_service() {
    let (fixture, ..) = with_ipmitool(&["off"]);
    let vault = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = vault.local_addr().unwrap().port();
    let wait = format!(
        "import socket; s = socket.create_connection(('127.0.0.1', {port}), 30); s.send(b'?'); assert s.recv(1)"
    );
    // The service computes for a moment, and a virtual clock would skip the timeout meanwhile.
    std::thread::spawn(move || {
        for mut client in vault.incoming().flatten() {
            let _ = std::io::Read::read(&mut client, &mut [0]);
            let _ = std::process::Command::new("python3").args(["-c", "sum(range(10**7))"]).status();
            let _ = std::io::Write::write(&mut client, b"!");
        }
    });
    let off = "ipmitool -I lanplus -C3 -H $1 -p $2 -U lab -P fencelab chassis power off";
    fixture.write("script", format!("python3 -c \"{wait}\" && {off}\n"));

    for option in ["--host-network".to_owned(), format!("--allow-host 127.0.0.1:{port}")] {
        for verb in ["replay off.jsonl", "test off.jsonl --no-wait --power on --fault ''"] {
            let run = shell(&fixture, &format!("fencelab {verb} {option} -- sh script {{host}} {{port}}"));
            run.assert_success().assert_never_prints("real time");
        }
    }
}

#[test]
fn the_usual_idioms_of_ssh_work_in_a_script() {
    let sshd = Sshd::start("");
    let ssh = format!(
        "ssh -F none -o StrictHostKeyChecking=accept-new -i key -p {} 127.0.0.1",
        sshd.address.port()
    );
    for lines in [
        format!("echo 'echo outlet 3 is off' | {ssh} -T | grep -q 'is off'"),
        format!(
            "{ssh} -M -S cm -fN; {ssh} -S cm echo one; {ssh} -S cm echo two 2>errors; ! grep refused errors"
        ),
        format!("{ssh} true --token=Tok8Finch2Lm"),
        format!(
            "touch hosts; ssh-keygen -f hosts -R 127.0.0.1; {ssh} echo off; {ssh} -o ControlPath=cm -O exit"
        ),
    ] {
        let fixture = Fixture::new();
        fixture.copy(sshd.identity(), "key");
        fixture.write("script", format!("chmod 600 key; {lines}\n"));

        let record = format!("fencelab record --link ssh --device {} -o off.jsonl", sshd.address);
        shell(&fixture, &format!("{record} -- sh -e script")).assert_success().assert_never_prints("failed");
        shell(&fixture, "fencelab replay off.jsonl -- sh -e script").assert_success();
    }
}
