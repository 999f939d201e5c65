//! `[face.http]`, checked.

use std::sync::Arc;
use std::time::Duration;

use regex::Regex;

use crate::interpreter::described::Console;
use crate::spec::Carrier;

/// A device that is spoken to like a web server. Each of its requests is a command of a console with a single mode.
#[derive(Clone, Debug)]
pub struct HttpFace {
    /// What it understands and says. Texts begin with what stands before the content of an answer.
    pub console: Arc<Console>,
    /// Plain, or inside TLS.
    pub carrier: Carrier,
    /// The port that agents use when told nothing.
    pub port: u16,
    /// How it is known who asks; `None`: anybody may.
    pub(crate) login: Option<Login>,
    /// What is special about each request, in their order.
    pub(crate) kinds: Vec<Kind>,
}

impl HttpFace {
    /// Whether it wants to know who asks.
    #[must_use]
    pub fn asks_who(&self) -> bool {
        self.login.is_some()
    }
}

/// How it is known who asks.
#[derive(Clone, Debug)]
pub(crate) struct Login {
    /// Each request may show user and password (RFC 7617).
    pub(crate) basic: bool,
    /// Where in a request the token of a login stands: the group `token`.
    pub(crate) token: Option<Regex>,
    /// After how much silence a token means nothing.
    pub(crate) idle: Duration,
}

/// What is special about a request.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(crate) enum Kind {
    /// It needs a login.
    Usual,
    /// Anybody may make it.
    Open,
    /// It is a login, with the groups `user` and `password`.
    LogsIn,
    /// It ends one.
    LogsOut,
}
