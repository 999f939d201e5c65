//! The context of a run, through which an agent reaches the network, the clock and the log.

use std::time::Duration;

use fencelab_link::{DatagramLink, LinkError, LinkTarget, LogLevel, StreamLink, StreamTransport, World};

use crate::{failure::AgentFailure, log::AgentLog, timing::RunTimeouts};

/// The time limit of a plain TCP connection that only tests whether a device is there.
const PROBE_TIMEOUT: Duration = Duration::from_millis(500);

/// The world, the time limits and the log of one run of an agent.
pub(crate) struct RunContext<'a> {
    pub(crate) world: &'a mut dyn World,
    log: AgentLog<'a>,
    /// The timeouts and pauses of the run.
    pub(crate) timing: RunTimeouts,
    /// The time at which any single exchange ends, if the current action has a time limit.
    pub(crate) deadline: Option<Duration>,
    /// The time at which the run gives up. It is cleared when the device first responds.
    pub(crate) first_response_deadline: Option<Duration>,
    /// Whether a failure ends the run at once. A device then refuses at most one login.
    pub(crate) is_single_try: bool,
}

impl<'a> RunContext<'a> {
    pub(crate) fn new(world: &'a mut dyn World, log: AgentLog<'a>, timing: RunTimeouts) -> Self {
        Self { world, log, timing, deadline: None, first_response_deadline: None, is_single_try: false }
    }

    /// Returns the log, at the end of the run.
    pub(crate) fn into_log(self) -> AgentLog<'a> {
        self.log
    }

    pub(crate) fn now(&self) -> Duration {
        self.world.now()
    }

    pub(crate) fn sleep(&mut self, time: Duration) {
        if !time.is_zero() {
            self.world.sleep(time);
        }
    }

    /// Sleeps until `until`, unless that time has passed.
    pub(crate) fn sleep_until(&mut self, until: Duration) {
        self.sleep(until.saturating_sub(self.now()));
    }

    pub(crate) fn random(&mut self, buf: &mut [u8]) {
        self.world.random(buf);
    }

    pub(crate) fn datagrams(&mut self, target: &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError> {
        self.world.datagrams(target)
    }

    /// Opens a stream. The first try ends at `first_response_deadline`. If an SSH or TLS handshake has only
    /// run out of that time, a second try gets the time up to `until`.
    pub(crate) fn stream(
        &mut self,
        target: &LinkTarget,
        transport: &StreamTransport,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        let limit = self.cap_by_first_response(until);
        let mut opened = self.world.stream(target, transport, limit);
        let was_cut_short = opened.is_err() && limit < until && self.now() >= limit;
        let has_key_exchange = matches!(transport, StreamTransport::Ssh(_) | StreamTransport::Tls { .. });
        if was_cut_short && has_key_exchange {
            // A device that accepts a TCP connection is there, and only slow with its key exchange.
            let is_there =
                self.world.stream(target, &StreamTransport::Tcp, self.now() + PROBE_TIMEOUT).is_ok();
            if is_there {
                opened = self.world.stream(target, transport, until);
            }
        }
        if opened.is_ok() {
            self.first_response_deadline = None;
        }
        opened
    }

    /// Returns `until`, or an earlier time if the device has not yet responded at all.
    pub(crate) fn cap_by_first_response(&self, until: Duration) -> Duration {
        self.first_response_deadline.map_or(until, |limit| until.min(limit))
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.world.cancelled() || self.first_response_deadline.is_some_and(|limit| self.now() >= limit)
    }

    /// Returns whether a login or a query that has failed in this way may be repeated.
    pub(crate) fn may_retry(&self, failure: &AgentFailure) -> bool {
        failure.is_transient() && !self.is_single_try && !self.is_cancelled()
    }

    /// Returns a text as one line, with all secrets masked.
    pub(crate) fn mask(&self, text: &str) -> String {
        self.log.clean(text)
    }

    /// Returns the time `limit` from now, or the deadline of the action if that is earlier.
    pub(crate) fn until(&self, limit: Duration) -> Duration {
        let until = self.now().saturating_add(limit);
        self.deadline.map_or(until, |deadline| until.min(deadline))
    }

    pub(crate) fn error(&mut self, text: &str) {
        self.log.write(self.world, LogLevel::Error, text);
    }

    pub(crate) fn warn(&mut self, text: &str) {
        self.log.write(self.world, LogLevel::Warning, text);
    }

    pub(crate) fn info(&mut self, text: &str) {
        self.log.write(self.world, LogLevel::Info, text);
    }

    pub(crate) fn debug(&mut self, text: &str) {
        self.log.write(self.world, LogLevel::Debug, text);
    }
}
