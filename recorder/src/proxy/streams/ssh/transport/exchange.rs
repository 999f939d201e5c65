//! One key exchange of SSH, from the two offers of algorithms to the new keys (RFC 4253, 7.2 and 8; RFC 4419; RFC 5656, 4).
//!
//! It has these steps:
//!
//! 1. Only if the method has no fixed group, the client asks for a group and the server sends one.
//! 2. The client sends its ephemeral public value.
//! 3. The server replies with its host key, its own public value, and its signature of the exchange hash.
//!
//! Both ends then derive the keys of the connection from the shared secret and that hash.

use std::io;

use ring::digest::digest;

use super::super::message::{SshFields, SshMessage, invalid, mpint};
use super::super::signature;
use super::SshRole;
use super::agreement::{EphemeralKey, GROUP_BITS, KexGroup, group_of_at_least};
use super::offer::ChosenAlgorithms;
use super::packets::{KeyMaterial, PacketProtection};

// The numbers of the messages for a method with a fixed group or curve.
const KEX_INIT: u8 = 30;
const KEX_REPLY: u8 = 31;
// The numbers of the messages for a method with a negotiated group. Each method has its own meaning for these numbers.
const GEX_GROUP: u8 = 31;
const GEX_INIT: u8 = 32;
const GEX_REPLY: u8 = 33;
const GEX_REQUEST: u8 = 34;

/// The size of the three numbers in a request for a group: its least, preferred and largest size.
const GROUP_SIZES_BYTES: usize = 12;

/// A key exchange in progress.
pub(super) struct KeyExchange {
    pub(super) chosen: ChosenAlgorithms,
    role: SshRole,
    /// The start of the input of the exchange hash: the versions and the offers of both ends.
    prologue: SshMessage,
    /// The part of that input which describes a negotiated group. It is empty for a fixed group.
    group: SshMessage,
    /// Our key pair. It is `None` while the group is unknown.
    ephemeral: Option<EphemeralKey>,
}

/// The shared secret and the exchange hash that a key exchange produces.
pub(super) struct KexResult {
    secret: Vec<u8>,
    pub(super) hash: Vec<u8>,
    pub(super) host_key: Vec<u8>,
}

impl KeyExchange {
    /// Starts an exchange. In both arrays, the client's item comes first.
    pub(super) fn new(role: SshRole, versions: [&[u8]; 2], offers: [&[u8]; 2]) -> io::Result<Self> {
        let [client_offer, server_offer] = offers;
        let chosen = ChosenAlgorithms::new(client_offer, server_offer)?;
        let prologue = versions.into_iter().chain(offers).fold(SshMessage::default(), SshMessage::string);
        Ok(Self {
            ephemeral: EphemeralKey::new(chosen.method.group)?,
            chosen,
            role,
            prologue,
            group: SshMessage::default(),
        })
    }

    /// Returns what a client sends next: its public value, or a request for a group if there is none yet.
    pub(super) fn request(&self) -> SshMessage {
        match &self.ephemeral {
            Some(ephemeral) => SshMessage::new(self.init_number()).string(&ephemeral.public),
            None => GROUP_BITS.into_iter().fold(SshMessage::new(GEX_REQUEST), SshMessage::number),
        }
    }

    /// Takes a message of the peer. Returns the answer, and the result if the exchange is complete.
    pub(super) fn receive(&mut self, message: &[u8]) -> io::Result<(Option<SshMessage>, Option<KexResult>)> {
        let mut fields = SshFields(message);

        // Without an ephemeral key the group is still being negotiated (RFC 4419). With one, the public
        // values are exchanged.
        match (self.role, self.ephemeral.take(), fields.byte()?) {
            (SshRole::Server, None, GEX_REQUEST) => Ok((Some(self.answer_group_request(fields)?), None)),
            (SshRole::Client, None, GEX_GROUP) => {
                let prime = fields.string()?;
                let generator = fields.string()?;
                self.use_group(GROUP_BITS.map(u32::to_be_bytes).as_flattened(), prime, generator)?;
                Ok((Some(self.request()), None))
            }
            (SshRole::Server, Some(ours), kind) if kind == self.init_number() => {
                let (reply, agreed) = self.answer_init(ours, fields)?;
                Ok((Some(reply), Some(agreed)))
            }
            (SshRole::Client, Some(ours), kind) if kind == self.reply_number() => {
                Ok((None, Some(self.check_reply(ours, fields)?)))
            }
            (_, _, kind) => Err(invalid(format!("message {kind} is out of place in the key exchange"))),
        }
    }

    /// As the server, chooses a group and returns the message that describes it.
    fn answer_group_request(&mut self, mut fields: SshFields<'_>) -> io::Result<SshMessage> {
        let sizes = fields.bytes(GROUP_SIZES_BYTES)?;
        let least_bits = SshFields(sizes).number()?;
        let group = group_of_at_least(least_bits);
        let prime = mpint(&group.prime);
        let generator = mpint(&group.generator);
        self.use_group(sizes, &prime, &generator)?;
        Ok(SshMessage::new(GEX_GROUP).string(prime).string(generator))
    }

    /// As the server, takes the client's public value, and returns the signed reply and the result.
    fn answer_init(
        &self,
        ours: EphemeralKey,
        mut fields: SshFields<'_>,
    ) -> io::Result<(SshMessage, KexResult)> {
        let is_rsa = self.chosen.signature.contains("rsa");
        let host_key = fencelab_link::ssh::keys().into_iter().find(|key| key.algorithm().is_rsa() == is_rsa);
        let host_key =
            host_key.ok_or_else(|| io::Error::other("the recorder has no host key of that type"))?;
        let public_host_key = signature::public(&host_key)?;

        let reply = SshMessage::new(self.reply_number()).string(&public_host_key).string(&ours.public);
        let client_public = fields.string()?;
        let agreed = self.agree(&public_host_key, ours, client_public)?;
        let signature = signature::sign(&host_key, &self.chosen.signature, &agreed.hash)?;
        Ok((reply.string(signature), agreed))
    }

    /// As the client, takes the server's reply, checks its signature, and returns the result.
    fn check_reply(&self, ours: EphemeralKey, mut fields: SshFields<'_>) -> io::Result<KexResult> {
        // The relay decides whether the key is trusted, before it passes anything on.
        let public_host_key = fields.string()?;
        let server_public = fields.string()?;
        let agreed = self.agree(public_host_key, ours, server_public)?;
        signature::verify(public_host_key, &agreed.hash, fields.string()?)?;
        Ok(agreed)
    }

    /// Returns the protection of the packets that we send if `sends` is true, and otherwise of those that we receive.
    pub(super) fn protection(
        &self,
        agreed: &KexResult,
        session_id: &[u8],
        sends: bool,
    ) -> io::Result<PacketProtection> {
        let is_from_server = sends == (self.role == SshRole::Server);
        // These letters derive the IV, the cipher key and the MAC key of each direction (RFC 4253, 7.2).
        let letters = if is_from_server { *b"BDF" } else { *b"ACE" };
        let keys = letters.map(|letter| self.derive_key(agreed, session_id, letter));
        let (cipher, mac) = self.chosen.ciphers[usize::from(is_from_server)];
        PacketProtection::new(cipher, mac, keys, sends)
    }

    /// Derives one key. If a single hash is too short, the key is extended by hashing what exists so far (RFC 4253, 7.2).
    fn derive_key(&self, agreed: &KexResult, session_id: &[u8], letter: u8) -> KeyMaterial {
        let prefix = SshMessage::default().string(&agreed.secret).bytes(&agreed.hash);
        let mut key = self.hash(&prefix.clone().bytes(&[letter]).bytes(session_id));
        while key.len() < size_of::<KeyMaterial>() {
            let extension = self.hash(&prefix.clone().bytes(&key));
            key.extend(extension);
        }
        std::array::from_fn(|index| key[index])
    }

    fn hash(&self, input: &SshMessage) -> Vec<u8> {
        digest(self.chosen.method.hash, &input.0).as_ref().to_vec()
    }

    /// Returns the number of the message with the client's public value.
    fn init_number(&self) -> u8 {
        if matches!(self.chosen.method.group, KexGroup::Negotiated) { GEX_INIT } else { KEX_INIT }
    }

    /// Returns the number of the message with the server's public value.
    fn reply_number(&self) -> u8 {
        if matches!(self.chosen.method.group, KexGroup::Negotiated) { GEX_REPLY } else { KEX_REPLY }
    }

    /// Notes the negotiated group for the exchange hash, and creates our key pair in it.
    fn use_group(&mut self, sizes: &[u8], prime: &[u8], generator: &[u8]) -> io::Result<()> {
        self.group = SshMessage::default().bytes(sizes).string(prime).string(generator);
        self.ephemeral = Some(EphemeralKey::modular(prime, generator)?);
        Ok(())
    }

    /// Computes the shared secret and the exchange hash, which the server signs.
    fn agree(&self, host_key: &[u8], ours: EphemeralKey, theirs: &[u8]) -> io::Result<KexResult> {
        let [client, server] = self.role.client_first(&ours.public, theirs);
        let hash_input =
            self.prologue.clone().string(host_key).bytes(&self.group.0).string(client).string(server);
        let secret = ours.agree(theirs)?;
        Ok(KexResult { hash: self.hash(&hash_input.string(&secret)), secret, host_key: host_key.to_vec() })
    }
}
