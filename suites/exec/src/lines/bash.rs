//! Follows the commands of a bash script.

mod states;

use std::collections::{BTreeMap, HashMap};
use std::io::{self, BufRead};
use std::path::{Path, PathBuf};

use crate::fingerprint;
use crate::source::{AgentSources, DecisionKind, Point, Statement};
use fencelab_base::shell::shell_quote;

/// Lines that only give a script its structure. bash reports none of them.
const STRUCTURE: [&str; 12] = ["then", "else", "fi", "do", "done", "esac", "{", "}", "(", ")", ";;", "in"];
/// How often a shell notes one line.
const NOTES_PER_LINE: u32 = 64;
/// The maximum number of bytes that are read of a trace, because a loop may never end.
const TRACE_LIMIT: u64 = 16 << 20;

/// Returns the files that a script sources.
pub(super) fn libraries(script: &Path) -> Vec<PathBuf> {
    fingerprint::sourced_files(script).into_iter().collect()
}

/// Returns the code with which the trap forces an outcome. `paths` are those of the files of `sources`.
pub(super) fn forcing_code(forced: Point, paths: &[PathBuf], sources: &AgentSources) -> Option<String> {
    paths.iter().zip(sources.files()).find_map(|(path, file)| states::forcing_code(file, path, forced))
}

/// Makes bash set a trap that appends the place of each command to `trace`.
///
/// bash reads the file that `BASH_ENV` names before the script, so the trap is set there. Each line of the trace is
/// `LINE FILE`, such as `12 /usr/sbin/fence_x`.
pub(super) fn prepare(
    folder: &Path,
    trace: &Path,
    forcing: Option<String>,
    env: &mut BTreeMap<String, String>,
) -> io::Result<()> {
    // The last argument leaves `$_` as it was.
    let note = format!(
        r#"builtin printf '%s %s\n%.0s' "$LINENO" "${{BASH_SOURCE[0]-}}" "$_" >>{}"#,
        shell_quote(&trace.display().to_string())
    );
    let start = folder.join(".fencelab-start");
    // The user's own file is still read, and scripts that the agent starts get only that one.
    let read_users_file = match env.insert("BASH_ENV".to_owned(), start.display().to_string()) {
        Some(users_file) => format!("BASH_ENV={}\n. \"$BASH_ENV\"", shell_quote(&users_file)),
        None => "unset BASH_ENV".to_owned(),
    };
    // A loop would otherwise spend most of its time here. The length of its path tells one file from another.
    let is_frequent =
        format!("((++__fencelab_counts[LINENO + ${{#BASH_SOURCE}} * 65536] > {NOTES_PER_LINE}))");
    // A script that traces itself must not show the note.
    let trap =
        shell_quote(&format!("{is_frequent} || {{ {note}; }} 2>/dev/null; {}", forcing.unwrap_or_default()));
    std::fs::write(
        start,
        format!("{read_users_file}\n__fencelab_counts=(0)\nset -o functrace\ntrap {trap} DEBUG\n"),
    )
}

/// Returns the points of a trace. `paths` are those of the files of `sources`.
pub(super) fn points(
    trace: impl BufRead,
    paths: &[PathBuf],
    sources: &AgentSources,
) -> impl Iterator<Item = Point> {
    // The source file for each name in the trace, or `None` if it is no file of the agent.
    let mut files = HashMap::new();
    let statements = trace.take(TRACE_LIMIT).lines().map_while(Result::ok).filter_map(move |text| {
        let (line, name) = text.split_once(' ')?;
        let file = files.entry(name.to_owned()).or_insert_with(|| {
            let real = Path::new(name).canonicalize().ok()?;
            let mut known = paths.iter().zip(sources.files());
            known
                .find(|(path, _)| path.canonicalize().is_ok_and(|known_path| known_path == real))
                .map(|(_, file)| file)
        });
        let (file, line) = ((*file)?, line.parse().ok()?);
        let index = file.statement_at(line)?;
        // bash also reports the first line of a function that is called, which is no command.
        let statement = &file.statements[index];
        (line <= statement.line + statement.further_lines).then_some((file, index))
    });
    statements.flat_map(|(file, index)| [file.point(index)].into_iter().chain(states::points(file, index)))
}

/// Returns the lines of a script that have a command. One that goes on in further lines is one statement.
///
/// The *shape* of a statement is its text without comments, by which two versions are compared.
pub(super) fn statements(text: &str) -> Vec<Statement> {
    let mut statements = Vec::new();
    // The open function, with the indentation of its closing brace.
    let mut function: Option<(String, usize)> = None;
    // The lines without a command since the last statement. They decide when the next one runs, so they are part of its shape.
    let mut structure = String::new();
    let mut lines = (1..).zip(text.lines());
    while let Some((line, first)) = lines.next() {
        let mut scanner = LineScanner::default();
        let mut shape = scanner.scan(first).trim().to_owned();
        while scanner.continues(&shape)
            && let Some((_, next)) = lines.next()
        {
            shape = format!("{shape}\n{}", scanner.scan(next));
        }
        let indentation = first.len() - first.trim_start().len();
        let opened_function = function_name(&shape);
        let is_one_line = shape.ends_with('}');
        if has_command(&shape) && (opened_function.is_none() || is_one_line) {
            let words = shape.split(|letter: char| !letter.is_alphanumeric() && !"_-".contains(letter));
            let texts = Vec::from_iter(words.filter(|word| !word.is_empty()).map(str::to_owned));
            let function = opened_function.clone().or_else(|| function.clone().map(|(name, _)| name));
            let whole_shape = std::mem::take(&mut structure) + &shape;
            statements.push(Statement {
                line,
                further_lines: u32::try_from(shape.matches('\n').count()).unwrap_or_default(),
                function,
                names: texts.clone(),
                texts,
                decisions: states::commands(&whole_shape).map(|_| DecisionKind::Result).collect(),
                shape: whole_shape,
                ..Statement::default()
            });
            continue;
        }
        // The line has no command, like `fi` or `name() {`. It may open or close a function.
        if !shape.is_empty() {
            structure.push_str(&shape);
            structure.push('\n');
        }
        if let Some(name) = opened_function {
            function = Some((name, indentation));
        } else if shape == "}" {
            function = function.filter(|(_, brace_indentation)| *brace_indentation != indentation);
        }
    }
    if let Some(last) = statements.last_mut() {
        last.shape += &structure;
    }
    statements
}

/// Returns the name of the function that a line defines, as `function name` and `name()` do.
fn function_name(command: &str) -> Option<String> {
    let name = match command.strip_prefix("function ") {
        Some(rest) => rest.split(['(', '{', ' ']).next()?,
        None => command.split_once("()")?.0.trim_end(),
    };
    (!name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || "_-:".contains(letter)))
        .then(|| name.to_owned())
}

/// Returns whether a line has a command. Mere structure, such as `then`, the pattern `off)` or `done < file`, has none.
fn has_command(line: &str) -> bool {
    let line = line.trim_end_matches([';', ' ', '\t']);
    // A pattern of `case` has no opening bracket.
    let is_pattern = line.ends_with(')') && !line.contains('(');
    let first = line.split_whitespace().next().unwrap_or_default();
    let ends_block =
        ["done", "fi", "esac", "}"].contains(&first) && !line.contains('|') && !line.contains("&&");
    !line.is_empty() && !STRUCTURE.contains(&line) && !is_pattern && !ends_block
}

/// What is open at the end of a line.
#[derive(Default)]
struct LineScanner {
    /// The characters that close the open quotes and substitutions, the innermost last.
    closers: Vec<char>,
    /// The word that ends a here-document.
    document_end: Option<String>,
}

impl LineScanner {
    /// Returns whether the command whose text is `so_far` goes on in the next line.
    fn continues(&self, so_far: &str) -> bool {
        let is_joined = ["\\", "|", "&&"].iter().any(|end| so_far.trim_end().ends_with(end));
        !self.closers.is_empty() || self.document_end.is_some() || is_joined
    }

    /// Notes what a line opens and closes, and returns the line without its comment.
    fn scan<'a>(&mut self, line: &'a str) -> &'a str {
        if self.document_end.is_some() {
            self.document_end.take_if(|end| line.trim() == end);
            return line;
        }
        let mut previous = ' ';
        let mut letters = line.char_indices();
        while let Some((at, letter)) = letters.next() {
            let closer = self.closers.last().copied();
            match (letter, closer) {
                _ if Some(letter) == closer => drop(self.closers.pop()),
                // Nothing else has a meaning in single quotes.
                (_, Some('\'')) => {}
                ('\\', _) => drop(letters.next()),
                // This opens a substitution or an array, or is nested in one.
                ('(', _)
                    if "$=".contains(previous) && closer != Some('"')
                        || previous == '$'
                        || closer == Some(')') =>
                {
                    self.closers.push(')');
                }
                // In double quotes, only the backslash and `$(` have one.
                (_, Some('"')) => {}
                ('"' | '\'', _) => self.closers.push(letter),
                ('#', _) if previous.is_whitespace() => return line[..at].trim_end(),
                ('<', _) if previous != '<' => {
                    self.document_end = self.document_end.take().or(document_end(&line[at..]))
                }
                _ => {}
            }
            previous = letter;
        }
        line
    }
}

/// Returns the word that ends the here-document which starts here.
fn document_end(rest: &str) -> Option<String> {
    let word = rest.strip_prefix("<<")?.trim_start_matches(['-', ' ', '\'', '"', '\\']);
    let word: String = word.chars().take_while(|letter| letter.is_alphanumeric() || *letter == '_').collect();
    word.starts_with(|letter: char| !letter.is_ascii_digit()).then_some(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_command_is_one_statement() {
        let script = "#!/bin/bash\n\nask() {\n  curl \\\n    -s \"it's $(echo \"#\")\" # why\n}\ncat <<'END'\nif (\nEND\n\
                      case $1 in\n  on | off)\n    x=$(ask |\n      jq .)\n    ;;\n  *) exit 1 ;;\nesac\n\
                      while read -r x; do\n  echo $((1 << 2))\ndone <<<\"$x\"\n";
        let found = statements(script);
        assert_eq!(Vec::from_iter(found.iter().map(|it| it.line)), [4, 7, 10, 12, 15, 17, 18]);
        assert_eq!([0, 1].map(|at| found[at].function.as_deref()), [Some("ask"), None]);
        assert!(!found[0].shape.contains("why"));
    }

    #[test]
    fn a_line_without_a_command_is_no_comment() {
        let shapes = |script: &str| Vec::from_iter(statements(script).into_iter().map(|it| it.shape));
        let script = "case $1 in\nOn)\na\n;;\nesac\nwhile b; do\nc\ndone <x\n";
        assert_eq!(shapes(script), shapes(&script.replace("\na\n", "\n\n# Why.\n  a\n")));
        for (old, new) in [("On)", "Off)"), (";;", ";&"), ("<x", "<y")] {
            assert_ne!(shapes(script), shapes(&script.replace(old, new)), "{new}");
        }
    }
}
