//! Reads logs of PuTTY: the terminal's output, with a dated header line before each appended session. Input
//! appears only where it was echoed.

use std::time::Duration;

use fencelab_transcript::Side;

use super::session::ImportedSession;
use super::source::{SourceFile, lines};

/// The start of a header line.
const RULE: &[u8] = b"=~=~=~=~=~=~=~=~=~=~=~= PuTTY log ";

/// Returns whether this is a log of PuTTY.
pub(super) fn is_log(bytes: &[u8]) -> bool {
    bytes.trim_ascii_start().starts_with(RULE)
}

/// Parses a log into its sessions.
pub(super) fn read(source: SourceFile<'_>) -> Vec<ImportedSession> {
    let mut sessions: Vec<(ImportedSession, Vec<u8>)> = Vec::new();
    for (at, line) in lines(source.bytes) {
        if line.starts_with(RULE) {
            let words =
                "a log of PuTTY: what was typed shows only where it was echoed, and there are no times";
            sessions.push((
                ImportedSession { omissions: Some(words.into()), ..ImportedSession::default() },
                Vec::new(),
            ));
        } else if let Some((_, output)) = sessions.last_mut() {
            output.extend_from_slice(source.bytes.get(at..at + line.len() + 1).unwrap_or(line));
        }
    }
    let session = |(mut session, output): (ImportedSession, Vec<u8>)| {
        // With SSH, PuTTY itself asks for the user name. Otherwise nothing reveals the protocol.
        let is_ssh = [&b"login as: "[..], b"Using username "].iter().any(|words| output.starts_with(words));
        session.command = Some(if is_ssh { "plink" } else { "telnet" }.into());
        session.push_bytes(Duration::ZERO, Side::Device, &output);
        session
    };
    sessions.into_iter().map(session).collect()
}

#[cfg(test)]
mod tests {
    use super::super::session::tests::text_sent_by;
    use super::*;

    #[test]
    fn each_session_that_was_appended_is_one() {
        let rule = "=~=~=~=~=~=~=~=~=~=~=~= PuTTY log 2024.03.02 10:11:12 =~=~=~=~=~=~=~=~=~=~=~=\r\n";
        let log = format!("{rule}User Name : ops\r\n{rule}login as: lab\r\n> ");
        assert!(is_log(log.as_bytes()) && !is_log(b"User Name : "));
        let sessions = read(SourceFile { name: "log", bytes: log.as_bytes() });
        let summaries: Vec<_> = sessions
            .iter()
            .map(|it| (it.command.as_deref().unwrap(), text_sent_by(it, Side::Device)))
            .collect();
        assert_eq!(
            summaries,
            [("telnet", "User Name : ops\r\n".into()), ("plink", "login as: lab\r\n> ".into())]
        );
    }
}
