//! The one plan that repairs a cluster.
//!
//! Each rule proposes changes for its own finding. `search` merges them, and proves the result on a copy of the
//! configuration. `placeholders` stands in for the values that only the administrator knows. Commands are rendered last.

mod placeholders;
mod search;

pub(crate) use self::search::Planner;
