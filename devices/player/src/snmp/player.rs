//! Sends requests to an emulated SNMP device, in virtual time, for both learning and verifying.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::{Credentials, Device, DeviceSpec, SnmpFace};
use fencelab_wire::Secret;
use fencelab_wire::snmp::{Binding, Message, Oid, Pdu, PduBody, PduKind, Value, Version};

/// A client waits this long for an answer.
const PATIENCE: Duration = Duration::from_secs(5);

/// The endpoint, the version and the community with which a device can be asked.
#[derive(Clone)]
pub struct CommunityLogin {
    index: usize,
    /// The version of SNMP.
    pub version: Version,
    community: String,
}

impl CommunityLogin {
    /// Returns `None` if the device has no community.
    pub fn of(spec: &DeviceSpec) -> Option<Self> {
        let (index, face) = spec.endpoint::<SnmpFace>()?;
        let version = face.versions.iter().copied().rfind(|version| *version != Version::V3)?;
        let communities = face.communities.iter();
        let best = communities.max_by_key(|community| (community.access.write, community.name == "lab"))?;
        let community = if best.name == "lab" { Credentials::default().password } else { best.name.clone() };
        Some(Self { index, version, community })
    }
}

/// A client of one emulated SNMP device.
pub struct SnmpPlayer {
    /// The emulated device.
    pub device: Device,
    /// The virtual time.
    pub now: Duration,
    login: CommunityLogin,
    requests: i32,
}

impl SnmpPlayer {
    /// Returns a client of this device.
    pub fn new(device: Device, login: &CommunityLogin) -> Self {
        Self { device, now: Duration::ZERO, login: login.clone(), requests: 0 }
    }

    /// Lets the time pass, unless it is later already.
    pub fn wait_until(&mut self, time: Duration) {
        self.now = self.now.max(time);
    }

    /// Returns the value of an instance, if the device has one.
    pub fn get(&mut self, instance: &Oid) -> Option<Value> {
        let answer = self.ask(&Pdu::new(PduKind::Get, 0, vec![Binding::ask(instance.clone())]))?;
        let value = answer.bindings.into_iter().next()?.value;
        (answer.error.is_ok() && !value.is_exception()).then_some(value)
    }

    /// Sends a request, and returns its answer.
    pub fn ask(&mut self, request: &Pdu) -> Option<Pdu> {
        self.ask_in(self.login.version, request)
    }

    /// Like [`Self::ask`], with another version of SNMP.
    pub fn ask_in(&mut self, version: Version, request: &Pdu) -> Option<Pdu> {
        self.requests = self.requests.wrapping_add(1);
        let body = PduBody::Pdu(Pdu { request_id: self.requests, ..request.clone() });
        let community = Secret::from(self.login.community.as_str());
        let message = Message::Community { version, community, body };
        let peer = SocketAddr::from(([192, 0, 2, 1], 40_000));
        self.device.handle(self.now, self.login.index, peer, &message.emit());

        let until = self.now.saturating_add(PATIENCE);
        loop {
            for output in self.device.take_output_for(self.now, self.login.index) {
                if let Ok(Message::Community { body: PduBody::Pdu(pdu), .. }) = Message::parse(&output.bytes)
                    && pdu.request_id == self.requests
                {
                    return Some(pdu);
                }
            }
            let wake = self.device.next_wake_for(self.login.index);
            self.now = wake.filter(|wake| *wake > self.now && *wake <= until)?;
        }
    }
}
