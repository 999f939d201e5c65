//! The interface of an endpoint's description, which every protocol implements.

use std::any::Any;
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use fencelab_transcript::TranscriptEvent;
use fencelab_wire::serial::Line;

use crate::classifier::RequestClassifier;
use crate::credentials::{Credentials, DeviceLogin};
use crate::face::{DynFace, RandomSource};
use crate::fault::FaultKind;
use crate::plant::Plant;
use crate::rule::DocumentedState;
use crate::spec::ConsoleCarrier;
use crate::spec::claims::PowerClaim;
use crate::spec::{DeviceLabels, DeviceSpec, PlantSpec, PlugNames, StandInProgram};
use crate::time::Pace;

/// The transport that carries the bytes of an endpoint.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaceTransport {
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

impl FaceTransport {
    /// Returns the name used in the header of a transcript.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp | Self::Ssh => "tcp",
            Self::Tls => "tls",
            Self::Serial => "serial",
        }
    }

    /// Returns whether it is a byte stream, which is ordered and has no message boundaries.
    #[must_use]
    pub fn is_stream(self) -> bool {
        match self {
            Self::Udp => false,
            Self::Tcp | Self::Tls | Self::Ssh | Self::Serial => true,
        }
    }
}

/// The settings of an endpoint that does not accept connections. A client sends a datagram to a multicast
/// group, and the device connects to it.
#[derive(Clone, Copy, Debug)]
pub struct CallBack {
    /// The multicast group.
    pub group: std::net::Ipv4Addr,
    /// Returns the address that a datagram asks the device to connect to.
    pub address: fn(&[u8]) -> Option<std::net::SocketAddrV4>,
}

/// The table of the sessions that stay open after a client has gone, until it logs out or they expire.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct SessionTable {
    /// The number of sessions that fit, if that is known of the device.
    pub limit: Option<usize>,
    /// The time without use after which a session expires.
    pub idle: Duration,
}

/// The description of an endpoint. Methods that only some protocols need have defaults.
pub trait FaceSpec: Any + Debug + Send + Sync {
    /// Returns the name of the protocol, such as `ipmi` or `snmp`.
    fn protocol(&self) -> &str;

    /// Returns the port that agents use by default, such as 623 or 161, or 0 if there is none.
    fn default_port(&self) -> u16;

    /// Returns a command of a common client that reads from the device. The caller fills in `{host}`,
    /// `{port}`, `{path}`, `{user}` and `{password}`.
    fn client(&self) -> String;

    /// Creates the running endpoint in its initial state.
    fn open(
        self: Arc<Self>,
        device: &DeviceSpec,
        credentials: &Credentials,
        random: RandomSource<'_>,
    ) -> Box<dyn DynFace>;

    /// Returns the pace of a replay for which `wanted` was asked, or `None` if this is no replay.
    fn replay_pace(&self, _wanted: Pace) -> Option<Pace> {
        None
    }

    /// Returns false for a fault of its protocol that this endpoint cannot put into its answers.
    fn can_show(&self, _fault: &FaultKind) -> bool {
        true
    }

    /// Returns how long the handshake of TLS or SSH takes, after this number of earlier ones.
    fn handshake_time(&self, _earlier: usize) -> Duration {
        Duration::ZERO
    }

    /// Gives a new plant what the endpoint shows of it from the start, apart from the power.
    fn prepare_plant(&self, _plant: &mut Plant) {}

    /// Returns a reader of the requests to a real device of this kind, or `None` if the protocol has none.
    fn classifier(
        self: Arc<Self>,
        _plant: &PlantSpec,
        _login: &DeviceLogin,
    ) -> Option<Box<dyn RequestClassifier>> {
        None
    }

    /// Returns the same endpoint with these labels, or `None` if it has no place for any.
    fn labelled(&self, _device: &DeviceSpec, _labels: &DeviceLabels) -> Option<Arc<dyn FaceSpec>> {
        None
    }

    /// Returns the transport.
    fn transport(&self) -> FaceTransport {
        FaceTransport::Udp
    }

    /// Returns how it is asked to connect, if it uses TCP and does not listen.
    fn call_back(&self) -> Option<CallBack> {
        None
    }

    /// Returns the programs through which agents reach it, if they do not connect by themselves.
    fn programs(&self) -> Vec<StandInProgram> {
        Vec::new()
    }

    /// Returns the carrier, if the endpoint is a console.
    fn carrier(&self) -> Option<ConsoleCarrier> {
        None
    }

    /// Returns the settings of its serial line, if it has one.
    fn line(&self) -> Option<Line> {
        None
    }

    /// Returns whether any request can switch a plug. An imported walk of an unknown MIB has none that does.
    fn can_switch(&self) -> bool {
        true
    }

    /// Returns whether it can restart a plug, but not switch it off.
    fn can_only_restart(&self) -> bool {
        false
    }

    /// Returns the documented states.
    fn states(&self) -> Vec<&DocumentedState> {
        Vec::new()
    }

    /// Returns the plug states that the endpoint reported in a dialogue, in order.
    fn claims(&self, _plant: &PlantSpec, dialogue: &[TranscriptEvent]) -> Vec<PowerClaim> {
        super::claims::stream_claims(dialogue)
    }

    /// Returns the display names of the plugs, see [`DeviceSpec::display_names`].
    fn display_names(&self, _plant: &PlantSpec) -> BTreeMap<String, String> {
        BTreeMap::new()
    }

    /// Returns all texts that the endpoint has for each plug, see [`DeviceSpec::plug_names`].
    fn plug_columns(&self, plant: &PlantSpec) -> Vec<PlugNames> {
        vec![PlugNames { column: "name".to_owned(), by_plug: self.display_names(plant) }]
    }

    /// Returns its table of sessions, or `None` if it has no sessions or they end with their connections.
    fn session_table(&self) -> Option<SessionTable> {
        None
    }

    /// Returns whether a client can see, or has to assume, that the plug at this index takes no diagnostic interrupt. Otherwise
    /// only the refusal of one shows that.
    fn lacks_interrupt(&self, _plug: usize) -> bool {
        false
    }

    /// Returns whether a password that has this printable character can be sent to the endpoint.
    fn allows_in_password(&self, _letter: char) -> bool {
        true
    }

    /// Returns the length that the password must have, if recorded requests state that length.
    fn password_length(&self) -> Option<usize> {
        None
    }

    /// Returns the longest time for which any of its rules applies after an event.
    fn longest_rule(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns how long the endpoint may still behave unusually after the faults have ended, because of
    /// abandoned sessions or of rules.
    fn recovery_time(&self) -> Duration {
        self.longest_rule()
    }
}

impl dyn FaceSpec {
    /// Downcasts the endpoint to one protocol: [`IpmiFace`](crate::IpmiFace), [`SnmpFace`](crate::SnmpFace),
    /// [`ConsoleFace`](crate::ConsoleFace) or [`ReplayFace`](crate::ReplayFace).
    #[must_use]
    pub fn downcast_ref<T: FaceSpec>(&self) -> Option<&T> {
        (self as &dyn Any).downcast_ref()
    }

    /// Downcasts a shared endpoint to one protocol.
    #[must_use]
    pub fn downcast_arc<T: FaceSpec>(self: &Arc<Self>) -> Option<Arc<T>> {
        let any: Arc<dyn Any + Send + Sync> = Arc::clone(self) as _;
        any.downcast().ok()
    }
}
