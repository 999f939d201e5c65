//! `device.toml` as it is written. Values that are checked later carry their place.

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

pub(crate) type Text = Spanned<String>;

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

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Provenance {
    pub(crate) kind: ProvenanceKind,
    pub(crate) from: Vec<String>,
    pub(crate) software: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Plant {
    pub(crate) plugs: Spanned<ListOr<Plug, Plug>>,
    #[serde(default)]
    pub(crate) delay: Delay,
    pub(crate) boot: Option<Text>,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Plug {
    pub(crate) name: Option<String>,
    pub(crate) power: Option<Power>,
    /// Then it stands for so many plugs.
    pub(crate) count: Option<u16>,
    pub(crate) from: Option<u32>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct Delay {
    pub(crate) off: Option<Text>,
    pub(crate) on: Option<Text>,
    pub(crate) cycle: Option<Text>,
    pub(crate) soft_off: Option<Text>,
}

/// An endpoint as it is written: what only its protocol can read.
pub(crate) trait Written: Debug + Send + Sync {
    /// Another one of the same.
    fn copy(&self) -> Box<dyn Written>;

    /// The protocols by which it is reached, as [`FaceSpec::protocol`] names them.
    fn protocols(&self, place: &Place<'_>) -> Result<Vec<&'static str>, Error>;

    /// The endpoints as they are meant.
    fn faces(
        &self,
        device: &Device,
        plant: &PlantSpec,
        place: &Place<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error>;

    /// The plugs of each range are others now.
    fn resize(&mut self, _before: &[Vec<String>], _after: &[Vec<String>]) -> Result<(), String> {
        Ok(())
    }

    /// Calls the plugs so wherever their names are texts. What is returned are the plugs' own names, if those change.
    fn rename(&mut self, _kind: Names, _plugs: &[String]) -> Result<Option<Vec<String>>, String> {
        Err("its plugs have no names besides their ids".to_owned())
    }

    /// Describes the device so wherever a text does.
    fn describe(&mut self, _kind: Banner) -> Result<(), String> {
        Err("it has no banner".to_owned())
    }
}

impl Clone for Box<dyn Written> {
    fn clone(&self) -> Self {
        self.copy()
    }
}
