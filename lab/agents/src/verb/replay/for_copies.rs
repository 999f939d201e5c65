//! Sets the user's command up for copies of a built-in device. The dialogue of a healthy run stands for the recording.

use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::DeviceLogin;
use fencelab_learn::NamedTranscript;
use fencelab_recorder::run::RecordedCommand;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::values::ValueKind;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript, TranscriptEvent};
use fencelab_wire::Secret;

use super::command::{CommandArgs, UserCommand};
use super::files::FoundTranscript;
use super::for_test::ChosenRecording;
use super::login::AcceptedLogin;
use super::short_registry;

/// A command that meets a copy at each host.
pub(crate) struct CopyCommand<'a> {
    user: UserCommand<'a>,
    /// The secrets in the calls of its tools.
    pub(crate) secrets: Vec<String>,
}

impl<'a> CopyCommand<'a> {
    /// `manufacturers` are the enterprise numbers of the BMCs that it may meet.
    pub(crate) fn new(args: CommandArgs<'a>, manufacturers: Vec<u32>) -> Result<Self, VerbError> {
        let mut user = UserCommand::new(args)?;
        user.has_copies = true;
        if !manufacturers.is_empty() {
            user.replacements = short_registry::keeping(manufacturers).or_exit(ExitKind::System)?;
        }
        let secrets = user.given_logins.iter().flat_map(DeviceLogin::secrets).map(str::to_owned).collect();
        Ok(Self { user, secrets })
    }

    pub(crate) fn command(&self) -> &RecordedCommand {
        &self.user.command
    }

    /// Returns the login of `--credentials`.
    pub(crate) fn given_login(&self) -> Option<&DeviceLogin> {
        self.user.given_logins.first()
    }

    /// Returns one copy as if it had been recorded. `start` has its address and its users, and `keys` is the login
    /// from which it derives its keys. Without those, it accepts any login.
    pub(crate) fn as_recorded(
        &self,
        name: String,
        mut start: Transcript,
        keys: Option<&DeviceLogin>,
        dialogue: &[TranscriptEvent],
    ) -> Result<ChosenRecording, VerbError> {
        let mut login = AcceptedLogin::new(&start, self.command(), &[], true);
        login.further.takes_any_password = true;
        if let Some(keys) = keys {
            login.credentials = keys.credentials();
            login.users = vec![login.credentials.user.clone()];
            login.further.privacy_password = keys.get("privacy-password").map(Secret::from);
        }

        dialogue.iter().flat_map(redfish_segments).for_each(|segment| login.values.keep(segment));

        let mut redactor = Redactor::new(login.secrets.clone());
        let known =
            self.secrets.iter().map(String::as_str).chain(keys.into_iter().flat_map(DeviceLogin::secrets));
        known.for_each(|secret| redactor.add_secret("password", secret));
        start.events.extend(mask_requests(dialogue, &login, &mut redactor));
        login.secrets = redactor.scan().clone();
        login.further.secrets =
            login.secrets.secrets().iter().map(|it| Secret::new(it.value.clone())).collect();

        let found = FoundTranscript { name: name.clone(), transcript: start, device: None };
        let client = self.user.client_with(&found, Some(login));
        Ok(ChosenRecording {
            client: client.map_err(|(_, why)| VerbError::new(ExitKind::Input, format!("{name}: {why}")))?,
            recording: NamedTranscript { name: name.clone(), transcript: found.transcript },
            name,
            all: Vec::new(),
            is_fallback: false,
        })
    }
}

/// Returns the parts of the path in a request of Redfish, without the id of a session. They name resources and actions.
fn redfish_segments(event: &TranscriptEvent) -> impl Iterator<Item = &str> {
    let target = match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => text.split(' ').nth(1),
        _ => None,
    };
    let path = target.and_then(|target| target.strip_prefix("/redfish/")?.split(['?', '#', ';']).next());
    path.into_iter().flat_map(|path| path.split('/')).take_while(|it| !it.eq_ignore_ascii_case("sessions"))
}

/// Masks the requests as the recorder would, because reports name the writes by their values. Nobody is asked about an
/// unknown value, so it counts as a secret. The answers stay as they are, since the command may look for its values there.
fn mask_requests(
    dialogue: &[TranscriptEvent],
    login: &AcceptedLogin,
    redactor: &mut Redactor,
) -> Vec<TranscriptEvent> {
    let mut events = dialogue.to_vec();
    events.iter().for_each(|event| redactor.learn(event));
    clean_requests(&mut events, redactor);

    for found in login.values.clone().sort(&events).iter().filter(|it| it.kind != ValueKind::Issued) {
        redactor.add_secret("token", &found.value.sent);
    }
    clean_requests(&mut events, redactor);
    events
}

fn clean_requests(events: &mut [TranscriptEvent], redactor: &Redactor) {
    for event in events.iter_mut().filter(|it| matches!(it.kind, EventKind::Say { from: Side::Agent, .. })) {
        redactor.clean(event);
    }
}
