//! Sandboxes for a machine without user namespaces. They need no privilege that a container withholds.
//!
//! - A seccomp filter asks a thread of this process about each call that names a peer or opens a file.
//! - Landlock takes away the device files, and the files that are hidden or read-only.
//! - A preloaded library leads the device's address to fencelab's socket, and repeats the calls that a signal has
//!   interrupted during their question. It protects nothing.

mod caller;
mod calls;
mod channel_watch;
mod file_policy;
mod file_rules;
mod listener;
mod network_policy;
pub(crate) mod observing;
mod outside_waits;
mod policy;
mod private_home;
mod supervisor;

use std::collections::BTreeMap;
use std::ffi::{OsStr, OsString};
use std::fs::{self, File};
use std::io::{self, PipeWriter, Read};
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Arc, LazyLock, OnceLock};

use fencelab_base::process::program_folder::suits_programs;
use fencelab_serve::{Network, Redirect, SocketList};
use serde::{Deserialize, Serialize};

use self::caller::Caller;
use self::calls::AskedCalls;
pub(super) use self::channel_watch::{ChannelWatch, WatchEntry};
use self::file_policy::FilePolicy;
use self::network_policy::NetworkPolicy;
use self::policy::FilterPolicy;
use self::private_home::PrivateHomes;
use self::supervisor::Supervisor;
use super::kernel_rules::FileRules;
use super::plan::EntryPlan;
use super::reach::{AUTHORITY_FILE, HOSTS_FILE};
use super::{
    BlockedAttempts, FileReach, HostWatch, NetworkReach, Reach, SandboxEntry, agents, bpf, channels,
};
use crate::home::{HOME_VARIABLE, HomeLibrary, PRELOAD_VARIABLE};
use crate::namespaces::step;
use crate::programs::is_program;

/// The compiled `preload/redirect.rs`. It is empty on a system without the GNU C library.
const LIBRARY: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/redirect.so"));
const LIBRARY_FILE: &str = "redirect.so";
/// The variables that the library reads.
const REDIRECTS_VARIABLE: &str = "FENCELAB_REDIRECTS";
const REPLACED_VARIABLE: &str = "FENCELAB_REPLACED";
const WRAPPERS_VARIABLE: &str = "FENCELAB_WRAPPERS";

/// The sockets of the sandbox that agents share.
static AGENT_SOCKETS: LazyLock<Arc<SocketList>> = LazyLock::new(Arc::default);

#[derive(Debug)]
pub(super) struct FilteredSandbox {
    pub(super) entry: SandboxEntry,
    /// Also with the machine's network, they tell an emulated device from a service for which the clock has to wait.
    sockets: Arc<SocketList>,
    /// The redirects by which the devices answer a ping.
    pings: Vec<Redirect>,
    supervisor: Arc<Supervisor>,
    /// The supervisor ends when this is closed. From then on, the kernel refuses each call that it was asked about.
    _running: PipeWriter,
}

/// What the helper does in place of joining namespaces.
#[derive(Debug, Deserialize, Serialize)]
pub(super) struct FilterPlan {
    rules: FileRules,
    asked: AskedCalls,
    has_library: bool,
    /// The private home for the password file, with the library that puts it there.
    account: Option<(OsString, String)>,
}

impl FilteredSandbox {
    pub(super) fn start(folder: &Path, reach: &Reach) -> io::Result<Self> {
        let network =
            if reach.network == NetworkReach::Agents { agents::reach().network } else { reach.network };
        let sockets = match (network, reach.devices.first()) {
            (_, Some(_)) => Arc::new(SocketList::with_redirects()),
            (NetworkReach::Host, None) if reach.device_ports.is_empty() => Arc::clone(&AGENT_SOCKETS),
            (NetworkReach::Own(HostWatch::BeyondLoopback), None) => Arc::clone(&AGENT_SOCKETS),
            (_, None) => Arc::default(),
        };

        let mut plan = EntryPlan::new(reach);
        plan.add_temporary_folder(folder, reach)?;
        let (wrappers, replacements) = sort_replacements(folder, reach)?;
        let is_redirected = !reach.devices.is_empty() || !wrappers.is_empty();
        let has_library = is_redirected || reach.layout().is_none() && suits_programs(folder);
        let is_read_only = matches!(reach.files, FileReach::Private);
        let homes = if is_read_only {
            PrivateHomes::create(folder, reach.writable_paths())?
        } else {
            PrivateHomes::default()
        };
        plan.variables
            .extend(homes.of_variable.iter().map(|home| ("HOME".to_owned(), home.view.clone().into())));
        plan.current = homes.of_current.as_ref().map(|current| current.view.clone().into());
        let account = match &homes.of_account {
            Some(home) => {
                HomeLibrary::install(folder)?.map(|it| (home.view.clone().into(), it.preload_after(None)))
            }
            None => None,
        };
        let files = FilePolicy::new(folder, reach, replacements, homes);
        if has_library {
            fs::write(folder.join(LIBRARY_FILE), LIBRARY)?;
            plan.variables.push((WRAPPERS_VARIABLE.to_owned(), wrappers));
            plan.variables.push((REPLACED_VARIABLE.to_owned(), files.replaced_names()));
        }
        let asked = AskedCalls {
            every_send: reach.watch() == HostWatch::Every,
            changes: is_read_only,
            allows_every_family: network == NetworkReach::Host,
        };
        plan.filter = Some(FilterPlan { rules: file_rules::for_reach(reach)?, asked, has_library, account });
        plan.save(folder)?;

        // A kernel with Yama lets us read the memory only of our descendants, and a daemon must stay one.
        fencelab_base::process::adopt_orphans()?;
        let policy = FilterPolicy {
            network: NetworkPolicy::new(network, reach, Arc::clone(&sockets)),
            files,
            services: reach.services.clone(),
        };
        let (supervisor, _running) = Supervisor::start(folder, policy)?;
        let local = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
        let pings = reach
            .devices
            .iter()
            .map(|it| Redirect { shown: SocketAddr::new(it.address, 0), local })
            .collect();
        let entry =
            SandboxEntry { folder: folder.to_owned(), namespaces: Vec::new(), keeper_for_forks: None };
        Ok(Self { entry, sockets, pings, supervisor, _running })
    }

    pub(super) fn network(&self) -> Network {
        Network::of_list(Arc::clone(&self.sockets))
    }

    pub(super) fn variables(&self) -> BTreeMap<String, String> {
        let redirects = self.sockets.redirects().into_iter().chain(self.pings.iter().copied());
        let lines =
            String::from_iter(redirects.map(|Redirect { shown, local }| format!("{shown}\n{local}\n")));
        BTreeMap::from_iter((!lines.is_empty()).then(|| (REDIRECTS_VARIABLE.to_owned(), lines)))
    }

    pub(super) fn blocked(&self) -> BlockedAttempts {
        self.supervisor.blocked()
    }
}

/// Returns the library's table of the programs that have wrappers, and the files that the supervisor opens in the place of others.
fn sort_replacements(folder: &Path, reach: &Reach) -> io::Result<(OsString, Vec<(PathBuf, PathBuf)>)> {
    let (mut wrappers, mut files) = (OsString::new(), Vec::new());
    let own_folder = channels::own_folder();
    for (file, place) in &reach.replacements {
        if own_folder.as_ref().is_some_and(|own| {
            place.parent().is_some_and(|it| it.canonicalize().is_ok_and(|it| it.starts_with(own)))
        }) {
            fs::remove_file(place)?;
            symlink(file, place)?;
        } else if is_program(place) {
            wrappers.extend([place.as_os_str(), "\n".as_ref(), file.as_os_str(), "\n".as_ref()]);
        } else if file != place {
            files.push((file.clone(), place.clone()));
        }
    }
    files.extend(reach.has_own_hosts().then(|| (folder.join(HOSTS_FILE), "/etc/hosts".into())));
    let bundles = reach.bundles.iter().filter(|bundle| bundle.exists());
    files.extend(bundles.map(|bundle| (folder.join(AUTHORITY_FILE), bundle.clone())));
    Ok((wrappers, files))
}

impl FilterPlan {
    /// Restricts this thread, which has to become the program, and hands the filter's listener to the supervisor.
    pub(super) fn enforce(&self, folder: &Path, command: &mut Command) -> io::Result<()> {
        if self.has_library {
            add_library(command, folder.join(LIBRARY_FILE).as_os_str());
        }
        // A command that is kept from the settings of ssh has such a home already.
        if let Some((home, library)) = &self.account
            && std::env::var_os(HOME_VARIABLE).is_none()
        {
            add_library(command.env(HOME_VARIABLE, home), library.as_ref());
        }

        let connection = step("reaching fencelab", supervisor::connect(folder))?;
        self.rules.enforce()?;
        supervisor::submit(connection, &self.asked.program())
    }
}

/// Lets a command preload a library after those that it has.
fn add_library(command: &mut Command, library: &OsStr) {
    let given = command.get_envs().find(|(name, _)| *name == PRELOAD_VARIABLE).and_then(|(_, value)| value);
    let mut libraries =
        given.map(ToOwned::to_owned).or_else(|| std::env::var_os(PRELOAD_VARIABLE)).unwrap_or_default();
    libraries.extend([if libraries.is_empty() { "" } else { ":" }.as_ref(), library]);
    command.env(PRELOAD_VARIABLE, libraries);
}

/// Checks that this machine allows such a sandbox, or returns why not.
pub(super) fn check_support() -> Result<(), String> {
    check_listener()?;
    if !FileRules::are_supported() {
        return Err("it needs Landlock, which came with Linux 5.13".to_owned());
    }
    let scope = fs::read_to_string("/proc/sys/kernel/yama/ptrace_scope").unwrap_or_default();
    if matches!(scope.trim(), "2" | "3") || !Caller::can_read_memory() {
        return Err(
            "it has to read the memory of its child processes, which kernel.yama.ptrace_scope may forbid"
                .to_owned(),
        );
    }
    Ok(())
}

/// Checks that a filter can ask fencelab about system calls, or returns why not.
fn check_listener() -> Result<(), String> {
    static SUPPORT: OnceLock<Result<(), String>> = OnceLock::new();
    SUPPORT.get_or_init(try_listener).clone()
}

fn try_listener() -> Result<(), String> {
    if calls::ARCHITECTURE.is_none() || LIBRARY.is_empty() {
        return Err("it needs x86-64 or AArch64, and the GNU C library".to_owned());
    }
    // A filter holds only for the thread that installs it.
    if let Ok(Err(error)) = std::thread::spawn(install_idle_filter).join() {
        return Err(format!("seccomp refuses a listener, as it does inside another such sandbox: {error}"));
    }
    Ok(())
}

fn install_idle_filter() -> io::Result<()> {
    nix::sys::prctl::set_no_new_privs()?;
    bpf::filter_system_calls(&[bpf::end_with(nix::libc::SECCOMP_RET_ALLOW)]).map(drop)
}

/// Returns whether a program may load the library. A script may, and so may a file that cannot be read.
pub(super) fn loads_library(program: &Path) -> bool {
    let mut start = Vec::new();
    let is_read = File::open(program).and_then(|file| file.take(4096).read_to_end(&mut start)).is_ok();
    // The path of the loader follows the program headers.
    !is_read || !start.starts_with(b"\x7fELF") || String::from_utf8_lossy(&start).contains("/ld-linux")
}
