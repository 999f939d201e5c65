//! The packets of the ring and their encoding. Numbers are little-endian, and every packet begins with its
//! kind.

use crate::transport::NodeId;

use super::RingId;

/// The size of the header of a data packet, in bytes.
pub const OVERHEAD: usize = 1 + RING + 8 + 2 + 8 + 8 + 4 + 1;
/// The size of a ring's identifier, in bytes.
const RING: usize = 8 + 2;
/// The node number that stands for no node.
const NOBODY: u16 = u16::MAX;

/// The error for a packet that cannot be parsed.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("not a valid ring packet: it is cut off or malformed at byte {at} of {of}")]
pub struct MalformedPacket {
    /// The offset of the error.
    pub at: usize,
    /// The length of the packet.
    pub of: usize,
}

/// A packet of the ring protocol.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum RingPacket {
    /// A fragment of a message.
    Data(DataPacket),
    /// The right to send.
    Token(RingToken),
    /// A node looks for a ring.
    Join(JoinPacket),
    /// A new ring is being formed.
    Commit(CommitToken),
    /// A ring announces itself.
    Merge {
        /// The ring.
        ring: RingId,
        /// The sender.
        from: NodeId,
    },
}

/// A packet with one fragment of a message.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DataPacket {
    /// The ring that orders it.
    pub ring: RingId,
    /// Its sequence number in the ring, from 1.
    pub seq: u64,
    /// The sender.
    pub from: NodeId,
    /// The number of the message among those of its sender, from 1.
    pub number: u64,
    /// The due time of the message, by the sender's clock.
    pub born: u64,
    /// The index of the fragment, from 0.
    pub part: u32,
    /// Whether it is the last fragment.
    pub is_last: bool,
    /// The content of the fragment.
    pub payload: Vec<u8>,
}

/// The token, which gives its holder the right to send.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RingToken {
    /// The ring that it belongs to.
    pub ring: RingId,
    /// The number of times that it was passed on.
    pub hop: u64,
    /// The highest sequence number that was assigned.
    pub seq: u64,
    /// All members have received every packet up to this number.
    pub aru: u64,
    /// The node that keeps `aru` from rising.
    pub aru_by: Option<NodeId>,
    /// The number of packets sent in the last rotation.
    pub sent: u32,
    /// In recovery, the number of consecutive nodes that had all packets. It is `None` when the ring is
    /// operational.
    pub complete: Option<u32>,
    /// The packets that some member is missing. In recovery they are those of the previous ring.
    pub wanted: Vec<RetransmitRequest>,
}

/// A request to retransmit a packet.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub struct RetransmitRequest {
    /// The ring of the packet.
    pub ring: RingId,
    /// Its sequence number.
    pub seq: u64,
}

/// The packet with which a node looks for a ring.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct JoinPacket {
    /// The sender.
    pub from: NodeId,
    /// The highest ring number that it has seen.
    pub seq: u64,
    /// The nodes that it knows of.
    pub known: Vec<NodeId>,
    /// Those among them that it considers failed.
    pub failed: Vec<NodeId>,
}

/// The commit token, which forms a new ring. It goes round twice: first each member fills it in, and then
/// each reads it.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct CommitToken {
    /// The identifier of the new ring.
    pub ring: RingId,
    /// The number of the rotation, 1 or 2.
    pub pass: u8,
    /// The members, in the order of the ring.
    pub members: Vec<CommitEntry>,
}

/// A member's entry in a commit token: which packets of its previous ring it has.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct CommitEntry {
    /// The member.
    pub node: NodeId,
    /// Its previous ring.
    pub ring: RingId,
    /// It has all packets up to this number.
    pub aru: u64,
    /// A bitmap of the later packets that it has, starting at the lowest bit of the first word.
    pub held: [u64; HELD],
}

/// The number of words in [`CommitEntry::held`].
pub(super) const HELD: usize = 8;
/// The number of bits in [`CommitEntry::held`]. At most this many sequence numbers are assigned beyond those that
/// all members have.
pub(super) const SPAN: u64 = 64 * HELD as u64;

impl RingPacket {
    /// Returns the bytes of the packet.
    #[must_use]
    pub fn emit(&self) -> Vec<u8> {
        let mut out = PacketWriter(Vec::with_capacity(128));
        match self {
            Self::Data(data) => {
                out.0.reserve(data.payload.len());
                out.byte(1).ring(data.ring).long(data.seq).node(data.from);
                out.long(data.number).long(data.born).word(data.part).byte(u8::from(data.is_last));
                out.0.extend_from_slice(&data.payload);
            }
            Self::Token(token) => {
                out.byte(2).ring(token.ring).long(token.hop).long(token.seq).long(token.aru);
                out.short(token.aru_by.map_or(NOBODY, short)).word(token.sent);
                out.byte(u8::from(token.complete.is_some())).word(token.complete.unwrap_or_default());
                out.count(token.wanted.len());
                for wanted in &token.wanted {
                    out.ring(wanted.ring).long(wanted.seq);
                }
            }
            Self::Join(join) => {
                out.byte(3).node(join.from).long(join.seq).nodes(&join.known).nodes(&join.failed);
            }
            Self::Commit(commit) => {
                out.byte(4).ring(commit.ring).byte(commit.pass).count(commit.members.len());
                for member in &commit.members {
                    out.node(member.node).ring(member.ring).long(member.aru);
                    member.held.iter().for_each(|word| {
                        out.long(*word);
                    });
                }
            }
            Self::Merge { ring, from } => {
                out.byte(5).ring(*ring).node(*from);
            }
        }
        out.0
    }

    /// Parses a packet.
    ///
    /// # Errors
    /// It is invalid, too short or too long.
    pub fn parse(bytes: &[u8]) -> Result<Self, MalformedPacket> {
        let mut reader = PacketReader { bytes, at: 0 };
        let packet = match reader.byte()? {
            1 => Self::Data(DataPacket {
                ring: reader.ring()?,
                seq: reader.long()?,
                from: reader.node()?,
                number: reader.long()?,
                born: reader.long()?,
                part: reader.word()?,
                is_last: reader.flag()?,
                payload: reader.rest(),
            }),
            2 => {
                let ring = reader.ring()?;
                let hop = reader.long()?;
                let seq = reader.long()?;
                let aru = reader.long()?;
                let aru_by = Some(reader.short()?).filter(|node| *node != NOBODY).map(usize::from);
                let sent = reader.word()?;
                let is_recovery = reader.flag()?;
                let complete = reader.word()?;
                let complete = is_recovery.then_some(complete);
                let wanted = reader
                    .list(|reader| Ok(RetransmitRequest { ring: reader.ring()?, seq: reader.long()? }))?;
                Self::Token(RingToken { ring, hop, seq, aru, aru_by, sent, complete, wanted })
            }
            3 => Self::Join(JoinPacket {
                from: reader.node()?,
                seq: reader.long()?,
                known: reader.list(PacketReader::node)?,
                failed: reader.list(PacketReader::node)?,
            }),
            4 => Self::Commit(CommitToken {
                ring: reader.ring()?,
                pass: reader.byte()?,
                members: reader.list(PacketReader::entry)?,
            }),
            5 => Self::Merge { ring: reader.ring()?, from: reader.node()? },
            _ => return Err(reader.malformed(0)),
        };
        if reader.at == bytes.len() { Ok(packet) } else { Err(reader.malformed(reader.at)) }
    }
}

/// Returns the 16-bit number of a node on the wire. No ring comes near that many nodes.
fn short(node: NodeId) -> u16 {
    u16::try_from(node).unwrap_or(NOBODY)
}

/// A builder of the bytes of a packet.
struct PacketWriter(Vec<u8>);

impl PacketWriter {
    fn byte(&mut self, value: u8) -> &mut Self {
        self.0.push(value);
        self
    }

    fn short(&mut self, value: u16) -> &mut Self {
        self.0.extend_from_slice(&value.to_le_bytes());
        self
    }

    fn word(&mut self, value: u32) -> &mut Self {
        self.0.extend_from_slice(&value.to_le_bytes());
        self
    }

    fn long(&mut self, value: u64) -> &mut Self {
        self.0.extend_from_slice(&value.to_le_bytes());
        self
    }

    fn node(&mut self, node: NodeId) -> &mut Self {
        self.short(short(node))
    }

    fn ring(&mut self, ring: RingId) -> &mut Self {
        self.long(ring.seq).node(ring.by)
    }

    fn count(&mut self, count: usize) -> &mut Self {
        self.short(u16::try_from(count).unwrap_or(u16::MAX))
    }

    fn nodes(&mut self, nodes: &[NodeId]) -> &mut Self {
        self.count(nodes.len());
        nodes.iter().for_each(|node| {
            self.node(*node);
        });
        self
    }
}

/// A cursor that reads the fields of a packet.
struct PacketReader<'a> {
    bytes: &'a [u8],
    at: usize,
}

impl PacketReader<'_> {
    fn malformed(&self, at: usize) -> MalformedPacket {
        MalformedPacket { at, of: self.bytes.len() }
    }

    fn take<const N: usize>(&mut self) -> Result<[u8; N], MalformedPacket> {
        let rest = self.bytes.get(self.at..).unwrap_or_default();
        let (taken, _) = rest.split_first_chunk::<N>().ok_or_else(|| self.malformed(self.bytes.len()))?;
        self.at += N;
        Ok(*taken)
    }

    fn byte(&mut self) -> Result<u8, MalformedPacket> {
        self.take::<1>().map(|[byte]| byte)
    }

    fn flag(&mut self) -> Result<bool, MalformedPacket> {
        match self.byte()? {
            0 => Ok(false),
            1 => Ok(true),
            _ => Err(self.malformed(self.at - 1)),
        }
    }

    fn short(&mut self) -> Result<u16, MalformedPacket> {
        self.take().map(u16::from_le_bytes)
    }

    fn word(&mut self) -> Result<u32, MalformedPacket> {
        self.take().map(u32::from_le_bytes)
    }

    fn long(&mut self) -> Result<u64, MalformedPacket> {
        self.take().map(u64::from_le_bytes)
    }

    fn node(&mut self) -> Result<NodeId, MalformedPacket> {
        self.short().map(NodeId::from)
    }

    fn ring(&mut self) -> Result<RingId, MalformedPacket> {
        Ok(RingId { seq: self.long()?, by: self.node()? })
    }

    fn entry(&mut self) -> Result<CommitEntry, MalformedPacket> {
        let node = self.node()?;
        let ring = self.ring()?;
        let aru = self.long()?;
        let mut held = [0; HELD];
        for word in &mut held {
            *word = self.long()?;
        }
        Ok(CommitEntry { node, ring, aru, held })
    }

    fn list<T>(
        &mut self,
        item: impl Fn(&mut Self) -> Result<T, MalformedPacket>,
    ) -> Result<Vec<T>, MalformedPacket> {
        let count = self.short()?;
        (0..count).map(|_| item(self)).collect()
    }

    fn rest(&mut self) -> Vec<u8> {
        let rest = self.bytes.get(self.at..).unwrap_or_default().to_vec();
        self.at = self.bytes.len();
        rest
    }
}
