//! booth's messages: a header of twelve words, a body, and a signature if there is a key.
//!
//! Members send each other a [`Message`] by UDP. A client sends a [`Request`] by TCP, and gets one [`Reply`] or several.

mod codec;
mod codes;
mod messages;

pub use codec::{Codec, DecodeError, HEADER_SIZE, KeyError, Signed, announced_size};
pub use codes::{Command, Reason, Refusal, Status};
pub use messages::{Datagram, Message, Reply, Request, TicketRequest};
