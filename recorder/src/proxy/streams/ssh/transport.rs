//! One end of the transport layer of SSH (RFC 4253), without I/O: bytes on one side, whole messages on the other.
//!
//! The agents and the emulated devices use `russh`. The recorder cannot, because that library neither shows nor sends messages
//! that it does not know, such as a break. All ciphers, hashes, curves and signatures come from libraries.

mod agreement;
mod exchange;
mod offer;
mod packets;

use std::io;

use super::message::{
    DEBUG, DISCONNECT, EXT_INFO, IGNORE, KEX_LAST, KEXINIT, NEWKEYS, SshFields, SshMessage, UNIMPLEMENTED,
    invalid,
};
use exchange::KeyExchange;
use packets::{PacketCodec, PacketProtection};

const VERSION: &[u8] = b"SSH-2.0-fencelab";
/// The number of bytes within which a peer must state its version.
const GREETING_MAX: usize = 64 << 10;
/// The number of messages that may wait for a key exchange.
const HELD_MAX: usize = 16_384;

/// The role of this end of the connection.
#[derive(Clone, Copy, Eq, PartialEq)]
pub(super) enum SshRole {
    Client,
    Server,
}

impl SshRole {
    fn client_first<'a>(self, ours: &'a [u8], theirs: &'a [u8]) -> [&'a [u8]; 2] {
        if self == Self::Client { [ours, theirs] } else { [theirs, ours] }
    }
}

/// The progress of the version and key exchanges.
#[derive(Default)]
enum TransportState {
    /// The version of the peer is due.
    #[default]
    Greeting,
    /// This is our offer, and the peer's is due.
    Offered(Vec<u8>),
    Exchanging(Box<KeyExchange>),
    /// We send with the new keys, and the peer is about to use these.
    Switching(PacketProtection),
    Ready,
}

/// One end of an SSH connection. It must not be used after an error.
pub(super) struct SshTransport {
    /// The bytes from the peer that have not been processed.
    pub(super) input: Vec<u8>,
    /// The bytes that have to be sent to the peer.
    pub(super) output: Vec<u8>,
    role: SshRole,
    state: TransportState,
    peer_version: Vec<u8>,
    session_id: Vec<u8>,
    /// The key with which the server has signed the first exchange.
    host_key: Vec<u8>,
    /// The types of host keys that a client asks for first.
    preferred_types: Vec<String>,
    /// Whether both ends have agreed on OpenSSH's strict key exchange, which keeps others from inserting packets.
    is_strict: bool,
    incoming: PacketCodec,
    outgoing: PacketCodec,
    /// Messages that wait for the end of a key exchange.
    held: Vec<Vec<u8>>,
}

impl SshTransport {
    pub(super) fn new(role: SshRole) -> Self {
        Self {
            input: Vec::new(),
            output: [VERSION, b"\r\n"].concat(),
            role,
            state: TransportState::Greeting,
            peer_version: Vec::new(),
            session_id: Vec::new(),
            host_key: Vec::new(),
            preferred_types: Vec::new(),
            is_strict: false,
            incoming: PacketCodec::default(),
            outgoing: PacketCodec::default(),
            held: Vec::new(),
        }
    }

    pub(super) fn preferring(self, preferred_types: Vec<String>) -> Self {
        Self { preferred_types, ..self }
    }

    pub(super) fn host_key(&self) -> &[u8] {
        &self.host_key
    }

    /// Returns whether the first key exchange is complete.
    pub(super) fn is_established(&self) -> bool {
        !matches!(self.incoming.protection, PacketProtection::None)
    }

    /// Returns what a user's signature is bound to.
    pub(super) fn session_id(&self) -> &[u8] {
        &self.session_id
    }

    /// Sends a message as soon as it can be encrypted.
    pub(super) fn send(&mut self, message: Vec<u8>) -> io::Result<()> {
        if matches!(self.state, TransportState::Ready | TransportState::Switching(_)) {
            return self.write(&message);
        }
        if self.held.len() >= HELD_MAX {
            return Err(invalid("the peer does not complete its key exchange"));
        }
        self.held.push(message);
        Ok(())
    }

    /// Returns the next message of the input that is not part of a key exchange.
    pub(super) fn receive(&mut self) -> io::Result<Option<Vec<u8>>> {
        if matches!(self.state, TransportState::Greeting) {
            let has_version = self.read_version()?;
            if !has_version {
                return Ok(None);
            }
        }
        while let Some(message) = self.incoming.open(&mut self.input)? {
            let mut fields = SshFields(&message);
            match fields.byte()? {
                kind @ KEXINIT..=KEX_LAST => self.state = self.exchange_keys(kind, &message)?,
                _ if self.is_established() => return Ok(Some(message)),
                // Strict key exchange forbids these before the keys exist, because inserting one would shift
                // the sequence numbers.
                IGNORE | UNIMPLEMENTED | DEBUG if !self.is_strict => {}
                DISCONNECT => {
                    fields.number()?;
                    return Err(invalid(format!("the peer disconnects: {:?}", fields.text()?)));
                }
                kind => return Err(invalid(format!("message {kind} arrives before the keys are exchanged"))),
            }
        }
        Ok(None)
    }

    /// Takes the peer's version from the input, and sends our offer. Other lines may come before the version. Returns false if
    /// it has not arrived yet.
    fn read_version(&mut self) -> io::Result<bool> {
        let mut end = 0;
        let mut lines = self.input.split_inclusive(|byte| *byte == b'\n').inspect(|line| end += line.len());
        let Some(line) = lines.find(|line| line.starts_with(b"SSH-") && line.ends_with(b"\n")) else {
            return if end > GREETING_MAX { Err(invalid("the peer does not speak SSH")) } else { Ok(false) };
        };
        if !line.starts_with(b"SSH-2.0-") && !line.starts_with(b"SSH-1.99-") {
            return Err(invalid("the peer does not speak version 2 of SSH"));
        }
        self.peer_version = line.strip_suffix(b"\r\n").unwrap_or(&line[..line.len() - 1]).to_vec();
        self.input.drain(..end);
        self.state = TransportState::Offered(self.offer()?);
        Ok(true)
    }

    /// Sends our offer of algorithms, and returns it.
    fn offer(&mut self) -> io::Result<Vec<u8>> {
        let offer = offer::our_offer(self.role, &self.preferred_types)?;
        self.write(&offer).map(|()| offer)
    }

    /// Takes a message of a key exchange, and returns the next state.
    fn exchange_keys(&mut self, kind: u8, message: &[u8]) -> io::Result<TransportState> {
        match (std::mem::take(&mut self.state), kind) {
            (TransportState::Offered(ours), KEXINIT) => self.begin_exchange(&ours, message),
            // The peer wants new keys, and we have yet to send our offer.
            (TransportState::Ready, KEXINIT) => {
                self.offer().and_then(|ours| self.begin_exchange(&ours, message))
            }
            (TransportState::Exchanging(exchange), _) => self.continue_exchange(exchange, message),
            (TransportState::Switching(protection), NEWKEYS) => {
                switch_keys(&mut self.incoming, protection, self.is_strict);
                Ok(TransportState::Ready)
            }
            _ => Err(invalid(format!("message {kind} is out of place"))),
        }
    }

    /// Starts a key exchange when both offers are known.
    fn begin_exchange(&mut self, ours: &[u8], theirs: &[u8]) -> io::Result<TransportState> {
        let versions = self.role.client_first(VERSION, &self.peer_version);
        let exchange = KeyExchange::new(self.role, versions, self.role.client_first(ours, theirs))?;
        if !self.is_established() {
            self.is_strict = exchange.chosen.is_strict;
            // In strict mode the offer must be the peer's very first packet.
            if self.is_strict && self.incoming.sequence != 1 {
                return Err(invalid("a packet arrived before the offer of algorithms"));
            }
            if self.role == SshRole::Server && exchange.chosen.accepts_extensions {
                // Without this list, today's clients do not try their RSA keys.
                let extensions =
                    SshMessage::new(EXT_INFO).number(1).string("server-sig-algs").string(offer::SIGNATURES);
                self.held.insert(0, extensions.0);
            }
        }
        if self.role == SshRole::Client {
            self.write(&exchange.request().0)?;
        }
        Ok(TransportState::Exchanging(Box::new(exchange)))
    }

    /// Handles one message of a running key exchange, and switches our keys when it completes.
    fn continue_exchange(
        &mut self,
        mut exchange: Box<KeyExchange>,
        message: &[u8],
    ) -> io::Result<TransportState> {
        if exchange.chosen.is_guessed_wrong {
            // The peer has sent this message in advance for a method that was not chosen, so it is ignored (RFC 4253, 7.1).
            exchange.chosen.is_guessed_wrong = false;
            return Ok(TransportState::Exchanging(exchange));
        }
        let (answer, agreed) = exchange.receive(message)?;
        if let Some(answer) = answer {
            self.write(&answer.0)?;
        }
        let Some(agreed) = agreed else { return Ok(TransportState::Exchanging(exchange)) };
        // The hash of the first exchange remains the session id when keys are exchanged again (RFC 4253,
        // 7.2).
        if self.session_id.is_empty() {
            self.session_id.clone_from(&agreed.hash);
            self.host_key.clone_from(&agreed.host_key);
        }
        self.write(&[NEWKEYS])?;
        // Each direction switches at its own NEWKEYS: ours now, and the peer's when its message arrives.
        switch_keys(
            &mut self.outgoing,
            exchange.protection(&agreed, &self.session_id, true)?,
            self.is_strict,
        );
        std::mem::take(&mut self.held).iter().try_for_each(|message| self.write(message))?;
        exchange.protection(&agreed, &self.session_id, false).map(TransportState::Switching)
    }

    fn write(&mut self, message: &[u8]) -> io::Result<()> {
        self.outgoing.seal(message).map(|packet| self.output.extend(packet))
    }
}

/// Switches one direction to new keys. Strict key exchange also restarts its sequence numbers.
fn switch_keys(packets: &mut PacketCodec, protection: PacketProtection, is_strict: bool) {
    packets.protection = protection;
    if is_strict {
        packets.sequence = 0;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns what a server receives if one byte of what end `changed` sends is inverted.
    fn received(changed: usize, offset: usize) -> io::Result<Vec<Vec<u8>>> {
        let mut ends = [SshTransport::new(SshRole::Client), SshTransport::new(SshRole::Server)];
        ends[0].send(b"password".to_vec())?;
        let mut sent = 0;
        let mut messages = Vec::new();
        for from in [0, 1, 0, 1, 0] {
            let mut bytes = std::mem::take(&mut ends[from].output);
            assert!(!bytes.windows(8).any(|word| word == b"password"));
            if from == changed {
                bytes
                    .iter_mut()
                    .zip(sent..)
                    .filter(|(_, at)| *at == offset)
                    .for_each(|(byte, _)| *byte = !*byte);
                sent += bytes.len();
            }
            ends[1 - from].input.extend(bytes);
            while let Some(message) = ends[1 - from].receive()? {
                messages.extend((from == 0).then_some(message));
            }
        }
        Ok(messages)
    }

    #[test]
    fn a_changed_handshake_delivers_nothing() {
        assert_eq!(received(0, usize::MAX).unwrap(), [b"password"]);
        // These are the version, the head of the first packet, and the lists of algorithms.
        for offset in (0..22).chain((23..900).step_by(41)) {
            for end in [0, 1] {
                assert!(received(end, offset).unwrap_or_default().is_empty(), "end {end}, byte {offset}");
            }
        }
    }
}
