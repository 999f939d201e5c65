//! Reads the serial number and the load of a device, and cancels its orders, without an agent. A protocol that has no row in
//! [`for_device`] is treated as a console.

mod console;
mod ipmi;
mod redfish;
pub(crate) mod snmp;

use std::fmt::Display;
use std::time::Duration;

use fencelab_link::live::LiveWorld;
use fencelab_link::{DatagramLink, LinkError, World};
use fencelab_transcript::{MessageBody, TranscriptEvent};

use crate::inventory::{LoadAt, NodeOutlet, RealDevice};

/// The reason why a direct query to a device has failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QueryError {
    /// The device or its description lacks what the query needs.
    #[error("{0}")]
    Unsupported(&'static str),
    /// The lab's file has a value that does not work.
    #[error("{0}")]
    WrongSetting(String),
    #[error(transparent)]
    Link(#[from] LinkError),
    #[error("it does not answer; check its address and its login")]
    NoAnswer,
    /// The device has answered, but has refused the query or has not given what was asked for.
    #[error("{0}")]
    BadAnswer(String),
}

impl QueryError {
    fn wrong_setting(cause: impl Display) -> Self {
        Self::WrongSetting(cause.to_string())
    }

    fn bad_answer(cause: impl Display) -> Self {
        Self::BadAnswer(cause.to_string())
    }
}

/// The result of a direct query to a device.
pub(crate) type QueryResult<T> = Result<T, QueryError>;
/// Options for an agent, as names and values.
pub(crate) type AgentOptionList = Vec<(String, String)>;

/// How long a device may take to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Returns the queries for the protocol of a device.
pub(crate) fn for_device(device: &RealDevice) -> &'static dyn DeviceQueries {
    match device.spec.faces[0].protocol() {
        "ipmi" => &ipmi::IpmiQueries,
        "redfish" => &redfish::RedfishQueries,
        "snmp" => &snmp::SnmpQueries,
        _ => &console::ConsoleQueries,
    }
}

/// Returns whether an answer of IPMI, SNMP or HTTP proves that its request will not be carried out.
#[must_use]
pub fn is_refusal(answer: &MessageBody) -> bool {
    match answer {
        MessageBody::Object { protocol, .. } if protocol == "ipmi" => ipmi::IpmiQueries.is_refusal(answer),
        MessageBody::Object { protocol, .. } if protocol == "snmp" => snmp::SnmpQueries.is_refusal(answer),
        _ => redfish::RedfishQueries.is_refusal(answer),
    }
}

/// The direct queries and agent options that the lab needs for one protocol.
pub(crate) trait DeviceQueries {
    /// Returns texts among which the serial number must be, or `None` if there is no way to ask for it.
    fn identity(&self, device: &RealDevice) -> QueryResult<Option<Vec<String>>> {
        if device.serial_at.is_empty() {
            return Ok(None);
        }
        let output = console::converse(device, &device.serial_at, Duration::from_secs(1))?;
        Ok(Some(vec![output]))
    }

    /// Returns the options that an agent needs for the device's login.
    fn options(&self, _: &RealDevice) -> QueryResult<AgentOptionList> {
        Ok(Vec::new())
    }

    /// Returns the options for secrets other than the password.
    fn secret_options(&self, _: &RealDevice) -> AgentOptionList {
        Vec::new()
    }

    /// Returns the options for a login that may only read.
    fn reader_options(&self) -> AgentOptionList {
        Vec::new()
    }

    /// Checks the key `load-at` of the lab's file.
    fn check_load_at(&self, _: &LoadAt) -> QueryResult<()> {
        Err(QueryError::Unsupported("it is only for consoles and Redfish"))
    }

    /// Returns whether the load cannot be read while an agent talks to the device.
    fn takes_turns(&self) -> bool {
        false
    }

    /// Returns the seconds that one reading of the load may take.
    fn reading_time(&self) -> f64 {
        0.0
    }

    /// Returns whether [`watts`](Self::watts) can work.
    fn can_measure(&self, _: &NodeOutlet) -> bool {
        false
    }

    /// Returns whether an answer to an order says that the device will not carry it out. A timeout or an internal error does not.
    fn is_refusal(&self, _: &MessageBody) -> bool {
        false
    }

    /// Returns whether the orders that the guard has delayed came after the end of their session, so that the device has ignored them.
    fn has_ignored_delayed_orders(&self, _: &[TranscriptEvent]) -> bool {
        false
    }

    /// Returns whether [`cancel`](Self::cancel) can work.
    fn can_cancel(&self, _: &NodeOutlet) -> bool {
        false
    }

    /// Cancels the orders for an outlet that the device has not carried out yet.
    fn cancel(&self, _: &NodeOutlet) -> QueryResult<()> {
        Err(QueryError::Unsupported("the device has no request for that"))
    }

    /// Reads the power draw of an outlet.
    fn watts(&self, _: &NodeOutlet) -> QueryResult<f64> {
        Err(QueryError::Unsupported("the device measures no load"))
    }
}

/// The next step of a client after it has received a datagram, or waited in vain.
enum ExchangeStep<T> {
    Send(Vec<u8>),
    Wait,
    Done(T),
}

/// Sends `first`, and then passes each datagram (or `None` after a second of silence) to `next` until that is
/// done.
fn exchange<T>(
    link: &mut dyn DatagramLink,
    first: &[u8],
    mut next: impl FnMut(Option<Vec<u8>>) -> QueryResult<ExchangeStep<T>>,
) -> QueryResult<T> {
    const RETRY: Duration = Duration::from_secs(1);
    let until = link.now() + ANSWER_TIMEOUT;
    link.send(first)?;
    while link.now() < until {
        match next(link.receive(link.now() + RETRY)?)? {
            ExchangeStep::Send(datagram) => link.send(&datagram)?,
            ExchangeStep::Wait => {}
            ExchangeStep::Done(result) => return Ok(result),
        }
    }
    Err(QueryError::NoAnswer)
}

fn fill_random(bytes: &mut [u8]) {
    LiveWorld::quiet().random(bytes);
}
