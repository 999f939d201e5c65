//! Finds the bytes of frames that only identify a request or a client, such as the transaction id of Modbus.
//!
//! No format is known here. A byte is an id if it counts the frames of a session or of a call, or if it differs between
//! two calls of `status` that have found the same state.
//!
//! An id in a frame may have any value, and the answer echoes that value. The first frame of a session may also contain a
//! name that changes with each call but has a fixed length, such as an MQTT client id.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use fencelab_transcript::Transcript;
use fencelab_transcript::actions::MarkedAction;

use super::frames::answered_ends;
use super::script::{ConsoleRecording, ReplayKey};

/// An id is looked for among this many bytes at the start of a frame.
const HEADER_MAX: usize = u32::BITS as usize;

/// The positions at which every frame has a byte of an id, with one bit for each.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FrameIds {
    all: u32,
    /// The positions at which the answer repeats the byte.
    echoed: u32,
}

impl FrameIds {
    /// Returns a frame with `None` in the place of each id.
    pub(super) fn hide(self, frame: &[u8]) -> Vec<Option<u8>> {
        let bytes = frame.iter().enumerate();
        bytes.map(|(position, byte)| (!has_bit(self.all, position)).then_some(*byte)).collect()
    }

    /// Copies the ids of a frame into its answer, where the recorded answers repeat them.
    pub(super) fn echo(self, frame: &[u8], answer: &mut [u8]) {
        for (position, (sent, echo)) in frame.iter().zip(answer).enumerate() {
            if has_bit(self.echoed, position) {
                *echo = *sent;
            }
        }
    }

    /// Lets a position match any byte, and sets it to zero in the answers that repeat it.
    fn mask(&mut self, sessions: &mut [ConsoleRecording], position: usize) {
        let is_echoed = is_echoed(sessions, position);
        self.all |= 1 << position;
        self.echoed |= u32::from(is_echoed) << position;

        for session in sessions {
            for frame in frames(session) {
                session.strokes[frame.start + position].key = ReplayKey::Masked;
                let first = session.outputs.partition_point(|output| output.after < frame.end);
                if let Some(output) = session.outputs.get_mut(first).filter(|_| is_echoed) {
                    output.bytes[position] = 0;
                }
            }
        }
    }
}

fn has_bit(bits: u32, position: usize) -> bool {
    position < HEADER_MAX && bits >> position & 1 == 1
}

/// Finds the ids in the sessions of a transcript, and lets each of them match any byte.
pub(super) fn mask_ids(transcript: &Transcript, sessions: &mut [ConsoleRecording]) -> FrameIds {
    let twins = twin_sessions(transcript, sessions);
    let mut ids = FrameIds::default();

    let mut changing = BTreeSet::new();
    for [one, other] in twins.iter().map(|twin| twin.map(|index| &sessions[index])) {
        for (frame, other_frame) in frames(one).into_iter().zip(frames(other)) {
            changing.extend(differences(&keys(one, frame), &keys(other, other_frame)));
        }
    }
    // A byte that no answer repeats may be a checksum here, and the new state in a longer frame.
    for position in changing.into_iter().take_while(|position| *position < HEADER_MAX) {
        if is_echoed(sessions, position) {
            ids.mask(sessions, position);
        }
    }

    // A client that opens a connection for each request may go on counting.
    let calls =
        Vec::from_iter(transcript.actions().iter().filter_map(|action| sessions_of(action, sessions)));
    let counts = |position: &usize| {
        is_counter(sessions.chunks(1), *position)
            || is_echoed(sessions, *position)
                && is_counter(calls.iter().map(|call| &sessions[call.clone()]), *position)
    };
    if let Some(position) = (0..HEADER_MAX).find(counts) {
        ids.mask(sessions, position);
    }
    mask_client_names(sessions, &twins);
    ids
}

/// Returns pairs of sessions that ask the same: each belongs to a `status` of one plug in one state.
fn twin_sessions(transcript: &Transcript, sessions: &[ConsoleRecording]) -> Vec<[usize; 2]> {
    let mut earlier_calls = BTreeMap::new();
    let mut twins = Vec::new();
    for action in transcript.actions() {
        let (Some(power), Some(call)) = (action.found_power(), sessions_of(&action, sessions)) else {
            continue;
        };
        let key = (action.plug(), crate::plant::Power::from(power).to_string());
        if let Some(earlier) = earlier_calls.insert(key, call.clone()) {
            twins.extend(earlier.zip(call).map(<[usize; 2]>::from));
        }
    }
    twins
}

/// Returns the sessions that a finished action has opened.
fn sessions_of(action: &MarkedAction<'_>, sessions: &[ConsoleRecording]) -> Option<Range<usize>> {
    let [first, last] =
        [action.begin, action.end?].map(|mark| sessions.partition_point(|it| it.opened.0 < mark.line()));
    Some(first..last)
}

/// Masks what differs in the frame with which a client introduces itself, such as the client id of MQTT.
fn mask_client_names(sessions: &mut [ConsoleRecording], twins: &[[usize; 2]]) {
    let greetings = Vec::from_iter(sessions.iter().map(|session| match frames(session).as_slice() {
        [first, _, ..] => keys(session, first.clone()),
        _ => Vec::new(),
    }));

    for [one, other] in twins.iter().map(|twin| twin.map(|index| &greetings[index])) {
        let name = differences(one, other);
        let (Some(&first), Some(&last)) = (name.first(), name.last()) else { continue };
        // If the frames differ from their first byte, nothing shows that they are of one kind.
        if first == 0 {
            continue;
        }
        for (session, greeting) in sessions.iter_mut().zip(&greetings) {
            let is_same_kind = greeting.len() == one.len()
                && differences(one, greeting).iter().all(|position| (first..=last).contains(position));
            if is_same_kind {
                session.strokes[first..=last].iter_mut().for_each(|stroke| stroke.key = ReplayKey::Masked);
            }
        }
    }
}

fn frames(session: &ConsoleRecording) -> Vec<Range<usize>> {
    answered_ends(session).windows(2).map(|pair| pair[0]..pair[1]).collect()
}

fn keys(session: &ConsoleRecording, frame: Range<usize>) -> Vec<ReplayKey> {
    session.strokes[frame].iter().map(|stroke| stroke.key).collect()
}

/// Returns the positions at which two frames of the same length differ.
fn differences(one: &[ReplayKey], other: &[ReplayKey]) -> Vec<usize> {
    if one.len() != other.len() {
        return Vec::new();
    }
    (0..one.len()).filter(|position| one[*position] != other[*position]).collect()
}

fn byte_at(session: &ConsoleRecording, frame: &Range<usize>, position: usize) -> Option<u8> {
    match session.strokes[frame.clone()].get(position)?.key {
        ReplayKey::Byte(byte) => Some(byte),
        _ => None,
    }
}

/// Returns whether every frame has a byte at this position, and every answer repeats that byte.
fn is_echoed(sessions: &[ConsoleRecording], position: usize) -> bool {
    sessions.iter().all(|session| {
        frames(session).iter().all(|frame| {
            let Some(sent) = byte_at(session, frame, position) else { return false };
            let answer = session.outputs_after(frame.end).first();
            answer.is_none_or(|answer| answer.bytes.get(position) == Some(&sent))
        })
    })
}

/// Returns whether a byte counts the frames within each group of sessions.
///
/// A client that asks for one plug after the other counts too. So a group must also repeat one of several requests.
fn is_counter<'a>(groups: impl Iterator<Item = &'a [ConsoleRecording]>, position: usize) -> bool {
    let mut is_shown = false;
    for group in groups {
        let mut numbers: Vec<u8> = Vec::new();
        let mut forms = BTreeSet::new();
        for (session, frame) in
            group.iter().flat_map(|it| frames(it).into_iter().map(move |frame| (it, frame)))
        {
            let Some(number) = byte_at(session, &frame, position) else { return false };
            let at = frame.start + position;
            numbers.push(number);
            forms.insert((session.text(frame.start..at), session.text(at + 1..frame.end)));
        }

        if numbers.windows(2).any(|pair| pair[1] != pair[0].wrapping_add(1)) {
            return false;
        }
        is_shown |= forms.len() > 1 && forms.len() < numbers.len();
    }
    is_shown
}
