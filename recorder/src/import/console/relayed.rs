//! Reads the relay recordings that the tests of ClusterLabs' fence agents use. Each line is `TIME
//! client|server 0xHEX`, optionally followed by `#` and the same bytes as text.

use std::time::Duration;

use fencelab_transcript::Side;
use fencelab_wire::telnet::TelnetObserver;
use fencelab_wire::telnet::command::{IAC, SB};

use super::session::ImportedSession;
use super::source::{SourceFile, lines, seconds};

/// Returns whether this is a relay recording.
pub(super) fn is_recording(bytes: &[u8]) -> bool {
    lines(bytes)
        .map(|(_, line)| line)
        .find(|line| !line.trim_ascii().is_empty())
        .is_some_and(|line| parse_line(line).is_some())
}

/// Parses a recording. Problems are added to `warnings` with their position.
pub(super) fn read(source: SourceFile<'_>, warnings: &mut Vec<String>) -> ImportedSession {
    let mut session = ImportedSession { has_agent_input: true, ..ImportedSession::default() };
    let mut now = Duration::ZERO;
    let mut telnet = TelnetObserver::default();
    let mut is_telnet = false;
    for (at, line) in lines(source.bytes).filter(|(_, line)| !line.trim_ascii().is_empty()) {
        let Some((time, side, bytes)) = parse_line(line) else {
            warnings.push(format!(
                "{}: this line is left out, because it is neither of the form `TIME client|server 0xHEX` \
                 nor a part of a wrapped line",
                source.position(at)
            ));
            continue;
        };
        now = now.max(time);
        // A subnegotiation, or any of WILL, WONT, DO and DONT, shows that this is telnet.
        is_telnet |= bytes.windows(2).any(|pair| matches!(pair, [IAC, SB..=254]));
        let text = if is_telnet { telnet.observe(side == Side::Device, &bytes) } else { bytes };
        session.push_bytes(now, side, &text);
    }
    // The command `nc` stands for a console over raw TCP.
    session.command = Some(if is_telnet { "telnet" } else { "nc" }.into());
    session
}

/// Parses a line into its time, side and bytes.
fn parse_line(line: &[u8]) -> Option<(Duration, Side, Vec<u8>)> {
    let line = std::str::from_utf8(line).ok()?;
    let mut words = line.split_whitespace();
    let time = seconds(words.next()?.parse().ok()?)?;
    let side = match words.next()? {
        "client" => Side::Agent,
        "server" => Side::Device,
        _ => return None,
    };
    let digits = words.next()?.strip_prefix("0x")?.as_bytes();
    Some((time, side, fencelab_base::hex::decode(digits)?))
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::describe_events;
    use super::*;

    #[test]
    fn both_sides_with_their_times() {
        let text = "0.0000019000\tserver\t0x3e20\t#> \n0.0558\tclient\t0x310d0a\n0.1 client 0x3\n";
        assert!(is_recording(text.as_bytes()) && !is_recording(b"0.1 nobody 0x31\n"));
        let mut warnings = Vec::new();
        let session = read(SourceFile { name: "log", bytes: text.as_bytes() }, &mut warnings);
        assert_eq!(describe_events(&session), [(0, "d:> ".into()), (55, "a:1\\r\\n".into())]);
        assert_eq!((session.command.as_deref(), warnings.len()), (Some("nc"), 1));
        let telnet = read(SourceFile { name: "log", bytes: b"0 server 0xfffb013e\n" }, &mut warnings);
        assert_eq!(
            (describe_events(&telnet), telnet.command.as_deref()),
            (vec![(0, "d:>".into())], Some("telnet"))
        );
    }
}
