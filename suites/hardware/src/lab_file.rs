//! Reads `lab.toml` and its credentials file, validates them, and builds the inventory.

mod faulty;
mod mistakes;
mod schema;
mod snapshot;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_base::address::split_port;
use fencelab_devices::corpus::Corpus;
use fencelab_devices::{DeviceLabels, DeviceLogin, DeviceSpec, SiteVariation};
use fencelab_link::LinkTarget;
use fencelab_suites::{Action, is_login_option};

use crate::inventory::logins::{self, LoginTable};
use crate::inventory::{LabInventory, LabNode, NodeLimits, NodeOutlet, RealDevice};
use crate::settings::{self, Seconds};
use crate::{Error, protocol};
pub use faulty::FaultyLab;
use mistakes::TableMistakes;
use schema::{Feed, File};

/// The letters in the names that outlets have from the factory.
const DEFAULT_NAMES: [&str; 11] =
    ["", "outlet", "output", "port", "plug", "receptacle", "socket", "relay", "load", "undefined", "unnamed"];
/// The minimum length of a serial number. A shorter one could appear by chance in the answers of another
/// device.
const SERIAL_MIN: usize = 4;
/// The address of labgrid's coordinator if neither the lab's file nor `LG_COORDINATOR` has one.
const DEFAULT_COORDINATOR: &str = "127.0.0.1:20408";

impl LabInventory {
    /// Reads a lab's file and its credentials file. Paths in it are relative to its folder.
    ///
    /// # Errors
    /// All mistakes in both files.
    pub fn load(path: &Path, corpus: &Corpus) -> Result<Self, Error> {
        Ok(Self::examine(path, corpus)?)
    }

    /// Like [`load`](Self::load), with an error that can find further mistakes by asking the devices.
    ///
    /// # Errors
    /// All mistakes in both files.
    pub fn examine(path: &Path, corpus: &Corpus) -> Result<Self, FaultyLab> {
        Self::parse(path, settings::read_toml(path)?, None, corpus)
    }

    /// Validates the text of a lab file. Without `logins`, it reads them from the credentials file.
    fn parse(
        path: &Path,
        text: String,
        logins: Option<LoginTable>,
        corpus: &Corpus,
    ) -> Result<Self, FaultyLab> {
        let mut mistakes = Vec::new();
        let file: File = settings::parse_valid_part(path, &text, &mut mistakes)?;
        let table: toml::Table = settings::parse(path, &text)?;
        let credentials =
            path.with_file_name("").join(file.credentials.as_deref().unwrap_or("lab.credentials".as_ref()));
        let logins = Arc::new(match logins {
            Some(logins) => logins,
            None if credentials.exists() => logins::read(&credentials, &mut mistakes)?,
            None => LoginTable::new(),
        });

        // The devices come first, because `[protect]` and the nodes refer to them.
        let mut builder = InventoryBuilder {
            path,
            file: &file,
            table: &table,
            credentials: &credentials,
            logins,
            devices: Vec::new(),
        };
        let mut entries = Vec::new();
        for (name, entry) in &file.device {
            let mut mistakes = TableMistakes::new(path, &format!("device.{name}"), &mut mistakes);
            entries.extend(builder.device(name, entry, corpus, &mut mistakes));
        }
        builder.devices = with_shared_serials(&entries);
        let mut of_protect = TableMistakes::new(path, "protect", &mut mistakes);
        let protected = file.protect.outlets.iter().filter_map(|feed| builder.feed(feed, &mut of_protect));
        let mut lab = Self {
            devices: builder.devices.clone(),
            nodes: Vec::new(),
            text,
            protected_outlets: protected.collect(),
            protected_serials: file.protect.serials.clone(),
        };

        // No two nodes may share an outlet, or the port for their beats.
        let mut owners = BTreeMap::new();
        for (name, node) in &file.node {
            let mut mistakes = TableMistakes::new(path, &format!("node.{name}"), &mut mistakes);
            let mut node = builder.node(name, node, &lab, &mut mistakes);
            let beats = node.beats.map(|address| (address.to_string(), format!("port {}", address.port())));
            for (key, what) in
                node.outlets.iter().map(|outlet| (outlet.key(), outlet.to_string())).chain(beats)
            {
                if let Some(owner) = owners.insert(key, name) {
                    mistakes.add(format!("{what} already belongs to {owner}"));
                }
            }
            if !node.outlets.is_empty() {
                node.snapshot = snapshot::take(table.clone(), &node, &credentials);
                lab.nodes.push(Arc::new(node));
            }
        }
        if file.node.is_empty() {
            TableMistakes::new(path, "node", &mut mistakes)
                .add("there is no node; docs/agents/hardware.md has an example");
        }
        if mistakes.is_empty() { Ok(lab) } else { Err(FaultyLab { mistakes, nodes: lab.nodes }) }
    }
}

/// Gives an entry without `serial` that of another entry at its address, so that both have the same locks and journals.
fn with_shared_serials(entries: &[RealDevice]) -> Vec<Arc<RealDevice>> {
    let complete = |entry: &RealDevice| {
        let mut device = entry.clone();
        if entry.serial.is_empty()
            && let Some(twin) =
                entries.iter().find(|other| !other.serial.is_empty() && other.has_same_address(entry))
        {
            device.serial.clone_from(&twin.serial);
        }
        Arc::new(device)
    };
    entries.iter().map(complete).collect()
}

/// The converter from the entries of a lab file to validated devices and nodes.
struct InventoryBuilder<'a> {
    path: &'a Path,
    file: &'a File,
    /// The file as it is written, also with the entries that are wrong.
    table: &'a toml::Table,
    credentials: &'a Path,
    logins: Arc<LoginTable>,
    devices: Vec<Arc<RealDevice>>,
}

impl InventoryBuilder<'_> {
    fn login(&self, name: &str) -> Result<DeviceLogin, String> {
        self.logins.get(name).cloned().ok_or_else(|| {
            format!("its login is missing; add a section [{name}] to {}", self.credentials.display())
        })
    }

    /// Returns a path that is relative to the folder of the lab's file.
    fn beside_file(&self, path: &str) -> PathBuf {
        self.path.with_file_name("").join(path)
    }

    /// Loads the description that `like` names, with the shape and the outlet names from the lab's file.
    fn device_spec(
        &self,
        name: &str,
        entry: &schema::Device,
        corpus: &Corpus,
    ) -> Result<Arc<DeviceSpec>, String> {
        if entry.like.is_empty() {
            return Err("`like` is empty or missing; name a device that `fencelab list` shows, or a folder that `fencelab learn` made".to_owned());
        }
        let folder = self.beside_file(&entry.like);
        let spec = if folder.join("device.toml").is_file() {
            DeviceSpec::load(folder.as_path())
        } else {
            corpus.find(&entry.like)
        };
        let mut spec = spec.map_err(|error| error.to_string())?;
        if let Some(shape) = &entry.shape {
            let shape = shape.parse::<SiteVariation>().map_err(|error| error.to_string())?;
            spec = DeviceSpec::load_shaped(&spec.folder, &shape).map_err(|error| error.to_string())?;
        }
        let feeds = self
            .file
            .node
            .values()
            .flat_map(|node| &node.feeds)
            .filter(|feed| feed.device == name && !feed.name.is_empty());
        let names = feeds
            .filter_map(|feed| Some((spec.plant.index(&feed.outlet.text)?, feed.name.clone())))
            .collect();
        Ok(spec.labelled(&DeviceLabels { serial: None, names }))
    }

    /// Returns a device, unless a mistake keeps it from being reached.
    fn device(
        &self,
        name: &str,
        entry: &schema::Device,
        corpus: &Corpus,
        mistakes: &mut TableMistakes<'_>,
    ) -> Option<RealDevice> {
        let spec = mistakes.note(self.device_spec(name, entry, corpus));
        let face = spec.as_ref().and_then(|spec| mistakes.note(choose_face(spec, entry)));
        for option in entry.options.keys().filter(|option| is_login_option(option)) {
            mistakes.add(format!("`{option}` is a secret; it belongs into {}", self.credentials.display()));
        }
        let port = spec.as_ref().zip(face).map_or(0, |(spec, face)| spec.faces[face].default_port());
        let target = parse_target(&entry.address, port);
        let target =
            mistakes.note(target.ok_or("write `address` as HOST, HOST:PORT, or the path of a serial port"));
        let login = mistakes.note(self.login(entry.login.as_deref().unwrap_or(name)));

        let (spec, face, target, login) = (spec?, face?, target?, login?);
        let resolve_agent = |agent: &String| match std::path::absolute(self.beside_file(agent)) {
            Ok(path) if agent.contains('/') => path.display().to_string(),
            _ => agent.clone(),
        };
        let mut device = RealDevice {
            name: name.to_owned(),
            serial: entry.serial.trim().to_owned(),
            serial_at: entry.serial_at.clone(),
            cancels: entry.cancels,
            load_at: entry.load_at.clone(),
            agent: entry.agent.as_ref().map(resolve_agent),
            options: entry.options.clone(),
            ..RealDevice::new(&spec, face, target, login)
        };
        let protocol = protocol::for_device(&device);
        if let Some(load_at) = &entry.load_at {
            mistakes
                .note(protocol.check_load_at(load_at).map_err(|what| format!("`load-at` is wrong: {what}")));
            device.turn = protocol.takes_turns().then(Arc::default);
        }
        mistakes
            .note(protocol.options(&device).map_err(|what| format!("its login cannot be used: {what}")))?;
        Some(device)
    }

    /// Returns where the load of an outlet is read. That may be another entry for its device, such as SNMP beside a console.
    fn meter(&self, outlet: &NodeOutlet) -> Result<NodeOutlet, String> {
        let twins = self.devices.iter().filter(|device| device.has_same_serial(&outlet.device));
        let twins = twins.filter_map(|device| {
            Some(NodeOutlet {
                device: Arc::clone(device),
                index: device.spec.plant.index(outlet.id())?,
                ..outlet.clone()
            })
        });
        let meters = std::iter::once(outlet.clone()).chain(twins);
        let meters = meters.filter(|meter| protocol::for_device(&meter.device).can_measure(meter));
        // Prefer a meter that need not take turns with the agent.
        meters.min_by_key(|meter| meter.device.turn.is_some()).ok_or_else(|| {
            format!(
                "{} describes no load for {outlet}; set `load-at`, add an entry with the same `serial` for the device's SNMP, or add \
                 `watts` to a copy of the folder",
                outlet.device.spec.id
            )
        })
    }

    /// Returns an outlet, unless it or its device has a mistake.
    fn outlet(
        &self,
        device: &str,
        plug: Option<&str>,
        name: Option<String>,
        mistakes: &mut TableMistakes<'_>,
    ) -> Option<NodeOutlet> {
        if !self.file.device.contains_key(device) {
            mistakes.add(format!("there is no [device.{device}]"));
        }
        let device = self.devices.iter().find(|known| known.name == device)?;
        let plant = &device.spec.plant;
        let index = match plug {
            Some(plug) => plant.index(plug),
            None if plant.plugs.len() == 1 => Some(0),
            None => None,
        };
        let Some(index) = index else {
            let (first, _) = &plant.plugs[0];
            let (last, _) = &plant.plugs[plant.plugs.len() - 1];
            let what = match plug {
                Some(plug) => format!("`{plug}` is not among them"),
                None => "name one by `bmc-plug`".to_owned(),
            };
            mistakes.add(format!("the plugs of {} are `{first}` to `{last}`; {what}", device.name));
            return None;
        };
        Some(NodeOutlet { device: Arc::clone(device), index, name })
    }

    fn feed(&self, feed: &Feed, mistakes: &mut TableMistakes<'_>) -> Option<NodeOutlet> {
        let outlet = self.outlet(&feed.device, Some(&feed.outlet.text), Some(feed.name.clone()), mistakes)?;
        mistakes.note(feed.outlet.check(&outlet.device.spec.plant)).map(|()| outlet)
    }

    /// Returns the limits of a node: its own, else those of the whole lab, else the defaults.
    fn limits(&self, node_limits: &schema::Limits) -> NodeLimits {
        let lab_limits = &self.file.limits;
        let time = |field: fn(&schema::Limits) -> Option<Seconds>, default| {
            field(node_limits).or(field(lab_limits)).map_or(default, |time| time.0)
        };
        NodeLimits {
            cycles_per_hour: node_limits
                .cycles_per_hour
                .or(lab_limits.cycles_per_hour)
                .map_or(12, usize::from),
            wrong_logins: node_limits.wrong_logins.or(lab_limits.wrong_logins).unwrap_or(1),
            off_at_least: time(|limits| limits.off_at_least, 10.0),
            rest: time(|limits| limits.rest, 2.0),
            off_within: time(|limits| limits.off_within, 30.0),
            up_within: time(|limits| limits.up_within, 600.0),
        }
    }

    /// Returns the BMC with the login of the witness `bmc`, if the node has that.
    fn reader(
        &self,
        entry: &schema::Node,
        bmc: Option<&NodeOutlet>,
        mistakes: &mut TableMistakes<'_>,
    ) -> Option<NodeOutlet> {
        let section = entry.witness.bmc.as_ref()?;
        let name = mistakes.note(entry.bmc.as_ref().ok_or("the witness `bmc` needs the node's `bmc`"))?;
        if self.file.device.get(name)?.login.as_ref().unwrap_or(name) == section {
            mistakes.add("the witness `bmc` must be another login than the one that agents get");
            return None;
        }
        let login = mistakes.note(self.login(section))?;
        let bmc = bmc?;
        let mut device = RealDevice { login, ..RealDevice::clone(&bmc.device) };
        device.options.extend(protocol::for_device(&device).reader_options());
        Some(NodeOutlet { device: Arc::new(device), ..bmc.clone() })
    }

    /// Returns a node without the parts that have mistakes.
    fn node(
        &self,
        name: &str,
        entry: &schema::Node,
        lab: &LabInventory,
        mistakes: &mut TableMistakes<'_>,
    ) -> LabNode {
        if entry.feeds.is_empty() && entry.bmc.is_none() {
            mistakes.add("a node needs `feeds`, a `bmc`, or both");
        }
        let bmc =
            entry.bmc.as_ref().and_then(|bmc| self.outlet(bmc, entry.bmc_plug.as_deref(), None, mistakes));
        let reader = self.reader(entry, bmc.as_ref(), mistakes);
        let outlets =
            Vec::from_iter(entry.feeds.iter().filter_map(|feed| self.feed(feed, mistakes)).chain(bmc));
        let is_protected = outlets.iter().any(|outlet| lab.protects(outlet));
        if !is_protected && !entry.allow.is_empty() {
            self.check_switching(name, entry, mistakes);
        }

        if entry.witness.load.is_some_and(|load| load.off_below.0 > load.on_above.0) {
            mistakes.add("`off-below` must not be above `on-above`");
        }
        // The load is read at the feeds, or at the BMC if there are none.
        let is_metered = |outlet: &&NodeOutlet| {
            entry.witness.load.is_some() && (outlet.is_feed() || entry.feeds.is_empty())
        };
        let meters = outlets
            .iter()
            .filter(is_metered)
            .filter_map(|outlet| mistakes.note(self.meter(outlet)))
            .collect();
        let place = entry.reserve.as_ref().and_then(|text| {
            mistakes.note(text.strip_prefix("labgrid:").ok_or("write `reserve` as \"labgrid:PLACE\""))
        });
        let beats = entry.witness.beats.as_ref().and_then(|text| {
            mistakes.note(
                parse_beats_address(text).ok_or("write `beats` as \"udp:PORT\" or \"udp:ADDRESS:PORT\""),
            )
        });
        let coordinator = self.file.coordinator.clone().or_else(|| std::env::var("LG_COORDINATOR").ok());
        LabNode {
            name: name.to_owned(),
            file: self.path.canonicalize().unwrap_or_else(|_| self.path.to_owned()),
            allow: if is_protected { Vec::new() } else { entry.allow.clone() },
            is_protected,
            protected_serials: lab.protected_serials.clone(),
            outlets,
            afterwards: entry.afterwards,
            limits: self.limits(&entry.limits),
            place: place
                .map(|place| (coordinator.unwrap_or(DEFAULT_COORDINATOR.to_owned()), place.to_owned())),
            beats,
            load: entry.witness.load,
            meters,
            reader,
            snapshot: String::new(),
            logins: Arc::clone(&self.logins),
        }
    }

    /// Checks what only a node that may be switched needs.
    fn check_switching(&self, name: &str, entry: &schema::Node, mistakes: &mut TableMistakes<'_>) {
        let [off, on, reboot] =
            [Action::Off, Action::On, Action::Reboot].map(|action| entry.allow.contains(&action));
        if !(off && on) || entry.allow.len() != 2 + usize::from(reboot) {
            mistakes.add("`allow` must have \"off\" and \"on\", so that the node can be restored, and may have \"reboot\"");
        }
        let [beats, load, bmc] =
            ["beats", "load", "bmc"].map(|key| self.witness_as_written(name, key).is_some());
        if !(beats && (load || bmc)) {
            mistakes.add("a node that is switched needs the witness `beats`, and `load` or `bmc`; nothing else can prove that it is off");
        }
        for device in entry.feeds.iter().map(|feed| &feed.device).chain(&entry.bmc) {
            if self.serial(device).is_some_and(|serial| serial.len() < SERIAL_MIN) {
                mistakes.add(format!("{device} needs a `serial` of at least {SERIAL_MIN} characters"));
            }
        }
        for Feed { device, outlet, .. } in entry.feeds.iter().filter(|feed| is_default_name(&feed.name)) {
            mistakes.add(format!(
                "outlet {} of {device} has no `name`, or a default name; give it a name of its own, on the device and here",
                outlet.text
            ));
        }
    }

    /// Returns a witness of a node, even a wrong one, which has a message of its own.
    fn witness_as_written(&self, node: &str, key: &str) -> Option<&toml::Value> {
        self.table.get("node")?.get(node)?.get("witness")?.get(key)
    }

    /// Returns the serial number of a device, also of one that has mistakes.
    fn serial(&self, name: &str) -> Option<&str> {
        match self.devices.iter().find(|device| device.name == name) {
            Some(device) => Some(&device.serial),
            None => Some(self.file.device.get(name)?.serial.trim()),
        }
    }
}

/// Returns the endpoint that `protocol` names. Without that, the port in the address selects it, or else it is the first.
fn choose_face(spec: &DeviceSpec, entry: &schema::Device) -> Result<usize, String> {
    if spec.faces.iter().any(|face| !face.programs().is_empty()) {
        return Err(format!(
            "agents reach {} through programs, and the guard cannot stand between those and real hardware",
            spec.id
        ));
    }
    let protocols: Vec<&str> = spec.faces.iter().map(|face| face.protocol()).collect();
    let has_its_port =
        |face: &usize| entry.address.ends_with(&format!(":{}", spec.faces[*face].default_port()));
    let face = match &entry.protocol {
        Some(wanted) => protocols.iter().position(|protocol| wanted.eq_ignore_ascii_case(protocol)),
        None => (0..protocols.len()).find(has_its_port).or(Some(0)),
    };
    face.ok_or_else(|| format!("`protocol` must be one of these: {}", protocols.join(", ")))
}

/// Returns whether a name is like `Outlet 3` or `Outlet A3`.
fn is_default_name(name: &str) -> bool {
    let letters = name.to_lowercase().replace(|c: char| !c.is_alphabetic(), "");
    DEFAULT_NAMES.iter().any(|word| letters.strip_prefix(word).is_some_and(|bank| bank.len() <= 1))
}

fn parse_beats_address(text: &str) -> Option<SocketAddr> {
    let text = text.strip_prefix("udp:")?;
    text.parse().ok().or_else(|| Some((Ipv4Addr::UNSPECIFIED, text.parse().ok()?).into()))
}

fn parse_target(address: &str, default_port: u16) -> Option<LinkTarget> {
    let (host, port) = split_port(address)?;
    (!host.is_empty()).then(|| LinkTarget::new(host, port.unwrap_or(default_port)))
}
