//! The parts of a configuration that the daemon does not understand.

use crate::Element;
use crate::device::DeviceError;
use crate::pattern::PatternError;

/// A part of the configuration that cannot be evaluated. The requests that depend on it fail with this text.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("{element} {id:?}: {problem}")]
pub struct ConfigError {
    /// The name of the XML element, such as `rule`.
    pub element: String,
    /// Its id.
    pub id: String,
    /// What is wrong with it.
    pub problem: Problem,
}

/// What is wrong with a part of the configuration. No variant holds the value of an agent's option.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
pub enum Problem {
    /// A required attribute or child is missing.
    #[error("it needs {0}")]
    Missing(&'static str),
    /// An attribute has a value that is not understood.
    #[error("{name} must be {expected}")]
    Invalid {
        /// The name of the attribute.
        name: String,
        /// What would be understood.
        expected: &'static str,
    },
    /// A reference leads nowhere.
    #[error("it refers to {0:?}, which is missing or of the wrong kind")]
    BrokenReference(String),
    /// Pacemaker may know this, but the daemon does not.
    #[error("{0} is not supported")]
    Unsupported(String),
    /// A regular expression is not understood.
    #[error(transparent)]
    Pattern(#[from] PatternError),
    /// The options of a device are not understood.
    #[error(transparent)]
    Device(#[from] DeviceError),
}

impl Problem {
    pub(crate) fn invalid(name: &str, expected: &'static str) -> Self {
        Self::Invalid { name: name.to_owned(), expected }
    }

    pub(crate) fn at(self, element: &Element) -> ConfigError {
        let id = element.attribute("id").or(element.attribute("id-ref")).unwrap_or("without an id");
        ConfigError { element: element.name.clone(), id: id.to_owned(), problem: self }
    }
}

/// Returns an attribute that an element must have.
pub(crate) fn required<'a>(element: &'a Element, name: &'static str) -> Result<&'a str, ConfigError> {
    element.attribute(name).ok_or_else(|| Problem::Missing(name).at(element))
}
