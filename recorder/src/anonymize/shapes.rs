//! Finds private values in any text by their shape: addresses, UUIDs and the names of hosts.

use std::net::{Ipv4Addr, Ipv6Addr};
use std::ops::Range;

use regex::bytes::regex;

use super::kind::{PrivateKind, PrivateValue};
use super::survey::PrivacySurvey;

/// Four numbers in a text that could be an IPv4 address.
pub(super) struct NumberQuad {
    pub(super) range: Range<usize>,
    pub(super) address: Ipv4Addr,
    pub(super) separator: u8,
    /// Whether each number has three digits, as in `010.000.000.005`.
    pub(super) is_padded: bool,
    /// Whether no further number is joined to its start.
    pub(super) is_first: bool,
    /// Whether no further number is joined to its end.
    pub(super) is_last: bool,
}

/// Returns every four numbers that dots, hyphens or underscores join. They may overlap.
pub(super) fn quads(text: &[u8]) -> Vec<NumberQuad> {
    let run_pattern = regex!(r"(?i-u)\d+(?:[._-]\d+){3,}");
    let mut quads = Vec::new();
    for run in run_pattern.find_iter(text) {
        let mut numbers = Vec::new();
        let mut at = run.start();
        for number in run.as_bytes().split(|byte| !byte.is_ascii_digit()) {
            numbers.push(at..at + number.len());
            at += number.len() + 1;
        }
        for four in numbers.windows(4) {
            let range = four[0].start..four[3].end;
            let separator = text[four[0].end];
            let is_padded = range.len() == "000.000.000.000".len()
                && four.iter().any(|number| text[number.start] == b'0');
            // A number with a leading zero is an octet only if all four are padded.
            let octet = |number: &Range<usize>| {
                let is_plain = is_padded || number.len() == 1 || text[number.start] != b'0';
                if is_plain {
                    String::from_utf8_lossy(&text[number.clone()]).parse::<u8>().ok()
                } else {
                    None
                }
            };
            let octets: Vec<u8> = four.iter().filter_map(octet).collect();
            if let Ok(octets) = <[u8; 4]>::try_from(octets)
                && four[..3].iter().all(|number| text[number.end] == separator)
            {
                let is_first = range.start == run.start() || text[range.start - 1] != separator;
                let is_last = range.end == run.end() || text[range.end] != separator;
                quads.push(NumberQuad {
                    range,
                    address: octets.into(),
                    separator,
                    is_padded,
                    is_first,
                    is_last,
                });
            }
        }
    }
    quads
}

/// Returns the unicast IPv6 addresses of a text.
pub(super) fn v6_addresses(text: &[u8]) -> Vec<(Range<usize>, Ipv6Addr)> {
    let address_pattern =
        regex!(r"(?i-u)\b(?:[23][0-9a-f]{3}|f[cde][0-9a-f]{2}|64:ff9b)(?::[0-9a-f]{0,4}){2,7}");
    let parse =
        |range: Range<usize>| Some((range.clone(), std::str::from_utf8(&text[range]).ok()?.parse().ok()?));
    // The pattern may also have taken a colon that follows the address, so a match is tried again without its last byte.
    address_pattern
        .find_iter(text)
        .filter_map(|found| parse(found.range()).or_else(|| parse(found.start()..found.end() - 1)))
        .collect()
}

impl PrivacySurvey {
    /// Collects the values that have a private shape in a text without escapes. `field` is the name that the text has in a
    /// document, or empty.
    pub(super) fn read_shapes(&mut self, field: &str, text: &[u8]) {
        // A UUID, or a row of bytes such as `00:c0:b7:12:34:56`, `00-c0-b7-12-34-56` or `00c0.b712.3456`.
        let bytes_pattern = regex!(
            r"(?ix-u)
            [0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b[0-9a-f]{2}(?::[0-9a-f]{2}){5,}\b
            |\b[0-9a-f]{2}(?:-[0-9a-f]{2}){5,}\b|\b[0-9a-f]{4}\.[0-9a-f]{4}\.[0-9a-f]{4}\b"
        );
        let mail_pattern = regex!(r"(?i-u)\b[a-z0-9][\w.+-]*@[a-z0-9-]+(?:\.[a-z0-9-]+)*\.[a-z]{2,}\b");
        // Group 1 is the host of a URL, or a name in brackets after an address, as in `10.0.0.5(pdu-a)`. Group 2 is a name
        // with a known top-level domain. One of two letters counts only after at least two labels.
        let host_pattern = regex!(
            r"(?ix-u)
            (?:://(?:[^/@\s]*@)?|\.\d+\.\d+\()([a-z][\w.-]*)
            |\b((?:[a-z0-9][a-z0-9-]*\.)+(?-i:com|net|org|edu|gov|mil|local|lan|corp|internal|intranet|localdomain)
            |(?:[a-z0-9][a-z0-9-]*\.){2,}(?-i:io|de|uk|fr|nl|ch|at|it|es|se|eu|us|ca|au|jp|cn|cz|br|ru))(?:$|[^\w.-]|\.\s|\.$)"
        );
        // `S/N: 5A1234E56789`
        let serial_pattern =
            regex!(r"(?i-u)\b(?:s/?n|serial(?: number| no\.?)?|service tag)[ :#=]+([a-z0-9-]*\d[a-z0-9-]*)");
        // `+49 30 1234567`, `(555) 123-4567` or `123-4567`
        let phone_pattern = regex!(
            r"(?i-u)(?:^|[ (:])(\+[1-9]\d{0,2}(?:[ ()/-]{1,2}\d{1,8}){2,5}|(?:\(?\d{3}[ )-]{1,2})?\d{3}-\d{4})(?:$|[\s,;)])"
        );
        // A distinguished name of LDAP, such as `cn=anna,ou=staff,dc=example`.
        let directory_name_pattern =
            regex!(r#"(?i-u)\b(?:cn|dc|ou|uid)=[^,="\r\n]+(?:, ?(?:cn|dc|ou|o)=[\w .-]+)+"#);
        for quad in quads(text).iter().filter(|quad| quad.separator == b'.' && quad.is_first && quad.is_last)
        {
            self.read_quad(field, text, quad);
        }
        for (_, address) in v6_addresses(text) {
            self.add_value(PrivateKind::Address, PrivateValue::V6(address));
        }
        for found in bytes_pattern.find_iter(text) {
            self.add_guess(PrivateKind::Identifier, PrivateValue::parse(found.as_bytes()));
        }
        // The annotations of OData, such as `Members@odata.count`, have the shape of an e-mail address.
        let annotation_pattern = regex!(r"(?i-u)@(?:odata|redfish|message|openssh|libssh)\.");
        for found in
            mail_pattern.find_iter(text).filter(|found| !annotation_pattern.is_match(found.as_bytes()))
        {
            self.add(PrivateKind::Contact, found.as_bytes());
        }
        for found in host_pattern.captures_iter(text).filter_map(|found| found.get(1).or(found.get(2))) {
            let is_domain = text[..found.start()].ends_with(b"@");
            self.add(if is_domain { PrivateKind::Domain } else { PrivateKind::Host }, found.as_bytes());
        }
        for found in phone_pattern.captures_iter(text) {
            self.add_guess(PrivateKind::Contact, PrivateValue::Word(found[1].to_vec()));
        }
        for part in directory_name_pattern
            .find_iter(text)
            .flat_map(|name| name.as_bytes().split(|byte| *byte == b','))
        {
            let value = part.rsplit(|byte| *byte == b'=').next().unwrap_or_default();
            self.add_guess(PrivateKind::Name, PrivateValue::Word(value.trim_ascii().to_vec()));
        }
        for found in serial_pattern
            .captures_iter(text)
            .filter_map(|found| found.get(1))
            .filter(|found| found.len() >= 5)
        {
            self.add(PrivateKind::Serial, found.as_bytes());
        }
    }

    /// Decides by the words before four numbers whether they are an address or a version.
    fn read_quad(&mut self, field: &str, text: &[u8], quad: &NumberQuad) {
        let clue_pattern = regex!(
            r"(?ix-u)
            (version|firmware|revision|release|build|bios|driver|software|installed|previous|\b(?:ver|rev|fw|sw)\b|\bv$)
            |addr|gateway|server|host|dns|ntp|://|@|\bfrom\b|\bip|ip\b"
        );
        const CONTEXT_BYTES: usize = 48;
        let before = &text[quad.range.start.saturating_sub(CONTEXT_BYTES)..quad.range.start];
        let line = before.rsplit(|byte| *byte == b'\n').next().unwrap_or_default();
        let context = [field.as_bytes(), b" ", line].concat();
        // The nearest clue decides. Its first group matches the words for a version. Without a clue, this is `None`.
        let is_version = clue_pattern.captures_iter(&context).last().map(|clue| clue.get(1).is_some());
        let value = PrivateValue::V4(quad.address);
        // Versions begin with a small number, and 10 is the only small one that private networks use.
        let is_large = quad.address.octets()[0] >= 100;
        match is_version {
            // The clue is trusted unless the numbers contradict it, as in `version 192.168.0.5` or `host 2.1.0.4`.
            Some(true) if !is_large => self.add_product(&value.to_string()),
            Some(false) if is_large || quad.address.is_private() => {
                self.add_value(PrivateKind::Address, value)
            }
            _ => self.add_guess(PrivateKind::Address, value),
        }
    }
}
