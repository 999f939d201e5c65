//! Tells the sessions of a recorded command from those of others. Only the end of its own session is no write.

use serde_json::Value;

use crate::protocol::http::replay::script::HttpExchange;
use crate::protocol::redfish::address;

/// The sessions that a recording names.
#[derive(Debug)]
pub(crate) struct RecordedSessions {
    /// The ids of those that the command has opened.
    own: Vec<String>,
    /// The highest number among the ids of the others. The emulator counts on from there, so that no id has two meanings.
    pub(crate) last_foreign_number: u32,
}

impl RecordedSessions {
    pub(super) fn new(exchanges: &[HttpExchange]) -> Self {
        let own = Vec::from_iter(exchanges.iter().flat_map(opened_ids));
        let paths = Vec::from_iter(exchanges.iter().map(|it| address::from_target(it.method_and_target().1)));
        let foreign = paths.iter().filter_map(|path| id_in(path)).filter(|id| !own.iter().any(|it| it == id));
        // Larger numbers are out of the emulator's reach.
        let numbers = foreign.filter_map(|id| id.parse::<u16>().ok());
        Self { last_foreign_number: numbers.max().map_or(0, u32::from), own }
    }

    /// Returns whether an address is that of a session which the recorded command has opened.
    pub(crate) fn is_own(&self, path: &str) -> bool {
        id_in(path).is_some_and(|id| self.own.iter().any(|own| own == id))
    }

    /// Returns whether an address is that of a session which the emulator has opened. `last` is the id of its latest one.
    pub(crate) fn is_emulated(&self, path: &str, last: u32) -> bool {
        id_in(path)
            .and_then(|id| id.parse().ok())
            .is_some_and(|id: u32| self.last_foreign_number < id && id <= last)
    }
}

/// Returns the id of the session at an address.
fn id_in(path: &str) -> Option<&str> {
    is_collection(address::parent(path)).then(|| address::last_segment(path))
}

fn is_collection(path: &str) -> bool {
    address::last_segment(path).eq_ignore_ascii_case("sessions")
}

/// Returns each id by which the answer to a login names the new session.
fn opened_ids(exchange: &HttpExchange) -> Vec<String> {
    let (method, target) = exchange.method_and_target();
    let is_login =
        method == "POST" && is_collection(address::from_target(target).trim_end_matches("/Members"));
    let Some(response) = is_login.then(|| exchange.response(None)).flatten() else { return Vec::new() };

    let content: Value = serde_json::from_slice(&response.body).unwrap_or_default();
    let names = [response.headers.get("location"), content["@odata.id"].as_str(), content["Id"].as_str()];
    names
        .into_iter()
        .flatten()
        .map(|name| address::last_segment(name.trim_end_matches('/')).to_owned())
        .collect()
}
