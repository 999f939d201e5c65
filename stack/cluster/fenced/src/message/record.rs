//! The entries of the history.

use std::time::Duration;

use super::MessageError;
use super::xml::MessageXml;
use crate::{ActionOutcome, Element, ExecutionStatus, FenceAction};

const PENDING: u8 = 0;
const DONE: u8 = 2;
const FAILED: u8 = 4;

/// The identity of an operation: its id, target and action, and the leader and client that asked for it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct OperationInfo {
    /// The id of the operation.
    pub id: String,
    /// The node to fence.
    pub target: String,
    /// What is done to it.
    pub action: FenceAction,
    /// The peer that leads the operation.
    pub origin: String,
    /// The id of the client.
    pub client_id: Option<String>,
    /// The name of the client.
    pub client_name: Option<String>,
}

impl OperationInfo {
    /// Returns whether this node is the target. As in Pacemaker, the case of a name does not matter.
    pub(crate) fn targets(&self, node: &str) -> bool {
        self.target.eq_ignore_ascii_case(node)
    }

    pub(super) fn from_xml(element: &Element) -> Result<Self, MessageError> {
        Ok(Self {
            id: element.required("st_remote_op")?,
            target: element.required("st_target")?,
            action: element.required::<String>("st_device_action")?.parse()?,
            origin: element.required("st_origin")?,
            client_id: element.optional("st_clientid")?,
            client_name: element.optional("st_clientname")?,
        })
    }

    pub(super) fn write(&self, element: Element) -> Element {
        element
            .with("st_remote_op", &self.id)
            .with("st_target", &self.target)
            .with("st_device_action", self.action)
            .with("st_origin", &self.origin)
            .with_some("st_clientid", self.client_id.as_ref())
            .with_some("st_clientname", self.client_name.as_ref())
    }

    pub(crate) fn client(&self) -> &str {
        self.client_name.as_deref().unwrap_or("an unknown client")
    }
}

/// The result of a finished operation, with its time.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct OperationEnd {
    /// The peer that has run the last device.
    pub delegate: Option<String>,
    /// The result.
    pub outcome: ActionOutcome,
    /// The time since 1970.
    pub date: Duration,
}

/// An entry of the history, which describes one operation.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct HistoryRecord {
    /// The request.
    pub subject: OperationInfo,
    /// The result, unless the operation is pending.
    pub completion: Option<OperationEnd>,
}

/// Returns Pacemaker's number for the state of an operation that ended with this outcome.
pub(super) fn state(outcome: &ActionOutcome) -> u8 {
    if outcome.is_ok() { DONE } else { FAILED }
}

impl HistoryRecord {
    pub(super) fn from_xml(element: &Element) -> Result<Self, MessageError> {
        // Pacemaker before 2.1.3 sends only the state.
        let outcome = match element.required("st_state")? {
            DONE => Some(ActionOutcome::SUCCESS),
            FAILED if ActionOutcome::from_xml(element).is_ok() => {
                Some(ActionOutcome::failed(ExecutionStatus::Error, "it has failed"))
            }
            FAILED => Some(ActionOutcome::from_xml(element)),
            _ => None,
        };
        let completion = |outcome| -> Result<_, MessageError> {
            let nanoseconds = element.optional::<u32>("st_date_nsec")?.unwrap_or(0).min(999_999_999);
            let date = Duration::new(element.required("st_date")?, nanoseconds);
            Ok(OperationEnd { delegate: element.optional("st_delegate")?, outcome, date })
        };
        Ok(Self {
            subject: OperationInfo::from_xml(element)?,
            completion: outcome.map(completion).transpose()?,
        })
    }

    fn to_xml(&self) -> Element {
        let entry = self.subject.write(Element::new("st_execute"));
        let Some(OperationEnd { delegate, outcome, date }) = &self.completion else {
            return entry.with("st_state", PENDING).with("st_date", 0);
        };
        outcome
            .write(entry)
            .with_some("st_delegate", delegate.as_ref())
            .with("st_state", state(outcome))
            .with("st_date", date.as_secs())
            .with("st_date_nsec", date.subsec_nanos())
    }

    pub(super) fn write_all(records: &[Self]) -> Element {
        Element::new("st_history").with_children(records.iter().map(Self::to_xml))
    }
}
