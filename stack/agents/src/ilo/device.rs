//! The dialogue with an iLO. Each command has its own connection, so a late answer is never taken for that of the next one.

use std::{collections::BTreeSet, time::Duration};

use fencelab_link::{LinkTarget, ReadResult, StreamLink, StreamTransport};
use fencelab_wire::ribcl::{RibclTag, TAG_LIMIT};

use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode, link_failure},
    fence::{Fence, PowerState, WantedState},
    options::OptionValues,
    target::{target, with_address},
};

/// The statuses for an unknown user and for a wrong password.
const LOGIN_FAILED: [u32; 2] = [0x0a, 0x5f];

/// An iLO that speaks RIBCL, or several under `port_as_ip`.
pub(super) struct IloFence {
    target: LinkTarget,
    transport: StreamTransport,
    /// The tag with the user and the password.
    login: String,
    version: Option<f64>,
    /// The plugs that were on at the last query.
    plugs_on: BTreeSet<String>,
    /// The plugs whose button may have been held.
    plugs_held: BTreeSet<String>,
}

impl IloFence {
    pub(super) fn new(values: &OptionValues) -> Result<Self, AgentFailure> {
        let version = values.non_empty("ribcl_version").map(str::parse).transpose();
        Ok(Self {
            target: target(values),
            transport: StreamTransport::Tls { is_checked: !values.flag("ssl_insecure") },
            login: format!(
                "<LOGIN USER_LOGIN={} PASSWORD={}>",
                quoted_option(values, "username")?,
                quoted_option(values, "password")?
            ),
            version: version.map_err(|_| {
                AgentFailure::permanent(FailedStep::Options, "--ribcl-version must be a number, such as 2.0")
            })?,
            plugs_on: BTreeSet::new(),
            plugs_held: BTreeSet::new(),
        })
    }

    /// Connects, and returns the connection and the script for a command.
    fn open(
        &self,
        context: &mut RunContext<'_>,
        plug: &str,
        mode: &str,
        command: &str,
    ) -> Result<(RibclConnection, String), AgentFailure> {
        let target = with_address(&self.target, plug);
        context.debug(&format!("{target}: {command}"));
        let until = context.until(context.timing.login());
        let stream = context.stream(&target, &self.transport, until).map_err(|error| link_failure(&error))?;
        let mut connection = RibclConnection { stream, input: Vec::new(), until };
        // The declaration must be in a packet of its own, and the answer to it names the version.
        connection.send("<?xml version=\"1.0\"?>\r\n")?;
        let offered = connection.expect("RIBCL")?.get("VERSION").and_then(|version| version.parse().ok());
        let version =
            if self.version.or(offered).is_some_and(|version| version < 2.0) { "1.2" } else { "2.0" };
        // An iLO 2 takes six seconds to answer while the server goes off.
        connection.until = context.until(context.timing.login().saturating_add(context.timing.shell()));
        let script = format!(
            "<RIBCL VERSION=\"{version}\">\r\n{}\r\n<SERVER_INFO MODE=\"{mode}\">\r\n<{command}/>\r\n</SERVER_INFO>\r\n</LOGIN>\r\n</RIBCL>\r\n",
            self.login
        );
        Ok((connection, script))
    }
}

impl Fence for IloFence {
    fn power(&mut self, context: &mut RunContext<'_>, plug: &str) -> Result<PowerState, AgentFailure> {
        self.plugs_on.remove(plug);
        let (mut connection, script) = self.open(context, plug, "read", "GET_HOST_POWER_STATUS")?;
        connection.send(&script)?;
        Ok(match connection.expect("GET_HOST_POWER")?.get("HOST_POWER").unwrap_or_default() {
            "ON" => {
                self.plugs_on.insert(plug.to_owned());
                PowerState::On
            }
            "OFF" => PowerState::Off,
            other => PowerState::Unknown(format!("HOST_POWER is {other:?}")),
        })
    }

    fn set(
        &mut self,
        context: &mut RunContext<'_>,
        plug: &str,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        // With some firmware, the power button starts a server that is off. It is therefore held only once,
        // and only after the server was seen on.
        let command = match wanted {
            WantedState::On => "SET_HOST_POWER HOST_POWER=\"Yes\"",
            WantedState::Off if self.plugs_held.contains(plug) => return Ok(()),
            WantedState::Off if self.plugs_on.contains(plug) => "HOLD_PWR_BTN",
            WantedState::Off => {
                return Err(AgentFailure::transient(
                    FailedStep::Command,
                    "the state is unknown, so the button could start the server",
                ));
            }
        };
        let (mut connection, script) = self.open(context, plug, "write", command)?;
        if wanted == WantedState::Off {
            self.plugs_held.insert(plug.to_owned());
        }
        connection.send(&script)?;
        while connection.next_tag()?.is_some() {}
        Ok(())
    }
}

/// The connection to an iLO for one command.
struct RibclConnection {
    stream: Box<dyn StreamLink>,
    input: Vec<u8>,
    until: Duration,
}

impl RibclConnection {
    fn send(&mut self, text: &str) -> Result<(), AgentFailure> {
        self.stream.send(text.as_bytes()).map_err(|error| link_failure(&error))
    }

    fn expect(&mut self, name: &str) -> Result<RibclTag, AgentFailure> {
        while let Some(tag) = self.next_tag()? {
            if tag.name == name {
                return Ok(tag);
            }
        }
        Err(AgentFailure::transient(
            FailedStep::Command,
            format!("the device hung up without sending {name}; is it an iLO 1 or 2?"),
        ))
    }

    /// Returns the next tag, or `None` when the device has hung up. A status other than 0 is a failure.
    fn next_tag(&mut self) -> Result<Option<RibclTag>, AgentFailure> {
        loop {
            if let Some((tag, size)) = RibclTag::parse(&self.input) {
                self.input.drain(..size);
                return check_status(&tag).map(|()| Some(tag));
            }
            if self.input.len() > TAG_LIMIT || self.stream.now() > self.until {
                return Err(AgentFailure::transient(FailedStep::Parse, "the answer does not end"));
            }
            match self.stream.receive(self.until).map_err(|error| link_failure(&error))? {
                ReadResult::Bytes(bytes) => self.input.extend(bytes),
                ReadResult::Silence => {
                    return Err(AgentFailure::transient(FailedStep::Command, "no answer in time"));
                }
                ReadResult::End => return Ok(None),
            }
        }
    }
}

/// Returns the value of an option as a quoted attribute. An iLO does not unescape attributes, so only the
/// choice of the quotes protects a value.
fn quoted_option(values: &OptionValues, name: &str) -> Result<String, AgentFailure> {
    let value = values.text(name).unwrap_or_default();
    match ['"', '\''].into_iter().find(|quote| !value.contains(*quote)) {
        Some(quote) => Ok(format!("{quote}{value}{quote}")),
        None => Err(AgentFailure::permanent(
            FailedStep::Options,
            format!("--{name}: RIBCL cannot carry both kinds of quotes"),
        )),
    }
}

/// Fails if a tag is a `RESPONSE` with a status other than 0.
fn check_status(tag: &RibclTag) -> Result<(), AgentFailure> {
    if tag.name != "RESPONSE" {
        return Ok(());
    }
    let Some(status) = tag.get("STATUS") else { return Ok(()) };
    let message = format!("status {status:?}: {:?}", tag.get("MESSAGE").unwrap_or_default());
    match u32::from_str_radix(status.trim_start_matches("0x"), 16) {
        Ok(0) => Ok(()),
        Ok(code) if LOGIN_FAILED.contains(&code) => {
            Err(AgentFailure::permanent(FailedStep::Login, message).with_code(FailureCode::Login))
        }
        _ => Err(AgentFailure::transient(FailedStep::Command, message)),
    }
}
