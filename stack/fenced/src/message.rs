//! The messages of clients and peers. Only this module and [`Outcome`](crate::Outcome) know their XML.

mod client;
mod header;
mod job;
mod peer;
mod record;
mod reply;
#[cfg(test)]
mod tests;
mod xml;

pub use client::{Change, ClientEvent, ClientMessage, ClientRequest, Notice, Topic};
pub use header::{CallOptions, Header, Verb};
pub use job::{Delay, Job};
pub use peer::{Announcement, PeerMessage};
pub use record::{Completion, Record, Subject};
pub use reply::{DeviceOffer, Reply, ReplyBody, Terms};
pub use xml::MessageError;
