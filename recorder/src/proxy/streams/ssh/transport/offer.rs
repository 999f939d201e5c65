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
const STRICT_CLIENT: &str = "kex-strict-c-v00@openssh.com";
const STRICT_SERVER: &str = "kex-strict-s-v00@openssh.com";

/// The size of the random cookie that follows the number of a `KEXINIT`.
const COOKIE_BYTES: usize = 16;
// The indexes of its lists of names. The last three kinds have two lists each: for the client's packets, and then for the server's.
const METHOD_LIST: usize = 0;
const SIGNATURE_LIST: usize = 1;
const CIPHER_LISTS: usize = 2;
const MAC_LISTS: usize = 4;
const COMPRESSION_LISTS: usize = 6;
/// The number of lists, including the two for languages.
const LIST_COUNT: usize = 10;

/// Returns our `KEXINIT`. The signatures of the `preferred` types of keys come first.
pub(super) fn our_offer(role: SshRole, preferred: &[String]) -> io::Result<Vec<u8>> {
    let (methods, signatures) = match role {
        SshRole::Client => (format!("{},{EXTENSIONS},{STRICT_CLIENT}", names(METHODS)), SIGNATURES),
        SshRole::Server => (format!("{},{STRICT_SERVER}", names(METHODS)), OWN_SIGNATURES),
    };
    let mut signatures = Vec::from_iter(signatures.split(','));
    signatures.sort_by_key(|name| {
        let key_type = if name.starts_with("rsa-") { "ssh-rsa" } else { name };
        preferred.iter().all(|it| it != key_type)
    });
    let signatures = signatures.join(",");
    let ciphers = names(CIPHERS);
    let macs = names(MACS);
    let lists = [&methods, &signatures, &ciphers, &ciphers, &macs, &macs, "none", "none", "", ""];
    let start = SshMessage::new(KEXINIT).bytes(&random(COOKIE_BYTES)?);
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
        let cipher_and_mac = |index: usize| -> io::Result<_> {
            let cipher = find(CIPHERS, common(CIPHER_LISTS + index)?)?;
            let mac = if cipher.has_tag() { None } else { Some(find(MACS, common(MAC_LISTS + index)?)?) };
            common(COMPRESSION_LISTS + index).map(|_compression| (cipher, mac))
        };
        let first_choice_differs =
            |index: usize| client[index].split(',').next() != server[index].split(',').next();
        Ok(Self {
            method: find(METHODS, common(METHOD_LIST)?)?,
            signature: common(SIGNATURE_LIST)?.to_owned(),
            ciphers: [cipher_and_mac(0)?, cipher_and_mac(1)?],
            is_strict: has(&client[METHOD_LIST], STRICT_CLIENT) && has(&server[METHOD_LIST], STRICT_SERVER),
            accepts_extensions: has(&client[METHOD_LIST], EXTENSIONS),
            is_guessed_wrong: (client_guesses || server_guesses)
                && (first_choice_differs(METHOD_LIST) || first_choice_differs(SIGNATURE_LIST)),
        })
    }
}

/// Returns the ten lists of a `KEXINIT`, and whether a guessed packet follows it.
fn lists(message: &[u8]) -> io::Result<(Vec<String>, bool)> {
    let mut fields = SshFields(message);
    fields.bytes(1 + COOKIE_BYTES)?;
    let lists = (0..LIST_COUNT).map(|_| fields.text()).collect::<io::Result<Vec<String>>>()?;
    Ok((lists, fields.flag()?))
}

fn find<T: Copy>(table: &[(&str, T)], name: &str) -> io::Result<T> {
    let row = table.iter().find(|(known, _)| *known == name);
    row.map(|(_, value)| *value).ok_or_else(|| invalid(format!("{name:?} is not an algorithm")))
}
