//! Transcripts: recorded dialogues between an agent and a fencing device, stored as JSON Lines.
//!
//! The first line of a file is the [`TranscriptHeader`], and each other line is one [`TranscriptEvent`]. `FORMAT.md` beside this
//! crate specifies the format.
//!
//! * [`Transcript`] holds a whole file, [`TranscriptReader`] and [`Writer`] stream one, and a [`TranscriptFile`] writes one
//!   atomically.
//! * [`actions`] reads the marks: what the agent was asked to do, and how that ended.
//! * [`fmt`] produces the canonical form, which keeps diffs small.
//! * [`lint`] reports what is wrong with a file, where, and how to fix it.
//! * [`redact`] replaces secrets with placeholders, [`scan`] finds those that remain, and [`review`]
//!   summarizes both.
//! * [`joined`] finds the secrets that are spread over several events.
//! * [`turns`] groups the chunks of a stream into turns, and masks the passwords that are typed in it.
//!
//! ```
//! use fencelab_transcript::{EventKind, Transcript};
//! let text = concat!(
//!     r#"{"transcript":"1.0","device":{"vendor":"ACME","model":"PDU 8"},"link":{"protocol":"telnet","transport":"tcp","port":23}}"#, "\n",
//!     r#"{"t":0.0,"s":1,"open":{}}"#, "\n",
//!     r#"{"t":0.25,"s":1,"from":"device","text":"login: "}"#, "\n",
//! );
//! let transcript = Transcript::parse("pdu.jsonl", text)?;
//! assert!(matches!(transcript.events[1].kind, EventKind::Say { .. }));
//! assert_eq!(transcript.canonical(), text);
//! # Ok::<(), fencelab_transcript::Error>(())
//! ```

pub mod actions;
mod bytes;
pub mod call;
mod decode;
mod encode;
mod error;
pub mod fmt;
mod header;
pub mod joined;
mod json;
pub mod lint;
mod model;
mod reader;
pub mod redact;
pub mod review;
mod saver;
pub mod scan;
pub mod setup;
mod text;
mod transcript;
pub mod turns;
pub mod uploads;
pub mod values;
mod version;
mod writer;

pub use bytes::{HexError, RecordedBytes};
pub use error::{Error, FilePosition};
pub use header::{ClientIdentity, DeviceIdentity, LinkInfo, TranscriptHeader};
pub use model::{ActionMark, EventKind, MessageBody, Side, TranscriptEvent};
pub use reader::TranscriptReader;
pub use saver::TranscriptFile;
pub use transcript::Transcript;
pub use version::FormatVersion;
pub use writer::Writer;

/// A JSON object that keeps the order of its fields.
pub type Map = serde_json::Map<String, serde_json::Value>;
