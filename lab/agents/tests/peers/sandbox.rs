//! Sandboxes: what an agent can reach in one, and that a confined agent starts nowhere else. These tests need user namespaces,
//! python3, curl and fence_xvm.

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::net::TcpListener;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use fencelab_devices::DeviceSpec;
use fencelab_exec::programs::find_program;
use fencelab_peers::{HANG_LIMIT, ProgramOutput, run};
use fencelab_suites::{Agent, AgentVariables, hardware};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use rustix::event::{PollFd, PollFlags, poll};
use rustix::process::{PidfdFlags, pidfd_open};
use serde_json::Value;

use crate::process::fencelab;

const FENCELAB: &str = env!("CARGO_BIN_EXE_fencelab");
const DEVICE: &str = include_str!("sandbox/cloud/device.toml");
const AGENT: &str = include_str!("sandbox/fence_curious");
/// The exit code of a run that could not test an agent.
const UNTESTED: i32 = 8;
const NOBODY: u32 = 65534;

/// A user with credentials, an agent and its Python in the home, and a server on the loopback interface.
struct UserMachine {
    folder: tempfile::TempDir,
    server: TcpListener,
    agent: PathBuf,
}

impl UserMachine {
    fn new(agent: &str) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let agent = folder.path().join("home/agents").join(agent);
        // A sandbox has ports of its own, so its device on 127.0.0.1 may get the same port as this server.
        let machine = Self { folder, server: TcpListener::bind("127.0.0.9:0").unwrap(), agent };
        machine.server.set_nonblocking(true).unwrap();
        let python = machine.at("home/venv/bin/python3");
        for (name, text) in [
            (machine.agent.clone(), AGENT.replacen("/usr/bin/python3", python.to_str().unwrap(), 1).as_str()),
            (machine.at("home/.aws/credentials"), "secret"),
            (machine.at("home/library/neighbour.py"), "WORD = 'library'"),
            (machine.at("home/venv/bin/activate"), ""),
            (machine.at("test/cloud/device.toml"), DEVICE),
            (machine.at("test/open/device.toml"), DEVICE.split("[sandbox]").next().unwrap()),
            (machine.at("log"), ""),
        ] {
            fs::create_dir_all(name.parent().unwrap()).unwrap();
            fs::write(&name, text).unwrap();
            fs::set_permissions(name, fs::Permissions::from_mode(0o777)).unwrap();
        }
        symlink("/usr/bin/python3", python).unwrap();
        machine
    }

    fn at(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Adds what every verb needs to run the agent.
    fn run(&self, command: &mut Command) -> ProgramOutput {
        command
            .current_dir(self.folder.path())
            .env("HOME", self.at("home"))
            .env("AWS_SECRET_ACCESS_KEY", "secret")
            // The agent has to write its log, although its device sets variables.
            .env("FENCELAB_TRUST_CALLS", "1");
        command.arg(&self.agent);
        for (name, path) in [("PYTHONPATH", "home/library"), ("OUTER_HOME", "home"), ("LOG", "log")] {
            command.arg(format!("--env={name}={}", self.at(path).display()));
        }
        run(command.arg(format!("--env=OUTER_PORT={}", self.server.local_addr().unwrap().port())))
    }

    /// Has the program check `status` by the conformance suite.
    fn test(&self, mut program: Command, device: &str) -> ProgramOutput {
        self.run(program.args(["test", device, "--action", "status", "--suite", "conformance"]))
    }

    fn log(&self) -> String {
        fs::read_to_string(self.at("log")).unwrap()
    }

    fn assert_nothing_was_reached(&self, output: &ProgramOutput) {
        let log = self.log();
        assert_eq!(output.code, Some(0), "{}", output.text());
        assert!(log.contains("metadata library\n") && log.contains("status library"), "{log}");
        assert!(["server", "credentials", "variable"].iter().all(|word| !log.contains(word)), "{log}");
        assert!(self.server.accept().is_err(), "the server has seen a connection");
    }
}

#[test]
fn an_agent_that_ignores_its_endpoint_reaches_nothing() {
    let machine = UserMachine::new("fence_curious");
    machine.assert_nothing_was_reached(&machine.test(fencelab(), "./test/cloud"));
    assert!(machine.log().contains("status library warm\n"), "{}", machine.log());
}

#[test]
fn the_same_agent_reaches_the_server_and_the_credentials_without_a_sandbox() {
    let machine = UserMachine::new("fence_curious");
    let words = ["test", "./test/open", "--action", "status", "--suite", "conformance", "--host-network"];
    let output = machine.run(fencelab().args(words));
    assert_eq!(output.code, Some(0), "{}", output.text());
    assert!(machine.log().contains("status library server credentials"), "{}", machine.log());
    assert!(machine.server.accept().is_ok());
}

#[test]
fn a_confined_agent_gets_a_sandbox_on_any_device() {
    let machine = UserMachine::new("fence_aws");
    machine.assert_nothing_was_reached(&machine.test(fencelab(), "./test/open"));
    for property in ["no-leak", "no-leftovers", "heals"] {
        let words = ["test", "./test/open", "--action=status", "--fault=delay(1ms)", "--property", property];
        machine.assert_nothing_was_reached(&machine.run(fencelab().args(words)));
    }
    let output = machine.run(fencelab().args(["bench", "agent", "--device=./test/open", "--action=on"]));
    assert!(machine.log().contains("on library\n") && machine.server.accept().is_err(), "{}", output.text());
}

#[test]
fn a_user_who_is_not_root_gets_a_sandbox() {
    let machine = UserMachine::new("fence_curious");
    let mut program = fencelab();
    if nix::unistd::geteuid().is_root() {
        // The folder of the build may be closed to other users.
        fs::copy(FENCELAB, machine.at("fencelab")).unwrap();
        fs::set_permissions(machine.folder.path(), fs::Permissions::from_mode(0o777)).unwrap();
        program = Command::new(machine.at("fencelab"));
        program.uid(NOBODY).gid(NOBODY).env_clear().env("PATH", "/usr/bin:/bin");
    }
    machine.assert_nothing_was_reached(&machine.test(program, "./test/cloud"));
}

/// Returns the program in a user namespace without ids, in which no further one can be made.
fn without_namespaces() -> Command {
    let mut command = Command::new("unshare");
    command.args(["--user", FENCELAB]);
    command
}

#[test]
fn without_namespaces_an_agent_is_not_tested() {
    for (agent, device) in [("fence_curious", "./test/cloud"), ("fence_aws", "./test/open")] {
        let machine = UserMachine::new(agent);
        let output = machine.test(without_namespaces(), device);
        let text = output.text().split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            text.contains("not tested: the agent needs a sandbox")
                && text.contains("To allow user namespaces"),
            "{text}"
        );
        assert_eq!(output.code, Some(UNTESTED), "{text}");
        assert_eq!(machine.log(), "", "the agent was started");
    }
}

#[test]
fn a_confined_agent_is_refused_where_it_can_have_no_sandbox() {
    let machine = UserMachine::new("fence_aws");
    let device = DeviceSpec::load(&machine.at("test/open")).unwrap();
    let for_lab =
        hardware::load_agent(Agent::External(machine.agent.clone()), &AgentVariables::default(), &device);
    assert!(for_lab.unwrap_err().contains("test it without --lab"));
    let script = format!("echo action=status | {}", machine.agent.display());
    let output = run(fencelab()
        .args(["replay", "none.jsonl", "--", "sh", "-c", &script])
        .current_dir(&machine.folder));
    assert!(output.code == Some(4) && output.stderr.contains("only in a sandbox"), "{}", output.text());
}

/// Returns the command that runs a script in the sandbox of a device.
fn inside(device: impl AsRef<Path>, script: &str) -> Command {
    let mut command = fencelab();
    command.arg("emulate").arg(device.as_ref()).args(["--", "sh", "-ec", script]);
    command
}

#[test]
fn the_proxy_answers_for_the_hosts_of_the_device_only() {
    let machine = UserMachine::new("fence_curious");
    let script = format!(
        "curl -sS https://api.cloud.test/machines/1; echo
         curl -sS -X POST http://metadata.test/machines/1/off; echo
         curl -sS -o /dev/null -o /dev/null -w '%{{http_code}} ' http://metadata.test/machines/1 http://other.test/machines/1
         curl -s -w '%{{http_connect}} ' https://other.test/machines/1 || true
         curl -s -o /dev/null -w '%{{http_code}} ' http://{}/
         cat settings/user /var/run/node/name",
        machine.server.local_addr().unwrap()
    );
    let output = run(&mut inside(machine.at("test/cloud"), &script));
    let words: Vec<&str> = output.stdout.split_whitespace().collect();
    assert_eq!(words, ["on", "done", "200", "403", "403", "403", "labnode1"], "{}", output.stderr);
    assert!(output.stderr.contains("true state: 1=off 2=on"), "{}", output.stderr);
    assert!(machine.server.accept().is_err(), "the proxy has forwarded a request");
}

#[test]
fn a_fixed_port_is_reached_by_the_name_of_its_host() {
    let machine = UserMachine::new("fence_curious");
    let text = DEVICE.replace("plain = true", "") + "fixed-port = true\n";
    fs::write(machine.at("test/cloud/device.toml"), text).unwrap();
    let output =
        run(&mut inside(machine.at("test/cloud"), "curl -sS --noproxy '*' https://metadata.test/machines/1"));
    assert_eq!(output.stdout, "on", "{}", output.stderr);
}

#[test]
fn a_block_device_cannot_be_opened() {
    let machine = UserMachine::new("fence_curious");
    fs::write(machine.at("test/cloud/device.toml"), format!("{DEVICE}block-devices = ['/dev/mapper/a']\n"))
        .unwrap();
    let output = run(&mut inside(
        machine.at("test/cloud"),
        "for it in /dev/* /dev/*/*; do test ! -b $it || echo $it; done; : </dev/mapper/a",
    ));
    let has_disks = run(Command::new("stat")
        .arg("-c%F")
        .args(fs::read_dir("/dev").unwrap().map(|it| it.unwrap().path())))
    .stdout
    .contains("block");
    let expected =
        if has_disks { ("/dev/mapper/a\n", "Permission denied") } else { ("", "there is no block device") };
    assert!(output.stdout == expected.0 && output.stderr.contains(expected.1), "{}", output.text());
}

#[test]
fn no_process_outlives_the_program() {
    for signal in [Signal::SIGINT, Signal::SIGKILL] {
        let mut command = inside("aws/ec2", "setsid sleep 9000 & echo {pid} $$ $!; wait");
        let mut program = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut line = String::new();
        BufReader::new(program.stdout.take().unwrap()).read_line(&mut line).unwrap();
        let open = |id: &str| {
            pidfd_open(rustix::process::Pid::from_raw(id.parse().unwrap()).unwrap(), PidfdFlags::empty())
        };
        let processes: Vec<_> = line.split_whitespace().map(|id| open(id).unwrap()).collect();
        kill(Pid::from_raw(program.id().cast_signed()), signal).unwrap();
        program.wait().unwrap();
        for process in &processes {
            let ended =
                poll(&mut [PollFd::new(process, PollFlags::IN)], Some(&HANG_LIMIT.try_into().unwrap()));
            assert_eq!(ended, Ok(1), "{signal}: one of {line} still runs");
        }
        let mut errors = String::new();
        program.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
        assert_eq!(processes.len(), 3, "{errors}");
    }
}

#[test]
fn agents_with_multicast_or_a_fixed_port_conform() {
    // Only newer versions of ClusterLabs' agents have the second one.
    let newer = find_program("fence_eaton_ssh").map(|_| ("fence_eaton_ssh", "eaton/epdu-cli"));
    for (agent, device) in [("fence_xvm", "libvirt/fence-virtd-multicast")].into_iter().chain(newer) {
        let output = run(fencelab().args(["test", device, agent, "--suite=conformance", "--action=off"]));
        assert_eq!(output.code, Some(0), "{}", output.text());
    }
}

#[test]
fn a_missing_library_is_named_and_gives_no_finding() {
    let machine = UserMachine::new("fence_curious");
    // With -S, the interpreter finds no installed packages.
    let text = AGENT.replacen("python3", "python3 -S", 1) + "import boto3\n";
    fs::write(&machine.agent, text).unwrap();
    fs::copy(&machine.agent, machine.at("home/agents/fence_unlisted")).unwrap();
    let reason = "/usr/bin/python3 lacks boto3 (apt install python3-boto3, or pip install boto3)";
    let output = machine.test(fencelab(), "./test/cloud");
    let text = output.text().split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(output.code == Some(UNTESTED) && text.contains(reason), "{text}");

    let list = |mut program: Command, name: &str| {
        program.args(["list", "agents", name, "--json", "--corpus"]).arg(machine.folder.path());
        let output =
            run(program.env("PATH", format!("{}:/usr/bin:/bin", machine.at("home/agents").display())));
        serde_json::from_str::<Value>(&output.stdout).expect(&output.stderr)["agents"][0].take()
    };
    let row = list(fencelab(), "fence_curious");
    assert!(
        row["testable"] == false && row["reason"] == reason && row["missing"][0]["name"] == "boto3",
        "{row}"
    );
    assert_eq!(list(fencelab(), "fence_unlisted")["reason"], "no device lists this agent");
    assert_eq!(list(fencelab(), "fence_xvm")["testable"], true);
    let row = list(without_namespaces(), "fence_xvm");
    assert!(row["reason"].as_str().is_some_and(|why| why.contains("user namespaces")), "{row}");
}

#[test]
fn outside_a_sandbox_a_missing_library_counts_only_if_the_agent_fails() {
    let machine = UserMachine::new("fence_curious");
    for (without_it, code) in
        [("pass", 0), ("if 'metadata' not in ' '.join(sys.argv): sys.exit(1)", UNTESTED)]
    {
        let import =
            format!("python3 -S\nimport sys\ntry:\n import pywsman\nexcept ImportError:\n {without_it}\n");
        fs::write(&machine.agent, AGENT.replacen("python3\n", &import, 1)).unwrap();
        let output = machine.test(fencelab(), "./test/open");
        let is_named = output.text().contains("pywsman");
        assert_eq!((output.code, is_named), (Some(code), code != 0), "{}", output.text());
    }
}

#[test]
fn the_options_of_a_command_have_the_account() {
    let output =
        run(fencelab().args(["emulate", "azure/resource-manager", "--", "cut", "-d=", "-f1", "options"]));
    assert!(
        output.text().contains("password\n") && output.text().contains("username\n"),
        "{}",
        output.text()
    );
}

#[test]
fn nothing_holds_after_a_call_that_is_not_emulated() {
    let folder = crate::fixture::Fixture::new();
    let agent = concat!(env!("CARGO_MANIFEST_DIR"), "/../suites/agents/tests/sound/fence_sound_scsi");
    // On a real disk, this CLEAR lets the victim write again.
    let script =
        format!("#!/bin/sh\n{agent} \"$@\" || exit\nsg_persist -v -o -C -K f9660000 /dev/sda >&2\nexit 0\n");
    folder.write_program("fence_clears", &script);
    folder.expect(
        "test scsi/disks --agent ./fence_clears --suite properties --action off --power on --fault=",
        UNTESTED,
        "-v -o -C -K f9660000 /dev/sda` is not emulated",
    );
}

#[test]
fn a_finding_names_the_request_that_the_description_lacks() {
    let machine = UserMachine::new("fence_curious");
    fs::write(machine.at("test/cloud/device.toml"), DEVICE.replace("'GET /", "'GET /other/")).unwrap();
    let output = machine.test(fencelab(), "./test/cloud");
    assert_eq!(output.code, Some(1), "{}", output.text());
    assert!(
        Vec::from_iter(output.text().split_whitespace())
            .join(" ")
            .contains("the description of the device lacks the request `GET /"),
        "{}",
        output.text()
    );
}

#[test]
fn an_agent_that_ignores_the_given_port_gets_the_usual_one() {
    let machine = UserMachine::new("fence_fixed");
    let script =
        "#!/usr/bin/python3\nimport sys\noptions = {}\noptions[\"--ipport\"] = 22\nprint(sys.argv[1])\n";
    fs::write(&machine.agent, script).unwrap();

    let output = run(fencelab().args(["emulate", "eaton/epdu-cli", "--"]).arg(&machine.agent).arg("{port}"));

    // The first endpoint of this device is telnet.
    assert_eq!((output.code, output.stdout.as_str()), (Some(0), "23\n"), "{}", output.stderr);
}
