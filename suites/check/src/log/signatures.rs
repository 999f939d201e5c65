//! Looks up the causes for which real agents have written a message on emulated devices.
//!
//! The campaign `signatures` generates the table. It holds checksums of phrases, and no text of any agent.
//! `xtask/signatures/table.py` must find the same words in a line as this file.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::LazyLock;

use flate2::Crc;

use super::cause::CauseKind;

const PHRASE_WORDS_MAX: usize = 8;
const LINE_WORDS_MAX: usize = 200;

static TABLE: LazyLock<Table> = LazyLock::new(|| {
    Table::parse(include_str!("../../signatures.tsv")).expect("the table is a constant that tests read")
});

/// The causes of one message, by the name of an agent, by a family, or under `*` for all other agents.
type Meanings = BTreeMap<&'static str, Vec<CauseKind>>;

#[derive(Default)]
struct Table {
    /// For each name of an agent, its name in the table and its family.
    agents: BTreeMap<&'static str, [&'static str; 2]>,
    /// The key has the checksums of the phrases that a line must contain.
    messages: BTreeMap<Vec<u32>, Meanings>,
}

impl Table {
    fn parse(text: &'static str) -> Option<Self> {
        let mut table = Self::default();
        for line in text.lines().filter(|line| !line.starts_with('#')) {
            match Vec::from_iter(line.split('\t'))[..] {
                ["agent", family, name, names] => {
                    table.agents.extend(names.split(' ').map(|other| (other, [name, family])));
                }
                ["words", checksums, causes, scopes] => {
                    let checksums = checksums.split(' ').map(|word| u32::from_str_radix(word, 16).ok());
                    let causes = causes.split(' ').map(cause_named).collect::<Option<Vec<_>>>()?;
                    let meanings = table.messages.entry(checksums.collect::<Option<_>>()?).or_default();
                    meanings.extend(scopes.split(' ').map(|scope| (scope, causes.clone())));
                }
                _ => return None,
            }
        }
        Some(table)
    }
}

fn cause_named(name: &str) -> Option<CauseKind> {
    CauseKind::ALL.iter().copied().find(|kind| kind.name() == name)
}

/// Returns the family of an agent's protocol, such as `ipmi`.
pub(super) fn family(agent: &str) -> Option<&'static str> {
    TABLE.agents.get(agent).map(|[_, family]| *family)
}

/// Returns whether some agent has written these words in a failure.
pub(super) fn is_known(text: &str) -> bool {
    messages_in(text).next().is_some()
}

/// Returns the possible causes of each known message in a line of this agent.
pub(super) fn causes(agent: &str, text: &str) -> Vec<&'static [CauseKind]> {
    let [name, family] = TABLE.agents.get(agent).copied().unwrap_or_default();
    messages_in(text)
        .filter_map(|meanings| [name, family, "*"].into_iter().find_map(|scope| meanings.get(scope)))
        .map(Vec::as_slice)
        .collect()
}

fn messages_in(text: &str) -> impl Iterator<Item = &'static Meanings> {
    let present = phrase_checksums(text);
    let found =
        TABLE.messages.iter().filter(move |(needed, _)| needed.iter().all(|sum| present.contains(sum)));
    found.map(|(_, meanings)| meanings)
}

fn phrase_checksums(text: &str) -> BTreeSet<u32> {
    let text = text.to_ascii_lowercase();
    let tokens = text.split(|c: char| !c.is_ascii_alphanumeric() && !"_./-".contains(c));
    let words = tokens.map(|token| token.trim_end_matches('.')).filter(|token| is_word(token));
    let words = Vec::from_iter(words.take(LINE_WORDS_MAX));

    let mut checksums = BTreeSet::new();
    for start in 0..words.len() {
        let mut checksum = Crc::new();
        for word in words.iter().skip(start).take(PHRASE_WORDS_MAX) {
            checksum.update(word.as_bytes());
            checksum.update(b" ");
            checksums.insert(checksum.sum());
        }
    }
    checksums
}

/// Apart from a few status codes of HTTP, a token with digits or signs may be a name, an address or a time.
fn is_word(token: &str) -> bool {
    ["401", "403", "404", "503"].contains(&token)
        || !token.is_empty() && token.chars().all(|c| c.is_ascii_lowercase() || c == '_')
}
