//! Finds the requests that the recorder cannot decrypt, before they reach the device.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_wire::tap::{Direction, Tap, TapEvent};

use super::{DatagramSettings, DeviceLink, LinkKind, TapFactory};

/// The number of datagrams after which a client without a readable request is no longer followed.
const LOGIN_DATAGRAMS_MAX: usize = 256;

/// The datagrams of one client, up to its first request in a session.
type LoginDatagrams = Vec<(Direction, Vec<u8>)>;

/// Logins that become known while a recording runs. Each new client is tried with those that are known by then.
pub type LateLogins<T> = Arc<Mutex<Vec<T>>>;

/// What becomes of a datagram.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Admission {
    /// It is relayed and recorded.
    Recorded,
    /// It is relayed unchanged, and so is all that its client sends and gets later. None of that is stored.
    Unrecorded,
    /// It is dropped, and so is everything after it.
    HeldBack,
}

/// The owner of a [`LoginGate`], who knows how far the job has got.
pub trait GateOwner: Send + Sync {
    /// Takes note of a client's first request that could be read.
    fn note_request(&self);

    /// Decides about a request that cannot be decrypted.
    fn admit_unreadable(&self) -> Admission;
}

/// A check of each client's login.
pub struct LoginGate {
    owner: Arc<dyn GateOwner>,
    state: Mutex<GateState>,
}

#[derive(Default)]
struct GateState {
    /// Why the first unreadable request could not be read, and what became of it.
    unreadable: Option<(String, Admission)>,
    /// The first login that led to an encrypted request which could be read.
    encrypted_login: Option<LoginDatagrams>,
}

impl LoginGate {
    /// Creates an open gate.
    pub fn new(owner: Arc<dyn GateOwner>) -> Arc<Self> {
        Arc::new(Self { owner, state: Mutex::default() })
    }

    /// Returns why a request could not be read and what became of it, if there was such a request.
    pub fn unreadable(&self) -> Option<(String, Admission)> {
        lock(&self.state).unreadable.clone()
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
    unrecorded: BTreeSet<u64>,
    is_closed: bool,
}

impl Gatekeeper {
    pub(crate) fn new(settings: &DatagramSettings) -> Option<Self> {
        let gate = Arc::clone(settings.gate.as_ref()?);
        let (settings, new_tap) = (settings.clone(), settings.taps());
        let (logins, unrecorded) = Default::default();
        Some(Self { gate, settings, new_tap, logins, last_client: 0, unrecorded, is_closed: false })
    }

    /// Decides about a datagram. Clients are numbered from 1 in their order of arrival.
    pub(crate) fn admit(&mut self, client: u64, direction: Direction, datagram: &[u8]) -> Admission {
        if self.is_closed {
            return Admission::HeldBack;
        }
        if self.unrecorded.contains(&client) {
            return Admission::Unrecorded;
        }
        if client > self.last_client {
            self.last_client = client;
            self.logins.insert(client, ((self.new_tap)(), Vec::new()));
        }
        let Some((tap, datagrams)) = self.logins.get_mut(&client) else { return Admission::Recorded };
        let events = tap.observe(direction, datagram);
        datagrams.push((direction, datagram.to_vec()));
        let is_encrypted = direction == Direction::ToDevice && self.settings.protocol().needs_keys(datagram);

        if let Some(why) = events.iter().find_map(reason_if_opaque).filter(|_| is_encrypted) {
            let admission = self.gate.owner.admit_unreadable();
            lock(&self.gate.state).unreadable.get_or_insert((why.to_owned(), admission));
            self.is_closed = admission == Admission::HeldBack;
            self.unrecorded.insert(client);
            return admission;
        }
        let has_request = events.iter().any(is_request);
        if has_request {
            self.gate.owner.note_request();
        }
        if has_request && is_encrypted {
            lock(&self.gate.state).encrypted_login.get_or_insert_with(|| datagrams.clone());
        }
        if has_request || datagrams.len() >= LOGIN_DATAGRAMS_MAX {
            self.logins.remove(&client);
        }
        Admission::Recorded
    }
}

fn is_request(event: &TapEvent) -> bool {
    matches!(event, TapEvent::Say { session: 1.., from_device: false, sets_up: false, .. })
}

fn reason_if_opaque(event: &TapEvent) -> Option<&str> {
    if let TapEvent::Opaque { why, .. } = event { Some(why) } else { None }
}
