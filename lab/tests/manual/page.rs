//! Parses the `console` blocks of a page: what is typed after `$ `, and the output that the page shows below
//! it.

/// One command of a page, with its expected output.
#[derive(Debug, Eq, PartialEq)]
pub(crate) struct PageCommand {
    /// The number of its line, counted from 1.
    pub(crate) line: usize,
    /// What is typed.
    pub(crate) typed: String,
    /// The lines that the page shows below it.
    pub(crate) shown: Vec<String>,
}

/// Returns the commands of all `console` blocks, in order.
pub(crate) fn commands(page: &str) -> Vec<PageCommand> {
    let mut commands: Vec<PageCommand> = Vec::new();
    let mut inside = false;
    for (line, text) in (1..).zip(page.lines()) {
        let fence = text.trim_start().strip_prefix("```");
        if let Some(language) = fence {
            inside = !inside && language.trim() == "console";
            continue;
        }
        if !inside {
            continue;
        }
        match (text.strip_prefix("$ "), commands.last_mut()) {
            (Some(typed), _) => {
                commands.push(PageCommand { line, typed: typed.to_owned(), shown: Vec::new() })
            }
            (None, Some(last)) if last.typed.ends_with('\\') => {
                last.typed.pop();
                last.typed += text.trim_start();
            }
            (None, Some(last)) => last.shown.push(text.to_owned()),
            (None, None) => panic!("line {line}: a `console` block begins with a command: `$ …`"),
        }
    }
    commands
}

/// Returns the first line that the page shows but the command did not print. The lines must come in their
/// order, others may come between them, and `…` matches any text.
pub(crate) fn missing<'a>(shown: &'a [String], printed: &str) -> Option<&'a str> {
    let mut printed = printed.lines();
    shown
        .iter()
        .map(|line| line.trim_end())
        .filter(|line| !line.is_empty())
        .find(|line| !printed.any(|candidate| matches(line, candidate.trim_end())))
}

pub(crate) fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('…');
    let Some(mut rest) = parts.next().and_then(|first| text.strip_prefix(first)) else { return false };
    let mut open = false;
    for part in parts {
        open = true;
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
        open = open && part.is_empty();
    }
    rest.is_empty() || open
}
