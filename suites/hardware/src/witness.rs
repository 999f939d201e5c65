//! Runs the witnesses of a node. Each has a thread that collects evidence about the node's power.
//!
//! The witness `beats` listens for the node's heartbeat, `load` reads the power draw at its meters, and `bmc`
//! asks its BMC with a second login. Their logs are called `heartbeat`, `load` and `BMC`.

pub(crate) mod evidence;

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::AsFd;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;

use crate::beat::{Heartbeat, INTERVAL};
use fencelab_base::sync::lock;
use fencelab_devices::Power;
use fencelab_suites::StopHandle;

use crate::access::DeviceAccess;
use crate::inventory::{LabNode, Load};
use crate::{Error, StateStore, clock, protocol};
use evidence::{PowerEvidence, WitnessReport};

/// The seconds between two polls of a device during a run.
pub(crate) const RUN_POLL_SECONDS: f64 = 0.25;
/// The seconds without an answer after which a BMC counts as silent.
pub(crate) const BMC_SILENCE: f64 = 3.0;
/// The seconds from a failed question to the BMC until the next one.
const BMC_RETRY_SECONDS: f64 = 5.0;
/// The number of nonces, of senders, and of bytes of a line that are remembered.
const REMEMBERED_MAX: usize = 256;

/// The observations of all witnesses of a node.
#[derive(Default)]
pub(crate) struct WitnessState {
    pub(crate) evidence: PowerEvidence,
    /// The last load of each feed.
    pub(crate) watts: Vec<Option<f64>>,
    /// Why a witness has not answered, by its name.
    pub(crate) errors: BTreeMap<&'static str, String>,
    /// Whether the lab has last read all feeds as off.
    pub(crate) are_feeds_off: bool,
    bmc_answered_at: Option<f64>,
}

/// The running witness threads of a node. Dropping it stops them.
pub(crate) struct WitnessThreads {
    pub(crate) seen: Arc<Mutex<WitnessState>>,
    /// The seconds for which a report of a device stays valid.
    pub(crate) valid: f64,
    /// Why the witnesses have not started.
    pub(crate) failure: Option<Error>,
    stop: StopHandle,
    threads: Vec<JoinHandle<()>>,
    _lock: Option<File>,
}

impl WitnessThreads {
    /// Returns witnesses that could not start, and so observe nothing.
    pub(crate) fn failed(failure: Error) -> Self {
        Self {
            seen: Arc::default(),
            valid: 0.0,
            failure: Some(failure),
            stop: StopHandle::default(),
            threads: Vec::new(),
            _lock: None,
        }
    }

    /// Starts the witnesses, which ask their devices every `period` seconds. It waits until no other process watches the node.
    pub(crate) fn start(
        node: &Arc<LabNode>,
        access: &Arc<DeviceAccess>,
        store: &StateStore,
        period: f64,
    ) -> Result<Self, Error> {
        let watch_lock = store.lock(&format!("{}.watched", node.key()))?;
        // Without a heartbeat, nothing can be called silent, so listening begins at the end of time.
        let evidence = PowerEvidence::starting_at(if node.beats.is_some() { clock::now() } else { f64::MAX });
        let reading_seconds: f64 =
            node.meters.iter().map(|meter| protocol::for_device(&meter.device).reading_time()).sum();
        // A report counts until the next one must have come: after a pause, the meter's lag, the reading and a margin.
        let valid = period + node.load.map_or(0.0, |load| load.lag.0) + reading_seconds + 2.0;
        let mut watch = Self {
            seen: Arc::new(Mutex::new(WitnessState { evidence, ..WitnessState::default() })),
            valid,
            failure: None,
            stop: StopHandle::default(),
            threads: Vec::new(),
            _lock: Some(watch_lock),
        };
        if let Some(address) = node.beats {
            let socket =
                UdpSocket::bind(address).and_then(|socket| socket.set_nonblocking(true).map(|()| socket));
            let socket = socket.map_err(|error| {
                Error::System(format!("cannot listen for the beats of {} on {address}: {error}", node.name))
            })?;
            let mut listener = HeartbeatListener {
                socket,
                node: node.name.clone(),
                partial_lines: BTreeMap::new(),
                nonces: VecDeque::new(),
            };
            watch.repeat(0.0, move |seen, _| listener.listen(seen));
        }
        if let Some(load) = node.load {
            let node = Arc::clone(node);
            watch.repeat(period, move |seen, _| measure(&node, load, seen));
        }
        if let Some(bmc) = node.reader.clone() {
            let access = Arc::clone(access);
            watch.repeat(period, move |seen, stop| {
                let asked_at = clock::now();
                let power = access.status(&bmc, stop);
                let has_failed = power.is_err();
                if !has_failed {
                    lock(seen).bmc_answered_at = Some(clock::now());
                }
                lock(seen).note(
                    "BMC",
                    asked_at,
                    power.map(WitnessReport::Bmc).map_err(|error| error.to_string()),
                );
                // Some BMCs block a client after a burst of failed logins.
                clock::wait_until(if has_failed { asked_at + BMC_RETRY_SECONDS } else { asked_at }, stop);
            });
        }
        if node.reader.is_some() && node.load.is_none() {
            // This needs a thread of its own, because the thread above may wait a long time for an answer.
            watch.repeat(period, |seen, _| {
                let mut seen = lock(seen);
                let now = clock::now();
                if seen.are_feeds_off && seen.bmc_answered_at.is_some_and(|at| now > at + BMC_SILENCE) {
                    seen.evidence.add(now, WitnessReport::SilentBmc);
                }
            });
        }
        Ok(watch)
    }

    /// Runs `work` in a thread, with pauses of `period` seconds, until the watch ends.
    pub(crate) fn repeat(
        &mut self,
        period: f64,
        mut work: impl FnMut(&Mutex<WitnessState>, &StopHandle) + Send + 'static,
    ) {
        let seen = Arc::clone(&self.seen);
        let stop = self.stop.clone();
        self.threads.push(std::thread::spawn(move || {
            while !stop.is_requested() {
                work(&seen, &stop);
                clock::wait_until(clock::now() + period, &stop);
            }
        }));
    }

    /// Waits until `is_enough` holds for the evidence, and returns whether it did within `timeout_seconds`.
    pub(crate) fn wait(
        &self,
        timeout_seconds: f64,
        stop: &StopHandle,
        is_enough: impl Fn(&WitnessState) -> bool,
    ) -> bool {
        let until = clock::now() + timeout_seconds;
        while !is_enough(&lock(&self.seen)) {
            if clock::now() > until || !clock::wait_until(clock::now() + INTERVAL.as_secs_f64(), stop) {
                return false;
            }
        }
        true
    }
}

impl Drop for WitnessThreads {
    fn drop(&mut self) {
        self.stop.request();
        self.threads.drain(..).for_each(|thread| drop(thread.join()));
    }
}

impl WitnessState {
    /// Returns whether the last reading of any meter has failed. "Off" needs all of them.
    pub(crate) fn has_unread_meter(&self) -> bool {
        self.watts.contains(&None)
    }

    /// Records the report of a witness, or why it has failed.
    fn note(&mut self, witness: &'static str, at: f64, report: Result<WitnessReport, String>) {
        self.errors.remove(witness);
        match report {
            Ok(report) => self.evidence.add(at, report),
            Err(why) => drop(self.errors.insert(witness, why)),
        }
    }
}

/// Reads all meters of a node once, and records whether their loads mean on or off.
fn measure(node: &LabNode, load: Load, seen: &Mutex<WitnessState>) {
    // A meter may show a load that is as old as its lag.
    let at = clock::now() - load.lag.0;
    let readings: Vec<_> = node
        .meters
        .iter()
        .map(|feed| {
            protocol::for_device(&feed.device).watts(feed).map_err(|error| format!("{feed}: {error}"))
        })
        .collect();
    let failure = readings.iter().find_map(|reading| reading.clone().err());
    let highest = readings.iter().flatten().copied().fold(0.0, f64::max);
    let power = match failure.clone() {
        _ if highest > load.on_above.0 => Ok(Some(Power::On)),
        Some(why) => Err(why),
        None => Ok((highest < load.off_below.0).then_some(Power::Off)),
    };
    let mut seen = lock(seen);
    seen.note("load", at, power.map(WitnessReport::Load));
    // One high load proves life, but the other meter is still needed to prove "off". So its error stays,
    // although `note` has just cleared it.
    if let Some(why) = failure {
        seen.errors.insert("load", why);
    }
    seen.watts = readings.into_iter().map(Result::ok).collect();
}

/// The receiver of a node's heartbeat.
struct HeartbeatListener {
    socket: UdpSocket,
    node: String,
    /// What each sender has sent of a line. QEMU sends a serial line byte by byte.
    partial_lines: BTreeMap<SocketAddr, Vec<u8>>,
    /// The last nonces, and when each was sent.
    nonces: VecDeque<(u64, f64)>,
}

impl HeartbeatListener {
    /// Waits briefly for a datagram, records the beats that it completes, and answers each with a new nonce.
    fn listen(&mut self, seen: &Mutex<WitnessState>) {
        clock::wait_for_input([self.socket.as_fd()], clock::to_duration(RUN_POLL_SECONDS));
        let mut buffer = [0; 1024];
        let Ok((length, sender)) = self.socket.recv_from(&mut buffer) else { return };
        let mut text = self.partial_lines.remove(&sender).unwrap_or_default();
        text.extend(&buffer[..length]);
        while let Some(end) = text.iter().position(|byte| *byte == b'\n') {
            let line = String::from_utf8_lossy(text.drain(..=end).as_slice()).into_owned();
            let Some(beat) = Heartbeat::parse(&line).filter(|beat| beat.node == self.node) else { continue };
            // The beat may have been delayed. It proves only that the node was alive after its nonce was
            // sent.
            if let Some((_, sent)) = self.nonces.iter().find(|(nonce, _)| *nonce == beat.nonce) {
                lock(seen).evidence.add(*sent, WitnessReport::Beat(beat.boot));
            }
            let (nonce, answer) = crate::beat::new_nonce();
            self.nonces.truncate(REMEMBERED_MAX);
            self.nonces.push_front((nonce, clock::now()));
            // If it is lost, the next beat gets another one.
            let _ = self.socket.send_to(answer.as_bytes(), sender);
        }
        if self.partial_lines.len() >= REMEMBERED_MAX {
            self.partial_lines.clear();
        }
        if (1..REMEMBERED_MAX).contains(&text.len()) {
            self.partial_lines.insert(sender, text);
        }
    }
}
