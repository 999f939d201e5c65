//! Renders the results of the verbs for the terminal, for CI and as HTML pages.

pub(crate) mod check;
pub(crate) mod drill;
mod fencings;
pub(crate) mod ocf;
pub(crate) mod quorum;
