//! Exports transcripts in the formats of other tools.

pub mod pcapng;
pub mod snmprec;
