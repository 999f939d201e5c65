//! Gives an agent the endpoint of its own protocol, on a device that has several.
//!
//! The suites use the first endpoint of a device. The default of an agent's port says which protocol it speaks.

use std::sync::Arc;

use fencelab_devices::DeviceSpec;
use fencelab_devices::spec::FaceSpec;

use crate::model::metadata::AgentMetadata;

/// The family of protocols that an agent speaks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum ProtocolFamily {
    Ipmi,
    Snmp,
    /// HTTP or a console. The same agent may speak several of them.
    Stream,
}

impl ProtocolFamily {
    fn of_agent(metadata: &AgentMetadata) -> Option<Self> {
        match metadata.parameters.get("ipport")?.default.as_deref()? {
            "623" => Some(Self::Ipmi),
            "161" => Some(Self::Snmp),
            "22" | "23" | "80" | "443" => Some(Self::Stream),
            _ => None,
        }
    }

    /// Returns `None` for programs that stand in for an agent's tools, whatever those speak.
    fn of_endpoint(face: &dyn FaceSpec) -> Option<Self> {
        match face.protocol() {
            "ipmi" => Some(Self::Ipmi),
            "snmp" => Some(Self::Snmp),
            _ => (face.transport().is_stream() && face.programs().is_empty()).then_some(Self::Stream),
        }
    }

    fn name(self) -> &'static str {
        match self {
            Self::Ipmi => "IPMI",
            Self::Snmp => "SNMP",
            Self::Stream => "a protocol over TCP",
        }
    }
}

/// Returns the device with the endpoint of an agent as its first one.
pub(crate) fn for_agent(spec: &Arc<DeviceSpec>, metadata: &AgentMetadata) -> Arc<DeviceSpec> {
    let family = ProtocolFamily::of_agent(metadata);
    let own =
        spec.faces.iter().find(|face| family.is_some() && ProtocolFamily::of_endpoint(&***face) == family);
    own.map_or_else(|| Arc::clone(spec), |face| with_first(spec, face.protocol()))
}

/// Returns the device with the endpoint of this protocol as its first one, if it has such an endpoint.
pub(crate) fn with_first(spec: &Arc<DeviceSpec>, protocol: &str) -> Arc<DeviceSpec> {
    let mut spec = Arc::clone(spec);
    if let Some(at @ 1..) = spec.faces.iter().position(|face| face.protocol() == protocol) {
        Arc::make_mut(&mut spec).faces.swap(0, at);
    }
    spec
}

/// Returns another shape of a device, with the endpoint first that was chosen for the original.
pub(crate) fn as_chosen(shaped: &Arc<DeviceSpec>, original: &DeviceSpec) -> Arc<DeviceSpec> {
    let family = |spec: &DeviceSpec| ProtocolFamily::of_endpoint(&**spec.faces.first()?);
    match original.faces.first() {
        Some(face) if family(shaped) != family(original) => with_first(shaped, face.protocol()),
        _ => Arc::clone(shaped),
    }
}

/// Says so if an agent seems to speak none of the protocols of a device.
pub(crate) fn describe_mismatch(spec: &DeviceSpec, metadata: &AgentMetadata) -> Option<String> {
    let family = ProtocolFamily::of_agent(metadata)?;
    if spec.faces.iter().any(|face| ProtocolFamily::of_endpoint(&**face).is_none_or(|it| it == family)) {
        return None;
    }

    let protocols = Vec::from_iter(spec.faces.iter().map(|face| face.protocol())).join(" and ");
    Some(format!(
        "the agent speaks {}, but {} has only {protocols}; `fencelab list devices` shows the protocol of each device",
        family.name(),
        spec.id
    ))
}
