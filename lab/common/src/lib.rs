//! What all verbs of `fencelab` share: their result, its publishing, and the terminal.
//!
//! A change here rebuilds every product, so keep the code of one product in its own crate.

#![allow(missing_docs, reason = "only the crates of the program use this one")]

/// Replaces the standard macro, which panics if standard error is a closed pipe or terminal. A run must then
/// go on, end what it has started, and write its reports.
#[macro_export]
macro_rules! eprintln {
    ($($argument:tt)*) => {{
        let _ = std::io::Write::write_all(&mut std::io::stderr(), (format!($($argument)*) + "\n").as_bytes());
    }};
}

pub mod address;
pub mod conclusion;
pub mod exit;
pub mod input;
pub mod output;
pub mod report;
pub mod scratch;
pub mod signals;
pub mod terminal;
pub mod text_table;
pub mod wording;
