//! Replays the sessions of SSH that run one command in place of a shell.

use std::time::Duration;

use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::fits_masks;
use fencelab_transcript::redact::PLACEHOLDER;

use super::ConsolePlayer;
use super::talk::quoted;
use crate::face::{FaceContext, FaceReply, LoggedAnswer};
use crate::fault::RequestKind;
use crate::replay::playback::{Matcher, StrayRequest};

/// The exit status with which a shell reports a command that it does not know.
const NOT_FOUND: u32 = 127;

/// The command of a client, in the forms in which it is compared.
pub(super) struct ClientCommand {
    sent: String,
    /// It lacks the password of the emulated device.
    masked: String,
    /// It lacks all that the recorder would have masked.
    as_recorded: String,
}

impl ConsolePlayer {
    pub(super) fn mask_command(&mut self, command: &str) -> ClientCommand {
        let password = &self.credentials.password;
        let masked =
            if password.is_empty() { command.to_owned() } else { command.replace(password, PLACEHOLDER) };
        let as_recorded = self.masker.mask(command, Some(FieldFinder::new(TextSyntax::Console)));
        ClientCommand { sent: command.to_owned(), masked, as_recorded }
    }

    pub(super) fn is_same_command(&self, recorded: &str, command: &ClientCommand) -> bool {
        let ClientCommand { sent, masked, as_recorded } = command;
        let pairs = self.playback.volatile().pair(recorded, masked);
        recorded == sent
            || recorded == as_recorded
            || self.takes_any_password && fits_masks(recorded.as_bytes(), as_recorded.as_bytes())
            || recorded == pairs.as_recorded.as_ref().unwrap_or(masked)
    }

    pub(super) fn refuse_command(
        &mut self,
        now: Duration,
        ClientCommand { masked, .. }: &ClientCommand,
        is_same: Matcher<'_>,
        context: &mut FaceContext<'_>,
    ) {
        let stray = StrayRequest { name: quoted(masked), content: masked, is_command: false };
        self.playback.refuse(now, stray, is_same, context);
    }

    /// Returns the recorded output and exit status of a command.
    pub(super) fn run_command(
        &mut self,
        now: Duration,
        command: &str,
        context: &mut FaceContext<'_>,
    ) -> (Vec<FaceReply>, Option<u32>) {
        let command = self.mask_command(command);
        let is_same = Vec::from_iter(self.steps.iter().map(|step| {
            let recorded = self.script.sessions[step.session].only_command();
            recorded.is_some_and(|recorded| self.is_same_command(recorded, &command))
        }));

        let is_command =
            |step: usize| self.script.sessions[self.steps[step].session].only_command().is_some();
        let found = (self.playback.find(now, &|step| is_same[step], context))
            .or_else(|| self.playback.find_similar(now, &command.masked, &is_command, context));
        let Some(step) = found else {
            self.refuse_command(now, &command, &|step| is_same[step], context);
            return (vec![FaceReply::end(RequestKind::Other)], Some(NOT_FOUND));
        };

        let played = self.playback.play(now, step, context);
        self.connection_count = self.connection_count.saturating_add(1);
        let kind = self.kind(step);
        played.log(now, self.connection_count, command.masked, Some(LoggedAnswer::as_recorded()), context);
        if played.interruption.is_some() {
            return (vec![FaceReply::end(kind)], None);
        }

        // The transport has let the client in at once, so the output waits for the time of the login.
        let session = &self.script.sessions[self.steps[step].session];
        let outputs = session.outputs.iter().filter(|output| !output.bytes.is_empty());
        let mut replies = Vec::from_iter(outputs.map(|output| {
            FaceReply::new(output.bytes.clone(), output.delay.saturating_add(session.login_time), kind)
        }));
        let mut status = session.status;
        if let Some(state) = played.false_state {
            let delay = replies.last().map_or(session.login_time, |reply| reply.delay);
            replies = vec![FaceReply::new(state.bytes(|step| self.output_of(step)), delay, kind)];
            replies.retain(|reply| !reply.bytes.is_empty());
            let recorded = |step: usize| self.script.sessions[self.steps[step].session].status.map(i64::from);
            status = state.number(recorded).and_then(|number| number.try_into().ok());
        }
        if let Some(last) = replies.last_mut() {
            last.reported = played.reported;
        }
        let delay = replies.last().map_or(session.login_time, |reply| reply.delay);
        replies.push(FaceReply { delay, ..FaceReply::end(kind) });
        (replies, status)
    }
}
