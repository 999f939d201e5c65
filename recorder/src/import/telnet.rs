//! Imports console sessions from packet captures: telnet and raw TCP.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use fencelab_transcript::Side;
use fencelab_wire::telnet::command::{IAC, SB};

use super::console::ConsoleOptions;
use super::console::session::{ImportedSession, SessionEventKind};
use super::console::transcript::transcript;
use super::frames;
use super::pcap::{CaptureImport, DeviceDialogue, ImportError};
use super::tally::PacketTally;
use super::tcp::{self, ConnectionTable, HalfConnection, StreamPiece, TcpConnection};
use crate::link::ClientTrust;
use crate::link::console::{RawConsole, StreamCarrier, TelnetConsole};
use crate::link::{RecordedProtocol, StreamSettings};
use crate::memory::MemoryBudget;

/// The usual port.
const PORT: u16 = 23;

/// Imports a file.
///
/// # Errors
/// The file cannot be read, is not a capture, or holds no telnet.
pub fn import_file(path: &Path, options: &ConsoleOptions) -> Result<CaptureImport, ImportError> {
    let name = path.display().to_string();
    let file = File::open(path).map_err(|source| ImportError::Read { file: name.clone(), source })?;
    import(&name, file, options)
}

/// Imports any source. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// As [`import_file`].
pub fn import(name: &str, source: impl Read, options: &ConsoleOptions) -> Result<CaptureImport, ImportError> {
    let mut warnings = Vec::new();
    let mut connections = ConnectionTable::default();
    let mut counts = PacketTally::default();
    // The bytes of a connection are copied into sessions, turns and events.
    let mut budget = MemoryBudget::with_share(6);
    let read = frames::read(source, &mut warnings, |packet| {
        match tcp::segment(packet.link, packet.data) {
            Ok((from, to, segment)) => {
                counts.count();
                let connection = connections.add_segment((packet.time, packet.number), (from, to), &segment);
                // The other traffic of a network may be much larger than the telnet in it.
                if let Some(connection) = connection
                    && connection.is_settled()
                    && !is_wanted(connection, options.port, &mut Vec::new())
                {
                    connection.forget();
                }
            }
            Err(unusable) => counts.count_skipped(&packet, unusable),
        }
        if budget.admit_item() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(|reason| ImportError::NoCapture { file: name.into(), reason })?;
    let packets = counts.packets();
    if budget.is_full() {
        return Err(ImportError::TooLarge { file: name.into(), packets: packets / 2 });
    }
    warnings.extend(counts.warnings());
    let mut devices: BTreeMap<SocketAddr, Vec<TcpConnection>> = BTreeMap::new();
    for connection in connections.all() {
        if is_wanted(&connection, options.port, &mut warnings) {
            let device = connection.ends(options.port.unwrap_or(PORT)).device;
            devices.entry(device).or_default().push(connection);
        }
    }
    if devices.is_empty() {
        return Err(ImportError::Nothing { file: name.into(), spelling: "telnet", packets, warnings });
    }
    let base_name = name.rsplit('/').next().unwrap_or(name);
    let mut dialogues = Vec::new();
    for (device, connections) in devices {
        let start = connections.iter().map(|connection| connection.began).min().unwrap_or_default();
        let sessions: Vec<ImportedSession> = connections
            .iter()
            .map(|connection| session(connection, device, start, options, &mut warnings))
            .collect();
        // A raw console has no telnet commands, so 0xff is an ordinary byte.
        let is_telnet =
            device.port() == PORT || connections.iter().flat_map(TcpConnection::halves).any(negotiates);
        let (protocol, carrier): (&'static dyn RecordedProtocol, _) = if is_telnet {
            (&TelnetConsole, StreamCarrier::Telnet)
        } else {
            (&RawConsole, StreamCarrier::Raw)
        };
        let streams =
            StreamSettings { carrier, prompts: options.prompts.clone(), trust: ClientTrust::default() };
        dialogues.push(DeviceDialogue {
            device,
            transcript: transcript(base_name, protocol, &streams, sessions, options),
        });
    }
    Ok(CaptureImport { dialogues, warnings, needs_login: false })
}

/// Returns whether to import a connection. It must use the given port or, without one, the usual port or
/// telnet negotiation.
fn is_wanted(connection: &TcpConnection, port: Option<u16>, warnings: &mut Vec<String>) -> bool {
    let is_named = connection.has_port(port.unwrap_or(PORT));
    if is_named && connection.halves().iter().any(|half| begins_with(half, b"SSH-")) {
        warnings.push(format!(
            "the connection between {} is SSH, which is encrypted; record it with `fencelab record --link ssh`",
            connection.describe_ends()
        ));
        return false;
    }
    is_named || port.is_none() && connection.halves().iter().any(negotiates_first)
}

fn begins_with(half: &HalfConnection, words: &[u8]) -> bool {
    half.captured().next().is_some_and(|bytes| bytes.starts_with(words))
}

/// Returns whether a side begins by negotiating a telnet option.
fn negotiates_first(half: &HalfConnection) -> bool {
    half.captured().next().is_some_and(|bytes| matches!(bytes, [IAC, SB..=254, _, ..]))
}

/// Returns whether a side negotiates a telnet option anywhere.
fn negotiates(half: &HalfConnection) -> bool {
    half.captured().any(|bytes| bytes.windows(2).any(|pair| matches!(pair, [IAC, SB..=254])))
}

/// Converts a connection into a session. The bytes still include telnet's commands.
fn session(
    connection: &TcpConnection,
    device: SocketAddr,
    start: Duration,
    options: &ConsoleOptions,
    warnings: &mut Vec<String>,
) -> ImportedSession {
    let ends = connection.ends(options.port.unwrap_or(PORT));
    let names = connection.describe_ends();
    if ends.guessed {
        warnings.push(format!(
            "the capture begins in the middle of the connection between {names}; fencelab assumes that \
             {device} is the device, because it has the lower port; give the device's port with --port to \
             be sure"
        ));
    }
    for half in connection.halves() {
        if let Some(first) = half.contradictions().first() {
            let count = half.contradictions().len();
            warnings.push(format!(
                "{count} packets between {names} contradict earlier ones, the first is packet {first}; the \
                 earlier data is kept"
            ));
        }
    }
    let since = |at: Duration| at.saturating_sub(start);
    let mut session = ImportedSession {
        began: i64::try_from(start.as_micros())
            .ok()
            .and_then(|micros| jiff::Timestamp::from_microsecond(micros).ok()),
        opened: since(connection.began),
        port: Some(device.port()),
        has_agent_input: true,
        ..ImportedSession::default()
    };
    if !(ends.from_client.has_begin() || ends.from_device.has_begin()) {
        session.omissions = Some("the capture began in the middle of the connection".into());
    }
    let refused = ends.ended.is_some_and(|(_, by_device)| by_device);
    if !connection.is_answered() {
        let why = if refused { "the device refused the connection" } else { "the device did not answer" };
        session.error = Some(why.into());
        return session;
    }
    if !ends.from_device.has_begin() {
        session.push(session.opened, SessionEventKind::Lost(Side::Device, None));
    }
    let mut last = session.opened;
    for (time, side, piece) in tcp::merge_directions(&ends) {
        last = since(time);
        match piece {
            StreamPiece::Data(_, bytes) => session.push_bytes(last, side, &bytes),
            StreamPiece::Missing(_, bytes) => {
                warnings.push(format!("{bytes} bytes from the {side} between {names} were not captured"));
                let words = format!("{bytes} bytes that the {side} said here were not captured");
                session.push(last, SessionEventKind::Lost(side, Some(words)));
            }
        }
    }
    if let Some((time, by_device)) = ends.ended {
        // The other side may still send after the first one has closed.
        let by = if by_device { Side::Device } else { Side::Agent };
        session.push(since(time).max(last), SessionEventKind::Closed(by));
    }
    session
}
