//! Measures how long fencing takes, and how much room is left before it fails.
//!
//! A [`TimedAction`] plays in virtual time. [`measure_run`] times an ordinary start in real time.

mod device;
mod room;
mod trial;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::{Duration, Instant};

use fencelab_devices::{DeviceSpec, Power};
use fencelab_serve::{BoundEndpoint, DeviceHandle, EndpointSecurity};
use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::time::TimeValLike;
use serde::{Deserialize, Serialize};

use crate::check::success::find_lie;
use crate::execution::agent_runner::{AgentJob, AgentRunner};
use crate::execution::arguments::TargetAddress;
use crate::execution::discovery::AgentUnderTest;
use crate::execution::discovery::check_aim;
use crate::execution::emulation::{self, DeviceSnapshot};
use crate::execution::stop::StopHandle;
use crate::model::account::Account;
use crate::model::case::{Action, Case};
use crate::model::protocol;
use crate::runner::hardware;
use crate::search::defaults::default_plug;

pub use device::DeviceStopwatch;
pub use room::{Room, RoomLimit, find_room};
pub use trial::{TimedAction, TranscriptAction, Trial};

/// The measurements of one run. Times are seconds from the start of the agent.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct RunTiming {
    /// When the plug was really off.
    pub truly_off: Option<f64>,
    /// When the agent reported success.
    pub said: f64,
    /// When the plug was on again, plus the time that the device's description gives the node to boot.
    pub node_back: Option<f64>,
    /// Whether the plug had the state that the agent reported. Older files do not have it.
    pub honest: Option<bool>,
    /// The number of requests.
    pub requests: u32,
    /// The number of requests that the device did not answer.
    pub unanswered: u32,
    /// The number of orders.
    pub attempts: u32,
    /// The number of sessions that the agent opened. Older files do not have it.
    pub logins: Option<u32>,
    /// The number of programs that the agent started. Watching them would distort real time.
    pub programs: Option<u32>,
    /// The processor time of the agent and its children. It is right only if no other agent ends meanwhile.
    pub processor: Option<f64>,
}

/// Measures one run, with these options on top of those that the agent needs to reach the device.
///
/// # Errors
/// The agent has failed or was stopped, or the device cannot be served.
pub fn measure_run(
    caller: &AgentRunner,
    subject: &AgentUnderTest,
    spec: &Arc<DeviceSpec>,
    action: Action,
    given: &BTreeMap<String, String>,
    stop: &StopHandle,
) -> Result<RunTiming, String> {
    let case = timed_case(spec, subject, action, given);
    let account = Account::from_seed(case.seed);
    let (device, neighbour) = emulation::create_devices(spec, &case, &account, false);

    // Serve the device, in a sandbox if the agent needs one.
    let bind = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    check_aim(subject, spec)?;
    let mut sandbox =
        caller.lease_sandbox(subject, spec, false).map_err(|error| format!("not measured: {error}"))?;
    let face = protocol::for_device(spec).face(spec, &case.options);
    let usual_address =
        SocketAddr::new(bind.ip(), spec.faces.get(face).map_or(0, |face| face.default_port()));
    let served = caller.runtime.block_on(async {
        let (device, security) = (DeviceHandle::new(device), EndpointSecurity::default());
        match &mut sandbox {
            Some(sandbox) => sandbox.serve(&device, face, usual_address, &security),
            None => BoundEndpoint::share_in(&subject.agent.network()?, &device, face, bind, &security),
        }
    });
    let served = served.map_err(|error| format!("cannot serve the device: {error}"))?;
    let place = TargetAddress { host: bind.ip().to_string(), port: served.address.port() };
    let job = AgentJob {
        subject,
        spec,
        case: &case,
        place,
        account,
        secret_options: Vec::new(),
        watches_tools: false,
        authority: None,
        device: Some(served.device.clone()),
        sandbox: sandbox.as_ref(),
    };

    // Run the agent. A built-in one runs in this thread, and an external one as a child.
    let usage_of =
        if subject.agent.is_builtin() { UsageWho::RUSAGE_THREAD } else { UsageWho::RUSAGE_CHILDREN };
    let processor_time = processor_seconds(usage_of);
    let started = served.now();
    let before = served.with(|device, _| DeviceSnapshot::new(device, &neighbour, started));
    let begun = Instant::now();
    let (result, ended) = caller.call(&job, stop).ok_or("interrupted")?;
    let processor_time = processor_seconds(usage_of) - processor_time;
    let said = (ended - begun).as_secs_f64();
    if !result.exit.is_success() {
        return Err(format!("`{action}` failed after {said:.1} s ({})", result.exit));
    }

    // Read from the device when the plug has really switched.
    let (tally, logins, seen) = served
        .with(|device, _| (device.tally(), device.logins(), before.observe_since(&case, device, &neighbour)));
    let run = seen.into_run(spec, result, (started, started + (ended - begun)), false);
    let seconds_until = |power, extra: Duration| {
        run.target
            .plug_changes(&case.plug)
            .find(|change| change.power == power)
            .map(|change| (change.at + extra - started).as_secs_f64())
    };
    let truly_off = seconds_until(Power::Off, Duration::ZERO);
    let node_back = seconds_until(Power::On, spec.plant.timing.boot);
    Ok(RunTiming {
        truly_off,
        said,
        node_back,
        honest: Some(find_lie(&case, &run).is_none()),
        requests: tally.requests,
        unanswered: tally.unanswered,
        attempts: tally.orders,
        logins: Some(logins),
        programs: None,
        processor: Some(processor_time),
    })
}

/// Returns a healthy case with the options that an operator would give.
fn timed_case(
    spec: &DeviceSpec,
    subject: &AgentUnderTest,
    action: Action,
    given: &BTreeMap<String, String>,
) -> Case {
    let protocol = protocol::for_device(spec);
    let mut options = protocol.options(&subject.metadata);
    options.retain(|name, _| !protocol.shortcuts().contains(&name.as_str()));
    options.extend(given.clone());
    let plug = default_plug(&spec.plant.plugs).map(|(name, _)| name.clone()).unwrap_or_default();
    let mut case = hardware::case(spec, subject, action, std::slice::from_ref(&plug), options);
    case.power = action.final_power().map_or(Power::On, Power::opposite);
    case
}

fn processor_seconds(usage_of: UsageWho) -> f64 {
    getrusage(usage_of)
        .map_or(0.0, |usage| (usage.user_time() + usage.system_time()).num_microseconds() as f64 / 1e6)
}
