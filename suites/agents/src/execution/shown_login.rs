//! Reads the login that a client has sent in the clear: over SSH, inside of TLS, at a console, or as a community of SNMP.

use data_encoding::BASE64;
use fencelab_devices::Credentials;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};
use fencelab_secrets::names::NameKind;
use fencelab_serve::DeviceTape;
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_transcript::{EventKind, MessageBody, Side, Transcript};
use fencelab_wire::snmp::Message;
use fencelab_wire::telnet::describe::{TelnetPiece, pieces};

/// Returns `known` with the login that a run has shown, if it has shown one.
pub(super) fn find(tape: &DeviceTape, known: &Credentials) -> Option<Credentials> {
    let over_ssh = tape.first_login().map(|(user, password)| (user.to_owned(), password.to_owned()));
    let (user, password) =
        over_ssh.or_else(|| Some((known.user.clone(), community(tape)?))).or_else(|| {
            let text = String::from_iter(tape.sent().map(String::from_utf8_lossy));
            in_basic_authorization(&text).or_else(|| in_fields(&text))
        })?;
    Some(Credentials { user, password, ..known.clone() })
}

/// Returns `known` with the password that a run has typed at a console, in the line in which the recording has its own.
pub(super) fn find_typed(
    tape: &DeviceTape,
    recording: &Transcript,
    known: &Credentials,
) -> Option<Credentials> {
    if !["telnet", "raw"].contains(&recording.header.link.protocol.as_str()) {
        return None;
    }
    let recorded = String::from_iter(recording.events.iter().filter_map(|event| match &event.kind {
        EventKind::Say { from: Side::Agent, body: MessageBody::Text(text) } => Some(text.as_str()),
        _ => None,
    }));
    let position = typed_lines(&recorded).position(|line| line == PLACEHOLDER)?;

    let mut typed = Vec::new();
    for piece in pieces(&Vec::from_iter(tape.sent().flatten().copied())) {
        if let TelnetPiece::Data(bytes) = piece {
            typed.extend(bytes);
        }
    }
    let password = typed_lines(str::from_utf8(&typed).ok()?).nth(position)?.to_owned();
    Some(Credentials { password, ..known.clone() })
}

fn typed_lines(text: &str) -> impl Iterator<Item = &str> {
    text.split(['\r', '\n', '\0']).filter(|line| !line.is_empty())
}

/// A client may read with `public`, and then write with another community.
fn community(tape: &DeviceTape) -> Option<String> {
    let Message::Community { community, .. } = Message::parse(tape.sent().last()?).ok()? else { return None };
    String::from_utf8(community.expose().to_vec()).ok()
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
