//! The layout of `--help`: verbs in groups, and examples that can be pasted at any width.
//!
//! clap wraps the text below the options like prose, which breaks commands. It prints a template as it is, so the text is laid out
//! here and becomes a part of the template.

pub(crate) mod short;

use std::ffi::OsString;

use clap::error::ErrorKind;
use clap::{ArgMatches, Command, CommandFactory, FromArgMatches};
use fencelab_agent_verbs::credentials::arguments;
use fencelab_common::terminal;
use fencelab_common::terminal::wrap_text;

use crate::cli::Cli;

/// The main jobs with a command for each. Both helps begin with them.
const MAIN_JOBS: [(&str, &str); 7] = [
    ("Your device and agent", "fencelab new --device pdu1 --plug 3 -- ./fence_x ..."),
    ("", "fencelab test ./fence_x my/x --against main"),
    ("Any client in CI", "fencelab record --link ipmi --device bmc1 ..."),
    ("", "fencelab replay off.jsonl -- ..."),
    ("RDMA or IPoIB", "fencelab bench fabric --hosts a,b,c"),
    ("Your cluster", "fencelab check cib.xml pacemaker.log"),
    ("", "fencelab drill cib.xml corosync.conf"),
];

/// The headings of `fencelab --help` with their verbs, in the order of the main jobs.
pub(crate) const GROUPS: [(&str, &[&str]); 7] = [
    ("Test an agent", &["demo", "new", "test", "hunt", "list", "show", "reproduce"]),
    ("Catch regressions", &["replay", "compare", "merge"]),
    ("Measure", &["bench"]),
    ("Check a cluster", &["check", "drill", "quorum", "ocf", "stack", "blackbox"]),
    ("Emulate and add devices", &["emulate", "record", "import", "learn", "verify", "contribute"]),
    ("Use real hardware", &["lab", "beat"]),
    ("Files and setup", &["lint", "fmt", "export", "completions", "man"]),
];

/// The help is no wider than this, even in a wide terminal.
const MAX_WIDTH: u16 = 100;

/// The beginning of each help, in the syntax of clap's templates.
const HEAD: &str = "{about-with-newline}\n{usage-heading} {usage}\n\n";

/// Parses the command line. For `--help` or an error, it prints the text and exits.
pub(crate) fn parse(words: &[OsString]) -> (Cli, ArgMatches) {
    // The program starts itself for many jobs, and laying out the help would take most of the time of each start.
    if let Ok(matches) = Cli::command().try_get_matches_from(words)
        && let Ok(cli) = Cli::from_arg_matches(&matches)
    {
        return (cli, matches);
    }

    let width = terminal::width().map_or(MAX_WIDTH, |width| width.min(MAX_WIDTH));
    let mut command = command(width);
    let matches = command.try_get_matches_from_mut(words).unwrap_or_else(|error| {
        let is_help = matches!(
            error.kind(),
            ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand
        );
        let wants_long_help = words.iter().skip(1).any(|word| word == "--help" || word == "help");
        if is_help && !wants_long_help {
            // The second parse finds the same verb, and prints its short help.
            short::command(width).try_get_matches_from(words).err().unwrap_or(error).exit();
        }
        // An error may quote an argument with a secret. If it does, it is printed here with that secret masked.
        let (text, masked) = (error.to_string(), arguments::mask_quoted(&error.to_string()));
        if masked == text || !error.use_stderr() {
            error.exit();
        }
        eprintln!("{}", masked.trim_end());
        std::process::exit(error.exit_code())
    });
    let cli = Cli::from_arg_matches(&matches).unwrap_or_else(|error| error.format(&mut command).exit());
    (cli, matches)
}

/// Returns the command line with its help laid out for `width`.
fn command(width: u16) -> Command {
    let root = Cli::command().term_width(width.into());
    let heading = root.get_styles().get_header();
    let body = format!(
        "{}{}{heading}Options:{heading:#}\n{{options}}",
        main_jobs(&root, width),
        groups(&root, width)
    );
    lay_out(root, &body, width)
}

/// Sets the templates of a command and of all its subcommands.
fn lay_out(command: Command, body: &str, width: u16) -> Command {
    let notes = command.get_after_help().map(|text| notes(&text.to_string(), width)).unwrap_or_default();
    command
        .help_template(format!("{HEAD}{body}\n\n{notes}"))
        .mut_subcommands(|verb| lay_out(verb, "{all-args}", width))
}

/// Lists the main jobs. In a narrow terminal, each command stands below its job.
fn main_jobs(root: &Command, width: u16) -> String {
    let heading = root.get_styles().get_header();
    let beside = MAIN_JOBS.map(|(job, command)| format!("  {job:23}{command}\n"));
    let mut text = format!("{heading}Main jobs:{heading:#}\n");
    if beside.iter().all(|line| line.trim_end().len() <= width.into()) {
        return text + &beside.concat() + "\n";
    }

    for (job, command) in MAIN_JOBS {
        if !job.is_empty() {
            text += &format!("  {job}\n");
        }
        text += &format!("    {}\n", wrap_command(command, 4, width.into()));
    }
    text + "\n"
}

/// Lists the verbs below their headings.
fn groups(root: &Command, width: u16) -> String {
    let heading = root.get_styles().get_header();
    let literal = root.get_styles().get_literal();
    let longest = GROUPS.iter().flat_map(|(_, names)| *names).map(|name| name.len()).max().unwrap_or(0);
    let mut text = String::new();
    for (title, names) in GROUPS {
        text += &format!("{heading}{title}:{heading:#}\n");
        for verb in names.iter().filter_map(|name| root.find_subcommand(name)) {
            let about = verb.get_about().map(ToString::to_string).unwrap_or_default();
            let about = wrap_text(&about, longest + 4, Some(width));
            text += &format!("  {literal}{:longest$}{literal:#}  {about}\n", verb.get_name());
        }
        text += "\n";
    }
    text
}

/// A line of the help text below the options.
struct HelpLine<'a> {
    indent: usize,
    /// The command of an example, or prose.
    text: &'a str,
    is_command: bool,
    /// What stands beside a command, after two spaces or more.
    comment: Option<&'a str>,
}

impl<'a> HelpLine<'a> {
    /// Parses a line. An example is an indented line that begins with the name of the program, or that
    /// continues such a line.
    fn parse(line: &'a str, previous: &str) -> Self {
        let text = line.trim_start();
        let indent = line.len() - text.len();
        let is_command = indent > 0 && (text.starts_with("fencelab ") || previous.ends_with('\\'));
        match text.split_once("  ") {
            Some((text, comment)) if is_command => {
                Self { indent, text, is_command, comment: Some(comment.trim_start_matches([' ', '#'])) }
            }
            _ => Self { indent, text, is_command, comment: None },
        }
    }
}

/// Returns the examples in a text as a shell would read them, without their comments.
fn examples(text: &str) -> Vec<String> {
    let joined = text.split("\\\n").map(str::trim).collect::<Vec<_>>().join(" ");
    let lines = joined.lines().map(|line| HelpLine::parse(line, ""));
    lines.filter(|line| line.is_command).map(|line| line.text.to_owned()).collect()
}

/// Lays out the text below the options.
///
/// A line that fits stays as it is. A longer one is wrapped: a command with backslashes, and prose between words.
fn notes(text: &str, width: u16) -> String {
    let previous = std::iter::once("").chain(text.lines());
    let lines: Vec<(&str, HelpLine<'_>)> =
        text.lines().zip(previous).map(|(line, previous)| (line, HelpLine::parse(line, previous))).collect();
    let fits = |line: &str| line.chars().count() <= usize::from(width);
    // If one comment has no room beside its command, all move above theirs, so that the examples look alike.
    let moves_comments = lines.iter().any(|(whole, line)| line.comment.is_some() && !fits(whole));
    let mut result = String::new();
    for (whole, line) in lines {
        let margin = " ".repeat(line.indent);
        if moves_comments && let Some(comment) = line.comment {
            for part in wrap_text(comment, line.indent + 2, Some(width)).lines() {
                result += &format!("{margin}# {}\n", part.trim_start());
            }
        } else if fits(whole) {
            result += &format!("{whole}\n");
            continue;
        }
        let text = if line.is_command {
            wrap_command(line.text, line.indent, width.into())
        } else {
            wrap_text(line.text, line.indent, Some(width))
        };
        result += &format!("{margin}{text}\n");
    }
    result
}

/// Breaks a command with backslashes, so that a shell still reads it as one.
fn wrap_command(command: &str, indent: usize, width: usize) -> String {
    const BREAK: &str = " \\";
    let pieces = split_command(command);
    let mut text = String::new();
    let mut used = indent;
    for (index, piece) in pieces.iter().enumerate() {
        let length = piece.chars().count();
        let reserved = if index + 1 < pieces.len() { BREAK.len() } else { 0 };
        if index > 0 && used + 1 + length + reserved > width {
            used = indent + 4;
            text += &format!("{BREAK}\n{}", " ".repeat(used));
        } else if index > 0 {
            text.push(' ');
            used += 1;
        }
        text += piece;
        used += length;
    }
    text
}

/// Splits a command where it may be broken: not inside quotes, and not between an option and its value.
fn split_command(command: &str) -> Vec<String> {
    let mut pieces: Vec<String> = Vec::new();
    for word in command.split(' ') {
        match pieces.last_mut() {
            Some(last) if continues_piece(last, word) => *last += &format!(" {word}"),
            _ => pieces.push(word.to_owned()),
        }
    }
    pieces
}

/// Returns whether `word` must stay on the same line as the piece before it.
fn continues_piece(piece: &str, word: &str) -> bool {
    let has_open_quote = ['\'', '"'].iter().any(|quote| piece.matches(*quote).count() % 2 == 1);
    let awaits_value = (piece.starts_with('-') || piece == ">") && !piece.contains([' ', '=']);
    has_open_quote || word == "\\" || (awaits_value && !word.starts_with('-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_visible_verb_is_in_exactly_one_group() {
        let root = Cli::command();
        let mut visible: Vec<&str> =
            root.get_subcommands().filter(|verb| !verb.is_hide_set()).map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| *names).copied().collect();
        visible.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, visible);
    }

    #[test]
    fn a_long_example_is_continued_below_its_comment() {
        let text =
            "Examples:\n  fencelab a  # one\n  fencelab test --agent ./mine --fault 'drop + drop' -x   two";
        let expected = "Examples:\n  # one\n  fencelab a\n  # two\n  fencelab test --agent ./mine \\\n      \
                        --fault 'drop + drop' -x\n";
        assert_eq!(notes(text, 44), expected);
        assert_eq!(notes(text, 80), format!("{text}\n"));
    }

    #[test]
    fn every_example_of_every_verb_is_whole_at_80_columns() {
        let mut root = command(80);
        root.build();
        let mut commands = vec![root];
        let mut checked = 0;
        while let Some(mut command) = commands.pop() {
            commands.extend(command.get_subcommands().cloned());
            let name = command.get_name().to_owned();
            assert!(command.get_after_long_help().is_none(), "{name}: only `after_help` is laid out");
            let Some(source) = command.get_after_help().map(ToString::to_string) else { continue };
            let help = command.render_long_help().to_string();
            let shown = examples(&help);
            for example in examples(&source) {
                assert!(shown.contains(&example), "{name}: `{example}` is broken:\n{help}");
                checked += 1;
            }
            let notes = notes(&source, 80);
            assert!(notes.lines().all(|line| line.chars().count() <= 80), "{name}:\n{notes}");
        }
        assert!(checked > 50, "only {checked} examples were found");
    }
}
