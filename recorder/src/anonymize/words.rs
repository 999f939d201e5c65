//! Splits a text into words, and tells which of them are understood.
//!
//! A word is understood if it consists of the terms in `words.txt` and of small numbers, or if it was accepted. That list has
//! the terms of devices and protocols. It is no dictionary, because people name their machines with everyday words.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

use super::kind::PrivateValue;
use super::vocabulary::ORDINARY;

/// A number with more digits may be a serial number, a PIN or a telephone number.
const MOST_DIGITS: usize = 5;
/// A longer mixture of letters and digits may be a serial number or a password.
const LONGEST_CODE: usize = 5;
/// This many codes in a row, as in `AB12-CD34-EF56`, may be a key or a password.
const CODES_OF_A_KEY: usize = 3;
/// The most parts of a word in camel case that can make up one term, as `P`, `C` and `Ie` nearly do.
const MOST_PARTS: usize = 3;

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

/// Returns the places of the runs of letters and digits. A byte that is no UTF-8 counts as a letter of another encoding.
pub(super) fn words(text: &[u8]) -> Vec<Range<usize>> {
    let mut words: Vec<Range<usize>> = Vec::new();
    let mut add = |letter: Range<usize>| match words.last_mut() {
        Some(word) if word.end == letter.start => word.end = letter.end,
        _ => words.push(letter),
    };
    let mut start = 0;
    for chunk in text.utf8_chunks() {
        for (at, letter) in chunk.valid().char_indices().filter(|(_, sign)| sign.is_alphanumeric()) {
            add(start + at..start + at + letter.len_utf8());
        }
        start += chunk.valid().len();
        if !chunk.invalid().is_empty() {
            add(start..start + chunk.invalid().len());
            start += chunk.invalid().len();
        }
    }
    words
}

/// Returns whether all words of a text are understood without having been accepted.
#[must_use]
pub fn is_understood(text: &str) -> bool {
    AcceptedWords::default().unknown_words(text.as_bytes()).is_empty()
}

/// Returns whether a word is a term, or a regular form of one.
pub(super) fn is_term(word: &[u8]) -> bool {
    static TERMS: LazyLock<HashSet<&[u8]>> = LazyLock::new(|| {
        let lists = [include_str!("words.txt"), ORDINARY];
        lists.into_iter().flat_map(str::split_ascii_whitespace).map(str::as_bytes).collect()
    });
    let word = word.to_ascii_lowercase();
    let has_stem = |(ending, stem_ending): &(&str, &str)| {
        let stem = word.strip_suffix(ending.as_bytes()).map(|stem| [stem, stem_ending.as_bytes()].concat());
        stem.is_some_and(|stem| stem.len() >= 3 && TERMS.contains(&stem[..]))
    };
    // Each pair is an ending and what takes its place in the stem, as in `entries` and `entry`.
    let endings = [("s", ""), ("es", ""), ("ies", "y"), ("ed", ""), ("ed", "e"), ("ing", ""), ("ing", "e")];
    TERMS.contains(&word[..]) || endings.iter().any(has_stem)
}

/// What a word is made of.
enum WordKind {
    /// Terms and small numbers.
    Plain,
    /// A few letters and digits, such as `B7`, which say nothing by themselves.
    Code,
    Unknown,
}

/// Splits a word into numbers, terms and initials, and judges it by their proportions.
///
/// Initials are one or two letters that are no term. `Outlet12B` has a term, a number and an initial.
fn judge(word: &[u8]) -> WordKind {
    let is_repeated = word.iter().all(|byte| byte.eq_ignore_ascii_case(&word[0]));
    let is_hex_number = matches!(word, [b'0', b'x', digits @ ..] if digits.len() <= 8 && digits.iter().all(u8::is_ascii_hexdigit));
    if word.len() == 1 || word.is_ascii() && is_repeated || is_hex_number {
        return WordKind::Plain;
    } else if !word.is_ascii() {
        return WordKind::Unknown;
    }
    let mut digits = 0;
    let mut numbers = 0;
    let mut initials = 0;
    let mut letters_in_terms = 0;
    for run in word.chunk_by(|a, b| a.is_ascii_digit() == b.is_ascii_digit()) {
        if run[0].is_ascii_digit() {
            // A small number stays small if it is padded with zeros.
            let significant = run.iter().skip_while(|digit| **digit == b'0').count();
            digits += if significant <= 3 { significant } else { run.len() };
            numbers += 1;
            continue;
        }
        let borders = camel_case_borders(run);
        // Take the longest run of parts that is a term. Any other part must be short, and counts as initials.
        let mut at = 0;
        while at + 1 < borders.len() {
            let part = |end: usize| &run[borders[at]..borders[end]];
            let mut ends = (at + 1..borders.len()).take(MOST_PARTS).rev();
            let term = ends.find(|end| is_spelled_like_a_term(part(*end)) && is_term(part(*end)));
            match term {
                Some(end) => letters_in_terms += part(end).len(),
                None if part(at + 1).len() <= 2 => initials += 1,
                None => return WordKind::Unknown,
            }
            at = term.unwrap_or(at + 1);
        }
    }
    let is_number = initials == 0 && letters_in_terms == 0;
    // A random word may have a short term by chance, but it has many other pieces around it.
    let pieces = initials + numbers;
    let has_few_pieces = match letters_in_terms {
        // Without a term, only a number or a short code passes.
        0 => is_number || word.len() <= 3 || word.len() <= LONGEST_CODE && initials == 1,
        // With one other piece, terms must be half of the word. With more, they must be two thirds of it.
        _ if pieces <= 1 => letters_in_terms * 2 >= word.len(),
        _ => pieces * 2 <= letters_in_terms && letters_in_terms * 3 >= word.len() * 2,
    };
    let digits_max = if is_number { MOST_DIGITS } else { MOST_DIGITS - 1 };
    if !has_few_pieces || digits > digits_max {
        WordKind::Unknown
    } else if is_number || letters_in_terms > 0 || is_term(word) {
        WordKind::Plain
    } else {
        WordKind::Code
    }
}

/// Returns whether letters have the length and the capitals of a term, as `Port`, `NVMe` and `iLO` have and `pOrT` has not.
fn is_spelled_like_a_term(letters: &[u8]) -> bool {
    let has_no = |letters: &[u8], class: fn(&u8) -> bool| !letters.iter().any(class);
    match letters {
        [_, _, _, _, _, ..] => true,
        [_, _, _, ..] => {
            has_no(&letters[1..], u8::is_ascii_uppercase)
                || has_no(&letters[1..], u8::is_ascii_lowercase)
                || has_no(&letters[..letters.len() - 1], u8::is_ascii_lowercase)
        }
        _ => false,
    }
}

/// Returns where the parts of `MaxPDULoad` begin, and where the last one ends.
fn camel_case_borders(letters: &[u8]) -> Vec<usize> {
    let begins_part = |at: &usize| {
        letters[*at].is_ascii_uppercase()
            && (letters[at - 1].is_ascii_lowercase()
                || letters.get(at + 1).is_some_and(u8::is_ascii_lowercase))
    };
    [0].into_iter().chain((1..letters.len()).filter(begins_part)).chain([letters.len()]).collect()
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
                assert!(is_understood(name), "add the words of {name} to words.txt");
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
