//! Asks the user which of the values that a client has sent are secrets, for `record`, `new` and `import`.

use std::collections::{BTreeSet, HashSet};
use std::time::Duration;

use fencelab_common::exit::VerbError;
use fencelab_common::terminal::{harmless, print_notice};
use fencelab_common::wording::counted;
use fencelab_suites::shell_quote;
use fencelab_transcript::values::{FoundValue, OpenQuestion, ValueKind, ValueMasker};

use crate::questions::Questions;

/// The number of unanswered masks that a notice quotes.
const QUOTED_MAX: usize = 5;

/// The values of one or more transcripts that cannot simply stay, with the user's answers.
#[derive(Default)]
pub(crate) struct UnknownValues {
    values: Vec<(FoundValue, Verdict)>,
    seen: HashSet<Vec<u8>>,
    question_count: u32,
}

#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Verdict {
    Harmless,
    Secret,
    /// It is the question with this number.
    Open(u32),
}

impl UnknownValues {
    pub(crate) fn add(&mut self, found: impl IntoIterator<Item = FoundValue>) {
        for found in found.into_iter().filter(|found| self.seen.insert(found.value.sent.clone())) {
            let verdict = if found.kind == ValueKind::Unknown {
                self.question_count += 1;
                Verdict::Open(self.question_count)
            } else {
                Verdict::Secret
            };
            self.values.push((found, verdict));
        }
    }

    /// Asks once about all values without an answer. They stay so if there is no terminal, or if the user gives no answer.
    pub(crate) fn ask(
        &mut self,
        questions: &mut Questions,
        is_interrupted: &dyn Fn() -> bool,
    ) -> Result<(), VerbError> {
        let numbers = BTreeSet::from_iter(self.open().map(|(number, _)| number));
        if numbers.is_empty() || !questions.has_terminal() {
            return Ok(());
        }
        eprintln!("The client has sent {} that fencelab does not know:", counted(numbers.len(), "value"));
        for (number, found) in self.open() {
            let value = String::from_utf8_lossy(&found.value.plain);
            eprintln!("{number:>4}  {:<20}  in: {}", harmless(&value), harmless(&found.context));
        }

        let question = "Secrets are masked, and a replay compares all other values. Which are secrets? Type their \
                        numbers, `all` or `none`:";
        let secrets = loop {
            let answer = questions.ask_within(question, Duration::MAX, is_interrupted)?;
            if answer.is_empty() {
                return Ok(());
            }
            if let Some(secrets) = parse_answer(&answer, &numbers) {
                break secrets;
            }
        };
        for (_, verdict) in &mut self.values {
            if let Verdict::Open(number) = verdict {
                *verdict = if secrets.contains(number) { Verdict::Secret } else { Verdict::Harmless };
            }
        }
        Ok(())
    }

    pub(crate) fn has_questions(&self) -> bool {
        self.open().next().is_some()
    }

    fn open(&self) -> impl Iterator<Item = (u32, &FoundValue)> {
        self.values.iter().filter_map(|(found, verdict)| match verdict {
            Verdict::Open(number) => Some((*number, found)),
            Verdict::Harmless | Verdict::Secret => None,
        })
    }

    /// Returns the masker for all values but the harmless ones.
    pub(crate) fn masker(&self) -> ValueMasker {
        let mut masker = ValueMasker::default();
        for (found, verdict) in &self.values {
            match verdict {
                Verdict::Harmless => {}
                Verdict::Secret => masker.add_secret(found),
                Verdict::Open(number) => masker.add_question(found, *number),
            }
        }
        masker
    }
}

/// Returns the numbers of the secrets, or `None` if the answer has anything else than the numbers that were asked.
fn parse_answer(answer: &str, asked: &BTreeSet<u32>) -> Option<BTreeSet<u32>> {
    match answer.to_lowercase().as_str() {
        "all" => Some(asked.clone()),
        "none" => Some(BTreeSet::new()),
        numbers => {
            let numbers = Vec::from_iter(numbers.split([' ', ',']).filter(|word| !word.is_empty()));
            let secrets =
                numbers.iter().map(|word| word.parse().ok().filter(|number| asked.contains(number)));
            secrets.collect::<Option<_>>().filter(|_| !numbers.is_empty())
        }
    }
}

/// Says which masks of a transcript have no answer, and how to give it. The values themselves must not get into a log.
pub(crate) fn print_unanswered(file: &str, questions: &[OpenQuestion]) {
    print_questions(file, &shell_quote(file), questions);
}

/// `arguments` are the words for the shell that name the files of the `recording`.
pub(crate) fn print_questions(recording: &str, arguments: &str, questions: &[OpenQuestion]) {
    let Some(OpenQuestion { number, .. }) = questions.first() else { return };
    print_notice(format!(
        "{recording} has {} that may or may not be secret, and no replay can pass until you say which:",
        counted(questions.len(), "masked value")
    ));
    for OpenQuestion { number, line, context } in questions.iter().take(QUOTED_MAX) {
        eprintln!("  value {number}, in line {line}: {}", harmless(context));
    }
    if questions.len() > QUOTED_MAX {
        eprintln!("  `fencelab lint` lists the other {}.", questions.len() - QUOTED_MAX);
    }
    let command = format!("fencelab fmt {}", harmless(arguments));
    eprintln!("  If value {number} is a secret, run `{command} --secret {number}`.");
    eprintln!("  If it is harmless, run `{command} --keep {number}=VALUE`.");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_answer_counts() {
        let asked = BTreeSet::from([1, 2, 3]);

        assert_eq!(parse_answer("1, 3", &asked), Some([1, 3].into()));
        assert_eq!(parse_answer("ALL", &asked), Some(asked.clone()));
        assert_eq!(parse_answer("none", &asked), Some([].into()));
        for unclear in ["4", "1 x", "no", ","] {
            assert_eq!(parse_answer(unclear, &asked), None, "{unclear}");
        }
    }
}
