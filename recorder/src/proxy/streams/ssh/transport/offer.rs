//! The algorithms that each end offers, and those that they choose (RFC 4253, 7.1).

use std::io;

use ssh_cipher::Cipher;

use super::super::message::{KEXINIT, SshFields, SshMessage, invalid};
use super::SshRole;
use super::agreement::{KexMethod, METHODS, random};
use super::packets::{CIPHERS, MACS, MacAlgorithm};

/// The signatures that can be checked.
pub(super) const SIGNATURES: &str = "ssh-ed25519,ecdsa-sha2-nistp256,ecdsa-sha2-nistp384,ecdsa-sha2-nistp521,rsa-sha2-512,rsa-sha2-256,ssh-rsa,ssh-dss";
/// The signatures that the host keys of the lab can make.
const OWN_SIGNATURES: &str = "ssh-ed25519,rsa-sha2-512,rsa-sha2-256,ssh-rsa";
/// A client that names this accepts extensions (RFC 8308).
const EXTENSIONS: &str = "ext-info-c";
/// If the client and the server name these, nobody can insert a packet into the first exchange unnoticed.
const STRICT: [&str; 2] = ["kex-strict-c-v00@openssh.com", "kex-strict-s-v00@openssh.com"];

/// Returns our `KEXINIT`.
pub(super) fn our_offer(role: SshRole) -> io::Result<Vec<u8>> {
    let (methods, signatures) = match role {
        SshRole::Client => (format!("{},{EXTENSIONS},{}", names(METHODS), STRICT[0]), SIGNATURES),
        SshRole::Server => (format!("{},{}", names(METHODS), STRICT[1]), OWN_SIGNATURES),
    };
    let ciphers = names(CIPHERS);
    let macs = names(MACS);
    let lists = [&methods, signatures, &ciphers, &ciphers, &macs, &macs, "none", "none", "", ""];
    let start = SshMessage::new(KEXINIT).bytes(&random(16)?);
    Ok(lists.into_iter().fold(start, SshMessage::string).flag(false).number(0).0)
}

fn names<T>(table: &[(&str, T)]) -> String {
    table.iter().map(|(name, _)| *name).collect::<Vec<_>>().join(",")
}

/// The algorithms that were chosen from the two offers.
pub(super) struct ChosenAlgorithms {
    pub(super) method: KexMethod,
    pub(super) signature: String,
    /// For the packets of the client, and for those of the server.
    pub(super) ciphers: [(Cipher, Option<MacAlgorithm>); 2],
    pub(super) is_strict: bool,
    pub(super) accepts_extensions: bool,
    /// The peer has already sent a packet for another method, which has to be ignored.
    pub(super) is_guessed_wrong: bool,
}

impl ChosenAlgorithms {
    /// Takes the first algorithm of each of the client's lists that the server has, too.
    pub(super) fn new(client: &[u8], server: &[u8]) -> io::Result<Self> {
        let (client, client_guesses) = lists(client)?;
        let (server, server_guesses) = lists(server)?;
        let has = |list: &str, name: &str| list.split(',').any(|offered| offered == name);
        let common = |index: usize| {
            let client = &client[index];
            let server = &server[index];
            let name = client.split(',').find(|name| has(server, name));
            name.ok_or_else(|| invalid(format!("there is no common algorithm in {client:?} and {server:?}")))
        };
        let direction = |index: usize| -> io::Result<_> {
            let cipher = find(CIPHERS, common(2 + index)?)?;
            let mac = if cipher.has_tag() { None } else { Some(find(MACS, common(4 + index)?)?) };
            common(6 + index).map(|_compression| (cipher, mac))
        };
        let differs = |index: usize| client[index].split(',').next() != server[index].split(',').next();
        Ok(Self {
            method: find(METHODS, common(0)?)?,
            signature: common(1)?.to_owned(),
            ciphers: [direction(0)?, direction(1)?],
            is_strict: has(&client[0], STRICT[0]) && has(&server[0], STRICT[1]),
            accepts_extensions: has(&client[0], EXTENSIONS),
            is_guessed_wrong: (client_guesses || server_guesses) && (differs(0) || differs(1)),
        })
    }
}

/// Returns the ten lists of a `KEXINIT`, and whether a guessed packet follows it.
fn lists(message: &[u8]) -> io::Result<(Vec<String>, bool)> {
    let mut fields = SshFields(message);
    fields.bytes(17)?;
    Ok(((0..10).map(|_| fields.text()).collect::<io::Result<_>>()?, fields.flag()?))
}

fn find<T: Copy>(table: &[(&str, T)], name: &str) -> io::Result<T> {
    let row = table.iter().find(|(known, _)| *known == name);
    row.map(|(_, value)| *value).ok_or_else(|| invalid(format!("{name:?} is not an algorithm")))
}
