//! Gives each node on this machine a set of namespaces. It gets an address, a link that can be cut, and
//! private copies of the folders that programs such as corosync always use.
//!
//! The nodes' links meet at a bridge in one more network namespace. None of this has a name on the machine:
//! each set is held by a process (`unshare` of util-linux) that ends when its standard input does. So
//! everything is gone when the benchmark ends, however it ends. Each set is also a PID namespace, so its
//! processes end with it. A user namespace replaces the rights of root.

use std::ffi::OsString;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{IpAddr, Ipv4Addr};
use std::os::unix::net::UnixStream;
use std::process::{ChildStdin, Command, Stdio};

use fencelab_base::process::{ProcessGroup, adopt_orphans, explain_timeout, output_stream};

use crate::transport::{Error, NodeId};

/// A file that exists only inside such namespaces, so that a process can tell that it is in one.
#[cfg(feature = "corosync")]
pub(crate) const MARK: &str = "/run/fencelab-node";
/// The number of nodes for which there are addresses.
const NODES_MAX: usize = 250;

/// A script that prints its process id as it is seen from outside, because `/proc` is still the outer one.
const PRINT_PID: &str = "read -r pid rest < /proc/self/stat; echo \"$pid\"";

/// The script that sets up the bridge.
const HUB_SCRIPT: &str = "ip link set lo up; ip link add br0 type bridge; ip link set br0 up";

/// The script that sets up a node's folders and the mark. Folders that the machine lacks are not needed.
const NODE_SCRIPT: &str = "mount -t proc proc /proc; for folder in /run /dev/shm /var/lib/corosync /etc/corosync; do \
    if [ -d $folder ]; then mount -t tmpfs tmpfs $folder; fi; done; \
    : > /run/fencelab-node; mount -t sysfs sysfs /sys; ip link set lo up";

/// The script that sets up a node's link after it has read its address. Multicast needs an explicit route.
const LINK_SCRIPT: &str = "read -r address; ip addr add \"$address\" dev eth0; ip link set eth0 up; \
    ip route add 224.0.0.0/4 dev eth0; echo up";

/// The namespaces of all nodes, which end when this is dropped.
pub struct NodeNamespaces {
    // The fields are dropped in this order.
    nodes: Vec<NamespaceHolder>,
    /// The namespaces that hold the bridge.
    hub: NamespaceHolder,
    is_root: bool,
}

impl NodeNamespaces {
    /// Creates a set of namespaces for each node, and links them.
    ///
    /// From then on this process adopts the orphans among its descendants (`PR_SET_CHILD_SUBREAPER`), so that the namespaces end
    /// even where process 1 reaps none.
    ///
    /// # Errors
    /// There are too many nodes, a program is missing, or the system refuses.
    pub fn create(count: usize) -> Result<Self, Error> {
        if count > NODES_MAX {
            return Err(Error::Unfit(format!(
                "{count} nodes were requested, but at most {NODES_MAX} can have their own namespaces"
            )));
        }
        adopt_orphans().map_err(Error::system("adopting the processes of the nodes (prctl(2))"))?;
        let is_root = rustix::process::geteuid().is_root();
        let mut unshare = Command::new("unshare");
        if !is_root {
            unshare.arg("--map-root-user");
        }
        unshare.args(["--net", "--mount", "--pid", "--fork", "--kill-child", "--", "sh", "-ec"]);
        unshare.arg(format!("{HUB_SCRIPT}; {PRINT_PID}; exec cat"));
        let hub = NamespaceHolder::start(unshare, "the bridge between the nodes")?;
        let mut all = Self { nodes: Vec::new(), hub, is_root };
        (0..count).try_for_each(|node| all.add(node))?;
        Ok(all)
    }

    /// Returns a node's address inside its namespaces.
    #[must_use]
    pub fn address(node: NodeId) -> IpAddr {
        let last = u8::try_from(node + 1).unwrap_or(u8::MAX);
        Ipv4Addr::new(10, 77, 0, last).into()
    }

    /// Returns the prefix that makes a command run in a node's namespaces. The command must name its program
    /// by an absolute path.
    #[must_use]
    pub fn enter(&self, node: NodeId) -> Vec<OsString> {
        let Some(holder) = self.nodes.get(node) else { return Vec::new() };
        let mut words = self.nsenter(holder);
        words.extend(["--mount", "--uts", "--ipc", "--net", "--pid", "--"].map(OsString::from));
        words
    }

    /// Adds a node: its namespaces are children of the hub's, so that they have its rights and end with it.
    fn add(&mut self, node: NodeId) -> Result<(), Error> {
        // The script prints its process id, and then waits for its address.
        let mut words = self.nsenter(&self.hub);
        words.extend(["--net", "--pid", "--", "unshare"].map(OsString::from));
        words.extend(
            ["--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "--kill-child"].map(OsString::from),
        );
        let script = format!("{PRINT_PID}; {NODE_SCRIPT}; {LINK_SCRIPT}; exec cat");
        words.extend(["--", "sh", "-ec"].map(OsString::from));
        words.push(script.into());
        let what = format!("the namespaces of node {node}");
        let mut holder = NamespaceHolder::start(command(&words), &what)?;
        // A veth pair is the cable: `eth0` in the node, and `nodeN` on the bridge.
        let mut veth = self.nsenter(&self.hub);
        let add_link =
            format!("--net -- ip link add node{node} type veth peer name eth0 netns {}", holder.pid);
        veth.extend(add_link.split(' ').map(OsString::from));
        run(&veth, &what)?;
        let mut port = self.nsenter(&self.hub);
        let join_bridge = format!("--net -- ip link set node{node} master br0 up");
        port.extend(join_bridge.split(' ').map(OsString::from));
        run(&port, &what)?;
        // Now that `eth0` exists, the script gets its address, and answers when the link is up.
        holder.exchange(&format!("{}/24", Self::address(node)), &what)?;
        self.nodes.push(holder);
        Ok(())
    }

    fn nsenter(&self, holder: &NamespaceHolder) -> Vec<OsString> {
        let mut words = vec!["nsenter".into(), format!("--target={}", holder.pid).into()];
        if !self.is_root {
            words.extend(["--user".into(), "--preserve-credentials".into()]);
        }
        words
    }
}

/// The processes that hold a set of namespaces. Dropping it kills them.
struct NamespaceHolder {
    _processes: ProcessGroup,
    /// They also end when this is closed, as it is when this process is killed.
    input: ChildStdin,
    output: BufReader<UnixStream>,
    errors: UnixStream,
    /// The id of the first process in the namespaces, as this process sees it.
    pid: u32,
}

impl NamespaceHolder {
    fn start(command: Command, what: &str) -> Result<Self, Error> {
        let program = command.get_program().to_string_lossy().into_owned();
        let mut holder =
            Self::spawn(command).map_err(Error::system(format!("{what}: `{program}` of util-linux")))?;
        let line = holder.read_line(what)?;
        holder.pid =
            line.parse().map_err(|_| Error::Unfit(format!("{what}: `{line}` is not a process id")))?;
        Ok(holder)
    }

    fn spawn(mut command: Command) -> io::Result<Self> {
        let (output, stdout) = output_stream()?;
        let (errors, stderr) = output_stream()?;
        command.stdin(Stdio::piped()).stdout(stdout).stderr(stderr);
        let mut processes = ProcessGroup::spawn(command)?;
        let input = processes.take_stdin()?;
        Ok(Self { _processes: processes, input, output: BufReader::new(output), errors, pid: 0 })
    }

    /// Sends it a line, and waits for one.
    fn exchange(&mut self, line: &str, what: &str) -> Result<(), Error> {
        // If it has ended, the read reports why.
        let _ = writeln!(self.input, "{line}");
        self.read_line(what).map(drop)
    }

    /// Returns its next line. If it has ended, its error output becomes the error.
    fn read_line(&mut self, what: &str) -> Result<String, Error> {
        let mut line = String::new();
        self.output.read_line(&mut line).map_err(explain_timeout).map_err(Error::system(what))?;
        if line.ends_with('\n') {
            return Ok(line.trim_end().to_owned());
        }
        let mut why = String::new();
        // The hint below helps even without the reason.
        let _ = self.errors.read_to_string(&mut why);
        Err(Error::Unfit(format!(
            "{what}: {}; run as root, or on a machine that allows user namespaces (unshare(1), ip(8))",
            why.trim().replace('\n', "; ")
        )))
    }
}

/// Cuts the link of the namespaces that this process is in, or restores it.
///
/// # Errors
/// The system refuses.
#[cfg(feature = "corosync")]
pub(crate) fn cut(is_cut: bool) -> Result<(), Error> {
    let ip =
        |words: &str| run(&words.split(' ').map(OsString::from).collect::<Vec<_>>(), "the link of the node");
    if is_cut {
        return ip("ip link set eth0 down");
    }
    ip("ip link set eth0 up")?;
    // The kernel removed the route when the link went down.
    ip("ip route replace 224.0.0.0/4 dev eth0")
}

/// Returns a command that consists of these words.
pub(crate) fn command(words: &[OsString]) -> Command {
    let mut words = words.iter();
    let mut command = Command::new(words.next().cloned().unwrap_or_default());
    command.args(words);
    command
}

fn run(words: &[OsString], what: &str) -> Result<(), Error> {
    let mut why = Vec::new();
    let mut run_to_end = || {
        let (mut errors, stderr) = output_stream()?;
        let mut command = command(words);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(stderr);
        let mut processes = ProcessGroup::spawn(command)?;
        errors.read_to_end(&mut why).map_err(explain_timeout)?;
        processes.wait()
    };
    if run_to_end().map_err(Error::system(what))?.success() {
        return Ok(());
    }
    let why = String::from_utf8_lossy(&why);
    Err(Error::Unfit(format!("{what}: {}", why.trim().replace('\n', "; "))))
}

#[cfg(test)]
mod tests {
    use super::NodeNamespaces;

    #[test]
    fn nodes_have_addresses_of_their_own() {
        let all: std::collections::BTreeSet<_> = (0..250).map(NodeNamespaces::address).collect();
        assert_eq!(all.len(), 250);
        assert!(NodeNamespaces::create(251).is_err());
    }
}
