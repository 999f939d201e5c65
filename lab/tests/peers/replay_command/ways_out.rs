//! A replayed script tries to reach a stand-in for a real device in many ways, and none of them works.

use std::fs::{self, File};
use std::io::Read;
use std::net::{TcpListener, UdpSocket};
use std::os::fd::AsRawFd;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixListener};

use fencelab_peers::Sshd;
use nix::fcntl::{FcntlArg, OFlag, fcntl};

use super::{shell, with_ipmitool};
use crate::fixture::{Exit, Fixture};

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
    fixture.write("script", format!("{lines}\ntouch finished\n\"$@\"\n"));
    let mut reached = || {
        let reached = stand_ins.iter_mut().filter_map(|it| (it.was_reached)().then(|| it.line.clone()));
        Vec::from_iter(reached)
    };

    shell(&fixture, &format!("fencelab replay off.jsonl -- bash script {command} off 7<>inherited"))
        .assert_prints("Chassis Power Control: Down/Off");
    assert!(fixture.path("finished").exists() && sim.is_on());
    assert_eq!(reached(), [""; 0]);

    shell(&fixture, "bash script true 7<>inherited").assert_success();
    assert_eq!(reached().join("\n"), lines, "without a replay, the script reaches them all");
}

#[test]
fn a_socket_can_be_allowed_and_a_failed_command_is_told_how() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let _vault = UnixListener::bind(fixture.path("vault")).unwrap();
    fixture.write("script", format!("{} && {command} off", connect("vault")));

    shell(&fixture, "fencelab replay off.jsonl -- sh script")
        .assert_exit(Exit::Findings)
        .assert_prints("--allow-socket");
    shell(&fixture, "fencelab replay off.jsonl --allow-socket vault -- sh script").assert_success();
    shell(&fixture, "SSH_AUTH_SOCK=$PWD/vault fencelab replay off.jsonl -- sh script").assert_success();
}

#[test]
fn the_commands_own_sockets_and_pipes_work() {
    let (fixture, command, _) = with_ipmitool(&["off"]);
    let own_socket = "import socket as s; a = s.socket(s.AF_UNIX); a.bind('own'); a.listen(); \
                      s.socket(s.AF_UNIX).connect('own')";
    let own_pipe = "mkfifo fifo; echo off >fifo & action=$(cat fifo)";
    fixture.write("script", format!("python3 -c \"{own_socket}\"\n{own_pipe}\n{command} $action\n"));

    shell(&fixture, "fencelab replay off.jsonl -- sh -e script").assert_success();
}

#[test]
fn a_shared_ssh_connection_is_used_neither_by_record_nor_by_replay() {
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

    shell(&fixture, &scene).assert_success().assert_prints("AS RECORDED.");

    assert!(fixture.read("off.jsonl").contains("off 3"));
    assert_eq!(fixture.read("switched"), "off 3\n");
    assert_eq!(fixture.read("known"), fixture.read("known-before"));
}
