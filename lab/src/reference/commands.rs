//! Renders the help of all commands as one page of Markdown: the short help for a clone, and the long help for the book.

use clap::{Arg, Command, CommandFactory};
use regex::{Captures, Regex, regex};

use crate::cli::Cli;
use crate::help::{GROUPS, short};

/// What needs care in a text of the help: code, a page of the manual, an option, and the signs of Markdown.
fn markup_pattern() -> &'static Regex {
    regex!(r"`[^`]*`|docs/(?<page>[\w/-]+\.md)|(?<option>\B--[a-z][a-z0-9-]*)|(?<sign>[*<\[]|\b_)")
}

pub(super) fn render() -> String {
    let mut root = Cli::command().disable_help_subcommand(true);
    root.build();

    render_groups(|name| section(root.find_subcommand(name).unwrap(), &root))
}

pub(super) fn render_short() -> String {
    let root = short::command(short::SCREEN_WIDTH);

    render_groups(|name| short_section(root.find_subcommand(name).unwrap(), name))
}

/// Renders an index of the verbs, and then the section of each verb.
fn render_groups(render_verb: impl Fn(&str) -> String) -> String {
    let mut index = Vec::new();
    let mut sections = String::new();
    for (title, names) in GROUPS {
        let links = Vec::from_iter(names.iter().map(|name| format!("[`{name}`](#fencelab-{name})")));
        index.push([title.to_owned(), links.join(", ")]);
        for name in names {
            sections += &render_verb(name);
        }
    }
    super::table(["group", "commands"], index) + "\n" + &sections
}

/// Renders what `-h` prints for a command, and then for its subcommands. `path` is a name such as `lab plan`.
fn short_section(command: &Command, path: &str) -> String {
    let help = command.clone().render_help().to_string();
    // The last paragraph only refers to `--help`, as the top of the page does.
    let (help, _) = help.trim_end().rsplit_once("\n\n").unwrap();
    let mut text = format!("## fencelab {path}\n\n```text\n{help}\n```\n\n");

    // The verbs of `stack` test the stack itself, so its own help, which lists them, is enough here.
    if path != "stack" {
        for verb in command.get_subcommands().filter(|verb| !verb.is_hide_set()) {
            text += &short_section(verb, &format!("{path} {}", verb.get_name()));
        }
    }
    text
}

/// Renders a command, and then its subcommands.
fn section(command: &Command, root: &Command) -> String {
    let about = command.get_long_about().or(command.get_about()).unwrap().to_string();
    let usage = command.clone().render_usage().to_string().replace("\n       ", "\n");
    let mut text = format!(
        "## {}\n\n{}\n\n```text\n{}\n```\n\n{}",
        command.get_bin_name().unwrap(),
        sentence(&about),
        usage.trim_start_matches("Usage: "),
        notes(&command.get_after_help().map(ToString::to_string).unwrap_or_default())
    );

    let own = arguments(command);
    if command.get_name() == "hunt" && own == arguments(root.find_subcommand("test").unwrap()) {
        text += "It has the options of [`fencelab test`](#fencelab-test).\n\n";
    } else {
        text += &own;
    }
    for verb in command.get_subcommands().filter(|verb| !verb.is_hide_set()) {
        text += &section(verb, root);
    }
    text
}

/// Renders the text below the options, in which the indented lines are examples or tables.
fn notes(text: &str) -> String {
    let lines = Vec::from_iter(text.lines());
    let mut result = String::new();
    for block in lines.chunk_by(|left, right| left.starts_with(' ') == right.starts_with(' ')) {
        if block[0].starts_with(' ') {
            let code = Vec::from_iter(block.iter().map(|line| line.strip_prefix("  ").unwrap_or(line)));
            result += &format!("```text\n{}\n```\n\n", code.join("\n"));
        } else if block.iter().any(|line| !line.is_empty()) {
            result += &format!("{}\n\n", prose(block.join("\n").trim()));
        }
    }
    result
}

/// Lists the arguments and options under the headings of the help.
fn arguments(command: &Command) -> String {
    let is_shown = |arg: &&Arg| !arg.is_hide_set() && !matches!(arg.get_long(), Some("help" | "version"));
    let mut groups: Vec<(&str, String)> = Vec::new();
    for arg in command.get_positionals().chain(command.get_arguments().filter(|arg| !arg.is_positional())) {
        if !is_shown(&arg) {
            continue;
        }
        let heading = arg.get_help_heading().unwrap_or("Arguments and options");
        match groups.iter_mut().find(|(known, _)| *known == heading) {
            Some((_, list)) => *list += &item(arg),
            None => groups.push((heading, item(arg))),
        }
    }
    String::from_iter(groups.iter().map(|(heading, list)| format!("**{}**\n\n{list}\n", prose(heading))))
}

fn item(arg: &Arg) -> String {
    let mut names = Vec::from_iter(arg.get_short().map(|letter| format!("`-{letter}`")));
    names.push(format!("`{arg}`"));
    names.extend(arg.get_visible_aliases().into_iter().flatten().map(|alias| format!("`--{alias}`")));

    let help = arg.get_long_help().or(arg.get_help()).map(ToString::to_string).unwrap_or_default();
    let mut sentences = Vec::from_iter(help.split("\n\n").map(|part| sentence(&part.replace('\n', " "))));
    if arg.get_action().takes_values() {
        sentences.extend(value_notes(arg));
    }
    format!("- {}: {}\n", names.join(", "), sentences.join(" "))
}

/// Returns sentences about the choices, the default and the variable of an option.
fn value_notes(arg: &Arg) -> Vec<String> {
    let mut choices = Vec::new();
    for value in arg.get_possible_values().iter().filter(|value| !value.is_hide_set()) {
        let meaning = value.get_help().map(|help| format!(" ({})", prose(&help.to_string())));
        choices.push(format!("`{}`{}", value.get_name(), meaning.unwrap_or_default()));
    }
    let defaults = Vec::from_iter(arg.get_default_values().iter().map(|value| value.to_string_lossy()));

    let mut notes = Vec::new();
    if !choices.is_empty() && !arg.is_hide_possible_values_set() {
        notes.push(format!("Values: {}.", choices.join(", ")));
    }
    if !defaults.is_empty() && !arg.is_hide_default_value_set() {
        notes.push(format!("Default: `{}`.", defaults.join(",")));
    }
    notes.extend(arg.get_env().map(|name| format!("Variable: `{}`.", name.display())));
    notes
}

/// Returns a text with the full stop that clap has removed.
fn sentence(text: &str) -> String {
    prose(text.trim_end_matches('.')) + "."
}

fn prose(text: &str) -> String {
    let replace = |found: &Captures<'_>| match (found.name("page"), found.name("option"), found.name("sign"))
    {
        (Some(page), ..) => format!("[{}](../{})", &found[0], page.as_str()),
        (_, Some(option), _) => format!("`{}`", option.as_str()),
        (.., Some(sign)) if sign.as_str() == "<" => "&lt;".to_owned(),
        (.., Some(sign)) => format!("\\{}", sign.as_str()),
        _ => found[0].to_owned(),
    };
    markup_pattern().replace_all(text, replace).into_owned()
}
