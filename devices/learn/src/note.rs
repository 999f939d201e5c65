//! The notes in which the learner says what it found and how certain that is.

use std::fmt;

use crate::story::EvidenceLine;

/// The confidence of the learner in a note.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
pub enum Certainty {
    /// The recordings show it, and nothing in them contradicts it.
    Certain,
    /// The recordings suggest it. The draft has it with a comment.
    Likely,
    /// The recordings do not show it, and the draft leaves it out.
    Unknown,
}

impl fmt::Display for Certainty {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Certain => "certain",
            Self::Likely => "likely",
            Self::Unknown => "unknown",
        })
    }
}

/// A statement about something that was learnt, or could not be. It is shown as `likely: TEXT (FILE:LINE,
/// …)`.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct LearnNote {
    /// How certain it is.
    pub certainty: Certainty,
    /// What it is about: `status`, `orders`, `plugs`, `delay` …
    pub about: &'static str,
    /// What was found, and why it is believed.
    pub text: String,
    /// The first few lines that show it.
    pub evidence: Vec<EvidenceLine>,
}

/// The maximum number of lines that a note cites.
const EVIDENCE_MAX: usize = 4;

impl LearnNote {
    pub(crate) fn new(certainty: Certainty, about: &'static str, text: impl Into<String>) -> Self {
        Self { certainty, about, text: text.into(), evidence: Vec::new() }
    }

    pub(crate) fn with_evidence<'a>(mut self, places: impl IntoIterator<Item = &'a EvidenceLine>) -> Self {
        for place in places {
            if self.evidence.len() < EVIDENCE_MAX && !self.evidence.contains(place) {
                self.evidence.push(place.clone());
            }
        }
        self
    }
}

impl fmt::Display for LearnNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.certainty, self.text)?;
        let places: Vec<String> = self.evidence.iter().map(ToString::to_string).collect();
        if places.is_empty() { Ok(()) } else { write!(f, " ({})", places.join(", ")) }
    }
}
