//! The world of a built-in agent that runs in real time: real sockets, but the password needs neither a script nor a file.

use std::net::SocketAddrV4;
use std::time::Duration;

use fencelab_link::live::LiveWorld;
use fencelab_link::{DatagramLink, LinkError, LinkTarget, LogLevel, StreamLink, StreamTransport, World};

use crate::execution::stop::CaseCutoff;

/// A [`World`] with real sockets that answers every request for a key or a password script with the password.
pub(super) struct RealTimeWorld<'a> {
    world: LiveWorld,
    password: &'a str,
    bound: Duration,
    cutoff: &'a CaseCutoff,
}

impl<'a> RealTimeWorld<'a> {
    pub(super) fn new(password: &'a str, bound: Duration, cutoff: &'a CaseCutoff) -> Self {
        Self { world: LiveWorld::quiet(), password, bound, cutoff }
    }
}

impl World for RealTimeWorld<'_> {
    fn now(&self) -> Duration {
        self.world.now()
    }

    fn sleep(&mut self, time: Duration) {
        self.world.sleep(time);
    }

    fn random(&mut self, buffer: &mut [u8]) {
        self.world.random(buffer);
    }

    fn datagrams(&mut self, target: &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError> {
        self.world.datagrams(target)
    }

    fn stream(
        &mut self,
        target: &LinkTarget,
        way: &StreamTransport,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        self.world.stream(target, way, until)
    }

    fn call_back(
        &mut self,
        group: &LinkTarget,
        request: &dyn Fn(SocketAddrV4) -> Vec<u8>,
        period: Duration,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        self.world.call_back(group, request, period, until)
    }

    fn read_key(&mut self, _: &str) -> Result<Vec<u8>, LinkError> {
        Ok(self.password.into())
    }

    fn run_script(&mut self, _: &str) -> Result<String, LinkError> {
        Ok(self.password.into())
    }

    fn log(&mut self, _: LogLevel, _: &str) {}

    fn cancelled(&self) -> bool {
        self.cutoff.is_over() || self.now() > self.bound
    }
}
