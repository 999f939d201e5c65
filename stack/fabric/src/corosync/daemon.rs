//! Starts the corosync process of a node, and reads its statistics.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use rust_corosync::cmap::{self, Data, Map};

use crate::measure::ResourceUsage;
use crate::ring::RingStatistics;
use crate::transport::Error;

use super::config::CorosyncConfig;

/// The only place where corosync looks for its configuration.
const CONFIG: &str = "/etc/corosync/corosync.conf";
/// The log of corosync. The folder is private to the node.
const LOG: &str = "/run/fencelab-corosync.log";
/// The folder in which corosync shares memory with its clients.
const SHARED_MEMORY: &str = "/dev/shm";
/// The number of log lines that an error quotes.
const QUOTED_LOG_LINES: usize = 3;

/// Returns the path of the corosync program.
///
/// # Errors
/// It is not installed.
pub(super) fn program() -> Result<PathBuf, Error> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .chain(["/usr/sbin", "/sbin", "/usr/local/sbin"].map(PathBuf::from))
        .map(|folder| folder.join("corosync"))
        .find(|file| file.is_file())
        .ok_or_else(|| {
            Error::NoDevice("corosync was not found; install it (apt-get install corosync)".to_owned())
        })
}

/// A running corosync process, which is killed when this is dropped.
pub(super) struct CorosyncDaemon {
    child: Child,
    stats: Option<cmap::Handle>,
}

impl CorosyncDaemon {
    /// Starts corosync. It may not be ready yet when this returns.
    ///
    /// # Errors
    /// The configuration is invalid, or the system refuses.
    pub(super) fn start(config: &CorosyncConfig<'_>) -> Result<Self, Error> {
        config.check()?;
        remove_stale_memory()?;
        fs::write(CONFIG, config.to_string()).map_err(Error::system(CONFIG))?;
        let log = fs::File::create(LOG).map_err(Error::system(LOG))?;
        let program = program()?;
        let child = Command::new(&program)
            .arg("-f")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .map_err(Error::system(program.display().to_string()))?;
        Ok(Self { child, stats: None })
    }

    /// # Errors
    /// corosync has ended. The error quotes its last log lines.
    pub(super) fn check(&mut self) -> Result<(), Error> {
        let Some(status) = self.child.try_wait().map_err(Error::system("corosync"))? else { return Ok(()) };
        let log = fs::read_to_string(LOG).unwrap_or_default();
        let lines: Vec<&str> = log.lines().filter(|line| !line.trim().is_empty()).collect();
        let last = lines.get(lines.len().saturating_sub(QUOTED_LOG_LINES)..).unwrap_or_default().join("; ");
        Err(Error::Unfit(format!("corosync exited ({status}): {last}")))
    }

    /// Returns the processor time that its threads have used so far.
    pub(super) fn usage(&self) -> ResourceUsage {
        let process = Path::new("/proc").join(self.child.id().to_string());
        let mut usage = ResourceUsage::default();
        let mut nanoseconds = 0_u64;
        // A thread may end while it is read. It has then used too little to matter.
        for thread in fs::read_dir(process.join("task")).into_iter().flatten().flatten() {
            let read = |file: &str| fs::read_to_string(thread.path().join(file)).unwrap_or_default();
            let field =
                |text: &str| text.split_whitespace().next().and_then(|field| field.parse::<u64>().ok());
            nanoseconds = nanoseconds.saturating_add(field(&read("schedstat")).unwrap_or_default());
            let status = read("status");
            let switches = |name: &str| -> i64 {
                let line = status.lines().find_map(|line| line.strip_prefix(name));
                line.and_then(|value| value.trim().parse().ok()).unwrap_or_default()
            };
            usage.waits += switches("voluntary_ctxt_switches:");
            usage.preemptions += switches("nonvoluntary_ctxt_switches:");
        }
        let share = kernel_share(&fs::read_to_string(process.join("stat")).unwrap_or_default());
        let used = crate::load::seconds(nanoseconds);
        ResourceUsage { user: used * (1.0 - share), system: used * share, ..usage }
    }

    /// Returns the statistics of its ring (cmap_keys(7), stats.srp).
    ///
    /// # Errors
    /// corosync does not answer.
    pub(super) fn statistics(&mut self) -> Result<RingStatistics, Error> {
        let failed = |error| Error::Unfit(format!("corosync's statistics (cmap): {error}"));
        let handle = match &self.stats {
            Some(handle) => handle,
            None => self.stats.insert(cmap::initialize(Map::Stats).map_err(failed)?),
        };
        let counter = |name: &str| match cmap::get(handle, &format!("stats.srp.{name}")).map_err(failed)? {
            Data::UInt64(value) => Ok(value),
            Data::UInt32(value) => Ok(value.into()),
            _ => Err(Error::Unfit(format!("corosync's stats.srp.{name} is not a number"))),
        };
        let losses =
            ["operational_token_lost", "gather_token_lost", "commit_token_lost", "recovery_token_lost"];
        Ok(RingStatistics {
            tokens: counter("orf_token_rx")?,
            // corosync does not count these.
            token_retransmits: 0,
            missed: 0,
            token_losses: losses.into_iter().map(counter).sum::<Result<u64, Error>>()?,
            sent: counter("mcast_tx")?,
            retransmits: counter("mcast_retx")?,
            delivered: 0,
            rings: counter("operational_entered")?,
            malformed: counter("rx_msg_dropped")?,
            lost: 0,
        })
    }
}

impl Drop for CorosyncDaemon {
    fn drop(&mut self) {
        // The client must end before its server.
        self.stats = None;
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the kernel's share of the processor time in a `stat` file. utime and stime are the fields 14 and
/// 15, and the name before them may hold anything (proc_pid_stat(5)).
fn kernel_share(stat: &str) -> f64 {
    /// The number of fields between the name and utime.
    const FIELDS_BEFORE_UTIME: usize = 11;
    let after_name = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let mut fields =
        after_name.split_whitespace().skip(FIELDS_BEFORE_UTIME).map_while(|field| field.parse::<f64>().ok());
    let user = fields.next().unwrap_or_default();
    let system = fields.next().unwrap_or_default();
    if user + system > 0.0 { system / (user + system) } else { 0.0 }
}

/// Removes the shared memory that a killed corosync has left behind, which nothing else would free.
fn remove_stale_memory() -> Result<(), Error> {
    for entry in fs::read_dir(SHARED_MEMORY).map_err(Error::system(SHARED_MEMORY))?.flatten() {
        if entry.file_name().to_string_lossy().starts_with("qb-") {
            let path = entry.path();
            let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
            removed.map_err(Error::system(path.display().to_string()))?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::kernel_share;

    #[test]
    fn the_name_of_a_process_may_hold_anything() {
        let stat = "4 (a) b ) S 1 4 4 0 -1 4194560 1 2 3 4 30 10 0 0 20 0 1 0";
        assert!((kernel_share(stat) - 0.25).abs() < 1e-9);
        assert!(kernel_share("").abs() < 1e-9);
        assert!(kernel_share("4 (a").abs() < 1e-9);
    }
}
