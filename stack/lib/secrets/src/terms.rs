//! The terms of devices and protocols, which are neither secret nor private.
//!
//! `terms.txt` is no dictionary, because people choose everyday words for their passwords and their machines.

use std::collections::HashSet;
use std::ops::Range;
use std::sync::LazyLock;

/// A number with more digits may be a serial number, a PIN or a telephone number.
const MOST_DIGITS: usize = 5;
/// A longer mixture of letters and digits may be a serial number or a password.
const LONGEST_CODE: usize = 5;
/// The most parts of a word in camel case that can make up one term, as `P`, `C` and `Ie` nearly do.
const MOST_PARTS: usize = 3;

/// Words of factory settings, of states and of the protocols. Replacing one would hide nothing, and change what clients read.
pub const ORDINARY: &str = "aa ab above absent ac access account accounts action actions active adapter address admin administrator \
    agent alarm alert all amps and anonymous any apc applicable asset at auto available ba bank base baseboard bay bb be begin \
    below bios blade bmc board boot branch breaker by cancel card certificate channel chassis circuit cli close closed cmm cold \
    com command computer config configuration console contact control controller cord cpu critical current cycle data dc default \
    defined delay delayed description device devices disable disabled domain down drac embedded empty enable enabled enclosure \
    end energy error eth ethernet event exit failed false fan fc feed fence fencelab fencing filled firmware for force from gauge \
    get graceful group guest hardware health help here hex high host hostname http https humidity hz id idle idrac ilo immediate \
    imm in index info inlet input integer interface internal ip ipmi ipv is json kw kwh lab label lan line link list lo load loads \
    local localdomain localhost location lock locked log login logout loopback low machine main management manager manufacturer \
    mark master max menu min model module monitor na name net network new nic no node nodes none normal not note null number oem \
    of off oid ok on open operator outlet outlets output panel password pdu pending phase plug plugs port ports power powered \
    present primary private product ps psu public quit rack read readonly ready reboot receptacle redfish relay removed reserved \
    reset response restart root running secondary self sensor serial server service services session sessions set settings show \
    shut shutdown slot snmp socket source specified srv ssh standby start state status stop stopped storage string super supply \
    support switch switched sys system systems tag telnet temp temperature test text the threshold to total tower true type \
    unassigned unavailable undefined unit unknown unnamed unset unspecified unused up ups usb user userid username users va value \
    version virtual vm voltage volts walk warm warning watts web with write xcc yes bulk counter inform next opaque report \
    ticks trap";

/// Returns the places of the runs of letters and digits. A byte that is no UTF-8 counts as a letter of another encoding.
#[must_use]
pub fn words(text: &[u8]) -> Vec<Range<usize>> {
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

/// Returns whether a word is a term, or a regular form of one.
#[must_use]
pub fn is_term(word: &[u8]) -> bool {
    static TERMS: LazyLock<HashSet<&[u8]>> = LazyLock::new(|| {
        let lists = [include_str!("terms.txt"), ORDINARY];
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
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WordKind {
    /// Terms and small numbers.
    Plain,
    /// A few letters and digits, such as `B7`, which say nothing by themselves.
    Code,
    /// Anything else.
    Unknown,
}

/// Splits a word into numbers, terms and initials, and judges it by their proportions.
///
/// Initials are one or two letters that are no term. `Outlet12B` has a term, a number and an initial.
#[must_use]
pub fn judge(word: &[u8]) -> WordKind {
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
