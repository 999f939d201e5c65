//! Reads `lab.toml` and its credentials file, validates them, and builds the inventory.

mod schema;
mod snapshot;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_devices::corpus::Corpus;
use fencelab_devices::{DeviceLabels, DeviceLogin, DeviceSpec, SiteVariation};
use fencelab_link::LinkTarget;
use fencelab_suites::{Action, is_login_option};

use crate::inventory::logins::{self, LoginTable};
use crate::inventory::{LabInventory, LabNode, NodeLimits, NodeOutlet, RealDevice};
use crate::settings::{self, Seconds};
use crate::{Error, protocol};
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
    /// The first mistake in either file.
    pub fn load(path: &Path, corpus: &Corpus) -> Result<Self, Error> {
        Self::parse(path, settings::read(path)?, None, corpus)
    }

    /// Validates the text of a lab file. Without `logins`, it reads them from the credentials file.
    fn parse(path: &Path, text: String, logins: Option<LoginTable>, corpus: &Corpus) -> Result<Self, Error> {
        let file: File = settings::parse(path, &text)?;
        let table: toml::Table = settings::parse(path, &text)?;
        let table_error =
            |table: String, what: String| Error::Input(format!("{}: [{table}]: {what}", path.display()));
        let credentials =
            path.with_file_name("").join(file.credentials.as_deref().unwrap_or("lab.credentials".as_ref()));
        let logins = Arc::new(match logins {
            Some(logins) => logins,
            None if credentials.exists() => logins::read(&credentials)?,
            None => LoginTable::new(),
        });

        // The devices come first, because `[protect]` and the nodes refer to them.
        let mut builder =
            InventoryBuilder { path, file: &file, credentials: &credentials, logins, devices: Vec::new() };
        let entries = file.device.iter().map(|(name, device)| {
            builder.device(name, device, corpus).map_err(|what| table_error(format!("device.{name}"), what))
        });
        builder.devices = with_shared_serials(&entries.collect::<Result<Vec<_>, _>>()?);
        let protected = file.protect.outlets.iter().map(|feed| builder.feed(feed)).collect::<Result<_, _>>();
        let mut lab = Self {
            devices: builder.devices.clone(),
            nodes: Vec::new(),
            text,
            protected_outlets: protected.map_err(|what| table_error("protect".to_owned(), what))?,
            protected_serials: file.protect.serials.clone(),
        };

        // No two nodes may share an outlet, or the port for their beats.
        let mut owners = BTreeMap::new();
        for (name, node) in &file.node {
            let node_error = |what| table_error(format!("node.{name}"), what);
            let mut node = builder.node(name, node, &lab).map_err(node_error)?;
            let beats = node.beats.map(|address| (address.to_string(), format!("port {}", address.port())));
            for (key, what) in
                node.outlets.iter().map(|outlet| (outlet.key(), outlet.to_string())).chain(beats)
            {
                if let Some(owner) = owners.insert(key, name) {
                    return Err(node_error(format!("{what} already belongs to {owner}")));
                }
            }
            node.snapshot = snapshot::take(table.clone(), &node, &credentials);
            lab.nodes.push(Arc::new(node));
        }
        if lab.nodes.is_empty() {
            return Err(table_error(
                "node".to_owned(),
                "there is no node; docs/agents/hardware.md has an example".to_owned(),
            ));
        }
        Ok(lab)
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
            return Err("`like` is empty; name a device that `fencelab list` shows, or a folder that `fencelab learn` made".to_owned());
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

    fn device(&self, name: &str, entry: &schema::Device, corpus: &Corpus) -> Result<RealDevice, String> {
        let spec = self.device_spec(name, entry, corpus)?;
        if spec.faces.iter().any(|face| !face.programs().is_empty()) {
            return Err(format!(
                "agents reach {} through programs, and the guard cannot stand between those and real hardware",
                spec.id
            ));
        }

        // Without `protocol`, the port in the address selects the endpoint, or else the first one is used.
        let protocols: Vec<&str> = spec.faces.iter().map(|face| face.protocol()).collect();
        let has_its_port =
            |face: &usize| entry.address.ends_with(&format!(":{}", spec.faces[*face].default_port()));
        let face = match &entry.protocol {
            Some(wanted) => protocols.iter().position(|protocol| wanted.eq_ignore_ascii_case(protocol)),
            None => (0..protocols.len()).find(has_its_port).or(Some(0)),
        };
        let face =
            face.ok_or_else(|| format!("`protocol` must be one of these: {}", protocols.join(", ")))?;
        if let Some(option) = entry.options.keys().find(|option| is_login_option(option)) {
            return Err(format!("`{option}` is a secret; it belongs into {}", self.credentials.display()));
        }
        let target = parse_target(&entry.address, spec.faces[face].default_port())
            .ok_or("write `address` as HOST, HOST:PORT, or the path of a serial port")?;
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
            ..RealDevice::new(&spec, face, target, self.login(entry.login.as_deref().unwrap_or(name))?)
        };
        protocol::for_device(&device)
            .options(&device)
            .map_err(|what| format!("its login cannot be used: {what}"))?;
        if let Some(load_at) = &entry.load_at {
            let protocol = protocol::for_device(&device);
            protocol.check_load_at(load_at).map_err(|what| format!("`load-at` is wrong: {what}"))?;
            device.turn = protocol.takes_turns().then(Arc::default);
        }
        Ok(device)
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

    fn outlet(&self, device: &str, plug: Option<&str>, name: Option<String>) -> Result<NodeOutlet, String> {
        let device = self
            .devices
            .iter()
            .find(|known| known.name == device)
            .ok_or_else(|| format!("there is no [device.{device}]"))?;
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
            return Err(format!("the plugs of {} are `{first}` to `{last}`; {what}", device.name));
        };
        Ok(NodeOutlet { device: Arc::clone(device), index, name })
    }

    fn feed(&self, feed: &Feed) -> Result<NodeOutlet, String> {
        let outlet = self.outlet(&feed.device, Some(&feed.outlet.text), Some(feed.name.clone()))?;
        feed.outlet.check(&outlet.device.spec.plant).map(|()| outlet)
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

    /// Returns the BMC with its second login.
    fn bmc_with_second_login(&self, bmc: Option<&NodeOutlet>, login: &str) -> Result<NodeOutlet, String> {
        let bmc = bmc.ok_or("the witness `bmc` needs the node's `bmc`")?;
        if self.file.device[&bmc.device.name].login.as_ref().unwrap_or(&bmc.device.name) == login {
            return Err("the witness `bmc` must be another login than the one that agents get".to_owned());
        }
        let mut device = RealDevice { login: self.login(login)?, ..RealDevice::clone(&bmc.device) };
        device.options.extend(protocol::for_device(&device).reader_options());
        Ok(NodeOutlet { device: Arc::new(device), ..bmc.clone() })
    }

    fn node(&self, name: &str, entry: &schema::Node, lab: &LabInventory) -> Result<LabNode, String> {
        let bmc =
            entry.bmc.as_ref().map(|bmc| self.outlet(bmc, entry.bmc_plug.as_deref(), None)).transpose()?;
        let reader = match &entry.witness.bmc {
            Some(login) => Some(self.bmc_with_second_login(bmc.as_ref(), login)?),
            None => None,
        };
        let outlets: Vec<NodeOutlet> =
            entry.feeds.iter().map(|feed| self.feed(feed)).chain(bmc.map(Ok)).collect::<Result<_, _>>()?;
        let is_protected = outlets.iter().any(|outlet| lab.protects(outlet));
        // The load is read at the feeds, or at the BMC if there are none.
        let metered = &outlets[..if entry.feeds.is_empty() { outlets.len() } else { entry.feeds.len() }];
        let meters = if entry.witness.load.is_some() {
            metered.iter().map(|outlet| self.meter(outlet)).collect::<Result<Vec<_>, _>>()?
        } else {
            Vec::new()
        };
        let place = match &entry.reserve {
            Some(text) => Some(text.strip_prefix("labgrid:").ok_or("write `reserve` as \"labgrid:PLACE\"")?),
            None => None,
        };
        let beats = match &entry.witness.beats {
            Some(text) => Some(
                parse_beats_address(text).ok_or("write `beats` as \"udp:PORT\" or \"udp:ADDRESS:PORT\"")?,
            ),
            None => None,
        };
        let coordinator = self.file.coordinator.clone().or_else(|| std::env::var("LG_COORDINATOR").ok());
        let node = LabNode {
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
        };
        check_node(&node)?;
        if !node.allow.is_empty() {
            check_switching(&node)?;
        }
        Ok(node)
    }
}

fn check_node(node: &LabNode) -> Result<(), String> {
    if node.outlets.is_empty() {
        return Err("a node needs `feeds`, a `bmc`, or both".to_owned());
    }
    if node.load.is_some_and(|load| load.off_below.0 > load.on_above.0) {
        return Err("`off-below` must not be above `on-above`".to_owned());
    }
    Ok(())
}

/// Checks what only a node that may be switched needs.
fn check_switching(node: &LabNode) -> Result<(), String> {
    let [off, on, reboot] =
        [Action::Off, Action::On, Action::Reboot].map(|action| node.allow.contains(&action));
    if !(off && on) || node.allow.len() != 2 + usize::from(reboot) {
        return Err(
            "`allow` must have \"off\" and \"on\", so that the node can be restored, and may have \"reboot\""
                .to_owned(),
        );
    }
    if node.beats.is_none() || (node.load.is_none() && node.reader.is_none()) {
        return Err("a node that is switched needs the witness `beats`, and `load` or `bmc`; nothing else can prove that it is off".to_owned());
    }
    for outlet in &node.outlets {
        if outlet.device.serial.len() < SERIAL_MIN {
            return Err(format!(
                "{} needs a `serial` of at least {SERIAL_MIN} characters; without `allow`, `fencelab lab check` shows it",
                outlet.device.name
            ));
        }
        if outlet.name.as_deref().is_some_and(is_default_name) {
            return Err(format!(
                "{outlet} has no `name`, or a default name; give it a name of its own, on the device and here"
            ));
        }
    }
    Ok(())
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
    let (host, port) = match address.rsplit_once(':') {
        Some((host, port)) if !address.starts_with('/') && (!host.contains(':') || host.ends_with(']')) => {
            (host, port.parse().ok()?)
        }
        _ => (address, default_port),
    };
    (!host.is_empty()).then(|| LinkTarget::new(host.trim_matches(['[', ']']), port))
}
