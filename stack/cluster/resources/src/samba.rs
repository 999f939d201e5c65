//! The agent for clustered Samba on one node.
//!
//! The monitor only asks the local ctdbd. A question to the whole cluster waits for a node that has lost its power, and then the
//! monitors of all healthy nodes time out.

use std::fs;

use anyhow::{Context, bail, ensure};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::agent::{AgentCall, ManagedService, ResourceAgent};

pub(crate) const AGENT: ResourceAgent = ResourceAgent {
    name: "ctdb-samba",
    about: "Runs CTDB and Samba. Use it as a clone.",
    parameters: &[(
        "daemons",
        Some("smbd"),
        "Those of winbindd, nmbd and smbd that start after CTDB, or none. Their event scripts in CTDB must be off.",
    )],
    open: |call| {
        let daemons: Vec<_> = call
            .get::<String>("daemons")?
            .split_whitespace()
            .filter(|name| *name != "none")
            .map(str::to_owned)
            .collect();
        ensure!(
            daemons.iter().all(|name| ["winbindd", "nmbd", "smbd"].contains(&name.as_str())),
            "the daemons can be winbindd, nmbd and smbd, or none"
        );
        Ok(Box::new(SambaService { call, daemons }))
    },
    has_remains: |_| Ok(["ctdbd", "smbd"].into_iter().any(|program| !processes(program).is_empty())),
};

/// How often a daemon is started. When a clone starts on all nodes at once, each smbd tries to store Samba's version in
/// the cluster, and one that loses the lock for this exits.
const START_ATTEMPTS: u32 = 3;

/// The service of this agent: ctdbd and the Samba daemons of one node.
struct SambaService {
    call: AgentCall,
    daemons: Vec<String>,
}

/// Returns the processes of a program, without those in containers. A file with a process id could be stale or missing.
fn processes(program: &str) -> Vec<Pid> {
    let namespace = fs::read_link("/proc/self/ns/pid").ok();
    let Ok(entries) = fs::read_dir("/proc") else { return Vec::new() };
    let mut processes = Vec::new();
    for entry in entries.flatten() {
        if let Ok(executable) = fs::read_link(entry.path().join("exe"))
            && let Some(name) = executable.file_name().and_then(|name| name.to_str())
            && name.trim_end_matches(" (deleted)") == program
            && fs::read_link(entry.path().join("ns/pid")).ok() == namespace
            && let Ok(id) = entry.file_name().to_string_lossy().parse::<i32>()
        {
            processes.push(Pid::from_raw(id));
        }
    }
    processes
}

fn signal_all(program: &str, signal: Signal) {
    for process in processes(program) {
        let _ = kill(process, signal);
    }
}

fn check_ended(program: &str) -> anyhow::Result<()> {
    ensure!(processes(program).is_empty(), "{program} does not end");
    Ok(())
}

impl SambaService {
    /// Starts a program, and waits until it answers.
    fn start_program(&self, program: &str) -> anyhow::Result<()> {
        let has_ended = || processes(program).is_empty();
        for _ in 0..START_ATTEMPTS {
            if has_ended() {
                self.call.run(&[program], "")?;
            }
            self.call.wait(|| if has_ended() { Ok(()) } else { self.check_answers(program) })?;
            if !has_ended() {
                return Ok(());
            }
        }
        bail!("{program} was started {START_ATTEMPTS} times, and ended each time; its log says why")
    }

    fn check_answers(&self, program: &str) -> anyhow::Result<()> {
        if program == "ctdbd" {
            return self.check_ctdb();
        }
        self.call.run(&["smbcontrol", "--timeout=1", program, "ping"], "").map(drop)
    }

    /// Ends a program. It has half of the remaining time to do so by itself, and is then killed.
    fn stop_program(&self, program: &str) -> anyhow::Result<()> {
        let graceful = self.call.halved();
        if !processes(program).is_empty() {
            // Its own command also makes ctdbd give up the public addresses.
            let is_shutting_down = program == "ctdbd" && graceful.run(&["ctdb", "shutdown"], "").is_ok();
            if !is_shutting_down {
                signal_all(program, Signal::SIGTERM);
            }
        }
        if graceful.wait(|| check_ended(program)).is_err() {
            signal_all(program, Signal::SIGKILL);
            self.call.wait(|| check_ended(program))?;
        }
        Ok(())
    }

    /// Returns all daemons in the order in which they start.
    fn all(&self) -> impl DoubleEndedIterator<Item = &str> {
        std::iter::once("ctdbd").chain(self.daemons.iter().map(String::as_str))
    }

    fn check_ctdb(&self) -> anyhow::Result<()> {
        let state = self.call.run(&["ctdb", "runstate"], "")?;
        ensure!(state.trim() == "RUNNING", "ctdbd is in the state {}", state.trim());
        Ok(())
    }
}

impl ManagedService for SambaService {
    fn programs(&self) -> Vec<&str> {
        self.all().chain(["ctdb"]).collect()
    }

    fn is_running(&self) -> anyhow::Result<bool> {
        let (missing, running): (Vec<_>, Vec<_>) =
            self.all().partition(|program| processes(program).is_empty());
        if running.is_empty() {
            return Ok(false);
        }
        ensure!(missing.is_empty(), "{} has ended", missing.join(" and "));
        self.check_ctdb().map(|()| true)
    }

    fn start(&self) -> anyhow::Result<()> {
        fs::create_dir_all("/run/ctdb").context("cannot make /run/ctdb")?;
        self.all().try_for_each(|program| self.start_program(program))
    }

    fn stop(&self) -> anyhow::Result<()> {
        for program in self.all().rev() {
            self.stop_program(program)?;
        }
        // A ctdbd that was killed leaves its public addresses, which another node now takes.
        let listed = fs::read_to_string("/etc/ctdb/public_addresses").unwrap_or_default();
        let mut addresses =
            listed.lines().filter_map(|line| line.trim().split('/').next()?.parse::<std::net::IpAddr>().ok());
        addresses.try_for_each(|address| {
            self.call.run(&["ip", "address", "flush", "to", &address.to_string()], "").map(drop)
        })
    }
}
