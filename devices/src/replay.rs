//! Strict replay: a device that says what was recorded, in the recorded order, to whoever asks the same.
//!
//! The recorded login is redacted and cannot be said again anyway: who asks logs in with the lab's credentials. What is
//! asked is compared with the record, request by request; a request that deviates is reported as a [`Divergence`] and
//! answered with an error.

pub mod marks;

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_transcript::{Body, Kind, LinkInfo, Side, Transcript};
use serde_json::Value;

use crate::credentials::Credentials;
use crate::face::{DynFace, Random};
use crate::plant::Power;
use crate::spec::Transport;

pub use crate::face::divergence::Divergence;

/// Divergences that are kept; what comes after the first few explains nothing.
const DIVERGENCE_LIMIT: usize = 256;

/// The divergences of a player.
#[derive(Debug, Default)]
pub(crate) struct Divergences(pub(crate) Vec<Divergence>);

impl Divergences {
    /// Notes one: what was expected with its line, if anything was.
    pub(crate) fn note(
        &mut self,
        at: Duration,
        expected: Option<(usize, String)>,
        came: impl FnOnce() -> String,
    ) {
        if self.0.len() < DIVERGENCE_LIMIT {
            let line = expected.as_ref().map(|(line, _)| *line);
            let expected = expected.map_or_else(|| "the end of the session".to_owned(), |(_, text)| text);
            self.0.push(Divergence { at, line, expected, came: came() });
        }
    }
}

/// How the transcripts of a protocol are replayed.
pub(crate) struct Replayed {
    /// What a transcript's header calls it.
    pub(crate) names: &'static [&'static str],
    /// The usual port, by that name.
    pub(crate) port: fn(&str) -> u16,
    /// A command of a common client that reads from the device, by that name.
    pub(crate) client: fn(&str) -> &'static str,
    /// What carries it, as its header says.
    pub(crate) transport: fn(&LinkInfo) -> Transport,
    /// How many requests it holds that a replay must hear again, those that log in not counted.
    pub(crate) requests: fn(&Transcript) -> usize,
    /// The plugs with their power at the start of the record, as far as it tells.
    pub(crate) plugs_at_start: fn(&Transcript) -> Vec<(String, Power)>,
    /// A device that says what was recorded.
    pub(crate) player: fn(&Transcript, &Credentials, Random<'_>) -> Box<dyn DynFace>,
}

impl std::fmt::Debug for Replayed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Replayed").field(&self.names).finish()
    }
}

/// How many different messages the agent said in sessions of which this holds.
pub(crate) fn messages(transcript: &Transcript, is_request: impl Fn(&Value) -> bool) -> usize {
    let said = transcript.events.iter().filter_map(|event| match &event.kind {
        Kind::Say { from: Side::Agent, body: Body::Object { value, .. } } if event.session != 0 => {
            is_request(value).then(|| (event.session, value.to_string()))
        }
        _ => None,
    });
    said.collect::<BTreeSet<_>>().len()
}
