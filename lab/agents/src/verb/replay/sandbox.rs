//! Decides what a replayed or tested command may reach.

use std::path::{Component, Path, PathBuf};

use fencelab_devices::spec::FaceTransport;
use fencelab_exec::agent_sandbox::bundles_of;
use fencelab_exec::sandbox::{FixedDevice, NetworkReach, Reach};
use fencelab_exec::testability::named_programs;

use super::route::ClientRoute;

/// What a failed command is told about its sandbox.
pub(super) const ADVICE: &str = "the sandbox hides this machine's Unix sockets, named pipes and device files from the command. If the \
     command needs one, for example a password manager's socket, add --allow-socket PATH";

/// Adds to a reach what leads the command `words` to its replay.
pub(super) fn lead_to_replay(
    reach: &mut Reach,
    route: &ClientRoute,
    transport: FaceTransport,
    words: &[String],
) {
    let ClientRoute::Redirected { address, name } = route else { return };
    reach.devices.push(FixedDevice { name: name.clone(), address: address.ip() });
    // A service on the machine's network has a certificate of the usual authorities.
    if transport == FaceTransport::Tls
        && reach.network != NetworkReach::Host
        && reach.hosts.is_empty()
        && reach.bundles.is_empty()
    {
        reach.bundles = bundles_of(&named_programs(words));
    }
}

/// Adds the terminal of a replayed serial line to a reach, also in the place of the recorded port.
pub(super) fn show_terminal(reach: &mut Reach, route: &ClientRoute, terminal: &Path) {
    reach.allowed.push(terminal.to_owned());
    if let ClientRoute::SerialPort(Some(port)) = route {
        reach.replacements.extend(place_in_dev(port).map(|place| (terminal.to_owned(), place)));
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
