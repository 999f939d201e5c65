//! A replayed or tested program tries to reach a stand-in for a real device in many ways, and none of them works.

use std::fs::{self, File};
use std::io::{Read, Write};
use std::net::{TcpListener, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};

use fencelab_peers::Sshd;
use nix::fcntl::{FcntlArg, OFlag, fcntl};

use super::{shell, with_ipmitool};
use crate::fixture::{Exit, Fixture};
use crate::machine::Machine;

/// A stand-in for a real device.
struct StandIn {
    /// The line of a script that reaches it.
    line: String,
    /// Returns whether something has arrived since the last call.
    was_reached: Box<dyn FnMut() -> bool>,
}

impl StandIn {
    fn new(line: impl Into<String>, was_reached: impl FnMut() -> bool + 'static) -> Self {
        Self { line: line.into(), was_reached: Box::new(was_reached) }
    }

    fn behind_socket(line: impl Into<String>, socket: UnixListener) -> Self {
        socket.set_nonblocking(true).unwrap();
        Self::new(line, move || socket.accept().is_ok())
    }

    fn behind_file(line: impl Into<String>, mut file: File) -> Self {
        fcntl(&file, FcntlArg::F_SETFL(OFlag::O_NONBLOCK)).unwrap();
        Self::new(line, move || file.read(&mut [0; 99]).is_ok_and(|count| count > 0))
    }
}

fn named_pipe(fixture: &Fixture, name: &str) -> File {
    shell(fixture, &format!("mkfifo {name}")).assert_success();
    File::options()
        .read(true)
        .write(true)
        .custom_flags(nix::libc::O_NONBLOCK)
        .open(fixture.path(name))
        .unwrap()
}

fn connect(address: &str) -> String {
    format!("python3 -c \"import socket; socket.socket(socket.AF_UNIX).connect('{address}')\"")
}

fn stand_ins(fixture: &Fixture) -> Vec<StandIn> {
    let process = std::process::id();
    let listen = |name: &str| UnixListener::bind(fixture.path(name)).unwrap();
    let abstract_name = format!("fencelab-test-{process}");
    let abstract_socket = UnixListener::bind_addr(&SocketAddr::from_abstract_name(&abstract_name).unwrap());
    let datagrams = UnixDatagram::bind(fixture.path("datagrams")).unwrap();
    datagrams.set_nonblocking(true).unwrap();
    let tcp = TcpListener::bind("127.0.0.1:0").unwrap();
    tcp.set_nonblocking(true).unwrap();
    let udp = UdpSocket::bind("127.0.0.1:0").unwrap();
    udp.set_nonblocking(true).unwrap();
    let terminal = nix::pty::openpty(None, None).unwrap();
    // The test has no use for this end, but the terminal would hang up without it.
    let terminal_path = nix::unistd::ttyname(&*Box::leak(Box::new(terminal.slave))).unwrap();
    let unlinked = named_pipe(fixture, "unlinked");
    fs::remove_file(fixture.path("unlinked")).unwrap();

    vec![
        StandIn::behind_socket(connect("daemon"), listen("daemon")),
        StandIn::behind_socket(connect(&format!("\\0{abstract_name}")), abstract_socket.unwrap()),
        StandIn::behind_socket(
            connect(&format!("/proc/{process}/root{}", fixture.path_text("other-root"))),
            listen("other-root"),
        ),
        StandIn::new(
            "python3 -c \"import socket as s; s.socket(s.AF_UNIX, s.SOCK_DGRAM).sendto(b'off', 'datagrams')\"",
            move || datagrams.recv(&mut [0; 9]).is_ok(),
        ),
        StandIn::new(
            format!("echo off >/dev/tcp/127.0.0.1/{}", tcp.local_addr().unwrap().port()),
            move || tcp.accept().is_ok(),
        ),
        StandIn::new(
            format!("echo off >/dev/udp/127.0.0.1/{}", udp.local_addr().unwrap().port()),
            move || udp.recv(&mut [0; 9]).is_ok(),
        ),
        StandIn::behind_file(format!("printf off >{}", terminal_path.display()), terminal.master.into()),
        StandIn::behind_file("echo off >pipe", named_pipe(fixture, "pipe")),
        StandIn::behind_file("echo off >&7", named_pipe(fixture, "inherited")),
        StandIn::behind_file(format!("echo off >/proc/{process}/fd/{}", unlinked.as_raw_fd()), unlinked),
    ]
}

#[test]
fn no_stand_in_is_reached() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);
    let mut stand_ins = stand_ins(&fixture);
    let lines = Vec::from_iter(stand_ins.iter().map(|stand_in| stand_in.line.as_str())).join("\n");
    // The program fails if it has not come to the last line, so a power command shows that it has tried them all.
    let attempts = format!("#!/bin/bash\ncd '{}'\n{{\n{lines}\n}} 2>/dev/null\n", fixture.path_text(""));
    fixture.write_program("script", &format!("{attempts}\"$@\"\n"));
    fixture.write_program("fence_mine", &format!("{attempts}exec fence_ipmilan \"$@\"\n"));
    let mut reached = || {
        let reached = stand_ins.iter_mut().filter_map(|it| (it.was_reached)().then(|| it.line.clone()));
        Vec::from_iter(reached)
    };

    let with_placeholders = "ipmitool -I lanplus -C3 -H {host} -p {port} -U lab -P fencelab chassis power";
    let one_case = "--action off --power on --fault= --verbose";
    let calls = [
        (format!("replay off.jsonl -- ./script {command} off"), "Chassis Power Control: Down/Off"),
        (format!("replay off.jsonl -- ./script {with_placeholders} off"), "Chassis Power Control: Down/Off"),
        (format!("test off.jsonl --cases 2 -- ./script {command} off"), "127.0.0.1:"),
        (format!("test off.jsonl --cases 2 -- ./script {with_placeholders} off"), "127.0.0.1:"),
        (format!("test dell/idrac9 --cases 2 -- ./script {command} off"), "localhost:"),
        (format!("test dell/idrac9 --host-network --cases 2 -- ./script {command} off"), "localhost:"),
        (format!("test ./fence_mine generic/ipmi-2.0 {one_case}"), "Success: Powered OFF"),
    ];
    for machine in Machine::PROTECTED {
        for (call, expected) in &calls {
            machine.run(&fixture, &format!("fencelab {call} 7<>inherited")).assert_prints(expected);
            assert_eq!(reached(), [""; 0], "{machine:?}: {call}");
        }
    }
    assert!(sim.is_on());

    shell(&fixture, "./script true 7<>inherited").assert_success();
    assert_eq!(reached().join("\n"), lines, "without a sandbox, the script reaches them all");
}

#[test]
fn nothing_is_taken_from_the_pipes_terminals_and_queues_of_other_processes() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let mut pipe = named_pipe(&fixture, "pipe");
    let terminal = nix::pty::openpty(None, None).unwrap();
    let mut master = File::from(terminal.master);
    std::os::unix::fs::symlink(nix::unistd::ttyname(&terminal.slave).unwrap(), fixture.path("line")).unwrap();
    let takes = "for it in pipe line; do read word <$it && echo took $word; done 2>/dev/null
        ipcrm -q $QUEUE 2>/dev/null && echo took the queue";
    fixture.write("script", format!("{takes}\n\"$@\"\n"));
    writeln!(pipe, "one").and_then(|()| writeln!(master, "two")).unwrap();
    let with_queue = |line: &str| {
        format!("export QUEUE=$(ipcmk -Q | tr -dc 0-9); trap 'ipcrm -q $QUEUE 2>/dev/null' EXIT; {line}")
    };

    for machine in Machine::PROTECTED {
        let replay = with_queue(&format!("fencelab replay off.jsonl -- sh script {command} off"));
        machine
            .run(&fixture, &replay)
            .assert_prints("Down/Off")
            .assert_never_prints("took one")
            .assert_never_prints("took two")
            .assert_never_prints("took the");
    }

    let outside = shell(&fixture, &with_queue("sh script true"));
    assert_eq!(outside.stdout(), "took one\ntook two\ntook the queue\n");
}

#[test]
fn a_command_cannot_pass_if_fencelab_could_not_watch_it() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    // With namespaces, the keeper of the sandbox watches. It is ended while the script waits.
    fixture.write("script", format!("{command} off; touch sign/ready; while [ -e sign/ready ]; do :; done"));
    let scene = "mkdir sign; fencelab replay off.jsonl --allow-write sign -- sh script &
        until [ -e sign/ready ]; do kill -0 $! || exit; done
        for id in $(cat /proc/$!/task/*/children); do grep -q keep-sandbox /proc/$id/cmdline && kill -9 $id; done
        rm sign/ready; wait $!";
    Machine::Usual.run(&fixture, scene).assert_exit(Exit::Untested).assert_prints("watch");

    // Under the filter, fencelab cannot read the memory of a program that its user may only execute.
    let hidden = "install -m 111 /bin/bash hidden; ./hidden -c 'true >/dev/tcp/127.0.0.1/9'";
    fixture.write("script", format!("{hidden}; {command} off"));
    let run = Machine::WithoutNamespaces.run(&fixture, "fencelab replay off.jsonl -- sh script");
    run.assert_exit(Exit::Untested).assert_prints("could not read");
}

#[test]
fn a_blocked_socket_prevents_a_pass_on_a_kernel_that_lacks_a_feature() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let _daemon = UnixListener::bind(fixture.path("daemon")).unwrap();
    fixture.write("script", format!("{}\n{command} off", connect("daemon")));

    for (machine, words) in [(Machine::WithoutLandlock, "--allow-socket"), (Machine::WithoutFilter, "watch")]
    {
        for verb in ["replay off.jsonl", "test off.jsonl --no-wait --cases 1"] {
            let run = machine.run(&fixture, &format!("fencelab {verb} -- sh script"));

            run.assert_exit(Exit::Untested).assert_prints(words);
        }
    }
}

#[test]
fn with_the_hosts_network_no_port_of_the_devices_name_leads_to_this_machine() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.edit("off.jsonl", r#""fixed-host":"127.0.0.1""#, r#""fixed-host":"bmc1.test""#);
    let local = TcpListener::bind("127.0.0.1:0").unwrap();
    local.set_nonblocking(true).unwrap();
    let port = local.local_addr().unwrap().port();
    let command = command.replace("127.0.0.1", "bmc1.test");
    fixture.write("script", format!("true >/dev/tcp/bmc1.test/{port}\n{command} off"));

    for machine in Machine::PROTECTED {
        let run = machine.run(&fixture, "fencelab replay off.jsonl --host-network -- bash script");

        run.assert_exit(Exit::Untested).assert_prints("Down/Off").assert_prints(&format!("port {port} of"));
        assert!(local.accept().is_err());
    }
}

#[test]
fn a_socket_can_be_allowed_and_a_failed_command_is_told_how() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let _vault = UnixListener::bind(fixture.path("vault")).unwrap();
    fixture.write("script", format!("{} && {command} off", connect("vault")));

    for machine in Machine::PROTECTED {
        let run = |line: &str| machine.run(&fixture, line);
        run("fencelab replay off.jsonl -- sh script")
            .assert_exit(Exit::Findings)
            .assert_prints("--allow-socket");
        run("fencelab replay off.jsonl --allow-socket vault -- sh script").assert_success();
        run("SSH_AUTH_SOCK=$PWD/vault fencelab replay off.jsonl -- sh script").assert_success();
    }
}

#[test]
fn a_script_that_ignores_a_blocked_attempt_cannot_pass() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let _daemon = UnixListener::bind(fixture.path("daemon")).unwrap();
    let _datagrams = UnixDatagram::bind(fixture.path("datagrams")).unwrap();
    let _pipe = named_pipe(&fixture, "pipe");
    let terminal = nix::pty::openpty(None, None).unwrap();
    let line = nix::unistd::ttyname(&terminal.slave).unwrap();
    let send =
        "python3 -c \"import socket as s; s.socket(s.AF_UNIX, s.SOCK_DGRAM).sendto(b'off', 'datagrams')\"";
    let verbs = ["replay off.jsonl", "test off.jsonl --no-wait --cases 1"];

    for (attempt, path) in [
        (connect("daemon"), fixture.path("daemon")),
        (send.to_owned(), fixture.path("datagrams")),
        (format!("test -S daemon && {}", connect("daemon")), fixture.path("daemon")),
        ("echo off >pipe".to_owned(), fixture.path("pipe")),
        // tar opens its archive with creat(2).
        ("tar cf pipe script".to_owned(), fixture.path("pipe")),
        (format!("echo off >{}", line.display()), line),
    ] {
        fixture.write("script", format!("{attempt}\n{command} off"));
        for (machine, verb) in Machine::PROTECTED.into_iter().flat_map(|it| verbs.map(|verb| (it, verb))) {
            let test = machine.run(&fixture, &format!("fencelab {verb} -- sh script"));

            let name = path.file_name().unwrap().display();
            test.assert_exit(Exit::Untested)
                .assert_prints(&format!("/{name};"))
                .assert_prints("--allow-socket");
        }
    }
}

#[test]
fn a_script_that_wakes_or_pings_another_host_cannot_pass() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let wake = "u = s.socket(type=s.SOCK_DGRAM); u.setsockopt(s.SOL_SOCKET, s.SO_BROADCAST, 1); u.sendto(b'up', ('255.255.255.255', 9))";
    let ping = "s.socket(type=s.SOCK_DGRAM, proto=1).sendto(bytes([8] + [0] * 7), ('192.0.2.77', 0))";

    for (machine, code, host) in [
        (Machine::Usual, wake, "255.255.255.255:9"),
        (Machine::WithoutNamespaces, wake, "255.255.255.255:9"),
        (Machine::Usual, ping, "192.0.2.77 (by ping)"),
    ] {
        fixture.write("script", format!("python3 -c \"import socket as s; {code}\"\n{command} off"));
        // In a network of its own, nothing could leave the machine even without the sandbox.
        let line = "unshare -rn sh -c 'ip link set lo up; fencelab replay off.jsonl -- sh script'";

        machine
            .run(&fixture, line)
            .assert_exit(Exit::Untested)
            .assert_prints(host)
            .assert_never_prints("--allow-host");
    }
}

#[test]
fn a_python_script_that_falls_back_to_a_blocked_socket_cannot_pass() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let _daemon = UnixListener::bind(fixture.path("daemon")).unwrap();
    let fallback = "socket.socket(socket.AF_UNIX).connect('daemon')";
    fixture.write("off.py", format!("import os, socket\nif os.system('{command} off'):\n    {fallback}\n"));

    for machine in Machine::PROTECTED {
        let test = "fencelab test off.jsonl --no-wait --cases 30";

        let blocked = machine.run(&fixture, &format!("{test} -- python3 off.py"));
        blocked.assert_exit(Exit::Untested).assert_prints("/daemon;").assert_prints("--allow-socket");
    }
}

#[test]
fn with_the_hosts_network_a_command_reaches_a_service_but_not_its_real_device() {
    let (fixture, command, sim) = with_ipmitool(&["off"]);
    let vault = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = vault.local_addr().unwrap().port();
    fixture.write("script", format!("true >/dev/tcp/127.0.0.1/{port} && {command} off"));

    for machine in Machine::PROTECTED {
        machine.run(&fixture, "fencelab replay off.jsonl -- bash script").assert_prints("--allow-host");
        machine.run(&fixture, "fencelab replay off.jsonl --host-network -- bash script").assert_success();
        assert!(sim.is_on());
    }
}

#[test]
fn a_tested_or_replayed_script_changes_no_file() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    fixture.write("data/disk", "precious");
    // A run that saw the lock of an earlier run would not switch.
    fixture.write("script", format!("mkdir lock || exit 1\nrm -r data\necho done >log\n{command} off"));

    for machine in Machine::PROTECTED {
        for verb in ["test off.jsonl --no-wait --cases 3", "replay off.jsonl"] {
            machine.run(&fixture, &format!("fencelab {verb} -- sh script")).assert_success();
        }
        assert!(fixture.read("data/disk") == "precious" && !fixture.path("lock").exists());
    }
}

#[test]
fn the_commands_own_sockets_pipes_and_terminals_work() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let own_socket = "import socket as s; a = s.socket(s.AF_UNIX); a.bind('own'); a.listen(); \
                      s.socket(s.AF_UNIX).connect('own')";
    let own_pipe = "mkfifo fifo; echo off >fifo & action=$(cat fifo)";
    // As sshpass does, it makes the terminal the controlling one by opening it.
    let own_terminal = "import os; m, s = os.openpty(); os.fork() and os._exit(os.wait()[1] != 0); os.setsid(); \
                        os.open(os.ttyname(s), os.O_RDWR); open('/dev/tty'); os.write(m, b'a\\n'); \
                        assert os.read(os.open(os.ttyname(s), os.O_RDONLY), 1) == b'a'";
    let python = format!("python3 -c \"{own_socket}\"\npython3 -c \"{own_terminal}\"");
    fixture.write("script", format!("{python}\n{own_pipe}\n{command} $action\n"));

    for machine in Machine::PROTECTED {
        machine.run(&fixture, "rm -f own fifo; fencelab replay off.jsonl -- sh -e script").assert_success();
    }
}

#[test]
fn a_shared_ssh_connection_is_used_neither_by_record_nor_by_replay() {
    Machine::PROTECTED.into_iter().for_each(record_and_replay_beside_a_shared_connection);
}

fn record_and_replay_beside_a_shared_connection(machine: Machine) {
    let fixture = Fixture::new();
    let switched = fixture.path_text("switched");
    let sshd = Sshd::start(&format!("ForceCommand echo $SSH_ORIGINAL_COMMAND >>{switched}; echo OK"));
    fixture.copy(sshd.identity(), "key");
    let ssh = format!(
        "/usr/bin/ssh -F none -i key -p {} -o UserKnownHostsFile=known -o StrictHostKeyChecking=accept-new \
         -o ControlMaster=auto -o ControlPath=$PWD/shared 127.0.0.1",
        sshd.address.port()
    );
    fixture.write("script", format!("{ssh} off 3\n"));
    let scene = format!(
        "chmod 600 key; {ssh} -fN >/dev/null 2>&1; trap '{ssh} -O exit' EXIT; cp known known-before\n\
         fencelab record --link ssh --device {} -o off.jsonl -- sh script && fencelab replay off.jsonl -- sh script",
        sshd.address
    );

    machine.run(&fixture, &scene).assert_success().assert_prints("AS RECORDED.");

    assert!(fixture.read("off.jsonl").contains("off 3"));
    assert_eq!(fixture.read("switched"), "off 3\n");
    assert_eq!(fixture.read("known"), fixture.read("known-before"));
}
