//! The two jobs for which this program starts itself, because only a process without threads can change its user namespace:
//! keeping a sandbox, and starting a program in one.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, ExitCode};

use fencelab_serve::Network;
use nix::sched::{CloneFlags, setns, unshare};

use super::{SandboxError, mounts};
use crate::isolation::helper as network;
use crate::namespaces::{
    OWN_PROCESS, add_loopback_address, become_program, become_root_of_new_namespace, start_loopback, step,
};
use crate::sandbox_entry::{
    ENTER, ENTER_FOR_FORKS, HELPER, NOT_STARTED_CODE, NOT_STARTED_WORDS, own_program, use_helper,
};

/// The first argument of a keeper. The path of a user namespace to join may follow.
const KEEP: &str = "keep-sandbox";
/// The line that a keeper prints when programs can join it. Any other line says what has failed.
pub(super) const READY: &str = "ready";

/// The file in a keeper's folder with a further address for its loopback interface.
pub(super) const ADDRESS_FILE: &str = "address";

/// Does a job for a sandbox or for the [network of agents](crate::isolation) if this process was started for one, and
/// returns its exit code. Both work only in a program whose `main` calls this first.
#[must_use]
pub fn run_helper() -> Option<ExitCode> {
    use_helper(own_program());
    let words: Vec<OsString> = std::env::args_os().skip(1).collect();
    Some(match words.as_slice() {
        [job, namespace @ ..] if job == KEEP => end_keeper(keep(namespace.first().map(Path::new))),
        [job, namespaces @ ..] if job == network::KEEP => {
            end_keeper(network::keep(namespaces.first().map(OsString::as_os_str)))
        }
        [job, keeper, program, args @ ..] if job == ENTER || job == ENTER_FOR_FORKS => {
            end_entry(enter(keeper, job == ENTER_FOR_FORKS, program, args))
        }
        [job, namespaces, program, args @ ..] if job == network::ENTER => {
            end_entry(network::enter(namespaces, program, args))
        }
        _ => return None,
    })
}

fn end_keeper(result: io::Result<()>) -> ExitCode {
    let Err(error) = result else { return ExitCode::SUCCESS };
    let _ = writeln!(io::stdout(), "{}", error.to_string().replace('\n', " "));
    ExitCode::FAILURE
}

fn end_entry(Err(error): io::Result<Infallible>) -> ExitCode {
    let _ = writeln!(io::stderr(), "{NOT_STARTED_WORDS}{error}");
    NOT_STARTED_CODE.into()
}

pub(super) fn keeper_command() -> Result<Command, SandboxError> {
    let mut command = Command::new(HELPER.get().ok_or(SandboxError::NoHelper)?);
    command.arg0("fencelab").arg(KEEP).env_clear().envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
    Ok(command)
}

/// Makes the namespaces, and then sockets in them until standard input ends.
fn keep(user_namespace: Option<&Path>) -> io::Result<()> {
    let _ = nix::sys::prctl::set_name(c"sandbox-keeper");
    match user_namespace {
        Some(path) => {
            step("joining the user namespace", setns(File::open(path)?, CloneFlags::CLONE_NEWUSER))?
        }
        None => become_root_of_new_namespace(OWN_PROCESS)?,
    }
    step("new network and mount namespaces", unshare(CloneFlags::CLONE_NEWNET | CloneFlags::CLONE_NEWNS))?;
    step("starting the loopback interface", start_loopback())?;
    if let Some(address) = fs::read_to_string(ADDRESS_FILE).ok().and_then(|text| text.parse().ok()) {
        // Without the address a client reaches nothing, which is safer than having no sandbox.
        let _ = add_loopback_address(address);
    }
    // Some agents ping their device, and have no raw sockets here. A container may have /proc/sys read-only.
    let _ = fs::write("/proc/sys/net/ipv4/ping_group_range", "0 0");
    mounts::mount_all()?;
    writeln!(io::stdout(), "{READY}")?;
    Network::provide_sockets(&UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?))
}

/// Joins the namespaces of a keeper, and becomes the program. `join_sandbox` of the warm interpreter takes the same steps.
fn enter(keeper: &OsStr, keeps_rights: bool, program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    let folder = std::env::current_dir()?;
    let open = |name| File::open(Path::new("/proc").join(keeper).join("ns").join(name));
    for (namespace, kind) in [
        (open("user")?, CloneFlags::CLONE_NEWUSER),
        (open("net")?, CloneFlags::CLONE_NEWNET),
        (open("mnt")?, CloneFlags::CLONE_NEWNS),
    ] {
        step("joining a namespace", setns(namespace, kind))?;
    }
    // Root of a nested namespace has no rights over the mounts and the network, so it cannot uncover the home.
    if !keeps_rights {
        become_root_of_new_namespace(OWN_PROCESS)?;
    }
    step(folder.display(), std::env::set_current_dir(&folder))?;
    become_program(program, args)
}
