//! The layout of `-h`, which fits on one screen: the main options of a verb, and its first examples.

use clap::builder::Styles;
use clap::{Arg, Command, CommandFactory};
use fencelab_common::terminal::wrap_text;

use super::{GROUPS, main_jobs, wrap_command};
use crate::cli::Cli;

/// The size of the screen that a short help fits on.
const SCREEN_LINES: usize = 24;
pub(crate) const SCREEN_WIDTH: u16 = 80;

/// The width of the widest column of names. A longer name gets a line of its own.
const NAME_WIDTH: usize = 24;

/// The main options of the verbs that have many. Any other verb shows its options in their order, as far as they fit.
const MAIN_OPTIONS: [(&str, &[&str]); 17] = [
    ("test", &["device", "action", "fault", "against", "cases", "first", "html", "junit"]),
    ("hunt", &["device", "action", "budget", "cases", "first", "seed", "journal", "html"]),
    ("emulate", &["port", "listen", "plug", "fault", "control", "record"]),
    ("new", &["device", "plug", "output", "yes", "link", "cases"]),
    ("record", &["link", "device", "output", "credentials"]),
    ("import", &["output", "folder", "link", "action", "plug", "credentials"]),
    ("verify", &["variant", "strict", "all", "json", "credentials"]),
    ("contribute", &["output", "device", "vendor", "model", "replace", "keep"]),
    ("lab plan", &["agent", "lab", "via", "action", "suite", "finding", "report"]),
    ("bench agent", &["against", "baseline", "device", "action", "room", "json"]),
    ("bench fabric", &["hosts", "transport", "check", "quick", "html"]),
    ("check", &["probe", "accept", "html", "json", "corosync"]),
    ("drill", &["event", "node", "runs", "device", "baseline", "html", "json"]),
    ("ocf", &["option", "recipes", "steps", "cases", "junit", "html"]),
    ("quorum", &["split", "heal", "down", "up", "lose-arbiter", "search", "svg"]),
    ("replay", &["agent", "baseline", "against", "json", "junit", "transport"]),
    ("merge", &["html", "json", "junit", "markdown", "verbose"]),
];

/// A name with its description.
type HelpRow = (String, String);

/// Returns the command line with the short help in place of each help.
pub(crate) fn command(width: u16) -> Command {
    // Usage lines and the names of values are known only after the build.
    let mut built = Cli::command();
    built.build();
    with_short_help(Cli::command(), &built, "", width.min(SCREEN_WIDTH))
}

/// Gives a command and all its subcommands their short help.
///
/// `built` is the same command after clap has built it, and the texts are taken from there. `path` is the verb with
/// those above it, such as `lab plan`.
fn with_short_help(command: Command, built: &Command, path: &str, width: u16) -> Command {
    let text = if path.is_empty() { render_root(built, width) } else { render_verb(built, path, width) };
    command.override_help(text).mut_subcommands(|verb| match built.find_subcommand(verb.get_name()) {
        Some(built) => with_short_help(verb, built, format!("{path} {}", built.get_name()).trim(), width),
        None => verb,
    })
}

/// Shows the main jobs, and only names the verbs.
fn render_root(root: &Command, width: u16) -> String {
    let styles = root.get_styles();
    let groups = GROUPS.map(|(title, names)| {
        format!("  {:25}{}\n", format!("{title}:"), wrap_text(&names.join(", "), 27, Some(width)))
    });
    let heading = styles.get_header();
    format!(
        "{}{}{heading}Commands:{heading:#}\n{}\n{}\n",
        head(root, width),
        main_jobs(root, width),
        groups.concat(),
        wrap_text(
            "`fencelab COMMAND -h` describes one command; `fencelab --help` describes all.",
            0,
            Some(width)
        ),
    )
}

/// Renders the short help of a verb. It shows as many options as fit on the screen beside one example, and then uses
/// any room that is left for up to three examples.
fn render_verb(verb: &Command, path: &str, width: u16) -> String {
    let options = options(verb, path);
    // The choice is made for the standard screen, so that a narrow terminal shows the same.
    let fits = |count: &usize, examples| {
        render_parts(verb, path, &options[..*count], examples, SCREEN_WIDTH).lines().count() <= SCREEN_LINES
    };
    let count = (0..=options.len()).rev().find(|count| fits(count, 1)).unwrap_or(0);
    let examples = (1..=3).rev().find(|examples| fits(&count, *examples)).unwrap_or(1);
    render_parts(verb, path, &options[..count], examples, width)
}

/// Returns the options that a verb should show, the most important first.
fn options<'a>(verb: &'a Command, path: &str) -> Vec<&'a Arg> {
    let all = verb.get_arguments().filter(|arg| !arg.is_hide_set());
    match MAIN_OPTIONS.iter().find(|(name, _)| *name == path) {
        Some((_, main)) => main
            .iter()
            .filter_map(|name| verb.get_arguments().find(|arg| arg.get_long() == Some(name)))
            .collect(),
        None => all.filter(|arg| !matches!(arg.get_long(), None | Some("help" | "version"))).collect(),
    }
}

fn render_parts(verb: &Command, path: &str, options: &[&Arg], examples: usize, width: u16) -> String {
    let styles = verb.get_styles();
    let verbs = verb.get_subcommands().filter(|verb| !verb.is_hide_set() && verb.get_name() != "help");
    let arguments = verb.get_positionals().chain(options.iter().copied());
    let mut text = head(verb, width);
    text += &section("Commands", &Vec::from_iter(verbs.map(verb_row)), styles, width);
    text += &section("Arguments and options", &Vec::from_iter(arguments.map(argument_row)), styles, width);
    let notes = verb.get_after_help().map(ToString::to_string).unwrap_or_default();
    let examples = Vec::from_iter(super::examples(&notes).into_iter().take(examples));
    if !examples.is_empty() {
        let heading = styles.get_header();
        text += &format!("{heading}Examples:{heading:#}\n");
        text.extend(examples.iter().map(|example| format!("  {}\n", wrap_command(example, 2, width.into()))));
        text.push('\n');
    }
    let more = if verb.has_subcommands() {
        format!("`fencelab {path} COMMAND -h` describes one command.")
    } else {
        format!("`fencelab {path} --help` has all options and details.")
    };
    text + &wrap_text(&more, 0, Some(width)) + "\n"
}

/// Returns what a command does, and its usage line.
fn head(command: &Command, width: u16) -> String {
    let about = command.get_about().map(ToString::to_string).unwrap_or_default();
    let usage = command.clone().render_usage().to_string();
    let usage = wrap_text(usage.trim_start_matches("Usage: "), "Usage: ".len(), Some(width));
    let heading = command.get_styles().get_usage();
    format!("{}\n\n{heading}Usage:{heading:#} {usage}\n\n", wrap_text(&about, 0, Some(width)))
}

fn section(title: &str, rows: &[HelpRow], styles: &Styles, width: u16) -> String {
    if rows.is_empty() {
        return String::new();
    }
    let (heading, literal) = (styles.get_header(), styles.get_literal());
    let lengths = rows.iter().map(|(name, _)| name.chars().count());
    let column = lengths.filter(|length| *length <= NAME_WIDTH).max().unwrap_or(NAME_WIDTH);
    let mut text = format!("{heading}{title}:{heading:#}\n");
    for (name, about) in rows {
        let gap = match column.checked_sub(name.chars().count()) {
            Some(rest) => " ".repeat(rest + 2),
            None => format!("\n{}", " ".repeat(column + 4)),
        };
        text += &format!("  {literal}{name}{literal:#}{gap}{}\n", wrap_text(about, column + 4, Some(width)));
    }
    text + "\n"
}

fn verb_row(verb: &Command) -> HelpRow {
    (verb.get_name().to_owned(), verb.get_about().map(ToString::to_string).unwrap_or_default())
}

/// Describes an argument by the first sentence of its help, and by its choices if it cannot be left out.
fn argument_row(arg: &Arg) -> HelpRow {
    let help = arg.get_help().map(ToString::to_string).unwrap_or_default();
    let mut about = help.split(". ").next().unwrap_or_default().to_owned();
    let choices = Vec::from_iter(arg.get_possible_values().iter().map(|value| value.get_name().to_owned()));
    if (arg.is_required_set() || arg.is_positional()) && !choices.is_empty() {
        about += &format!(": {}", choices.join(", "));
    }
    let short = arg.get_short().map(|letter| format!("-{letter}, ")).unwrap_or_default();
    (format!("{short}{arg}"), about)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the short help of each visible command, by its path.
    fn all_helps() -> Vec<(String, String)> {
        let mut helps = Vec::new();
        let mut commands = vec![(String::new(), command(SCREEN_WIDTH))];
        while let Some((path, mut command)) = commands.pop() {
            let verbs = command.get_subcommands().filter(|verb| !verb.is_hide_set());
            commands.extend(
                verbs.map(|verb| (format!("{path} {}", verb.get_name()).trim().to_owned(), verb.clone())),
            );
            helps.push((path, command.render_help().to_string()));
        }
        helps
    }

    #[test]
    fn the_short_help_of_every_verb_fits_on_one_screen() {
        let helps = all_helps();
        assert!(helps.len() > 40, "only {} commands were found", helps.len());
        for (path, help) in helps {
            let is_narrow = help.lines().all(|line| line.chars().count() <= 80);
            assert!(help.lines().count() <= 24 && is_narrow, "{path}:\n{help}");
        }
    }

    #[test]
    fn each_main_option_exists_and_is_shown() {
        let helps = all_helps();
        for (verb, names) in MAIN_OPTIONS {
            let (_, help) = helps.iter().find(|(path, _)| path == verb).unwrap();
            let rows = Vec::from_iter(help.lines().filter(|line| line.starts_with("  -")));
            for name in names {
                let is_its = |row: &&str| row.split(' ').take(4).any(|word| word == format!("--{name}"));
                assert!(rows.iter().any(is_its), "{verb} lacks --{name}:\n{help}");
            }
        }
    }
}
