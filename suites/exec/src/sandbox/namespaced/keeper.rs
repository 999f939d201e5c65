//! Starts the keeper of a sandbox, and talks to it.

use std::io::{self, BufRead, BufReader, Write};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use fencelab_base::process::ProcessGroup;
use fencelab_serve::Network;

use super::keeping::{KEEP, KeeperPlan, MAP_IDS, READY};
use crate::namespaces::map_ids;
use crate::sandbox::entry::helper_command;
use crate::sandbox::{OtherHost, SandboxError, WATCH_FAILURE};

const PLAN_FILE: &str = "keeper.json";
/// How long the keeper may take to make a socket. It only guards against hangs.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(60);

/// The process that keeps the namespaces of a sandbox alive. It ends when this is dropped, or this process ends.
#[derive(Debug)]
pub(super) struct Keeper {
    process: ProcessGroup,
    pub(super) network: Network,
    output: BufReader<UnixStream>,
}

impl Keeper {
    /// Starts a keeper in `folder`, and waits until it is ready.
    pub(super) fn start(folder: &Path, plan: &KeeperPlan) -> Result<Self, SandboxError> {
        std::fs::write(folder.join(PLAN_FILE), serde_json::to_vec(plan).map_err(io::Error::from)?)?;
        let (mut channel, their_channel) = UnixStream::pair()?;
        channel.set_read_timeout(Some(SOCKET_TIMEOUT))?;
        let (output, their_output) = fencelab_base::process::output_stream()?;
        let mut command = helper_command();
        command.arg0("fencelab").args([KEEP, PLAN_FILE]).env_clear().current_dir(folder);
        command.stdin(OwnedFd::from(their_channel)).stdout(their_output).stderr(Stdio::null());

        let process =
            fencelab_clock::start_program(|| ProcessGroup::spawn(command), |group| Some(group.id()))?;
        let network = Network::of_peer(channel.try_clone()?);
        let mut keeper = Self { process, network, output: BufReader::new(output) };
        loop {
            match keeper.read_line()?.as_str() {
                READY => return Ok(keeper),
                MAP_IDS => {
                    map_ids(keeper.process.id())
                        .map_err(|error| SandboxError::NoNamespaces(error.to_string()))?;
                    channel.write_all(b"\n")?;
                }
                "" => return Err(SandboxError::NoNamespaces("its process was killed".to_owned())),
                why => return Err(SandboxError::NoNamespaces(why.to_owned())),
            }
        }
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    pub(super) fn has_ended(&mut self) -> bool {
        !matches!(self.process.try_wait(), Ok(None))
    }

    /// Asks for the hosts that programs have tried to reach.
    pub(super) fn other_hosts(&mut self) -> io::Result<Vec<OtherHost>> {
        let answer = self.output.get_mut().write_all(b"\n").and_then(|()| self.read_line());
        let hosts = answer.ok().and_then(|line| serde_json::from_str(&line).ok());
        hosts.ok_or_else(|| io::Error::other(WATCH_FAILURE))
    }

    fn read_line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.output.read_line(&mut line).map_err(fencelab_base::process::explain_timeout)?;
        Ok(line.trim().to_owned())
    }
}
