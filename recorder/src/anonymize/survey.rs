//! Collects the values of recordings that are known to be private, and then decides which of them are replaced.
//!
//! A value is certain if its field shows that it is private, and a guess if only its shape does. Values that are the same at
//! every site are dropped at once. The others are judged at the end, when all models and versions are known.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use fencelab_base::hex;
use fencelab_secrets::fields::{FieldFinder, TextSyntax};

use fencelab_secrets::terms::{is_term, words};

use super::kind::{FieldRole, PrivateKind, PrivateValue};
use super::unknown::{DeviceNeed, UnknownText};
use super::vocabulary::{self, is_distinctive, is_ordinary};
use super::words::AcceptedWords;

/// A shorter word would match everywhere.
const SHORTEST_WORD: usize = 3;
/// A number with fewer digits cannot be told from a reading or a counter.
const FEWEST_DIGITS: usize = 6;
/// The most words of a value that is looked for within the name of a product.
const LONGEST_PHRASE: usize = 6;

/// A private value, as it was first seen.
#[derive(Clone, Debug)]
struct FoundValue {
    kind: PrivateKind,
    value: PrivateValue,
    place: String,
    /// Whether only its shape suggests that it is private.
    is_guess: bool,
}

/// What happens to a value that was found.
enum ValueFate {
    Replaced,
    /// It is treated like any other text, whose unknown words are replaced or shown.
    Left,
    /// Its replacement may change other words, for this reason. It is listed with the unknown texts.
    Doubtful(&'static str, DeviceNeed),
}

/// The private values of a set of recordings, and what their owner has said about them.
#[derive(Debug, Default)]
pub struct PrivacySurvey {
    /// The values, by their folded form.
    found: BTreeMap<PrivateValue, FoundValue>,
    /// The values that the user keeps, in their folded form.
    kept: BTreeSet<PrivateValue>,
    /// The words within these.
    kept_words: AcceptedWords,
    /// All words that may be published.
    accepted: AcceptedWords,
    /// Vendors, models and versions, in lower case.
    products: HashSet<Vec<u8>>,
    /// The phrases within these.
    product_phrases: HashSet<Vec<u8>>,
    /// The phrases of texts that name the model among other things.
    description_phrases: HashSet<Vec<u8>>,
    /// The names that the device has given to a series of its ports, in lower case.
    pub(super) port_names: HashSet<Vec<u8>>,
    /// The names of the members of JSON objects, and the words in the names of HTTP header fields, in lower case.
    pub(super) member_names: BTreeSet<String>,
    /// The words in the paths of HTTP requests and in the greetings and prompts of consoles, in lower case. They come before any
    /// login, or are the same for all users.
    pub(super) fixed_words: HashSet<Vec<u8>>,
    /// Whether a recording has texts in which a client looks for words.
    pub(super) has_dialogues: bool,
    /// Where the survey is reading.
    pub(super) place: String,
}

impl PrivacySurvey {
    /// Leaves a value as it is, wherever it is found.
    pub fn keep(&mut self, word: &str) {
        let value = PrivateValue::parse(word.as_bytes());
        self.kept_words.add_value(&value);
        self.accepted.add_value(&value);
        self.kept.insert(value.folded());
    }

    /// Notes a text that is public anyway. Its words count as understood, unless a field shows that one is private.
    pub fn accept(&mut self, text: &str) {
        self.accepted.add_text(text.as_bytes());
    }

    /// Replaces a value, however ordinary it is.
    pub fn replace(&mut self, word: &str) {
        let value = PrivateValue::parse(word.as_bytes());
        let found = FoundValue { kind: PrivateKind::Given, value, place: String::new(), is_guess: false };
        self.found.insert(found.value.folded(), found);
    }

    /// Notes a vendor, a model or a version. Its words are not replaced, because clients recognise the device by them.
    pub fn add_product(&mut self, text: &str) {
        if self.products.insert(text.trim().to_ascii_lowercase().into_bytes()) {
            self.product_phrases.extend(phrases(text));
            self.accepted.add_product(text.as_bytes());
        }
    }

    /// Notes a text that names the model, and perhaps the host and its serial number. It only overrules guesses.
    pub(super) fn add_description(&mut self, text: &str) {
        self.description_phrases.extend(phrases(text));
    }

    /// Adds the name of an outlet or a machine.
    pub fn add_name(&mut self, name: &str) {
        self.add(PrivateKind::Name, name.as_bytes());
    }

    /// Adds a word by which a client names a plug. An ordinary one, such as `server-1`, may be the device's own.
    pub(super) fn add_plug(&mut self, name: &[u8]) {
        if !is_ordinary(name) {
            self.add(PrivateKind::Name, name);
        }
    }

    /// Adds a serial number.
    pub fn add_serial(&mut self, serial: &str) {
        self.add(PrivateKind::Serial, serial.as_bytes());
    }

    pub(super) fn add_field(&mut self, role: FieldRole, text: &[u8]) {
        match role {
            FieldRole::Private(kind) => self.add(kind, text),
            FieldRole::Product => self.add_product(&String::from_utf8_lossy(text)),
            FieldRole::FreeText => self.add_free_text(text),
        }
    }

    /// Adds the text of a field that is known to be private.
    pub(super) fn add(&mut self, kind: PrivateKind, text: &[u8]) {
        let is_padding = |byte: &u8| byte.is_ascii_whitespace() || b"\0\"'./".contains(byte);
        let Some(start) = text.iter().position(|byte| !is_padding(byte)) else { return };
        let end = text.iter().rposition(|byte| !is_padding(byte)).map_or(start, |last| last + 1);
        let text = &text[start..end];
        let is_binary = matches!(kind, PrivateKind::Mac | PrivateKind::Identifier) && text.len() >= 12;
        if is_binary && let Some(bytes) = hex::decode(text) {
            return self.add_value(kind, PrivateValue::Bytes(bytes));
        }
        match PrivateValue::parse(text) {
            PrivateValue::Word(_) => self.add_text(kind, text),
            value => self.add_value(kind, value),
        }
    }

    /// Adds a private text that is neither an address nor a row of bytes. A name with several parts is added part by part.
    fn add_text(&mut self, kind: PrivateKind, text: &[u8]) {
        let name = String::from_utf8_lossy(text);
        let is_dns = text.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(byte));
        let is_kept = self.kept.contains(&PrivateValue::Word(text.to_ascii_lowercase()));
        let is_spaced = name.contains(' ');
        match (kind, name.split_once('@'), name.split_once('.')) {
            _ if is_kept => {}
            // `anna@db1` or `anna@site.org` is a name, and a host or a domain.
            (_, Some((user, domain)), _) if !is_spaced && !user.is_empty() => {
                self.add(kind, user.as_bytes());
                self.add(
                    if domain.contains('.') { PrivateKind::Domain } else { PrivateKind::Host },
                    domain.as_bytes(),
                );
            }
            // `pdu-a.site.org` is a host and a domain. In `site.org`, the domain is the whole name.
            (PrivateKind::Host, _, Some((host, domain)))
                if is_dns && !domain.starts_with(char::is_numeric) =>
            {
                // A host of a public domain, such as `redfish.dmtf.org`, stays.
                // In example domains and local ones, it may be private.
                if !vocabulary::is_public_domain(&name) || name.contains("example") || name.contains(".local")
                {
                    let is_bare_domain =
                        domain.len() == 2 || ["com", "net", "org", "edu", "gov"].contains(&domain);
                    if is_bare_domain {
                        self.add(PrivateKind::Domain, text);
                    } else {
                        self.add(PrivateKind::Domain, domain.as_bytes());
                    }
                    if host != "www" && host != "example" {
                        self.add(PrivateKind::Host, host.as_bytes());
                    }
                }
            }
            (PrivateKind::Domain, ..) if vocabulary::is_public_domain(&name) => {}
            (PrivateKind::Mac | PrivateKind::Identifier, ..) if !is_distinctive(text) => {}
            _ => self.add_value(kind, PrivateValue::Word(text.to_vec())),
        }
    }

    pub(super) fn add_value(&mut self, kind: PrivateKind, value: PrivateValue) {
        self.insert(kind, value, false);
    }

    /// Adds a value that only looks private. It stays if it is also a model or a version.
    pub(super) fn add_guess(&mut self, kind: PrivateKind, value: PrivateValue) {
        self.insert(kind, value, true);
    }

    /// Notes a value, unless it is the same at every site. An address or a row of bytes gets the kind that its form shows.
    fn insert(&mut self, kind: PrivateKind, value: PrivateValue, is_guess: bool) {
        let (kind, is_common) = match &value {
            PrivateValue::V4(address) => (PrivateKind::Address, vocabulary::is_common_v4(*address)),
            PrivateValue::V6(address) => (PrivateKind::Address, vocabulary::is_common_v6(*address)),
            PrivateValue::Bytes(bytes) => {
                let kind = if bytes.len() == 6 { PrivateKind::Mac } else { PrivateKind::Identifier };
                (kind, bytes.len() < 6 || vocabulary::is_common_bytes(bytes))
            }
            PrivateValue::Word(word) => {
                // Ordinary words are private too if their owner has numbered them, as in the host `rack12-pdu` or the room `R14`.
                let is_chosen = !is_guess
                    && matches!(kind, PrivateKind::Host | PrivateKind::Name | PrivateKind::Location);
                let is_place_or_number = !is_guess
                    && matches!(kind, PrivateKind::Location | PrivateKind::Contact)
                    && vocabulary::is_short_code(word);
                let is_site_specific =
                    is_place_or_number || is_chosen && vocabulary::is_numbered_by_owner(word);
                (kind, is_ordinary(word) && !is_site_specific)
            }
        };
        if !is_common {
            let new = || FoundValue { kind, value: value.clone(), place: self.place.clone(), is_guess };
            // A value is certain as soon as one of its places is.
            self.found.entry(value.folded()).or_insert_with(new).is_guess &= is_guess;
        }
    }

    /// Adds a text that a person has written.
    pub(super) fn add_free_text(&mut self, text: &[u8]) {
        let words = words(text);
        if let (Some(first), Some(last)) = (words.first(), words.last())
            && !self.kept_words.has_any_word_of(text)
            && !is_term(&text[first.start..last.end])
        {
            self.add_guess(PrivateKind::Text, PrivateValue::Word(text[first.start..last.end].to_vec()));
        }
    }

    /// Adds the values that are named like secrets and were not masked. They may consist of terms, as `admin123` does.
    pub(super) fn read_secrets(&mut self, text: &[u8]) {
        for field in [TextSyntax::Log, TextSyntax::Console]
            .into_iter()
            .flat_map(|syntax| FieldFinder::new(syntax).find(text))
        {
            if let Some(secret) = text.get(field.range.clone())
                && field.secrets().iter().any(|reading| reading == secret && !is_term(reading))
            {
                let value = PrivateValue::Word(secret.to_vec());
                let found = FoundValue {
                    kind: PrivateKind::Secret,
                    value,
                    place: self.place.clone(),
                    is_guess: true,
                };
                let earlier = self.found.entry(found.value.folded()).or_insert(found);
                if earlier.kind != PrivateKind::Given {
                    earlier.kind = PrivateKind::Secret;
                }
            }
        }
    }

    /// Returns the values to replace, and those whose replacement may change other words.
    pub(super) fn conclude(&self) -> (Vec<(PrivateKind, PrivateValue)>, Vec<UnknownText>) {
        let mut values = Vec::new();
        let mut doubts = Vec::new();
        for (_, found) in self.found.iter().filter(|(folded, _)| !self.kept.contains(folded)) {
            let value = found.value.clone();
            match self.fate(found) {
                ValueFate::Replaced => values.push((found.kind, value)),
                ValueFate::Left => {}
                ValueFate::Doubtful(reason, need) => {
                    let context = format!("this {} is {reason}", found.kind);
                    doubts.push(UnknownText { value, need, place: found.place.clone(), context });
                }
            }
        }
        (values, doubts)
    }

    /// Returns all words that may be published, and those of them that the user has kept.
    pub(super) fn into_words(self) -> (AcceptedWords, AcceptedWords) {
        (self.accepted, self.kept_words)
    }

    /// Returns whether a word also names the vendor, the model, a version or a port. `text` is the word in lower case.
    fn belongs_to_product(&self, found: &FoundValue, word: &[u8], text: &str) -> bool {
        let is_in_product = |text: &str| self.product_phrases.contains(text.as_bytes());
        let is_vendor_domain = found.kind == PrivateKind::Domain
            && text.rsplit('.').nth(1).is_some_and(is_in_product)
            && text.matches('.').count() == 1;
        self.products.contains(text.as_bytes())
            || ((found.is_guess || !is_distinctive(word)) && is_in_product(text))
            || (found.is_guess && self.description_phrases.contains(text.as_bytes()))
            || (found.kind == PrivateKind::Name && self.port_names.contains(text.as_bytes()))
            || is_vendor_domain
    }

    /// Decides what happens to a value.
    ///
    /// Addresses and rows of bytes are replaced, except for a guessed IPv4 address that is also a version. A word is replaced
    /// everywhere, so it is held back if it is very short, or if the product or the protocol uses it too.
    fn fate(&self, found: &FoundValue) -> ValueFate {
        let text = found.value.to_string().to_ascii_lowercase();
        let is_in_product = |text: &str| self.product_phrases.contains(text.as_bytes());
        let word = match &found.value {
            _ if found.kind == PrivateKind::Given => return ValueFate::Replaced,
            PrivateValue::Word(word) => word,
            PrivateValue::V4(_) if found.is_guess && is_in_product(&text) => return ValueFate::Left,
            _ => return ValueFate::Replaced,
        };
        let length = word.iter().filter(|byte| byte.is_ascii_alphanumeric() || !byte.is_ascii()).count();
        let is_number = !word.iter().any(|byte| byte.is_ascii_alphabetic() || !byte.is_ascii());

        // The user is asked only about a certain value. A guess is left.
        let doubt =
            |reason, need| if found.is_guess { ValueFate::Left } else { ValueFate::Doubtful(reason, need) };
        // Nobody interprets the words in the values of a walk or a crawl.
        let need = if self.has_dialogues { DeviceNeed::Possible } else { DeviceNeed::Unneeded };
        let length_min = if is_number { FEWEST_DIGITS } else { SHORTEST_WORD };
        if length < length_min {
            doubt("so short that replacing it would also change other words", need)
        } else if self.belongs_to_product(found, word, &text) {
            if found.kind == PrivateKind::Serial {
                doubt("also a model or a version", need)
            } else {
                ValueFate::Left
            }
        } else if word.iter().all(u8::is_ascii_alphabetic) && self.member_names.contains(&text) {
            if is_term(word) {
                doubt("also a keyword of the protocol", DeviceNeed::Possible)
            } else {
                ValueFate::Left
            }
        } else if found.kind == PrivateKind::User && self.fixed_words.contains(text.as_bytes()) {
            doubt("also in a path, a greeting or a prompt, where it does not log in", DeviceNeed::Possible)
        } else if found.kind == PrivateKind::Name && self.has_dialogues && is_camel_case(word) {
            doubt("written like a name in the protocol", DeviceNeed::Possible)
        } else {
            ValueFate::Replaced
        }
    }
}

/// Returns whether a word is written as programmers write names, such as `traverseEntities`.
fn is_camel_case(word: &[u8]) -> bool {
    word.iter().all(u8::is_ascii_alphabetic)
        && word.first().is_some_and(u8::is_ascii_lowercase)
        && word.iter().any(u8::is_ascii_uppercase)
}

/// Returns the runs of a few whole words in a text, in lower case.
fn phrases(text: &str) -> Vec<Vec<u8>> {
    let text = text.to_ascii_lowercase().into_bytes();
    let words = words(&text);
    let mut phrases = Vec::new();
    for (index, first) in words.iter().enumerate() {
        phrases.extend(
            words[index..].iter().take(LONGEST_PHRASE).map(|last| text[first.start..last.end].to_vec()),
        );
    }
    phrases
}
