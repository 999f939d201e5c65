//! Finds the device that a datagram is for.

use std::collections::HashMap;
use std::time::Duration;

use fencelab_wire::snmp::{Message, Version};

use crate::handle::DeviceHandle;

/// The part of an SNMP request that selects one device of a [`Rack`](crate::SharedSocket).
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum RoutingKey {
    /// v1 and v2c: each community is followed by `@` and the device's name, for example `secret@2`.
    Community,
    /// v3: the context is the device's name. All devices share the first one's engine.
    Context,
}

/// The devices behind one UDP socket, and the way to choose among them.
#[derive(Debug)]
pub(super) enum DatagramRouter {
    /// A single device.
    Single(DeviceHandle),
    /// One or more devices, which are selected by name.
    Rack { devices: Vec<DeviceHandle>, by: RoutingKey, names: HashMap<Vec<u8>, usize> },
}

impl DatagramRouter {
    pub(super) fn devices(&self) -> &[DeviceHandle] {
        match self {
            Self::Single(device) => std::slice::from_ref(device),
            Self::Rack { devices, .. } => devices,
        }
    }

    /// Returns the device that answers requests for no particular one, such as discovery and unknown
    /// contexts.
    pub(super) fn first(&self) -> &DeviceHandle {
        match self {
            Self::Single(device) => device,
            #[expect(clippy::indexing_slicing, reason = "a rack is only started with a device")]
            Self::Rack { devices, .. } => &devices[0],
        }
    }

    pub(super) fn next_wake(&self, face: usize) -> Option<Duration> {
        self.devices().iter().filter_map(|device| device.lock().next_wake_for(face)).min()
    }

    pub(super) fn device(&self, face: usize, datagram: &[u8]) -> &DeviceHandle {
        let Self::Rack { devices, by, names } = self else { return self.first() };
        let index = device_name(devices, *by, face, datagram).and_then(|name| names.get(&name).copied());
        index.and_then(|index| devices.get(index)).unwrap_or_else(|| self.first())
    }
}

/// Returns the name of the device that a datagram is for.
fn device_name(devices: &[DeviceHandle], by: RoutingKey, face: usize, datagram: &[u8]) -> Option<Vec<u8>> {
    match (by, Message::parse(datagram).ok()?) {
        (RoutingKey::Community, Message::Community { community, .. }) => {
            let community = community.expose();
            let at = community.iter().rposition(|byte| *byte == b'@')?;
            community.get(at + 1..).map(<[u8]>::to_vec)
        }
        // Any device can decode a request with the shared engine's time. One that has restarted has its own
        // time, so all are tried.
        (RoutingKey::Context, message) if message.version() == Version::V3 => {
            devices.iter().find_map(|device| {
                let now = device.now();
                device.lock().find_context(now, face, datagram)
            })
        }
        _ => None,
    }
}
