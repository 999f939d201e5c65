//! Reads the login that a client has sent in the clear, as HTTP and RIBCL do inside of TLS.

use data_encoding::BASE64;
use fencelab_devices::Credentials;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_transcript::{EventKind, MessageBody, Side, TranscriptEvent};

/// Returns the first login in a dialogue that has not been masked yet.
pub(super) fn find(dialogue: &[TranscriptEvent]) -> Option<Credentials> {
    dialogue.iter().find_map(|event| {
        let EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } = &event.kind else {
            return None;
        };
        let (user, password) = in_fields(text).or_else(|| in_basic_authorization(text))?;
        Some(Credentials { user, password, kg: None })
    })
}

fn in_basic_authorization(request: &str) -> Option<(String, String)> {
    let mut fields = request.lines().filter_map(|line| line.split_once(':'));
    let (_, value) = fields.find(|(name, _)| name.eq_ignore_ascii_case("authorization"))?;
    let decoded = BASE64.decode(value.trim().strip_prefix("Basic ")?.as_bytes()).ok()?;
    let (user, password) = std::str::from_utf8(&decoded).ok()?.split_once(':')?;
    Some((user.to_owned(), password.to_owned()))
}

fn in_fields(request: &str) -> Option<(String, String)> {
    let fields = FieldFinder::new(TextSyntax::Data).find(request.as_bytes());
    // The shortest reading of a value has its escapes decoded.
    let value_of = |kind: NameKind| {
        let field = fields.iter().find(|field| field.kind == kind)?;
        String::from_utf8(field.readings().into_iter().min_by_key(Vec::len)?).ok()
    };
    value_of(NameKind::User).zip(value_of(NameKind::Password))
}
