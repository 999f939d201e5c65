//! What was found out about a device that speaks SNMP, before it is written down.

use std::collections::BTreeMap;

use fencelab_wire::snmp::Oid;

use crate::follow::{Delay, Does};
use crate::note::{Certainty, Note};
use crate::snmp::index::{Name, Template};
use crate::story::Place;
use fencelab_devices::Power;

/// Everything.
#[derive(Debug)]
pub(crate) struct Found {
    /// How the plugs are called.
    pub(crate) name: Name,
    pub(crate) plugs: Vec<Plug>,
    /// Objects that report power, the one that agents believe first.
    pub(crate) status: Vec<Status>,
    pub(crate) control: Control,
    pub(crate) off: Timing,
    pub(crate) on: Timing,
    /// Values of the first status object that are neither on nor off.
    pub(crate) neither: Vec<(String, Place)>,
    pub(crate) notes: Vec<Note>,
}

/// From an order to its truth.
#[derive(Clone, Debug, Default)]
pub(crate) struct Timing {
    pub(crate) delay: Delay,
    /// What stands in the first status object on the way, if it is always the same.
    pub(crate) on_the_way: Option<String>,
}

/// A plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Plug {
    pub(crate) name: String,
    pub(crate) numbers: Vec<u32>,
    /// At the start of the first recording; on if it was not recorded.
    pub(crate) power: Power,
    pub(crate) power_told: bool,
}

/// Where something stands: in an object of its own, or in its part of a text.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Spot {
    /// Of the object and, if `parted`, of the part behind it.
    pub(crate) template: Template,
    pub(crate) parted: bool,
}

impl Spot {
    /// The object (and part) of a plug.
    pub(crate) fn field(&self, numbers: &[u32]) -> Option<crate::snmp::read::Field> {
        let mut arcs = self.template.instance(numbers)?;
        let part = if self.parted { Some(arcs.pop()?) } else { None };
        Some(crate::snmp::read::Field { object: Oid::from(arcs), part })
    }
}

/// An object that reports power.
#[derive(Clone, Debug)]
pub(crate) struct Status {
    pub(crate) spot: Spot,
    pub(crate) on: String,
    pub(crate) off: String,
    /// Other values that stand for a power.
    pub(crate) also: Vec<(String, Power, Place)>,
    pub(crate) certainty: Certainty,
    /// Why it is not certain.
    pub(crate) doubt: String,
    pub(crate) places: Vec<Place>,
    /// It has no place for a plug: it is about this one only.
    pub(crate) only: Option<String>,
}

impl Status {
    /// What a value says.
    pub(crate) fn reads(&self, value: &str) -> Option<Power> {
        match value {
            value if value == self.on => Some(Power::On),
            value if value == self.off => Some(Power::Off),
            value => self.also.iter().find(|(code, ..)| code == value).map(|(_, power, _)| *power),
        }
    }
}

/// The object that takes orders.
#[derive(Clone, Debug)]
pub(crate) struct Control {
    pub(crate) spot: Spot,
    pub(crate) orders: BTreeMap<Does, Vec<(String, Place)>>,
    /// Values that were taken and whose effect is not known.
    pub(crate) accepts: Vec<(String, Place)>,
    /// What stands there when it is read, if it does not report power.
    pub(crate) value: Option<Readback>,
    pub(crate) certainty: Certainty,
    pub(crate) doubt: String,
}

/// What is read from the object that takes orders.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) enum Readback {
    /// What was written last.
    Last,
    /// Always this.
    Same(String),
}
