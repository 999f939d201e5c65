//! Holds back the requests that the recorder cannot decrypt, so that no plug is switched for an unreadable transcript.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_wire::tap::{Direction, Tap, TapEvent};

use super::{DatagramSettings, DeviceLink, LinkKind, TapFactory};

/// The number of datagrams after which a client without a readable request is no longer followed.
const LOGIN_DATAGRAMS_MAX: usize = 256;

/// The datagrams of one client, up to its first request in a session.
type LoginDatagrams = Vec<(Direction, Vec<u8>)>;

/// A check of each client's login. After the first request that cannot be decrypted, nothing more is relayed.
pub struct LoginGate {
    on_close: Box<dyn Fn() + Send + Sync>,
    state: Mutex<GateState>,
}

#[derive(Default)]
struct GateState {
    /// Why the gate has closed.
    refusal: Option<String>,
    /// The first login that led to an encrypted request which could be read.
    encrypted_login: Option<LoginDatagrams>,
}

impl LoginGate {
    /// Creates an open gate, which calls `on_close` when it holds a request back.
    pub fn new(on_close: impl Fn() + Send + Sync + 'static) -> Arc<Self> {
        Arc::new(Self { on_close: Box::new(on_close), state: Mutex::default() })
    }

    /// Returns why a request was held back, if one was.
    pub fn refusal(&self) -> Option<String> {
        lock(&self.state).refusal.clone()
    }

    /// Returns whether the credentials of `link` decrypt the traffic, or `None` if nothing was encrypted.
    pub fn fits(&self, link: &DeviceLink) -> Option<bool> {
        let LinkKind::Datagrams(settings) = link.kind() else { return None };
        let state = lock(&self.state);
        let mut tap = settings.taps()();
        let datagrams = state.encrypted_login.as_ref()?.iter();
        let last_events = datagrams.fold(Vec::new(), |_, (direction, bytes)| tap.observe(*direction, bytes));
        Some(last_events.iter().any(is_request))
    }
}

/// The side of a [`LoginGate`] that runs in the relay.
pub(crate) struct Gatekeeper {
    gate: Arc<LoginGate>,
    settings: DatagramSettings,
    new_tap: TapFactory,
    /// The clients that are logging in. A client leaves with its first request, so later ones cost nothing.
    logins: BTreeMap<u64, (Box<dyn Tap>, LoginDatagrams)>,
    last_client: u64,
    is_closed: bool,
}

impl Gatekeeper {
    pub(crate) fn new(settings: &DatagramSettings) -> Option<Self> {
        let gate = Arc::clone(settings.gate.as_ref()?);
        let (settings, new_tap) = (settings.clone(), settings.taps());
        Some(Self { gate, settings, new_tap, logins: BTreeMap::new(), last_client: 0, is_closed: false })
    }

    /// Returns whether a datagram may be relayed. Clients are numbered from 1 in their order of arrival.
    pub(crate) fn admits(&mut self, client: u64, direction: Direction, datagram: &[u8]) -> bool {
        if client > self.last_client {
            self.last_client = client;
            self.logins.insert(client, ((self.new_tap)(), Vec::new()));
        }
        let Some((tap, datagrams)) = self.logins.get_mut(&client).filter(|_| !self.is_closed) else {
            return !self.is_closed;
        };
        let events = tap.observe(direction, datagram);
        datagrams.push((direction, datagram.to_vec()));
        let is_encrypted = direction == Direction::ToDevice && self.settings.protocol().needs_keys(datagram);

        if let Some(why) = events.iter().find_map(reason_if_opaque).filter(|_| is_encrypted) {
            self.is_closed = true;
            lock(&self.gate.state).refusal = Some(why.to_owned());
            (self.gate.on_close)();
            return false;
        }
        let has_request = events.iter().any(is_request);
        if has_request && is_encrypted {
            lock(&self.gate.state).encrypted_login.get_or_insert_with(|| datagrams.clone());
        }
        if has_request || datagrams.len() >= LOGIN_DATAGRAMS_MAX {
            self.logins.remove(&client);
        }
        true
    }
}

fn is_request(event: &TapEvent) -> bool {
    matches!(event, TapEvent::Say { session: 1.., from_device: false, sets_up: false, .. })
}

fn reason_if_opaque(event: &TapEvent) -> Option<&str> {
    if let TapEvent::Opaque { why, .. } = event { Some(why) } else { None }
}
