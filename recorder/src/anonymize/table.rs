//! Chooses a replacement for each private value.
//!
//! Addresses come from the ranges for documentation. Words keep their length, their signs and the places of their digits, so
//! that tables, fixed fields and the patterns of clients still fit. No replacement is computed from the original.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, Ipv6Addr};

use fencelab_secrets::terms::is_term;

use super::kind::{PrivateKind, PrivateValue, byte_orders};
use super::needles::{MatchRule, NeedleSet, SearchNeedle};
use super::vocabulary::is_distinctive;

/// The networks of RFC 5737.
const DOCUMENTATION: [[u8; 3]; 3] = [[192, 0, 2], [198, 51, 100], [203, 0, 113]];
/// The network of RFC 2544, which is used when those are full.
const BENCHMARKING: Ipv4Addr = Ipv4Addr::new(198, 18, 0, 1);
/// If this many replacements in a row are taken, none of that shape is left.
const ATTEMPTS: usize = 1000;

/// A private value, and the value that takes its place.
#[derive(Clone, Debug)]
pub struct Replacement {
    /// What it is.
    pub kind: PrivateKind,
    /// The private value. Show it only to its owner.
    pub original: PrivateValue,
    /// The value that is published.
    pub new: PrivateValue,
    pub(super) is_used: Cell<bool>,
}

impl Replacement {
    /// Returns whether the table has replaced this value anywhere.
    #[must_use]
    pub fn is_used(&self) -> bool {
        self.is_used.get()
    }
}

/// The replacements for a set of recordings.
#[derive(Debug)]
pub(super) struct ReplacementTable {
    pub(super) entries: Vec<Replacement>,
    /// The indexes of the entries of IP addresses.
    addresses: BTreeMap<PrivateValue, usize>,
    pub(super) needles: NeedleSet,
}

/// The values that cannot be a replacement, and how far the search for free ones has come.
#[derive(Default)]
struct TakenValues {
    /// The values, in their folded form.
    values: BTreeSet<PrivateValue>,
    /// The last number that was tried for each shape of a word.
    numbers: BTreeMap<Vec<u8>, usize>,
}

impl ReplacementTable {
    /// Chooses replacements that differ from each other, and from the `earlier` ones.
    pub(super) fn new<'a>(
        mut values: Vec<(PrivateKind, PrivateValue)>,
        earlier: impl Iterator<Item = &'a Replacement>,
    ) -> Self {
        let mut table = Self { entries: Vec::new(), addresses: BTreeMap::new(), needles: NeedleSet::new() };
        // A longer word contains the replacements of the shorter ones in it, as a host name contains a serial number.
        values.sort_by_key(|(_, value)| match value {
            PrivateValue::Word(word) => word.len(),
            _ => 0,
        });
        let mut taken = TakenValues::default();
        values.retain(|(_, value)| taken.values.insert(value.folded()));
        // The last number that was used for rows of bytes of each length. IPv6 addresses use the length 0.
        let mut counts = BTreeMap::<usize, u64>::new();
        for entry in earlier {
            taken.values.extend([entry.original.folded(), entry.new.folded()]);
            if let PrivateValue::Bytes(bytes) = &entry.new {
                *counts.entry(bytes.len()).or_default() += 1;
            }
        }
        let mut new_v4 = v4_replacements(&values);
        for (kind, value) in values {
            let mut next_number =
                |length: usize| *counts.entry(length).and_modify(|count| *count += 1).or_insert(1);
            let new = match &value {
                PrivateValue::V4(address) => PrivateValue::V4(new_v4.remove(address).unwrap_or(BENCHMARKING)),
                PrivateValue::V6(address) => PrivateValue::V6(v6_replacement(*address, next_number(0))),
                PrivateValue::Bytes(bytes) => {
                    PrivateValue::Bytes(bytes_replacement(bytes, next_number(bytes.len())))
                }
                PrivateValue::Word(word) => table.word_replacement(kind, word, &mut taken),
            };
            taken.values.insert(new.folded());
            table.insert(Replacement { kind, original: value, new, is_used: Cell::new(false) });
        }
        // A replacement within another replacement does not count as a use.
        table.entries.iter().for_each(|entry| entry.is_used.set(false));
        table
    }

    pub(super) fn entries(&self) -> &[Replacement] {
        &self.entries
    }

    /// Returns whether an address has a replacement, without counting that as a use.
    pub(super) fn has_v4(&self, address: Ipv4Addr) -> bool {
        self.addresses.contains_key(&PrivateValue::V4(address))
    }

    /// Returns the replacement of an IP address, if it is private.
    pub(super) fn address(&self, address: &PrivateValue) -> Option<&PrivateValue> {
        let entry = &self.entries[*self.addresses.get(address)?];
        entry.is_used.set(true);
        Some(&entry.new)
    }

    pub(super) fn v4(&self, address: Ipv4Addr) -> Option<Ipv4Addr> {
        match self.address(&PrivateValue::V4(address))? {
            PrivateValue::V4(new) => Some(*new),
            _ => None,
        }
    }

    /// Adds a replacement, with a needle for each spelling of its original. IPv4 addresses have none: they are found by shape.
    fn insert(&mut self, replacement: Replacement) {
        let entry = self.entries.len();
        let mut add = |original: Vec<u8>, new: Vec<u8>, rule| {
            self.needles.insert(SearchNeedle { entry, original, new, rule });
        };
        match (&replacement.original, &replacement.new) {
            (PrivateValue::V6(original), PrivateValue::V6(new)) => {
                add(original.octets().into(), new.octets().into(), MatchRule::Exact);
            }
            (PrivateValue::Bytes(original), PrivateValue::Bytes(new)) => {
                for (original, new) in byte_orders(original).into_iter().zip(byte_orders(new)) {
                    add(original, new, MatchRule::Exact);
                }
            }
            (PrivateValue::Word(original), PrivateValue::Word(new)) => {
                let rule = match replacement.kind {
                    PrivateKind::Spelling => MatchRule::AnyText,
                    // An unknown word may be a part of a term.
                    PrivateKind::Text => MatchRule::WholeWord,
                    _ if is_distinctive(original) => MatchRule::AnyText,
                    _ => MatchRule::WholeWord,
                };
                add(original.clone(), new.clone(), rule);
                if let Some((original, new)) = in_latin_1(original, new) {
                    add(original, new, rule);
                }
            }
            _ => {}
        }
        if matches!(replacement.original, PrivateValue::V4(_) | PrivateValue::V6(_)) {
            self.addresses.insert(replacement.original.clone(), entry);
        }
        self.entries.push(replacement);
    }

    /// Returns a free word of the same length and shape, such as `xx-x01` for `db-m17`.
    ///
    /// The word serves as a template. Some of its bytes are fixed first, and `numbered` fills the others.
    fn word_replacement(&self, kind: PrivateKind, word: &[u8], taken: &mut TakenValues) -> PrivateValue {
        let mut template = word.to_vec();
        let mut is_fixed = vec![false; word.len()];
        // The top-level domains of RFC 2606.
        let ending = [&b".example"[..], b".test"].into_iter().find(|ending| word.len() >= ending.len() + 2);
        if kind == PrivateKind::Domain
            && word.contains(&b'.')
            && let Some(ending) = ending
        {
            let start = word.len() - ending.len();
            template[start..].copy_from_slice(ending);
            template[start - 1] = b'x';
            is_fixed[start..].fill(true);
        } else if kind == PrivateKind::Spelling {
            // The rest of an escape would be invalid.
            template.iter_mut().filter(|sign| b"%&\\".contains(sign)).for_each(|sign| *sign = b'x');
        } else if kind != PrivateKind::Text {
            // A shorter private value within the word keeps the replacement that it already has.
            for edit in self.fixed_edits(word) {
                template[edit.range.clone()].copy_from_slice(&edit.bytes);
                is_fixed[edit.range].fill(true);
            }
        }
        // Clouds put the type of an object before its id, as in `i-4f2a9c01`, and clients choose their request by it.
        let has_type =
            kind != PrivateKind::Secret && matches!(word, [b'a'..=b'z', b'-', id @ ..] if is_hex_number(id));
        if has_type {
            is_fixed[0] = true;
        }
        let is_hex = has_type || is_hex_number(word);

        // Number the words of this shape until one is free.
        let shape = numbered(&template, &is_fixed, is_hex, 0).to_ascii_lowercase();
        let number = taken.numbers.entry(shape).or_default();
        for _ in 0..ATTEMPTS {
            *number += 1;
            let candidate = numbered(&template, &is_fixed, is_hex, *number);
            if !is_term(&candidate)
                && !taken.values.contains(&PrivateValue::Word(candidate.to_ascii_lowercase()))
            {
                return PrivateValue::Word(candidate);
            }
        }
        // No word of this shape is free, so this replacement may equal another one.
        PrivateValue::Word(numbered(word, &vec![false; word.len()], is_hex, 0))
    }
}

/// Returns a word and its replacement with one byte for each character, if the word is not ASCII but fits into Latin-1.
fn in_latin_1(original: &[u8], new: &[u8]) -> Option<(Vec<u8>, Vec<u8>)> {
    let text = std::str::from_utf8(original).ok()?;
    if text.is_ascii() {
        return None;
    }
    text.char_indices().map(|(at, letter)| Some((u8::try_from(letter).ok()?, new[at]))).collect()
}

fn is_hex_number(word: &[u8]) -> bool {
    word.len() >= 8 && word.iter().all(u8::is_ascii_hexdigit)
}

/// Fills the letters and digits of a word with `x` and `0`, and writes a number into the last of them.
fn numbered(template: &[u8], is_fixed: &[bool], is_hex: bool, mut number: usize) -> Vec<u8> {
    let letters: &[u8] = if is_hex { b"abcdef" } else { b"xabcdefghijklmnopqrstuvwyz" };
    let mut word = template.to_vec();
    for (at, byte) in word.iter_mut().enumerate().rev().filter(|(at, _)| !is_fixed[*at]) {
        let signs: &[u8] = match *byte {
            // A number of JSON cannot begin with a zero.
            b'0'..=b'9' if at == 0 => b"123456789",
            b'0'..=b'9' => b"0123456789",
            b'a'..=b'z' | b'A'..=b'Z' | 0x80.. => letters,
            _ => continue,
        };
        let sign = signs[number % signs.len()];
        number /= signs.len();
        *byte = if byte.is_ascii_uppercase() { sign.to_ascii_uppercase() } else { sign };
    }
    word
}

/// Maps the three fullest networks to those for documentation, so that their hosts stay neighbours. Other addresses fill the gaps.
fn v4_replacements(values: &[(PrivateKind, PrivateValue)]) -> BTreeMap<Ipv4Addr, Ipv4Addr> {
    let mut networks = BTreeMap::<u32, Vec<Ipv4Addr>>::new();
    for (_, value) in values {
        if let PrivateValue::V4(address) = *value {
            networks.entry(address.to_bits() >> 8).or_default().push(address);
        }
    }
    let mut networks: Vec<Vec<Ipv4Addr>> = networks.into_values().collect();
    networks.sort_by_key(|hosts| std::cmp::Reverse(hosts.len()));
    let host = |[a, b, c]: [u8; 3], host: u8| Ipv4Addr::new(a, b, c, host);
    let mut replacements = BTreeMap::new();
    for (hosts, network) in networks.iter().zip(DOCUMENTATION) {
        replacements.extend(hosts.iter().map(|address| (*address, host(network, address.octets()[3]))));
    }
    let taken: BTreeSet<Ipv4Addr> = replacements.values().copied().collect();
    let gaps =
        DOCUMENTATION.into_iter().flat_map(|network| (1..255).map(move |number| host(network, number)));
    let free = gaps
        .filter(|address| !taken.contains(address))
        .chain((BENCHMARKING.to_bits()..).map(Ipv4Addr::from_bits));
    replacements.extend(networks.into_iter().skip(DOCUMENTATION.len()).flatten().zip(free));
    replacements
}

/// Returns an address of RFC 3849, or a link-local one for a link-local one.
fn v6_replacement(address: Ipv6Addr, number: u64) -> Ipv6Addr {
    let network = if address.is_unicast_link_local() { 0xfe80_0000_u128 } else { 0x2001_0db8 };
    Ipv6Addr::from_bits(network << 96 | u128::from(0x100 + number))
}

fn bytes_replacement(original: &[u8], number: u64) -> Vec<u8> {
    let length = original.len();
    // Some vendors spell a serial number in a UUID. Its bytes then also stand in texts, which must stay texts.
    let is_readable = |byte: &u8| byte.is_ascii_alphanumeric() || length > 6 && (b' '..=b'~').contains(byte);
    if original.iter().all(is_readable) {
        return numbered(
            &vec![b'0'; length],
            &vec![false; length],
            false,
            usize::try_from(number).unwrap_or(0),
        );
    }
    let mut bytes = vec![0; length];
    bytes.iter_mut().rev().zip(number.to_le_bytes()).for_each(|(byte, new)| *byte = new);
    match length {
        // RFC 7042 has 256 MAC addresses for documentation. Further ones are locally administered.
        6 if number < 256 => bytes[..5].copy_from_slice(&[0, 0, 0x5e, 0, 0x53]),
        6 => bytes[..3].copy_from_slice(&[2, 0, 0x5e]),
        // These are the version and the variant of a random UUID.
        16 => bytes[6..9].copy_from_slice(&[0x40, 0, 0x80]),
        _ => {}
    }
    bytes
}
