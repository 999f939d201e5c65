//! The encapsulation header of IPoIB (RFC 4391, section 6): the EtherType of the packet, and two reserved
//! bytes.

/// The length of the header.
pub const LENGTH: usize = 4;

mod field {
    use std::ops::Range;

    pub(super) const TYPE: Range<usize> = 0..2;
    pub(super) const RESERVED: Range<usize> = 2..4;
}

/// The protocol of the packet that follows the header.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum PayloadProtocol {
    /// IPv4.
    V4,
    /// IPv6.
    V6,
    /// ARP, RARP, or an unknown protocol.
    Unknown(u16),
}

impl PayloadProtocol {
    /// Returns its EtherType.
    #[must_use]
    pub fn number(self) -> u16 {
        match self {
            Self::V4 => 0x0800,
            Self::V6 => 0x86dd,
            Self::Unknown(number) => number,
        }
    }

    /// Returns the protocol with this EtherType.
    #[must_use]
    pub fn from_number(number: u16) -> Self {
        match number {
            0x0800 => Self::V4,
            0x86dd => Self::V6,
            other => Self::Unknown(other),
        }
    }

    /// Returns the protocol of an IP packet, which has its version in the first four bits.
    #[must_use]
    pub fn from_packet(packet: &[u8]) -> Option<Self> {
        match packet.first()? >> 4 {
            4 => Some(Self::V4),
            6 => Some(Self::V6),
            _ => None,
        }
    }
}

/// Returns the header for a protocol.
#[must_use]
pub fn emit(protocol: PayloadProtocol) -> [u8; LENGTH] {
    let [high, low] = protocol.number().to_be_bytes();
    // The reserved bytes are sent as zero, and ignored on receipt.
    [high, low, 0, 0]
}

/// Splits a message into its protocol and its packet. Returns `None` if it is too short.
#[must_use]
pub fn parse(message: &[u8]) -> Option<(PayloadProtocol, &[u8])> {
    let number = message.get(field::TYPE)?.try_into().ok()?;
    message.get(field::RESERVED)?;
    Some((PayloadProtocol::from_number(u16::from_be_bytes(number)), message.get(LENGTH..)?))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn as_in_the_rfc() {
        assert_eq!(emit(PayloadProtocol::V4), [0x08, 0x00, 0, 0]);
        assert_eq!(emit(PayloadProtocol::V6), [0x86, 0xdd, 0, 0]);
        assert_eq!(parse(&[0x08, 0x06, 0xa5, 0xa5, 1]), Some((PayloadProtocol::Unknown(0x0806), &[1][..])));
        assert_eq!(parse(&[0x08, 0x00, 0, 0]), Some((PayloadProtocol::V4, &[][..])));
        assert_eq!(parse(&[0x08, 0x00, 0]), None);
    }

    proptest! {
        #[test]
        fn there_and_back(number: u16, packet: Vec<u8>) {
            let protocol = PayloadProtocol::from_number(number);
            let message = [&emit(protocol), &packet[..]].concat();
            prop_assert_eq!(parse(&message), Some((protocol, &packet[..])));
        }

        #[test]
        fn any_bytes_are_read(bytes: Vec<u8>) {
            prop_assert_eq!(parse(&bytes).is_some(), bytes.len() >= LENGTH);
        }
    }
}
