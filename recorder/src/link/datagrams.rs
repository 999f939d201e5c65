//! Links that carry datagrams: what the recorder needs from such a protocol, and the taps that decode it.
//!
//! A tap watches the datagrams of one client in both directions, follows its sessions, and turns them into messages.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use fencelab_transcript::Map;
use fencelab_transcript::scan::Secret;
use fencelab_wire::tap::{Direction, Tap};
use serde_json::Value;

use super::{LoginGate, RecordedProtocol};

/// A datagram protocol that the recorder can recognise, mask and export, independent of any device.
pub trait DatagramProtocol: RecordedProtocol {
    /// Returns the client's well-known ports, to which devices send notifications.
    fn client_ports(&self) -> &'static [u16] {
        &[]
    }

    /// Returns whether the bytes of a datagram belong to this protocol.
    fn recognises(&self, datagram: &[u8]) -> bool;

    /// Returns the direction that a datagram's contents imply, if they imply one.
    fn direction(&self, datagram: &[u8]) -> Option<Direction>;

    /// Returns the number by which an encrypted datagram names its receiver, if each side has its own.
    fn receiver(&self, datagram: &[u8]) -> Option<u32> {
        let _ = datagram;
        None
    }

    /// Returns whether a datagram is protected with keys that come from the login.
    fn needs_keys(&self, datagram: &[u8]) -> bool {
        let _ = datagram;
        false
    }

    /// Returns the ranges that must be masked in a datagram that cannot be decoded, each with its name in
    /// [`redacted`](RecordedProtocol::redacted).
    fn secrets(&self, datagram: &[u8]) -> Vec<(Range<usize>, &'static str)> {
        let _ = datagram;
        Vec::new()
    }

    /// Returns a secret that a datagram carries in the clear, and that must be masked wherever else it occurs.
    fn clear_secret(&self, datagram: &[u8]) -> Option<Secret> {
        let _ = datagram;
        None
    }

    /// Encodes a message of a transcript as an unencrypted datagram. Masked bytes become zero.
    ///
    /// # Errors
    /// The value is not a message of this protocol.
    fn datagram(&self, session: &SessionContext<'_>, body: &str, value: &Value) -> Result<Vec<u8>, String>;

    /// Returns whether a message goes to one of [`client_ports`](Self::client_ports).
    fn is_notification(&self, body: &str, value: &Value) -> bool {
        let _ = (body, value);
        false
    }
}

/// The facts about a session that are needed to encode its messages.
#[derive(Clone, Copy, Debug, Default)]
pub struct SessionContext<'a> {
    /// Its number, or 0 outside any session.
    pub number: u32,
    /// The details of its `open`, if there was one.
    pub details: Option<&'a Map>,
}

/// The settings of a datagram link: its protocol and a factory for its taps.
#[derive(Clone)]
pub struct DatagramSettings {
    protocol: &'static dyn DatagramProtocol,
    taps: Arc<dyn Fn() -> TapFactory + Send + Sync>,
    clean: Option<Arc<BodyMasker>>,
    pub(super) gate: Option<Arc<LoginGate>>,
}

/// A factory for the taps of one recording, one for each client.
pub type TapFactory = Box<dyn FnMut() -> Box<dyn Tap> + Send>;

/// A function that masks secrets in a body that the general scan cannot find, and returns their names.
pub(super) type BodyMasker = dyn Fn(&mut Value) -> Vec<&'static str> + Send + Sync;

impl DatagramSettings {
    /// Creates the settings from a protocol and a factory for its taps.
    pub fn new(
        protocol: &'static dyn DatagramProtocol,
        taps: impl Fn() -> TapFactory + Send + Sync + 'static,
    ) -> Self {
        Self { protocol, taps: Arc::new(taps), clean: None, gate: None }
    }

    /// Adds a function that masks secrets in encodings that only this protocol has.
    pub(super) fn with_masker(self, clean: Option<Arc<BodyMasker>>) -> Self {
        Self { clean, ..self }
    }

    /// Returns the protocol.
    pub fn protocol(&self) -> &'static dyn DatagramProtocol {
        self.protocol
    }

    /// Returns the factory for the taps of one recording. They may share state.
    pub fn taps(&self) -> TapFactory {
        (self.taps)()
    }

    pub(crate) fn clean(&self, body: &mut Value) -> Vec<&'static str> {
        self.clean.as_ref().map(|clean| clean(body)).unwrap_or_default()
    }
}

impl fmt::Debug for DatagramSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DatagramSettings").field(&self.protocol.name()).finish()
    }
}

/// Returns the supported datagram protocols, sorted by name.
pub fn protocols() -> impl Iterator<Item = &'static dyn DatagramProtocol> {
    super::protocols().iter().filter_map(|protocol| protocol.as_datagrams())
}

/// Returns the datagram protocol with this name in a header.
pub fn protocol(name: &str) -> Option<&'static dyn DatagramProtocol> {
    protocols().find(|protocol| protocol.name() == name)
}
