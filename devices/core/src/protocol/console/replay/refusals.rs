//! Handles input for which the recording has no answer. It is a goodbye or a divergence.

use std::time::Duration;

use super::script::ReplayKey;
use super::talk::{ReplayConnection, quoted};
use super::{ConsoleClient, ConsolePlayer};
use crate::face::{FaceContext, FaceReply};
use crate::fault::RequestKind;
use crate::replay::DivergenceKind;
use crate::replay::playback::{Matcher, StrayRequest};
use crate::replay::request::Purpose;
use crate::wording;

impl ConsolePlayer {
    /// Handles input that equals these recorded steps, none of which may come now.
    pub(super) fn refuse_step(
        &mut self,
        now: Duration,
        complete: &[usize],
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let other_ids = self.answer_with_other_ids(now, client, context);
        if let Some(replies) = other_ids.or_else(|| self.borrow_answer(now, client, context)) {
            return replies;
        }
        // A line that only another recording has, and at another power, is as unknown as any other.
        let is_unknown = |step: &usize| {
            self.playback.is_of_table(*step) && self.playback.purpose(*step) != Purpose::Command
        };
        if complete.iter().all(is_unknown) {
            client.candidate = None;
            return self.refuse_line(now, &mut client.connection, context);
        }
        self.note_divergence(now, &client.connection, &|step| complete.contains(&step), context);
        vec![FaceReply::end(RequestKind::Other)]
    }

    /// Handles the end of a line that was not recorded.
    pub(super) fn refuse_line(
        &mut self,
        now: Duration,
        connection: &mut ReplayConnection,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let typed = String::from_utf8_lossy(&connection.typed);
        if wording::logs_out(&typed) && !typed.trim().contains(' ') && !connection.has_sent_goodbye {
            return vec![FaceReply::end(RequestKind::Session)];
        }
        // If it was a request after all, the client waits for the answer and is disconnected then.
        if self.may_be_goodbye(connection) && !connection.has_sent_goodbye {
            connection.has_sent_goodbye = true;
            return Vec::new();
        }

        self.note_divergence(now, connection, &|_| false, context);
        vec![FaceReply::end(RequestKind::Other)]
    }

    /// Returns whether the line so far comes where the recorded client has left, or is its last word.
    pub(super) fn may_be_goodbye(&self, connection: &ReplayConnection) -> bool {
        let typed = String::from_utf8_lossy(&connection.typed);
        let last =
            self.steps.iter().rfind(|step| step.session == connection.session).map(|step| &step.request);
        self.script.sessions[connection.session].is_left_at(connection.at)
            || last.is_some_and(|last| last.purpose == Purpose::Login && last.content == typed)
    }

    /// Notes that the recording has no answer to the line so far.
    pub(super) fn note_divergence(
        &mut self,
        now: Duration,
        connection: &ReplayConnection,
        matches: Matcher<'_>,
        context: &mut FaceContext<'_>,
    ) {
        let session = &self.script.sessions[connection.session];
        let name = connection.redacted_line(&self.credentials);
        let stray = StrayRequest { name, content: &connection.typed_text(), is_command: false };
        let kind = if connection.is_in_login(session) {
            DivergenceKind::OtherLogin
        } else {
            self.playback.judge(&stray, matches)
        };
        if kind.is_finding() {
            return self.playback.refuse(now, stray, matches, context);
        }

        // The lines of another recording are not those of this file.
        let mut own_steps =
            self.steps.iter().enumerate().filter(|(step, _)| !self.playback.is_of_table(*step));
        if own_steps.all(|(_, step)| step.session != connection.session) {
            return self.playback.note(now, kind, self.playback.expected(kind), stray.name, context);
        }

        let expected = session.strokes.get(connection.at).map(|stroke| {
            let text = match stroke.key {
                ReplayKey::Secret => "the lab's password".to_owned(),
                _ => quoted(&session.text(session.line_around(connection.at))),
            };
            (stroke.line, text)
        });
        self.playback.note(now, kind, expected, stray.name, context);
    }
}
