//! Finds the lines of a `known_hosts` file that are about a host (sshd(8)).

use data_encoding::BASE64;
use hmac::{Hmac, KeyInit, Mac};
use sha1::Sha1;

/// The start of a host's name that is hashed.
const HASHED: &str = "|1|";

/// Returns the name under which ssh knows a host.
#[must_use]
pub fn host_name(host: &str, port: u16) -> String {
    if port == 22 { host.to_lowercase() } else { format!("[{}]:{port}", host.to_lowercase()) }
}

/// Returns the lines that apply to one of these names.
pub fn lines_about<'a>(text: &'a str, names: &'a [String]) -> impl Iterator<Item = &'a str> {
    text.lines().map(str::trim).filter(|line| {
        let hosts = line.split_whitespace().nth(usize::from(line.starts_with('@'))).unwrap_or_default();
        !line.starts_with('#') && names.iter().any(|name| applies(hosts, name))
    })
}

fn applies(hosts: &str, name: &str) -> bool {
    if let Some(hashed) = hosts.strip_prefix(HASHED) {
        return is_hash_of(hashed, name) == Some(true);
    }
    let (excluded, included): (Vec<_>, Vec<_>) =
        hosts.split(',').partition(|pattern| pattern.starts_with('!'));
    included.iter().any(|pattern| matches(pattern, name))
        && !excluded.iter().any(|it| matches(&it[1..], name))
}

fn is_hash_of(hashed: &str, name: &str) -> Option<bool> {
    let (salt, hash) = hashed.split_once('|')?;
    let mac = Hmac::<Sha1>::new_from_slice(&BASE64.decode(salt.as_bytes()).ok()?).ok()?;
    Some(mac.chain_update(name).verify_slice(&BASE64.decode(hash.as_bytes()).ok()?).is_ok())
}

fn matches(pattern: &str, name: &str) -> bool {
    if !pattern.contains(['*', '?']) {
        return pattern.eq_ignore_ascii_case(name);
    }
    let expression = regex::escape(pattern).replace(r"\*", ".*").replace(r"\?", ".");
    regex::Regex::new(&format!("(?i)^{expression}$")).is_ok_and(|expression| expression.is_match(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn is_about(line: &str, host: &str, port: u16) -> bool {
        lines_about(line, &[host_name(host, port)]).count() == 1
    }

    #[test]
    fn a_line_applies_by_its_patterns() {
        for (line, expected) in [
            ("other,PDU7 type key", true),
            ("pdu? type key", true),
            ("@revoked * type key", true),
            ("pdu*,!pdu7 type key", false),
            ("[pdu7]:2222 type key", false),
            ("# pdu7 type key", false),
        ] {
            assert_eq!(is_about(line, "pdu7", 22), expected, "{line}");
        }
        assert!(is_about("[pdu7]:2222 type key", "pdu7", 2222));
    }

    #[test]
    fn a_hashed_name_is_found() {
        // `ssh-keygen -H` has written this for pdu7.
        let line = "|1|3aFonhAhZu0rXcNKA2lxBBeL12A=|o6a8VmGwUK4lnLoyrotDYXP+sHU= type key";

        assert!(is_about(line, "pdu7", 22) && !is_about(line, "pdu8", 22));
    }
}
