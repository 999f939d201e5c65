//! Compares the reports of two runs: which findings are new, and which are fixed.

mod baseline;
mod diff;
mod untested;

pub use baseline::excuse_what_is_not_worse;
pub use diff::{ComparedFinding, ComparisonVerdict, FindingChange, ReportComparison, compare};
