//! The steps in Linux namespaces that sandboxes and the nodes of a drill share.

mod loopback;

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fmt::Display;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Command;
use std::{fs, io};

use nix::sched::{CloneFlags, unshare};
use nix::unistd::{getegid, geteuid};

pub(crate) use self::loopback::{add_loopback_address, make_all_addresses_local, start_loopback};

/// Every setting that a machine may need before it allows the namespaces.
pub const HOW_TO_ALLOW: &str = "To allow user namespaces on Ubuntu, run `sudo sysctl \
    kernel.apparmor_restrict_unprivileged_userns=0`. In Docker, add `--security-opt seccomp=unconfined --security-opt \
    apparmor=unconfined --security-opt systempaths=unconfined`. Elsewhere, run `sudo sysctl user.max_user_namespaces=15000`";

/// Says in an error which step has failed.
pub fn step<T>(name: impl Display, result: Result<T, impl Display>) -> io::Result<T> {
    result.map_err(|error| io::Error::other(format!("{name}: {error}")))
}

/// The folder of this process in `/proc`.
pub const OWN_PROCESS: &str = "/proc/self";

/// Makes a user namespace in which the present user is root (user_namespaces(7)). `process` is a path of
/// [`OWN_PROCESS`] that can be written to.
pub fn become_root_of_new_namespace(process: impl AsRef<Path>) -> io::Result<()> {
    make_user_namespace(process.as_ref(), (0, 0))
}

/// Makes a user namespace in which the present user and group keep their ids.
pub(crate) fn keep_ids_in_new_namespace() -> io::Result<()> {
    make_user_namespace(Path::new(OWN_PROCESS), (geteuid().as_raw(), getegid().as_raw()))
}

fn make_user_namespace(process: &Path, (user, group): (u32, u32)) -> io::Result<()> {
    let files = [
        ("setgroups", "deny".to_owned()),
        ("uid_map", format!("{user} {} 1", geteuid())),
        ("gid_map", format!("{group} {} 1", getegid())),
    ];
    step("a new user namespace", unshare(CloneFlags::CLONE_NEWUSER))?;
    files.iter().try_for_each(|(name, text)| step(name, fs::write(process.join(name), text)))
}

/// Gives the new user namespace of a process the ids that we have (user_namespaces(7)).
///
/// Root may map all ids, and so keeps its rights to the files of other users. Anybody else may map only their own.
pub(crate) fn map_ids(process: u32) -> io::Result<()> {
    let write = |name: &str, text: &str| step(name, fs::write(format!("/proc/{process}/{name}"), text));
    for (name, id) in [("uid_map", geteuid().as_raw()), ("gid_map", getegid().as_raw())] {
        let all = same_ids(&fs::read_to_string(format!("/proc/self/{name}"))?);
        if geteuid().is_root() && write(name, &all).is_ok() {
            continue;
        }
        if name == "gid_map" {
            write("setgroups", "deny")?;
        }
        write(name, &format!("{id} {id} 1"))?;
    }
    Ok(())
}

/// Returns the map in which each id that our own map has stays the same.
fn same_ids(own_map: &str) -> String {
    let mut map = String::new();
    for line in own_map.lines() {
        if let [first, _, count] = Vec::from_iter(line.split_whitespace())[..] {
            map += &format!("{first} {first} {count}\n");
        }
    }
    map
}

/// Replaces this process by a program.
pub fn become_program(program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    become_command(Command::new(program).args(args))
}

/// Replaces this process by a command.
pub(crate) fn become_command(command: &mut Command) -> io::Result<Infallible> {
    loop {
        // The file is busy for a moment if a thread of our parent has forked while it was being written.
        let error = command.exec();
        if error.kind() != io::ErrorKind::ExecutableFileBusy {
            return step(command.get_program().display(), Err(error));
        }
        std::thread::yield_now();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ids_of_a_container_stay_the_same() {
        assert_eq!(same_ids("  0   1000   1\n  1 100000 65536\n"), "0 0 1\n1 1 65536\n");
    }
}
