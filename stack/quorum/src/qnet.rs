//! The messages between a quorum device and its arbiter, as corosync-qnetd defines them.

use anyhow::bail;

use crate::Nodes;

/// The TCP port of an arbiter.
pub const PORT: u16 = 5403;
pub(crate) const SIZE_MAX: u32 = 1 << 15;

/// The types of messages. The reply to each request has the next number.
pub(crate) mod kind {
    pub(crate) const PREINIT: u16 = 0;
    pub(crate) const PREINIT_REPLY: u16 = 1;
    pub(crate) const INIT: u16 = 3;
    pub(crate) const INIT_REPLY: u16 = 4;
    pub(crate) const ERROR: u16 = 5;
    pub(crate) const SET_OPTION: u16 = 6;
    pub(crate) const ECHO: u16 = 8;
    pub(crate) const ECHO_REPLY: u16 = 9;
    pub(crate) const NODE_LIST: u16 = 10;
    pub(crate) const ASK: u16 = 12;
    pub(crate) const VOTE: u16 = 14;
    pub(crate) const VOTE_REPLY: u16 = 15;
    pub(crate) const HEURISTICS: u16 = 16;
    pub(crate) const LAST: u16 = 17;
}

/// The type of a field, and its size if it is a number.
#[derive(Clone, Copy)]
pub(crate) struct Field(pub(crate) u16, usize);

impl Field {
    pub(crate) const SEQUENCE: Self = Self(0, 4);
    pub(crate) const CLUSTER: Self = Self(1, 0);
    pub(crate) const TLS: Self = Self(2, 1);
    pub(crate) const NEEDS_CERTIFICATE: Self = Self(3, 1);
    pub(crate) const KINDS: Self = Self(4, 0);
    pub(crate) const FIELDS: Self = Self(5, 0);
    pub(crate) const ERROR: Self = Self(6, 2);
    pub(crate) const REQUEST_MAX: Self = Self(7, 4);
    pub(crate) const REPLY_MAX: Self = Self(8, 4);
    pub(crate) const NODE_ID: Self = Self(9, 4);
    pub(crate) const ALGORITHMS: Self = Self(10, 0);
    pub(crate) const ALGORITHM: Self = Self(11, 2);
    pub(crate) const HEARTBEAT: Self = Self(12, 4);
    pub(crate) const RING: Self = Self(13, 12);
    const NODE: Self = Self(17, 0);
    pub(crate) const LIST: Self = Self(18, 1);
    pub(crate) const VOTE: Self = Self(19, 1);
    pub(crate) const TIE_BREAKER: Self = Self(21, 5);
    pub(crate) const HEURISTICS: Self = Self(22, 1);
    pub(crate) const KEEP_ACTIVE: Self = Self(23, 1);
}

/// The values of fields.
pub(crate) mod value {
    pub(crate) const FFSPLIT: u16 = 1;
    pub(crate) const LMS: u16 = 3;
    pub(crate) const FIRST_CONFIGURATION: u8 = 0;
    pub(crate) const MEMBERSHIP: u8 = 2;
    /// This is a vote, or the result of heuristics.
    pub(crate) const YES: u8 = 1;
    pub(crate) const NO: u8 = 2;
    pub(crate) const WAIT: u8 = 4;
    pub(crate) const UNCHANGED: u8 = 5;
    pub(crate) const LOWEST: u64 = 1 << 32;
    pub(crate) const HIGHEST: u64 = 2 << 32;
    /// The node's id is added to this.
    pub(crate) const NAMED: u64 = 3 << 32;
}

/// Why an arbiter refuses a message: the code, and what it means.
pub(crate) type Refusal = (u16, &'static str);

pub(crate) mod refusal {
    use super::Refusal;

    pub(crate) const TLS: Refusal = (3, "the arbiter requires TLS, which this device does not support");
    pub(crate) const INCOMPLETE: Refusal = (7, "a field is missing");
    pub(crate) const UNEXPECTED: Refusal = (8, "the message is not expected now");
    pub(crate) const ALGORITHM: Refusal = (12, "the algorithm must be ffsplit or lms");
    pub(crate) const HEARTBEAT: Refusal = (13, "the heartbeat must be between 1 and 120 s");
    pub(crate) const OTHER_TIE_BREAKER: Refusal = (15, "other nodes have another tie_breaker");
    pub(crate) const OTHER_ALGORITHM: Refusal = (16, "other nodes have another algorithm");
    pub(crate) const DUPLICATE: Refusal = (17, "a node with this id and cluster_name is connected already");
    pub(crate) const ALL: [Refusal; 8] =
        [TLS, INCOMPLETE, UNEXPECTED, ALGORITHM, HEARTBEAT, OTHER_TIE_BREAKER, OTHER_ALGORITHM, DUPLICATE];
}

/// A membership of corosync.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct Ring {
    /// The id of its representative, followed by 64 bits of its sequence number.
    pub id: u128,
    /// Its nodes.
    pub members: Nodes,
}

/// A message.
#[derive(Clone, Debug)]
pub struct Message {
    pub(crate) kind: u16,
    body: Vec<u8>,
}

impl Message {
    pub(crate) fn new(kind: u16) -> Self {
        Self { kind, body: Vec::new() }
    }

    pub(crate) fn with_bytes(mut self, field: Field, value: &[u8]) -> Self {
        self.body.extend([&field.0.to_be_bytes(), &(value.len() as u16).to_be_bytes(), value].concat());
        self
    }

    pub(crate) fn with(self, field: Field, value: impl Into<u128>) -> Self {
        self.with_bytes(field, &value.into().to_be_bytes()[16 - field.1..])
    }

    pub(crate) fn with_list(self, field: Field, values: impl IntoIterator<Item = u16>) -> Self {
        self.with_bytes(field, &values.into_iter().flat_map(u16::to_be_bytes).collect::<Vec<_>>())
    }

    pub(crate) fn with_abilities(self) -> Self {
        self.with_list(Field::KINDS, 0..=kind::LAST).with_list(Field::FIELDS, 0..=Field::KEEP_ACTIVE.0)
    }

    pub(crate) fn with_nodes(self, nodes: &Nodes) -> Self {
        nodes.iter().fold(self, |message, id| {
            message.with_bytes(Field::NODE, &Self::new(0).with(Field::NODE_ID, *id).body)
        })
    }

    /// Returns the reply, which repeats the sequence number and these fields.
    pub(crate) fn reply(&self, repeated: &[Field]) -> Self {
        let fields = [Field::SEQUENCE]
            .iter()
            .chain(repeated)
            .filter_map(|field| Some((*field, self.values(*field).next()?)));
        fields.fold(Self::new(self.kind.wrapping_add(1)), |reply, (field, value)| {
            reply.with_bytes(field, value)
        })
    }

    pub(crate) fn values(&self, field: Field) -> impl Iterator<Item = &[u8]> {
        let mut rest = self.body.as_slice();
        let all = std::iter::from_fn(move || {
            let (&[a, b, c, d], tail) = rest.split_first_chunk()?;
            let value;
            (value, rest) = tail.split_at_checked(u16::from_be_bytes([c, d]).into())?;
            Some((u16::from_be_bytes([a, b]), value))
        });
        all.filter(move |(own, _)| *own == field.0).map(|(_, value)| value)
    }

    pub(crate) fn get<T: TryFrom<u128>>(&self, field: Field) -> Result<T, Refusal> {
        let bytes = self.values(field).find(|value| value.len() == field.1).ok_or(refusal::INCOMPLETE)?;
        bytes
            .iter()
            .fold(0, |number, byte| number << 8 | u128::from(*byte))
            .try_into()
            .map_err(|_| refusal::INCOMPLETE)
    }

    pub(crate) fn nodes(&self) -> Result<Nodes, Refusal> {
        self.values(Field::NODE)
            .map(|node| Self { kind: 0, body: node.to_vec() }.get(Field::NODE_ID))
            .collect()
    }

    /// Returns the bytes to send.
    #[must_use]
    pub fn encode(&self) -> Vec<u8> {
        [&self.kind.to_be_bytes()[..], &(self.body.len() as u32).to_be_bytes(), &self.body].concat()
    }

    /// Takes the first message out of received bytes, if it is complete.
    ///
    /// # Errors
    /// It is longer than 32 KiB.
    pub fn take(received: &mut Vec<u8>) -> anyhow::Result<Option<Self>> {
        let Some(&[a, b, ref size @ ..]) = received.first_chunk::<6>() else { return Ok(None) };
        let size = u32::from_be_bytes(*size);
        if size > SIZE_MAX {
            bail!("the peer announces a message of {size} bytes; it does not speak the protocol of qnetd");
        }
        let end = 6 + size as usize;
        Ok((received.len() >= end).then(|| Self {
            kind: u16::from_be_bytes([a, b]),
            body: received.drain(..end).skip(6).collect(),
        }))
    }
}
