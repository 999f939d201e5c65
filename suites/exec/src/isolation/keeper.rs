//! Holds the namespaces of the isolated network, and the process in them that makes sockets.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::{AsRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fencelab_base::sync::lock;
use fencelab_serve::Network;

use super::helper::{ENTER, KEEP, MAP_IDS, READY};
use crate::namespaces::map_ids;

/// How long the keeper may take to make a socket. It only guards against hangs.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(60);

/// A network with only loopback, which lasts as long as this process.
pub(super) struct IsolatedNetwork {
    helper: PathBuf,
    /// The namespaces that differ from ours, in the order in which a process joins them.
    namespaces: Vec<File>,
    keeper: Mutex<Keeper>,
    has_served: AtomicBool,
}

/// The process that makes sockets. It ends when its channel closes.
struct Keeper {
    process: Child,
    network: Network,
}

impl IsolatedNetwork {
    pub(super) fn start(helper: &Path) -> io::Result<Self> {
        let keeper = Keeper::start(helper, None)?;
        let mut namespaces = Vec::new();
        for name in ["user", "net", "mnt"] {
            let namespace = File::open(format!("/proc/{}/ns/{name}", keeper.process.id()))?;
            if namespace.metadata()?.ino() != fs::metadata(format!("/proc/self/ns/{name}"))?.ino() {
                namespaces.push(namespace);
            }
        }
        Ok(Self {
            helper: helper.to_owned(),
            namespaces,
            keeper: Mutex::new(keeper),
            has_served: AtomicBool::new(false),
        })
    }

    /// Returns the source of its sockets. A keeper that was killed is replaced, because restoring real power may
    /// depend on it.
    pub(super) fn sockets(&self) -> io::Result<Network> {
        self.has_served.store(true, Ordering::Relaxed);
        let mut keeper = lock(&self.keeper);
        if !matches!(keeper.process.try_wait(), Ok(None)) {
            *keeper = Keeper::start(&self.helper, Some(&self.paths()))?;
        }
        Ok(keeper.network.clone())
    }

    pub(super) fn has_served(&self) -> bool {
        self.has_served.load(Ordering::Relaxed)
    }

    pub(super) fn command(&self, program: &OsStr) -> Command {
        let mut command = Command::new(&self.helper);
        command.arg(ENTER).arg(self.paths()).arg(program);
        command
    }

    /// Returns the paths by which another process opens the namespaces, with commas between them.
    fn paths(&self) -> String {
        let path = |file: &File| format!("/proc/{}/fd/{}", std::process::id(), file.as_raw_fd());
        Vec::from_iter(self.namespaces.iter().map(path)).join(",")
    }
}

impl Keeper {
    /// Starts a keeper in these namespaces, or else in new ones, and waits until it is ready.
    fn start(helper: &Path, namespaces: Option<&str>) -> io::Result<Self> {
        let (mut channel, their_channel) = UnixStream::pair()?;
        channel.set_read_timeout(Some(SOCKET_TIMEOUT))?;
        let (answers, their_output) = fencelab_base::process::output_stream()?;
        let mut command = Command::new(helper);
        command.arg0("fencelab").arg(KEEP).args(namespaces).env_clear().current_dir("/").process_group(0);
        command.stdin(OwnedFd::from(their_channel)).stdout(their_output).stderr(Stdio::null());
        let process = fencelab_clock::start_program(move || command.spawn(), |child| Some(child.id()))?;

        for line in BufReader::new(answers).lines() {
            match line.map_err(fencelab_base::process::explain_timeout)?.as_str() {
                MAP_IDS => {
                    map_ids(process.id())?;
                    channel.write_all(b"\n")?;
                }
                READY => return Ok(Self { process, network: Network::of_peer(channel) }),
                why => return Err(io::Error::other(why)),
            }
        }
        Err(io::Error::other("its process was killed"))
    }
}
