//! The devices and nodes of a lab, and what may be done with them. `lab_file` reads them from `lab.toml`.

mod identity;
mod load;
pub(crate) mod logins;

use std::collections::BTreeMap;
use std::fmt;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};

use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{ConsoleCarrier, ConsoleFace, DeviceLogin, DeviceSpec, Power, PowerCommand};
use fencelab_link::{LinkTarget, SshLogin, StreamTransport};
use fencelab_suites::Action;

use crate::Error;
pub(crate) use load::{Load, LoadAt};
use logins::LoginTable;

/// The devices and nodes of a lab, from a validated lab file.
pub struct LabInventory {
    /// Its devices, in the order of their names.
    pub devices: Vec<Arc<RealDevice>>,
    /// Its nodes, in the order of their names.
    pub nodes: Vec<Arc<LabNode>>,
    pub(crate) text: String,
    pub(crate) protected_outlets: Vec<NodeOutlet>,
    pub(crate) protected_serials: Vec<String>,
}

impl LabInventory {
    /// Returns whether `[protect]` covers an outlet, under whatever entry.
    pub(crate) fn protects(&self, outlet: &NodeOutlet) -> bool {
        let is_protected = |device: &RealDevice| {
            let serial = identity::normal_serial(&device.serial);
            self.protected_serials.iter().any(|protected| identity::normal_serial(protected) == serial)
        };
        is_protected(&outlet.device)
            || self.devices.iter().any(|other| is_protected(other) && other.has_same_address(&outlet.device))
            || self.protected_outlets.iter().any(|protected| protected.may_be_same(outlet))
    }

    /// Returns the node with this name.
    ///
    /// # Errors
    /// There is none of this name.
    pub fn node(&self, name: &str) -> Result<&Arc<LabNode>, Error> {
        self.nodes.iter().find(|node| node.name == name).ok_or_else(|| {
            let known: Vec<&str> = self.nodes.iter().map(|node| node.name.as_str()).collect();
            Error::Input(format!("the lab has no node `{name}`; its nodes are: {}", known.join(", ")))
        })
    }
}

/// A real device, with its address and its login.
#[derive(Clone)]
pub struct RealDevice {
    /// Its name in the lab's file.
    pub name: String,
    /// Its description, with only the endpoint that is used.
    pub spec: Arc<DeviceSpec>,
    /// The serial number that it must report.
    pub serial: String,
    pub(crate) target: LinkTarget,
    pub(crate) login: DeviceLogin,
    pub(crate) serial_at: Vec<String>,
    /// Whether the lab's file says that a cancellation stops the device's orders. An accepted request does not prove that.
    pub(crate) cancels: bool,
    pub(crate) load_at: Option<LoadAt>,
    /// For each plug, the location of its load reading, once the device has named it.
    pub(crate) found_load_at: Vec<OnceLock<LoadAt>>,
    /// A lock for consoles, which often accept only one session. Readings of the load and calls of agents
    /// take turns with it.
    pub(crate) turn: Option<Arc<Mutex<()>>>,
    /// The agent with which the lab itself reads and restores, if not the built-in one.
    pub(crate) agent: Option<String>,
    pub(crate) options: BTreeMap<String, String>,
}

impl RealDevice {
    /// Returns a device that is reached by one of the endpoints of a description.
    #[must_use]
    pub fn new(spec: &DeviceSpec, face: usize, target: LinkTarget, login: DeviceLogin) -> Self {
        let spec = Arc::new(DeviceSpec { faces: vec![Arc::clone(&spec.faces[face])], ..spec.clone() });
        Self {
            name: spec.id.clone(),
            load_at: None,
            found_load_at: vec![OnceLock::new(); spec.plant.plugs.len()],
            turn: None,
            spec,
            serial: String::new(),
            target,
            login,
            serial_at: Vec::new(),
            cancels: false,
            agent: None,
            options: BTreeMap::new(),
        }
    }

    /// Returns how a stream to the device is opened.
    pub(crate) fn stream_transport(&self) -> StreamTransport {
        let face = &self.spec.faces[0];
        let is_telnet = face
            .downcast_ref::<ConsoleFace>()
            .is_some_and(|face| face.carrier == ConsoleCarrier::Telnet && face.console.negotiates);
        let login = self.login.credentials();
        match face.transport() {
            FaceTransport::Tcp if is_telnet => StreamTransport::Telnet,
            FaceTransport::Tcp | FaceTransport::Udp => {
                face.line().map_or(StreamTransport::Tcp, StreamTransport::PortServer)
            }
            // The certificates of such devices are self-signed. The lab knows a device by its serial number.
            FaceTransport::Tls => StreamTransport::Tls { is_checked: false },
            FaceTransport::Ssh => StreamTransport::Ssh(SshLogin {
                user: login.user,
                password: Some(login.password.into()),
                ..SshLogin::default()
            }),
            FaceTransport::Serial => StreamTransport::Serial(face.line().unwrap_or_default()),
        }
    }

    /// Waits until this process has no other session on a device that takes turns.
    pub(crate) fn take_turn(&self) -> Option<MutexGuard<'_, ()>> {
        self.turn.as_deref().map(fencelab_base::sync::lock)
    }
}

/// A plug that powers a node: an outlet of a PDU, or the plug of a BMC.
#[derive(Clone)]
pub(crate) struct NodeOutlet {
    pub(crate) device: Arc<RealDevice>,
    pub(crate) index: usize,
    /// The name that the device must report for it. The plug of a BMC has none.
    pub(crate) name: Option<String>,
}

impl NodeOutlet {
    pub(crate) fn id(&self) -> &String {
        &self.device.spec.plant.plugs[self.index].0
    }

    /// Returns whether it is an outlet of a PDU that powers the node. Otherwise it is the plug of the node's BMC.
    pub(crate) fn is_feed(&self) -> bool {
        self.name.is_some()
    }

    /// Says that an order for this outlet is outstanding.
    pub(crate) fn describe_outstanding(&self, command: PowerCommand) -> String {
        format!("the order \"{command}\" for {self} is outstanding")
    }

    /// Returns the lock for a PDU that takes the states of several outlets as one value, such as `1,1,0,1`. Two runs that wrote
    /// that value would undo each other's orders.
    fn shared_value_lock(&self) -> Option<LockName> {
        let RealDevice { spec, login, .. } = &*self.device;
        let plugs =
            Arc::clone(&spec.faces[0]).classifier(&spec.plant, login)?.plugs_sharing_a_value(self.index);
        let [first, _, ..] = plugs[..] else { return None };
        let key = Self { index: first, ..self.clone() }.key();
        Some(LockName {
            key: format!("{key}.value"),
            label: format!("the value that holds {self} and its neighbours"),
        })
    }

    /// Returns the stem for the names of the outlet's state files. It is the same in every lab file that has
    /// this outlet.
    pub(crate) fn key(&self) -> String {
        let identity = if self.device.serial.is_empty() {
            self.device.target.to_string()
        } else {
            self.device.serial.to_uppercase()
        };
        format!("{}.{}", identity.replace(|c: char| !c.is_ascii_alphanumeric(), "-"), self.index + 1)
    }
}

impl fmt::Display for NodeOutlet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.is_feed() {
            write!(f, "outlet {} of {}", self.id(), self.device.name)
        } else {
            f.write_str(&self.device.name)
        }
    }
}

/// A lock that a run must take before it switches a node.
pub(crate) struct LockName {
    /// The stem for the name of its file.
    pub(crate) key: String,
    /// What messages call it.
    pub(crate) label: String,
}

/// The safety limits for switching a node. Times are in seconds.
#[derive(Clone, Copy, Debug)]
pub(crate) struct NodeLimits {
    /// How often each outlet may be switched off in an hour.
    pub(crate) cycles_per_hour: usize,
    /// How many cases with a wrong login a test may play.
    pub(crate) wrong_logins: usize,
    /// How long an outlet must stay off before it is switched on again.
    pub(crate) off_at_least: f64,
    /// How long the lab waits after an order should have taken effect.
    pub(crate) rest: f64,
    /// How long the witnesses may take to prove the node off.
    pub(crate) off_within: f64,
    /// How long the node may take to boot and send beats.
    pub(crate) up_within: f64,
}

impl NodeLimits {
    /// Returns how long a command waits for an outstanding order. The supervisor waits without a limit.
    pub(crate) fn order_patience(&self) -> f64 {
        self.up_within.max(self.off_within)
    }
}

/// A machine in the lab, with the outlets that power it and the witnesses that watch it.
#[derive(Clone)]
pub struct LabNode {
    /// Its name in the lab's file.
    pub name: String,
    /// The lab's file.
    pub(crate) file: PathBuf,
    /// What may be ordered. It is empty if the node is protected.
    pub(crate) allow: Vec<Action>,
    pub(crate) is_protected: bool,
    /// The serial numbers of devices that are never switched.
    pub(crate) protected_serials: Vec<String>,
    /// Its feeds, and then its BMC. There is at least one.
    pub(crate) outlets: Vec<NodeOutlet>,
    /// The state in which a test leaves it. `None` means the state in which it was found.
    pub(crate) afterwards: Option<Power>,
    pub(crate) limits: NodeLimits,
    /// The address of labgrid's coordinator, and a place there.
    pub(crate) place: Option<(String, String)>,
    /// The address at which the lab listens for its heartbeat.
    pub(crate) beats: Option<SocketAddr>,
    pub(crate) load: Option<Load>,
    /// Where its load is read: one for each feed, or else its BMC. It is empty without the witness `load`.
    pub(crate) meters: Vec<NodeOutlet>,
    /// Its BMC with the second login, which the witness `bmc` uses.
    pub(crate) reader: Option<NodeOutlet>,
    /// A lab's file with only this node.
    pub(crate) snapshot: String,
    pub(crate) logins: Arc<LoginTable>,
}

impl LabNode {
    /// Returns the locks that a run must take.
    pub(crate) fn locks(&self) -> Vec<LockName> {
        let of_outlets =
            self.outlets.iter().map(|outlet| LockName { key: outlet.key(), label: outlet.to_string() });
        // Two feeds may share one value, which must be locked only once.
        let shared = self.outlets.iter().filter_map(NodeOutlet::shared_value_lock);
        let of_values: BTreeMap<String, LockName> = shared.map(|lock| (lock.key.clone(), lock)).collect();
        of_outlets.chain(of_values.into_values()).collect()
    }

    /// Returns the meters that are read through other entries than its outlets, and so have to be identified by themselves.
    pub(crate) fn separate_meters(&self) -> impl Iterator<Item = &NodeOutlet> {
        // The meters have the order of the outlets that they measure.
        self.meters
            .iter()
            .zip(&self.outlets)
            .filter(|(meter, outlet)| meter.device.name != outlet.device.name)
            .map(|(meter, _)| meter)
    }

    pub(crate) fn feeds(&self) -> impl Iterator<Item = &NodeOutlet> {
        self.outlets.iter().filter(|outlet| outlet.is_feed())
    }

    /// Returns whether the node and its BMC have power, if the outlets have these states.
    pub(crate) fn is_fed(&self, states: &[Option<Power>]) -> bool {
        // The states have the order of the outlets, so those of the feeds come first.
        let feeds = self.feeds().count();
        feeds == 0 || states.iter().take(feeds).any(|power| *power != Some(Power::Off))
    }

    /// Returns the power state that the node should have, if the outlets have these states.
    pub(crate) fn power(&self, states: &[Option<Power>]) -> Power {
        // The BMC comes after the feeds.
        let is_bmc_off = matches!(states.get(self.feeds().count()), Some(Some(Power::Off)));
        if self.is_fed(states) && !is_bmc_off { Power::On } else { Power::Off }
    }

    /// Returns the stem for the names of the node's state files.
    pub(crate) fn key(&self) -> String {
        self.outlets[0].key()
    }
}
