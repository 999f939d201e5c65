//! The table `[face.replay]` of `device.toml`.

use std::sync::Arc;

use serde::Deserialize;
use toml::Spanned;

use super::ReplayFace;
use crate::error::Error;
use crate::fault::FaultSupport;
use crate::origin::KnownRefusals;
use crate::protocol::{ProtocolEntry, replayed_names};
use crate::spec::place::SpecSource;
use crate::spec::raw::{RawFace, RawIdentity, SpannedText};
use crate::spec::{FaceSpec, PlantSpec, lower, reader};

/// Its endpoint has the name and the faults of the protocol that was recorded.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: "replay",
    endpoints: &[],
    faults: &FaultSupport::NONE,
    read: |value| Ok(Box::new(reader::read::<RawReplayFace>(value)?)),
    replayed: None,
};

#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawReplayFace {
    recordings: Spanned<Vec<SpannedText>>,
}

impl RawReplayFace {
    fn load(&self, place: &SpecSource<'_>) -> Result<ReplayFace, Error> {
        let recordings = self.recordings.get_ref().iter().map(|name| lower::transcript(name, place));
        ReplayFace::following_plug(&recordings.collect::<Result<Vec<_>, _>>()?).ok_or_else(|| {
            let hint = format!("name at least one, and all of one protocol: {}", replayed_names().join(", "));
            place.error(&self.recordings, "these recordings cannot be replayed together", Some(hint))
        })
    }
}

impl RawFace for RawReplayFace {
    fn copy(&self) -> Box<dyn RawFace> {
        Box::new(self.clone())
    }

    fn protocols(&self, place: &SpecSource<'_>) -> Result<Vec<&'static str>, Error> {
        let face = self.load(place)?;
        Ok(replayed_names().into_iter().filter(|name| *name == face.protocol()).collect())
    }

    fn faces(
        &self,
        _device: &RawIdentity,
        _plant: &PlantSpec,
        place: &SpecSource<'_>,
    ) -> Result<Vec<Arc<dyn FaceSpec>>, Error> {
        Ok(vec![Arc::new(self.load(place)?)])
    }

    fn known_refusals(&self) -> KnownRefusals {
        KnownRefusals::default()
    }
}
