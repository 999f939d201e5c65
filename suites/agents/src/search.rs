//! The fourth layer: chooses cases, has them played and judged, and reduces each failure to a finding.
//!
//! - `plan` says what to test, and `hunt` is the main loop.
//! - A `target` is one agent on one device, and `space` lists what its cases can vary.
//! - `case_set` has the cases that every run plays, `follow_up` those that their coverage suggests, and `sequence` those of a
//!   longer search.
//! - `shrink` reduces a case that fails, `evidence` turns it into a finding, and `diagnosis` finds its cause.
//! - `journal` lets an interrupted hunt continue.

mod baseline;
pub(crate) mod case_set;
mod cause_line;
pub(crate) mod defaults;
pub(crate) mod diagnosis;
mod directed;
pub(crate) mod evidence;
mod exchanges;
pub(crate) mod excuses;
pub(crate) mod executors;
mod follow_up;
pub(crate) mod hunt;
mod journal;
mod library_bugs;
pub(crate) mod old_weakness;
mod open_cases;
pub(crate) mod pair;
mod pairwise;
pub(crate) mod plan;
mod queue;
mod random_faults;
mod scoreboard;
mod sequence;
pub(crate) mod shares;
pub(crate) mod shrink;
mod signature;
mod single_faults;
pub(crate) mod space;
mod split_answers;
mod spread;
mod target;
mod workaround;
