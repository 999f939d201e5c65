//! The agents for consoles against the devices of the corpus, in memory and in virtual time.

mod bench;
mod models;
mod repertoire;
mod repetition;
