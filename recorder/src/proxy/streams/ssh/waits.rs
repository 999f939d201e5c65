//! Measures how long a client waits for the device before its session begins.
//!
//! The client's own pauses do not count, because it makes them again in a replay.

use std::time::Instant;

use fencelab_transcript::Side;
use fencelab_transcript::setup::SetupTimes;

/// The step of the set-up that a connection has reached.
#[derive(Clone, Copy)]
pub(super) enum SetupStep {
    /// The device and the recorder agree on keys. The client's bytes do not reach the device yet.
    KeyExchange,
    /// The client asks how it may log in.
    BeforeLogin,
    /// The client has given its password, or is let in.
    Login,
}

/// The waits of one connection so far.
pub(super) struct DeviceWaits {
    /// When the device last sent something, or was last given something to answer.
    since: Instant,
    times: SetupTimes,
}

impl DeviceWaits {
    pub(super) fn new(accepted: Instant) -> Self {
        Self { since: accepted, times: SetupTimes::default() }
    }

    /// Notes that bytes have come from one side.
    pub(super) fn note(&mut self, now: Instant, from: Side, step: SetupStep) {
        let waited = now.saturating_duration_since(self.since);
        match (from, step) {
            (Side::Agent, SetupStep::KeyExchange) => return,
            (Side::Agent, _) => {}
            (Side::Device, SetupStep::Login) => self.times.login += waited,
            (Side::Device, _) => self.times.handshake += waited,
        }
        self.since = now;
    }

    pub(super) fn times(&self) -> SetupTimes {
        self.times
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn only_the_waits_for_the_device_count() {
        let start = Instant::now();
        let mut waits = DeviceWaits::new(start);
        for (at, from, step) in [
            (1, Side::Agent, SetupStep::KeyExchange),
            (4, Side::Device, SetupStep::KeyExchange),
            (5, Side::Agent, SetupStep::BeforeLogin),
            (6, Side::Device, SetupStep::BeforeLogin),
            (20, Side::Agent, SetupStep::BeforeLogin),
            (22, Side::Device, SetupStep::Login),
        ] {
            waits.note(start + Duration::from_secs(at), from, step);
        }

        let [handshake, login] = [5, 2].map(Duration::from_secs);
        assert_eq!(waits.times(), SetupTimes { handshake, login });
    }
}
