//! Everything that the program knows about single protocols. There are three tables: [`TABLE`] for decoded
//! messages, [`links`] for what can be recorded, and [`formats`] for the files of other tools. A protocol
//! without a row in [`TABLE`] gets the defaults of [`MessageInspector`].

mod console;
mod crawl;
pub(crate) mod formats;
mod ipmi;
mod links;
mod snmp;
pub(crate) mod stand_ins;
pub(crate) mod web;

use fencelab_transcript::{EventKind, MessageBody, TranscriptEvent};
use serde_json::Value;

use crate::highlight::AnswerHighlight;
pub(crate) use crawl::CrawlArgs;
pub(crate) use links::LinkName;
pub(crate) use snmp::shared_port::{SharePort, shared_face};
pub(crate) use snmp::walk::WalkArgs;

/// The protocols, by the key that their messages have in a transcript.
const TABLE: &[(&str, &dyn MessageInspector)] = &[
    ("asf", &ipmi::SessionSetup),
    ("ipmi", &ipmi::IpmiCommands),
    ("rmcp+", &ipmi::SessionSetup),
    ("snmp", &snmp::SnmpPdus),
];

/// The knowledge that reports need about the decoded messages of one protocol.
pub(crate) trait MessageInspector {
    /// Returns the power that an answer claims, if that is clear without a description of the device.
    fn claim(&self, _: &Value) -> Option<bool> {
        None
    }

    /// Returns whether an answer may report the state of a plug.
    fn may_report_state(&self, _: &Value) -> bool {
        true
    }

    /// Returns whether an answer may have to do with power at all.
    fn is_about_power(&self, _: &Value) -> bool {
        true
    }

    /// Returns the part of an answer that is about a plug. `words` is the description of the answer.
    fn highlight(&self, _: &Value, _words: &str, _plug: Option<&str>) -> Option<AnswerHighlight> {
        None
    }

    /// Returns the user for whom a request opens a session.
    fn user(&self, _: &Value) -> Option<String> {
        None
    }

    /// Returns how far a login has come at least, if this message was sent.
    fn login_stage(&self, _: &Value) -> Option<LoginStage> {
        None
    }
}

/// The progress of a login that takes several messages.
#[derive(Clone, Copy, Eq, Ord, PartialEq, PartialOrd)]
pub(crate) enum LoginStage {
    /// The password has played no part yet.
    Begun,
    /// One side can tell whether the other has the same password.
    Challenged,
    Accepted,
}

/// Returns the decoded message of an event and its protocol, if the table has that protocol.
pub(crate) fn message(event: &TranscriptEvent) -> Option<(&'static dyn MessageInspector, &Value)> {
    let EventKind::Say { body: MessageBody::Object { protocol, value }, .. } = &event.kind else {
        return None;
    };
    TABLE.iter().find(|(name, _)| name == protocol).map(|(_, messages)| (*messages, value))
}
