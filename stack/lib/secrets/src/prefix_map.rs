//! Finds the keys with which a text begins, however many keys there are and however alike they begin.

use std::collections::BTreeMap;
use std::ops::Bound::{Included, Unbounded};

use crate::SHORTEST;

/// The number of bits in the hash of a key's first bytes. The filter has one bit for each such hash.
const HASH_BITS: u32 = 16;
/// The multiplier of Fibonacci hashing, a prime near 2³² divided by the golden ratio.
const HASH_MULTIPLIER: u32 = 0x9e37_79b1;

/// A map that is searched for the prefixes of a text. Keys may be added between two searches at no further cost.
///
/// A key of fewer than [`SHORTEST`] bytes is never found.
#[derive(Clone)]
pub struct PrefixMap<V> {
    values: BTreeMap<Vec<u8>, Vec<V>>,
    /// It rules out most texts without a lookup. It is empty until the first key is added.
    filter: Vec<u64>,
}

impl<V> Default for PrefixMap<V> {
    fn default() -> Self {
        Self { values: BTreeMap::new(), filter: Vec::new() }
    }
}

impl<V> PrefixMap<V> {
    /// Adds a value. A key may have several.
    pub fn add(&mut self, key: Vec<u8>, value: V) {
        let Some(hash) = key.first_chunk().copied().map(hash) else { return };
        self.filter.resize((1 << HASH_BITS) / 64, 0);
        self.filter[hash / 64] |= 1 << (hash % 64);
        self.values.entry(key).or_default().push(value);
    }

    /// Returns whether the map has no keys.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// Returns `false` if no key begins with these bytes. This is much faster than a search.
    #[must_use]
    pub fn may_begin_with(&self, start: [u8; SHORTEST]) -> bool {
        let hash = hash(start);
        !self.filter.is_empty() && self.filter[hash / 64] >> (hash % 64) & 1 == 1
    }

    /// Returns the keys with which a text begins, each with its values. The longest key comes first.
    pub fn prefixes_of(&self, text: impl IntoIterator<Item = u8>) -> Vec<(&[u8], &[V])> {
        let start = self.read_start(text.into_iter());
        let mut rest = start.as_slice();
        let mut found = Vec::new();
        // Each key that sorts between a text and a prefix of that text also begins with the prefix.
        while let Some((key, values)) = self.values.range::<[u8], _>((Unbounded, Included(rest))).next_back()
        {
            let shared = key.iter().zip(rest).take_while(|(a, b)| a == b).count();
            if shared == key.len() {
                found.push((key.as_slice(), values.as_slice()));
            }
            rest = &rest[..shared.min(key.len() - 1)];
        }
        found
    }

    /// Reads a text until no key begins with what has been read.
    fn read_start(&self, mut text: impl Iterator<Item = u8>) -> Vec<u8> {
        let mut start = Vec::new();
        loop {
            let wanted = SHORTEST.max(2 * start.len());
            start.extend(text.by_ref().take(wanted - start.len()));
            let next = self.values.range::<[u8], _>((Included(start.as_slice()), Unbounded)).next();
            if start.len() < wanted || !next.is_some_and(|(key, _)| key.starts_with(&start)) {
                return start;
            }
        }
    }
}

fn hash(start: [u8; SHORTEST]) -> usize {
    (u32::from_le_bytes(start).wrapping_mul(HASH_MULTIPLIER) >> (u32::BITS - HASH_BITS)) as usize
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns all texts of `a` and `b` that have up to this many letters.
    fn texts(longest: usize) -> impl Iterator<Item = Vec<u8>> {
        let text = |length, bits: usize| Vec::from_iter((0..length).map(|at| b"ab"[bits >> at & 1]));
        (0..=longest).flat_map(move |length| (0..1 << length).map(move |bits| text(length, bits)))
    }

    #[test]
    fn exactly_the_prefixes_are_found_and_the_longest_comes_first() {
        let keys = Vec::from_iter(texts(9).step_by(7));
        let mut map = PrefixMap::default();
        keys.iter().for_each(|key| map.add(key.clone(), ()));

        for text in texts(10) {
            let found = Vec::from_iter(map.prefixes_of(text.clone()).into_iter().map(|(key, _)| key));

            let expected = keys.iter().rev().filter(|key| key.len() >= SHORTEST && text.starts_with(key));
            assert_eq!(found, Vec::from_iter(expected));
            assert!(found.is_empty() || map.may_begin_with(*text.first_chunk().unwrap()));
        }
    }

    #[test]
    fn a_search_reads_only_the_start_of_a_text() {
        let mut map = PrefixMap::default();
        (0..1000).for_each(|number| map.add(format!("session-{number:04}").into_bytes(), number));
        let endless = "session-0731".bytes().chain(std::iter::repeat(b'0'));

        assert_eq!(map.prefixes_of(endless), [(&b"session-0731"[..], &[731][..])]);
    }
}
