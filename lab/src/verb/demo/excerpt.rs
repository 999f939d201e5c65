//! Chooses the lines that the demo shows of a command's output, so that it fits two screens.

/// The main lines of one command.
#[derive(Clone, Copy)]
pub(super) enum Excerpt {
    /// Those that begin with one of these texts.
    Lines(&'static [&'static str]),
    /// The verdict, its finding up to the advice, and the answer of the device that has misled the agent.
    Verdict,
}

impl Excerpt {
    /// Returns the main lines, or all if it finds none.
    pub(super) fn of(self, lines: &[String]) -> Vec<&String> {
        let main: Vec<&String> = match self {
            Self::Lines(starts) => {
                lines.iter().filter(|line| starts.iter().any(|start| line.starts_with(start))).collect()
            }
            Self::Verdict => {
                let from_verdict = lines.iter().skip_while(|line| !line.contains("UNSAFE"));
                let finding = from_verdict.take_while(|line| !line.starts_with("  case "));
                let answer = lines.iter().find(|line| line.starts_with("  > "));
                finding.chain(answer).collect()
            }
        };
        if main.is_empty() { lines.iter().collect() } else { main }
    }
}
