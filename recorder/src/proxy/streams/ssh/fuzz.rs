//! The body of the fuzz target for the SSH transport. The tests here replay its corpus.
//!
//! The lowest bit of the first byte chooses our role, and the next two bits choose how the rest reaches the transport. Random bytes
//! alone would never get past the framing, and never past the key exchange.

use std::io;

use super::message::{KEX_LAST, KEXINIT, SshMessage};
use super::transport::{SshRole, SshTransport};

/// Feeds one input to a transport.
///
/// # Panics
/// The transport delivers a message that its peer has not sent, loses one, or panics itself.
#[cfg_attr(not(feature = "fuzzing"), expect(unreachable_pub, reason = "only the feature exports it"))]
pub fn take(input: &[u8]) {
    let Some((mode, rest)) = input.split_first() else { return };
    let roles =
        if mode & 1 == 0 { [SshRole::Server, SshRole::Client] } else { [SshRole::Client, SshRole::Server] };
    match mode >> 1 & 3 {
        0 => without_keys(roles[0], rest),
        1 => without_keys(roles[0], &plain_dialogue(rest)),
        2 => with_keys(roles, &messages(rest)),
        _ => with_changed_bytes(roles, rest),
    }
}

/// Splits bytes into messages, each of which follows its length in two bytes.
fn messages(mut bytes: &[u8]) -> Vec<&[u8]> {
    let next = || {
        let (length, rest) = bytes.split_first_chunk()?;
        let message;
        (message, bytes) = rest.split_at(usize::from(u16::from_be_bytes(*length)).min(rest.len()));
        Some(message)
    };
    std::iter::from_fn(next).collect()
}

/// Returns a version, and the messages in well-formed packets without encryption.
fn plain_dialogue(bytes: &[u8]) -> Vec<u8> {
    let packet = |message: &[u8]| {
        let padding = 4 + (8 - (message.len() + 9) % 8) % 8;
        SshMessage::default().string([&[padding as u8], message, &vec![0; padding]].concat()).0
    };
    b"SSH-2.0-peer\r\n".iter().copied().chain(messages(bytes).into_iter().flat_map(packet)).collect()
}

/// Passes bytes to a transport in pieces, and adds what it delivers to `delivered`.
fn deliver(transport: &mut SshTransport, bytes: &[u8], delivered: &mut Vec<Vec<u8>>) -> io::Result<()> {
    for piece in bytes.chunks(61) {
        transport.input.extend(piece);
        while let Some(message) = transport.receive()? {
            delivered.push(message);
        }
    }
    Ok(())
}

/// A peer that does not have the keys gets no message through.
fn without_keys(role: SshRole, bytes: &[u8]) {
    let mut delivered = Vec::new();
    let _ = deliver(&mut SshTransport::new(role), bytes, &mut delivered);
    assert!(delivered.is_empty(), "{delivered:?}");
}

/// Returns our end and the peer's, after their key exchange.
fn connected(roles: [SshRole; 2]) -> [SshTransport; 2] {
    let mut ends = roles.map(SshTransport::new);
    for from in [0, 1].repeat(4) {
        let bytes = std::mem::take(&mut ends[from].output);
        deliver(&mut ends[1 - from], &bytes, &mut Vec::new()).expect("two of our ends agree");
    }
    assert!(ends.iter().all(SshTransport::is_established));
    ends
}

/// A peer that has the keys may send any message. All but those of a key exchange arrive as they were sent.
fn with_keys(roles: [SshRole; 2], messages: &[&[u8]]) {
    let [mut ours, mut peer] = connected(roles);
    messages.iter().for_each(|message| peer.send(message.to_vec()).expect("the keys are exchanged"));
    let mut delivered = Vec::new();
    let result = deliver(&mut ours, &peer.output, &mut delivered);
    let is_ordinary =
        |message: &&&[u8]| message.first().is_some_and(|kind| !(KEXINIT..=KEX_LAST).contains(kind));
    let sent: Vec<Vec<u8>> = messages.iter().filter(is_ordinary).map(|message| message.to_vec()).collect();
    assert!(sent.starts_with(&delivered));
    assert!(delivered.len() >= messages.iter().take_while(is_ordinary).count());
    assert!(result.is_ok() || sent.len() < messages.len());
}

/// The input is XORed onto encrypted packets. No packet with a changed byte is delivered, and none after it.
fn with_changed_bytes(roles: [SshRole; 2], changes: &[u8]) {
    let [mut ours, mut peer] = connected(roles);
    let mut intact = Vec::new();
    for number in 0..8 {
        let message = vec![90 + number; 1 + 5 * usize::from(number)];
        peer.send(message.clone()).expect("the keys are exchanged");
        if changes.iter().take(peer.output.len()).all(|change| *change == 0) {
            intact.push(message);
        }
    }
    peer.output.iter_mut().zip(changes).for_each(|(byte, change)| *byte ^= change);
    let mut delivered = Vec::new();
    let _ = deliver(&mut ours, &peer.output, &mut delivered);
    assert_eq!(delivered, intact);
}

#[cfg(test)]
mod tests {
    //! `FENCELAB_MAKE_CORPUS=1 cargo test -p fencelab-recorder --lib ssh::fuzz` writes the synthesised files anew. Files whose names
    //! begin with `found-` are what the fuzzer found; they stay as they are.

    use std::fs;
    use std::path::Path;

    use super::super::message::NEWKEYS;
    use super::*;

    const CORPUS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/fuzz/corpus/ssh");

    fn input(mode: u8, messages: &[SshMessage]) -> Vec<u8> {
        let framed =
            |message: &SshMessage| [&(message.0.len() as u16).to_be_bytes(), &message.0[..]].concat();
        [mode].into_iter().chain(messages.iter().flat_map(framed)).collect()
    }

    fn offer(method: &str, cipher: &str) -> SshMessage {
        let lists = [method, "ssh-ed25519", cipher, cipher, "hmac-sha1", "hmac-sha1", "none", "none", "", ""];
        lists
            .into_iter()
            .fold(SshMessage::new(KEXINIT).bytes(&[0; 16]), SshMessage::string)
            .flag(false)
            .number(0)
    }

    fn synthesised() -> Vec<(&'static str, Vec<u8>)> {
        let public = |kind| SshMessage::new(kind).string([9; 32]);
        let done = SshMessage::new(NEWKEYS);
        let data = SshMessage::new(94).number(0).string("status");
        let exchange = |method, cipher| [offer(method, cipher), public(30), done.clone(), data.clone()];
        let signed = |length| SshMessage::default().string("ssh-ed25519").string(vec![9; length]).0;
        let reply = SshMessage::new(31).string(signed(32)).string([9; 32]).string(signed(64));
        let group = SshMessage::new(31).string([0x7f; 129]).string([2]);
        vec![
            ("greeting", b"\0Welcome\r\nSSH-1.99-old\r\n\0\0\0\x0c\x0a\x02\0\0\0\0\0\0\0\0\0\0".to_vec()),
            ("server-curve", input(2, &exchange("curve25519-sha256", "aes128-gcm@openssh.com"))),
            ("server-group", input(2, &exchange("diffie-hellman-group1-sha1", "3des-cbc"))),
            ("client-curve", input(3, &[offer("curve25519-sha256", "aes128-ctr"), reply])),
            ("client-group", input(3, &[offer("diffie-hellman-group-exchange-sha1", "aes256-cbc"), group])),
            ("messages", input(5, &[data.clone(), SshMessage::new(2), data.clone()])),
            ("new-keys", input(4, &exchange("curve25519-sha256", "aes192-ctr"))),
            ("changed", [&[6][..], &[0; 100], &[1]].concat()),
        ]
    }

    #[test]
    fn the_corpus_is_committed_and_does_no_harm() {
        for (name, bytes) in synthesised() {
            let path = Path::new(CORPUS).join(name);
            if std::env::var_os("FENCELAB_MAKE_CORPUS").is_some() {
                fs::write(&path, &bytes).unwrap();
            }
            assert_eq!(fs::read(path).unwrap(), bytes, "{name}");
        }
        fs::read_dir(CORPUS).unwrap().for_each(|entry| take(&fs::read(entry.unwrap().path()).unwrap()));
    }

    #[test]
    fn the_corpus_gets_through_a_key_exchange() {
        let inputs: Vec<_> =
            synthesised().into_iter().filter(|(name, _)| name.starts_with("server-")).collect();
        assert!(!inputs.is_empty());
        for (name, bytes) in &inputs {
            let mut server = SshTransport::new(SshRole::Server);
            let _ = deliver(&mut server, &plain_dialogue(&bytes[1..]), &mut Vec::new());
            assert!(server.is_established(), "{name}");
        }
    }

    #[test]
    fn changed_inputs_do_no_harm() {
        for (_, bytes) in synthesised() {
            for at in (1..bytes.len()).step_by(7) {
                take(&bytes[..at]);
                take(&[&bytes[..at], &[!bytes[at]], &bytes[at + 1..]].concat());
            }
        }
    }
}
