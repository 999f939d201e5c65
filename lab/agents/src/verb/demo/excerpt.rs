//! Chooses the lines that the demo shows of a command's output, so that it fits two screens.

/// The main lines of one command.
#[derive(Clone, Copy)]
pub(super) enum Excerpt {
    /// The lines that contain one of these texts. The texts are output of the sample agent, file names or commands,
    /// and never the wording of a message.
    Containing(&'static [&'static str]),
    /// No line, because the demo renders the main lines from the command's report.
    Nothing,
}

impl Excerpt {
    /// Returns the main lines. If none of the texts occurs, it returns all lines.
    pub(super) fn of(self, lines: &[String]) -> Vec<&String> {
        let Self::Containing(texts) = self else { return Vec::new() };
        let main = Vec::from_iter(lines.iter().filter(|line| texts.iter().any(|text| line.contains(text))));
        if main.is_empty() { lines.iter().collect() } else { main }
    }
}
