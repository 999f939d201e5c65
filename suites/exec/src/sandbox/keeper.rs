//! Starts the keeper of a sandbox, and talks to it.

use std::io::{BufRead, BufReader, Write};
use std::net::Shutdown;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use fencelab_base::process::ProcessGroup;
use fencelab_serve::Network;

use super::SandboxError;
use super::helper::KEEP;
use crate::isolation::helper::{MAP_IDS, READY};
use crate::namespaces::map_ids;
use crate::sandbox_entry::HELPER;

/// How long the keeper may take to make a socket. It only guards against hangs.
const SOCKET_TIMEOUT: Duration = Duration::from_secs(60);

/// The process that keeps the namespaces of a sandbox alive. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Keeper {
    pub(super) process: ProcessGroup,
    pub(super) network: Network,
    channel: UnixStream,
    output: BufReader<UnixStream>,
}

impl Keeper {
    /// Starts a keeper for the plan in `folder`, and waits until it is ready. `user_namespace` is the path of one to join.
    pub(super) fn start(folder: &Path, user_namespace: Option<&str>) -> Result<Self, SandboxError> {
        let (channel, their_channel) = UnixStream::pair()?;
        channel.set_read_timeout(Some(SOCKET_TIMEOUT))?;
        let (output, their_output) = fencelab_base::process::output_stream()?;
        let mut command = Command::new(HELPER.get().ok_or(SandboxError::NoHelper)?);
        command.arg0("fencelab").arg(KEEP).args(user_namespace).env_clear().current_dir(folder);
        command.stdin(OwnedFd::from(their_channel)).stdout(their_output).stderr(Stdio::null());

        let process =
            fencelab_clock::start_program(|| ProcessGroup::spawn(command), |group| Some(group.id()))?;
        let network = Network::of_peer(channel.try_clone()?);
        let mut keeper = Self { process, network, channel, output: BufReader::new(output) };
        loop {
            match keeper.read_line()?.as_str() {
                READY => return Ok(keeper),
                MAP_IDS => {
                    map_ids(keeper.process.id()).map_err(|error| SandboxError::Refused(error.to_string()))?;
                    keeper.channel.write_all(b"\n")?;
                }
                "" => return Err(SandboxError::Refused("its process was killed".to_owned())),
                why => return Err(SandboxError::Refused(why.to_owned())),
            }
        }
    }

    /// Asks the keeper to end, and returns its last line.
    pub(super) fn finish(&mut self) -> std::io::Result<String> {
        self.channel.shutdown(Shutdown::Write)?;
        self.read_line()
    }

    fn read_line(&mut self) -> std::io::Result<String> {
        let mut line = String::new();
        self.output.read_line(&mut line).map_err(fencelab_base::process::explain_timeout)?;
        Ok(line.trim().to_owned())
    }
}
