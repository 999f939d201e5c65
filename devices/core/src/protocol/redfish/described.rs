//! The checked description of a Redfish service.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use serde_json::{Map, Value};

use crate::fault::RequestKind;
use crate::plant::PowerCommand;
use crate::protocol::http::habits::ServerHabits;
use crate::protocol::redfish::address::{CHASSIS, SYSTEMS};
use crate::protocol::redfish::content::ContentCache;
use crate::protocol::redfish::provisioning::Provisioning;
use crate::rule::{DeviceRule, WireState};

/// The description of a Redfish service: its systems, and the ways in which it differs from other services.
#[derive(Clone, Debug)]
pub struct RedfishFace {
    /// The port that agents use by default.
    pub port: u16,
    /// Whether it speaks HTTP without TLS, as it does for a command that was recorded in that way.
    pub(crate) is_plain: bool,
    /// The recording of a user's command that is laid over it.
    pub(crate) job: Option<Arc<super::job::RedfishJob>>,
    /// The serial number of its systems, if it was given one.
    pub serial: Option<String>,
    /// The systems, outlets or slots, in the order in which they are listed. Those of the plugs come first.
    pub systems: Vec<RedfishSystem>,
    /// What the plugs are, unless the resources are recorded.
    pub(crate) plug_kind: PlugKind,
    /// The ids of further systems, which show the power of the machine and take no orders.
    pub(crate) boards: Vec<String>,
    /// The id and the plugs of each group of outlets.
    pub(crate) groups: Vec<(String, Vec<usize>)>,
    pub(crate) identity: ServiceIdentity,
    pub(crate) properties: GivenProperties,
    pub(crate) provisioning: Provisioning,
    pub(crate) content: ContentCache,
    /// The resources of a real service by URI, which replace the default ones.
    pub resources: Option<Arc<BTreeMap<String, Value>>>,
    /// The id of the chassis.
    pub chassis: String,
    /// The id of the management controller.
    pub manager: String,
    /// The values of `ResetType` that a system accepts.
    pub resets: Vec<ResetType>,
    /// Where these values are listed.
    pub resets_in: ResetsIn,
    /// Whether the description gives `resets`. Otherwise a recorded system accepts what it lists.
    pub(crate) states_resets: bool,
    /// The values of `ResetType` that the chassis accepts. Without any, it has no reset.
    pub(crate) chassis_resets: Vec<ResetType>,
    /// The values of `ResetType` that the manager lists.
    pub(crate) manager_resets: Vec<String>,
    pub(crate) manager_resets_in: ResetsIn,
    /// How long the service is silent after a reset of its manager.
    pub(crate) restart_time: Duration,
    /// The address of the sessions that the service advertises.
    pub(crate) sessions_at: String,
    /// Whether every link ends with a slash.
    pub(crate) has_trailing_slashes: bool,
    /// Whether a plug that is still moving is `PoweringOn` or `PoweringOff`.
    pub shows_turning: bool,
    /// Whether `/redfish/v1` redirects to `/redfish/v1/`.
    pub redirects: bool,
    /// The properties that are missing from the service root.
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
    /// The habits of its web server.
    pub(crate) server: ServerHabits,
    /// The reaction to wrong logins.
    pub wrong_logins: WrongLogins,
    /// How many sessions may be open.
    pub session_limit: usize,
    /// Whether the description gives that number. Otherwise it is only a default of the emulator.
    pub states_session_limit: bool,
    /// The time without use after which a session ends.
    pub session_idle: Duration,
    /// The documented values of `PowerState`.
    pub states: Vec<WireState<RedfishAppearance>>,
    /// The rules. The first one that matches applies.
    pub rules: Vec<DeviceRule<RedfishMatch, RedfishChange>>,
}

/// The names with which a described service introduces itself.
#[derive(Clone, Debug)]
pub(crate) struct ServiceIdentity {
    pub(crate) vendor: String,
    pub(crate) model: String,
    pub(crate) firmware: Option<String>,
}

/// The properties that a description gives to generated resources.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct GivenProperties {
    pub(crate) root: Map<String, Value>,
    /// Those of the system, outlet or slot of each plug.
    pub(crate) plug: Map<String, Value>,
    pub(crate) chassis: Map<String, Value>,
    pub(crate) manager: Map<String, Value>,
}

/// The kind of resource that a plug is.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum PlugKind {
    /// A computer system.
    System,
    /// An outlet or a circuit of a PDU or a power shelf.
    Outlet,
    /// A chassis in an enclosure.
    Slot,
}

impl PlugKind {
    /// Returns the collection in which a described service has such plugs.
    pub(crate) fn collection(self) -> &'static str {
        match self {
            Self::System => SYSTEMS,
            Self::Outlet => "/redfish/v1/PowerEquipment/RackPDUs/1/Outlets",
            Self::Slot => CHASSIS,
        }
    }
}

/// The delay and the lockout with which a Redfish service reacts to wrong logins.
#[derive(Clone, Copy, Debug)]
pub struct WrongLogins {
    /// The delay of the refusal.
    pub delay: Duration,
    /// The number of wrong logins in a row that start a lockout.
    pub tries: u32,
    /// How long no password is accepted then.
    pub lockout: Duration,
}

/// A computer system that a Redfish service lists, or an outlet or a slot in its place.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RedfishSystem {
    /// The last segment of its URI.
    pub id: String,
    /// Its URI, without a slash at the end.
    pub address: String,
    /// The index of the plug that powers it, or `None` if it is not a machine.
    pub plug: Option<usize>,
}

/// The value of `PowerState` in a documented state, or `None` if the property is missing.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct RedfishAppearance(pub Option<Value>);

/// The place where a service lists the allowed values of `ResetType`.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ResetsIn {
    /// In the system itself.
    System,
    /// In a resource of their own.
    ActionInfo,
    /// In both places.
    Both,
    /// Nowhere.
    Nowhere,
}

/// A value of the schema's `ResetType`, or of a parameter like it.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct ResetType {
    /// The value.
    pub name: &'static str,
    /// The command for the plug. `None` is a press of the button, which shuts down a running system and
    /// starts one that is off.
    pub command: Option<PowerCommand>,
}

impl ResetType {
    pub(crate) const fn new(name: &'static str, command: PowerCommand) -> Self {
        Self { name, command: Some(command) }
    }
}

/// The values of the schema that are about power (DMTF DSP0268, Resource, `ResetType`), and Cray's `Off`.
pub const RESETS: [ResetType; 11] = [
    ResetType::new("On", PowerCommand::On),
    ResetType::new("ForceOn", PowerCommand::On),
    ResetType::new("ForceOff", PowerCommand::Off),
    ResetType::new("GracefulShutdown", PowerCommand::SoftOff),
    ResetType::new("ForceRestart", PowerCommand::Reset),
    ResetType::new("GracefulRestart", PowerCommand::Reset),
    ResetType::new("PowerCycle", PowerCommand::Cycle),
    ResetType::new("FullPowerCycle", PowerCommand::Cycle),
    ResetType::new("Nmi", PowerCommand::Nmi),
    ResetType { name: "PushPowerButton", command: None },
    // Cray's own client, CAPMC, sends it in place of `GracefulShutdown`.
    ResetType::new("Off", PowerCommand::SoftOff),
];

/// Returns the values of `ResetType` that a system accepts if nothing says otherwise.
pub(crate) fn usual_resets() -> Vec<ResetType> {
    const USUAL: [&str; 5] = ["On", "ForceOff", "GracefulShutdown", "ForceRestart", "Nmi"];
    RESETS.into_iter().filter(|reset| USUAL.contains(&reset.name)).collect()
}

/// The requests that a Redfish rule matches.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RedfishMatch {
    /// The kind of request, or `None` for any.
    pub op: Option<RequestKind>,
    /// The indexes of the plugs. An empty list matches all.
    pub plugs: Vec<usize>,
    /// Only resources whose URI begins with this text.
    pub uri: Option<String>,
    /// Only requests with this method.
    pub method: Option<String>,
    /// Only requests that have this header field.
    pub with_header: Option<String>,
    /// Only requests that lack this header field.
    pub without_header: Option<String>,
}

/// The parts of a Redfish answer that a rule changes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RedfishChange {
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
