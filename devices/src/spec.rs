//! What a device is, read from its folder: `device.toml` and transcripts. The schema stands in `DEVICE.md`.

pub(crate) mod carrier;
pub mod claims;
pub(crate) mod face;
pub(crate) mod lower;
pub(crate) mod pattern;
pub(crate) mod place;
pub(crate) mod raw;
pub(crate) mod reader;
pub(crate) mod text;
pub mod toml_text;

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Event;

use crate::folder::Folder;
use crate::plant::{Power, Timing};

pub use lower::PLUG_LIMIT;

pub use crate::rule::{Meaning, State};
pub use carrier::Carrier;
pub use claims::Claim;
pub use face::{CallBack, FaceSpec, Transport};

/// A device, immutable and shared by all its instances.
#[derive(Clone, Debug)]
pub struct DeviceSpec {
    /// `vendor/model`, as the corpus names the folder.
    pub id: String,
    /// The vendor as people say it.
    pub vendor: String,
    /// The model as people say it.
    pub model: String,
    /// The firmware that was observed.
    pub firmware: Option<String>,
    /// Fence agents of the field that speak to it.
    pub agents: Vec<String>,
    /// Where the knowledge comes from.
    pub provenance: Provenance,
    /// Transcripts in the folder that the description must reproduce, by their names.
    pub evidence: Vec<String>,
    /// Anything a reader should know.
    pub note: Option<String>,
    /// What an operator tells any agent for it that takes such an option: the name of a managed system, a version.
    pub options: std::collections::BTreeMap<String, String>,
    /// Its TLS, if that is older than today's.
    pub tls: Option<fencelab_wire::tls::OldServer>,
    /// The folder it was read from, which has no files if the device was made of a lone transcript.
    pub folder: Folder,
    /// Plugs and delays.
    pub plant: PlantSpec,
    /// How it is spoken to; a face is known by its index.
    pub faces: Vec<Arc<dyn FaceSpec>>,
}

/// Where the knowledge about a device comes from; reports show it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Provenance {
    /// How it was gained.
    pub kind: ProvenanceKind,
    /// The software that was recorded in place of hardware, if it was software.
    pub software: Option<String>,
    /// The sources.
    pub from: Vec<String>,
}

impl std::fmt::Display for Provenance {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (&self.kind, &self.software) {
            (ProvenanceKind::Recorded, Some(software)) => write!(f, "recorded from {software}"),
            (ProvenanceKind::Recorded, None) => f.write_str("recorded"),
            (ProvenanceKind::Imported, _) => f.write_str("imported"),
            (ProvenanceKind::Described, _) => f.write_str("described"),
        }
    }
}

/// How the knowledge about a device was gained.
#[derive(Clone, Copy, Debug, Eq, PartialEq, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ProvenanceKind {
    /// From hardware, or from the named software.
    Recorded,
    /// From somebody else's capture.
    Imported,
    /// From documents and agents' sources.
    Described,
}

/// The plugs of a device and how long things take.
#[derive(Clone, Debug)]
pub struct PlantSpec {
    /// Names and the power at the start.
    pub plugs: Vec<(String, Power)>,
    /// Delays.
    pub timing: Timing,
}

impl PlantSpec {
    /// Returns the index of a plug.
    #[must_use]
    pub fn index(&self, plug: &str) -> Option<usize> {
        self.plugs.iter().position(|(name, _)| name == plug)
    }
}

/// What distinguishes one device from the others of its model.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Labels {
    /// Its serial number.
    pub serial: Option<String>,
    /// The names that people gave its plugs, by their index.
    pub names: std::collections::BTreeMap<usize, String>,
}

impl DeviceSpec {
    /// Returns the same device with these labels.
    #[must_use]
    pub fn labelled(self: &Arc<Self>, labels: &Labels) -> Arc<Self> {
        if *labels == Labels::default() {
            return Arc::clone(self);
        }
        let faces =
            self.faces.iter().map(|face| face.labelled(self, labels).unwrap_or_else(|| Arc::clone(face)));
        Arc::new(Self { faces: faces.collect(), ..Self::clone(self) })
    }

    /// What the device may say of itself in its texts.
    pub(crate) fn names(&self) -> std::collections::BTreeMap<&'static str, String> {
        let firmware = self.firmware.clone().unwrap_or_default();
        [("vendor", self.vendor.clone()), ("model", self.model.clone()), ("firmware", firmware)].into()
    }

    /// The first endpoint of one protocol, with its index.
    #[must_use]
    pub fn endpoint<T: FaceSpec>(&self) -> Option<(usize, Arc<T>)> {
        self.faces.iter().enumerate().find_map(|(index, face)| Some((index, face.share()?)))
    }

    /// Every state that the device documents, over all faces.
    pub fn states(&self) -> impl Iterator<Item = &State> {
        self.faces.iter().flat_map(|face| face.states())
    }

    /// What the device told the agent about the power of which plug, over all faces, in the order in which it was said.
    #[must_use]
    pub fn claims(&self, dialogue: &[Event]) -> Vec<Claim> {
        let mut claims: Vec<Claim> =
            self.faces.iter().flat_map(|face| face.claims(&self.plant, dialogue)).collect();
        claims.sort_by_key(|claim| claim.at);
        claims
    }

    /// The names that people gave the plugs, where the device tells one of each and no two are the same: plug → name.
    #[must_use]
    pub fn called(&self) -> std::collections::BTreeMap<String, String> {
        self.faces
            .iter()
            .map(|face| face.called(&self.plant))
            .find(|names| !names.is_empty())
            .unwrap_or_default()
    }

    /// How long the device needs, with no more faults, until nothing of the past can stand in the way of a retry: sessions
    /// that the trouble left open have expired, times for which its rules keep it silent are over, and plugs that were
    /// moving have come to rest.
    #[must_use]
    pub fn convalescence(&self) -> Duration {
        let plant = self.plant.timing;
        let moving = plant.off.max(plant.on).max(plant.soft_off) + plant.cycle;
        let faces = self.faces.iter().map(|face| face.convalescence()).max().unwrap_or_default();
        faces.saturating_add(moving).saturating_add(Duration::from_secs(1))
    }
}
