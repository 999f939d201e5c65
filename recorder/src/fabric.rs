//! Statistics and the message load of recorded cluster traffic.
//!
//! Both are computed from a transcript that [`import::fabric`](crate::import::fabric) made, so they also work
//! on a saved one.

mod load;
mod rdma;
mod statistics;
mod times;
mod transfers;

pub use load::{LoadMessage, load, load_of_events};
pub use statistics::{Counter, MessageTotals, Statistics};
pub use times::TimePercentiles;

/// The ending by which a transcript marks a multicast address in the details of a session.
pub(crate) const GROUP_SUFFIX: &str = " group";
pub use transfers::{Transfer, TransferCollector, TransferKind, Transfers};
