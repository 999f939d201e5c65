//! booth's messages: a header of twelve words, a body, and a signature if there is a key.

use std::fmt;
use std::time::Duration;

use anyhow::{Context, ensure};
use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;

use crate::config::Config;

/// The size of a header.
pub const HEADER: usize = 48;
const START: [u32; 2] = [0x5f1b_a08c, 0x0001_0003];
const SHA1: u32 = 2;
const NAME: usize = 64;

/// A command, a reason or a result, as four letters.
#[derive(Clone, Copy, Default, Eq, PartialEq)]
pub struct Code(pub(crate) u32);

macro_rules! codes {
    ($($name:ident $letters:literal $meaning:literal,)*) => {
        impl Code {
            $(#[doc = $meaning] pub const $name: Self = Self(u32::from_be_bytes(*$letters));)*
        }

        impl fmt::Debug for Code {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                match *self {
                    $(Self::$name => f.write_str($meaning),)*
                    _ => write!(f, "{}", self.0.to_be_bytes().escape_ascii()),
                }
            }
        }
    };
}

codes! {
    OK b"\0\0\0\0" "ok",
    ASK_STATE b"Stat" "request for the state",
    STATE b"MIdx" "state",
    ASK_VOTE b"RVot" "request for a vote",
    VOTE b"VtFr" "vote",
    HEARTBEAT b"HrtB" "heartbeat",
    UPDATE b"UpdE" "update",
    REVOCATION b"Revk" "revocation",
    ACK b"Ack." "acknowledgement",
    REJECTION b"RJC!" "rejection",
    LIST b"CLst" "list",
    GRANT b"CGnt" "grant",
    REVOKE b"CRvk" "revoke",
    PEERS b"Peer" "peers",
    SET b"ASet" "set an attribute",
    GET b"AGet" "get an attribute",
    DELETE b"ADel" "delete an attribute",
    ATTRIBUTES b"ALst" "list the attributes",
    RESULT b"Rslt" "result",
    ADMINISTRATOR b"Admn" "an administrator wants it",
    LOST b"TLst" "the lease has ended",
    AGAIN b"Racq" "the site had it before",
    LOCAL_FAILURE b"LocF" "the site cannot keep it",
    STEPPED_DOWN b"Spdn" "the holder has released it",
    OLD_TERM b"TOdt" "the term is too low",
    STILL_VALID b"TVld" "another site has a lease",
    REVOKED b"Outd" "the ticket was revoked",
    MORE b"More" "the daemon is asking the other members",
    PENDING b"Pend" "a site does not answer, so the grant waits until any lease there has ended",
    FAILED b"Fail" "the request has failed; check `peers` and the log of the daemon",
    UNKNOWN b"IArg" "the daemon has no such ticket",
    NO_ATTRIBUTE b"NAtr" "the ticket has no such attribute",
    HANDLER b"XPrg" "the before-acquire-handler has failed",
    PREREQUISITE b"APrq" "an attr-prereq does not hold",
    IDLE b"Tidl" "the ticket is not granted",
    TAKEN b"Over" "the ticket is granted already; revoke it first",
    ELSEWHERE b"Redr" "another site holds the ticket",
    UNSIGNED b"Auth" "the daemon has another key, or its clock differs too much",
}

/// What a message says about a ticket. Members are given by their position in the configuration.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct Message {
    /// What it is.
    pub command: Code,
    /// What it answers.
    pub request: Code,
    /// The flags of a client. Between members booth sends 0, and we send the number of a round, which our answers repeat.
    pub options: u32,
    /// Why it is sent.
    pub reason: Code,
    /// The result. In our requests for votes, where booth ignores it, it is the last term that the candidate knows.
    pub result: Code,
    /// The holder, or the site that is voted for.
    pub leader: Option<usize>,
    /// The term.
    pub term: u32,
    /// The rest of the lease.
    pub valid_for: Duration,
}

/// What follows the header.
#[derive(Clone, Copy)]
pub enum Body<'a> {
    /// The name and state of a ticket.
    Ticket(&'a str),
    /// The ticket, name and value of an attribute.
    Attribute([&'a str; 3]),
    /// A text for a client, which follows the signature.
    Text(&'a str),
}

/// A message that has been read.
#[derive(Debug)]
pub struct Packet {
    /// The member that has sent it.
    pub from: Option<usize>,
    /// When it was signed, since 1970.
    pub signed: Option<Duration>,
    /// What it says.
    pub message: Message,
    /// The ticket, and the name and value of an attribute.
    pub names: [String; 3],
}

/// Reads and writes the messages of one configuration.
pub struct Codec {
    /// The configuration.
    pub config: Config,
    key: Option<Hmac<Sha1>>,
}

fn word(bytes: &[u8], index: usize) -> u32 {
    bytes.as_chunks().0.get(index).copied().map_or(0, u32::from_be_bytes)
}

/// Returns the size of the message that starts with this header.
#[must_use]
pub fn size(header: &[u8]) -> usize {
    word(header, 6) as usize
}

impl Codec {
    /// Takes a configuration and the content of its `authfile`.
    ///
    /// # Errors
    /// The key is too short.
    pub fn new(config: Config, authfile: Option<&[u8]>) -> anyhow::Result<Self> {
        let key = authfile
            .map(|bytes| &bytes[..bytes.len().min(64)])
            .map(|key| if key.is_ascii() { key.trim_ascii() } else { key });
        ensure!(key.is_none_or(|key| key.len() >= 8), "the authfile must have 8 bytes or more");
        ensure!(
            key.is_none_or(|key| key[0] != 0),
            "booth signs nothing with a key that starts with a zero byte; make a new authfile"
        );
        Ok(Self { config, key: key.map(Hmac::new_from_slice).transpose()? })
    }

    /// Returns the size of a message without a body.
    #[must_use]
    pub fn frame(&self) -> usize {
        HEADER + if self.key.is_some() { 28 } else { 0 }
    }

    /// Writes a message at a time since 1970.
    #[must_use]
    pub fn encode(&self, clock: Duration, from: usize, message: &Message, body: Body<'_>) -> Vec<u8> {
        let padded = |text: &str, size| {
            text.bytes().take(size - 1).chain(std::iter::repeat(0)).take(size).collect::<Vec<u8>>()
        };
        let id = |member: usize| self.config.members[member].id();
        let valid_for = u32::try_from(message.valid_for.as_millis().div_ceil(self.config.unit.as_millis()))
            .unwrap_or(u32::MAX);
        let state = [message.leader.map_or(u32::MAX, id), message.term, valid_for];
        let (body, text) = match body {
            Body::Ticket(name) => ([padded(name, NAME), state.map(u32::to_be_bytes).concat()].concat(), ""),
            Body::Attribute([ticket, name, value]) => {
                ([padded(ticket, NAME), padded(name, NAME), padded(value, 2 * NAME)].concat(), "")
            }
            Body::Text(text) => (Vec::new(), text),
        };
        let Message { command, request, options, reason, result, .. } = *message;
        let start = [
            self.key.is_some().into(),
            clock.as_secs() as u32,
            clock.subsec_micros(),
            START[0],
            START[1],
            id(from),
        ];
        let rest = [
            (self.frame() + body.len() + text.len()) as u32,
            command.0,
            request.0,
            options,
            reason.0,
            result.0,
        ];
        let mut bytes: Vec<u8> =
            start.into_iter().chain(rest).flat_map(u32::to_be_bytes).chain(body).collect();
        if let Some(key) = &self.key {
            let signature = key.clone().chain_update(&bytes).finalize().into_bytes();
            bytes.extend([&SHA1.to_be_bytes(), &signature[..], &[0; 4]].concat());
        }
        bytes.extend(text.bytes());
        bytes
    }

    /// Reads a message without its text.
    ///
    /// # Errors
    /// It is not one of booth, or is not signed with the key.
    pub fn decode(&self, mut bytes: &[u8]) -> anyhow::Result<Packet> {
        ensure!(
            bytes.len() >= HEADER && [word(bytes, 3), word(bytes, 4)] == START,
            "this is no message of booth 1"
        );
        if let Some(key) = &self.key {
            let (signed, tail) = bytes.split_last_chunk::<28>().context("the signature is missing")?;
            let is_right = key.clone().chain_update(signed).verify_slice(&tail[4..24]).is_ok();
            ensure!(is_right, "the signature is wrong; all members need the same authfile");
            bytes = signed;
        }
        let word = |index| word(bytes, index);
        let name = |(at, size)| {
            String::from_utf8_lossy(
                &bytes
                    .iter()
                    .copied()
                    .skip(HEADER + at)
                    .take(size)
                    .take_while(|byte| *byte != 0)
                    .collect::<Vec<_>>(),
            )
            .into_owned()
        };
        Ok(Packet {
            from: self.config.member(word(5)),
            signed: self
                .key
                .is_some()
                .then(|| Duration::from_secs(word(1).into()) + Duration::from_micros(word(2).into())),
            message: Message {
                command: Code(word(7)),
                request: Code(word(8)),
                options: word(9),
                reason: Code(word(10)),
                result: Code(word(11)),
                leader: self.config.member(word(28)),
                term: word(29),
                valid_for: self.config.unit * word(30),
            },
            names: [(0, NAME), (NAME, NAME), (2 * NAME, 2 * NAME)].map(name),
        })
    }
}
