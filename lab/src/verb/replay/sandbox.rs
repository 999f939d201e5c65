//! Seals a replayed command off, so that it can reach nothing real.

use std::net::SocketAddr;
use std::path::{Component, Path, PathBuf};

use fencelab_exec::sandbox::{ClientLayout, ClientNetwork, ClientSandbox};
use fencelab_exec::testability::named_programs;

use super::route::ClientRoute;
use crate::exit::{ExitKind, OrExit, VerbError};
use crate::ssh_wrapper::SshWrapper;

/// What a failed command is told about its sandbox.
pub(super) const ADVICE: &str = "the sandbox hides this machine's Unix sockets and named pipes from the command. If the command needs \
     one, for example a password manager's socket, add --allow-socket PATH";

/// A command that is to get a sandbox.
pub(super) struct SealedCommand<'a> {
    /// The name of its transcript.
    pub(super) name: &'a str,
    pub(super) words: &'a [String],
    pub(super) route: &'a ClientRoute,
    /// The paths of `--allow-socket`.
    pub(super) allowed: &'a [PathBuf],
    pub(super) ssh: Option<&'a SshWrapper>,
}

impl SealedCommand<'_> {
    /// Makes the sandbox, unless the command has placeholders. `terminal` is that of a replayed serial line.
    pub(super) fn start(&self, terminal: Option<&Path>) -> Result<Option<ClientSandbox>, VerbError> {
        let mut network = Some(ClientNetwork { is_watched: true, ..ClientNetwork::default() });
        let mut replacements = Vec::new();
        // A command that cannot reach its device over the network also runs on a machine without user namespaces.
        let mut is_optional = false;
        match self.route {
            ClientRoute::Given(_) => return Ok(None),
            ClientRoute::Isolated { address, name } => {
                let device_address = Some(address.ip());
                network = Some(ClientNetwork { device_name: name.clone(), device_address, is_watched: true });
                replacements = self.ssh_files(name.as_deref(), *address)?;
            }
            ClientRoute::StandIns { is_optional: may_do_without } => is_optional = *may_do_without,
            ClientRoute::SerialPort(port) => {
                let places =
                    terminal.map(Path::to_owned).into_iter().chain(port.as_deref().and_then(place_in_dev));
                replacements.extend(places.filter_map(|place| Some((terminal?.to_owned(), place))));
                replacements.dedup();
                is_optional = self.words.iter().any(|word| word.contains("{path}"));
            }
        }

        let sealed = Some(self.allowed.to_vec());
        match ClientSandbox::start(&ClientLayout {
            programs: named_programs(self.words),
            network,
            sealed,
            replacements,
        }) {
            Ok(sandbox) => Ok(Some(sandbox)),
            Err(error) if is_optional => {
                crate::terminal::print_notice(format!(
                    "warning: the command can reach real devices, because {error}"
                ));
                Ok(None)
            }
            Err(error) => {
                let placeholders = if terminal.is_some() { "{path}" } else { "{host} and {port}" };
                let words = format!(
                    "{}: the command might reach the real device, so {error}; or put {placeholders} in the \
                     command",
                    self.name
                );
                Err(VerbError::new(ExitKind::Refused, words))
            }
        }
    }

    fn ssh_files(
        &self,
        name: Option<&str>,
        address: SocketAddr,
    ) -> Result<Vec<(PathBuf, PathBuf)>, VerbError> {
        self.ssh.map_or(Ok(Vec::new()), |ssh| ssh.replacements(name, address).or_exit(ExitKind::System))
    }
}

/// Returns the path at which a sandbox can show a terminal in place of the recorded port. That port may be a link to a
/// device, and need not exist on this machine.
pub(super) fn place_in_dev(port: &str) -> Option<PathBuf> {
    let path =
        if port.starts_with("/dev/") { PathBuf::from(port) } else { Path::new(port).canonicalize().ok()? };
    let is_direct = path.components().all(|part| part != Component::ParentDir);
    // The transcript may be a stranger's, and must not replace `/dev/null` or a file in `/dev/shm`.
    let is_in_use = [
        "fd", "full", "log", "null", "ptmx", "random", "shm", "stderr", "stdin", "stdout", "tty", "urandom",
        "zero",
    ]
    .iter()
    .any(|name| path.starts_with(Path::new("/dev").join(name)));
    (path.starts_with("/dev") && is_direct && !is_in_use && !path.is_dir()).then_some(path)
}
