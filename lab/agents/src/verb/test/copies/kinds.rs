//! The device that the user has named, and the protocols in which a copy of it can answer.

use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::spec::FaceTransport;
use fencelab_devices::{DeviceSpec, IpmiFace};

/// The protocols whose standards say which requests write, with their ports.
const STANDARDS: [(&str, FaceTransport, u16); 4] = [
    ("ipmi", FaceTransport::Udp, 623),
    ("redfish", FaceTransport::Tls, 443),
    ("redfish", FaceTransport::Tcp, 80),
    ("snmp", FaceTransport::Udp, 161),
];
/// The corpus describes the Redfish service of a BMC in a folder of its own, whose name has this ending.
const REDFISH_ENDING: &str = "-redfish";
/// The name of the folder with the Redfish service of a vendor's other BMCs.
const REDFISH_OF_VENDOR: &str = "redfish";
/// Each lower port belongs to one protocol.
const FIRST_FREE_PORT: u16 = 1024;

/// One way in which a copy can answer.
#[derive(Clone)]
pub(super) struct CopyKind {
    /// The description, with only the endpoint of this protocol.
    pub(super) spec: Arc<DeviceSpec>,
    pub(super) protocol: &'static str,
    pub(super) transport: FaceTransport,
    /// The usual port.
    pub(super) port: u16,
}

/// A built-in device, or one in a folder of the user.
pub(in crate::verb::test) struct CopiedDevice {
    pub(super) id: String,
    /// There is at least one. Those of the named folder come first.
    pub(super) kinds: Vec<CopyKind>,
    corpus: CorpusArgs,
}

impl CopiedDevice {
    /// Returns the device of this name, or `None` if the name is meant for a recording.
    pub(in crate::verb::test) fn find(name: &str, corpus: &CorpusArgs) -> Result<Option<Self>, VerbError> {
        if names_recording(Path::new(name)) {
            return Ok(None);
        }
        let spec = match corpus.device(name) {
            Err(_) if name.matches('/').count() != 1 && !Path::new(name).exists() => return Ok(None),
            result => result?,
        };
        let id = spec.id.clone();

        let kinds = kinds_of(&spec);
        if kinds.is_empty() {
            let words = format!(
                "without a recording, a command can be tested only over IPMI, Redfish and SNMP, and {id} has none of \
                 them. Name another device, or record the command (docs/regressions/scripts.md)"
            );
            return Err(VerbError::new(ExitKind::Untested, words));
        }
        let mut device = Self { id, kinds, corpus: corpus.clone() };
        if !Path::new(name).exists() {
            device.kinds.extend(device.other_half());
        }
        Ok(Some(device))
    }

    /// Returns the kinds that another folder describes for the same BMC: those of Redfish for IPMI, and the reverse.
    fn other_half(&self) -> Vec<CopyKind> {
        let has = |protocol| self.kinds.iter().any(|kind| kind.protocol == protocol);
        let (vendor, _) = self.id.split_once('/').unwrap_or_default();
        let of_vendor = format!("{vendor}/{REDFISH_OF_VENDOR}");
        let candidates = match self.id.strip_suffix(REDFISH_ENDING) {
            Some(model) => vec![model.to_owned()],
            None if self.id == of_vendor => self.relatives_with("ipmi"),
            None if has("ipmi") => vec![format!("{}{REDFISH_ENDING}", self.id), of_vendor],
            None => Vec::new(),
        };

        let other = candidates.iter().find_map(|id| self.corpus.device(id).ok().filter(|it| it.id == *id));
        other.iter().flat_map(|spec| kinds_of(spec)).filter(|kind| !has(kind.protocol)).collect()
    }

    /// Returns the kinds that a client may want on a port, the likeliest first.
    pub(super) fn kinds_on(&self, port: u16) -> impl Iterator<Item = &CopyKind> {
        self.kinds.iter().filter(move |kind| kind.port == port || port >= FIRST_FREE_PORT)
    }

    /// Returns the enterprise numbers of its BMCs.
    pub(super) fn manufacturers(&self) -> Vec<u32> {
        let faces = self.kinds.iter().filter_map(|kind| kind.spec.endpoint::<IpmiFace>());
        faces.map(|(_, face)| face.device_id.manufacturer).collect()
    }

    /// Returns the protocol of a usual port, and the devices of the same vendor that have it.
    pub(super) fn relatives_on(&self, port: u16) -> Option<(&'static str, Vec<String>)> {
        let (protocol, ..) = STANDARDS.into_iter().find(|(.., usual)| *usual == port)?;
        Some((protocol, self.relatives_with(protocol)))
    }

    fn relatives_with(&self, protocol: &str) -> Vec<String> {
        let vendor = self.id.split('/').next();
        let folders = self.corpus.all().ok().and_then(|all| all.folders().ok()).unwrap_or_default();
        let of_vendor =
            folders.into_iter().filter(|it| it.id.split('/').next() == vendor).flat_map(DeviceSpec::load);
        let fitting = of_vendor.filter(|spec| spec.faces.iter().any(|face| face.protocol() == protocol));
        fitting.map(|spec| spec.id.clone()).collect()
    }
}

/// A folder with transcripts is a recording, even if a device was learned into it.
fn names_recording(path: &Path) -> bool {
    let is_transcript = |path: &Path| path.extension().is_some_and(|ending| ending == "jsonl");
    let Ok(entries) = path.read_dir() else { return path.exists() || is_transcript(path) };
    !path.join("device.toml").is_file() || entries.flatten().any(|entry| is_transcript(&entry.path()))
}

fn kinds_of(spec: &DeviceSpec) -> Vec<CopyKind> {
    let mut kinds = Vec::new();
    for face in &spec.faces {
        let mut single = spec.clone();
        single.faces = vec![Arc::clone(face)];
        let single = Arc::new(single);
        for (protocol, transport, port) in STANDARDS.into_iter().filter(|it| it.0 == face.protocol()) {
            kinds.push(CopyKind { spec: Arc::clone(&single), protocol, transport, port });
        }
    }
    kinds
}
