//! The contents of an input file, and positions in it.

use std::time::Duration;

pub(super) use memchr::memmem::find;

/// The name and the contents of an input file.
#[derive(Clone, Copy, Debug)]
pub struct SourceFile<'a> {
    /// The name, for messages.
    pub name: &'a str,
    /// The contents.
    pub bytes: &'a [u8],
}

impl SourceFile<'_> {
    /// Returns `name:line:column` for a byte offset. The column counts bytes.
    pub(super) fn position(&self, offset: usize) -> String {
        let before = self.bytes.get(..offset).unwrap_or(self.bytes);
        let line = before.iter().filter(|byte| **byte == b'\n').count() + 1;
        let column = before.iter().rev().take_while(|byte| **byte != b'\n').count() + 1;
        format!("{}:{line}:{column}", self.name)
    }
}

/// Returns the lines of a file without their line feeds, each with its offset.
pub(super) fn lines(bytes: &[u8]) -> impl Iterator<Item = (usize, &[u8])> {
    bytes.split_inclusive(|byte| *byte == b'\n').scan(0, |next, line| {
        let at = *next;
        *next += line.len();
        Some((at, line.strip_suffix(b"\n").unwrap_or(line)))
    })
}

/// The longest time that a transcript can hold; anything longer in a file is damage.
const SECONDS_MAX: f64 = 1e9;

/// Converts seconds to a duration, if a transcript can hold it.
pub(super) fn seconds(number: f64) -> Option<Duration> {
    if number < SECONDS_MAX { Duration::try_from_secs_f64(number).ok() } else { None }
}

/// Adds two durations, if a transcript can hold the sum.
pub(super) fn add_duration(now: Duration, by: Duration) -> Option<Duration> {
    now.checked_add(by).filter(|sum| sum.as_secs_f64() < SECONDS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_counted_from_one() {
        let source = SourceFile { name: "f", bytes: b"ab\ncd\n" };
        for (offset, place) in
            [(0, "f:1:1"), (1, "f:1:2"), (3, "f:2:1"), (5, "f:2:3"), (6, "f:3:1"), (99, "f:3:1")]
        {
            assert_eq!(source.position(offset), place);
        }
        assert_eq!(lines(b"ab\n\ncd").collect::<Vec<_>>(), [(0, &b"ab"[..]), (3, b""), (4, b"cd")]);
    }

    #[test]
    fn a_time_that_cannot_be_is_none() {
        assert_eq!(seconds(1.5), Some(Duration::from_millis(1500)));
        for wrong in [-0.1, f64::NAN, f64::INFINITY, 1e9, 1e300] {
            assert_eq!(seconds(wrong), None, "{wrong}");
        }
        assert_eq!(add_duration(Duration::from_secs(999_999_999), Duration::from_secs(2)), None);
    }
}
