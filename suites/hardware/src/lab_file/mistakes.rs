//! Collects the mistakes of a lab's file, so that one run can name them all.

use std::path::Path;

/// The mistakes of one table.
pub(super) struct TableMistakes<'a> {
    place: String,
    all: &'a mut Vec<String>,
}

impl<'a> TableMistakes<'a> {
    pub(super) fn new(path: &Path, table: &str, all: &'a mut Vec<String>) -> Self {
        Self { place: format!("{}: [{table}]", path.display()), all }
    }

    pub(super) fn add(&mut self, what: impl AsRef<str>) {
        let message = format!("{}: {}", self.place, what.as_ref());
        if !self.all.contains(&message) {
            self.all.push(message);
        }
    }

    /// Returns the value, or notes why there is none.
    pub(super) fn note<T>(&mut self, result: Result<T, impl AsRef<str>>) -> Option<T> {
        result.map_err(|what| self.add(what)).ok()
    }
}
