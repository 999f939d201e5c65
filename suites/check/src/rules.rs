//! The rules of the check. Each is a function that returns findings, and each file has the rules on one
//! topic.

mod addresses;
mod cluster_options;
mod coverage;
mod crossed;
mod dependencies;
mod drbd;
mod exclusive;
mod known_bugs;
mod names;
mod options;
mod placeholders;
mod plugs;
mod priorities;
mod quorum;
mod race;
mod recommended;
mod redundancy;
mod remedies;
mod reservations;
mod sbd;
mod status;
mod subject;
mod unknowns;
mod versions;
mod watchdog;

pub(crate) use crossed::{NodeNames, mentions};
pub(crate) use names::map_entry;
pub(crate) use quorum::after_each_loss;
pub(crate) use race::wired_race;
pub use race::{WiredRace, WiredRacer};
pub use status::is_present;
pub(crate) use subject::{RuleContext, findings};
