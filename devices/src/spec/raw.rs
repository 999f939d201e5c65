//! The tables of `device.toml` as they are parsed, before any check. Values that are checked later keep their
//! position.
//!
//! Users see the names of these structs, and of those of the protocols, in serde's errors ("expected struct
//! Delay").

pub(crate) mod rule;

use std::fmt::Debug;
use std::sync::Arc;

use serde::Deserialize;
use toml::Spanned;

use crate::error::Error;
use crate::plant::Power;
use crate::shape::{Banner, Names};
use crate::spec::ProvenanceKind;
use crate::spec::place::Place;
use crate::spec::text::ListOr;
use crate::spec::{FaceSpec, PlantSpec};

/// A string with its position in the file.
pub(crate) type Text = Spanned<String>;

/// A whole `device.toml`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct File {
    pub(crate) format: Text,
    pub(crate) device: Device,
    pub(crate) plant: Plant,
    /// The endpoints, each read by its own protocol.
    #[serde(skip)]
    pub(crate) faces: Vec<Box<dyn Written>>,
    /// The names of the tables of `[face]`.
    #[serde(skip)]
    pub(crate) tables: Vec<String>,
}

/// The table `[device]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Device {
    pub(crate) vendor: Text,
    pub(crate) model: Text,
    pub(crate) firmware: Option<String>,
    #[serde(default)]
    pub(crate) agents: Vec<String>,
    pub(crate) provenance: Spanned<Provenance>,
    #[serde(default)]
    pub(crate) evidence: Vec<Text>,
    pub(crate) note: Option<String>,
    pub(crate) tls: Option<fencelab_wire::tls::OldServer>,
    #[serde(default)]
    pub(crate) options: std::collections::BTreeMap<String, String>,
}

/// The key `provenance` of `[device]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Provenance {
    pub(crate) kind: ProvenanceKind,
    pub(crate) from: Vec<String>,
    pub(crate) software: Option<String>,
}

/// The table `[plant]`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Plant {
    pub(crate) plugs: Spanned<ListOr<Plug, Plug>>,
    #[serde(default)]
    pub(crate) delay: Delay,
    pub(crate) boot: Option<Text>,
}

/// An entry of `plugs`: a single plug or a range.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Plug {
    pub(crate) name: Option<String>,
    pub(crate) power: Option<Power>,
    /// The number of plugs, if the entry is a range.
    pub(crate) count: Option<u16>,
    pub(crate) from: Option<u32>,
}

/// The key `delay` of `[plant]`.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Delay {
    pub(crate) off: Option<Text>,
    pub(crate) on: Option<Text>,
    pub(crate) cycle: Option<Text>,
    pub(crate) soft_off: Option<Text>,
}

/// A table of `[face]` that its protocol has parsed but not yet checked.
pub(crate) trait Written: Debug + Send + Sync {
    /// Clones the table.
    fn copy(&self) -> Box<dyn Written>;

    /// Returns the protocols of its endpoints, as [`FaceSpec::protocol`] names them.
    fn protocols(&self, place: &Place<'_>) -> Result<Vec<&'static str>, Error>;

    /// Checks the table, and returns its endpoints.
    fn faces(
        &self,
        device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error>;

    /// Adapts the table to a shape that has changed the plugs of each range.
    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Ok(())
    }

    /// Applies a naming scheme to the texts that name plugs. Returns the plugs' own new names, if those
    /// change too.
    fn rename(&mut self, _kind: Names, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("its plugs have no names besides their ids".to_owned())
    }

    /// Adds a banner to the texts that describe the device.
    fn describe(&mut self, _kind: Banner) -> Result<(), String> {
        Err("it has no banner".to_owned())
    }
}

impl Clone for Box<dyn Written> {
    fn clone(&self) -> Self {
        self.copy()
    }
}
