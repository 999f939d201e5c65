//! The first process of a node. When it ends, the kernel kills all others.

use std::fs::{self, File};
use std::io::{self, BufRead, Read, Write};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Duration;

use fencelab_exec::namespaces::{OWN_PROCESS, step};
use nix::errno::Errno;
use nix::sys::resource::{Resource, getrlimit, setrlimit};
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::wait;
use nix::unistd::{Pid, fchdir, setsid};

use super::{CommandOutput, NodeLayout, NodeReply, NodeRequest, enter_user_namespace, root, sbd};

const CONSOLE: &str = "/var/log/console.log";
/// Pacemaker closes each possible descriptor before it starts a program, so a high limit would be slow.
const OPEN_FILES: u64 = 1024;
const SETPRIV: &str = "/usr/bin/setpriv";

/// How the programs of a node lose their rights over its file system and its network.
#[derive(Clone, Copy)]
enum Confinement {
    /// They are in a user namespace that owns neither.
    UserNamespace,
    /// They have no capabilities.
    NoCapabilities,
}

pub(super) fn run() -> io::Result<()> {
    // Any other process would send its signals to all processes of its user.
    if std::process::id() != 1 {
        return Err(io::Error::other("only the init process of a node may run this job"));
    }

    let mut confinement = Confinement::NoCapabilities;
    for line in io::stdin().lock().lines() {
        let result = match serde_json::from_str(&line?)? {
            NodeRequest::Prepare(layout) => prepare(&layout).map(|chosen| confinement = chosen),
            NodeRequest::Start(script) => start(&script, confinement),
            NodeRequest::Write(path, text) => fs::write(path, text),
            NodeRequest::Freeze => {
                signal_all(Signal::SIGSTOP);
                Ok(())
            }
            NodeRequest::Run(script) => {
                thread::spawn(move || {
                    reply(&NodeReply::Output(run_script(&script, confinement).unwrap_or_default()))
                });
                continue;
            }
        };
        reply(&result.map_or_else(|error| NodeReply::Failed(error.to_string()), |()| NodeReply::Done))?;
    }

    // Without this, one daemon could still see another die, and tell the cluster.
    signal_all(Signal::SIGSTOP);
    signal_all(Signal::SIGKILL);
    // The processor time of a process counts for the drill only if it is reaped.
    while wait() != Err(Errno::ECHILD) {}
    Ok(())
}

fn reply(reply: &NodeReply) -> io::Result<()> {
    writeln!(io::stdout().lock(), "{}", serde_json::to_string(reply)?)
}

/// Builds the file system, and gives up all rights over it and over the network.
fn prepare(layout: &NodeLayout) -> io::Result<Confinement> {
    step("leaving the terminal", setsid())?;
    step("setting the host name", hostname::set(&layout.name))?;
    for resource in [Resource::RLIMIT_RTPRIO, Resource::RLIMIT_NICE, Resource::RLIMIT_CORE] {
        step("setting a limit", setrlimit(resource, 0, 0))?;
    }
    let files = getrlimit(Resource::RLIMIT_NOFILE)?.1.min(OPEN_FILES);
    step("limiting the open files", setrlimit(Resource::RLIMIT_NOFILE, files, files))?;

    // The node's own /proc is read-only, so the ids are mapped through the old one.
    let old_process = File::open(OWN_PROCESS)?;
    root::enter(layout)?;
    fchdir(&old_process)?;
    let has_namespace = enter_user_namespace(".")?;
    std::env::set_current_dir("/")?;

    thread::spawn(reap_processes);
    if layout.has_sbd {
        sbd::prepare(&layout.name)?;
    }
    if has_namespace {
        return Ok(Confinement::UserNamespace);
    }
    step(format_args!("without user namespaces, the drill needs {SETPRIV}"), fs::metadata(SETPRIV))?;
    Ok(Confinement::NoCapabilities)
}

fn reap_processes() {
    loop {
        if wait().is_err() {
            thread::sleep(Duration::from_millis(200));
        }
    }
}

fn shell(confinement: Confinement) -> Command {
    let mut shell = match confinement {
        Confinement::UserNamespace => Command::new("/bin/sh"),
        Confinement::NoCapabilities => {
            let mut setpriv = Command::new(SETPRIV);
            setpriv.args(["--bounding-set=-all", "--inh-caps=-all", "--no-new-privs", "/bin/sh"]);
            setpriv
        }
    };
    shell.env_clear().env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin").env("HOME", "/root").stdin(Stdio::null());
    shell
}

fn start(script: &str, confinement: Confinement) -> io::Result<()> {
    let console = File::options().create(true).append(true).open(CONSOLE)?;
    shell(confinement).args(["-c", script]).stdout(console.try_clone()?).stderr(console).spawn().map(drop)
}

/// Runs a script. The thread that reaps takes its exit status, so a shell prints that at the end.
fn run_script(script: &str, confinement: Confinement) -> io::Result<CommandOutput> {
    const WITH_STATUS: &str = r#"sh -c "$1" 2>&1; printf '\n%s' $?"#;
    let mut command = shell(confinement);
    command.args(["-c", WITH_STATUS, "sh", script]).stdout(Stdio::piped()).stderr(Stdio::null());

    let mut bytes = Vec::new();
    if let Some(mut output) = command.spawn()?.stdout {
        output.read_to_end(&mut bytes)?;
    }
    let all = String::from_utf8_lossy(&bytes);
    let (text, status) = all.rsplit_once('\n').unwrap_or_default();
    Ok(CommandOutput { is_success: status == "0", text: text.to_owned() })
}

fn signal_all(signal: Signal) {
    // It fails only if there is no other process.
    let _ = kill(Pid::from_raw(-1), signal);
}
