//! Tells the values that say nothing about a site, such as `Outlet 8` or `admin`, from those that do.

use std::collections::HashSet;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::sync::LazyLock;

use fencelab_secrets::terms::ORDINARY;
use regex::bytes::regex;

/// The domains of standards and of examples.
const PUBLIC_DOMAINS: &str = "dmtf.org w3.org xmlsoap.org oasis-open.org json-schema.org odata.org snia.org ietf.org iana.org \
    ntp.org openssh.com libssh.org openbmc.org openbmc-project.org ubuntu.com example.com example.net example.org example test \
    invalid localhost localdomain";

/// The domains of the services of clouds and of Kubernetes. Agents call them by name, but customers get names in them, too.
const SERVICE_DOMAINS: &str = "aliyuncs.com amazonaws.com azure.com cloud.ibm.com googleapis.com iaas.cloud.ibm.com \
    k8s.io kubevirt.io microsoftonline.com";
/// The address at which each cloud serves the metadata of a machine.
const METADATA_ADDRESS: Ipv4Addr = Ipv4Addr::new(169, 254, 169, 254);

/// Returns whether a value has only ordinary words and small numbers, or is a placeholder such as `0123456789`.
pub(super) fn is_ordinary(value: &[u8]) -> bool {
    static WORDS: LazyLock<HashSet<&str>> = LazyLock::new(|| ORDINARY.split(' ').collect());
    if !value.is_ascii() {
        return false;
    }
    let text = String::from_utf8_lossy(value);
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    // The digits of a placeholder count upwards, or are all zeros.
    let is_counting = "01234567890123456789".contains(&digits) || digits.bytes().all(|digit| digit == b'0');
    let is_known = |word: &str| WORDS.contains(word.to_ascii_lowercase().as_str());
    let mut initials = 0;
    for word in text.split(|letter: char| !letter.is_ascii_alphabetic()).filter(|word| !word.is_empty()) {
        let is_repeated = word.bytes().all(|letter| letter.eq_ignore_ascii_case(&word.as_bytes()[0]));
        let mut unknown_parts = camel_case(word).filter(|part| !is_known(part));
        // A compound consists of known words and at most one single letter.
        let is_compound = word.len() > 2
            && unknown_parts.next().is_none_or(|part| part.len() == 1)
            && unknown_parts.next().is_none();
        if word.len() == 1 {
            initials += 1;
        } else if !is_known(word) && !is_repeated && !is_compound {
            return false;
        }
    }
    // All words are ordinary. With digits, several single letters suggest a code such as `A1B2`, and so do many digits.
    digits.is_empty() || initials <= 1 && (digits.len() <= 4 || is_counting)
}

/// Returns whether a name of ordinary words has a number that its owner has given it, as `rack12-pdu` has and `Outlet 8` has not.
pub(super) fn is_numbered_by_owner(name: &[u8]) -> bool {
    const FACTORY: &str = "outlet port plug load relay receptacle socket bank inlet phase unit blade slot bay system link node \
        master output input sensor circuit branch group module eth usb";
    let name = String::from_utf8_lossy(name).to_ascii_lowercase();
    name.contains(|sign: char| sign.is_ascii_digit())
        && name.chars().filter(char::is_ascii_alphabetic).count() >= 3
        && !FACTORY.split(' ').any(|word| name.contains(word))
}

/// Returns whether a text has the form of a room or an extension, such as `R14` or `4.117`.
pub(super) fn is_short_code(text: &[u8]) -> bool {
    let count = |class: fn(&u8) -> bool| text.iter().filter(|byte| class(byte)).count();
    count(u8::is_ascii_alphabetic) <= 2
        && count(u8::is_ascii_alphanumeric) >= 3
        && count(|byte| matches!(byte, b'1'..=b'9')) > 0
}

/// Splits a word before each capital that follows a small letter.
fn camel_case(mut word: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let is_border = |pair: &[u8]| pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase();
        if word.is_empty() {
            return None;
        }
        let border = word.as_bytes().windows(2).position(is_border);
        let length = border.map_or(word.len(), |at| at + 1);
        let part;
        (part, word) = word.split_at(length);
        Some(part)
    })
}

/// Returns whether a word is so unusual that it is the same value even inside a longer word.
pub(super) fn is_distinctive(word: &[u8]) -> bool {
    let digits = word.iter().filter(|byte| byte.is_ascii_digit()).count();
    let letters = word.iter().filter(|byte| byte.is_ascii_alphabetic()).count();
    digits >= 2 && letters >= 1 && digits + letters >= 7 || digits + letters >= 12
}

/// Returns whether a text has the usual shape of a serial number.
pub(super) fn looks_like_serial(text: &[u8]) -> bool {
    let digits = text.iter().filter(|byte| byte.is_ascii_digit()).count();
    (8..=32).contains(&text.len())
        && (digits >= 5 || digits == 4 && text.len() >= 10)
        && text.iter().all(|byte| byte.is_ascii_digit() || byte.is_ascii_uppercase())
        && !is_ordinary(text)
}

/// Returns whether a name belongs to a standard, to an example or to a service of a cloud, and so not to a site.
pub(super) fn is_public_domain(name: &str) -> bool {
    let name = format!(".{}", name.to_ascii_lowercase());
    // The labels before a domain, with a dot on each side: `.redfish.` in `redfish.dmtf.org`, and `.` in `dmtf.org`.
    let host_in = |domain: &str| name.strip_suffix(domain).filter(|host| host.ends_with('.'));
    // A service has one label, and perhaps a region such as `us-east-1`. Any further label is that of a bucket or a machine.
    let service_pattern = regex!(r"(?i-u)^\.(?:[a-z0-9]+\.)?(?:[a-z]{2}-[a-z]+(?:-\d)?\.)?$");
    let is_service = |host: &str| service_pattern.is_match(host.as_bytes());
    PUBLIC_DOMAINS.split(' ').any(|domain| host_in(domain).is_some())
        || SERVICE_DOMAINS.split(' ').filter_map(host_in).any(is_service)
}

/// Returns whether an address is the same at every site: a mask, loopback, multicast, one for documentation, or the root of SNMP.
pub(super) fn is_common_v4(address: Ipv4Addr) -> bool {
    let bits = address.to_bits();
    matches!(address.octets()[0], 0 | 127 | 224..)
        || address.is_documentation()
        || address == METADATA_ADDRESS
        || address.octets() == [1, 3, 6, 1]
        || bits.leading_ones() + bits.trailing_zeros() == 32
}

/// Returns whether four numbers are unlikely to stand side by side by chance, as they do in object identifiers.
pub(super) fn is_distinctive_v4(address: Ipv4Addr) -> bool {
    address.octets().iter().any(|octet| *octet > 64)
}

/// Returns whether an address says nothing about a site: one for documentation, one like `fe80::1`, loopback or multicast.
pub(super) fn is_common_v6(address: Ipv6Addr) -> bool {
    match address.segments() {
        [0x2001, 0xdb8, ..] => true,
        // The rest is an IPv4 address (RFC 6052).
        [0x64, 0xff9b, ..] => false,
        [0xfe80, .., 0, 0, 0, _] => true,
        // Hosts have global, unique local and link-local addresses.
        [first, ..] => !matches!(first, 0x2000..0x4000 | 0xfc00..0xff00),
    }
}

/// Returns whether bytes are mostly zeros or ones, a multicast MAC address, or one for documentation.
pub(super) fn is_common_bytes(bytes: &[u8]) -> bool {
    let significant_count = bytes.iter().filter(|byte| !matches!(byte, 0 | 0xff)).count();
    significant_count < 3
        || matches!(bytes, [1, 0, 0x5e, _, _, _] | [0x33, 0x33, _, _, _, _] | [1, 0x80, 0xc2, _, _, _])
        || matches!(bytes, [0, 0, 0x5e, 0, _, _])
        || bytes.starts_with(&[0, 0, 0, 0, 0, 0, 0x40, 0, 0x80])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_services_of_a_cloud_are_public_and_the_machines_of_its_customers_are_not() {
        for name in [
            "ec2.us-east-1.amazonaws.com",
            "oauth2.googleapis.com",
            "us-south.iaas.cloud.ibm.com",
            "login.microsoftonline.com",
        ] {
            assert!(is_public_domain(name), "{name}");
        }
        for name in ["my-backup.s3.amazonaws.com", "ec2-54-1-2-3.compute.amazonaws.com", "login.notazure.com"]
        {
            assert!(!is_public_domain(name), "{name}");
        }
    }
}
