//! Two reports beside each other: what is new, and what is fixed.

mod baseline;
mod diff;

pub(crate) use baseline::excuse_what_is_not_worse;
pub(crate) use diff::{Comparison, Entry, Status, compare};
