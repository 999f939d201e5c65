//! Replay: a device that answers a client from one recording.
//!
//! Each protocol lists its recorded requests, and says which of them equal a new one. The rest is shared: a
//! [`Timeline`] holds their times, `table` compares them with the other recordings of the plug, and `playback`
//! chooses the answer and judges the differences.
//!
//! The same player is the device of a draft that no template fits. `by_power` then sorts the exchanges of all its
//! recordings by power, and the true state of the plug chooses the answer.
//!
//! The recorded login is redacted and could not be repeated anyway, so the client logs in with the lab's
//! credentials. A request that the recording cannot answer is a [`ReplayDivergence`], and gets an error.

mod by_power;
pub mod effects;
pub(crate) mod handshake;
pub(crate) mod job;
pub(crate) mod likeness;
pub mod marks;
pub(crate) mod playback;
mod purposes;
pub(crate) mod request;
pub(crate) mod table;
pub(crate) mod third_state;
mod timeline;
pub mod volatile;

use fencelab_secrets::SecretMasker;
use fencelab_transcript::{LinkInfo, Transcript};
use fencelab_wire::Secret;

use self::table::ReplaySource;
use crate::credentials::Credentials;
use crate::face::{DynFace, RandomSource};
use crate::plant::Power;
use crate::spec::FaceTransport;

pub use crate::face::divergence::{
    Counterpart, DivergenceKind, ReplayDivergence, ReplayOutcome, ReplayVerdict, SentRequest,
};
pub use by_power::{PowerFacts, PowerReading};
pub use job::{JobOptions, UNRECORDED_WRITES_MAX};
pub use timeline::Timeline;

/// The logins that a replay accepts besides its credentials, for a client that keeps those of the real device.
#[derive(Clone, Debug, Default)]
pub struct ReplayLogin {
    /// Whether any password or community will do. IPMI and SNMPv3 derive their keys from the password, and still need it.
    pub takes_any_password: bool,
    /// The passphrase with which SNMPv3 encrypts, if that is not the password.
    pub privacy_password: Option<Secret>,
    /// The other secrets of the client, such as a token in its environment.
    pub secrets: Vec<Secret>,
}

impl ReplayLogin {
    /// Returns a masker that hides the secrets of this client, as the recorder has hidden those of the recorded one.
    pub(crate) fn masker(&self, credentials: &Credentials) -> SecretMasker {
        let mut masker = SecretMasker::default();
        masker.known.add_login(&credentials.user, credentials.password.as_bytes());
        for secret in &self.secrets {
            masker.known.add("password", secret.expose());
        }
        masker
    }
}

/// The functions with which the transcripts of one protocol are replayed.
pub(crate) struct ReplaySupport {
    /// The names of the protocol in the headers of transcripts.
    pub(crate) names: &'static [&'static str],
    /// Returns the usual port for one of these names.
    pub(crate) port: fn(&str) -> u16,
    /// Returns a command of a common client that reads from the device, for one of these names.
    pub(crate) client: fn(&str) -> &'static str,
    /// Returns the transport that a header names.
    pub(crate) transport: fn(&LinkInfo) -> FaceTransport,
    /// Whether other recordings of the plug help. IPMI and SNMP define their commands, and need none.
    pub(crate) has_table: bool,
    /// Whether the protocol itself defines the errors with which a device refuses a request.
    pub(crate) has_errors: bool,
    /// Returns the requests of a transcript with their times.
    pub(crate) timeline: fn(ReplaySource<'_>) -> Timeline,
    /// Returns the plugs and their initial power, as far as the recording shows them.
    pub(crate) plugs_at_start: fn(&Transcript) -> Vec<(String, Power)>,
    /// Creates the endpoint that replays a transcript.
    pub(crate) player: fn(ReplaySource<'_>, &Credentials, RandomSource<'_>) -> Box<dyn DynFace>,
}

impl std::fmt::Debug for ReplaySupport {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("ReplaySupport").field(&self.names).finish()
    }
}
