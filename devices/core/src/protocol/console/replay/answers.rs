//! Turns the recorded output of a step into replies.

use std::time::Duration;

use super::ConsolePlayer;
use super::steps::ConsoleStep;
use super::talk::ReplayConnection;
use crate::face::FaceReply;
use crate::replay::playback::PlayedRequest;

impl ConsolePlayer {
    /// Like [`recorded_replies`](Self::recorded_replies) for the end of a step, on which a fault may have acted.
    pub(super) fn played_replies(
        &self,
        played: &PlayedRequest,
        connection: &ReplayConnection,
        from: usize,
    ) -> Vec<FaceReply> {
        if played.interruption.is_some() {
            return vec![FaceReply::end(played.kind)];
        }

        let mut replies = self.recorded_replies(played.index, connection, from);
        if let Some(state) = played.false_state {
            // The outputs after the last key are the answer. Earlier ones are its echo.
            let outputs = self.script.sessions[connection.session].outputs_after(connection.at);
            let end = replies.len() - usize::from(has_ended(&replies));
            let start = end.saturating_sub(outputs.iter().filter(|output| !output.bytes.is_empty()).count());
            let bytes = connection.end.encode(&state.bytes(|step| self.output_of(step)));
            let delay = outputs.last().map_or(Duration::ZERO, |output| output.delay);
            replies
                .splice(start..end, (!bytes.is_empty()).then(|| FaceReply::new(bytes, delay, played.kind)));
        }
        if let Some(last) = replies.iter_mut().rfind(|reply| !reply.bytes.is_empty()) {
            last.reported.clone_from(&played.reported);
        }
        if played.ends_sessions && !has_ended(&replies) {
            let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
            replies.push(FaceReply { delay, ..FaceReply::end(played.kind) });
        }
        replies
    }

    /// Returns the recorded answer to a step.
    pub(super) fn output_of(&self, step: usize) -> Vec<u8> {
        let ConsoleStep { session, strokes, .. } = &self.steps[step];
        self.script.sessions[*session].output_after(strokes.end)
    }

    /// Returns what the device sent from keystroke `from` to the position of a connection, and the end of the
    /// stream if it disconnected there.
    pub(super) fn recorded_replies(
        &self,
        step: usize,
        connection: &ReplayConnection,
        from: usize,
    ) -> Vec<FaceReply> {
        let session = &self.script.sessions[connection.session];
        let strokes = from..=connection.at;
        let mut replies: Vec<FaceReply> = (session
            .outputs_between(from.min(connection.at + 1)..connection.at + 1)
            .iter())
        .filter(|output| !output.bytes.is_empty())
        .map(|output| FaceReply::new(connection.end.encode(&output.bytes), output.delay, self.kind(step)))
        .collect();
        if session.hung_up.is_some_and(|at| strokes.contains(&at)) {
            let delay = replies.last().map_or(Duration::ZERO, |reply| reply.delay);
            replies.push(FaceReply { delay, ..FaceReply::end(self.kind(step)) });
        }
        replies
    }
}

pub(super) fn has_ended(replies: &[FaceReply]) -> bool {
    replies.last().is_some_and(|reply| reply.bytes.is_empty())
}
