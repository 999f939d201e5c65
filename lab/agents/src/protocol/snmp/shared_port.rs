//! `emulate --share-port`: several SNMP devices behind one port.

use std::sync::Arc;

use clap::ValueEnum;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::DeviceSpec;
use fencelab_devices::SnmpFace;
use fencelab_serve::RoutingKey;
use fencelab_wire::snmp::Version;

/// How a client selects one of the devices behind one port.
#[derive(Clone, Copy, Debug, Eq, PartialEq, ValueEnum)]
pub(crate) enum SharePort {
    /// SNMP v1 and v2c: append @ and the device's number to the community.
    Community,
    /// SNMP v3: use the device's number as the context. All devices share the first device's engine id.
    Context,
}

impl SharePort {
    pub(crate) fn routing_key(self) -> RoutingKey {
        match self {
            Self::Community => RoutingKey::Community,
            Self::Context => RoutingKey::Context,
        }
    }

    /// Returns the versions of SNMP that support this way of selecting.
    fn versions(self) -> &'static [Version] {
        match self {
            Self::Community => &[Version::V1, Version::V2c],
            Self::Context => &[Version::V3],
        }
    }

    /// Returns the field of the ready line that selects device `number`, if its endpoint `face` is behind the
    /// shared port.
    pub(crate) fn selector(self, face: &str, number: usize) -> Option<(&'static str, String)> {
        (face == "snmp").then(|| match self {
            Self::Community => ("community-suffix", format!("@{number}")),
            Self::Context => ("context", number.to_string()),
        })
    }
}

/// Returns the index of the endpoint that shares the port, which must be the same in all devices.
pub(crate) fn shared_face(specs: &[Arc<DeviceSpec>], share_port: SharePort) -> Result<usize, VerbError> {
    let mut common_index = None;
    for spec in specs {
        let refused = |why: String| VerbError::new(ExitKind::Usage, format!("{}: {why}", spec.id));
        let Some((index, face)) = spec.endpoint::<SnmpFace>() else {
            let why = "it does not speak SNMP, and --share-port is for SNMP devices only; emulate it without --share-port";
            return Err(refused(why.to_owned()));
        };
        let versions = share_port.versions();
        if !versions.iter().any(|version| face.versions.contains(version)) {
            let other = if share_port == SharePort::Community { "context" } else { "community" };
            let versions: Vec<String> = versions.iter().map(ToString::to_string).collect();
            return Err(refused(format!(
                "it does not speak SNMP {}; try --share-port {other}",
                versions.join(" or ")
            )));
        }
        let index_in_first_device = *common_index.get_or_insert(index);
        if index != index_in_first_device {
            let why = "its endpoints are in a different order than those of the previous devices; emulate it separately";
            return Err(refused(why.to_owned()));
        }
    }
    Ok(common_index.unwrap_or_default())
}
