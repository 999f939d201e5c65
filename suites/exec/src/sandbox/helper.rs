//! The jobs for which this program starts itself, because only a process without threads can change its user namespace:
//! keeping a sandbox, and starting a program in one.

use std::convert::Infallible;
use std::ffi::{OsStr, OsString};
use std::fs;
use std::io::{self, Write};
use std::os::fd::{IntoRawFd, RawFd};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::Path;
use std::process::{Command, ExitCode};

use caps::{CapSet, Capability};
use nix::fcntl::{FcntlArg, FdFlag, fcntl};
use nix::unistd::geteuid;

use super::entry::{ENTER, ENTER_FOR_FORKS, NOT_STARTED_CODE, NOT_STARTED_WORDS, own_program, use_helper};
use super::filtered::WatchEntry;
use super::kernel_rules;
use super::namespaced::{self, KEEP};
use super::plan::{EntryPlan, UserIds};
use crate::namespaces::{
    OWN_PROCESS, become_command, become_root_of_new_namespace, keep_ids_in_new_namespace, step,
};
use crate::restriction;

/// The variable that names the descriptor of the rules of Landlock which each fork of a warm interpreter enforces.
const RULES_VARIABLE: &str = "FENCELAB_FORK_RULES";

/// Does a job for a sandbox if this process was started for one, and returns its exit code. Sandboxes work only in a
/// program whose `main` calls this first.
#[must_use]
pub fn run_helper() -> Option<ExitCode> {
    use_helper(own_program());
    let words: Vec<OsString> = std::env::args_os().skip(1).collect();
    Some(match words.as_slice() {
        [job, plan] if job == KEEP => end_keeper(namespaced::keep(plan.as_ref())),
        [job, folder, namespaces, program, args @ ..] if job == ENTER || job == ENTER_FOR_FORKS => {
            let mut command = Command::new(program);
            command.args(args);
            end_entry(enter(folder.as_ref(), namespaces, job == ENTER_FOR_FORKS, command))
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

/// Enters a sandbox, and becomes the program. `join_sandbox` of the warm interpreter takes the steps that `is_for_forks`
/// leaves out.
fn enter(
    folder: &Path,
    namespaces: &OsStr,
    is_for_forks: bool,
    mut command: Command,
) -> io::Result<Infallible> {
    let plan = step("reading the plan of the sandbox", EntryPlan::load(folder))?;
    let stored = restriction::take_deferred_variables(&mut command)?;
    if !plan.keeps_descriptors {
        close_descriptors(&|link| stored.is_none() && is_harmless_descriptor(link))?;
    }
    let watch = step("reaching fencelab", plan.has_watch.then(|| WatchEntry::connect(folder)).transpose())?;
    join(namespaces)?;

    command.envs(stored.unwrap_or_default()).envs(plan.variables);
    if let Some(current) = &plan.current {
        step("entering the copy of the current folder", std::env::set_current_dir(current))?;
        command.env("PWD", current);
    }
    match plan.nested_ids.filter(|_| !is_for_forks) {
        Some(UserIds::Root) => become_root_of_new_namespace(OWN_PROCESS)?,
        Some(UserIds::Same) => keep_ids_in_new_namespace()?,
        None => {}
    }

    if is_for_forks && !geteuid().is_root() {
        step("keeping the right to change sandboxes", keep_capabilities())?;
    }

    match (plan.filter, plan.allowed_sockets) {
        (Some(filter), _) => filter.enforce(folder, &mut command)?,
        (None, Some(allowed)) if is_for_forks => pass_rules_on(&allowed, plan.may_signal, &mut command)?,
        (None, Some(allowed)) => kernel_rules::cut_off(&allowed, plan.may_signal)?,
        (None, None) => {}
    }
    if let Some(watch) = watch {
        watch.submit(folder, &mut command)?;
    }
    become_command(&mut command)
}

/// Joins the namespaces, of which there may be none, and stays in the current folder.
fn join(namespaces: &OsStr) -> io::Result<()> {
    if namespaces.is_empty() {
        return Ok(());
    }
    let folder = std::env::current_dir()?;
    namespaced::join(namespaces.to_string_lossy().split(','))?;
    step(folder.display(), std::env::set_current_dir(&folder))
}

/// Passes on the capabilities with which a fork joins the namespaces of another keeper. It then drops them.
fn keep_capabilities() -> Result<(), caps::errors::CapsError> {
    for capability in [Capability::CAP_SYS_ADMIN, Capability::CAP_SYS_CHROOT, Capability::CAP_SYS_PTRACE] {
        caps::raise(None, CapSet::Inheritable, capability)?;
        caps::raise(None, CapSet::Ambient, capability)?;
    }
    Ok(())
}

fn pass_rules_on(allowed: &[OsString], may_signal: bool, command: &mut Command) -> io::Result<()> {
    if let Some(rules) = kernel_rules::rules_to_cut_off(allowed, may_signal)? {
        fcntl(&rules, FcntlArg::F_SETFD(FdFlag::empty()))?;
        command.env(RULES_VARIABLE, rules.into_raw_fd().to_string());
    }
    Ok(())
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
