//! Decides whether an agent has become worse than in an earlier run: by its [`findings`], or by its [`speed`].

#![allow(missing_docs, reason = "only the program uses this crate")]

pub mod findings;
pub mod sample;
pub mod speed;
