//! Explains why a command could not log in to a replay, and which login that expects.

use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};

use crate::protocol::{self, LoginStage};

/// What the replay knows about the end of a login.
#[derive(Clone, Copy)]
pub(super) enum LoginEnd {
    Refused,
    /// The client has left before an answer was due.
    Impatient,
    Unknown,
}

/// The login that a replay expects, as far as it may be shown.
pub(super) struct ExpectedLogin<'a> {
    pub(super) users: &'a [String],
    pub(super) password_name: &'a str,
    pub(super) secrets: &'a SecretScan,
}

impl ExpectedLogin<'_> {
    /// Explains why a client that has connected made no request. `events` is its whole dialogue.
    pub(super) fn explain(&self, events: &[TranscriptEvent], end: LoginEnd) -> String {
        let expected = Vec::from_iter(self.users.iter().map(|user| self.show(user))).join(" or ");
        let mut users = events.iter().filter_map(user);
        if let Some(user) = users.find(|user| !user.is_empty() && !self.users.contains(user)) {
            return format!("the client logged in as {}; the replay expects {expected}", self.show(&user));
        }

        let wrong =
            format!("the client's password or community is wrong; the replay expects {}", self.password_name);
        let stages = events
            .iter()
            .filter_map(protocol::message)
            .filter_map(|(protocol, value)| protocol.login_stage(value));
        let when = match (end, stages.max()) {
            (LoginEnd::Refused, _) => {
                return format!(
                    "the client sent a wrong user or password; the expected user is {expected}, and \
                     the expected password is {}",
                    self.password_name
                );
            }
            (LoginEnd::Impatient, _) => "while it waited for an answer to its login",
            (_, Some(LoginStage::Begun)) => "at the start of its login",
            (_, Some(LoginStage::Accepted)) => "after its login was accepted",
            // A client can find out by itself that its password is wrong, and then leaves without a word.
            _ => {
                return format!(
                    "{wrong}. The recorded device may also be too slow for the client; try --no-delays"
                );
            }
        };
        format!(
            "the client gave up {when}; if the recorded device is too slow for the client, raise the \
             client's timeout or try --no-delays"
        )
    }

    /// A user may equal the password.
    fn show<'u>(&self, user: &'u str) -> &'u str {
        let is_secret = self.secrets.secrets().iter().any(|secret| secret.value == user.as_bytes());
        if is_secret { PLACEHOLDER } else { user }
    }
}

/// Returns whether the last answer of a web server refuses the login. It may have answered public pages before.
pub(super) fn ends_with_refusal(events: &[TranscriptEvent]) -> bool {
    let mut status_lines = events.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Device, body: MessageBody::Text(text) } => text.strip_prefix("HTTP/1."),
        _ => None,
    });
    status_lines.next_back().is_some_and(|line| line.split(' ').nth(1) == Some("401"))
}

/// Returns the user who logs in with this event.
fn user(event: &TranscriptEvent) -> Option<String> {
    match &event.kind {
        EventKind::Open(details) => details.get("user")?.as_str().map(String::from),
        // A device that does not know the user opens no session.
        EventKind::Say { from: Side::Agent, .. } => {
            protocol::message(event).and_then(|(protocol, value)| protocol.user(value))
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn explain(events: &[TranscriptEvent], end: LoginEnd) -> String {
        let users = ["admin", "lab"].map(str::to_owned);
        ExpectedLogin {
            users: &users,
            password_name: "`fencelab`",
            secrets: &SecretScan::new().with("password", "apc"),
        }
        .explain(events, end)
    }

    #[test]
    fn the_login_is_named_that_a_replay_expects() {
        let open = |user: &str| {
            let details = [("user".to_owned(), user.into()), ("error".to_owned(), "refused".into())];
            [TranscriptEvent::open(Duration::ZERO, 1, details.into_iter().collect())]
        };
        assert_eq!(
            explain(&open("root"), LoginEnd::Refused),
            "the client logged in as root; the replay expects admin or lab"
        );
        assert!(!explain(&open("apc"), LoginEnd::Refused).contains("apc"));
        assert!(explain(&open("admin"), LoginEnd::Refused).ends_with("the expected password is `fencelab`"));
    }

    #[test]
    fn the_password_of_ipmi_is_suspected_only_if_the_login_ends_at_its_check() {
        for (payloads, end, is_suspected) in [
            ("open-session-request", LoginEnd::Unknown, false),
            ("rakp-2", LoginEnd::Unknown, true),
            ("rakp-2 rakp-3", LoginEnd::Impatient, false),
            ("rakp-2 rakp-3 rakp-4", LoginEnd::Unknown, false),
        ] {
            let events = Vec::from_iter(payloads.split(' ').map(|payload| {
                let value = serde_json::json!({"payload": payload, "data": "0000"});
                let body = MessageBody::Object { protocol: "rmcp+".to_owned(), value };
                let mut event = TranscriptEvent::say_text(Duration::ZERO, 1, Side::Agent, "");
                event.kind = EventKind::Say { from: Side::Agent, body };
                event
            }));
            assert_eq!(explain(&events, end).contains("password"), is_suspected, "{payloads}");
        }
    }
}
