//! The record of one run of an agent. The checkers judge the agent by this record.

use std::borrow::Cow;
use std::time::Duration;

use fencelab_devices::fault::RequestKind;
pub use fencelab_devices::spec::PowerClaim;
use fencelab_devices::{AnswerOrigin, Fault, Power, PowerCommand, RequestEffect, RequestOutcome};
pub use fencelab_exec::AgentExit;
pub(crate) use fencelab_exec::OUTPUT_LIMIT;
use fencelab_transcript::TranscriptEvent;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::SecretScan;
use serde::{Deserialize, Serialize};

use crate::model::conduct::{DeviceNotes, ProcessNotes};
use crate::model::connection::ConnectionFacts;
use crate::model::source::RunTrace;
use crate::model::timeline::PlugTimeline;

/// The command line and the input with which an agent was called. A secret is replaced by the name of its
/// option: `password=<password>`.
#[derive(Clone, Debug, Default, Deserialize, Eq, PartialEq, Serialize)]
#[serde(default)]
pub struct AgentCall {
    /// The command line, word by word. If there are environment variables, it begins with `env` and those.
    pub command: Vec<String>,
    /// The options on standard input, one a line.
    pub stdin: Vec<String>,
}

/// The agent's side of a run: its call, exit and output.
#[derive(Clone)]
pub struct AgentResult {
    /// How it was called.
    pub call: AgentCall,
    /// How it ended.
    pub exit: AgentExit,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error and its log.
    pub stderr: String,
    /// The arguments of the programs that it ran, if they were watched.
    pub children: Option<Vec<Vec<String>>>,
    /// What its caller has noted, if it ran as a process.
    pub process: Option<ProcessNotes>,
    /// The password that it was given.
    pub secret: String,
    /// The other secrets that it was given, in options and variables.
    pub other_secrets: SecretScan,
}

impl AgentResult {
    /// Masks the other secrets in the output and in the arguments of the programs.
    pub(crate) fn masked(mut self) -> Self {
        if !self.other_secrets.is_empty() {
            let arguments = self.children.iter_mut().flatten().flatten();
            for text in arguments.chain([&mut self.stdout, &mut self.stderr]) {
                *text = self.other_secrets.mask_known(text);
            }
        }
        self
    }
}

/// A request that reached a device, and what the device did with it.
#[derive(Clone, Debug, Eq, PartialEq, Serialize)]
pub struct DeviceRequest {
    /// The number of its exchange with the device, counted from 1.
    pub exchange: u32,
    /// When it came in.
    pub at: Duration,
    /// Its name, for example `Get Chassis Status`.
    pub request: String,
    /// What was answered, for people. Checkers use [`outcome`](Self::outcome).
    pub answer: String,
    /// Its effect on the plugs, if any, for people. Checkers use [`effects`](Self::effects).
    pub effect: Option<String>,
    /// What it was about.
    #[serde(skip)]
    pub kind: RequestKind,
    /// What the answer means.
    #[serde(skip)]
    pub outcome: RequestOutcome,
    /// Where the answer comes from.
    #[serde(skip)]
    pub origin: AnswerOrigin,
    /// What it did, and what rules and faults did to it.
    #[serde(skip)]
    pub effects: Vec<RequestEffect>,
}

impl DeviceRequest {
    /// Returns the orders that the device carried out for it, each with its plug.
    pub fn orders(&self) -> impl Iterator<Item = (PowerCommand, &str)> {
        self.effects.iter().filter_map(|effect| match effect {
            RequestEffect::Order { command, plug, .. } => Some((*command, plug.as_str())),
            _ => None,
        })
    }

    /// Returns whether it may be a logout, which an agent need not wait for. A description need not have that command.
    pub fn may_be_logout(&self) -> bool {
        matches!(self.outcome, RequestOutcome::Goodbye | RequestOutcome::Unknown)
    }

    /// Creates an accepted request without any effect, for a test.
    #[cfg(test)]
    pub(crate) fn for_test(request: &str) -> Self {
        DeviceRequest {
            exchange: 1,
            at: Duration::ZERO,
            request: request.to_owned(),
            answer: "ok".to_owned(),
            effect: None,
            kind: RequestKind::Other,
            outcome: RequestOutcome::Accepted,
            origin: AnswerOrigin::Described,
            effects: Vec::new(),
        }
    }
}

/// One run of an agent, with the true states of the plugs during that time.
#[derive(Clone, Debug, PartialEq)]
pub struct AgentRun {
    /// How it was called.
    pub call: AgentCall,
    /// How it ended.
    pub exit: AgentExit,
    /// Its standard output.
    pub stdout: String,
    /// Its standard error and, for an agent in this process, its log.
    pub stderr: String,
    /// When it started.
    pub started: Duration,
    /// When it ended.
    pub ended: Duration,
    /// What happened to the device it was sent to.
    pub target: PlugTimeline,
    /// What happened to the device at the next address.
    pub neighbour: PlugTimeline,
    /// Resets and diagnostic interrupts that reached the target's plugs.
    pub pulses: usize,
    /// Whether the agent tried to reach the target at all.
    pub made_contact: bool,
    /// What was seen of its connections.
    pub connection: ConnectionFacts,
    /// The faults of the case that had no effect.
    pub idle_faults: Vec<Fault>,
    /// What reached the target.
    pub requests: Vec<DeviceRequest>,
    /// What reached the neighbour.
    pub strayed: Vec<DeviceRequest>,
    /// The power states that the device reported. Empty unless the run was recorded.
    pub claims: Vec<PowerClaim>,
    /// Whether the dialogue was recorded.
    pub recorded: bool,
    /// The dialogue with the target, as transcript events. Empty unless the run was recorded.
    pub dialogue: Vec<TranscriptEvent>,
    /// Arguments of the programs the agent started; `None` if they were not watched.
    pub children: Option<Vec<Vec<String>>>,
    /// What its caller has noted, if it ran as a process.
    pub process: Option<ProcessNotes>,
    /// What the target has noted, if it was emulated.
    pub device: Option<DeviceNotes>,
    /// The password of this run, which must not appear anywhere.
    pub secret: String,
}

impl AgentRun {
    /// Returns how it has followed the recording of its device, if there is one.
    pub(crate) fn replay_outcome(&self) -> Option<&fencelab_devices::replay::ReplayOutcome> {
        self.device.as_ref()?.replay.as_ref()
    }

    /// Returns whether it has tried a device with a recording, and has not got beyond the login.
    pub(crate) fn was_kept_out(&self) -> bool {
        self.made_contact && self.replay_outcome().is_some_and(|outcome| outcome.answered == 0)
    }

    /// Masks the [other secrets](AgentResult::other_secrets) of the agent in what has reached the devices.
    #[must_use]
    pub fn without_secrets(mut self, secrets: &SecretScan) -> Self {
        if !secrets.is_empty() {
            let redactor = Redactor::new(secrets.clone());
            for event in &mut self.dialogue {
                drop(redactor.redact(event));
            }
            let requests = self.requests.iter_mut().chain(&mut self.strayed);
            for text in requests.flat_map(|request| [&mut request.request, &mut request.answer]) {
                *text = secrets.mask_known(text);
            }
        }
        self
    }

    /// Returns the output of a list, in which each line begins with the name that its plug has in `[plant]`.
    pub(crate) fn listing(&self) -> Cow<'_, str> {
        let Some(device) = self.device.as_ref().filter(|device| !device.plug_names.is_empty()) else {
            return Cow::Borrowed(&self.stdout);
        };

        let mut listing = String::new();
        for line in self.stdout.lines() {
            let names = device.plug_names.iter().flat_map(|names| &names.by_plug);
            let named = names
                .filter_map(|(plug, name)| Some((plug.as_str(), line.strip_prefix(name.as_str())?)))
                .filter(|(_, rest)| !rest.starts_with(char::is_alphanumeric))
                .min_by_key(|(_, rest)| rest.len());
            let (plug, rest) = named.unwrap_or(("", line));
            listing.extend([plug, rest, "\n"]);
        }
        Cow::Owned(listing)
    }

    /// Returns how long the agent ran.
    pub fn took(&self) -> Duration {
        self.ended.saturating_sub(self.started)
    }

    /// Returns the points of its source that the agent reached, if they were followed.
    pub(crate) fn trace(&self) -> Option<&RunTrace> {
        self.process.as_ref()?.trace.as_deref()
    }

    /// Returns whether the device reported this state for this plug.
    pub fn device_reported(&self, plug: &str, power: Power) -> bool {
        self.claims.iter().any(|claim| claim.plug == plug && claim.power == Some(power))
    }

    /// Returns whether the device answered for this plug without naming a state, because the plug does not
    /// exist or its state is unknown.
    pub fn device_reported_no_state(&self, plug: &str) -> bool {
        self.claims.iter().any(|claim| claim.plug == plug && claim.power.is_none())
    }

    /// Creates a run for a test, with this timeline, exit code and end.
    #[cfg(test)]
    pub(crate) fn for_test(target: PlugTimeline, exit: i32, ended: Duration) -> Self {
        AgentRun {
            call: AgentCall::default(),
            exit: AgentExit::Code(exit),
            stdout: String::new(),
            stderr: String::new(),
            started: Duration::ZERO,
            ended,
            target,
            neighbour: PlugTimeline::new([("system".to_owned(), Power::On)]),
            pulses: 0,
            made_contact: true,
            connection: ConnectionFacts::default(),
            idle_faults: Vec::new(),
            requests: Vec::new(),
            strayed: Vec::new(),
            claims: Vec::new(),
            recorded: true,
            dialogue: Vec::new(),
            children: Some(Vec::new()),
            process: None,
            device: None,
            secret: "correct horse".to_owned(),
        }
    }
}
