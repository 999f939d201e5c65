//! Finds the values of a table in texts and bytes, in every spelling, and replaces them.

use std::net::Ipv4Addr;

use regex::bytes::regex;

use super::edit::{self, TextEdit, without_overlaps};
use super::escapes;
use super::kind::PrivateValue;
use super::needles::{MatchRule, SearchNeedle, fold};
use super::shapes;
use super::table::ReplacementTable;
use super::vocabulary::is_distinctive_v4;

/// Most runs of digits are neither hex nor base64, and decode to noise. A shorter value would be found in it by chance.
const SHORTEST_ENCODED: usize = 5;
const BASE64: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

/// The number of bits in a digit of hex, and of base64.
const HEX_BITS: usize = 4;
const BASE64_BITS: usize = 6;

/// A digit of hex or base64.
#[derive(Clone, Copy)]
struct Digit {
    /// Its offset in the run of digits, which may also have separators.
    offset: usize,
    value: u8,
}

impl ReplacementTable {
    /// Returns a text with its private values replaced.
    pub(super) fn replace_text(&self, text: &str) -> String {
        String::from_utf8_lossy(&edit::apply(text.as_bytes(), &self.edits(text.as_bytes()))).into_owned()
    }

    /// Replaces the private values in a field of a binary protocol, whose length must stay.
    pub(super) fn replace_fixed(&self, bytes: &mut [u8]) {
        let mut edits = self.fixed_edits(bytes);
        // An IPv4 address may also be there as four bytes. One of small numbers would too often match by chance.
        for (at, four) in bytes.windows(4).enumerate() {
            let address = Ipv4Addr::new(four[0], four[1], four[2], four[3]);
            if is_distinctive_v4(address)
                && let Some(new) = self.v4(address)
            {
                edits.push(TextEdit { range: at..at + 4, bytes: new.octets().into() });
            }
        }
        for edit in without_overlaps(edits) {
            bytes[edit.range].copy_from_slice(&edit.bytes);
        }
    }

    /// Replaces the IPv4 address at the start of a field, if it is private.
    pub(super) fn replace_v4(&self, field: &mut [u8]) {
        if let Some(octets) = field.first_chunk_mut::<4>()
            && let Some(new) = self.v4(Ipv4Addr::from(*octets))
        {
            *octets = new.octets();
        }
    }

    /// Returns edits that keep the length. An address whose replacement does not fit is overwritten with `x`.
    pub(super) fn fixed_edits(&self, text: &[u8]) -> Vec<TextEdit> {
        let fit = |edit: TextEdit| match edit.range.len() {
            length if length == edit.bytes.len() => edit,
            length => TextEdit { bytes: vec![b'x'; length], ..edit },
        };
        self.edits(text).into_iter().map(fit).collect()
    }

    /// Returns the edits of a text, in order and without overlaps.
    pub(super) fn edits(&self, text: &[u8]) -> Vec<TextEdit> {
        let mut edits = self.plain_edits(text);
        for layer in escapes::layers(text) {
            edits.extend(
                self.plain_edits(&layer.bytes).into_iter().map(|edit| layer.edit_of_original(text, edit)),
            );
        }
        edits.extend(certificate_edits(text));
        without_overlaps(edits)
    }

    /// Returns the edits of a text whose escapes are not decoded. Runs of hex and base64 are searched too. The edits may overlap.
    fn plain_edits(&self, text: &[u8]) -> Vec<TextEdit> {
        let hex_pattern = regex!(r"(?i-u)[0-9a-f](?:[ :.,-]?[0-9a-f]){7,}");
        let base64_run_pattern = regex!(r"(?i-u)[a-z0-9+/_-]{7,}");
        let mut edits = self.needle_edits(text, 0);
        edits.extend(self.address_edits(text));
        for run in hex_pattern.find_iter(text) {
            edits.extend(self.hex_edits(run.as_bytes()).into_iter().map(|edit| edit.shifted(run.start())));
        }
        for run in base64_run_pattern.find_iter(text) {
            edits.extend(self.base64_edits(run.as_bytes()).into_iter().map(|edit| edit.shifted(run.start())));
        }
        edits
    }

    /// Returns an edit for each needle of at least `shortest` bytes in a text.
    pub(super) fn needle_edits(&self, text: &[u8], shortest: usize) -> Vec<TextEdit> {
        let found = self.needles.find(text, true).into_iter();
        found
            .filter(|(_, needle)| needle.original.len() >= shortest)
            .map(|(at, needle)| self.edit(text, at, needle))
            .collect()
    }

    /// Returns an edit for each needle in the index of an object, where the length before a name can look like a letter.
    pub(super) fn index_edits(&self, index: &[u8]) -> Vec<TextEdit> {
        self.needles.find(index, false).into_iter().map(|(at, needle)| self.edit(index, at, needle)).collect()
    }

    /// Returns the edit for a needle that matches at `at`, and notes that its replacement is used.
    fn edit(&self, text: &[u8], at: usize, needle: &SearchNeedle) -> TextEdit {
        self.entries[needle.entry].is_used.set(true);
        let range = at..at + needle.original.len();
        TextEdit { bytes: in_case_of(needle, &text[range.clone()]), range }
    }

    /// Returns the edits for the IP addresses that a text spells. One of IPv4 keeps the separator and the padding of the original.
    fn address_edits(&self, text: &[u8]) -> Vec<TextEdit> {
        let mut edits = Vec::new();
        for quad in shapes::quads(text) {
            // A port may follow after another dot, as tcpdump writes it.
            let stands_alone = quad.is_first && (quad.is_last || quad.separator == b'.');
            if (stands_alone || is_distinctive_v4(quad.address))
                && let Some(new) = self.v4(quad.address)
            {
                let width = if quad.is_padded { 3 } else { 1 };
                let numbers = new.octets().map(|octet| format!("{octet:0width$}"));
                let bytes = numbers.join(&char::from(quad.separator).to_string()).into_bytes();
                edits.push(keeping_columns(text, TextEdit { range: quad.range, bytes }));
            }
        }
        for (range, address) in shapes::v6_addresses(text) {
            if let Some(new) = self.address(&PrivateValue::V6(address)) {
                edits.push(keeping_columns(text, TextEdit { range, bytes: new.to_string().into_bytes() }));
            }
        }
        edits
    }

    fn hex_edits(&self, run: &[u8]) -> Vec<TextEdit> {
        let digit = |(offset, sign): (usize, &u8)| {
            Some(Digit { offset, value: u8::try_from(char::from(*sign).to_digit(16)?).ok()? })
        };
        let digits: Vec<Digit> = run.iter().enumerate().filter_map(digit).collect();
        let alphabet =
            if run.iter().any(u8::is_ascii_uppercase) { b"0123456789ABCDEF" } else { b"0123456789abcdef" };
        self.digit_edits(run, &digits, HEX_BITS, alphabet)
    }

    fn base64_edits(&self, run: &[u8]) -> Vec<TextEdit> {
        let value = |sign: u8| match sign {
            b'A'..=b'Z' => sign - b'A',
            b'a'..=b'z' => sign - b'a' + 26,
            b'0'..=b'9' => sign - b'0' + 52,
            b'+' | b'-' => 62,
            _ => 63,
        };
        let digits: Vec<Digit> =
            run.iter().enumerate().map(|(offset, sign)| Digit { offset, value: value(*sign) }).collect();
        self.digit_edits(run, &digits, BASE64_BITS, BASE64)
    }

    /// Replaces values in a run of digits of `width` bits, which is read from each digit that can begin a byte.
    fn digit_edits(&self, run: &[u8], digits: &[Digit], width: usize, alphabet: &[u8]) -> Vec<TextEdit> {
        let mut edits = Vec::new();
        let alignments = if width == HEX_BITS { 2 } else { 4 };
        for skipped in 0..alignments {
            let digits = &digits[skipped..];
            let bytes = decode(digits, width);
            let mut found = self.needle_edits(&bytes, SHORTEST_ENCODED);
            // The digits may encode a text with an address. The shortest one, such as `1.2.3.4`, has 7 bytes.
            if bytes.len() >= 7 && bytes.is_ascii() {
                // These edits must keep the length, because the digits around them stay.
                let masked = |edit: TextEdit| TextEdit { bytes: vec![b'x'; edit.range.len()], ..edit };
                found.extend(self.address_edits(&bytes).into_iter().map(masked));
            }
            // A run of just eight hex digits may be an IPv4 address.
            if width == HEX_BITS
                && skipped == 0
                && digits.len() == 8
                && let Ok(octets) = <[u8; 4]>::try_from(&bytes[..])
                && let Some(new) = self.v4(octets.into())
            {
                found.push(TextEdit { range: 0..4, bytes: new.octets().into() });
            }
            edits.extend(found.iter().map(|edit| encode_edit(edit, run, digits, width, alphabet)));
        }
        edits
    }
}

/// Converts an edit of the decoded bytes into an edit of the run of digits. A digit at its border keeps the bits outside of it.
fn encode_edit(edit: &TextEdit, run: &[u8], digits: &[Digit], width: usize, alphabet: &[u8]) -> TextEdit {
    let bits = edit.range.start * 8..edit.range.end * 8;
    let touched = bits.start / width..bits.end.div_ceil(width);
    let range = digits[touched.start].offset..digits[touched.end - 1].offset + 1;
    let mut bytes = run[range.clone()].to_vec();
    for index in touched {
        let old = digits[index];
        // Bit `n` of the new digit, counted from the highest, comes from the edit if that covers it, or else from the old digit.
        let bit = |n: usize| match index * width + n {
            at if bits.contains(&at) => edit.bytes[(at - bits.start) / 8] >> (7 - at % 8) & 1,
            _ => old.value >> (width - 1 - n) & 1,
        };
        let new = (0..width).fold(0_u8, |value, n| value << 1 | bit(n));
        bytes[old.offset - range.start] = alphabet[usize::from(new)];
    }
    TextEdit { range, bytes }
}

/// Joins digits of `width` bits into bytes. Bits that are left over are dropped.
fn decode(digits: &[Digit], width: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(digits.len());
    let mut bits = 0_u16;
    let mut count = 0;
    for digit in digits {
        bits = bits << width | u16::from(digit.value);
        count += width;
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count).to_le_bytes()[0]);
        }
    }
    bytes
}

/// Returns the replacement of a needle, with the capitals and the signs of the text that it matched.
fn in_case_of(needle: &SearchNeedle, found: &[u8]) -> Vec<u8> {
    if needle.rule == MatchRule::Exact {
        return needle.new.clone();
    }
    let byte = |(new, old): (&u8, &u8)| match old {
        _ if fold(*new) == fold(*old) => *old,
        b'A'..=b'Z' => new.to_ascii_uppercase(),
        _ => new.to_ascii_lowercase(),
    };
    needle.new.iter().zip(found).map(byte).collect()
}

/// Takes the blanks after an address into its edit, so that the next column of a table stays in its place.
fn keeping_columns(text: &[u8], mut edit: TextEdit) -> TextEdit {
    let blanks = text[edit.range.end..].iter().take_while(|byte| **byte == b' ').count();
    if blanks >= 2 {
        edit.range.end += blanks;
        edit.bytes.resize(edit.range.len().max(edit.bytes.len() + 1), b' ');
    }
    edit
}

/// Overwrites certificates and public keys. They identify a machine, and a changed name would break their signature anyway.
fn certificate_edits(text: &[u8]) -> Vec<TextEdit> {
    let key_pattern = regex!(
        r"(?i-u)-----BEGIN [A-Z0-9 ]+-----([a-z0-9+/=\\\s]+)-----END|(?:ssh-(?:rsa|dss|ed25519)|nistp\d+) (AAAA[a-z0-9+/\\]+)"
    );
    key_pattern
        .captures_iter(text)
        .filter_map(|found| found.get(1).or(found.get(2)))
        .map(overwrite_base64)
        .collect()
}

/// Returns an edit that turns all digits of base64 into `A`, and keeps the line ends and their escapes.
fn overwrite_base64(found: regex::bytes::Match<'_>) -> TextEdit {
    let mut bytes = found.as_bytes().to_vec();
    let mut is_escaped = false;
    for byte in &mut bytes {
        let is_digit = BASE64.contains(byte) && !(is_escaped && b"nrt/".contains(byte));
        // An escaped digit, such as `\u002b`, becomes a harmless one.
        let new = if is_escaped && *byte == b'u' {
            b'/'
        } else if is_digit {
            b'A'
        } else {
            *byte
        };
        is_escaped = *byte == b'\\';
        *byte = new;
    }
    TextEdit { range: found.range(), bytes }
}
