//! A recorded request and its answer, in the form that all protocols share.

use std::time::Duration;

use crate::fault::RequestKind;
use crate::plant::{Power, PowerCommand};

/// What a request is for, which decides whether a client may repeat it or leave it out.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) enum Purpose {
    /// It opens or closes a session.
    Login,
    /// It neither changes nor shows the power.
    Unrelated,
    /// It changes nothing, and may show the power.
    Read,
    /// It switches a plug.
    Command,
    /// It may do anything.
    #[default]
    Unknown,
}

impl Purpose {
    /// Returns whether such a request must come exactly once, and in its place.
    pub(crate) fn is_fixed(self) -> bool {
        matches!(self, Self::Command | Self::Unknown)
    }

    pub(crate) fn kind(self) -> RequestKind {
        match self {
            Self::Login => RequestKind::Session,
            Self::Read => RequestKind::Status,
            Self::Command => RequestKind::Control,
            Self::Unrelated | Self::Unknown => RequestKind::Other,
        }
    }
}

/// What a protocol knows about a recorded request.
#[derive(Clone, Debug, Default)]
pub(crate) struct RecordedRequest {
    /// Its line in the transcript.
    pub(crate) line: usize,
    pub(crate) at: Duration,
    /// How long its answer took, if it had one.
    pub(crate) took: Option<Duration>,
    pub(crate) purpose: Purpose,
    /// Its name in messages.
    pub(crate) name: String,
    /// What the client has sent.
    pub(crate) content: String,
    /// What else tells it from requests with the same content, such as the menu in which it was typed.
    pub(crate) place: String,
    /// The content of the answer, unless that was an error.
    pub(crate) answer: Option<String>,
    /// The power that the answer shows, if a standard says so.
    pub(crate) shows: Option<Power>,
    /// Whether it has the form of a change, as a `POST` has.
    pub(crate) writes: bool,
    /// The power command that it is, if a standard says so.
    pub(crate) command: Option<PowerCommand>,
    /// The outlet or the machine that it addresses, if its protocol has a place for that.
    pub(crate) target: Option<String>,
    /// The connection that carried it, if the requests of one connection keep their order.
    pub(crate) connection: Option<usize>,
}

/// What is the same each time that a request is sent.
pub(super) type RequestKey<'a> = (&'a str, &'a str);

impl RecordedRequest {
    pub(super) fn key(&self) -> RequestKey<'_> {
        (&self.place, &self.content)
    }

    /// Returns whether the recorded client has sent two requests without waiting for either answer.
    pub(super) fn runs_beside(&self, other: &Self) -> bool {
        let is_same_connection = self.connection.is_some() && self.connection == other.connection;
        !is_same_connection && self.at < other.end() && other.at < self.end()
    }

    pub(super) fn end(&self) -> Duration {
        self.at.saturating_add(self.took.unwrap_or_default())
    }
}
