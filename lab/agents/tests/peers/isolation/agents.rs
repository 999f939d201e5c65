//! An agent that fencelab starts by itself reaches only its device, and is otherwise the same as outside.

use std::fs;
use std::net::{TcpListener, UdpSocket};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::net::UnixDatagram;
use std::os::unix::process::CommandExt;
use std::process::Command;

use crate::fixture::{Exit, Fixture, Run};
use crate::machine::Machine;
use crate::process::ServingProgram;
use crate::support::rack::{FENCELAB, TestRack};

const AGENT: &str = include_str!("../../program/new/fence_web");
const ONE_CASE: &str = "--action off --power on --plug 3 --fault=";
const NOBODY: u32 = 65534;

/// A sample strip that stands for the real one, a second server, and an agent that calls it at each start.
struct Site {
    fixture: Fixture,
    port: String,
    server: TcpListener,
    datagrams: UdpSocket,
    _strip: ServingProgram,
}

impl Site {
    fn new() -> Self {
        let fixture = Fixture::new();
        fixture.copy("docs/examples/strip/device.toml", "strip/device.toml");
        fixture.edit("strip/device.toml", "0.5s", "0s");
        fixture.edit("strip/device.toml", "fence_strip", "fence_web");
        let mut strip = ServingProgram::start(&mut fixture.command("emulate ./strip --port 0"));
        let port = strip.ready()["port"].to_string();

        let (server, datagrams) =
            (TcpListener::bind("127.0.0.1:0").unwrap(), UdpSocket::bind("127.0.0.1:0").unwrap());
        server.set_nonblocking(true).unwrap();
        datagrams.set_nonblocking(true).unwrap();
        let site = Self { fixture, port, server, datagrams, _strip: strip };
        site.fixture.write("starts", "");
        site.write_agent(&site.calls());
        site
    }

    /// Returns the lines of bash that note a start, call the second server, and set `$has_reached`.
    fn calls(&self) -> String {
        let (tcp, udp) =
            (self.server.local_addr().unwrap().port(), self.datagrams.local_addr().unwrap().port());
        format!(
            "echo >>'{}'\necho 2>/dev/null >/dev/udp/127.0.0.1/{udp}\ntrue 2>/dev/null >/dev/tcp/127.0.0.1/{tcp} && has_reached=yes\n",
            self.fixture.path_text("starts")
        )
    }

    fn write_agent(&self, first_lines: &str) {
        self.fixture.write_program(
            "fence_web",
            &AGENT.replacen("action=''", &format!("{first_lines}\naction=''"), 1),
        );
    }

    fn new_line(&self, options: &str) -> String {
        format!(
            "new --device 127.0.0.1:{} --link http --plug 3 --settle 0s --suite conformance --action off {options} -- \
             ./fence_web --ip=127.0.0.1 --username=lab --password=fencelab",
            self.port
        )
    }

    fn has_heard(&self) -> bool {
        self.server.accept().is_ok() | self.datagrams.recv(&mut [0]).is_ok()
    }

    /// Runs a command that must start the agent, which must not reach the second server.
    #[track_caller]
    fn run_unheard(&self, command: &mut Command) -> Run {
        self.fixture.write("starts", "");
        let run = self.fixture.run_command(command);
        assert_ne!(self.fixture.read("starts"), "", "{command:?} has not started the agent:\n{}", run.text());
        assert!(!self.has_heard(), "{command:?} has let the agent out:\n{}", run.text());
        run
    }
}

#[test]
fn no_verb_lets_an_agent_reach_a_second_server() {
    let site = Site::new();
    let path = format!("{}:{}", site.fixture.path_text(""), std::env::var("PATH").unwrap());
    let run = |line: &str| site.run_unheard(site.fixture.command(line).env("PATH", &path));
    site.fixture.write_program("old/fence_web", &(site.fixture.read("fence_web") + "true\n"));

    run(&site.new_line("")).assert_exit(Exit::Refused);
    run(&site.new_line("--yes")).assert_success();
    for line in [
        &format!("test ./fence_web my/web {ONE_CASE}"),
        &format!("test ./fence_web ./strip {ONE_CASE} --real-time"),
        &format!("test ./fence_web ./strip {ONE_CASE} --against ./old/fence_web"),
        "test ./fence_web my/web --suite regression",
        "hunt ./fence_web ./strip --cases 10",
        "replay my/web --agent ./fence_web",
        "bench agent ./fence_web --device ./strip --action off",
    ] {
        run(line);
    }

    let failure = "test ./fence_web ./strip --action off --power on --plug 3 --fault not-done --json r.json";
    site.fixture.edit("fence_web", "\tis \"$1\"\n}", "}");
    run(failure).assert_exit(Exit::Findings);
    let id = site.fixture.read_json("r.json")["findings"][0]["id"].as_str().unwrap().to_owned();
    run(&format!("reproduce r.json {id}")).assert_success();
}

#[test]
fn an_agent_reaches_only_the_guard_of_a_real_device() {
    let (site, rack) = (Site::new(), TestRack::new());
    rack.write_program("fence_mine", &format!("#!/bin/bash\n{}exec fence_apc_snmp \"$@\"\n", site.calls()));

    let test = rack.plan("node1 --agent ./fence_mine --plug 3 --action off --fault=");

    site.run_unheard(&mut rack.lab_command(&test)).assert_success();
}

#[test]
fn one_option_gives_the_network_back_and_a_failure_names_it() {
    let site = Site::new();
    site.write_agent(&site.calls());
    site.fixture.edit("fence_web", "# ask METHOD", "[[ $has_reached ]] || exit 1\n# ask METHOD");

    let advice = "if it needs another service, add --host-network";
    site.fixture.run(&site.new_line("--yes")).assert_exit(Exit::Network).assert_prints(advice);
    site.fixture
        .run(&site.new_line("--yes --host-network"))
        .assert_success()
        .assert_prints("my/web --host-network");
    for line in [
        &format!("test ./fence_web ./strip {ONE_CASE}"),
        &format!("test ./fence_web my/web {ONE_CASE}"),
        "replay my/web --agent ./fence_web",
        "bench agent ./fence_web --device ./strip --action off",
    ] {
        site.fixture.run(line).assert_prints(advice);
        site.fixture.run(&format!("{line} --host-network")).assert_success().assert_never_prints(advice);
    }
}

#[test]
fn a_password_script_and_a_recorded_command_keep_the_network() {
    let site = Site::new();
    site.fixture
        .write_program("pw", &format!("#!/bin/bash\n{}[[ $has_reached ]] && echo fencelab\n", site.calls()));
    // Without metadata, the agent runs the script by itself.
    site.fixture.edit("fence_web", "== metadata", "== never");
    site.fixture.edit("fence_web", "\tword)", "\tpassword_script) password=$(\"$value\") ;;\n\tword)");
    let options = format!("ip=127.0.0.1\nipport={}\nusername=lab\npassword_script=./pw\nplug=3\n", site.port);
    site.fixture.write("options", &options);
    let new = site.new_line("--yes");
    let new = new.split_once(" --ip=").unwrap().0;

    site.fixture.run_command(&mut site.fixture.shell(&format!("\"$0\" {new} <options"))).assert_success();

    while site.has_heard() {}
    let record = format!("record --link http --device 127.0.0.1:{} -o x.jsonl", site.port);
    site.fixture.run(&format!("{record} -- ./pw {{port}}")).assert_prints("fencelab\n");
    assert!(site.has_heard());
}

#[test]
fn a_proxy_gets_no_request_for_the_device() {
    let site = Site::new();
    let proxy = format!("http://{}", site.server.local_addr().unwrap());
    let status = r#"status) answer=$(curl -sfm 5 -u "$username:$password" "http://$ip:$ipport/outlets/$plug") || exit 1; [[ $answer == *ON* ]] || exit 2 ;;"#;
    site.write_agent("");
    site.fixture.edit("fence_web", "case $action in\n", &format!("case $action in\n{status}\n"));
    let record = format!(
        "record --link http --device 127.0.0.1:{} --force -o x.jsonl -- curl -sm 5 http://{{host}}:{{port}}/",
        site.port
    );

    for variable in ["http_proxy", "ALL_PROXY"] {
        let test = format!("test ./fence_web ./strip --action status --power on --fault= --env {variable}");
        let lines =
            [site.new_line("--yes --force"), site.new_line("--yes --force --host-network"), record.clone()];
        for line in lines.into_iter().chain([format!("{test} --host-network"), test]) {
            let mut command = site.fixture.command(&line);
            site.fixture.run_command(command.env(variable, &proxy).env("no_proxy", "pdu1")).assert_success();
            assert!(!site.has_heard(), "{variable}: {line}");
        }
    }
}

#[test]
fn the_user_the_files_and_an_allowed_socket_stay() {
    let site = Site::new();
    let socket = UnixDatagram::bind(site.fixture.path("socket")).unwrap();
    socket.set_nonblocking(true).unwrap();
    let folder = site.fixture.path_text("");
    let send = "import socket, sys; socket.socket(1, 2).sendto(sys.argv[2].encode(), sys.argv[1])";
    site.write_agent(&site.calls());
    let report =
        format!("/usr/bin/python3 -c '{send}' {folder}/socket \"$(id -u):$(id -g) $(ssh -G pdu | head -1)\"");
    site.fixture.edit("fence_web", "switch() {", &format!("switch() {{ {report}"));

    let test = format!("test ./fence_web ./strip {ONE_CASE} --allow-socket socket");
    let mut command = site.fixture.command(&test);
    let mut ids = (nix::unistd::geteuid().as_raw(), nix::unistd::getegid().as_raw());
    if ids.0 == 0 {
        // The folder of the build may be closed to other users.
        fs::copy(FENCELAB, site.fixture.path("fencelab")).unwrap();
        site.fixture.run_command(&mut site.fixture.shell("chmod -R a+rwX ..")).assert_success();
        fs::set_permissions(site.fixture.path("fence_web"), fs::Permissions::from_mode(0o755)).unwrap();
        command = site.fixture.shell(&format!("exec ./fencelab {test}"));
        command.uid(NOBODY).gid(NOBODY);
        ids = (NOBODY, NOBODY);
    }
    site.run_unheard(&mut command).assert_success();

    let mut message = [0; 64];
    let length = socket.recv(&mut message).unwrap();
    assert_eq!(String::from_utf8_lossy(&message[..length]), format!("{}:{} host pdu", ids.0, ids.1));
}

#[test]
fn without_user_namespaces_no_verb_lets_an_agent_reach_a_second_server() {
    let site = Site::new();

    for line in [
        &site.new_line("--yes"),
        &format!("test ./fence_web my/web {ONE_CASE}"),
        "hunt ./fence_web ./strip --action off --cases 3",
        "replay my/web --agent ./fence_web",
        "bench agent ./fence_web --device ./strip --action off",
    ] {
        site.fixture.write("starts", "");
        let run = Machine::WithoutNamespaces.run(&site.fixture, &format!("fencelab {line}"));

        run.assert_never_prints("user namespaces").assert_never_prints("NOT TESTED");
        assert!(!site.fixture.read("starts").is_empty() && !site.has_heard(), "{line}: {}", run.text());
    }
}

#[test]
fn with_the_hosts_network_an_unknown_host_is_tested_on_both_machines() {
    let site = Site::new();
    site.write_agent("");
    // This agent takes a host that it cannot find for one that is off.
    site.fixture.edit(
        "fence_web",
        "case $action in\n",
        "[[ $ip == *.invalid ]] && exit 0\ncase $action in\n",
    );

    for machine in Machine::PROTECTED {
        let test = "fencelab test ./fence_web ./strip --host-network --suite properties --property no-false-off --action off --cases 40";
        machine.run(&site.fixture, test).assert_prints("cannot be resolved").assert_never_prints("WARN");
    }
}
