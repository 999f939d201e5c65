//! Small mechanisms that several crates need. Every crate may use this one, and it uses none of ours.
//!
//! * [`atomic`] replaces files and folders so that a crash leaves the old or the new content.
//! * [`input`] reads whole files, each kind up to its size limit.
//! * [`encoding`] decodes text files in any usual encoding.
//! * [`address`] splits an address into its host and its port.
//! * [`timeout`] reads the durations of Pacemaker.
//! * [`text`] undoes what terminals, mail clients and Windows do to the files that are imported.
//! * [`position`] finds the line and column of an error in a text, such as a TOML file.
//! * [`fnv`] is a hash that is the same in every build.
//! * [`hex`] converts between bytes and hexadecimal text.
//! * [`shell`] quotes words for a shell.
//! * [`spelling`] measures edit distances, for "did you mean" hints.
//! * [`statistics`] has medians, and confidence intervals for their ratios.
//! * [`terminal`] makes untrusted text safe to print.
//! * [`parallel`] runs work on scoped threads.
//! * [`sync`] locks a mutex that may be poisoned.
//! * `process` runs child processes, and ends them with all that they start. It needs the feature of the same name.
//! * `pty` has pseudo-terminals in place of serial ports. It needs the feature of the same name.
//! * `stop` asks a run to end early. It needs the feature of the same name.
//!
//! Sans-I/O code must not use `atomic`, `input`, `parallel`, `process` or `pty`.

pub mod address;
pub mod atomic;
pub mod encoding;
pub mod fnv;
pub mod hex;
pub mod input;
pub mod parallel;
pub mod position;
#[cfg(feature = "process")]
pub mod process;
#[cfg(feature = "pty")]
pub mod pty;
pub mod shell;
pub mod spelling;
pub mod statistics;
#[cfg(feature = "stop")]
pub mod stop;
pub mod sync;
pub mod terminal;
pub mod text;
pub mod timeout;
