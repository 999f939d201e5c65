//! A case that is made to try one rule of the contract, such as the meaning of an option.

use fencelab_devices::Power;

use crate::model::case::Action;
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::property::Property;

/// A case that is made to try one rule.
#[derive(Clone, Debug)]
pub(crate) struct DirectedCase {
    /// The rule that it tries, such as `delay`. The first case of each kind comes before the second of any.
    pub(crate) kind: &'static str,
    /// The property that judges the rule.
    pub(crate) property: Property,
    /// The action, and the initial state of the plug.
    pub(crate) start: (Action, Power),
    /// How the case differs from the healthy one.
    pub(crate) changes: Vec<CaseChange>,
    /// The part of the complete set that it belongs to.
    pub(crate) part: SetPart,
    /// Whether one of an agent's devices can play its kind for all of them.
    pub(crate) is_shared: bool,
}

impl DirectedCase {
    /// The kind of the cases in which one write of a command's job fails.
    pub(crate) const ONE_WRITE: &str = "one write";

    /// Creates a case about how the agent is called, which hardly depends on the device.
    pub(crate) fn new(
        kind: &'static str,
        property: Property,
        start: (Action, Power),
        changes: Vec<CaseChange>,
    ) -> Self {
        DirectedCase { kind, property, start, changes, part: SetPart::Options, is_shared: true }
    }

    /// Makes it a case that each device plays.
    pub(crate) fn of_device(self, part: SetPart) -> Self {
        DirectedCase { part, is_shared: false, ..self }
    }
}
