//! Cuts what a client without lines has sent into frames.

use std::collections::BTreeSet;

use super::script::ConsoleRecording;

/// The length of the longest frame that is recognised directly after another one.
const FRAME_MAX: usize = 64;

/// Returns the numbers of keystrokes after which the device has answered, with the start and the end of the session.
pub(super) fn answered_ends(session: &ConsoleRecording) -> Vec<usize> {
    let answered = session.outputs.iter().map(|output| output.after);
    Vec::from_iter(BTreeSet::from_iter(answered.chain([0, session.strokes.len()])))
}

/// Returns all that a client has sent between two answers.
pub(super) fn answered_frames(sessions: &[ConsoleRecording]) -> BTreeSet<String> {
    let mut frames = BTreeSet::new();
    for session in sessions {
        frames.extend(answered_ends(session).windows(2).map(|pair| session.text(pair[0]..pair[1])));
    }
    frames
}

/// Returns the ends of the frames of a session. A frame without an answer ends where a known one begins.
pub(super) fn frame_ends(session: &ConsoleRecording, known: &BTreeSet<String>) -> Vec<usize> {
    let mut ends = vec![0];
    for pair in answered_ends(session).windows(2) {
        let (start, end) = (pair[0], pair[1]);
        let mut starts = end.saturating_sub(FRAME_MAX).max(start + 2)..end.saturating_sub(1);
        ends.extend(starts.find(|at| known.contains(&session.text(*at..end))));
        ends.push(end);
    }
    ends
}
