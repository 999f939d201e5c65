//! The rules. Each file has those about one subject.

mod coverage;
mod names;
mod options;
mod plugs;
mod race;
mod redundancy;
mod subject;
mod unknowns;

pub(crate) use subject::{Subject, findings};
