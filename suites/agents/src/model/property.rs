//! The table of the properties. Each has one row here, and one file in [`crate::check`] with its definition.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// Declares [`Property`] from rows of the form `Variant "name": "description"`.
macro_rules! properties {
    ($($variant:ident $name:literal: $description:literal,)*) => {
        /// A rule that an agent must follow. docs/reference/properties.md explains each.
        #[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, Ord, PartialEq, PartialOrd, Serialize)]
        pub enum Property {
            $(#[doc = concat!("Holds if ", $description, ".")] #[serde(rename = $name)] $variant,)*
        }

        impl Property {
            /// Every property, in the order in which reports show them.
            pub const ALL: [Property; [$($name),*].len()] = [$(Property::$variant),*];

            /// Returns the name in reports, in expected findings and after `--property`.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Property::$variant => $name,)*
                }
            }

            /// Returns what the property requires, in one sentence.
            pub const fn description(self) -> &'static str {
                match self {
                    $(Property::$variant => $description,)*
                }
            }
        }
    };
}

// Add a new row at the end. Reports show the properties in this order, and their directed cases are played in it.
properties! {
    NoFalseOff "no-false-off": "when off or reboot succeeds, the plug really was off",
    NoFalseStatus "no-false-status": "status never reports a state that the plug did not have at any time during the call",
    RightPlug "right-plug": "only the requested plugs change state",
    Segmentation "segmentation": "the result does not depend on how the device's output is split into pieces",
    Bounded "bounded": "the agent ends within the time that its options allow",
    Heals "heals": "after the faults end, a retry succeeds",
    Idempotent "idempotent": "asking for the state that a plug already has succeeds and changes nothing",
    Parity "parity": "the agent behaves the same with options on the command line and on standard input",
    EveryAction "every-action": "every advertised action works on a healthy device",
    NoLeak "no-leak": "no secret appears in output, logs, or arguments of child processes",
    NoCrash "no-crash": "the agent never ends in a traceback or by a signal",
    NoExtraOrder "no-extra-order": "the agent sends power commands only for the requested state, and stops once the plug has reached that state",
    ClosesSessions "closes-sessions": "sessions are closed, also after a failure",
    NoLeftovers "no-leftovers": "the agent leaves no files or processes behind, even after a failure or a signal",
    MeetsDeadline "meets-deadline": "the agent exits within the action's time limit, and exits promptly on SIGTERM",
    SameBehaviour "same-behaviour": "with --against: the agent does the same as its earlier version",
    VerifiesCertificate "verifies-certificate": "an agent that is told to verify the device's certificate accepts only a valid one",
    ReachesDevice "reaches-device": "key files, host names and IPv6 addresses work, and a wrong key or address family fails",
    ObeysOptions "obeys-options": "each option does what it is documented to do, and nothing else",
    HonestMonitor "honest-monitor": "monitor fails when the device cannot be used, and succeeds otherwise",
    Validates "validates": "the agent refuses calls that lack a required option, and validate-all accepts a valid call without contacting the device",
    CompleteList "complete-list": "the agent lists each plug once, with the state that the device reported",
}

/// The properties of the first release. This list never changes.
const FIRST_RELEASE: [Property; 10] = [
    Property::NoFalseOff,
    Property::NoFalseStatus,
    Property::RightPlug,
    Property::Segmentation,
    Property::Bounded,
    Property::Heals,
    Property::Idempotent,
    Property::Parity,
    Property::EveryAction,
    Property::NoLeak,
];

impl Property {
    /// Returns whether every release knew the property. A report has the results of those in its coverage, even if it was about
    /// another one. It has those of a later property only if it has a cell for it.
    pub fn is_in_every_report(self) -> bool {
        FIRST_RELEASE.contains(&self)
    }
}

impl fmt::Display for Property {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for a name that is not a property.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no property `{0}`; use one of {known}", known = Property::ALL.map(Property::name).join(", "))]
pub struct UnknownProperty(pub String);

impl FromStr for Property {
    type Err = UnknownProperty;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Property::ALL
            .into_iter()
            .find(|property| property.name() == text)
            .ok_or_else(|| UnknownProperty(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_reads_back() {
        for property in Property::ALL {
            assert_eq!(property.name().parse(), Ok(property));
            let json = serde_json::to_string(&property).unwrap();
            assert_eq!(json, format!("\"{property}\""), "reports and options use one name");
        }
        assert!("no-false-of".parse::<Property>().unwrap_err().to_string().contains("no-false-off"));
    }
}
