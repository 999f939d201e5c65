//! The one plan that repairs a cluster.
//!
//! Each rule proposes changes for its own finding. `search` merges them, and proves the result on a copy of the
//! configuration. `placeholders` stands in for the values that only the administrator knows. `preview` asks
//! the scheduler what the plan does to the running cluster. Commands are rendered last.

mod placeholders;
mod preview;
mod search;

pub(crate) use self::preview::Preview;
pub(crate) use self::search::Planner;
