//! The jobs for which this program starts itself, because only a process without threads can change its user namespace:
//! keeping a sandbox, and starting a program in one.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd, RawFd};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::process::{Command, ExitCode};

use fencelab_serve::Network;
use nix::sched::{CloneFlags, setns, unshare};
use nix::unistd::{getegid, geteuid};

use super::plan::{ClientPlan, SandboxPlan};
use super::{kernel_rules, mount_step, other_hosts};
use crate::isolation::helper::{self as network, READY};
use crate::isolation::ssh_settings;
use crate::namespaces::{
    OWN_PROCESS, add_loopback_address, become_command, become_program, become_root_of_new_namespace,
    keep_ids_in_new_namespace, make_all_addresses_local, start_loopback, step,
};
use crate::restriction::{RestrictedStart, START_VARIABLE};
use crate::sandbox_entry::{
    ENTER, ENTER_AS_CLIENT, ENTER_FOR_FORKS, NOT_STARTED_CODE, NOT_STARTED_WORDS, own_program, use_helper,
};

/// The first argument of a keeper. The path of a user namespace to join may follow.
pub(super) const KEEP: &str = "keep-sandbox";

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
        [job, keeper, folder, program, args @ ..] if job == ENTER_AS_CLIENT => {
            end_entry(enter_as_client(keeper, folder.as_ref(), program, args))
        }
        [job, namespaces, program, args @ ..] if job == network::ENTER => {
            end_entry(enter_network(namespaces, program, args))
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

/// Makes the namespaces of the plan in the current folder, and then sockets in them until standard input ends.
fn keep(user_namespace: Option<&Path>) -> io::Result<()> {
    let _ = nix::sys::prctl::set_name(c"sandbox-keeper");
    let plan = SandboxPlan::load(Path::new("."))?;
    let channel = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    match (&plan.client, user_namespace) {
        (Some(_), _) => network::ask_for_own_ids(&channel)?,
        (None, Some(path)) => {
            step("joining the user namespace", setns(File::open(path)?, CloneFlags::CLONE_NEWUSER))?;
        }
        (None, None) => become_root_of_new_namespace(OWN_PROCESS)?,
    }

    let has_own_network = plan.client.as_ref().is_none_or(|client| client.has_own_network);
    let packets = if has_own_network { make_network(plan.client.as_ref())? } else { None };
    step("new mount and IPC namespaces", unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC))?;
    if !geteuid().is_root() {
        // Only a command that starts ssh needs this, and ssh names the file that it refuses.
        let _ = ssh_settings::take_over();
    }
    let _terminals = mount_step::carry_out(&plan.mounts)?;
    writeln!(io::stdout(), "{READY}")?;

    let Some(packets) = packets else { return Network::provide_sockets(&channel) };
    let (stop, running) = io::pipe()?;
    let watcher = std::thread::spawn(move || other_hosts::watch(&packets, &stop));
    Network::provide_sockets(&channel)?;
    drop(running);
    let hosts =
        watcher.join().map_err(|_| io::Error::other("the thread that watches the network has ended"))??;
    writeln!(io::stdout(), "{}", serde_json::to_string(&hosts)?)
}

/// Makes a network with only loopback. Returns the socket that watches it, if that is wanted and possible.
fn make_network(client: Option<&ClientPlan>) -> io::Result<Option<OwnedFd>> {
    step("a new network namespace", unshare(CloneFlags::CLONE_NEWNET))?;
    step("starting the loopback interface", start_loopback())?;
    // Some agents ping their device, and have no raw sockets here. A container may have /proc/sys read-only.
    let _ = fs::write("/proc/sys/net/ipv4/ping_group_range", format!("{0} {0}", getegid()));

    let Some(client) = client else { return Ok(None) };
    if let Some(address) = client.device_address {
        // Without the address a client reaches nothing, which is safer than having no sandbox.
        let _ = add_loopback_address(address);
    }
    let can_watch = client.is_watched && make_all_addresses_local(client.device_address).is_ok();
    Ok(can_watch.then(other_hosts::open_socket).and_then(Result::ok))
}

/// Joins the namespaces of a keeper, and becomes the program. `join_sandbox` of the warm interpreter takes the same steps.
fn enter(keeper: &OsStr, keeps_rights: bool, program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    let restricted = RestrictedStart::from_environment()?;
    join(keeper, true)?;
    if keeps_rights {
        return become_program(program, args);
    }

    // Root of a nested namespace has no rights over the mounts and the network, so it cannot uncover the home.
    become_root_of_new_namespace(OWN_PROCESS)?;
    let Some(start) = restricted else { return become_program(program, args) };
    kernel_rules::cut_off(&[])?;
    become_restricted(start, program, args)
}

/// Joins the sandbox of a user's command, and becomes the program.
fn enter_as_client(
    keeper: &OsStr,
    folder: &Path,
    program: &OsStr,
    args: &[OsString],
) -> io::Result<Infallible> {
    let plan = SandboxPlan::load(folder)?.client.ok_or(io::ErrorKind::InvalidData)?;
    join(keeper, plan.has_own_network)?;
    if let Some(allowed) = &plan.allowed_sockets {
        kernel_rules::cut_off(allowed)?;
        close_descriptors(&is_harmless_descriptor)?;
    }
    become_program(program, args)
}

/// Joins the network of agents, and becomes the program. A restricted one first gets mounts of its own.
fn enter_network(namespaces: &OsStr, program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    let restricted = RestrictedStart::from_environment()?;
    network::enter(namespaces, program)?;
    let Some(start) = restricted else { return become_program(program, args) };

    let plan = SandboxPlan::load(&start.plan)?;
    if let Some(rules) = &plan.file_rules {
        rules.enforce()?;
        return become_restricted(start, program, args);
    }

    let folder = std::env::current_dir()?;
    keep_ids_in_new_namespace()?;
    step("new mount and IPC namespaces", unshare(CloneFlags::CLONE_NEWNS | CloneFlags::CLONE_NEWIPC))?;
    std::env::set_current_dir(&start.plan)?;
    mount_step::carry_out(&plan.mounts)?;
    step(folder.display(), std::env::set_current_dir(&folder))?;
    // In a nested namespace, not even root can undo the mounts.
    keep_ids_in_new_namespace()?;
    kernel_rules::cut_off(&[])?;
    become_restricted(start, program, args)
}

fn become_restricted(start: RestrictedStart, program: &OsStr, args: &[OsString]) -> io::Result<Infallible> {
    close_descriptors(&|_| false)?;
    become_command(Command::new(program).args(args).env_remove(START_VARIABLE).envs(start.variables))
}

/// Joins the namespaces of a keeper, and stays in the current folder.
fn join(keeper: &OsStr, has_own_network: bool) -> io::Result<()> {
    let folder = std::env::current_dir()?;
    let names = ["user", "ipc", "mnt"].into_iter().chain(has_own_network.then_some("net"));
    let open = |name| File::open(Path::new("/proc").join(keeper).join("ns").join(name));
    for namespace in names.map(open).collect::<io::Result<Vec<_>>>()? {
        step("joining a namespace", setns(namespace, CloneFlags::empty()))?;
    }
    step(folder.display(), std::env::set_current_dir(&folder))
}

/// Closes the descriptors that this process has inherited besides its standard streams, unless `keeps` their link in
/// `/proc`. An open socket or terminal still leads to the outside.
fn close_descriptors(keeps: &dyn Fn(&Path) -> bool) -> io::Result<()> {
    let links = Vec::from_iter(fs::read_dir("/proc/self/fd")?.flatten().map(|entry| entry.path()));
    for link in links {
        let number = link.file_name().and_then(|name| name.to_str()?.parse::<RawFd>().ok());
        // The descriptor of the listing itself is closed by now.
        if let Some(number @ 3..) = number
            && link.is_symlink()
            && !keeps(&link)
        {
            nix::unistd::close(number)?;
        }
    }
    Ok(())
}

/// Returns whether a descriptor is an ordinary file, or a pipe that is only read, as with `-f <(get-password)`.
fn is_harmless_descriptor(link: &Path) -> bool {
    let (Ok(file), Ok(own), Ok(path)) = (link.metadata(), link.symlink_metadata(), link.read_link()) else {
        return false;
    };
    // The permissions of the link show how the file was opened.
    let is_written = own.permissions().mode() & 0o200 != 0;
    let is_of_kernel = path.starts_with("/sys") || path.starts_with("/proc");
    file.is_file() && !is_of_kernel || file.file_type().is_fifo() && !is_written
}
