//! Relays the login of a client (RFC 4252, RFC 4256). The device accepts or refuses it.
//!
//! A signature is valid for one connection only, so it cannot be passed on: the recorder signs with its own key instead.

use std::io;
use std::path::PathBuf;

use fencelab_transcript::Map;
use fencelab_wire::Secret;

use super::message::{
    EXT_INFO, GLOBAL_REQUEST, SshFields, SshMessage, USERAUTH_FAILURE, USERAUTH_INFO_REQUEST,
    USERAUTH_INFO_RESPONSE, USERAUTH_PK_OK, USERAUTH_REQUEST, USERAUTH_SUCCESS,
};
use super::{client_keys, signature};
use crate::link::console::SshIdentity;

const INTERACTIVE: &str = "keyboard-interactive";

/// The relay's decision about one message.
pub(super) enum MessageAction {
    Pass,
    Drop,
    /// The other side gets this message instead.
    Replace(SshMessage),
    /// The sender gets this answer, and the other side gets nothing.
    Answer(SshMessage),
}

/// The state of a client's login, as far as its messages have shown it.
#[derive(Default)]
pub(super) struct LoginState {
    /// The user and the method, for the `open` of each session.
    pub(super) details: Map,
    /// The passwords that the client has sent.
    pub(super) secrets: Vec<Secret>,
    pub(super) is_accepted: bool,
    /// Whether the client has offered a key that the recorder does not have.
    pub(super) lacks_key: bool,
    /// Whether the host key of the device has changed, so that it must get no password.
    pub(super) withholds_passwords: bool,
    identity: Option<SshIdentity>,
    /// The list of the files in which the client's own key is looked for.
    key_list: Option<PathBuf>,
    /// Whether the answer to each of the device's last questions may be shown.
    echoes: Vec<bool>,
    /// The signatures that the device accepts, if it has listed them.
    signatures: String,
}

impl LoginState {
    pub(super) fn new(identity: Option<SshIdentity>) -> Self {
        Self { identity, ..Self::default() }
    }

    pub(super) fn with_key_list(self, key_list: Option<PathBuf>) -> Self {
        Self { key_list, ..self }
    }

    /// Handles a message of the client. `session_ids` are those of the connections to the client and to the device.
    pub(super) fn handle_client_message(
        &mut self,
        message: &[u8],
        session_ids: [&[u8]; 2],
    ) -> io::Result<MessageAction> {
        let mut fields = SshFields(message);
        match fields.byte()? {
            USERAUTH_REQUEST if !self.is_accepted => return self.request(message, fields, session_ids),
            USERAUTH_INFO_RESPONSE if self.is_interactive() => {
                for index in 0..fields.number()? as usize {
                    let answer = fields.string()?;
                    if self.echoes.get(index) != Some(&true) {
                        self.secrets.push(Secret::new(answer));
                    }
                }
            }
            _ => {}
        }
        Ok(MessageAction::Pass)
    }

    /// Handles a message of the device.
    pub(super) fn handle_device_message(&mut self, message: &[u8]) -> io::Result<MessageAction> {
        let mut fields = SshFields(message);
        match fields.byte()? {
            EXT_INFO => {
                for _ in 0..fields.number()? {
                    if let (b"server-sig-algs", list) = (fields.string()?, fields.text()?) {
                        self.signatures = list;
                    }
                }
                return Ok(MessageAction::Drop);
            }
            // The client would remember the keys of the device as those of the recorder.
            GLOBAL_REQUEST if fields.string()?.starts_with(b"hostkeys") => return Ok(MessageAction::Drop),
            USERAUTH_FAILURE => {
                return Ok(MessageAction::Replace(self.refusal(&fields.text()?, fields.flag()?)));
            }
            USERAUTH_SUCCESS => self.is_accepted = true,
            USERAUTH_INFO_REQUEST if self.is_interactive() => {
                let _name_instruction_language = (fields.string()?, fields.string()?, fields.string()?);
                let questions = 0..fields.number()?;
                self.echoes = questions
                    .map(|_| fields.string().and_then(|_| fields.flag()))
                    .collect::<io::Result<_>>()?;
            }
            _ => {}
        }
        Ok(MessageAction::Pass)
    }

    /// Handles an attempt to log in. A password is noted and passed on, and a signature is replaced by one of our own key.
    fn request(
        &mut self,
        message: &[u8],
        mut fields: SshFields<'_>,
        [client_session, session_id]: [&[u8]; 2],
    ) -> io::Result<MessageAction> {
        let user = fields.string()?;
        let service = fields.string()?;
        let method = fields.text()?;
        self.details.insert("user".to_owned(), String::from_utf8_lossy(user).into());
        self.details.insert("auth".to_owned(), method.as_str().into());
        let key = match method.as_str() {
            "publickey" => {
                offered_key(message, SshFields(fields.0), client_session)?.and_then(|it| self.private_key(it))
            }
            _ => None,
        };
        Ok(match (method.as_str(), &key) {
            ("password" | INTERACTIVE, _) if self.withholds_passwords => {
                MessageAction::Answer(self.refusal("publickey", false))
            }
            ("password", _) => {
                let is_change = fields.flag()?;
                self.secrets.push(Secret::new(fields.string()?));
                if is_change {
                    // The new password follows the old one.
                    self.secrets.push(Secret::new(fields.string()?));
                }
                MessageAction::Pass
            }
            ("publickey", None) => {
                self.lacks_key = true;
                MessageAction::Answer(self.refusal("publickey,password,keyboard-interactive", false))
            }
            ("publickey", Some(key)) => {
                let has_signature = fields.flag()?;
                if !has_signature {
                    // The client asks whether it is worth signing.
                    return Ok(MessageAction::Answer(SshMessage::new(USERAUTH_PK_OK).bytes(fields.0)));
                }
                let kind = key.algorithm();
                let stronger =
                    ["rsa-sha2-512", "rsa-sha2-256"].into_iter().find(|name| self.signatures.contains(name));
                let algorithm = match stronger {
                    Some(name) if key.key_data().is_rsa() => name,
                    _ => kind.as_str(),
                };
                let request =
                    SshMessage::new(USERAUTH_REQUEST).string(user).string(service).string("publickey");
                let request = request.flag(true).string(algorithm).string(signature::public(key)?);
                let signed = SshMessage::default().string(session_id).bytes(&request.0);
                MessageAction::Replace(request.string(signature::sign(key, algorithm, &signed.0)?))
            }
            _ => MessageAction::Pass,
        })
    }

    /// Returns a refusal that lists those of the methods that work through the recorder.
    fn refusal(&self, methods: &str, is_partial_success: bool) -> SshMessage {
        let has_keys = self.identity.is_some() || self.key_list.is_some();
        let works = |method: &&str| match *method {
            "password" | INTERACTIVE => !self.withholds_passwords,
            other => other == "publickey" && has_keys,
        };
        let methods: Vec<&str> = methods.split(',').filter(works).collect();
        SshMessage::new(USERAUTH_FAILURE).string(methods.join(",")).flag(is_partial_success)
    }

    /// Returns the private half of the client's key. The recorder never logs in with another key than the client's.
    fn private_key(&self, public: &[u8]) -> Option<SshIdentity> {
        let given = self.identity.clone().filter(|key| signature::public(key).is_ok_and(|own| own == public));
        given.or_else(|| client_keys::find(self.key_list.as_ref()?, public))
    }

    fn is_interactive(&self) -> bool {
        self.details.get("auth").is_some_and(|method| method == INTERACTIVE)
    }
}

/// Returns the public key that a client offers. A client that signs must prove that it has the key,
/// or anybody who knows the public half could log in through the recorder.
fn offered_key<'a>(
    message: &[u8],
    mut fields: SshFields<'a>,
    session_id: &[u8],
) -> io::Result<Option<&'a [u8]>> {
    let (has_signature, _algorithm, public) = (fields.flag()?, fields.string()?, fields.string()?);
    let signed = SshMessage::default().string(session_id).bytes(&message[..message.len() - fields.0.len()]);
    if has_signature && signature::verify(public, &signed.0, fields.string()?).is_err() {
        return Ok(None);
    }
    Ok(Some(public))
}
