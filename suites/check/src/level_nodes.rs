//! The target of a fencing level.

use fencelab_cib::Element;

/// The nodes that a fencing level is for.
#[derive(Clone, Debug)]
pub(crate) enum LevelNodes {
    Name(String),
    Pattern(String),
    /// Those with an attribute, which is written as `NAME=VALUE`.
    Attribute(String),
    All,
}

impl LevelNodes {
    /// Reads a target in the syntax of pcs.
    pub(crate) fn from_pcs(word: &str) -> Self {
        match word.split_once('%') {
            Some(("regexp", pattern)) => Self::Pattern(pattern.to_owned()),
            Some(("attrib", attribute)) => Self::Attribute(attribute.to_owned()),
            Some(("node", name)) => Self::Name(name.to_owned()),
            _ => Self::Name(word.to_owned()),
        }
    }

    /// Returns a level with only the attributes of this target.
    pub(crate) fn element(&self) -> Element {
        let level = Element::new("fencing-level");
        match self {
            Self::Name(name) => level.with("target", name),
            Self::Pattern(pattern) => level.with("target-pattern", pattern),
            Self::Attribute(pair) => {
                let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
                level.with("target-attribute", name).with("target-value", value)
            }
            Self::All => level,
        }
    }
}
