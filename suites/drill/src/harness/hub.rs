//! The network of a cluster: one switch, with the devices on it and no way out.

use std::fmt::Write as _;
use std::io::{self, BufRead, BufReader, Write};
use std::net::IpAddr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::process::{Child, Stdio};

use fencelab_exec::programs::find_program;
use fencelab_serve::Network;

use crate::{DrillError, inside};

/// A hardware address that no machine has. Frames for it are lost without an answer, as behind a broken switch.
const NOBODY: &str = "02:00:00:00:ff:ff";

/// The namespaces that the machines of a cluster share.
pub(super) struct Hub {
    process: Child,
    /// The source of the devices' sockets.
    pub(super) network: Network,
    cables: usize,
}

impl Hub {
    pub(super) fn start(device_addresses: &[IpAddr]) -> Result<Self, DrillError> {
        let (channel, their_channel) = UnixStream::pair()?;
        let mut command = inside::command(inside::HUB);
        command.stdin(OwnedFd::from(their_channel)).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut hub = Self { process: command.spawn()?, network: Network::of_peer(channel), cables: 0 };

        let mut line = String::new();
        if let Some(output) = hub.process.stdout.take() {
            BufReader::new(output).read_line(&mut line)?;
        }
        if line.trim() != inside::READY {
            return Err(refusal(line.trim()));
        }

        let switch =
            "link set lo up\nlink add switch address 02:00:00:00:ff:00 up type bridge mcast_snooping 0\n";
        configure(hub.id(), &(switch.to_owned() + &addresses_on("switch", device_addresses)))?;
        Ok(hub)
    }

    pub(super) fn id(&self) -> u32 {
        self.process.id()
    }

    /// Returns the path under which the drill reaches a file in the hub's memory.
    pub(super) fn outer_path(&self, name: &str) -> PathBuf {
        PathBuf::from(format!("/proc/{}/root{}/{name}", self.id(), inside::HUB_MEMORY))
    }

    /// Returns the path of that file for the init of a machine.
    pub(super) fn inner_path(name: &str) -> PathBuf {
        Path::new(inside::HUB_MEMORY).join(name)
    }

    /// Connects the network of a process to the switch. A machine keeps its `number` through all boots, so that the
    /// others need not learn a new hardware address.
    pub(super) fn connect(&mut self, process: u32, number: usize, addresses: &[IpAddr]) -> io::Result<()> {
        // The kernel may still be removing the cable of the last boot.
        self.cables += 1;
        let cable = format!("cable{}", self.cables);
        let card = format!("name eth0 address 02:00:00:00:00:{:02x} netns {process}", number + 1);
        configure(
            self.id(),
            &format!("link add {cable} type veth peer {card}\nlink set {cable} master switch up\n"),
        )?;
        configure(process, &format!("link set lo up\nlink set eth0 up\n{}", addresses_on("eth0", addresses)))
    }
}

impl Drop for Hub {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// Returns the error for a machine that refuses namespaces.
pub(super) fn refusal(reason: &str) -> DrillError {
    DrillError::Machine(format!(
        "a drill needs user namespaces, and this machine cannot create the nodes ({reason}). {}",
        fencelab_exec::namespaces::HOW_TO_ALLOW
    ))
}

/// Returns the commands that give an interface addresses, and make all others its neighbours.
fn addresses_on(interface: &str, addresses: &[IpAddr]) -> String {
    let mut commands = String::new();
    for address in addresses {
        let (flags, everything) = if address.is_ipv4() { ("", "0.0.0.0/0") } else { ("nodad", "::/0") };
        let _ = writeln!(commands, "address replace {address} dev {interface} {flags}");
        let _ = writeln!(commands, "route replace {everything} dev {interface}");
    }
    commands
}

/// Makes the machine of a process lose all that it sends to these addresses.
pub(super) fn block(process: u32, addresses: &[IpAddr]) -> io::Result<()> {
    let command = |address| format!("neighbour replace {address} dev eth0 lladdr {NOBODY} nud permanent\n");
    configure(process, &String::from_iter(addresses.iter().map(command)))
}

/// Undoes [`block`].
pub(super) fn unblock(process: u32, addresses: &[IpAddr]) -> io::Result<()> {
    let command = |address| format!("neighbour delete {address} dev eth0\n");
    configure(process, &String::from_iter(addresses.iter().map(command)))
}

/// Takes the machine of a process off the network, so that its kernel cannot say goodbye when its daemons are killed.
pub(super) fn disconnect(process: u32) -> io::Result<()> {
    configure(process, "link set eth0 down\n")
}

/// Runs commands of ip(8) in the network of a process.
fn configure(process: u32, commands: &str) -> io::Result<()> {
    if commands.is_empty() {
        return Ok(());
    }

    let program = find_program("ip").ok_or_else(|| io::Error::other("ip is missing; install iproute2"))?;
    let mut command = inside::command(inside::IN_NETWORK);
    command.arg(process.to_string()).arg(program).args(["-batch", "-"]);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    // If this fails, the output says why.
    let _ = child.stdin.take().map(|mut input| input.write_all(commands.as_bytes()));

    let output = child.wait_with_output()?;
    if output.status.success() {
        return Ok(());
    }
    let said = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).replace('\n', " ");
    Err(io::Error::other(format!(
        "cannot set up the network of the nodes, which needs the kernel modules veth and bridge: {}",
        said.trim()
    )))
}
