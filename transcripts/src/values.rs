//! The values of a dialogue that no position and no name marks as secrets. Each is harmless, a secret, or a question.
//!
//! A [`ValueSorter`] finds them, and a [`ValueMasker`] masks them as the user has answered. A value without an answer
//! becomes a numbered mask such as `**?1**`, which nothing matches, and which [`answer`] can replace later.

mod masker;
mod sorter;
mod unanswered;

pub use self::masker::ValueMasker;
pub use self::sorter::{FoundValue, ValueKind, ValueSorter};
pub use self::unanswered::{
    LACKS_REQUESTS, OpenQuestion, OpenQuestions, ValueAnswer, answer, check_answered, open_questions,
};

#[cfg(test)]
mod tests;
