//! Asks a real device once with a built-in agent, for `fencelab check --probe`.

use std::net::SocketAddrV4;
use std::time::Duration;

use fencelab_agents::{AgentFailure, FailedStep, FailureCode, Invocation, ListedSystem};
use fencelab_check::{AgentRequest, DeviceAnswer, DeviceCode, DeviceFailure, FailedStage};
use fencelab_host::command;
use fencelab_link::live::LiveWorld;
use fencelab_link::{DatagramLink, LinkError, LinkTarget, LogLevel, StreamLink, StreamTransport, World};

use super::probe::{ThisMachine, UNDER_PACEMAKER};

/// Returns the answer of the device, or `None` if no built-in agent has the name.
pub(super) fn ask(
    machine: &ThisMachine<'_>,
    request: &AgentRequest,
    wants_list: bool,
) -> Option<DeviceAnswer> {
    let invocation = Invocation {
        program: request.agent.clone(),
        args: Vec::new(),
        stdin: Some(request.input.clone()),
        env: [(UNDER_PACEMAKER.0.to_owned(), UNDER_PACEMAKER.1.to_owned())].into(),
    };
    let mut world = ProbeWorld { live: LiveWorld::quiet(), machine, limit: request.limit };
    let inspection = fencelab_agents::inspect(&invocation, &mut world, wants_list)?;

    Some(DeviceAnswer {
        is_on: inspection.is_on.map_err(device_failure),
        system: inspection.system,
        systems: inspection.systems.map(|systems| systems.into_iter().map(columns).collect()),
        plugs: inspection.plugs.map(|plugs| plugs.into_iter().map(plug_columns).collect()),
    })
}

fn columns(ListedSystem { path, name }: ListedSystem) -> Vec<String> {
    [path].into_iter().chain(name).collect()
}

fn plug_columns((plug, label): (String, String)) -> Vec<String> {
    if label.is_empty() { vec![plug] } else { vec![plug, label] }
}

fn device_failure(failure: AgentFailure) -> DeviceFailure {
    let stage = match failure.step {
        FailedStep::Options => FailedStage::Options,
        FailedStep::Reach => FailedStage::Reach,
        FailedStep::Login => FailedStage::Login,
        FailedStep::Command => FailedStage::Command,
        FailedStep::Parse | FailedStep::Verify => FailedStage::Parse,
    };
    let code = failure.code.map(|code| match code {
        FailureCode::HttpStatus(status) => DeviceCode::HttpStatus(status),
        FailureCode::Login => DeviceCode::Login,
        FailureCode::Privilege => DeviceCode::Privilege,
        FailureCode::Protocol => DeviceCode::Protocol,
        FailureCode::Busy => DeviceCode::Busy,
        FailureCode::Silence => DeviceCode::Silence,
        FailureCode::Prompt => DeviceCode::Prompt,
        FailureCode::NoSuchPlug | FailureCode::NoPlugs => DeviceCode::NoSuchPlug,
        FailureCode::PortClosed => DeviceCode::PortClosed,
    });
    DeviceFailure { stage, code, words: failure.message }
}

/// The real network. It writes no log and no file, and its scripts run and end as the installed agents do.
struct ProbeWorld<'a> {
    live: LiveWorld,
    machine: &'a ThisMachine<'a>,
    limit: Duration,
}

impl World for ProbeWorld<'_> {
    fn now(&self) -> Duration {
        self.live.now()
    }

    fn sleep(&mut self, time: Duration) {
        self.live.sleep(time);
    }

    fn random(&mut self, buf: &mut [u8]) {
        self.live.random(buf);
    }

    fn datagrams(&mut self, target: &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError> {
        self.live.datagrams(target)
    }

    fn stream(
        &mut self,
        target: &LinkTarget,
        way: &StreamTransport,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        self.live.stream(target, way, until.min(self.limit))
    }

    fn call_back(
        &mut self,
        group: &LinkTarget,
        request: &dyn Fn(SocketAddrV4) -> Vec<u8>,
        period: Duration,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        self.live.call_back(group, request, period, until.min(self.limit))
    }

    fn read_key(&mut self, path: &str) -> Result<Vec<u8>, LinkError> {
        self.live.read_key(path)
    }

    fn run_script(&mut self, script: &str) -> Result<String, LinkError> {
        let answer = self
            .machine
            .run(command::shell(script), "", self.limit, None)
            .map_err(|why| LinkError::Script { why })?;
        let secret = answer.output.trim_end();
        if secret.is_empty() && answer.code != Some(0) {
            return Err(LinkError::Script { why: "the agent failed without a message".to_owned() });
        }
        Ok(secret.to_owned())
    }

    fn log(&mut self, _: LogLevel, _: &str) {}

    fn cancelled(&self) -> bool {
        self.now() >= self.limit || self.machine.check_time().is_err()
    }
}
