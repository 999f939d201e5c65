//! Detects the format of a file from its contents.

use fencelab_base::encoding::to_utf8;
use fencelab_base::text::{JsonLines, TextNotes};
use fencelab_wire::snmp::walk;

use super::console::{self, ConsoleFormat};
use super::{frames, har, ipmi_sim, ribcl_answers};

/// The fewest objects for which the recording of a terminal is taken for a walk.
const OBJECTS_MIN: usize = 3;
/// The bytes at the start of a file that are searched for damage.
const START_BYTES: usize = 64 << 10;

/// A kind of file that can be imported.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ImportKind {
    /// A packet capture: pcap or pcapng.
    Capture,
    /// A walk of SNMP as text: snmprec or the output of snmpwalk.
    Walk,
    /// A session at a console.
    Console(ConsoleFormat),
    /// An HTTP archive (HAR), as browsers save it, or a cassette of VCR.
    Archive,
    /// A command file of the simulator ipmi_sim.
    SimulatedBoard,
    /// A saved answer of an iLO.
    IloAnswer,
}

/// The first bytes of captures: pcapng, and pcap with micro- or nanoseconds in either byte order.
const MAGIC: [[u8; 4]; 5] = [
    [0x0a, 0x0d, 0x0d, 0x0a],
    [0xa1, 0xb2, 0xc3, 0xd4],
    [0xd4, 0xc3, 0xb2, 0xa1],
    [0xa1, 0xb2, 0x3c, 0x4d],
    [0x4d, 0x3c, 0xb2, 0xa1],
];

/// Detects the kind of a file.
///
/// # Errors
/// The kind is unknown. The text says what the file seems to be, with a hint.
pub fn recognise(bytes: &[u8]) -> Result<ImportKind, &'static str> {
    if MAGIC.iter().any(|magic| bytes.starts_with(magic)) {
        return Ok(ImportKind::Capture);
    }
    if har::is_archive(bytes) {
        return Ok(ImportKind::Archive);
    }
    if console::is_tool_log(bytes) {
        return Ok(ImportKind::Console(ConsoleFormat::AgentLog));
    }
    match ConsoleFormat::detect(bytes) {
        // People also save a walk by recording their terminal.
        Some(ConsoleFormat::Script | ConsoleFormat::Putty) if is_whole_walk(bytes) => Ok(ImportKind::Walk),
        Some(format) => Ok(ImportKind::Console(format)),
        None if ribcl_answers::find(bytes).is_some() => Ok(ImportKind::IloAnswer),
        None if ipmi_sim::is_command_file(bytes) => Ok(ImportKind::SimulatedBoard),
        None if walk::read(bytes).is_likely() => Ok(ImportKind::Walk),
        None => Err(describe_unknown(&to_utf8(bytes))),
    }
}

fn is_whole_walk(bytes: &[u8]) -> bool {
    let walk = walk::read(bytes);
    walk.is_likely() && walk.entries.len() + walk.unknown.len() >= OBJECTS_MIN
}

/// Returns the signs of damage at the start of a file that was not recognised.
#[must_use]
pub fn damage(bytes: &[u8]) -> TextNotes {
    let start = bytes.get(..START_BYTES).unwrap_or(bytes);
    let (text, notes) = JsonLines::read(start);
    if text.trim_ascii_start().starts_with(b"{") { notes } else { walk::read(start).notes }
}

/// Describes why a file was not recognised.
pub(super) fn describe_unknown(bytes: &[u8]) -> &'static str {
    if bytes.is_empty() {
        return "the file is empty";
    }
    if console::is_timing(bytes) {
        return "this is the timing file of a typescript; import the typescript itself, and give this file \
             with --timing";
    }
    if console::is_log_without_dialogue(bytes) {
        return "this looks like the log of a fence agent, but it has no dialogue: only agents that use a console, ipmitool \
                or SNMP log what they send and receive; record the others with `fencelab record`";
    }
    if bytes.starts_with(b"{\\rtf") {
        return "a word processor has saved this as RTF; save it as plain text";
    }
    frames::describe_other_format(bytes).unwrap_or(
        "the file's format is not recognised: it is not a packet capture, SNMP walk, HAR file, VCR \
         cassette, typescript, asciinema recording, PuTTY log or fence agent log; if you know the format, \
         give it with --from (a pexpect log always needs --from)",
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_is_distinguished_from_the_others() {
        for (bytes, kind) in [
            (&b"\xd4\xc3\xb2\xa1\x02\0"[..], Ok(ImportKind::Capture)),
            (b"\x0a\x0d\x0d\x0a", Ok(ImportKind::Capture)),
            (b"1.3.6.1.2.1.1.1.0|4|PDU\n", Ok(ImportKind::Walk)),
            (b".1.3.6.1.2.1.1.1.0 = STRING: \"PDU\"\n", Ok(ImportKind::Walk)),
            (b"{\n  \"log\": {\n", Ok(ImportKind::Archive)),
            (b"Script started on x\n", Ok(ImportKind::Console(ConsoleFormat::Script))),
            (b"{\"version\": 2, \"width\": 80}\n", Ok(ImportKind::Console(ConsoleFormat::Asciicast))),
            (
                b"2026-11-27 18:55:28,798 INFO: Running command: x\n",
                Ok(ImportKind::Console(ConsoleFormat::AgentLog)),
            ),
            (
                b"Script started on x\n1.3.1|2|1\n1.3.2|2|1\n1.3.3|2|1\nScript done on x\n",
                Ok(ImportKind::Walk),
            ),
            (b"---\nhttp_interactions:\n- request:\n", Ok(ImportKind::Archive)),
            (b"2026-11-27 18:55:28,798 INFO: Executing: ipmitool\n", Err("no dialogue")),
            (b"{\\rtf1", Err("RTF")),
            (b"", Err("empty")),
            (b"PK\x03\x04", Err("a ZIP archive")),
            (b"login: lab\r\n", Err("format is not recognised")),
            (b"{\"transcript\":\"1.0\"}\n", Err("a transcript already")),
            (b"\x1f\x8b\x08", Err("packed by gzip")),
            (b"H 0.000000 SHELL /bin/sh\n", Err("the timing file")),
        ] {
            match (recognise(bytes), kind) {
                (Err(reason), Err(words)) => assert!(reason.contains(words), "{reason}"),
                (seen, kind) => assert_eq!(seen, kind, "{}", bytes.escape_ascii()),
            }
        }
    }
}
