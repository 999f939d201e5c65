//! Cuts what a client without lines has sent into frames.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};

use super::script::{ConsoleRecording, ConsoleScript, is_typed};

/// The length of the longest frame that is recognised directly after another one.
const FRAME_MAX: usize = 64;

/// Returns whether a device is like a relay board: its client types no lines, and it has no menus.
///
/// A menu shows a prompt, or at least answers each key with a line.
pub(super) fn is_board(transcript: &Transcript) -> bool {
    let mut may_be_menu = true;
    for event in &transcript.events {
        match &event.kind {
            EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => {
                if text.contains(PLACEHOLDER) || ends_line(text) {
                    return false;
                }
                may_be_menu &= text.len() == 1;
            }
            EventKind::Say { from: Side::Device, body: MessageBody::Text(text) } => {
                if ends_with_prompt(text) {
                    return false;
                }
                may_be_menu &= text.len() > 1 && text.contains('\n');
            }
            EventKind::Say { body: MessageBody::Hex(_), .. } => may_be_menu = false,
            _ => {}
        }
    }
    !may_be_menu
}

fn ends_line(text: &str) -> bool {
    is_typed(text) && (text.ends_with(['\r', '\n']) || text.ends_with("\r\0"))
}

fn ends_with_prompt(output: &str) -> bool {
    output.rsplit_once('\n').is_some_and(|(_, rest)| rest.contains(|it: char| it.is_ascii_graphic()))
}

/// Returns the numbers of keystrokes after which the device has answered, with the start and the end of the session.
pub(super) fn answered_ends(session: &ConsoleRecording) -> Vec<usize> {
    let answered = session.outputs.iter().map(|output| output.after);
    Vec::from_iter(BTreeSet::from_iter(answered.chain([0, session.strokes.len()])))
}

/// All that a client has sent between two answers.
pub(super) struct KnownFrames {
    /// Each frame, with the lengths of its answers.
    answers: BTreeMap<String, BTreeSet<usize>>,
    /// The length of the shortest frame. On a console, a single byte is a key.
    pub(super) shortest: usize,
}

impl KnownFrames {
    pub(super) fn new(script: &ConsoleScript) -> Self {
        let mut answers: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for session in &script.sessions {
            for pair in answered_ends(session).windows(2) {
                let lengths = answers.entry(session.text(pair[0]..pair[1])).or_default();
                lengths.insert(session.output_after(pair[1]).len());
            }
        }
        Self { answers, shortest: if script.is_board { 1 } else { 2 } }
    }

    /// Returns the ends of the frames of a session. A frame without an answer ends where a known one begins.
    pub(super) fn ends(&self, session: &ConsoleRecording) -> Vec<usize> {
        let mut ends = vec![0];
        for pair in answered_ends(session).windows(2) {
            let (start, end) = (pair[0], pair[1]);
            let first = end.saturating_sub(FRAME_MAX).max(start + self.shortest);
            let mut starts = first..=end.saturating_sub(self.shortest);
            ends.extend(starts.find(|at| self.is_known(session, *at, end)));
            ends.push(end);
        }
        ends
    }

    fn is_known(&self, session: &ConsoleRecording, start: usize, end: usize) -> bool {
        // Many a frame ends with the same byte as a query of one byte, so the answer must fit too.
        let fits = |lengths: &BTreeSet<usize>| lengths.contains(&session.output_after(end).len());
        self.answers.get(&session.text(start..end)).is_some_and(|lengths| end - start > 1 || fits(lengths))
    }
}
