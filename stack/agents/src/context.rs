//! What a device-specific agent sees of the outside: the world, the time limits, the log.

use std::time::Duration;

use fencelab_link::{Datagrams, Level, LinkError, Stream, Target, Way, World};

use crate::{log::Log, timing::Timing};

/// How long a plain connection may take, which only shows whether a device is there.
const PROBE: Duration = Duration::from_millis(500);

/// The outside, as one run sees it.
pub(crate) struct Context<'a> {
    pub(crate) world: &'a mut dyn World,
    log: Log<'a>,
    /// How long everything may take.
    pub(crate) timing: Timing,
    /// Until when a single exchange may last at most, if the action around it has an end.
    pub(crate) deadline: Option<Duration>,
    /// When the run gives up, for as long as the device has shown no sign of life.
    pub(crate) unheard_until: Option<Duration>,
}

impl<'a> Context<'a> {
    pub(crate) fn new(world: &'a mut dyn World, log: Log<'a>, timing: Timing) -> Self {
        Self { world, log, timing, deadline: None, unheard_until: None }
    }

    /// The log, at the end of the run.
    pub(crate) fn into_log(self) -> Log<'a> {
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

    /// Sleeps until `until`, if that is still to come.
    pub(crate) fn sleep_until(&mut self, until: Duration) {
        self.sleep(until.saturating_sub(self.now()));
    }

    pub(crate) fn random(&mut self, buf: &mut [u8]) {
        self.world.random(buf);
    }

    pub(crate) fn datagrams(&mut self, target: &Target) -> Result<Box<dyn Datagrams>, LinkError> {
        self.world.datagrams(target)
    }

    pub(crate) fn stream(
        &mut self,
        target: &Target,
        way: &Way,
        until: Duration,
    ) -> Result<Box<dyn Stream>, LinkError> {
        let limit = self.unless_unheard(until);
        let mut opened = self.world.stream(target, way, limit);
        // A device that takes a connection is there, and only slow with its keys.
        if opened.is_err()
            && limit < until
            && self.now() >= limit
            && matches!(way, Way::Ssh(_) | Way::Tls { .. })
            && self.world.stream(target, &Way::Tcp, self.now() + PROBE).is_ok()
        {
            opened = self.world.stream(target, way, until);
        }
        opened.inspect(|_| self.unheard_until = None)
    }

    /// `until`, or an earlier time if the device has shown no sign of life yet.
    pub(crate) fn unless_unheard(&self, until: Duration) -> Duration {
        self.unheard_until.map_or(until, |limit| until.min(limit))
    }

    pub(crate) fn cancelled(&self) -> bool {
        self.world.cancelled() || self.unheard_until.is_some_and(|limit| self.now() >= limit)
    }

    /// `limit` from now, or the deadline of the action if that comes first.
    pub(crate) fn until(&self, limit: Duration) -> Duration {
        let until = self.now().saturating_add(limit);
        self.deadline.map_or(until, |deadline| until.min(deadline))
    }

    pub(crate) fn error(&mut self, text: &str) {
        self.log.write(self.world, Level::Error, text);
    }

    pub(crate) fn warn(&mut self, text: &str) {
        self.log.write(self.world, Level::Warning, text);
    }

    pub(crate) fn info(&mut self, text: &str) {
        self.log.write(self.world, Level::Info, text);
    }

    pub(crate) fn debug(&mut self, text: &str) {
        self.log.write(self.world, Level::Debug, text);
    }
}
