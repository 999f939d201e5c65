//! The description of a device, as loaded from its `device.toml` and its transcripts. `DEVICE.md` has the
//! schema.

pub(crate) mod carrier;
pub mod claims;
pub(crate) mod face;
pub(crate) mod known;
pub(crate) mod lower;
pub(crate) mod pattern;
pub(crate) mod place;
mod plug_names;
mod program;
pub(crate) mod raw;
pub(crate) mod reader;
pub(crate) mod sandbox;
pub(crate) mod text;
pub mod toml_text;

use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::TranscriptEvent;
use fencelab_transcript::call::CallTemplate;

use crate::folder::DeviceFolder;
use crate::origin::{Draft, LoginPart};
use crate::plant::{PlugDelays, Power};
use crate::time::{AnswerTimes, Pace};
use crate::variant::DeviceVariant;

pub use face::SessionTable;
pub use known::{KnownAs, RecordingCheck};
pub use lower::PLUG_LIMIT;
pub use plug_names::{PlugNames, PlugNaming};
pub use program::StandInProgram;
pub use sandbox::SandboxSpec;

pub use crate::rule::{DocumentedState, StateMeaning};
pub use carrier::ConsoleCarrier;
pub use claims::PowerClaim;
pub use face::{CallBack, FaceSpec, FaceTransport};

/// The checked description of a device. It is immutable, and shared by all instances of the device.
#[derive(Clone, Debug)]
pub struct DeviceSpec {
    /// `vendor/model`, as the corpus names the folder.
    pub id: String,
    /// The usual name of the vendor.
    pub vendor: String,
    /// The usual name of the model.
    pub model: String,
    /// The firmware that was observed.
    pub firmware: Option<String>,
    /// The existing fence agents that support it.
    pub agents: Vec<String>,
    /// Where the knowledge comes from.
    pub provenance: DeviceProvenance,
    /// Transcripts in the folder that the description must reproduce, by their names.
    pub evidence: Vec<String>,
    /// Anything a reader should know.
    pub note: Option<String>,
    /// Options that are passed to any agent that accepts them, such as the name of a managed system or a
    /// version.
    pub options: std::collections::BTreeMap<String, String>,
    /// Its TLS settings, if it supports only old versions.
    pub tls: Option<fencelab_wire::tls::OldServer>,
    /// The surroundings of its external agents, if they must run in a sandbox.
    pub sandbox: Option<SandboxSpec>,
    /// The folder it was read from, which has no files if the device was made from a single transcript.
    pub folder: DeviceFolder,
    /// Plugs and delays.
    pub plant: PlantSpec,
    /// Its endpoints, which are identified by their index.
    pub faces: Vec<Arc<dyn FaceSpec>>,
    /// The variant that this is, or `None` for the device as described.
    pub variant: Option<DeviceVariant>,
}

/// The origin of the knowledge about a device, which reports show.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceProvenance {
    /// How it was gained.
    pub kind: ProvenanceKind,
    /// The software that was recorded in place of hardware, or that a described device was verified with.
    pub software: Option<String>,
    /// The sources.
    pub from: Vec<String>,
    /// The published recordings of hardware that the description was compared with.
    pub checked: Vec<RecordingCheck>,
    /// What its recordings show, if `fencelab learn` has written the description.
    pub draft: Option<Arc<Draft>>,
    /// The parts of a login that the real device checks and the description cannot.
    pub unchecked_login: Vec<LoginPart>,
    /// The faults that have a source in general, but none for this product.
    pub unconfirmed: Vec<crate::fault::FaultKind>,
    /// The kinds of cases that a draft cannot judge.
    pub left_out: Vec<crate::LeftOut>,
    /// How its agent was called when it was recorded.
    pub call: Option<CallTemplate>,
}

impl std::fmt::Display for DeviceProvenance {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match (&self.kind, &self.software) {
            (ProvenanceKind::Recorded, Some(software)) => write!(f, "recorded from {software}"),
            (ProvenanceKind::Recorded, None) => f.write_str("recorded"),
            (ProvenanceKind::Imported, _) => f.write_str("imported"),
            (ProvenanceKind::Described, _) => f.write_str("described"),
        }
    }
}

/// The way in which the knowledge about a device was gained.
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

/// The described plugs of a device, and their delays.
#[derive(Clone, Debug)]
pub struct PlantSpec {
    /// Names and the power at the start.
    pub plugs: Vec<(String, Power)>,
    /// Delays.
    pub timing: PlugDelays,
    /// How long the device takes to answer.
    pub answers: AnswerTimes,
    /// The pace that [`DeviceSpec::at_pace`] has set.
    pub pace: Option<Pace>,
    /// Their further names for the agent under test. The suites find those by trying.
    pub naming: PlugNaming,
    /// Where the device lists a stopped machine with the name of each plug, if it does.
    pub namesakes: Option<NamesakePlace>,
}

/// The place of a stopped machine in a list, beside the plug whose name it has.
#[derive(Clone, Copy, Debug, serde::Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub enum NamesakePlace {
    /// Before the plug.
    First,
    /// After the plug.
    Last,
}

impl PlantSpec {
    /// Returns the index of a plug.
    #[must_use]
    pub fn index(&self, plug: &str) -> Option<usize> {
        self.plugs.iter().position(|(name, _)| name == plug)
    }
}

/// The serial number and the plug names that distinguish one device from others of its model.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct DeviceLabels {
    /// Its serial number.
    pub serial: Option<String>,
    /// The names that people gave its plugs, by their index.
    pub names: std::collections::BTreeMap<usize, String>,
}

impl DeviceSpec {
    /// Returns whether the device was learnt, and so knows only what was recorded.
    #[must_use]
    pub fn is_draft(&self) -> bool {
        self.provenance.draft.is_some()
    }

    /// Returns the same device with its answers and its switching at this pace.
    ///
    /// A replay with a pace plays its recording once, so that it can tell a further command from a new run.
    #[must_use]
    pub fn at_pace(&self, pace: Pace) -> Arc<Self> {
        let mut spec = self.clone();
        spec.plant.pace = Some(pace);
        Arc::new(spec)
    }

    /// Returns the same device with these labels.
    #[must_use]
    pub fn labelled(self: &Arc<Self>, labels: &DeviceLabels) -> Arc<Self> {
        if *labels == DeviceLabels::default() {
            return Arc::clone(self);
        }
        let faces =
            self.faces.iter().map(|face| face.labelled(self, labels).unwrap_or_else(|| Arc::clone(face)));
        Arc::new(Self { faces: faces.collect(), ..Self::clone(self) })
    }

    /// Returns the facts about the device that its templates may use.
    pub(crate) fn names(&self) -> std::collections::BTreeMap<&'static str, String> {
        let firmware = self.firmware.clone().unwrap_or_default();
        [("vendor", self.vendor.clone()), ("model", self.model.clone()), ("firmware", firmware)].into()
    }

    /// Returns the first endpoint of one protocol, with its index.
    #[must_use]
    pub fn endpoint<T: FaceSpec>(&self) -> Option<(usize, Arc<T>)> {
        self.faces.iter().enumerate().find_map(|(index, face)| Some((index, face.downcast_arc()?)))
    }

    /// Returns the documented states of all endpoints.
    pub fn states(&self) -> impl Iterator<Item = &DocumentedState> {
        self.faces.iter().flat_map(|face| face.states())
    }

    /// Returns the plug states that any endpoint reported in a dialogue, in order.
    #[must_use]
    pub fn claims(&self, dialogue: &[TranscriptEvent]) -> Vec<PowerClaim> {
        let mut by_endpoint: Vec<Vec<PowerClaim>> = Vec::new();
        for face in &self.faces {
            // Endpoints such as telnet and SSH read the same events, and an answer counts once.
            let claims = face.claims(&self.plant, dialogue);
            if !by_endpoint.contains(&claims) {
                by_endpoint.push(claims);
            }
        }
        let mut claims = by_endpoint.concat();
        claims.sort_by_key(|claim| claim.at);
        claims
    }

    /// Returns the display name of each plug, if the device reports one for each and all of them differ.
    #[must_use]
    pub fn display_names(&self) -> std::collections::BTreeMap<String, String> {
        self.faces
            .iter()
            .map(|face| face.display_names(&self.plant))
            .find(|names| !names.is_empty())
            .unwrap_or_default()
    }

    /// Returns how long the device needs after the last fault until a retry is unhindered. By then, abandoned
    /// sessions have expired, rules no longer keep it silent, and all plugs have finished switching.
    #[must_use]
    pub fn recovery_time(&self) -> Duration {
        let delays = self.plant.timing;
        let switching_time = delays.off.max(delays.on).max(delays.soft_off) + delays.cycle;
        let endpoint_time = self.faces.iter().map(|face| face.recovery_time()).max().unwrap_or_default();
        let switching_time = self.plant.pace.unwrap_or(Pace::RECORDED).stretch(switching_time);
        endpoint_time.saturating_add(switching_time).saturating_add(Duration::from_secs(1))
    }
}
