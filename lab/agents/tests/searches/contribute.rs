//! The search for words that `contribute` would publish, with more seeds than the quick tests have.

#[path = "../program/contribute/calls.rs"]
mod calls;
#[path = "../program/contribute/planted_words.rs"]
mod planted_words;

const SEEDS: u64 = 3;
