//! Answers a line that is a recorded one with other words: those of another plug, or a new random id.

use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use super::script::{RecordedKeystroke, ReplayKey};
use super::{ConsoleClient, ConsolePlayer};
use crate::face::{FaceContext, FaceReply, LoggedAnswer};
use crate::replay::likeness::with_sent_words;
use crate::replay::playback::PlayedRequest;
use crate::replay::request::Purpose;

impl ConsolePlayer {
    /// Returns whether a client that is called for another plug has sent a whole frame.
    pub(super) fn has_whole_frame(&self, client: &ConsoleClient) -> bool {
        let frames =
            self.steps.iter().map(|step| &self.script.sessions[step.session].strokes[step.strokes.clone()]);
        self.playback.takes_other_plug() && is_whole_frame(&client.input, frames)
    }

    /// Returns the answer of the most similar line, and lets the client go on from there.
    pub(super) fn borrow_answer(
        &mut self,
        now: Duration,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Option<Vec<FaceReply>> {
        let connection = &client.connection;
        if !self.playback.takes_other_plug()
            || connection.is_in_login(&self.script.sessions[connection.session])
        {
            return None;
        }

        let typed = self.masked_line(client);
        let steps = &self.steps;
        let is_line =
            |step: usize| !steps[step].strokes.is_empty() && steps[step].request.purpose != Purpose::Login;
        let index = self.playback.find_similar(now, &typed, &is_line, context)?;
        let played = self.playback.play(now, index, context);
        Some(self.answer_in_sent_words(&played, &typed, client))
    }

    /// Answers a line that differs from a recorded one only in words that change with each call.
    pub(super) fn answer_with_other_ids(
        &mut self,
        now: Duration,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Option<Vec<FaceReply>> {
        if self.playback.volatile().is_empty() {
            return None;
        }

        let typed = self.masked_line(client);
        let is_same = Vec::from_iter(self.steps.iter().map(|step| {
            let recorded = &step.request.content;
            step.can_follow(&self.steps[client.last.0])
                && self.playback.volatile().pair(recorded, &typed).as_recorded.as_ref() == Some(recorded)
        }));

        let played = self.playback.follow(now, &|step| is_same[step], context)?;
        played.log(now, client.connection.number, typed.clone(), Some(LoggedAnswer::as_recorded()), context);
        Some(self.answer_in_sent_words(&played, &typed, client))
    }

    fn masked_line(&self, client: &ConsoleClient) -> String {
        let (typed, password) = (client.connection.typed_text(), &self.credentials.password);
        if password.is_empty() { typed } else { typed.replace(password, PLACEHOLDER) }
    }

    /// Returns the recorded answer with the words that the client has typed, and lets the client go on from there.
    fn answer_in_sent_words(
        &self,
        played: &PlayedRequest,
        typed: &str,
        client: &mut ConsoleClient,
    ) -> Vec<FaceReply> {
        let index = played.index;
        let step = &self.steps[index];
        let mut connection = client.connection.moved_to(step.session, step.strokes.end);
        connection.deviation_deadline = None;
        connection.begin_line();

        // The keys that both lines begin with have had their echo.
        let recorded = &step.request.content;
        let has_frames = self.script.has_frames();
        let echoed = recorded.bytes().zip(typed.bytes()).take_while(|(known, new)| known == new).count();
        let from = if has_frames { step.strokes.end } else { step.strokes.start + echoed + 1 };
        let mut replies = self.played_replies(played, &connection, from);
        self.echo_id(&client.input, &mut replies);
        for reply in replies.iter_mut().filter(|_| !has_frames) {
            if let Ok(text) = std::str::from_utf8(&reply.bytes) {
                reply.bytes = self.answer_text(text, recorded, typed).into_bytes();
            }
        }

        *client = self.client_after(index, connection);
        replies
    }

    /// An id is repeated by its place where possible, because a counter may equal the plug or the state.
    fn answer_text(&self, answer: &str, recorded: &str, typed: &str) -> String {
        let ids = self.playback.volatile().pair(recorded, typed);
        match &ids.as_recorded {
            Some(with_recorded_ids) if ids.is_echoed_in(answer) => {
                ids.echo(&with_sent_words(answer, recorded, with_recorded_ids))
            }
            _ => with_sent_words(answer, recorded, typed),
        }
    }
}

/// Returns whether the recorded frame that begins most like `input` is exactly as long. Otherwise more bytes may follow.
fn is_whole_frame<'a>(input: &[u8], frames: impl Iterator<Item = &'a [RecordedKeystroke]>) -> bool {
    let differences = |frame: &[RecordedKeystroke]| {
        let differs = |(stroke, sent): &(&RecordedKeystroke, &u8)| matches!(stroke.key, ReplayKey::Byte(byte) if byte != **sent);
        frame.iter().zip(input).filter(differs).count()
    };
    let long_enough = frames.filter(|frame| frame.len() >= input.len());
    long_enough
        .min_by_key(|frame| (differences(frame), frame.len()))
        .is_some_and(|frame| frame.len() == input.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_does_not_end_where_a_shorter_query_would() {
        let stroke = |byte| RecordedKeystroke { line: 1, at: Duration::ZERO, key: ReplayKey::Byte(byte) };
        let frames = ["get 3", "set 3 off"].map(|frame| Vec::from_iter(frame.bytes().map(stroke)));

        for (input, is_whole) in [("get 4", true), ("set 4", false), ("set 4 off", true), ("get", false)] {
            assert_eq!(
                is_whole_frame(input.as_bytes(), frames.iter().map(Vec::as_slice)),
                is_whole,
                "{input}"
            );
        }
    }
}
