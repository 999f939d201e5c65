//! The facts about a device that lists show.

use crate::error::Error;
use crate::folder::DeviceFolder;
use crate::load::{read, read_text};
use crate::plant::PlugDelays;
use crate::spec::place::SpecSource;
use crate::spec::{DeviceProvenance, SandboxSpec, lower};
use crate::variant::DeviceVariant;

/// The general facts of a `device.toml`. Reading them is much quicker than loading the device, which compiles
/// the patterns of consoles and reads the recordings.
#[derive(Clone, Debug)]
pub struct DeviceSummary {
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
    /// Whether it was learnt, and so knows only what was recorded.
    pub is_draft: bool,
    /// Anything a reader should know.
    pub note: Option<String>,
    /// Its table `[sandbox]`, unchecked.
    pub sandbox: Option<SandboxSpec>,
    /// The names of the plugs.
    pub plugs: Vec<String>,
    /// How long the plugs take to follow a command.
    pub delays: PlugDelays,
    /// The protocols of the endpoints, as [`FaceSpec::protocol`](crate::spec::FaceSpec::protocol) names them.
    pub protocols: Vec<&'static str>,
    /// Its own variants, and then those that fit its protocols.
    pub variants: Vec<DeviceVariant>,
}

impl DeviceSummary {
    /// Reads `device.toml`.
    ///
    /// # Errors
    /// As [`DeviceSpec::load`](crate::DeviceSpec::load), for the errors in these fields.
    pub fn read(folder: impl Into<DeviceFolder>) -> Result<Self, Error> {
        let folder = folder.into();
        let (file, text) = read(&folder)?;
        let raw = read_text(&file, &text)?;
        let place = SpecSource::new(&file, &text, &folder);
        let mut protocols = Vec::new();
        for written in &raw.faces {
            protocols.extend(written.protocols(&place)?);
        }
        let plant = lower::plant(&raw.plant, &place)?;
        let provenance = lower::provenance(&raw, &place)?;
        Ok(Self {
            plugs: plant.plugs.into_iter().map(|(name, _)| name).collect(),
            delays: plant.timing,
            protocols,
            sandbox: raw.sandbox.map(|sandbox| sandbox.to_spec()),
            variants: raw.variants,
            vendor: raw.device.vendor.into_inner(),
            model: raw.device.model.into_inner(),
            firmware: raw.device.firmware,
            agents: raw.device.agents,
            provenance,
            is_draft: raw.device.provenance.get_ref().learnt,
            note: raw.device.note,
            id: folder.id,
        })
    }
}
