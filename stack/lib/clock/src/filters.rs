//! Keeps all virtual clocks still while a program waits for the answer of a seccomp filter.
//!
//! Such a program looks asleep in its system call, although it goes on by itself in a moment.

use std::sync::{Mutex, PoisonError, Weak};

static FILTERS: Mutex<Vec<Weak<dyn CallFilter>>> = Mutex::new(Vec::new());

/// The part of this process that answers the questions of a seccomp filter.
pub trait CallFilter: Send + Sync {
    /// Returns whether any program may be waiting for an answer. A program that has got its answer must be awake by
    /// the time this returns false.
    fn has_open_question(&self) -> bool;
}

/// Makes all clocks ask this filter before they jump, for as long as it exists.
pub fn watch_filter(filter: Weak<dyn CallFilter>) {
    let mut filters = FILTERS.lock().unwrap_or_else(PoisonError::into_inner);
    filters.retain(|known| known.strong_count() > 0);
    filters.push(filter);
}

pub(crate) fn has_open_question() -> bool {
    let filters = FILTERS.lock().unwrap_or_else(PoisonError::into_inner);
    filters.iter().filter_map(Weak::upgrade).any(|filter| filter.has_open_question())
}
