//! Reads the sessions of a console. `ssh HOST COMMAND` counts as one in which that command was typed, and each login
//! on a serial line begins one.

use fencelab_devices::protocol::console::replay::script::{
    ConsoleRecording, ConsoleScript, RecordedKeystroke, ReplayKey,
};
use fencelab_transcript::{EventKind, Transcript};

use crate::story::FIRST_EVENT_LINE;

/// The emulated SSH server applies these itself, and gives the console the rest.
const REDIRECTIONS: [&str; 5] = [" 2>&1", " 2>/dev/null", " 2> /dev/null", " >/dev/null", " > /dev/null"];

/// Returns the sessions of a console transcript.
pub fn sessions(transcript: &Transcript) -> Vec<ConsoleRecording> {
    let mut sessions = ConsoleScript::from_transcript(transcript).sessions;
    match transcript.header.link.protocol.as_str() {
        "ssh" => {}
        "serial" => return sessions.into_iter().flat_map(ConsoleRecording::split_at_logins).collect(),
        _ => return sessions,
    }

    let opens = (FIRST_EVENT_LINE..).zip(&transcript.events).filter_map(|(line, event)| match &event.kind {
        EventKind::Open(details) => Some((line, event.at, details.get("command").and_then(|it| it.as_str()))),
        _ => None,
    });
    for (session, (line, at, command)) in sessions.iter_mut().zip(opens) {
        let Some(command) = command.filter(|_| session.strokes.is_empty()) else { continue };
        let keys = without_redirections(command).bytes().map(ReplayKey::Byte).chain([ReplayKey::Enter]);
        session.strokes = keys.map(|key| RecordedKeystroke { line, at, key }).collect();
        session.hung_up = None;
        for output in &mut session.outputs {
            output.after = session.strokes.len();
        }

        // An unfinished last line would be taken for a prompt.
        if let Some(last) = session.outputs.last_mut().filter(|last| !last.bytes.ends_with(b"\n")) {
            last.bytes.push(b'\n');
        }
    }
    sessions
}

fn without_redirections(mut command: &str) -> &str {
    while let Some(rest) = REDIRECTIONS.iter().find_map(|end| command.trim().strip_suffix(end)) {
        command = rest;
    }
    command.trim()
}
