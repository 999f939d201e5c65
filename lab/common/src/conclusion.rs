//! The result of every verb that judges. The exit code, the last lines on the terminal and the top of each report
//! all come from one [`Conclusion`], so they cannot disagree.

use serde::{Deserialize, Serialize};

use crate::exit::ExitKind;
use crate::terminal::{TermPainter, TextRole, harmless, wrap_text};

/// The answer to the question that a run was asked. The gravest sorts first, so `min` combines several answers.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Answer {
    Failed,
    /// Nothing has failed, but the run could not answer its question.
    Undecided,
    Passed,
}

impl Answer {
    /// Returns the answer of a run that has exited with this code. An error leaves the question open.
    pub fn from_code(code: u8) -> Self {
        let mut decided = [Self::Passed, Self::Failed].into_iter();
        decided.find(|answer| answer.exit().code() == code).unwrap_or(Self::Undecided)
    }

    pub const fn exit(self) -> ExitKind {
        match self {
            Self::Failed => ExitKind::Findings,
            Self::Undecided => ExitKind::Untested,
            Self::Passed => ExitKind::Success,
        }
    }

    /// Returns the word for a headline, if the verb has no more exact one such as `UNSAFE`.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Failed => "FAILED",
            Self::Undecided => "UNDECIDED",
            Self::Passed => "PASSED",
        }
    }

    /// Returns the class for the style sheet.
    pub const fn look(self) -> &'static str {
        match self {
            Self::Failed => "bad",
            Self::Undecided => "odd",
            Self::Passed => "good",
        }
    }

    pub const fn sign(self) -> &'static str {
        match self {
            Self::Failed => "✗",
            Self::Undecided => "⚠",
            Self::Passed => "✓",
        }
    }

    const fn role(self) -> TextRole {
        match self {
            Self::Failed => TextRole::Bad,
            Self::Undecided => TextRole::Odd,
            Self::Passed => TextRole::Good,
        }
    }
}

/// An answer, with the words that tell it to people. The texts may come from outside, and are escaped when rendered.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Conclusion {
    pub answer: Answer,
    /// The verdict, in at most two sentences.
    pub headline: String,
    /// What limits the verdict, such as faults that were not tried.
    pub notes: Vec<String>,
    /// What to run next, as in `To see the dialogue: fencelab show 7f95d198`.
    pub next: Option<String>,
    /// The code of an error that has ended the run, such as a dead network.
    error: Option<ExitKind>,
}

impl Conclusion {
    /// Creates a conclusion whose headline has its own word for the answer.
    pub fn new(answer: Answer, headline: String) -> Self {
        Self { answer, headline, notes: Vec::new(), next: None, error: None }
    }

    /// Creates a conclusion such as `FAILED. Two partitions can be quorate.`
    pub fn labelled(answer: Answer, sentence: &str) -> Self {
        Self::new(answer, format!("{}. {sentence}", answer.label()))
    }

    pub fn with_notes(mut self, notes: impl IntoIterator<Item = String>) -> Self {
        self.notes.extend(notes);
        self
    }

    pub fn with_next(self, next: Option<String>) -> Self {
        Self { next, ..self }
    }

    /// Notes that an error has ended the run. Such a run never passes.
    pub fn with_error(self, error: Option<ExitKind>) -> Self {
        debug_assert!(error.is_none() || self.answer != Answer::Passed);
        Self { error, ..self }
    }

    pub fn exit(&self) -> ExitKind {
        self.error.unwrap_or(self.answer.exit())
    }

    /// Renders the lines with which the text of a verb ends.
    pub fn for_terminal(&self, width: Option<u16>, pen: TermPainter) -> String {
        let mut text = pen.paint(self.answer.role(), wrap_text(&harmless(&self.headline), 0, width)) + "\n";
        for note in &self.notes {
            text += &format!("  - {}\n", wrap_text(&harmless(note), 4, width));
        }

        // A command stays in one line, so that it can be copied.
        text.extend(self.next.iter().map(|next| harmless(next) + "\n"));
        text
    }

    /// Renders the text of a verb: its evidence, and then this conclusion.
    pub fn after(&self, details: &str, width: Option<u16>, pen: TermPainter) -> String {
        let verdict = self.for_terminal(width, pen);
        match details.trim_matches('\n') {
            "" => verdict,
            details => format!("{details}\n\n{verdict}"),
        }
    }
}
