//! The jobs for which the program starts itself, because only a process without threads can change its user namespace.
//!
//! Each cluster has a *hub*, which owns its user namespace, its switch and the disks of its nodes. Each boot of a node has
//! a launcher, which makes the node's namespaces, and an init, which takes requests from the drill. The hub and the init
//! end when their standard input does, so nothing outlives the drill.

mod init;
mod root;
mod sbd;

use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::{AsFd, RawFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use fencelab_exec::namespaces::{OWN_PROCESS, become_program, become_root_of_new_namespace, step};
use fencelab_serve::Network;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{close, geteuid};
use serde::{Deserialize, Serialize};

pub(crate) use self::sbd::SBD_LIBRARY;

/// The first argument of a hub.
pub(crate) const HUB: &str = "drill-hub";
/// The first argument of a launcher. The process id of the hub follows.
pub(crate) const LAUNCHER: &str = "drill-node";
/// The first argument of a process that runs a program in the network of another. Its id and the program follow.
pub(crate) const IN_NETWORK: &str = "drill-network";
const INIT: &str = "drill-init";

/// The line that a hub prints when it is ready. Any other line says what has failed.
pub(crate) const READY: &str = "ready";
/// The file of a node to which its dummy services and alerts append.
pub(crate) const JOURNAL: &str = "/run/drill/journal";
/// The folder of a node that has the disks of sbd. `preload/sbd.rs` has this path and the next two.
pub(crate) const DISKS: &str = "/run/drill/disks";
/// The file that sbd takes for its watchdog.
pub(crate) const WATCHDOG: &str = "/run/drill/watchdog";
/// The file to which a node writes when it resets itself.
pub(crate) const RESET: &str = "/run/drill/reset";
/// The folder of resource agents. A node has only the dummy service there.
pub(crate) const RESOURCE_AGENTS: &str = "/usr/lib/ocf/resource.d";
/// The hub covers this folder with its own memory. No file of the user can lie below it.
pub(crate) const HUB_MEMORY: &str = "/sys";

/// What the file system of a node consists of.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub(crate) struct NodeLayout {
    pub(crate) name: String,
    /// The number of its disk, which outlasts a boot.
    pub(crate) disk: usize,
    /// The root of the system whose programs it runs.
    pub(crate) system: PathBuf,
    /// The files and folders of this machine that it may write to, each with its path inside.
    pub(crate) shared: Vec<(PathBuf, PathBuf)>,
    /// The programs that take the place of installed ones, each with the path inside.
    pub(crate) replacements: Vec<(PathBuf, PathBuf)>,
    /// The paths and texts of the files that it gets, unless its disk has them.
    pub(crate) files: Vec<(PathBuf, String)>,
    /// Whether it runs sbd.
    pub(crate) has_sbd: bool,
}

/// A request to an init, which is one line of JSON.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) enum NodeRequest {
    /// Builds the file system. It is the first request.
    Prepare(NodeLayout),
    /// Starts a shell script, whose output goes to the console's log.
    Start(String),
    /// Runs a shell script, and answers with its output when it has ended.
    Run(String),
    /// Writes a text to a file.
    Write(PathBuf, String),
    /// Stops all processes.
    Freeze,
}

/// The answer of an init.
#[derive(Debug, Deserialize, Serialize)]
pub(crate) enum NodeReply {
    Done,
    Failed(String),
    Output(CommandOutput),
}

/// The result of a command on a node.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
pub struct CommandOutput {
    /// Whether its exit code is 0.
    pub is_success: bool,
    /// Standard output and standard error.
    pub text: String,
}

/// Returns the command that starts this program for a job. Ctrl-C does not reach it.
pub(crate) fn command(job: &str) -> Command {
    let mut command = Command::new("/proc/self/exe");
    command.arg0("fencelab").arg(job).env_clear().current_dir("/").process_group(0);
    command
}

/// Does a job for a drill if this process was started for one, and returns its exit code. Drills work only in a
/// program whose `main` calls this first.
#[must_use]
pub fn run_helper() -> Option<ExitCode> {
    let words: Vec<OsString> = std::env::args_os().skip(1).collect();
    let result = match words.as_slice() {
        [job] if job == HUB => keep_hub(),
        [job, hub] if job == LAUNCHER => launch_node(hub),
        [job] if job == INIT => init::run(),
        [job, process, program, args @ ..] if job == IN_NETWORK => {
            join(process, &["user", "net"]).and_then(|()| become_program(program, args)).map(drop)
        }
        _ => return None,
    };

    let Err(error) = result else { return Some(ExitCode::SUCCESS) };
    let _ = writeln!(io::stdout(), "{}", error.to_string().replace('\n', " "));
    Some(ExitCode::FAILURE)
}

/// Makes the namespaces of a cluster, and then the sockets of its devices until standard input ends.
fn keep_hub() -> io::Result<()> {
    close_inherited_files()?;
    enter_user_namespace(OWN_PROCESS)?;
    step("new network and mount namespaces", unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWNS))?;
    let private = MsFlags::MS_REC | MsFlags::MS_PRIVATE;
    step("making all mounts private", mount(None::<&str>, "/", None::<&str>, private, None::<&str>))?;
    root::mount_memory(Path::new(HUB_MEMORY))?;

    writeln!(io::stdout(), "{READY}")?;
    Network::provide_sockets(&UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?))
}

/// Becomes root of a new user namespace, and returns whether there is one. Root goes on if the machine has none.
fn enter_user_namespace(process: &str) -> io::Result<bool> {
    match become_root_of_new_namespace(process) {
        Ok(()) => Ok(true),
        // In a namespace whose ids could not be mapped, nobody is root.
        Err(_) if geteuid().is_root() => Ok(false),
        Err(error) => Err(error),
    }
}

/// Makes the namespaces of a node, and waits until its init and all other processes in them have ended.
fn launch_node(hub: &OsStr) -> io::Result<()> {
    close_inherited_files()?;
    join(hub, &["user", "mnt"])?;
    let namespaces = CloneFlags::CLONE_NEWNET
        | CloneFlags::CLONE_NEWNS
        | CloneFlags::CLONE_NEWUTS
        | CloneFlags::CLONE_NEWIPC
        | CloneFlags::CLONE_NEWPID;
    step("the namespaces of a node", unshare(namespaces))?;

    let mut init = Command::new("/proc/self/exe");
    init.arg0("fencelab").arg(INIT).status().map(drop)
}

/// Closes the files that the caller of the drill has left open, which the daemons on the nodes would inherit.
/// It must run before this process opens any file of its own.
fn close_inherited_files() -> io::Result<()> {
    let entries = step("listing the open files", fs::read_dir(Path::new(OWN_PROCESS).join("fd")))?;
    let numbers: Vec<RawFd> =
        entries.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok()).collect();
    for number in numbers.into_iter().filter(|number| *number > 2) {
        // One of the numbers was that of the listing itself, which is closed by now.
        let _ = close(number);
    }
    Ok(())
}

fn join(process: &OsStr, names: &[&str]) -> io::Result<()> {
    let folder = Path::new("/proc").join(process).join("ns");
    // The kernel refuses to join the user namespace that a process is in already.
    let own = Path::new(OWN_PROCESS).join("ns");
    let others = names
        .iter()
        .filter(|name| fs::read_link(folder.join(name)).ok() != fs::read_link(own.join(name)).ok());
    let files: io::Result<Vec<File>> = others.map(|name| File::open(folder.join(name))).collect();
    for file in step("opening a namespace", files)? {
        step("joining a namespace", setns(file, CloneFlags::empty()))?;
    }
    Ok(())
}
