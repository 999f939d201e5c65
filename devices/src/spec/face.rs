//! One way to speak to a device: what every protocol has, with defaults for what only some have.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::Event;
use fencelab_wire::serial::Line;

use crate::credentials::{Credentials, DeviceLogin};
use crate::face::{DynFace, Random};
use crate::rule::State;
use crate::screen::Screen;
use crate::spec::Carrier;
use crate::spec::claims::Claim;
use crate::spec::{DeviceSpec, Labels, PlantSpec};

/// What carries the bytes of an endpoint.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Transport {
    /// Datagrams.
    Udp,
    /// A connection.
    Tcp,
    /// A connection inside TLS.
    Tls,
    /// A session of SSH, above the encryption.
    Ssh,
    /// A serial line.
    Serial,
}

impl Transport {
    /// As the header of a transcript has it.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp | Self::Ssh => "tcp",
            Self::Tls => "tls",
            Self::Serial => "serial",
        }
    }

    /// Whether bytes come in order and without borders.
    #[must_use]
    pub fn is_stream(self) -> bool {
        match self {
            Self::Udp => false,
            Self::Tcp | Self::Tls | Self::Ssh | Self::Serial => true,
        }
    }
}

/// How an endpoint gets its connections if it does not accept them: a client sends a datagram to a group, and the device connects.
#[derive(Clone, Copy, Debug)]
pub struct CallBack {
    /// The multicast group.
    pub group: std::net::Ipv4Addr,
    /// Returns the address that a datagram asks the device to connect to.
    pub address: fn(&[u8]) -> Option<std::net::SocketAddrV4>,
}

/// An endpoint as it is described.
pub trait FaceSpec: Any + Debug + Send + Sync {
    /// The protocol's name: `ipmi`, `snmp`.
    fn protocol(&self) -> &str;

    /// The port that agents use when told nothing: 623, 161; 0 where there is none.
    fn default_port(&self) -> u16;

    /// A command of a common client that reads from the device, with the places `{host}`, `{port}`, `{path}`, `{user}` and
    /// `{password}` for the caller to fill in.
    fn client(&self) -> String;

    /// The endpoint at work, in its initial state.
    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        random: Random<'_>,
    ) -> Box<dyn DynFace>;

    /// Returns a reader of the requests to a real device of this kind, or `None` if the protocol has none.
    fn screen(self: Arc<Self>, _plant: &PlantSpec, _login: &DeviceLogin) -> Option<Box<dyn Screen>> {
        None
    }

    /// Returns the same endpoint with these labels, or `None` if it has no place for any.
    fn labelled(&self, _device: &DeviceSpec, _labels: &Labels) -> Option<Arc<dyn FaceSpec>> {
        None
    }

    /// What carries its bytes.
    fn transport(&self) -> Transport {
        Transport::Udp
    }

    /// Returns how it is asked to connect, if it uses TCP and does not listen.
    fn call_back(&self) -> Option<CallBack> {
        None
    }

    /// How it is reached, if it is a console.
    fn carrier(&self) -> Option<Carrier> {
        None
    }

    /// How its serial line is set, if it is at one.
    fn line(&self) -> Option<Line> {
        None
    }

    /// The states that it documents.
    fn states(&self) -> Vec<&State> {
        Vec::new()
    }

    /// What the device, whose plugs these are, told the agent about the power of which plug, in order.
    fn claims(&self, _plant: &PlantSpec, dialogue: &[Event]) -> Vec<Claim> {
        super::claims::told(dialogue)
    }

    /// The names that people gave these plugs, see [`DeviceSpec::called`].
    fn called(&self, _plant: &PlantSpec) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// The longest time for which the rules of the endpoint hold after something has happened.
    fn longest_rule(&self) -> Duration {
        Duration::ZERO
    }

    /// How long the endpoint may behave unusually by itself after trouble has ended: sessions that are left open, times for
    /// which its rules hold.
    fn convalescence(&self) -> Duration {
        self.longest_rule()
    }
}

impl dyn FaceSpec {
    /// The endpoint, if it is one of this protocol: an [`IpmiFace`](crate::IpmiFace), [`SnmpFace`](crate::SnmpFace),
    /// [`ConsoleFace`](crate::ConsoleFace) or [`ReplayFace`](crate::ReplayFace).
    #[must_use]
    pub fn of<T: FaceSpec>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }

    /// The same, shared.
    #[must_use]
    pub fn share<T: FaceSpec>(self: &Arc<Self>) -> Option<Arc<T>> {
        let any: Arc<dyn Any + Send + Sync> = Arc::clone(self) as _;
        any.downcast().ok()
    }
}
