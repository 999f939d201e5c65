//! The cases that give an option the value, the prefix or the separator that the code around a change asks for.
//!
//! A wrong reading costs only a case. A form can make a change worse only if the earlier version has asked for
//! it too, and has worked with it.
//!
//! fencelab looks for the prefixes, suffixes, separators and words that the code compares its input with. It reads the
//! conditions around the change, the statements before the change, and the callers of the changed function.
//!
//! - If a condition tests the plug, `list` and `monitor` are also called with a plug.
//! - If an exception handler has changed, the device answers with an error.
//! - If the use of an option has changed, the variants that set this option are run.

use std::collections::BTreeSet;

use fencelab_devices::Power;
use fencelab_exec::lines::FollowedAgent;

use super::conditions::{self, OptionUse};
use super::variations::{around_change, is_name_of, is_word, may_be_guessed};
use crate::execution::arguments::PLUG;
use crate::execution::discovery::AgentUnderTest;
use crate::model::call_detail::CallDetail;
use crate::model::case::{Action, Case};
use crate::model::change::CaseChange;
use crate::model::coverage::SetPart;
use crate::model::metadata::{AgentMetadata, AgentParameter};
use crate::model::protocol::USER;
use crate::model::source::{AgentSources, Statement};
use crate::model::source_change::SourceChange;
use crate::model::value_form::ValueForm;
use crate::search::space::SearchSpace;

/// The most forms that are taken from each version.
const FORM_LIMIT: usize = 12;
/// The most keys under which a value is offered in a file of JSON.
const KEY_LIMIT: usize = 3;
/// A longer text is no prefix or separator.
const MAX_MARKER_LENGTH: usize = 12;

/// The last words in the names of options that take a secret.
const SECRETS: [&str; 7] = ["password", "passwd", "token", "key", "apikey", "secret", "community"];
const SPLITTERS: [&str; 6] = ["split", "rsplit", "partition", "rpartition", "find", "index"];
const TRIMMERS: [&str; 8] =
    ["startswith", "endswith", "removeprefix", "removesuffix", "lstrip", "rstrip", "strip", "match"];

/// The pattern that changes nothing, except that a list is given a plug.
const PLAIN: &str = "{value}";

/// Returns the cases for the change of an agent.
pub(crate) fn cases(space: &SearchSpace, subject: &AgentUnderTest) -> Vec<Case> {
    let Some(earlier) = &subject.earlier else { return Vec::new() };
    let Some((new, old)) = subject.followed().zip(earlier.followed()) else { return Vec::new() };
    let established = forms(&old.sources, &new.sources, earlier.metadata.printed());
    let mut added = forms(&new.sources, &old.sources, subject.metadata.printed());
    added.retain(|form| !established.contains(form));

    let usual = space.base_case().options;
    let mut cases = variant_cases(space, new, subject.metadata.printed());
    cases.extend(error_cases(space, new));
    for form in established.iter().chain(&added) {
        let is_plug = PLUG.contains(&form.option.as_str());
        let is_address = is_plug && subject.metadata.parameters.contains_key("port_as_ip");
        // The device knows only its own project or region.
        let loses_setting = usual.contains_key(&form.option) && is_word(&form.pattern);
        if is_address || loses_setting || space.given_options().contains_key(&form.option) {
            continue;
        }

        let actions: &[Action] = match (is_plug, form.pattern == PLAIN) {
            (_, true) => &[Action::List, Action::Monitor],
            (true, _) => &[Action::Status, Action::Off],
            (false, _) => &[Action::Status, Action::Off, Action::List],
        };
        for action in actions.iter().filter(|action| space.starts.contains(&(**action, Power::On))) {
            let mut case =
                space.case(*action, Power::On, &[&CaseChange::Detail(CallDetail::Value(form.clone()))]);
            // A list for one plug may be meant to be shorter.
            if added.contains(form) || form.pattern == PLAIN {
                case.details.insert(CallDetail::Guessed);
            }
            cases.push(case);
        }
    }
    cases
}

/// Returns cases of the device's variants that set an option which the change uses, such as a list of zones.
fn variant_cases(space: &SearchSpace, agent: &FollowedAgent, metadata: &AgentMetadata) -> Vec<Case> {
    let Some(change) = &agent.change else { return Vec::new() };
    let uses = conditions::around(&agent.sources, &change.gates, metadata);
    let options = BTreeSet::from_iter(uses.into_iter().flat_map(|used| used.options));
    let usual = space.base_case().options;

    space
        .directed
        .iter()
        .filter(|it| {
            it.part == SetPart::Variants && matches!(it.start.0, Action::Off | Action::List | Action::Monitor)
        })
        .map(|it| space.case(it.start.0, it.start.1, &Vec::from_iter(&it.changes)))
        .filter(|case| options.iter().any(|name| case.options.get(*name) != usual.get(*name)))
        .take(FORM_LIMIT)
        .collect()
}

/// Returns cases in which the device answers with an error, if a handler of exceptions has changed.
fn error_cases(space: &SearchSpace, agent: &FollowedAgent) -> Vec<Case> {
    if !around_change(agent).iter().any(|statement| statement.shape.starts_with("handlers ")) {
        return Vec::new();
    }

    // After a client's error such as 400, the device may still be usable.
    let errors = space.singles.iter().map(|(_, fault)| fault).filter(|fault| fault.kind.name() == "error");
    let Some(error) = errors.min_by_key(|fault| fault.kind.arguments().word != "http-500") else {
        return Vec::new();
    };

    let change = CaseChange::Faults(vec![error.clone()]);
    [Action::Monitor, Action::Status, Action::Off]
        .into_iter()
        .filter(|action| space.starts.contains(&(*action, Power::On)))
        .map(|action| space.case(action, Power::On, &[&change]))
        .collect()
}

/// Returns the forms that a version asks for where it differs from the `other` one.
fn forms(sources: &AgentSources, other: &AgentSources, metadata: &AgentMetadata) -> Vec<ValueForm> {
    let mut forms = Vec::new();
    for used in conditions::around(sources, &SourceChange::between(sources, other).gates, metadata) {
        for option in &used.options {
            let patterns = patterns(&used, option, &metadata.parameters[*option]).into_iter();
            forms.extend(patterns.map(|pattern| ValueForm { option: (*option).to_owned(), pattern }));
        }
    }

    let mut seen = BTreeSet::new();
    forms.into_iter().filter(|form| seen.insert(form.clone())).take(FORM_LIMIT).collect()
}

fn patterns(used: &OptionUse<'_>, option: &str, parameter: &AgentParameter) -> Vec<String> {
    let statement = used.statement;
    let is_plug = PLUG.contains(&option) && parameter.long.as_deref() != Some("ipport");
    let is_secret = option.rsplit(['_', '-']).next().is_some_and(|word| SECRETS.contains(&word));
    let is_login = is_secret || USER.contains(&option);
    // Any other option could lead outside the test.
    if !(is_plug || is_login || may_be_guessed(option, parameter)) || parameter.kind == "boolean" {
        return Vec::new();
    }

    let mut patterns = Vec::new();
    let splits = calls(&[statement], &SPLITTERS);
    if splits || statement.is_condition() || calls(&[statement], &TRIMMERS) {
        for marker in markers(statement) {
            patterns.extend(with_marker(used, &marker.replace(',', "{comma}"), splits));
        }
    }
    if calls(&[statement], &["isfile", "is_file", "exists"]) {
        patterns.extend(carriers(&used.following));
    }
    if !statement.is_condition() {
        return patterns;
    }

    let words = statement.texts.iter().filter(|text| is_word(text) && !is_name_of(text, option));
    if is_plug || is_login {
        // The word may be the part before a separator, as in `env:NAME`.
        let carriers = carriers(&used.following);
        patterns.extend(words.flat_map(|word| carriers.iter().map(move |it| format!("{word}:{it}"))));
    } else if used.options.len() == 1 {
        patterns.extend(
            words.filter(|word| parameter.choices.is_empty() || parameter.choices.contains(word)).cloned(),
        );
    }
    if is_plug {
        patterns.push(PLAIN.to_owned());
    }
    patterns
}

/// Returns the texts of a statement that may be a prefix, a suffix or a separator.
fn markers(statement: &Statement) -> Vec<String> {
    // Of a regular expression, the fixed beginning counts, and so it does of a pattern of the shell.
    let texts =
        statement.texts.iter().filter_map(|text| text.trim_start_matches('^').split(['(', '[']).next());
    let globs =
        statement.shape.split_whitespace().filter_map(|word| word.trim_end_matches(')').strip_suffix('*'));
    let is_trimmed = calls(&[statement], &["startswith", "endswith", "removeprefix", "removesuffix"]);

    let mut markers =
        Vec::from_iter(texts.chain(globs).map(|text| text.replace(['"', '\''], "").replace(r"\\", r"\")));
    markers.retain(|text| {
        (1..=MAX_MARKER_LENGTH).contains(&text.len())
            && !text.starts_with("--")
            && !text.contains(['{', '}'])
            && (is_trimmed || !text.ends_with(char::is_alphanumeric))
    });
    markers
}

fn with_marker(used: &OptionUse<'_>, marker: &str, splits: bool) -> Vec<String> {
    if calls(&[used.statement], &["endswith", "removesuffix", "rstrip"]) {
        return vec![format!("{PLAIN}{marker}")];
    }

    let mut patterns = Vec::from_iter(carriers(&used.following).iter().map(|it| format!("{marker}{it}")));
    if patterns.is_empty() && !splits {
        patterns.push(format!("{marker}{PLAIN}"));
    }
    if calls(&used.following, &SPLITTERS) && !marker.starts_with(char::is_alphanumeric) {
        // Whether the agent wants one part or all of them, each is right. A unit or a domain may stand beside it.
        patterns.extend(
            [(PLAIN, PLAIN), ("1", PLAIN), (PLAIN, "1")]
                .map(|(left, right)| format!("{left}{marker}{right}")),
        );
    }
    patterns
}

/// Returns the placeholders for the places from which these statements can fetch a value.
fn carriers(statements: &[&Statement]) -> Vec<String> {
    let mut carriers = Vec::new();
    if calls(statements, &["open", "read_text", "read_bytes", "cat", "head"]) {
        carriers.push("{file}".to_owned());
        let parsing = statements.iter().skip_while(|it| !calls(&[it], &["load", "loads", "safe_load"]));
        let keys = parsing.flat_map(|it| &it.texts).filter(|text| is_word(text));
        carriers.extend(keys.take(KEY_LIMIT).map(|key| format!("{{json:{key}}}")));
    }
    if calls(statements, &["environ", "getenv", "expandvars", "printenv"]) {
        carriers.push("{variable}".to_owned());
    }
    if calls(statements, &["b64decode", "base64"]) {
        carriers.push("{base64}".to_owned());
    }
    carriers
}

fn calls(statements: &[&Statement], functions: &[&str]) -> bool {
    statements.iter().flat_map(|statement| &statement.names).any(|name| functions.contains(&name.as_str()))
}
