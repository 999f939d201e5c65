//! The tables of `device.toml` as they are parsed, before any check. Values that are checked later keep their
//! position.
//!
//! Users see the names of these structs, and of those of the protocols, in serde's errors ("expected struct
//! Delay").

pub(crate) mod rule;

use std::fmt::Debug;
use std::sync::Arc;

use fencelab_transcript::Transcript;
use serde::Deserialize;
use toml::Spanned;

use crate::error::Error;
use crate::origin::{KnownRefusals, LoginPart};
use crate::plant::Power;
use crate::shape::{BannerKind, NamingScheme};
use crate::spec::ProvenanceKind;
use crate::spec::place::SpecSource;
use crate::spec::text::ListOr;
use crate::spec::{FaceSpec, NamesakePlace, PlantSpec};
use crate::variant::DeviceVariant;

/// A string with its position in the file.
pub(crate) type SpannedText = Spanned<String>;

/// A whole `device.toml`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawDeviceFile {
    pub(crate) format: SpannedText,
    pub(crate) device: RawIdentity,
    pub(crate) plant: RawPlant,
    pub(crate) sandbox: Option<crate::spec::sandbox::RawSandbox>,
    pub(crate) call: Option<fencelab_transcript::call::CallTemplate>,
    /// The endpoints, each read by its own protocol.
    #[serde(skip)]
    pub(crate) faces: Vec<Box<dyn RawFace>>,
    /// The names of the tables of `[face]`.
    #[serde(skip)]
    pub(crate) tables: Vec<String>,
    /// The variants that the device has: its own, and then the common ones.
    #[serde(skip)]
    pub(crate) variants: Vec<DeviceVariant>,
    /// The variant that was applied to the text.
    #[serde(skip)]
    pub(crate) applied: Option<DeviceVariant>,
}

/// The table `[device]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawIdentity {
    pub(crate) vendor: SpannedText,
    pub(crate) model: SpannedText,
    pub(crate) firmware: Option<String>,
    #[serde(default)]
    pub(crate) agents: Vec<String>,
    pub(crate) provenance: Spanned<Provenance>,
    #[serde(default)]
    pub(crate) evidence: Vec<SpannedText>,
    #[serde(default)]
    pub(crate) checked: Vec<Spanned<crate::spec::RecordingCheck>>,
    pub(crate) note: Option<String>,
    #[serde(default, rename = "unchecked-login")]
    pub(crate) unchecked_login: Vec<LoginPart>,
    pub(crate) tls: Option<fencelab_wire::tls::OldServer>,
    #[serde(default)]
    pub(crate) options: std::collections::BTreeMap<String, String>,
}

impl RawIdentity {
    /// Returns the number of sessions for a description that states none. A draft must refuse no call for a
    /// limit that was never seen.
    pub(crate) fn session_limit(&self, usual: usize) -> usize {
        const DRAFT_SESSION_LIMIT: usize = 250;
        if self.provenance.get_ref().learnt { DRAFT_SESSION_LIMIT } else { usual }
    }
}

/// The key `provenance` of `[device]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Provenance {
    pub(crate) kind: ProvenanceKind,
    pub(crate) from: Vec<String>,
    pub(crate) software: Option<String>,
    #[serde(default)]
    pub(crate) learnt: bool,
    #[serde(default)]
    pub(crate) unconfirmed: Vec<SpannedText>,
    #[serde(default, rename = "left-out")]
    pub(crate) left_out: Vec<crate::LeftOut>,
    #[serde(default, rename = "state-proved")]
    pub(crate) state_proved: bool,
}

/// The table `[plant]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawPlant {
    pub(crate) plugs: Spanned<ListOr<RawPlug, RawPlug>>,
    #[serde(default)]
    pub(crate) delay: RawDelays,
    #[serde(default)]
    pub(crate) answer: RawAnswerTimes,
    pub(crate) boot: Option<SpannedText>,
    #[serde(default, rename = "given-names")]
    pub(crate) given_names: Vec<RawGivenNames>,
    #[serde(rename = "max-plugs")]
    pub(crate) max_plugs: Option<u16>,
    #[serde(rename = "same-names")]
    #[expect(dead_code, reason = "the common variants read it from the text")]
    same_names: Option<String>,
    pub(crate) namesakes: Option<NamesakePlace>,
}

/// An entry of `given-names`: a kind of name that people can give to the plugs themselves.
#[derive(Clone, Copy, Debug, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RawGivenNames {
    Signs,
    Spaces,
    Letters,
}

impl RawPlant {
    /// Returns the schemes of `given-names`.
    pub(crate) fn given_schemes(&self) -> impl Iterator<Item = NamingScheme> {
        self.given_names.iter().map(|kind| match kind {
            RawGivenNames::Signs => NamingScheme::Signs,
            RawGivenNames::Spaces => NamingScheme::Spaces,
            RawGivenNames::Letters => NamingScheme::Letters,
        })
    }
}

/// An entry of `plugs`: a single plug or a range.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawPlug {
    pub(crate) name: Option<String>,
    pub(crate) power: Option<Power>,
    /// The number of plugs, if the entry is a range.
    pub(crate) count: Option<u16>,
    pub(crate) from: Option<u32>,
}

/// The key `delay` of `[plant]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct RawDelays {
    pub(crate) off: Option<SpannedText>,
    pub(crate) on: Option<SpannedText>,
    pub(crate) cycle: Option<SpannedText>,
    pub(crate) soft_off: Option<SpannedText>,
}

/// The key `answer` of `[plant]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawAnswerTimes {
    pub(crate) login: Option<SpannedText>,
    pub(crate) status: Option<SpannedText>,
    pub(crate) command: Option<SpannedText>,
    pub(crate) other: Option<SpannedText>,
}

/// A table of `[face]` that its protocol has parsed but not yet checked.
pub(crate) trait RawFace: Debug + Send + Sync {
    /// Clones the table.
    fn copy(&self) -> Box<dyn RawFace>;

    /// Returns the protocols of its endpoints, as [`FaceSpec::protocol`] names them.
    fn protocols(&self, place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error>;

    /// Checks the table, and returns its endpoints.
    fn faces(
        &self,
        device: &RawIdentity,
        plant: &PlantSpec,
        place: &SpecSource<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error>;

    /// Returns the refusals that a draft with this table need not invent.
    fn known_refusals(&self) -> KnownRefusals {
        KnownRefusals::STANDARD
    }

    /// Returns the keys by which the endpoint of a draft recognises the requests of a recording.
    fn request_keys(&self, _recording: &Transcript) -> Vec<String> {
        Vec::new()
    }

    /// Adapts the table to a shape that has changed the plugs of each range.
    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Ok(())
    }

    /// Applies a naming scheme to the texts that name plugs. Returns the plugs' own new names, if those
    /// change too.
    fn rename(&mut self, _kind: NamingScheme, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("its plugs have no names besides their ids".to_owned())
    }

    /// Adds a banner to the texts that describe the device.
    fn add_banner(&mut self, _kind: BannerKind) -> Result<(), String> {
        Err("it has no banner".to_owned())
    }
}

impl Clone for Box<dyn RawFace> {
    fn clone(&self) -> Self {
        self.copy()
    }
}
