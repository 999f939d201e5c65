//! Which runs of the agent a case needs, and what those runs left.

use std::borrow::Cow;
use std::sync::Arc;

use fencelab_devices::DeviceSpec;

use crate::model::case::Case;
use crate::model::run::Run;
use crate::model::verdict::Property;

/// How many runs a property wants of a case.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Needs {
    /// One.
    One,
    /// Another after the faults were cleared.
    Retry,
    /// Others right behind it, until one does not do what it should: what each leaves behind adds up.
    Often,
    /// The same by argv, on a fresh device.
    Other,
    /// One in which the arguments of all programs that the agent starts are watched.
    Witness,
}

impl Needs {
    /// What a property wants of a case.
    pub(crate) fn of(property: Property, case: &Case) -> Self {
        match property {
            // Where nothing is wrong there is nothing to heal of but what the agent itself has left.
            Property::Heals if case.faults.is_empty() => Needs::Often,
            Property::Heals => Needs::Retry,
            Property::Parity => Needs::Other,
            Property::NoLeak => Needs::Witness,
            _ => Needs::One,
        }
    }
}

/// What playing a case left.
#[derive(Clone, Debug)]
pub(crate) struct Played {
    /// The run.
    pub(crate) run: Run,
    /// The run after the faults were cleared, or the last of many.
    pub(crate) retry: Option<Run>,
    /// The run by argv, if the case can be given so; the first one was by stdin.
    pub(crate) other: Option<Run>,
    /// The device that stood there.
    pub(crate) spec: Arc<DeviceSpec>,
}

impl Played {
    /// Returns the case as it took place: without the faults that never acted.
    pub(crate) fn actual<'a>(&self, case: &'a Case) -> Cow<'a, Case> {
        case.without(&self.run.idle_faults)
    }
}
