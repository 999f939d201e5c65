//! The two jobs for which this program starts itself, because only a process without threads can change its user
//! namespace: keeping the network of agents, and starting a program in it.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, Ipv6Addr};
use std::os::fd::AsFd;
use std::os::unix::net::UnixStream;
use std::path::Path;

use fencelab_serve::Network;
use nix::sched::{CloneFlags, setns, unshare};
use nix::sys::signal::{SigSet, Signal};
use nix::unistd::{getegid, geteuid};

use super::ssh_settings;
use crate::namespaces::{add_loopback_address, start_loopback, step};

/// The first argument of a keeper. The paths of the namespaces to join may follow.
pub(crate) const KEEP: &str = "keep-network";
/// The first argument of a process that starts a program. The namespaces, the program and its arguments follow.
pub(crate) const ENTER: &str = "enter-network";
/// The line by which a keeper asks for the ids of its new user namespace.
pub(crate) const MAP_IDS: &str = "map";
/// The line that a keeper prints when programs can join it. Any other line says what has failed.
pub(crate) const READY: &str = "ready";

/// ipmitool, and each program that resolves with `AI_ADDRCONFIG`, uses an address family only if the machine has
/// more than its usual loopback address. The one for IPv6 is reserved for examples (RFC 3849).
const FURTHER_ADDRESSES: (Ipv4Addr, Ipv6Addr) =
    (Ipv4Addr::new(127, 0, 0, 2), Ipv6Addr::new(0x2001, 0xdb8, 0xfe, 0, 0, 0, 0, 1));

/// Makes or joins the namespaces, and then makes sockets in them until standard input ends.
pub(crate) fn keep(namespaces: Option<&OsStr>) -> io::Result<()> {
    // What ends a whole job must leave the time to restore real power.
    let _ = nix::sys::prctl::set_name(c"network-keeper");
    SigSet::from_iter([Signal::SIGHUP, Signal::SIGINT, Signal::SIGQUIT, Signal::SIGTERM]).thread_block()?;

    let channel = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    match namespaces {
        Some(paths) => join(paths)?,
        // Root needs no user namespace, unless it is in a container.
        None => make_network().or_else(|_| make_network_as_user(&channel))?,
    }
    writeln!(io::stdout(), "{READY}")?;
    Network::provide_sockets(&channel)
}

fn make_network() -> io::Result<()> {
    step("a new network namespace", unshare(CloneFlags::CLONE_NEWNET))?;
    step("starting the loopback interface", start_loopback())?;
    // A kernel may lack IPv6.
    let _ = add_loopback_address(FURTHER_ADDRESSES.1.into());
    step("a further loopback address", add_loopback_address(FURTHER_ADDRESSES.0.into()))?;
    // Some agents ping their device. A container may have /proc/sys read-only.
    let _ = fs::write("/proc/sys/net/ipv4/ping_group_range", format!("{0} {0}", getegid()));
    Ok(())
}

/// Makes a user namespace, and waits until the process at the other end of `channel` has given it our ids.
pub(crate) fn ask_for_own_ids(mut channel: &UnixStream) -> io::Result<()> {
    step("a new user namespace", unshare(CloneFlags::CLONE_NEWUSER))?;
    writeln!(io::stdout(), "{MAP_IDS}")?;
    channel.read_exact(&mut [0])
}

fn make_network_as_user(channel: &UnixStream) -> io::Result<()> {
    ask_for_own_ids(channel)?;
    make_network()?;

    if !geteuid().is_root() {
        // Only agents that start ssh need this, and ssh names the file that it refuses.
        let _ = ssh_settings::take_over();
    }
    Ok(())
}

/// Joins the namespaces, of which there may be none, and checks that the program can be started.
pub(crate) fn enter(namespaces: &OsStr, program: &OsStr) -> io::Result<()> {
    let folder = std::env::current_dir();
    join(namespaces)?;
    // Joining a mount namespace changes the folder.
    if let Ok(folder) = folder
        && std::env::current_dir()? != folder
    {
        step(folder.display(), std::env::set_current_dir(&folder))?;
    }

    if lacks_interpreter_line(Path::new(program)) {
        return step(program.display(), Err(io::Error::from_raw_os_error(nix::libc::ENOEXEC)));
    }
    Ok(())
}

fn join(paths: &OsStr) -> io::Result<()> {
    // In the user namespace, the files of our parent can no longer be opened.
    let files: io::Result<Vec<File>> =
        paths.to_string_lossy().split_terminator(',').map(File::open).collect();
    for file in step("opening a namespace", files)? {
        step("joining a namespace", setns(file, CloneFlags::empty()))?;
    }
    Ok(())
}

/// execvp(3) would hand such a file to a shell, whatever its language.
fn lacks_interpreter_line(program: &Path) -> bool {
    let mut start = Vec::new();
    program.is_absolute()
        && File::open(program).and_then(|file| file.take(4).read_to_end(&mut start)).is_ok()
        && !start.starts_with(b"#!")
        && start != b"\x7fELF"
}
