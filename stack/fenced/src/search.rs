//! Searches for conditions under which a cluster of our daemons breaks its word, in virtual time.

mod cluster;
mod properties;
mod scenario;
mod shrink;

pub use shrink::{Finding, Tally, play};
