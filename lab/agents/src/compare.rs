//! Compares the outcomes of two runs: which findings are new, and which are fixed.

mod baseline;
mod diff;
mod untested;

pub(crate) use baseline::{describe_unreadable, excuse_what_is_not_worse};
pub(crate) use diff::{ComparedFinding, FindingChange, ReportComparison, compare};
