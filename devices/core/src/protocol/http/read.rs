//! Checks the table `[face.http]`, and converts it into the description of a console whose texts begin with
//! the head of an answer.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use regex::{Regex, RegexBuilder};
use toml::Spanned;

use super::answers::{AnswerTexts, error_names};
use super::described::{HttpFace, HttpLogin, HttpRequestSpec, LoginRole};
use super::operation_states::OperationStates;
use super::structure::{RequestStructure, ValueShape};
use super::{variables, written as raw};
use crate::error::Error;
use crate::interpreter::described::{ConsoleText, ReportedPlugs};
use crate::interpreter::terminal::TerminalHabits;
use crate::interpreter::{read, written as console};
use crate::rule::StateMeaning;
use crate::spec::lower::{time, time_or};
use crate::spec::place::SpecSource;
use crate::spec::raw::SpannedText;
use crate::spec::text::{WordOr, WordOrNumber};
use crate::spec::{ConsoleCarrier, PlantSpec};

/// How long a login lasts unless the description says otherwise.
const DEFAULT_IDLE_TIME: Duration = Duration::from_secs(1800);
/// The groups by which a request chooses its page.
const PAGE_GROUPS: [&str; 4] = ["page_size", "page_offset", "page_number", "page_after"];

pub(crate) fn face(
    raw: &raw::RawHttpFace,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<HttpFace, Error> {
    let carrier = if raw.plain { ConsoleCarrier::Http } else { ConsoleCarrier::Https };
    let requests = raw.request.get_ref().iter().map(|request| request_spec(request, raw, place));
    let requests: Vec<HttpRequestSpec> = requests.collect::<Result<_, _>>()?;
    if !raw.operations
        && let Some(lag) = &raw.lag
    {
        return Err(place.error(lag, "only operations can lag", Some("add `operations = true`".to_owned())));
    }
    let face = HttpFace {
        console: Arc::new(read::face(&console(raw, &requests, place)?, plant, place)?),
        carrier,
        port: raw.port.unwrap_or(carrier.port()),
        login: raw.login.as_ref().map(|raw| login(raw, place)).transpose()?,
        requests,
        server: raw.server.clone(),
        hides_forbidden_plugs: raw.hides_forbidden_plugs,
        has_operations: raw.operations,
        operation_states: OperationStates::read(raw, place)?,
        lag: time_or(raw.lag.as_ref(), Duration::ZERO, place)?,
    };
    for (index, request) in raw.request.get_ref().iter().enumerate() {
        let has_plug = plant.plugs.len() == 1 || face.has_group(index, "plug");
        if let Some((what, hint)) = unusable_key(&face, index, request.get_ref(), has_plug) {
            return Err(place.error(request, what, Some(hint.to_owned())));
        }
    }
    if raw.operations {
        check_words(raw, &face, place)?;
    }
    Ok(face)
}

/// Refuses a word for the power that a state gives another meaning. An agent that believes the state would be accused.
///
/// For example, the word for `on` must not be what a state shows that means off or neither.
fn check_words(raw: &raw::RawHttpFace, face: &HttpFace, place: &SpecSource<'_>) -> Result<(), Error> {
    use StateMeaning::{Neither, Off, On};
    let words = &raw.words;
    for (word, wrong_meanings) in [
        (Some(&words.on), &[Off, Neither][..]),
        (Some(&words.off), &[On, Neither]),
        (words.turning_off.as_ref(), &[Off]),
    ] {
        let Some(word) = word else { continue };
        let mut contradicting =
            face.console.states.iter().filter(|documented| wrong_meanings.contains(&documented.state.means));
        if let Some(found) =
            contradicting.find(|documented| documented.seen.iter().any(|seen| seen.shows == *word.get_ref()))
        {
            let what = format!("the state `{}` gives this word another meaning", found.state.name);
            return Err(place.error(
                word,
                what,
                Some("correct the word, or `means` of the state".to_owned()),
            ));
        }
    }
    Ok(())
}

/// Returns what is wrong with a key of a request that cannot work, and how to fix it.
fn unusable_key(
    face: &HttpFace,
    index: usize,
    raw: &raw::RawHttpRequest,
    has_plug: bool,
) -> Option<(String, &'static str)> {
    let stored = || raw.remembers.iter().flat_map(|(name, value)| [name, value]).chain(&raw.forgets);
    if let Some(group) = raw.narrows.keys().chain(stored()).find(|group| !face.has_group(index, group)) {
        return Some((format!("the request has no group `{group}`"), "add it to one of its patterns"));
    }
    if !has_plug && (stored().next().is_some() || !raw.status_means.is_empty()) {
        let what = "`remembers`, `forgets` and `status-means` are about one plug";
        return Some((what.to_owned(), "add the group `plug`"));
    }
    // Without `pages`, a group may have any name.
    let is_misspelt =
        |group: &&str| raw.pages.is_some() && group.starts_with("page_") && !PAGE_GROUPS.contains(group);
    if let Some(group) = face.groups(index).find(is_misspelt) {
        let hint = "write page_size, page_offset, page_number or page_after";
        return Some((format!("the group `{group}` does not choose a page"), hint));
    }
    let say = face.console.mode(0)?.commands.get(index)?.say.as_ref();
    let is_list = matches!(say, Some(ConsoleText::Made { reported: ReportedPlugs::All, .. }));
    if !is_list && (raw.pages.is_some() || !raw.narrows.is_empty()) {
        return Some(("`pages` and `narrows` have no list to cut".to_owned(), "use `plugs` in `say`"));
    }
    None
}

fn request_spec(
    request: &Spanned<raw::RawHttpRequest>,
    face: &raw::RawHttpFace,
    place: &SpecSource<'_>,
) -> Result<HttpRequestSpec, Error> {
    let raw = request.get_ref();
    let fields = raw
        .filters
        .values()
        .chain(raw.narrows.values())
        .filter(|field| !["id", "shows"].contains(&field.get_ref().as_str()));
    if let Some(column) = fields.chain(&raw.plug_by).find(|column| !face.plug.contains_key(column.get_ref()))
    {
        let hint = Some("add it to [face.http.plug]".to_owned());
        return Err(place.error(column, format!("plugs have no column `{}`", column.get_ref()), hint));
    }
    let status_means = raw.status_means.iter().map(|(status, power)| match status.parse() {
        Ok(status @ 200..600) => Ok((status, *power.get_ref())),
        _ => Err(place.error(power, format!("`{status}` is no status code"), None)),
    });
    let status = raw.status.as_ref().map(Spanned::get_ref);
    Ok(HttpRequestSpec {
        role: login_role(request, place)?,
        structure: structure(request, place)?,
        plug_by: raw.plug_by.as_ref().map(|column| column.get_ref().clone()),
        narrows: raw.narrows.iter().map(|(group, field)| (group.clone(), field.get_ref().clone())).collect(),
        pages: raw.pages,
        remembers: raw.remembers.clone(),
        forgets: raw.forgets.clone(),
        shows_power: raw.shows_power.unwrap_or(true),
        status_means: status_means.collect::<Result<_, _>>()?,
        error_stops_order: !matches!(status, Some(WordOrNumber::Number(400..))),
    })
}

/// Returns the described query, form, JSON and header fields of a request, or `None` if it has none of them.
fn structure(
    request: &Spanned<raw::RawHttpRequest>,
    place: &SpecSource<'_>,
) -> Result<Option<RequestStructure>, Error> {
    let raw = request.get_ref();
    let shape = |value: &Option<Spanned<toml::Value>>, is_flat: bool| {
        let read = |value: &Spanned<toml::Value>| {
            ValueShape::from_toml(value.get_ref(), is_flat).map_err(|what| place.error(value, what, None))
        };
        value.as_ref().map(read).transpose()
    };
    // `filters` are keys of the query, so with them the query is matched by its structure even without
    // `query`.
    let only_filters = (!raw.filters.is_empty()).then(|| ValueShape::Object(Vec::new()));
    let fields = raw.with_headers.iter().map(|(name, pattern)| (name.clone(), pattern.as_str().into()));
    let headers = (!raw.with_headers.is_empty())
        .then(|| Spanned::new(request.span(), toml::Value::Table(fields.collect())));
    let structure = RequestStructure {
        query: shape(&raw.query, true)?.or(only_filters),
        filters: raw.filters.iter().map(|(key, field)| (key.clone(), field.get_ref().clone())).collect(),
        form: shape(&raw.form, true)?,
        json: shape(&raw.json, false)?,
        headers: shape(&headers, true)?,
        ignores_others: raw.ignores_others,
    };

    let refuse = |what: String, hint: &str| Err(place.error(request, what, Some(hint.to_owned())));
    // Each pattern is checked alone, because a stray bracket could pair with one of another value.
    if let Some(pattern) = structure.patterns().into_iter().find(|pattern| Regex::new(pattern).is_err()) {
        return refuse(format!("`{pattern}` is no pattern"), "see the syntax of the crate regex");
    }
    match (&structure.query, &structure.form, &structure.json) {
        (_, Some(_), Some(_)) => {
            refuse("a request cannot have both `form` and `json`".to_owned(), "remove one")
        }
        (None, None, None) if raw.ignores_others => {
            refuse("`ignores-others` has no keys to go by".to_owned(), "add `query`, `form` or `json`")
        }
        (None, None, None) if structure.headers.is_none() => Ok(None),
        _ => Ok(Some(structure)),
    }
}

fn login_role(request: &Spanned<raw::RawHttpRequest>, place: &SpecSource<'_>) -> Result<LoginRole, Error> {
    let raw = request.get_ref();
    match (raw.open, raw.logs_in, raw.logs_out) {
        (false, false, false) => Ok(LoginRole::Usual),
        (true, false, false) => Ok(LoginRole::Open),
        (false, true, false) => Ok(LoginRole::LogsIn),
        (true, true, false) => Ok(LoginRole::IssuesToken),
        (false, false, true) => Ok(LoginRole::LogsOut),
        _ => {
            let hint = Some("write `logs-out` without `open` and `logs-in`".to_owned());
            Err(place.error(request, "a request cannot be both", hint))
        }
    }
}

fn login(raw: &raw::RawHttpLogin, place: &SpecSource<'_>) -> Result<HttpLogin, Error> {
    if raw.token.is_none()
        && let Some(lifetime) = &raw.lifetime
    {
        return Err(place.error(lifetime, "only tokens have a lifetime", Some("add `token`".to_owned())));
    }
    if raw.token.is_none()
        && let Some(uses) = &raw.expires_once_after
    {
        return Err(place.error(uses, "only tokens expire", Some("add `token`".to_owned())));
    }
    let lifetime = raw.lifetime.as_ref().map(|text| time(text, place)).transpose()?;
    let default_idle = if lifetime.is_some() { Duration::MAX } else { DEFAULT_IDLE_TIME };
    Ok(HttpLogin {
        basic: raw.basic,
        token: raw.token.as_ref().map(|text| secret_pattern(text, "token", place)).transpose()?,
        idle: time_or(raw.idle.as_ref(), default_idle, place)?,
        lifetime,
        expires_once_after: raw.expires_once_after.as_ref().map(|uses| *uses.get_ref()),
        key: raw.key.as_ref().map(|text| secret_pattern(text, "password", place)).transpose()?,
        signature: raw.signature,
        digest: raw.digest.clone(),
        user: raw.user.clone(),
        is_learnt: raw.learnt,
    })
}

/// Compiles a pattern whose `group` finds a secret in a request.
fn secret_pattern(text: &SpannedText, group: &str, place: &SpecSource<'_>) -> Result<Regex, Error> {
    let regex = RegexBuilder::new(text.get_ref()).case_insensitive(true).multi_line(true).build();
    let regex = regex.map_err(|error| {
        let what = error.to_string().lines().last().unwrap_or_default().trim().to_owned();
        place.error(text, what, Some("see the syntax of the crate regex".to_owned()))
    })?;
    if regex.capture_names().flatten().any(|name| name == group) {
        return Ok(regex);
    }
    let hint = format!("write (?<{group}>…) where it stands");
    Err(place.error(text, format!("the pattern does not say which part is the {group}"), Some(hint)))
}

/// Converts the description into that of a console.
fn console(
    raw: &raw::RawHttpFace,
    specs: &[HttpRequestSpec],
    place: &SpecSource<'_>,
) -> Result<console::RawConsoleFace, Error> {
    let span = raw.request.span();
    let text = |text: &str| Spanned::new(span.clone(), text.to_owned());
    let texts = AnswerTexts { face: raw, place };
    texts.check_parts()?;
    let absent =
        |error: Option<&raw::RawHttpError>| error.map(|error| texts.refusal(error, Some(404))).transpose();
    let mut commands = Vec::new();
    for (request, spec) in raw.request.get_ref().iter().zip(specs) {
        let (at, say) = (request.span(), texts.usual(request)?);
        let request = request.get_ref();
        let written = request.pattern.get_ref();
        let pattern =
            spec.structure.as_ref().map_or_else(|| written.clone(), |structure| structure.pattern(written));
        let command = console::RawConsoleCommand {
            answers_after: Some(request.answers_after),
            name: request.name.clone().or_else(|| Some(request.pattern.clone())),
            pattern: Some(Spanned::new(request.pattern.span(), pattern)),
            key: None,
            say: Some(say),
            orders: request.orders.clone(),
            all: request.all,
            harmless: request.harmless,
            go: None,
            absent: absent(request.absent.as_ref())?,
            login: None,
            refused: None,
            ends: None,
            delay: request.delay.clone(),
            source: request.source.clone(),
        };
        commands.push(Spanned::new(at, command));
    }
    let errors = texts.errors()?;
    let mut rules = raw.rule.clone();
    for rule in &mut rules {
        let answer = rule.get_mut().answer.as_mut().map(Spanned::get_mut);
        if let Some(WordOr::Table(answer)) = answer
            && let Some(rule_text) = &mut answer.text
        {
            *rule_text = texts.text("200", &BTreeMap::new(), Some(rule_text), span.clone())?;
        }
    }
    let mode = console::RawConsoleMode {
        name: text("requests"),
        prompt: None,
        text: None,
        input: None,
        empty: Some(text("command")),
        unknown: errors.get("unknown").cloned(),
        pager: None,
        command: commands,
    };
    Ok(console::RawConsoleFace {
        over: Spanned::new(span.clone(), Vec::new()),
        port: BTreeMap::new(),
        negotiates: Some(false),
        eol: Some(text("\n")),
        enter: None,
        echo: Some(false),
        columns: None,
        pace: None,
        line: None,
        terminal: TerminalHabits::default(),
        greeting: None,
        welcome: None,
        login: None,
        sessions: console::RawConsoleSessions::default(),
        pager: None,
        unknown: None,
        absent: absent(raw.absent.as_ref())?.or(Some(texts.empty(404)?)),
        words: raw.words.clone(),
        translates: None,
        local_words: None,
        plug: raw.plug.clone(),
        errors,
        mode: Spanned::new(span.clone(), vec![mode]),
        state: raw.state.clone(),
        rule: rules,
        dialect: console::RawConsoleDialect {
            errors: error_names(),
            names: variables::names(raw.operations),
        },
    })
}
