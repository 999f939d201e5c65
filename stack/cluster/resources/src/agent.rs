//! What all agents share: metadata, parameters, exit codes and the time limit.

use std::fs::File;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, anyhow};
use fencelab_blackbox::FlightRecorder;
use fencelab_host::command;
use tracing_subscriber::prelude::*;

/// The timeout of an action if the cluster passes none.
const DEFAULT_TIMEOUT_MS: u32 = 20_000;

/// The exit codes of the OCF standard that these agents use.
#[derive(Clone, Copy)]
enum OcfExit {
    Success = 0,
    Failed = 1,
    Unimplemented = 3,
    NotInstalled = 5,
    Misconfigured = 6,
    Stopped = 7,
}

/// An action that needs the parameters.
#[derive(Clone, Copy, Eq, PartialEq)]
enum OcfAction {
    Start,
    Stop,
    Monitor,
    Validate,
}

impl OcfAction {
    fn parse(name: &str) -> Option<Self> {
        match name {
            "start" => Some(Self::Start),
            "stop" => Some(Self::Stop),
            "monitor" => Some(Self::Monitor),
            "validate-all" => Some(Self::Validate),
            _ => None,
        }
    }
}

/// The name, default and description of a parameter. One without a default is required.
pub(crate) type ParameterSpec = (&'static str, Option<&'static str>, &'static str);

/// The definition of a resource agent: its metadata, and how it opens its service.
pub(crate) struct ResourceAgent {
    pub(crate) name: &'static str,
    pub(crate) about: &'static str,
    pub(crate) parameters: &'static [ParameterSpec],
    pub(crate) open: fn(AgentCall) -> anyhow::Result<Box<dyn ManagedService>>,
    /// Returns whether anything of the service may be here, judging by those parameters that are valid.
    pub(crate) has_remains: fn(AgentCall) -> anyhow::Result<bool>,
}

/// A configured service that an agent starts, stops and monitors.
pub(crate) trait ManagedService {
    /// Returns the programs that a start needs.
    fn programs(&self) -> Vec<&str>;
    /// Returns whether it runs here, or an error if it is neither healthy nor gone. This changes nothing.
    fn is_running(&self) -> anyhow::Result<bool>;
    fn start(&self) -> anyhow::Result<()>;
    fn stop(&self) -> anyhow::Result<()>;
}

/// One call of an agent.
#[derive(Clone, Copy)]
pub(crate) struct AgentCall {
    action: OcfAction,
    parameters: &'static [ParameterSpec],
    /// This is before the cluster's timeout, so that the agent can still say what went wrong.
    deadline: Instant,
}

impl AgentCall {
    pub(crate) fn get<T: std::str::FromStr>(&self, name: &str) -> anyhow::Result<T> {
        let specification = self.parameters.iter().find(|(known_name, ..)| *known_name == name);
        let default = specification.and_then(|(_, default, _)| *default);
        let given = std::env::var(format!("OCF_RESKEY_{name}")).ok().filter(|value| !value.is_empty());
        let value =
            given.as_deref().or(default).with_context(|| format!("the parameter {name} is missing"))?;
        value.parse().ok().with_context(|| format!("the parameter {name} cannot be {value:?}"))
    }

    pub(crate) fn is_stop(&self) -> bool {
        self.action == OcfAction::Stop
    }

    pub(crate) fn time_left(&self) -> Duration {
        self.deadline.saturating_duration_since(Instant::now())
    }

    /// Returns the same call with half of the remaining time.
    pub(crate) fn halved(self) -> Self {
        Self { deadline: self.deadline - self.time_left() / 2, ..self }
    }

    pub(crate) fn run(&self, words: &[&str], input: &str) -> anyhow::Result<String> {
        let result =
            command::output(Command::new(words[0]).args(&words[1..]), input.as_bytes(), self.time_left());
        tracing::debug!("{words:?}: {result:?}");
        result
    }

    /// Repeats a check until it passes, and otherwise returns its last error.
    pub(crate) fn wait(&self, check: impl Fn() -> anyhow::Result<()>) -> anyhow::Result<()> {
        loop {
            match check() {
                Err(_) if self.time_left() > Duration::from_millis(500) => {
                    std::thread::sleep(Duration::from_millis(100))
                }
                result => return result,
            }
        }
    }
}

pub(crate) fn is_installed(program: &str) -> bool {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default())
        .any(|folder| folder.join(program).is_file())
}

impl ResourceAgent {
    pub(crate) fn run(&self, action: &str) -> u8 {
        if action == "meta-data" {
            print!("{}", self.metadata());
            return 0;
        }
        let (flight, recorder) = FlightRecorder::start(self.name, 1 << 16).unzip();
        tracing_subscriber::registry().with(recorder).init();
        match self.act(action) {
            Ok(exit) => {
                // The recording is kept only after a failure.
                if let Some(flight) = flight {
                    flight.discard();
                }
                exit as u8
            }
            Err((exit, error)) => {
                tracing::error!("{action}: {error:#}");
                eprintln!("ocf-exit-reason:{}", fencelab_base::terminal::harmless(&format!("{error:#}")));
                exit as u8
            }
        }
    }

    fn act(&self, action: &str) -> Result<OcfExit, (OcfExit, anyhow::Error)> {
        let action = OcfAction::parse(action).ok_or_else(|| {
            (
                OcfExit::Unimplemented,
                anyhow!("the actions are start, stop, monitor, validate-all and meta-data"),
            )
        })?;
        let mut call = AgentCall { action, parameters: self.parameters, deadline: Instant::now() };
        // The agent allows itself 90% of the cluster's timeout.
        let timeout_ms: u32 = call.get("CRM_meta_timeout").unwrap_or(DEFAULT_TIMEOUT_MS);
        call.deadline += Duration::from_micros(900) * timeout_ms;
        let service = match (self.open)(call) {
            // A stop follows each start that has failed, and a failed stop would fence the node.
            Err(_) if call.is_stop() && matches!((self.has_remains)(call), Ok(false)) => {
                return Ok(OcfExit::Success);
            }
            result => result.map_err(|error| (OcfExit::Misconfigured, error))?,
        };
        if matches!(action, OcfAction::Start | OcfAction::Validate)
            && let Some(missing) = service.programs().into_iter().find(|program| !is_installed(program))
        {
            return Err((OcfExit::NotInstalled, anyhow!("{missing} is not installed")));
        }
        let result = match action {
            OcfAction::Start => self.change_under_lock(call, || {
                service.start()?;
                call.wait(|| service.is_running()?.then_some(()).context("it has not started"))
            }),
            OcfAction::Stop => self.change_under_lock(call, || service.stop()),
            OcfAction::Monitor => {
                service.is_running().map(|runs| if runs { OcfExit::Success } else { OcfExit::Stopped })
            }
            OcfAction::Validate => Ok(OcfExit::Success),
        };
        result.map_err(|error| (OcfExit::Failed, error))
    }

    /// Runs a start or a stop, once no other one runs for the same resource.
    fn change_under_lock(
        &self,
        call: AgentCall,
        change: impl FnOnce() -> anyhow::Result<()>,
    ) -> anyhow::Result<OcfExit> {
        let instance = std::env::var("OCF_RESOURCE_INSTANCE").unwrap_or_default().replace('/', "_");
        let lock = File::create(format!("/run/{}-{instance}.lock", self.name))
            .context("cannot write to /run; run the agent as root")?;
        call.wait(|| lock.try_lock().context("another action is still running"))?;
        change()?;
        Ok(OcfExit::Success)
    }

    fn metadata(&self) -> String {
        let describe = |text: &str| {
            format!(
                "<longdesc lang=\"en\">{text}</longdesc><shortdesc lang=\"en\">{}</shortdesc>",
                text.split(". ").next().unwrap_or(text)
            )
        };
        let parameters = self.parameters.iter().map(|(name, default, about)| {
            let required = u8::from(default.is_none());
            let default = default.unwrap_or_default();
            format!("<parameter name=\"{name}\" required=\"{required}\">{}<content type=\"string\" default=\"{default}\"/></parameter>\n", describe(about))
        });
        format!(
            r#"<?xml version="1.0"?>
<resource-agent name="{}" version="{}">
<version>1.1</version>{}
<parameters>
{}</parameters>
<actions>
<action name="start" timeout="90s"/>
<action name="stop" timeout="60s"/>
<action name="monitor" timeout="20s" interval="10s"/>
<action name="validate-all" timeout="5s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
"#,
            self.name,
            env!("CARGO_PKG_VERSION"),
            describe(self.about),
            parameters.collect::<String>(),
        )
    }
}
