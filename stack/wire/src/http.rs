//! HTTP/1.1 without I/O (RFC 9110, RFC 9112). For a server, [`Requests`] takes bytes and gives requests, and a [`Response`] gives
//! bytes; for a client, a [`Request`] gives bytes, and [`Responses`] takes them and gives answers.
//!
//! Nobody can make it keep more than [`HEAD_LIMIT`] and [`BODY_LIMIT`] bytes; how long the other side may take is the caller's
//! business.

mod body;
pub mod coding;
mod message;
pub mod relay;
mod requests;
mod responses;
mod secrets;

pub use body::{BODY_LIMIT, HEAD_LIMIT, HEADER_LIMIT, Refused};
pub use message::{Headers, Request, Response};
pub use requests::Requests;
pub use responses::Responses;
pub use secrets::{Named, essence, unpacked, values, without_secrets};
