//! Every command in `docs/findings` shows its finding in ClusterLabs' agents, and so does the reproducer of each finding.

mod cloud;
mod documented;
mod pages;

use std::path::Path;
use std::process::{Command, Output};
use std::sync::Mutex;

use crate::process::{all_output, fencelab, run};

/// Runs a command of the documentation in a folder.
fn run_line(line: &str, folder: &Path) -> Output {
    let script = line.replacen("fencelab", "\"$0\"", 1);
    let mut shell = Command::new("sh");
    shell.args(["-c", &script, env!("CARGO_BIN_EXE_fencelab")]);
    run(shell.env("XDG_STATE_HOME", folder).current_dir(folder))
}

/// Runs a command that must fail for its findings, and returns their ids.
fn find(line: &str, folder: &Path) -> Result<Vec<String>, String> {
    let output = run_line(line, folder);
    if output.status.code() != Some(1) || !all_output(&output).contains("agent should") {
        return Err(all_output(&output));
    }
    let files = std::fs::read_dir(folder.join("fencelab-findings")).map_err(|error| error.to_string())?;
    let names = files.map(|file| file.unwrap().file_name().into_string().unwrap());
    Ok(names.filter(|name| name.ends_with(".md")).map(|name| name[..8].to_owned()).collect())
}

/// Writes the reproducer of a finding that is saved in `folder`, as `bug.py`.
fn write_reproducer(folder: &Path, id: &str, options: &[&str]) -> Result<(), String> {
    write_reproducer_from("fencelab-findings", folder, id, options)
}

fn write_reproducer_from(source: &str, folder: &Path, id: &str, options: &[&str]) -> Result<(), String> {
    let arguments = ["reproduce", source, id, "-o", "bug.py", "--force"];
    let output = run(fencelab().args(arguments).args(options).current_dir(folder));
    if output.status.success() && output.stderr.is_empty() { Ok(()) } else { Err(all_output(&output)) }
}

/// Runs `bug.py` without any package of Python, and checks its exit code and the beginning of its last line.
fn expect_verdict(folder: &Path, agent: &[&str], code: i32, verdict: &str) -> Result<(), String> {
    let output = run(Command::new("python3").args(["-I", "-S", "bug.py"]).args(agent).current_dir(folder));
    let text = all_output(&output);
    let is_expected =
        output.status.code() == Some(code) && text.lines().last().is_some_and(|it| it.starts_with(verdict));
    if is_expected { Ok(()) } else { Err(format!("expected {verdict:?}, but got:\n{text}")) }
}

/// Checks all items side by side, each in a folder of its own, and reports all that fail.
fn check_all<T: Send + std::fmt::Debug>(
    items: Vec<T>,
    jobs: usize,
    check: impl Fn(&T, &Path) -> Result<(), String> + Sync,
) {
    let open = Mutex::new(items);
    let wrong = Mutex::new(Vec::new());
    let next = || open.lock().unwrap().pop();
    std::thread::scope(|scope| {
        for _ in 0..jobs {
            scope.spawn(|| {
                while let Some(item) = next() {
                    let folder = tempfile::tempdir().unwrap();
                    if let Err(error) = check(&item, folder.path()) {
                        wrong.lock().unwrap().push(format!("{item:?}\n{error}"));
                    }
                }
            });
        }
    });
    let wrong = wrong.into_inner().unwrap();
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// `cargo xtask campaign agents` puts the newest agents on the path, and sets this variable.
fn is_newest() -> bool {
    std::env::var_os("FENCELAB_NEWEST_AGENTS").is_some()
}

/// A finding, and Python that fixes its agent when it runs before the agent's `main`.
#[derive(Debug)]
struct Fix {
    agent: &'static str,
    /// The arguments of `fencelab test`.
    case: &'static str,
    code: &'static str,
    /// How the fixed agent ends.
    exit: i32,
}

const FIXES: [Fix; 6] = [
    // SNMP. The fixed agent asks for plugs of which the finding's dialogue has nothing.
    Fix {
        agent: "fence_apc_snmp",
        case: "apc/masterswitch --property no-false-off --action off --power on --plug 1,5,8 --fault ''",
        code: "def afresh(old):\n def new(*given):\n  globals()['port_id'] = None\n  return old(*given)\n return new\n\
               get_power_status, set_power_status = afresh(get_power_status), afresh(set_power_status)",
        exit: 0,
    },
    // ipmitool. It asks more often, and the trouble has passed by then.
    Fix {
        agent: "fence_ipmilan",
        case: "generic/shared-nic --property every-action --action status --power on --fault 'error(node-busy)@exchange=11'",
        code: "old = get_power_status\nget_power_status = lambda *given: old(*given) or old(*given)",
        exit: 0,
    },
    // Telnet. It gets past the login.
    Fix {
        agent: "fence_apc",
        case: "apc/rpdu-cli --property no-crash --action status --power on --shape variant=latin-1-banner --fault ''",
        code: "import fencing\nold = fencing.fspawn.__init__\n\
               fencing.fspawn.__init__ = lambda *given: old(*given, codec_errors='replace')",
        exit: 0,
    },
    // SSH. It fails honestly.
    Fix {
        agent: "fence_virsh",
        case: "libvirt/virsh --property honest-monitor --action monitor --power on --login no-rights --fault ''",
        code: "old = get_outlets_status\nget_outlets_status = lambda *given: old(*given) or sys.exit(1)",
        exit: 1,
    },
    // HTTPS. It sends an order, and waits for it.
    Fix {
        agent: "fence_vmware_rest",
        case: "vmware/vcenter-rest --property no-false-off --action off --power on --plug node3 --fault state-unknown",
        code: "state['SUSPENDED'] = 'on'",
        exit: 0,
    },
    // A hang. It gives up earlier.
    Fix {
        agent: "fence_redfish",
        case: "generic/redfish --property bounded --action status --power on --fault drop@status \
               --option login_timeout=1 --option shell_timeout=1 --option power_timeout=1",
        code: "import functools\nrequests.get = functools.partial(requests.get, timeout=3)",
        exit: 1,
    },
];

/// Fixes for findings of `docs/findings/newest`.
const NEWEST_FIXES: [Fix; 8] = [
    // Two hosts behind the proxy, and an operation that is polled.
    Fix {
        agent: "fence_azure_arm",
        case: "azure/resource-manager --property no-false-off --action off --power on --fault 'state(hibernated)@status,nth=1'",
        code: "def get_power_status(clients, options):\n \
               view = azure_fence.get_vm_resource(clients[0], options['--resourceGroup'], options['--plug']).instance_view\n \
               return 'off' if [it.code for it in view.statuses][-1] == 'PowerState/stopped' else 'on'",
        exit: 0,
    },
    // A key file, and a signed login. It starts the instance in place of a reset.
    Fix {
        agent: "fence_gce",
        case: "google/compute-engine --property every-action --action reboot --power off --option retrysleep=1 --fault ''",
        code: "power_cycle = lambda conn, options: set_power_status(conn, {**options, '--action': 'on'}) or True",
        exit: 0,
    },
    // A nonce, a time and a signature in each request.
    Fix {
        agent: "fence_aliyun",
        case: "aliyun/ecs --action off --power off --plug i-bp67acfmxazb4p00003,i-bp67acfmxazb4p00002 --fault ''",
        code: "old = set_power_status\nset_power_status = lambda *given: get_power_status(*given) == 'off' or old(*given)",
        exit: 0,
    },
    // The address is in a file.
    Fix {
        agent: "fence_kubevirt",
        case: "kubevirt/api --property no-leftovers --action reboot --power on --fault ''",
        code: "import tempfile\nown = tempfile.TemporaryDirectory()\ntempfile.tempdir = own.name",
        exit: 0,
    },
    // The address is in an option.
    Fix {
        agent: "fence_openstack",
        case: "openstack/nova --property no-crash --action off --power on --fault 'error(http-409)@soft-off'",
        code: "old = fail_usage\nfail_usage = lambda error: old(str(error))",
        exit: 1,
    },
    // The service repeats a time that the agent has sent.
    Fix {
        agent: "fence_aws_vpc_net",
        case: "aws/vpc --property no-false-off --shape variant=backup-tags --action off --power on --option power_timeout=2 \
               --fault 'not-done@off'",
        code: "is_instance_fenced = check_sg_modifications",
        exit: 1,
    },
    // The password is in a variable.
    Fix {
        agent: "fence_amt",
        case: "intel/amttool --property every-action --action status --power on --call password=quotes --fault ''",
        code: "quote = lambda text: f\"'{text}'\"",
        exit: 0,
    },
    // Two runs are compared.
    Fix {
        agent: "fence_powerman",
        case: "llnl/powerman --property parity --action status --power on --fault ''",
        code: "old = process_input\nprocess_input = lambda names: names.append('port') or old(names)",
        exit: 0,
    },
];

/// Copies an installed agent into a folder, with further code before its start.
fn write_changed_agent(folder: &Path, agent: &str, code: &str) {
    let path = std::env::var_os("PATH").unwrap();
    let mut folders = std::env::split_paths(&path).chain(["/usr/sbin".into()]);
    let source = folders.find_map(|folder| std::fs::read_to_string(folder.join(agent)).ok()).unwrap();
    let (definitions, start) = source.split_at(source.rfind("if __name__").unwrap());
    install(folder, agent, &format!("{definitions}{code}\n{start}"));
}

fn install(folder: &Path, name: &str, source: &str) {
    let path = folder.join("changed.py");
    std::fs::write(&path, source).unwrap();
    // Another thread may fork while this one has the file open, and a file that is open for writing cannot be run.
    assert!(run(Command::new("install").arg(path).arg(folder.join(name))).status.success());
}

#[test]
fn a_reproducer_passes_after_a_fix() {
    let (fixes, jobs): (Vec<Fix>, usize) =
        if is_newest() { (NEWEST_FIXES.into(), 2) } else { (FIXES.into(), FIXES.len()) };
    check_all(fixes, jobs, |Fix { agent, case, code, exit }, folder| {
        let ids = find(&format!("fencelab test {case} --agent {agent}"), folder)?;
        write_reproducer(folder, &ids[0], &["--no-check"])?;
        write_changed_agent(folder, agent, code);
        let result = format!("the finding did not show. The agent ended with exit code {exit}.");
        match expect_verdict(folder, &[&format!("./{agent}")], 0, &format!("PASS: {result}")) {
            // The file blames the load only for a run that has passed all other checks.
            Err(error) if error.contains(&format!("{result} {TOO_BUSY}")) => Ok(()),
            verdict => verdict,
        }
    });
}

const TOO_BUSY: &str = "But the machine was too busy";

#[test]
fn a_reproducer_does_not_pass_a_run_that_was_held_up() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let case = "hpe/ilo-mp --agent fence_ilo_mp --action status --power on --fault 'split-word(before)'";
    let ids = find(&format!("fencelab test {case}"), folder).unwrap();
    write_reproducer(folder, &ids[0], &["--no-check"]).unwrap();

    // The agent gets the state right, but meanwhile the file stands still for longer than the answer pauses.
    let held_up = "import os\nold = get_power_status\ndef get_power_status(*given):\n old(*given)\n \
                   os.system(f'kill -STOP {os.getppid()}; sleep 1; kill -CONT {os.getppid()}; sleep 1')\n \
                   return 'on'";
    write_changed_agent(folder, "fence_ilo_mp", held_up);

    let verdict =
        format!("CANNOT TELL: the finding did not show. The agent ended with exit code 0. {TOO_BUSY}");
    expect_verdict(folder, &["./fence_ilo_mp"], 2, &verdict).unwrap();
}

#[test]
fn a_reproducer_passes_nothing_that_it_has_not_understood() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let case = "generic/ipmi-2.0 --agent fence_ipmilan --property no-false-off --action off --power on --fault empty";
    let ids = find(&format!("fencelab test {case}"), folder).unwrap();
    write_reproducer(folder, &ids[0], &[]).unwrap();
    let other_request =
        "get_power_status = lambda _, options: run_command(options, 'ipmitool sel list') and None";
    for (code, reason) in [
        ("sys.exit(1)", "the agent has not reached the device"),
        (other_request, "the table has no answer to 'ipmitool sel list'"),
        (
            "old = get_power_status\nget_power_status = lambda *given: old(*given) / 0",
            "the finding did not show, but",
        ),
    ] {
        write_changed_agent(folder, "fence_ipmilan", code);
        expect_verdict(folder, &["./fence_ipmilan"], 2, &format!("CANNOT TELL: {reason}")).unwrap();
    }
}

#[test]
fn a_reproducer_sees_a_session_that_stays_open() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let forgetful =
        "old = disconnect\ndisconnect = lambda conn: conn.getinfo(pycurl.HTTP_CODE) != 200 or old(conn)";
    write_changed_agent(folder, "fence_vmware_rest", forgetful);
    let case = "vmware/vcenter-rest --agent ./fence_vmware_rest --property closes-sessions --action status --power on \
                --fault 'error(http-500)@status'";
    let ids = find(&format!("fencelab test {case}"), folder).unwrap();
    write_reproducer(folder, &ids[0], &["--no-check"]).unwrap();
    expect_verdict(folder, &[], 1, "BUG: status has left its session open.").unwrap();
    write_changed_agent(folder, "fence_vmware_rest", "");
    expect_verdict(folder, &[], 0, "PASS: ").unwrap();
}

#[test]
fn any_agent_runs_without_the_network_or_is_not_started() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let case = "generic/ipmi-2.0 --agent fence_ipmilan --property no-false-off --action off --power on --fault empty";
    let ids = find(&format!("fencelab test {case}"), folder).unwrap();
    write_reproducer(folder, &ids[0], &["--no-check"]).unwrap();
    let mark = folder.join("network");
    install(folder, "other", &format!("#!/bin/sh\nreadlink /proc/self/ns/net >'{}'\n", mark.display()));

    // The machine seems to have a network, and the limit holds only inside the namespace that `unshare` makes.
    let script = "echo 0 > /proc/sys/user/max_user_namespaces && python3 -c \"$0\" ./other";
    let start = "import runpy, socket\nsocket.if_nameindex = lambda: [(1, 'lo'), (2, 'eth0')]\n\
                 runpy.run_path('bug.py', run_name='__main__')";
    let output = run(Command::new("unshare").args(["-Ur", "sh", "-c", script, start]).current_dir(folder));
    assert!(
        all_output(&output).contains("CANNOT TELL: the network cannot be left"),
        "{}",
        all_output(&output)
    );
    assert_eq!((output.status.code(), mark.exists()), (Some(2), false));

    expect_verdict(folder, &["./other"], 2, "CANNOT TELL: the agent has not reached the device").unwrap();
    let own = std::fs::read_link("/proc/self/ns/net").unwrap();
    let its = std::fs::read_to_string(mark).unwrap();
    assert!(its.starts_with("net:") && Path::new(its.trim()) != own, "{its}");
}

#[test]
fn a_storage_agent_is_reproduced_in_namespaces_or_not_started() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let case = "scsi/multipath --agent fence_scsi --property every-action --action on --power off \
                --fault 'error(denied)@on,nth=2'";
    let ids = find(&format!("fencelab test {case}"), folder).unwrap();
    // This also checks that the file shows the bug.
    write_reproducer(folder, &ids[0], &[]).unwrap();

    // The fixed agent repeats a command that has failed. It crashes if it sees anything of this machine.
    let fixed = "import socket\n\
                  assert os.statvfs('/dev/sda').f_flag & os.ST_NODEV and not os.path.exists('/dev/loop0')\n\
                  assert sorted(os.listdir('/run')) == ['cluster.dev', 'cluster.key']\n\
                  assert not {'eth', 'ens', 'enp'} & {name[:3] for _, name in socket.if_nameindex()}\n\
                  assert 'CapEff:\\t0000000000000000' in open('/proc/self/status').read()\n\
                  old = run_cmd\n\
                  def run_cmd(*given):\n result = old(*given)\n return old(*given) if result['rc'] else result";
    write_changed_agent(folder, "fence_scsi", fixed);
    let passed = "PASS: the finding did not show. The agent ended with exit code 0.";
    expect_verdict(folder, &["./fence_scsi"], 0, passed).unwrap();

    let unplayed =
        "set_status = lambda _, options: run_cmd(options, 'sg_persist -n -o -C -d /dev/sda') and sys.exit(1)";
    write_changed_agent(folder, "fence_scsi", unplayed);
    expect_verdict(folder, &["./fence_scsi"], 2, "CANNOT TELL: the table has no answer").unwrap();

    // The limit holds only inside the namespace that `unshare` makes.
    let mark = folder.join("started");
    write_changed_agent(folder, "fence_scsi", &format!("open('{}', 'w')\nsys.exit(1)", mark.display()));
    let script = "echo 0 > /proc/sys/user/max_user_namespaces && python3 bug.py ./fence_scsi";
    let output = run(Command::new("unshare").args(["-Ur", "sh", "-c", script]).current_dir(folder));
    assert!(all_output(&output).contains("CANNOT TELL: there is no sandbox"), "{}", all_output(&output));
    assert_eq!((output.status.code(), mark.exists()), (Some(2), false));
}

#[test]
fn a_finding_without_a_reproducer_is_refused_and_text_stays_text() {
    let temporary = tempfile::tempdir().unwrap();
    let folder = temporary.path();
    let case =
        "ibm/ipdu --agent fence_ipdu --property no-false-off --action off --power on --plug 25 --fault ''";
    let id = find(&format!("fencelab test {case}"), folder).unwrap().remove(0);
    let mut files = std::fs::read_dir(folder.join("fencelab-findings")).unwrap().map(|it| it.unwrap().path());
    let path = files.find(|path| path.extension().is_some_and(|end| end == "json")).unwrap();
    let saved: serde_json::Value = serde_json::from_slice(&std::fs::read(&path).unwrap()).unwrap();
    let reproduce_with = |field: &str, value: serde_json::Value| {
        let mut finding = saved.clone();
        finding[field] = value;
        std::fs::write(&path, finding.to_string()).unwrap();
        write_reproducer(folder, &id, &[])
    };

    reproduce_with("evidence", "\\\"\"\"\nraise SystemExit(7)\n\"\"\"\nraise SystemExit(7) #".into())
        .unwrap();
    let text = std::fs::read_to_string(folder.join("bug.py")).unwrap();
    assert!(text.contains("raise SystemExit(7)") && !text.contains("import ssl"), "{text}");
    let error = reproduce_with("property", "heals".into()).unwrap_err();
    assert!(error.contains("has no reproducer: the property heals depends on"), "{error}");
    // With the plug off, the agent's success is true.
    let error = reproduce_with("truth", serde_json::json!({"initial": {"25": "off"}})).unwrap_err();
    assert!(error.contains("the file does not show the bug (PASS"), "{error}");
}
