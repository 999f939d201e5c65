//! Answers a line that is a recorded one for another plug.

use std::time::Duration;

use fencelab_transcript::redact::PLACEHOLDER;

use super::{ConsoleClient, ConsolePlayer};
use crate::face::{FaceContext, FaceReply};
use crate::replay::likeness::with_sent_words;
use crate::replay::request::Purpose;

impl ConsolePlayer {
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

        let mut typed = String::from_utf8_lossy(&connection.typed).into_owned();
        if !self.credentials.password.is_empty() {
            typed = typed.replace(&self.credentials.password, PLACEHOLDER);
        }
        let steps = &self.steps;
        let is_line =
            |step: usize| !steps[step].strokes.is_empty() && steps[step].request.purpose != Purpose::Login;
        let index = self.playback.find_similar(now, &typed, &is_line, context)?;
        self.playback.play(now, index, context);

        let step = &self.steps[index];
        let mut connection = connection.moved_to(step.session, step.strokes.end);
        connection.deviation_deadline = None;
        connection.begin_line();

        // The keys that both lines begin with have had their echo.
        let recorded = &step.request.content;
        let echoed = recorded.bytes().zip(typed.bytes()).take_while(|(known, new)| known == new).count();
        let mut replies = self.recorded_replies(index, &connection, step.strokes.start + echoed + 1);
        for reply in &mut replies {
            if let Ok(text) = std::str::from_utf8(&reply.bytes) {
                reply.bytes = with_sent_words(text, recorded, &typed).into_bytes();
            }
        }

        *client = self.client_after(index, connection);
        Some(replies)
    }
}
