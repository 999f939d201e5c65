//! The rules of the check. Each is a function that returns findings, and each file has the rules on one
//! topic.

mod coverage;
mod names;
mod options;
mod plugs;
mod race;
mod redundancy;
mod subject;
mod unknowns;

pub(crate) use subject::{RuleContext, findings};
