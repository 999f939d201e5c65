//! Follows a client's input key by key, and answers each recorded step that it completes.

use std::net::SocketAddr;
use std::time::Duration;

use super::answers::has_ended;
use super::candidates::Typing;
use super::talk::{KeyComparison, ReplayConnection};
use super::{ConsoleClient, ConsolePlayer, StreamInput};
use crate::face::{FaceContext, FaceReply, LoggedAnswer};
use crate::fault::RequestKind;
use crate::wording;

impl ConsolePlayer {
    /// Handles bytes from a client. No bytes mean that it has disconnected.
    pub(super) fn receive(
        &mut self,
        now: Duration,
        peer: SocketAddr,
        input: Option<StreamInput>,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let Some(mut client) = self.connections.remove(&peer) else { return Vec::new() };
        let Some(StreamInput { end, data, reply }) = input else {
            let switches = wording::switches(&String::from_utf8_lossy(&client.connection.typed));
            if client.deadline().is_some() && (switches || !self.may_be_goodbye(&client.connection)) {
                self.note_divergence(now, &client.connection, &|_| false, context);
            }
            return Vec::new();
        };

        client.connection.end = end;
        let mut replies = vec![FaceReply::new(reply, Duration::ZERO, RequestKind::Session)];
        replies.retain(|reply| !reply.bytes.is_empty());
        for byte in data {
            replies.extend(self.press(now, byte, &mut client, context));
            if has_ended(&replies) {
                return replies;
            }
        }
        self.connections.insert(peer, client);
        replies
    }

    /// Handles one byte from a client.
    fn press(
        &mut self,
        now: Duration,
        byte: u8,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let before = client.candidate.as_ref().map(|(step, candidate)| (*step, candidate.at));
        let comparison = self.type_byte(now, byte, client);
        let Some((likeliest, candidate)) = &client.candidate else {
            let ends_line = comparison == Some(KeyComparison::DeviatingLine);
            if ends_line && let Some(replies) = self.answer_with_other_ids(now, client, context) {
                return replies;
            }
            // A frame has no end of its own, so each of its lengths may be that of a recorded one.
            if (ends_line || self.script.has_frames() && self.has_whole_frame(client))
                && let Some(replies) = self.borrow_answer(now, client, context)
            {
                return replies;
            }
            return if ends_line {
                self.refuse_line(now, &mut client.connection, context)
            } else {
                Vec::new()
            };
        };

        if !self.is_complete(*likeliest, candidate) {
            let from = match before {
                Some((step, at)) if step == *likeliest => at,
                _ => self.position_before(*likeliest, client),
            };
            let connection = ReplayConnection { end: client.connection.end.clone(), ..candidate.clone() };
            return self.recorded_replies(*likeliest, &connection, from + 1);
        }

        // The recorded line with this very id may have been answered at the other power.
        if self.playback.is_draft()
            && matches!(comparison, Some(KeyComparison::Line | KeyComparison::DeviatingLine))
            && let Some(replies) = self.answer_with_other_ids(now, client, context)
        {
            return replies;
        }
        self.complete_step(now, client, context)
    }

    /// Answers input that is a whole recorded step.
    fn complete_step(
        &mut self,
        now: Duration,
        client: &mut ConsoleClient,
        context: &mut FaceContext<'_>,
    ) -> Vec<FaceReply> {
        let typing = Typing { steps: &self.steps, script: &self.script, credentials: &self.credentials };
        let matches = |step: usize| typing.completes(step, client).is_some();
        let played = self.playback.follow(now, &matches, context);
        let Some((mut connection, played)) =
            played.and_then(|it| Some((typing.completes(it.index, client)?, it)))
        else {
            let complete = Vec::from_iter((0..self.steps.len()).filter(|step| matches(*step)));
            return self.refuse_step(now, &complete, client, context);
        };

        let step = played.index;
        let request = &self.steps[step].request;
        let answer = request.took.map(|_| LoggedAnswer::as_recorded());
        played.log(now, connection.number, request.content.clone(), answer, context);

        connection.end = client.connection.end.clone();
        let mut replies = self.played_replies(&played, &connection, self.position_before(step, client) + 1);
        self.echo_id(&client.input, &mut replies);
        connection.begin_line();
        *client = self.client_after(step, connection);
        replies
    }

    /// Puts the id of a frame into its answer, if the recorded answers repeat it.
    pub(super) fn echo_id(&self, frame: &[u8], replies: &mut [FaceReply]) {
        if let Some(reply) = replies.first_mut() {
            self.script.keys.ids.echo(frame, &mut reply.bytes);
        }
    }
}
