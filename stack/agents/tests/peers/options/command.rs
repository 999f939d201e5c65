//! Turns a row into the options of a run, spelt as the metadata of ClusterLabs' agent has them.

use std::collections::BTreeMap;

use super::table::{ComparedAgent, OptionRow, OptionTable, PassingStyle};

/// The options of one run, by name.
pub(super) type RunOptions = BTreeMap<String, String>;

/// Returns the options of the family, changed by those of the agent and then by those of the row.
pub(super) fn options(table: &OptionTable, agent: &ComparedAgent, row: &OptionRow) -> RunOptions {
    let mut options = RunOptions::from([("action".to_owned(), "off".to_owned())]);
    options.extend(agent.plugs.first().map(|plug| ("plug".to_owned(), plug.clone())));
    apply(&mut options, &table.families["all"]);
    apply(&mut options, &table.families[&agent.family]);
    options.retain(|name, _| agent.original(name).is_some());
    apply(&mut options, &agent.give);
    apply(&mut options, &row.give);
    options
}

/// Applies changes such as `name=value; -name`.
fn apply(options: &mut RunOptions, changes: &str) {
    for change in changes.split(';').map(str::trim).filter(|change| !change.is_empty()) {
        match change.split_once('=') {
            Some((name, value)) => options.insert(name.to_owned(), value.to_owned()),
            None => options.remove(change.strip_prefix('-').expect("a change is name=value or -name")),
        };
    }
}

/// Returns the arguments and the standard input.
pub(super) fn spell(
    agent: &ComparedAgent,
    options: &RunOptions,
    style: PassingStyle,
) -> (Vec<String>, String) {
    let mut arguments = Vec::new();
    let mut stdin = String::new();
    for (name, value) in options {
        let known = agent.original(name).or_else(|| agent.ours.get_key_value(name));
        if matches!(style, PassingStyle::Stdin | PassingStyle::OldNames) {
            let old = agent.old_name(name).filter(|_| style == PassingStyle::OldNames);
            stdin += &format!("{}={value}\n", old.unwrap_or(known.map_or(name, |(name, _)| name)));
            continue;
        }
        let (_, parameter) = known.unwrap_or_else(|| panic!("{} has no option {name}", agent.name));
        let short = parameter.short.as_ref().map(|letter| format!("-{letter}"));
        let long = parameter.long.clone();
        arguments.extend(if style == PassingStyle::Short { short.or(long) } else { long.or(short) });
        // The C agents describe this flag as a string.
        if parameter.content["type"] != "boolean" && name != "use_uuid" {
            arguments.push(value.clone());
        }
    }
    (arguments, stdin)
}
