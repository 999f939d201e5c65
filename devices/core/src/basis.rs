//! How real an unusual behaviour of a device is. Faults, quirks and variants each say so.

use serde::Deserialize;

/// The kind of source on which a fault, a quirk or a variant rests, the most real first.
#[derive(Clone, Copy, Debug, Default, Deserialize, Eq, PartialEq)]
#[serde(rename_all = "kebab-case")]
pub enum SourceBasis {
    /// A recording or a public report shows it on a real device.
    Seen,
    /// A specification or a vendor describes it. This is the default, because every variant has to name a source.
    #[default]
    Documented,
    /// No device is known to do it, although an agent may have a branch for it.
    Possible,
    /// It is only known that one agent would accept it, for example because that agent ignores case.
    Tolerated,
}

impl SourceBasis {
    /// Every basis.
    pub const ALL: [Self; 4] = [Self::Seen, Self::Documented, Self::Possible, Self::Tolerated];

    /// Returns the word for it in a description.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Seen => "seen",
            Self::Documented => "documented",
            Self::Possible => "possible",
            Self::Tolerated => "tolerated",
        }
    }
}

/// The product on which a source has seen a behaviour. It is the key `seen-on`.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq)]
#[serde(deny_unknown_fields)]
pub struct Sighting {
    /// The product, as exactly as the source names it.
    pub product: String,
    /// The ids of the devices that are this product, with the same protocol.
    #[serde(default)]
    pub devices: Vec<String>,
}
