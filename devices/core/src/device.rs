//! An emulated device: its plugs, its endpoints, its faults, and the simulated network between it and its
//! clients.

mod network;
mod pipeline;
mod recording;
mod streams;
mod wire;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use chacha20::ChaCha8Rng;
use chacha20::rand_core::{Rng, SeedableRng};
use fencelab_transcript::TranscriptEvent;
use fencelab_transcript::scan::Secret;
use fencelab_transcript::turns::TurnBuilder;

use crate::credentials::{Credentials, SharedAddress};
use crate::face::log::RequestHistory;
use crate::face::orders::{AcceptedOrder, AcceptedSetting};
use crate::face::rules::RuleTracker;
use crate::face::{DynFace, FaceContext, FaceReply, NeighbourCommand, RequestLog};
use crate::fault::{Fault, FaultDirection, FaultEngine, RequestKind};
use crate::plant::{Plant, PowerCause};
use crate::replay::{ReplayDivergence, ReplayOutcome};
use crate::spec::DeviceSpec;
use crate::time::Pace;

pub use network::DeviceOutput;
use network::SimulatedNetwork;
use recording::TrafficRecorder;
use wire::SerialWire;

/// An emulated device.
#[derive(Debug)]
pub struct Device {
    spec: Arc<DeviceSpec>,
    pace: Pace,
    plant: Plant,
    faces: Vec<Box<dyn DynFace>>,
    /// The state of the rules of each face.
    rules: Vec<RuleTracker>,
    faults: FaultEngine,
    network: SimulatedNetwork,
    /// The serial line of each endpoint that has one.
    wires: Vec<Option<SerialWire>>,
    random: ChaCha8Rng,
    log: RequestHistory,
    neighbours: Vec<NeighbourCommand>,
    /// Secrets that an endpoint has just received. They are handed to the recording, which masks them.
    secrets: Vec<String>,
    recording: Option<Box<TrafficRecorder>>,
    credentials: Arc<Credentials>,
    /// The counts for `take_tally`, or `None` before its first call.
    request_counts: Option<RequestCounts>,
    has_power: bool,
    has_idle_limits: bool,
    contacts: u64,
    logins: u32,
    /// The number of handshakes of TLS or SSH that have begun.
    handshakes: usize,
}

/// The number of requests that have reached a device.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct RequestCounts {
    /// All of them, including the steps of logins.
    pub requests: u32,
    /// Those that the device did not answer.
    pub unanswered: u32,
    /// Those that were orders, accepted or not.
    pub orders: u32,
}

impl Device {
    /// Creates a device in its initial state. All its randomness (session ids, nonces) comes from `seed`.
    #[must_use]
    pub fn new(spec: Arc<DeviceSpec>, credentials: &Credentials, seed: u64) -> Self {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let of_replay = replay_pace(&spec, spec.plant.pace.unwrap_or(Pace::INSTANT));
        let pace = of_replay.or(spec.plant.pace).unwrap_or(Pace::RECORDED);
        let mut plant = Plant::new(spec.plant.plugs.iter().cloned(), pace.stretch_delays(spec.plant.timing));
        for face in &spec.faces {
            face.prepare_plant(&mut plant);
        }
        let faces = spec
            .faces
            .iter()
            .map(|face| Arc::clone(face).open(&spec, credentials, &mut |buffer| random.fill_bytes(buffer)))
            .collect();
        let wires = spec.faces.iter().map(SerialWire::for_endpoint).collect();
        let rules = spec.faces.iter().map(|_| RuleTracker::default()).collect();
        Self {
            spec,
            pace,
            plant,
            faces,
            rules,
            faults: FaultEngine::default(),
            network: SimulatedNetwork::default(),
            wires,
            random,
            log: RequestHistory::default(),
            neighbours: Vec::new(),
            secrets: Vec::new(),
            recording: None,
            request_counts: None,
            has_power: true,
            has_idle_limits: true,
            contacts: 0,
            logins: 0,
            handshakes: 0,
            credentials: Arc::new(credentials.clone()),
        }
    }

    /// Replaces an endpoint. Sockets, network faults and the recording are not affected.
    pub fn replace_face(&mut self, face: usize, replacement: Box<dyn DynFace>) {
        if let Some(current) = self.faces.get_mut(face) {
            *current = replacement;
            if !self.has_idle_limits {
                current.lift_idle_limits();
            }
        }
    }

    /// Returns whether the emulator hangs up on a silent client after a time of its own, which no description gives.
    #[must_use]
    pub fn has_idle_limits(&self) -> bool {
        self.has_idle_limits
    }

    /// Switches those limits off. They protect a server that runs for long, but in a test they would rescue an agent that
    /// has no timeout.
    pub fn lift_idle_limits(&mut self) {
        self.has_idle_limits = false;
        self.faces.iter_mut().for_each(|face| face.lift_idle_limits());
    }

    /// Sets whether the device itself has power. Without it, requests are lost.
    pub fn set_powered(&mut self, has_power: bool) {
        self.has_power = has_power;
    }

    /// Returns the number of requests since the last call. The first call starts the counting.
    pub fn take_tally(&mut self) -> RequestCounts {
        self.request_counts.replace(RequestCounts::default()).unwrap_or_default()
    }

    /// Returns what [`take_tally`](Self::take_tally) would, and goes on counting.
    #[must_use]
    pub fn tally(&self) -> RequestCounts {
        self.request_counts.unwrap_or_default()
    }

    /// Returns the number of [sessions](Self::sessions) that clients have opened so far.
    #[must_use]
    pub fn logins(&self) -> u32 {
        self.logins
    }

    /// Returns the description of the device.
    #[must_use]
    pub fn spec(&self) -> &Arc<DeviceSpec> {
        &self.spec
    }

    /// Makes the SNMP endpoints answer only requests for this address.
    pub fn answer_only_to(&mut self, address: &SharedAddress) {
        for face in &mut self.faces {
            face.answer_only_to(address, &self.credentials);
        }
    }

    /// Returns the true state. Call [`Device::advance`] first to bring it up to the time of interest.
    #[must_use]
    pub fn plant(&self) -> &Plant {
        &self.plant
    }

    /// Returns the true state, so that the control interface can change it.
    pub fn plant_mut(&mut self) -> &mut Plant {
        &mut self.plant
    }

    /// Delivers a datagram from `peer` to the endpoint with index `face`, through the simulated network.
    /// Never panics, whatever the bytes are.
    ///
    /// On a stream ([`is_stream`](Self::is_stream)), `datagram` holds the next bytes, and an empty one means
    /// that `peer` has disconnected.
    pub fn handle(&mut self, now: Duration, face: usize, peer: SocketAddr, datagram: &[u8]) {
        self.advance(now);
        self.contacts += 1;
        if self.wires.get(face).is_some_and(Option::is_some) {
            return self.handle_line(now, face, peer, datagram);
        }
        self.arrive(now, face, peer, datagram);
    }

    /// Returns whether an endpoint uses connections.
    #[must_use]
    pub fn is_stream(&self, face: usize) -> bool {
        self.spec.faces.get(face).is_some_and(|face| face.transport().is_stream())
    }

    /// Returns whether a face is silent after a reset. It then gets no datagrams and no new connections.
    fn is_restarting(&self, now: Duration, face: usize) -> bool {
        self.rules.get(face).is_some_and(|rules| rules.is_restarting(now))
    }

    /// Calls `act` with an endpoint and the parts of the device that it may change.
    fn with_face<T>(
        &mut self,
        face: usize,
        act: impl FnOnce(&mut dyn DynFace, &mut FaceContext<'_>) -> T,
    ) -> Option<T> {
        let random = &mut self.random;
        let mut context = FaceContext {
            face,
            draft: self.spec.provenance.draft.as_deref(),
            pace: self.pace,
            repeats: self.spec.plant.pace.is_none(),
            plant: &mut self.plant,
            faults: &mut self.faults,
            rules: self.rules.get_mut(face)?,
            log: &mut self.log,
            neighbours: &mut self.neighbours,
            secrets: &mut self.secrets,
            random: &mut |buffer| random.fill_bytes(buffer),
        };

        let state = self.faces.get_mut(face)?;
        let sessions = state.sessions();
        let result = act(state.as_mut(), &mut context);
        self.logins = self.logins.saturating_add(u32::from(state.sessions() > sessions));
        Some(result)
    }

    /// Returns when the device begins to answer a request that it has got at `now`.
    fn answer_time(&self, now: Duration, kind: RequestKind) -> Duration {
        now.saturating_add(self.pace.stretch(self.spec.plant.answers.of(kind)))
    }

    /// Hands the replies of an endpoint to the network.
    fn send_replies(&mut self, now: Duration, face: usize, replies: Vec<(SocketAddr, FaceReply)>) {
        let is_stream = self.is_stream(face);
        for (to, FaceReply { bytes, delay, op, reported }) in replies {
            let output = DeviceOutput { face, to, bytes, reported };
            let at = now.saturating_add(self.pace.stretch(delay));
            self.network.leave(at, &mut self.faults, op, is_stream, output);
        }
    }

    /// Does everything that is due at `now`: delivers delayed datagrams, switches plugs and runs the timers
    /// of the endpoints.
    pub fn advance(&mut self, now: Duration) {
        while let Some(arrival) = self.network.next_arrival(now) {
            self.deliver(arrival, None);
        }
        self.plant.advance(now);
        for face in 0..self.faces.len() {
            // Each timer runs at its own due time, even if the caller comes later.
            while let Some(at) =
                self.faces.get(face).and_then(|face| face.next_wake()).filter(|at| *at <= now)
            {
                self.plant.advance(at);
                let replies = self.with_face(face, |face, context| face.wake(at, context));
                self.send_replies(at, face, replies.unwrap_or_default());
            }
        }
    }

    /// Returns when the device next has output or work, which may be in the past. Returns `None` if it only
    /// waits for input.
    #[must_use]
    pub fn next_wake(&self) -> Option<Duration> {
        self.faces.iter().filter_map(|face| face.next_wake()).chain(self.network.next_wake()).min()
    }

    /// Like [`next_wake`](Self::next_wake), but ignores the output of other endpoints.
    #[must_use]
    pub fn next_wake_for(&self, face: usize) -> Option<Duration> {
        self.faces.iter().filter_map(|face| face.next_wake()).chain(self.network.next_wake_for(face)).min()
    }

    /// Removes and returns the datagrams that are due at `now`, in order.
    pub fn take_output(&mut self, now: Duration) -> Vec<DeviceOutput> {
        self.advance(now);
        let due = self.network.take_due(now);
        self.deliver_output(due)
    }

    /// Like [`take_output`](Self::take_output), for one endpoint only.
    pub fn take_output_for(&mut self, now: Duration, face: usize) -> Vec<DeviceOutput> {
        self.advance(now);
        let due = self.network.take_due_for(now, face);
        self.deliver_output(due)
    }

    /// Replaces all faults, and restarts their counts and time windows.
    pub fn set_faults(&mut self, faults: Vec<Fault>) {
        self.faults = FaultEngine::new(faults, &Vec::from_iter(self.spec.states()));
        self.network.release_held();
    }

    /// Until the next faults are set, alters each recorded answer that may show a write which has not happened.
    pub fn alter_unsupported_reads(&mut self) {
        self.faults.alters_unsupported_reads = true;
    }

    /// Removes all faults.
    pub fn clear_faults(&mut self) {
        self.set_faults(Vec::new());
    }

    /// Returns the faults that were set.
    pub fn faults(&self) -> impl Iterator<Item = &Fault> {
        self.faults.faults()
    }

    /// Returns the faults that have had no effect since they were set.
    pub fn idle_faults(&self) -> impl Iterator<Item = &Fault> {
        self.faults.idle()
    }

    /// Returns how often a client has tried to reach it: connections, logins and datagrams, also those that a fault has dropped.
    #[must_use]
    pub fn contacts(&self) -> u64 {
        self.contacts
    }

    /// Starts recording all traffic of the device, as it is after the faults have acted.
    pub fn record(&mut self) {
        let listeners = self.faces.iter().map(|face| face.listener(&self.credentials)).collect();
        self.recording = Some(Box::new(TrafficRecorder::new(listeners)));
    }

    /// Returns the events since the last call, if [`record`](Self::record) was called.
    pub fn take_events(&mut self) -> Vec<TranscriptEvent> {
        self.recording.as_mut().map(|recording| recording.take()).unwrap_or_default()
    }

    /// Returns the next events for a file that is written while the device runs, and the secrets that the caller must mask in all
    /// of that file. A message whose rest is still to come is kept back, unless `is_last` is set.
    pub fn take_events_and_secrets(&mut self, is_last: bool) -> (Vec<TranscriptEvent>, Vec<Secret>) {
        let end = if is_last { TurnBuilder::flush } else { TurnBuilder::pause };
        self.recording.as_mut().map(|recording| recording.take_with(end)).unwrap_or_default()
    }

    /// Returns the newest requests, oldest first. It keeps 256 unless [`keep_requests`](Self::keep_requests)
    /// was called.
    #[must_use]
    pub fn requests(&self) -> &[RequestLog] {
        self.log.entries()
    }

    /// Returns the orders that it has accepted, oldest first.
    #[must_use]
    pub fn orders(&self) -> &[AcceptedOrder] {
        &self.log.orders.orders
    }

    /// Returns the other writes that it has accepted, oldest first.
    #[must_use]
    pub fn settings(&self) -> &[AcceptedSetting] {
        &self.log.orders.settings
    }

    /// Returns the number of requests for a power state that have reached it.
    #[must_use]
    pub fn status_requests(&self) -> u64 {
        self.log.orders.status_requests
    }

    /// Returns the orders that it has accepted since the last call, which makes room for more.
    pub fn take_orders(&mut self) -> Vec<AcceptedOrder> {
        std::mem::take(&mut self.log.orders.orders)
    }

    /// Sets the minimum number of requests that the log keeps.
    pub fn keep_requests(&mut self, limit: usize) {
        self.log.keep(limit);
    }

    /// Returns the commands for the neighbour device since the last call.
    pub fn take_neighbour_commands(&mut self) -> Vec<NeighbourCommand> {
        std::mem::take(&mut self.neighbours)
    }

    /// Carries out a command that the neighbour's `wrong-plug` fault has sent here.
    pub fn apply_neighbour_command(&mut self, command: &NeighbourCommand) {
        self.advance(command.at);
        let Some(plug) = self.plant.plugs().first().map(|plug| plug.name().to_owned()) else { return };
        self.plant.command(command.at, &plug, command.command, PowerCause::Neighbour);
    }

    /// Returns the requests that deviated from the recording. The list is empty unless the device is a strict
    /// replay.
    #[must_use]
    pub fn divergences(&self) -> &[ReplayDivergence] {
        self.faces
            .iter()
            .map(|face| face.divergences())
            .find(|divergences| !divergences.is_empty())
            .unwrap_or_default()
    }

    /// Returns how the client has followed the recording, or `None` if the device is no replay. A command
    /// that has not come yet counts as missing.
    #[must_use]
    pub fn replay_outcome(&self) -> Option<ReplayOutcome> {
        self.faces.iter().find_map(|face| face.replay_outcome())
    }

    /// Returns the error of the first text of a console or a web server that could not be made.
    #[must_use]
    pub fn text_error(&self) -> Option<&str> {
        self.faces.iter().find_map(|face| face.text_error())
    }

    /// Sets whether a strict replay delays each answer as recorded. By default it answers at once.
    pub fn keep_recorded_timing(&mut self, keep: bool) {
        let wanted = if keep { Pace::RECORDED } else { Pace::INSTANT };
        self.pace = replay_pace(&self.spec, wanted).unwrap_or(self.pace);
        for face in &mut self.faces {
            face.set_timed(keep);
        }
    }

    /// Returns the number of open sessions of all endpoints.
    #[must_use]
    pub fn sessions(&self) -> usize {
        self.faces.iter().map(|face| face.sessions()).sum()
    }

    /// Returns the SNMP context that a datagram names, or `None` if this device cannot read the request. Has
    /// no side effects.
    pub fn find_context(&self, now: Duration, face: usize, datagram: &[u8]) -> Option<Vec<u8>> {
        let mut random = self.copy_random();
        self.faces.get(face)?.find_context(now, &mut |buffer| random.fill_bytes(buffer), datagram)
    }

    /// Returns a source that draws the device's next numbers without using them up.
    fn copy_random(&self) -> ChaCha8Rng {
        ChaCha8Rng::deserialize_state(&self.random.serialize_state())
    }

    /// Returns the snmpEngineID of an endpoint, if it has one.
    pub fn engine_id(&self, face: usize) -> Option<Vec<u8>> {
        self.faces.get(face)?.engine_id()
    }
}

fn replay_pace(spec: &DeviceSpec, wanted: Pace) -> Option<Pace> {
    spec.faces.iter().find_map(|face| face.replay_pace(wanted))
}

/// The direction of requests.
pub(crate) const INWARD: FaultDirection = FaultDirection::ToDevice;
/// The direction of answers.
pub(crate) const OUTWARD: FaultDirection = FaultDirection::FromDevice;
