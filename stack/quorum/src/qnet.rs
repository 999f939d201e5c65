//! The protocol between a quorum device and its arbiter, as corosync-qnetd defines it.

mod channel;
mod codec;
mod message;
mod server_name;
mod tls;

pub use channel::{Channel, ChannelError};
pub use codec::DecodeError;
pub use message::{
    Algorithm, Body, HeuristicsResult, Init, ListKind, Message, NodeList, Options, Refusal, Ring, RingId,
    TieBreaker, TlsMode, Verdict, Vote,
};
pub use tls::{Credentials, CredentialsError};

/// The TCP port of an arbiter.
pub const PORT: u16 = 5403;
