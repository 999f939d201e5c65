//! Masks communities in datagrams that cannot be decoded.

use memchr::memmem::find;

use crate::Secret;
use crate::snmp::value::tag;

/// The byte that replaces a community's bytes.
const MASK: u8 = b'x';
/// The shortest known community that is masked wherever it occurs. Shorter ones would match by chance.
const LENGTH_MIN: usize = 3;

/// Masks the community where a message of v1 or v2c has it, and known ones anywhere.
pub(super) fn communities<'a>(bytes: &mut [u8], known: impl Iterator<Item = &'a Secret>) {
    if let Some(range) = find_community(bytes)
        && let Some(community) = bytes.get_mut(range)
    {
        community.fill(MASK);
    }
    for secret in known.map(Secret::expose).filter(|secret| secret.len() >= LENGTH_MIN) {
        let mut from = 0;
        while let Some(at) = bytes.get(from..).and_then(|left| find(left, secret)) {
            let end = from + at + secret.len();
            if let Some(found) = bytes.get_mut(from + at..end) {
                found.fill(MASK);
            }
            from = end;
        }
    }
}

/// Finds the community even if lengths are wrong, by the pattern of a sequence, an integer 0 or 1, and
/// octets.
fn find_community(bytes: &[u8]) -> Option<std::ops::Range<usize>> {
    let (_, version) = head(bytes, 0, tag::SEQUENCE)?;
    let (length, contents) = head(bytes, version, tag::INTEGER)?;
    let number = bytes.get(contents..contents.checked_add(length)?)?;
    let (last, leading) = number.split_last()?;
    if *last > 1 || leading.iter().any(|byte| *byte != 0) {
        return None;
    }
    let (length, community) = head(bytes, contents + length, tag::OCTET_STRING)?;
    Some(community..community.saturating_add(length).min(bytes.len()))
}

/// Returns the stated length of the tag at this offset (0 if indefinite), and the offset of its contents.
fn head(bytes: &[u8], at: usize, tag: u8) -> Option<(usize, usize)> {
    let rest = bytes.get(at..)?;
    let (found, rest) = rest.split_first()?;
    let (first, rest) = rest.split_first()?;
    if *found != tag {
        return None;
    }
    match usize::from(*first) {
        short @ 0..0x80 => Some((short, at + 2)),
        long => {
            let count = long & 0x7f;
            let length = rest
                .get(..count)?
                .iter()
                .fold(0_usize, |length, byte| length.saturating_mul(256).saturating_add(usize::from(*byte)));
            Some((length, at + 2 + count))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::communities;
    use crate::Secret;
    use crate::snmp::{Binding, Distortion, Message, Pdu, PduKind, Version};

    /// The community is masked however the message is broken, whether it is known or not.
    #[test]
    fn communities_of_broken_messages() {
        let community = "s3cret-c0mmunity";
        let pdu = Pdu::new(PduKind::Get, 1, vec![Binding::ask([1, 3, 6, 1].into())]);
        let secret = Secret::from(community);
        for version in [Version::V1, Version::V2c] {
            let message = Message::Community { version, community: secret.clone(), body: pdu.clone().into() };
            for distortion in Distortion::ALL {
                let mut bytes = distortion.apply(&message.emit());
                let before = bytes.len();
                communities(&mut bytes, [].into_iter());
                let shown = String::from_utf8_lossy(&bytes).into_owned();
                assert!(!shown.contains("s3cret") && !shown.contains("unity"), "{distortion:?}: {shown}");
                assert_eq!(bytes.len(), before);
            }
        }
        let mut elsewhere = format!("xx{community}yy{community}").into_bytes();
        communities(&mut elsewhere, [&secret].into_iter());
        assert!(elsewhere.iter().all(|byte| matches!(byte, b'x' | b'y')));
    }
}
