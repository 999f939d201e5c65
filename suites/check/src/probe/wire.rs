//! Reads from the HTTP traffic of an agent how far it has come, and which status the device has given.

use super::outcome::cause_of_status;
use super::{DeviceCode, DeviceFailure, FailedStage, HttpExchange, WatchedAnswer};

const UNAUTHORIZED: u16 = 401;

/// What the traffic of one call shows about its login.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum SeenLogin {
    Accepted,
    /// The device has refused it this many times.
    Refused(usize),
    /// The login is in the content of a request, so the status does not show the result. It was sent this many times at most.
    Unclear(usize),
}

pub(super) fn login(exchanges: &[HttpExchange]) -> SeenLogin {
    let refusals = lasting_errors(exchanges).filter(|(_, status)| *status == UNAUTHORIZED).count();
    if refusals > 0 {
        return SeenLogin::Refused(refusals);
    }
    if exchanges.iter().any(|exchange| exchange.has_credentials && has_succeeded(exchange)) {
        return SeenLogin::Accepted;
    }

    let copies = |one: &HttpExchange| {
        exchanges.iter().filter(|other| is_same_resource(one, other) && one.body == other.body).count()
    };
    SeenLogin::Unclear(exchanges.iter().map(copies).max().unwrap_or(1))
}

/// Returns the response that has most likely made the agent fail.
pub(super) fn failure(watched: &WatchedAnswer) -> Option<DeviceFailure> {
    // After the first real error, an agent may still fail to log out. Before it, the agent may try paths that need not exist.
    let errors = || lasting_errors(&watched.exchanges);
    let decisive = errors().find(|(_, status)| cause_of_status(*status).is_some());
    if let Some((exchange, status)) = decisive.or_else(|| errors().last()) {
        let stage = if status == UNAUTHORIZED { FailedStage::Login } else { FailedStage::Command };
        return Some(describe(exchange, stage, DeviceCode::HttpStatus(status)));
    }

    let was_killed = watched.answer.code.is_none();
    let unanswered = watched.exchanges.last().filter(|exchange| was_killed && exchange.status.is_none())?;
    Some(describe(unanswered, FailedStage::Command, DeviceCode::Silence))
}

fn describe(exchange: &HttpExchange, stage: FailedStage, code: DeviceCode) -> DeviceFailure {
    // A query may hold a password.
    let path = exchange.target.split(['?', ';']).next().unwrap_or_default();
    DeviceFailure { stage, code: Some(code), words: format!("the request was {} {path}", exchange.method) }
}

/// Returns the errors after which the same request has not succeeded. A client may wait for a 401 before it logs in.
fn lasting_errors(exchanges: &[HttpExchange]) -> impl Iterator<Item = (&HttpExchange, u16)> {
    exchanges.iter().enumerate().filter_map(|(position, exchange)| {
        let status = exchange.status.filter(|status| *status >= 400)?;
        let mut later = exchanges[position + 1..].iter();
        let has_recovered = later.any(|other| is_same_resource(exchange, other) && has_succeeded(other));
        (!has_recovered).then_some((exchange, status))
    })
}

fn is_same_resource(one: &HttpExchange, other: &HttpExchange) -> bool {
    one.method == other.method && one.target == other.target
}

fn has_succeeded(exchange: &HttpExchange) -> bool {
    matches!(exchange.status, Some(200..300))
}
