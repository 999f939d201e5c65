//! How a device is known: from documents, from a comparison with a published recording, or from a recording.

use std::path::{Component, Path};

use serde::Deserialize;

use crate::error::suggest;
use crate::spec::{DeviceProvenance, ProvenanceKind};
use crate::variant::DeviceVariant;

/// A published recording of hardware that a description was compared with. It is an entry of `checked`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct RecordingCheck {
    /// The publisher, the repository and the licence, with the model and the firmware.
    pub source: String,
    /// The path of the file below a folder of recordings, for repeating the comparison.
    pub recording: Option<String>,
    /// The variant that the recording fits.
    pub variant: Option<String>,
}

impl RecordingCheck {
    /// Returns what is wrong with the entry and a hint, or `None` if it is right. Without `variants`, the
    /// name of its variant is not checked.
    pub(crate) fn mistake(&self, variants: Option<&[DeviceVariant]>) -> Option<(String, Option<String>)> {
        if self.source.trim().is_empty() {
            let hint = "name the publisher, the licence, the model and the firmware in `source`";
            return Some(("a check without a source".to_owned(), Some(hint.to_owned())));
        }
        let is_below = |path: &str| {
            !path.is_empty() && Path::new(path).components().all(|part| matches!(part, Component::Normal(_)))
        };
        if let Some(path) = self.recording.as_deref().filter(|path| !is_below(path)) {
            let hint = "write a relative path without `..`".to_owned();
            return Some((format!("`{path}` is no path below the folder of recordings"), Some(hint)));
        }
        let name = self.variant.as_deref()?;
        let names = variants?.iter().map(|variant| variant.name.as_str());
        let is_known = names.clone().any(|known| known == name);
        (!is_known).then(|| (format!("the device has no variant `{name}`"), suggest(name, names)))
    }
}

/// The strongest kind of evidence that a device has.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum KnownAs {
    /// It was written from documents and the sources of agents.
    Described,
    /// It was made from somebody else's capture.
    Imported,
    /// It was compared with a published recording of hardware.
    Checked,
    /// It was recorded, from hardware or from software.
    Recorded,
}

impl KnownAs {
    /// Returns the word in lists.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Described => "described",
            Self::Imported => "imported",
            Self::Checked => "checked",
            Self::Recorded => "recorded",
        }
    }
}

impl DeviceProvenance {
    /// The first words of the provenance of a transcript that `fencelab emulate` has recorded.
    pub const EMULATION: &str = "an emulation of";

    /// The provenance of the transcript of a test on an emulated device.
    pub const EMULATED_TEST: &str = "emulated";

    /// Returns whether the device is known to be recorded from a program, in place of hardware.
    #[must_use]
    pub fn is_from_software(&self) -> bool {
        if self.kind == ProvenanceKind::Described || !self.checked.is_empty() {
            return false;
        }

        // The header of a transcript has its origin only in words, which `from` repeats.
        self.software.is_some()
            || self
                .from
                .iter()
                .any(|from| from.contains(Self::EMULATION) || from.ends_with(Self::EMULATED_TEST))
    }

    /// Returns the strongest kind of evidence.
    #[must_use]
    pub fn known_as(&self) -> KnownAs {
        match self.kind {
            ProvenanceKind::Recorded => KnownAs::Recorded,
            _ if !self.checked.is_empty() => KnownAs::Checked,
            ProvenanceKind::Imported => KnownAs::Imported,
            ProvenanceKind::Described => KnownAs::Described,
        }
    }

    /// Says how the device is known, with the source of each recording that it was checked against.
    #[must_use]
    pub fn with_sources(&self) -> String {
        let sources: Vec<&str> = self.checked.iter().map(|check| check.source.as_str()).collect();
        match sources.as_slice() {
            [] => self.to_string(),
            [one] => format!("{self}, and checked against a published recording: {one}"),
            all => format!("{self}, and checked against published recordings: {}", all.join(" | ")),
        }
    }
}
