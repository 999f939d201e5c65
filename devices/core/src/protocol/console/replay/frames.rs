//! Cuts what a client without lines has sent into frames, and finds the bytes that only count them.

use std::collections::BTreeSet;

use super::script::{ConsoleRecording, ReplayKey};

/// The length of the longest frame that is recognised directly after another one.
const FRAME_MAX: usize = 64;
/// A counter is looked for among this many bytes at the start of a frame.
const HEADER_MAX: usize = 8;

/// A byte that grows by one with each frame of a session, as the id of a transaction does.
#[derive(Clone, Copy, Debug)]
pub(super) struct FrameCounter {
    pub(super) position: usize,
    /// Whether each answer repeats it at the same position.
    pub(super) is_echoed: bool,
}

/// Returns the numbers of keystrokes after which the device has answered, with the start and the end of the session.
fn answered_ends(session: &ConsoleRecording) -> Vec<usize> {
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

/// Finds the counter of the frames. It then matches any byte, and is zero in the answers that repeat it.
pub(super) fn mask_counter(sessions: &mut [ConsoleRecording]) -> Option<FrameCounter> {
    let position = (0..HEADER_MAX).find(|position| is_counter(sessions, *position))?;
    let is_echoed = sessions.iter().all(|session| {
        answered_ends(session).windows(2).all(|pair| {
            let first_output = session.outputs_after(pair[1]).first();
            let repeated =
                first_output.map(|output| output.bytes.get(position).copied().map(ReplayKey::Byte));
            repeated.is_none_or(|repeated| repeated == Some(session.strokes[pair[0] + position].key))
        })
    });

    for session in sessions {
        for pair in answered_ends(session).windows(2) {
            session.strokes[pair[0] + position].key = ReplayKey::Masked;
            let first = session.outputs.partition_point(|output| output.after < pair[1]);
            if let Some(output) = session.outputs.get_mut(first).filter(|_| is_echoed) {
                output.bytes[position] = 0;
            }
        }
    }
    Some(FrameCounter { position, is_echoed })
}

/// A client that asks for one plug after the other counts too. So a session must also repeat one of several requests.
fn is_counter(sessions: &[ConsoleRecording], position: usize) -> bool {
    let mut is_shown = false;
    for session in sessions {
        let mut numbers: Vec<u8> = Vec::new();
        let mut forms = BTreeSet::new();
        for pair in answered_ends(session).windows(2) {
            let at = pair[0] + position;
            let Some(ReplayKey::Byte(number)) = session.strokes[..pair[1]].get(at).map(|it| it.key) else {
                return false;
            };
            numbers.push(number);
            forms.insert((session.text(pair[0]..at), session.text(at + 1..pair[1])));
        }

        if numbers.windows(2).any(|pair| pair[1] != pair[0].wrapping_add(1)) {
            return false;
        }
        is_shown |= forms.len() > 1 && forms.len() < numbers.len();
    }
    is_shown
}
