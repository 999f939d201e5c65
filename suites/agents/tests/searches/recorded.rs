//! Records the dialogues of the built-in agents with described consoles, and then replays the recordings and
//! learns from them.

mod bench;
mod cut;
mod learnt;
mod replayed;
