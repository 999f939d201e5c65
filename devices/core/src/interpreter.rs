//! The command interpreter: a device that is described by patterns of commands and by the texts that answer them.
//!
//! Consoles (`protocol::console`) and generic HTTP (`protocol::http`) are both built on it. A console gives it
//! typed lines, and HTTP gives it each request as one line. Both read their description into an
//! `InterpreterSpec`, and run it with an `InterpreterEndpoint`.

pub(crate) mod described;
pub(crate) mod effect;
mod locale;
pub(crate) mod read;
pub(crate) mod session;
pub(crate) mod terminal;
pub(crate) mod written;
