//! Classifies and parses one datagram of corosync.

use fencelab_wire::corosync::knet::KnetBody;
use fencelab_wire::corosync::{Knet, MalformedBytes, Totem, totem};

/// The parsed content of a corosync datagram.
pub(super) enum CorosyncPayload {
    /// A packet of knet.
    Knet(Knet),
    /// A message of totem without knet: the transports `udp` and `udpu`.
    Totem(Totem),
    /// A datagram that cannot be read without the cluster's key.
    Encrypted,
    /// A datagram that begins like knet or totem, but is invalid.
    Malformed(MalformedBytes),
}

/// Returns whether these bytes alone prove corosync traffic: they are a totem message or a knet heartbeat.
pub(super) fn is_corosync(bytes: &[u8]) -> bool {
    let is_totem = |bytes: &[u8]| Totem::parse(bytes).is_ok_and(|totem| totem.version == totem::VERSION);
    is_totem(bytes)
        || Knet::is_recognised(bytes)
            && Knet::parse(bytes).is_ok_and(|knet| match knet.body {
                KnetBody::Ping(..) | KnetBody::Pong(..) => true,
                _ => knet.message().is_some(),
            })
}

/// Parses a datagram. `expected` means that its flow is known to carry corosync, so any content is taken as
/// corosync's.
///
/// # Errors
/// The datagram is not corosync's.
pub(super) fn parse_payload(bytes: &[u8], expected: bool) -> Result<CorosyncPayload, &'static str> {
    // Ciphertext can begin with any bytes, but a totem header has too many zeros to occur by chance.
    if totem::order(bytes).is_some() && !looks_encrypted(bytes) {
        return Ok(Totem::parse(bytes).map_or_else(CorosyncPayload::Malformed, CorosyncPayload::Totem));
    }
    // For the same reason, a packet counts as knet only if there is no doubt.
    if Knet::is_recognised(bytes) {
        return Ok(Knet::parse(bytes).map_or_else(CorosyncPayload::Malformed, CorosyncPayload::Knet));
    }
    if is_old(bytes) {
        return Err("totem traffic of corosync 1 or 2, which is not supported");
    }
    if looks_encrypted(bytes) {
        return Ok(CorosyncPayload::Encrypted);
    }
    if !expected {
        return Err("UDP on corosync's port that is not corosync traffic");
    }
    // The flow carries corosync, but this is no plausible packet. It is of an unknown type, or else it is malformed.
    Ok(match Knet::parse(bytes) {
        Err(malformed) => CorosyncPayload::Malformed(malformed),
        Ok(knet) if matches!(knet.body, KnetBody::Unknown(..)) => CorosyncPayload::Knet(knet),
        Ok(_) => CorosyncPayload::Malformed(MalformedBytes::Not {
            what: "knet packet",
            why: "its fields contradict each other",
        }),
    })
}

/// Returns whether this is corosync 1 or 2, which have the byte order mark at another offset.
fn is_old(bytes: &[u8]) -> bool {
    matches!(bytes, [0..=5, 0..=2, 0x22, 0xff, ..] | [0..=5, 0..=2, 0xff, 0x22, ..])
}

/// Returns whether bytes look random, as ciphertext does. The packets of libknet begin with a random salt.
fn looks_encrypted(bytes: &[u8]) -> bool {
    /// The salt, one cipher block and the shortest authentication code.
    const SHORTEST: usize = 16 + 16 + 16;
    // Of 32 random bytes 30 differ on average, and fewer than 24 once in many millions.
    const LOOKED_AT: usize = 32;
    const DIFFERENT: usize = 24;
    bytes.len() >= SHORTEST && count_distinct(bytes.get(..LOOKED_AT).unwrap_or(bytes)) >= DIFFERENT
}

/// Returns the number of distinct byte values.
pub(super) fn count_distinct(bytes: &[u8]) -> usize {
    let mut is_seen = [false; 256];
    for byte in bytes {
        is_seen[usize::from(*byte)] = true;
    }
    is_seen.iter().filter(|flag| **flag).count()
}
