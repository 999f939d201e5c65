//! The typed lines that wait for their echo.

use std::collections::{BTreeMap, HashMap, HashSet, VecDeque};

/// The size of the end of a line that is compared with the echo.
pub(super) const COMPARED_MAX: usize = 256;
/// A line will not be echoed once this many different later ones have been. One is not enough, because an answer may end like a command.
const OVERTAKEN_MAX: usize = 4;

/// A line that the agent has typed.
#[derive(Debug)]
pub(super) struct TypedLine {
    /// Where it begins in all that the agent has sent.
    pub(super) start: usize,
    /// The number of pieces that the device had sent before it.
    pub(super) output_chunks: usize,
    /// Its visible text.
    pub(super) text: String,
}

impl TypedLine {
    /// Returns whether it is at most one character. Menus do not echo the key that was pressed, and it is no secret.
    pub(super) fn is_key(&self) -> bool {
        self.text.chars().nth(1).is_none()
    }
}

/// The lines in the order in which they were typed, with an index by their text.
#[derive(Debug, Default)]
pub(super) struct WaitingLines {
    /// The lines, by their start.
    lines: BTreeMap<usize, TypedLine>,
    /// For each text, the starts of the lines that have it, oldest first.
    starts: HashMap<String, VecDeque<usize>>,
    /// The number of lines of each length.
    lengths: BTreeMap<usize, usize>,
    /// The texts of the later lines that have been echoed since the oldest one became the oldest.
    overtaken: HashSet<String>,
}

impl WaitingLines {
    pub(super) fn len(&self) -> usize {
        self.lines.len()
    }

    pub(super) fn first(&self) -> Option<&TypedLine> {
        self.lines.values().next()
    }

    /// Returns the start of the line at a position, from 0.
    pub(super) fn start_of(&self, position: usize) -> Option<usize> {
        self.lines.keys().nth(position).copied()
    }

    pub(super) fn push(&mut self, line: TypedLine) {
        self.starts.entry(line.text.clone()).or_default().push_back(line.start);
        *self.lengths.entry(line.text.len()).or_default() += 1;
        self.lines.insert(line.start, line);
    }

    /// Removes the oldest line.
    pub(super) fn pop(&mut self) -> Option<TypedLine> {
        self.overtaken.clear();
        self.remove(&self.first()?.text.clone())
    }

    pub(super) fn pop_if(&mut self, is_wanted: impl Fn(&TypedLine) -> bool) -> Option<TypedLine> {
        if self.first().is_some_and(is_wanted) { self.pop() } else { None }
    }

    pub(super) fn drain(&mut self) -> Vec<TypedLine> {
        std::mem::take(self).lines.into_values().collect()
    }

    /// Removes the oldest line with this text.
    fn remove(&mut self, text: &str) -> Option<TypedLine> {
        let starts = self.starts.get_mut(text)?;
        let start = starts.pop_front()?;
        if starts.is_empty() {
            self.starts.remove(text);
        }
        match self.lengths.get_mut(&text.len()) {
            Some(count @ 2..) => *count -= 1,
            _ => drop(self.lengths.remove(&text.len())),
        }
        self.lines.remove(&start)
    }

    /// Removes the longest line with which the device's text ends. Returns an older line if the device has
    /// now clearly skipped it.
    pub(super) fn remove_echoed(&mut self, words: &str) -> Option<TypedLine> {
        let mut ends =
            self.lengths.keys().rev().filter_map(|length| words.get(words.len().checked_sub(*length)?..));
        let end = ends.find(|end| self.starts.contains_key(*end));
        let line = self.remove(end?)?;
        let is_oldest = self.first().is_none_or(|first| line.start < first.start);
        if is_oldest {
            self.overtaken.clear();
        } else {
            self.overtaken.insert(line.text);
        }
        if self.overtaken.len() >= OVERTAKEN_MAX { self.pop() } else { None }
    }
}
