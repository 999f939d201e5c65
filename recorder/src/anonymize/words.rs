//! Tells which words of a text are understood: those that consist of terms and small numbers, or that were accepted.

use std::collections::HashSet;
use std::ops::Range;

use fencelab_secrets::terms::{WordKind, is_term, judge, words};

use super::kind::PrivateValue;

/// This many codes in a row, as in `AB12-CD34-EF56`, may be a key or a password.
const CODES_OF_A_KEY: usize = 3;

/// The words and values that may be published although they are no terms.
#[derive(Clone, Debug, Default)]
pub(super) struct AcceptedWords {
    /// The words, in lower case.
    words: HashSet<Vec<u8>>,
    /// The rows of bytes, in their folded form.
    bytes: HashSet<PrivateValue>,
}

impl AcceptedWords {
    /// Accepts all words of a text.
    pub(super) fn add_text(&mut self, text: &[u8]) {
        self.words.extend(words(text).into_iter().map(|word| text[word].to_ascii_lowercase()));
    }

    pub(super) fn add_value(&mut self, value: &PrivateValue) {
        match value {
            PrivateValue::Word(text) => return self.add_text(text),
            PrivateValue::V4(address) => {
                self.add_text(fencelab_base::hex::encode(&address.octets()).as_bytes())
            }
            PrivateValue::V6(address) => {
                self.bytes.insert(PrivateValue::Bytes(address.octets().into()).folded());
            }
            PrivateValue::Bytes(bytes) => {
                self.bytes.insert(value.folded());
                self.add_text(fencelab_base::hex::encode(bytes).as_bytes());
            }
        }
        self.add_text(value.to_string().as_bytes());
    }

    /// Accepts the terms in the name of a model or a version, and its codes, such as `PDUMH15ATNET`.
    pub(super) fn add_product(&mut self, text: &[u8]) {
        for word in words(text).into_iter().map(|word| &text[word]) {
            let small_letters = word.iter().filter(|byte| byte.is_ascii_lowercase()).count();
            if word.is_ascii() && word.iter().any(u8::is_ascii_digit) && small_letters <= 2 || is_term(word) {
                self.words.insert(word.to_ascii_lowercase());
            }
        }
    }

    pub(super) fn has_word(&self, word: &[u8]) -> bool {
        self.words.contains(&word.to_ascii_lowercase())
    }

    pub(super) fn has_any_word_of(&self, text: &[u8]) -> bool {
        words(text).into_iter().any(|word| self.has_word(&text[word]))
    }

    pub(super) fn has_bytes(&self, bytes: &[u8]) -> bool {
        self.bytes.contains(&PrivateValue::Bytes(bytes.to_vec()).folded())
    }

    /// Returns the places of the words in a text that are neither understood nor accepted.
    ///
    /// Words that one or two signs join form a group. A code is harmless alone, but a group with several, such as
    /// `AB12-CD34-EF56`, is unknown as a whole.
    pub(super) fn unknown_words(&self, text: &[u8]) -> Vec<Range<usize>> {
        let is_joined = |a: &Range<usize>, b: &Range<usize>| {
            b.start - a.end <= 2 && text[a.end..b.start].iter().all(|sign| b"!#$%&*+-?@^_~".contains(sign))
        };
        let mut unknown = Vec::new();
        for group in words(text).chunk_by(is_joined) {
            let count_before_group = unknown.len();
            let mut codes = 0;
            for word in group {
                match judge(&text[word.clone()]) {
                    WordKind::Plain => {}
                    _ if self.has_word(&text[word.clone()]) => {}
                    WordKind::Code => codes += 1,
                    WordKind::Unknown => unknown.push(word.clone()),
                }
            }
            let unknown_in_group = unknown.len() - count_before_group;
            if codes > 0 && codes + unknown_in_group >= CODES_OF_A_KEY {
                unknown.truncate(count_before_group);
                unknown.push(group[0].start..group[group.len() - 1].end);
            }
        }
        unknown
    }
}

/// Returns whether all words of a text are understood without having been accepted.
#[must_use]
pub fn is_understood(text: &str) -> bool {
    AcceptedWords::default().unknown_words(text.as_bytes()).is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_words_of_the_format_are_terms() {
        let format = include_str!("../../../transcripts/FORMAT.md");
        // The later sections are about cluster traffic, which is no evidence for a device.
        let section = |from: &str, to: &str| format.split_once(from).unwrap().1.split_once(to).unwrap().0;
        for text in [section("## 2.", "### 6.9"), section("### 6.11", "## 7.")] {
            let lines = text.lines().filter(|line| line.starts_with('|'));
            for name in lines.flat_map(|line| line.split('`').skip(1).step_by(2)) {
                assert!(is_understood(name), "add the words of {name} to terms.txt");
            }
        }
    }

    #[test]
    fn terms_and_small_numbers_are_understood_and_nothing_else() {
        for text in [
            "PowerState #ComputerSystem.v1_5_0.ComputerSystem iDRAC PCIeDevices NVMe IPv6Addresses SNMPv3 eth0 x86_64",
            "snmp_auth_prot snmp_priv_prot privlvl notls gnutlscli_path hostlist HOLD_PWR_BTN RIB_INFO hpiLO-> --norc",
            "Outlet 12: OFF, 0x001f, 230.5 V, 21 °C, DL380, AAAAAAAA, rebooting, 00000000-0000-4000-8000-000000000001",
        ] {
            assert!(is_understood(text), "{text}");
        }
        for text in
            "payroll Graz PowerKestrel powerstation x7K2q9 x4k9ver7 4930123 admin20245 AB12-CD34-EF56 a7$Kq!x2 Zürich 東京".split(' ')
        {
            assert!(!is_understood(text), "{text}");
        }
    }
}
