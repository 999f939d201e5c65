//! `[face.redfish]`, checked.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use crate::fault::Op;
use crate::plant::Command;
use crate::rule::{Look, Rule};

/// A Redfish service: what it manages, and in what it differs from others.
#[derive(Clone, Debug)]
pub struct RedfishFace {
    /// Where agents look for it.
    pub port: u16,
    /// The serial number of its systems, if it was given one.
    pub serial: Option<String>,
    /// The systems in the order in which they are listed.
    pub systems: Vec<System>,
    /// Resources of a real service, by their address, in the place of those that every service has.
    pub resources: Option<Arc<BTreeMap<String, Value>>>,
    /// The id of the chassis.
    pub chassis: String,
    /// The id of the management controller.
    pub manager: String,
    /// What a system can be told, in the words of the schema's `ResetType`.
    pub resets: Vec<ResetType>,
    /// Where a system says so.
    pub resets_in: ResetsIn,
    /// Whether a plug that is still moving is `PoweringOn` or `PoweringOff`.
    pub shows_turning: bool,
    /// Whether `/redfish/v1` is answered with the way to `/redfish/v1/`.
    pub redirects: bool,
    /// Properties that the root of the service has not.
    pub lacks: Vec<String>,
    /// Whether the chassis has a `PowerState`.
    pub chassis_power: bool,
    /// Whether the chassis has `EnvironmentMetrics` with its load.
    pub chassis_load: bool,
    /// The largest number of members in one page of a collection.
    pub page_size: Option<usize>,
    /// Whether a reset is answered with a task.
    pub has_tasks: bool,
    /// The status codes of answers that break off before their last chunk.
    pub unfinished: Vec<u16>,
    /// What wrong logins lead to.
    pub wrong_logins: WrongLogins,
    /// How many sessions may be open.
    pub session_limit: usize,
    /// After how much silence a session ends.
    pub session_idle: Duration,
    /// The documented values of `PowerState`.
    pub states: Vec<Look<Shown>>,
    /// What it does otherwise than usual.
    pub rules: Vec<Rule<Asked, Fields>>,
}

/// What wrong logins lead to.
#[derive(Clone, Copy, Debug)]
pub struct WrongLogins {
    /// The delay of the refusal.
    pub delay: Duration,
    /// The number of wrong logins in a row that start a lockout.
    pub tries: u32,
    /// How long no password is accepted then.
    pub lockout: Duration,
}

/// A system as the service lists it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct System {
    /// The last part of its address.
    pub id: String,
    /// The plug that powers it, by its index; `None`: it is no machine, and always `Off`.
    pub plug: Option<usize>,
}

/// A value of `PowerState`; `None`: the property is missing.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Shown(pub Option<Value>);

/// Where the values that a reset takes are listed.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ResetsIn {
    /// In the system itself.
    System,
    /// In a resource of their own.
    ActionInfo,
    /// Nowhere.
    Nowhere,
}

/// A value of the schema's `ResetType`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ResetType {
    /// The value.
    pub name: &'static str,
    /// What the plug is told; `None`: a button is pressed, which shuts down what is on and starts what is off.
    pub command: Option<Command>,
}

/// Those that the schema has and that are about power (DMTF DSP0268, Resource, `ResetType`).
pub const RESETS: [ResetType; 10] = {
    const fn of(name: &'static str, command: Command) -> ResetType {
        ResetType { name, command: Some(command) }
    }
    [
        of("On", Command::On),
        of("ForceOn", Command::On),
        of("ForceOff", Command::Off),
        of("GracefulShutdown", Command::SoftOff),
        of("ForceRestart", Command::Reset),
        of("GracefulRestart", Command::Reset),
        of("PowerCycle", Command::Cycle),
        of("FullPowerCycle", Command::Cycle),
        of("Nmi", Command::Nmi),
        ResetType { name: "PushPowerButton", command: None },
    ]
};

/// What a rule is about.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Asked {
    /// What is asked; `None`: anything.
    pub op: Option<Op>,
    /// Only about these plugs; none: any.
    pub plugs: Vec<usize>,
    /// Only resources whose address begins so.
    pub uri: Option<String>,
    /// Only requests with this method.
    pub method: Option<String>,
    /// Only requests that have this header field.
    pub with_header: Option<String>,
    /// Only requests that lack this header field.
    pub without_header: Option<String>,
}

/// What a rule changes in an answer.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Fields {
    /// The status code.
    pub status: Option<u16>,
    /// The id of the message in the error.
    pub message: Option<String>,
    /// The content.
    pub body: Option<String>,
    /// Text that comes before the content.
    pub before: String,
    /// More header fields.
    pub headers: BTreeMap<String, String>,
    /// The connection ends without an answer.
    pub hangs_up: bool,
}
