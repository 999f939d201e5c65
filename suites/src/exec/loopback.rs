//! Runs external agents as processes against emulated devices on real sockets. Each case gets loopback
//! addresses of its own.

use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use fencelab_devices::{Device, DeviceSpec};
use fencelab_serve::BoundEndpoint;

use crate::exec::agent_runner::{Caller, Job, Start};
use crate::exec::arguments::{Place, Words};
use crate::exec::discovery::Subject;
use crate::exec::emulation::{self, Before};
use crate::exec::executor::{RepeatRules, Stage};
use crate::exec::stop::Cut;
use crate::exec::substitutes::StandIns;
use crate::model::account::Account;
use crate::model::case::Case;
use crate::model::case_runs::{Needs, Played};
use crate::model::protocol;
use crate::model::run::Run;

/// The number of runs when a case in real time is repeated.
const OFTEN: u32 = 7;
/// The number of address pairs that are tried while they are in use.
const BIND_ATTEMPTS: u32 = 50;
/// The resources that all external agents of a run share: the runner of their processes, and the loopback
/// addresses.
pub(crate) struct Arena {
    caller: Caller,
    next_address: AtomicU32,
}

impl Arena {
    /// Creates the shared resources. `warm` says whether scripts may start warm.
    pub(crate) fn new(warm: bool) -> io::Result<Self> {
        // Two instances of fencelab that start at the same time begin at different addresses.
        let next_address = AtomicU32::new(std::process::id().wrapping_mul(0x9e37) & 0x3f_ffff);
        Ok(Arena { caller: Caller::new(warm)?, next_address })
    }

    /// Returns the first of two neighbouring addresses in 127.64.0.0/10 that no other case of this process
    /// uses.
    fn address(&self) -> Ipv4Addr {
        let pair = self.next_address.fetch_add(1, Ordering::Relaxed) % (1 << 20);
        // Never ends in .255: the neighbour's address must differ in the last number only, as an operator would mistype it.
        let high = pair / 120;
        let low = 2 + 2 * (pair % 120);
        Ipv4Addr::from(0x7f40_0000 + (high << 8) + low)
    }

    /// Serves one endpoint of both devices on neighbouring addresses and the same port, which the kernel
    /// chooses.
    fn serve(
        &self,
        face: usize,
        target: Device,
        neighbour: Device,
    ) -> io::Result<(BoundEndpoint, BoundEndpoint)> {
        let _inside = self.caller.runtime.enter();
        let target = fencelab_serve::DeviceHandle::new(target);
        let neighbour = fencelab_serve::DeviceHandle::new(neighbour);
        let mut attempt = 0;
        loop {
            attempt += 1;
            let address = self.address();
            let pair = BoundEndpoint::share(&target, face, SocketAddr::new(IpAddr::V4(address), 0)).and_then(
                |served| {
                    let next = Ipv4Addr::from(u32::from(address) + 1);
                    let other = BoundEndpoint::share(
                        &neighbour,
                        face,
                        SocketAddr::new(IpAddr::V4(next), served.address.port()),
                    )?;
                    Ok((served, other))
                },
            );
            match pair {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse && attempt < BIND_ATTEMPTS => {}
                result => return result,
            }
        }
    }
}

/// The executor for one external agent on one device.
pub(crate) struct ProcessStage<'a> {
    processes: &'a Arena,
    subject: Arc<Subject>,
    substitutes: Arc<StandIns>,
    /// The end of the time. An agent that still runs then is killed.
    cutoff: Cut,
    rules: RepeatRules,
}

impl<'a> ProcessStage<'a> {
    pub(crate) fn new(
        processes: &'a Arena,
        subject: Arc<Subject>,
        substitutes: Arc<StandIns>,
        cutoff: Cut,
        rules: RepeatRules,
    ) -> Self {
        ProcessStage { processes, subject, substitutes, cutoff, rules }
    }

    fn rack(
        &self,
        spec: &Arc<DeviceSpec>,
        case: &Case,
        record: bool,
        start_mode: Start,
    ) -> io::Result<Rack<'_>> {
        let account = Account::of_seed(case.seed);
        let (target, neighbour) = emulation::devices(spec, case, &account, record);
        let (target, neighbour) =
            self.processes.serve(protocol::of(spec).face(spec, &case.options), target, neighbour)?;
        Ok(Rack { executor: self, spec: Arc::clone(spec), account, target, neighbour, record, start_mode })
    }
}

impl Stage for ProcessStage<'_> {
    fn play(&self, case: &Case, needs: Needs, record: bool) -> Option<Played> {
        self.play_by(case, needs, record, Start::Warm)
    }

    fn play_for_certain(&self, case: &Case, needs: Needs) -> Option<Played> {
        self.play_by(case, needs, true, Start::Cold)
    }

    fn subject(&self) -> &Arc<Subject> {
        &self.subject
    }

    fn spec(&self) -> &Arc<DeviceSpec> {
        self.substitutes.spec()
    }
}

impl ProcessStage<'_> {
    fn play_by(&self, case: &Case, needs: Needs, record: bool, start_mode: Start) -> Option<Played> {
        let spec = self.substitutes.for_case(case)?;
        let start = |case: &Case| match self.rack(&spec, case, record, start_mode) {
            Ok(rack) => Some(rack),
            Err(error) => {
                tracing::warn!(%error, "no sockets for a case");
                None
            }
        };
        let rack = start(case)?;
        let run = rack.run(case, needs == Needs::WithToolsWatched)?;
        let retry = match needs {
            Needs::RetryWithoutFaults => Some(rack.retry(case)?),
            Needs::Repeated => Some(self.rules.repeat(OFTEN, case, || rack.run(case, false))?),
            Needs::Once | Needs::AlsoWithArguments | Needs::WithToolsWatched => None,
        };
        let other = if needs == Needs::AlsoWithArguments && Words::can_be_argued(case, &self.subject.metadata)
        {
            let argv = case.by_argv();
            Some(start(&argv)?.run(&argv, false)?)
        } else {
            None
        };
        Some(Played { run, retry, other, spec })
    }
}

/// The target device of a case and its neighbour, served on sockets.
struct Rack<'a> {
    executor: &'a ProcessStage<'a>,
    spec: Arc<DeviceSpec>,
    account: Account,
    target: BoundEndpoint,
    neighbour: BoundEndpoint,
    record: bool,
    start_mode: Start,
}

impl Rack<'_> {
    fn run(&self, case: &Case, watches_tools: bool) -> Option<Run> {
        let place = Place { host: self.target.address.ip().to_string(), port: self.target.address.port() };
        let job = Job {
            subject: &self.executor.subject,
            spec: &self.spec,
            case,
            place,
            account: self.account.clone(),
            secret_options: Vec::new(),
            watches_tools,
        };
        // `with` advances each device first, so the snapshot shows both at the instant `now`.
        let (started, before) = self.target.with(|target, now| {
            (now, self.neighbour.with(|neighbour, _| Before::look(target, neighbour, now)))
        });
        let (end, at) =
            self.executor.processes.caller.call_by(&job, self.start_mode, &self.executor.cutoff)?;
        let ended = self.target.now().saturating_sub(at.elapsed());
        let after = self.target.with(|target, _| {
            let commands = target.take_neighbour_commands();
            self.neighbour.with(|neighbour, _| {
                for command in &commands {
                    neighbour.apply_neighbour_command(command);
                }
                before.after(target, neighbour)
            })
        });
        Some(after.into_run(&self.spec, end, (started, ended), self.record))
    }

    /// Clears the faults and runs the case again. Real time cannot be skipped, so if the device needs time to
    /// recover (such as a session table that stays full until it expires), later attempts count as well.
    fn retry(&self, case: &Case) -> Option<Run> {
        const PAUSES: [Duration; 3] = [Duration::ZERO, Duration::from_secs(5), Duration::from_secs(20)];
        let recovery = emulation::convalescence(&self.spec, case);
        self.target.with(|target, _| target.clear_faults());
        let mut last = None;
        for pause in PAUSES.into_iter().filter(|pause| pause.is_zero() || *pause <= recovery) {
            let paused = async { tokio::time::timeout(pause, self.executor.cutoff.over()).await };
            if self.executor.processes.caller.runtime.block_on(paused).is_ok() {
                // Not all attempts could be made, so nothing is known.
                return None;
            }
            let run = self.run(case, false)?;
            let healed = (self.executor.rules.has_healed)(case, &run);
            last = Some(run);
            if healed {
                break;
            }
        }
        last
    }
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_pairs_of_loopback() {
        let processes = Arena::new(true).unwrap();
        for _ in 0..1000 {
            let address = processes.address();
            assert!(
                address.is_loopback() && address.octets()[3] < 255 && address.octets()[3].is_multiple_of(2),
                "{address}"
            );
        }
    }
}
