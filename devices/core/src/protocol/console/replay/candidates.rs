//! Finds the recorded steps that a client may be typing.
//!
//! Only the likeliest step is followed key by key. The others are compared when the input leaves that step or
//! completes it, so a client that types as recorded costs the same in a recording of any length.

use std::time::Duration;

use super::script::ConsoleScript;
use super::steps::ConsoleStep;
use super::talk::{KeyComparison, ReplayConnection};
use super::{ConsoleClient, ConsolePlayer};
use crate::credentials::Credentials;

/// The parts of a player with which input is compared.
#[derive(Clone, Copy)]
pub(super) struct Typing<'a> {
    pub(super) steps: &'a [ConsoleStep],
    pub(super) script: &'a ConsoleScript,
    pub(super) credentials: &'a Credentials,
}

impl Typing<'_> {
    /// Returns the position after some input in a step, if the step may come now and agrees with that input.
    fn follow(self, step: usize, client: &ConsoleClient, input: &[u8]) -> Option<ReplayConnection> {
        let (last, start) = &client.last;
        let ConsoleStep { session, strokes, .. } = &self.steps[step];
        if !self.steps[step].can_follow(&self.steps[*last]) {
            return None;
        }

        let mut connection = start.moved_to(*session, strokes.start);
        for byte in input {
            if connection.at >= strokes.end || !self.agrees(*byte, &mut connection) {
                return None;
            }
        }
        Some(connection)
    }

    fn agrees(self, byte: u8, connection: &mut ReplayConnection) -> bool {
        let session = &self.script.sessions[connection.session];
        connection.handle_byte(Duration::ZERO, byte, session, self.credentials);
        connection.deviation_deadline.is_none()
    }

    /// Returns the position at the end of a step, if the input of a client is that whole step.
    pub(super) fn completes(self, step: usize, client: &ConsoleClient) -> Option<ReplayConnection> {
        self.follow(step, client, &client.input).filter(|it| it.at >= self.steps[step].strokes.end)
    }

    /// Returns the step that agrees with the input of a client. The recorded client's next step is preferred.
    fn likeliest(self, client: &ConsoleClient) -> Option<(usize, ReplayConnection)> {
        let (last, start) = &client.last;
        let is_next = |step: &usize| {
            (self.steps[*step].session, self.steps[*step].strokes.start) == (start.session, start.at)
        };
        let is_over = start.at >= self.script.sessions[start.session].strokes.len();
        let next = if is_over { None } else { (last + 1..self.steps.len()).find(is_next) };

        let mut steps = next.into_iter().chain(0..self.steps.len());
        steps.find_map(|step| Some((step, self.follow(step, client, &client.input)?)))
    }
}

impl ConsolePlayer {
    fn typing(&self) -> Typing<'_> {
        Typing { steps: &self.steps, script: &self.script, credentials: &self.credentials }
    }

    /// Returns a client that has just completed a step.
    pub(super) fn client_after(&self, last: usize, connection: ReplayConnection) -> ConsoleClient {
        let mut client = ConsoleClient {
            last: (last, connection.clone()),
            connection,
            input: Vec::new(),
            candidate: None,
        };
        client.candidate = self.typing().likeliest(&client);
        client
    }

    /// Adds a byte to the input of a client. Returns how it compares with the recorded client's input.
    pub(super) fn type_byte(
        &self,
        now: Duration,
        byte: u8,
        client: &mut ConsoleClient,
    ) -> Option<KeyComparison> {
        let session = &self.script.sessions[client.connection.session];
        let comparison = client.connection.handle_byte(now, byte, session, &self.credentials);
        client.input.push(byte);

        if let Some((_, candidate)) = &mut client.candidate
            && !self.typing().agrees(byte, candidate)
        {
            client.candidate = self.typing().likeliest(client);
        }
        comparison
    }

    pub(super) fn is_complete(&self, step: usize, connection: &ReplayConnection) -> bool {
        connection.at >= self.steps[step].strokes.end
    }

    /// Returns the position in a step before the last byte of a client.
    pub(super) fn position_before(&self, step: usize, client: &ConsoleClient) -> usize {
        let earlier = &client.input[..client.input.len().saturating_sub(1)];
        self.typing().follow(step, client, earlier).map_or(self.steps[step].strokes.start, |it| it.at)
    }

    /// Returns the steps that some bytes would complete, without any effect.
    pub(super) fn completed_steps(&self, client: &ConsoleClient, bytes: &[u8]) -> Vec<usize> {
        let mut client = client.clone();
        let mut completed = Vec::new();
        for byte in bytes {
            self.type_byte(Duration::ZERO, *byte, &mut client);
            let Some((step, mut connection)) =
                client.candidate.take_if(|(step, it)| self.is_complete(*step, it))
            else {
                continue;
            };
            completed.push(step);
            connection.begin_line();
            client = self.client_after(step, connection);
        }
        completed
    }
}
