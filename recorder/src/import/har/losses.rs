//! What an archive's entries lack, or why they are left out. Each kind of loss becomes one warning.

use std::collections::BTreeMap;

/// The number of entries that a warning names.
const NAMED: usize = 8;

/// A way in which an entry of an archive is not imported as it stands.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub(super) enum EntryLoss {
    NoRequest,
    OtherScheme,
    Cached,
    Blocked,
    NoTime,
    NoZone,
    Untimed,
    NoAnswer,
    BadStatus,
    BadField,
    NoRequestContent,
    NoContent,
    BadEncoding,
    Transcoded,
    Frames,
}

impl EntryLoss {
    pub(super) fn describe(self) -> &'static str {
        match self {
            Self::NoRequest => "the request is left out, because its method or URL is invalid",
            Self::OtherScheme => {
                "the request is left out, because its URL is neither http nor https (for example data: or \
                 ws:)"
            }
            Self::Cached => {
                "the request is left out, because the browser answered it without asking the device, for \
                 example from its cache"
            }
            Self::Blocked => {
                "the request is left out, because the browser blocked it before it reached the device"
            }
            Self::NoTime => "the time cannot be read, so the time of the previous entry is used",
            Self::NoZone => {
                "the time has no time zone; the intervals between entries are kept, but the transcript \
                 gets no date"
            }
            Self::Untimed => {
                "the cassette has no time for this entry, so it is placed one second after the previous \
                 entry, and the real delays are unknown"
            }
            Self::NoAnswer => "the request failed or was cancelled; it is kept without an answer",
            Self::BadStatus => {
                "the status is not a number from 100 to 599; the request is kept without an answer"
            }
            Self::BadField => "a header field has no valid name or no value; that field is left out",
            Self::NoRequestContent => {
                "all or part of the request's body is missing, such as an uploaded file"
            }
            Self::NoContent => "the answer's body is missing; save the HAR file again with content",
            Self::BadEncoding => {
                "the body is left out, because it is invalid Base64 or has an unknown encoding"
            }
            Self::Transcoded => {
                "the browser converted the answer to UTF-8, so its Content-Type is changed to match"
            }
            Self::Frames => "WebSocket messages are left out, because they cannot be replayed",
        }
    }
}

/// The numbers of the entries with each kind of loss.
#[derive(Debug, Default)]
pub(super) struct ArchiveLosses(BTreeMap<EntryLoss, Vec<usize>>);

impl ArchiveLosses {
    pub(super) fn add(&mut self, number: usize, loss: EntryLoss) {
        let numbers = self.0.entry(loss).or_default();
        if numbers.last() != Some(&number) {
            numbers.push(number);
        }
    }

    pub(super) fn has(&self, loss: EntryLoss) -> bool {
        self.0.contains_key(&loss)
    }

    /// Returns a warning for each kind of loss. `name` is that of the archive.
    pub(super) fn warnings(&self, name: &str) -> Vec<String> {
        let warning = |(loss, numbers): (&EntryLoss, &Vec<usize>)| {
            let named: Vec<String> = numbers.iter().take(NAMED).map(usize::to_string).collect();
            let more = numbers.len() - named.len();
            let more = if more > 0 { format!(" and {more} more") } else { String::new() };
            format!("{name}: entry {}{more}: {}", named.join(", "), loss.describe())
        };
        self.0.iter().map(warning).collect()
    }
}
