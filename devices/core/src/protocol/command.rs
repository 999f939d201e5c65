//! Programs as a protocol: an agent runs a stand-in for its tool, which passes the call to the device and prints the answer.
//!
//! `endpoint` has the connections, and passes each call to a `CallHandler`. A handler is the interpreter of `[face.command]`
//! (`written`, `read`, `described`), the player of a transcript (`recorded`, `replay`), or a tool that is written in Rust (`turn`).

mod described;
mod endpoint;
mod line;
mod read;
pub mod recorded;
mod replay;
mod turn;
mod written;

pub use described::CommandFace;
pub(crate) use endpoint::{CallHandler, CallReply, CommandEndpoint};
pub(crate) use fencelab_wire::command::NAME;
pub(crate) use turn::{CallTurn, NOT_EMULATED, answer_call_with, usual_error};

use crate::fault::FaultSupport;
use crate::protocol::ProtocolEntry;
use crate::spec::reader;

/// The entry of programs in the table of protocols.
pub(crate) const PROTOCOL: ProtocolEntry = ProtocolEntry {
    name: NAME,
    endpoints: &[NAME],
    faults: &FAULTS,
    read: |value| Ok(Box::new(reader::read::<written::RawCommandFace>(value)?)),
    replayed: Some(replay::REPLAYED),
};

/// The faults of all programs.
pub(crate) const FAULTS: FaultSupport = FaultSupport {
    datagram_order: false,
    split_word: false,
    one_session: false,
    other_object: false,
    other_type: false,
    other_id: false,
    malformed: false,
    restructure: true,
    errors: &turn::ERROR_NAMES,
    errors_with_body: &turn::ERROR_NAMES,
    denial: Some("denied"),
    outages: &[],
};
