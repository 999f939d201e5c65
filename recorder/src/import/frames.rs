//! Reads the packets of a pcap or pcapng file, up to the first damage.
//!
//! Only the fields that are needed to find the packets are read. Comments, names, secrets and reserved fields
//! are ignored, so they can never prevent an import.

mod bytes;
mod pcap;
mod pcapng;

use std::io::{BufReader, Cursor, Read};
use std::ops::ControlFlow;
use std::time::Duration;

use bytes::CountingReader;
use fencelab_base::input::packed_file_error;

/// One captured packet.
pub(super) struct CapturedPacket<'a> {
    /// Its number in the file, from 1, as tools show it.
    pub(super) number: u64,
    /// The capture time since 1970.
    pub(super) time: Duration,
    /// The link-layer header's type, as tcpdump.org numbers them.
    pub(super) link: u32,
    /// The captured bytes.
    pub(super) data: &'a [u8],
    /// Its length on the wire.
    pub(super) length: usize,
}

/// A packet longer than this is a sign of damage; tools write at most 256 KiB.
const PACKET_BYTES_MAX: u32 = 1 << 20;

/// Describes what a file that is not a capture seems to be.
pub(super) fn describe_other_format(bytes: &[u8]) -> Option<&'static str> {
    let is_transcript = bytes.starts_with(b"{\"");
    packed_file_error(bytes).or(is_transcript.then_some("it looks like a transcript already"))
}

/// Hands each packet to `each` in order, until it returns a break. A damaged or truncated file yields the
/// packets before the damage, and a warning with the position.
///
/// # Errors
/// The source is not a capture.
pub(super) fn read(
    mut source: impl Read,
    warnings: &mut Vec<String>,
    mut each: impl FnMut(CapturedPacket<'_>) -> ControlFlow<()>,
) -> Result<(), String> {
    let mut start = Vec::new();
    source.by_ref().take(4).read_to_end(&mut start).map_err(|error| error.to_string())?;
    if let Some(reason) = describe_other_format(&start) {
        return Err(reason.into());
    }
    let is_pcapng = start == pcapng::MAGIC;
    let whole = CountingReader::new(BufReader::new(Cursor::new(start).chain(source)));
    if is_pcapng { pcapng::read(whole, warnings, &mut each) } else { pcap::read(whole, warnings, &mut each) }
}

fn damage_warning(number: u64, offset: u64, reason: &str) -> String {
    format!(
        "the file is damaged or cut off after packet {number} (at byte {offset}): {reason}; the earlier \
         packets are kept"
    )
}
