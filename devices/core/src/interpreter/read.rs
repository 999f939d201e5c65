//! Checks the table `[face.console]`, and builds the description of the console.

mod commands;
mod rules;

use std::collections::BTreeSet;
use std::time::Duration;

use fencelab_wire::serial::{Line as SerialLine, LineError};
use toml::Spanned;

use crate::error::{Error, suggest};
use crate::interpreter::described::{
    ConsoleAppearance, ConsoleLogin, ConsoleMode, ConsoleState, ConsoleText, EmptyLineAction, EnterKey,
    InputUnit, InterpreterSpec, PagerSpec, PlugColumn, PowerWords, SessionLimits, text,
};
use crate::interpreter::written as raw;
use crate::rule::{DocumentedState, StateMeaning};
use crate::spec::ConsoleCarrier;
use crate::spec::PlantSpec;
use crate::spec::lower::{rule, time, time_or, word};
use crate::spec::pattern::PlugPattern;
use crate::spec::place::SpecSource;
use crate::spec::raw::SpannedText;
use crate::spec::text::{OneOrMany, WordOrNumber};

/// The default texts of errors, for devices whose own texts are not known.
const ERRORS: [(&str, &str); 4] = [
    ("denied", "Permission denied\n"),
    ("busy", "Device busy, try again later\n"),
    ("syntax", "Invalid command\n"),
    ("no-such-plug", "No such outlet\n"),
];

const DEFAULT_LOGIN_TRIES: u32 = 3;
const DEFAULT_SESSION_LIMIT: usize = 64;

/// Returns the carriers over which the console is reached, each with its port.
pub(crate) fn carriers(
    raw: &raw::RawConsoleFace,
    place: &SpecSource<'_>,
) -> Result<Vec<(ConsoleCarrier, u16)>, Error> {
    let choices = ConsoleCarrier::ALL.map(|carrier| (carrier.name(), carrier));
    let mut carriers = Vec::new();
    for text in raw.over.get_ref() {
        let carrier = word(text, &choices, place)?;
        if carriers.iter().any(|(known, _)| *known == carrier) {
            return Err(place.error(text, format!("`{}` is defined twice", carrier.name()), None));
        }
        carriers.push((carrier, raw.port.get(carrier.name()).copied().unwrap_or(carrier.port())));
    }
    if carriers.is_empty() {
        let hint = "write over = [\"telnet\"], \"ssh\", \"serial\" or \"rfc2217\"".to_owned();
        return Err(place.error(&raw.over, "a console without a way to reach it", Some(hint)));
    }
    Ok(carriers)
}

/// A reader of a console's texts, which collects their templates.
struct TextReader<'a, 'p> {
    texts: text::TemplateBuilder,
    /// The names of the groups that the patterns of the commands capture, and of the protocol's own
    /// variables.
    group_names: BTreeSet<String>,
    place: &'a SpecSource<'p>,
}

impl TextReader<'_, '_> {
    fn text(&mut self, written: &SpannedText) -> Result<ConsoleText, Error> {
        let group_names = &self.group_names;
        let known = |name: &str| text::NAMES.contains(&name) || group_names.contains(name);
        let source = written.get_ref();
        self.texts.text(source, &known).map_err(|error| {
            let line = error.line.map_or_else(String::new, |line| format!(" in line {line} of the text"));
            let names: Vec<&str> = text::NAMES
                .into_iter()
                .filter(|name| *name != "loop")
                .chain(group_names.iter().map(String::as_str))
                .collect();
            let hint =
                error.what.starts_with("there is no `").then(|| format!("available: {}", names.join(", ")));
            self.place.error(written, format!("{}{line}", error.what), hint)
        })
    }

    fn optional_text(&mut self, written: Option<&SpannedText>) -> Result<Option<ConsoleText>, Error> {
        written.map(|written| self.text(written)).transpose()
    }

    fn text_or(&mut self, written: Option<&SpannedText>, otherwise: &str) -> Result<ConsoleText, Error> {
        Ok(self.optional_text(written)?.unwrap_or_else(|| ConsoleText::Plain(otherwise.to_owned())))
    }
}

/// Checks the whole table, and returns the description of the console.
pub(crate) fn face(
    raw: &raw::RawConsoleFace,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<InterpreterSpec, Error> {
    let patterns = commands::patterns(raw, place)?;
    let mut group_names = group_names(&patterns);
    group_names.extend(raw.dialect.names.iter().map(|name| (*name).to_owned()));
    let mut reader = TextReader { texts: text::TemplateBuilder::new(), group_names, place };
    let words = power_words(&raw.words, place)?;
    let states = states(raw, &words, place)?;
    let modes = commands::modes(raw, patterns, &mut reader)?;

    // An error that the description does not list gets a default text.
    let mut errors = Vec::new();
    for (name, text) in &raw.errors {
        known_error(text, name, raw.dialect, place)?;
        errors.push((name.clone(), reader.text(text)?));
    }
    for (name, default_text) in ERRORS {
        if raw.dialect.errors.contains(&name) && !raw.errors.contains_key(name) {
            let described_text = match name {
                "syntax" => raw.unknown.as_ref(),
                "no-such-plug" => raw.absent.as_ref(),
                _ => None,
            };
            errors.push((name.to_owned(), reader.text_or(described_text, default_text)?));
        }
    }

    let dialect = rules::ConsoleDialect {
        modes: &modes,
        plant,
        reader: std::cell::RefCell::new(&mut reader),
        protocol: raw.dialect,
    };
    let rules =
        raw.rule.iter().map(|raw| rule::rule(&dialect, raw, &states, place)).collect::<Result<_, _>>()?;

    Ok(InterpreterSpec {
        negotiates: raw.negotiates.unwrap_or(true),
        eol: raw.eol.as_ref().map_or_else(|| "\r\n".to_owned(), |eol| eol.get_ref().clone()),
        enter: enter(raw.enter.as_ref(), place)?,
        echo: raw.echo.unwrap_or(true),
        columns: positive(raw.columns.as_ref(), place)?,
        pace: raw.pace.as_ref().map(|pace| *pace.get_ref()).filter(|pace| *pace > 0),
        line: raw.line.as_ref().map_or(Ok(SerialLine::default()), |line| serial_line(line, place))?,
        terminal: raw.terminal.clone(),
        deaf: raw.terminal.deaf_time(place)?,
        greeting: reader.optional_text(raw.greeting.as_ref())?,
        welcome: reader.optional_text(raw.welcome.as_ref())?,
        login: raw.login.as_ref().map(|login| self::login(login, &mut reader)).transpose()?,
        sessions: sessions(&raw.sessions, &mut reader)?,
        words,
        translates: raw.translates.is_some(),
        local_words: raw.local_words.as_ref().map(|words| power_words(words, place)).transpose()?,
        namesakes: plant.namesakes,
        columns_of: columns(raw, plant, place)?,
        given_names: std::collections::BTreeMap::new(),
        errors,
        modes,
        states,
        rules,
        texts: reader.texts.build(),
    })
}

/// Returns the names of the groups that any pattern captures.
fn group_names(patterns: &commands::CommandPatterns) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for mode_patterns in patterns {
        // A command that is given by a key has no pattern, and a group need not have a name.
        for pattern in mode_patterns.iter().flatten() {
            names.extend(pattern.capture_names().flatten().map(str::to_owned));
        }
    }
    names
}

/// Checks that the name is one of the errors that the protocol knows.
fn known_error(
    at: &SpannedText,
    name: &str,
    protocol: raw::RawConsoleDialect,
    place: &SpecSource<'_>,
) -> Result<(), Error> {
    if protocol.errors.contains(&name) {
        return Ok(());
    }
    let hint = suggest(name, protocol.errors.iter().copied());
    Err(place.error(at, format!("there is no error `{name}`"), hint))
}

fn positive(number: Option<&Spanned<u16>>, place: &SpecSource<'_>) -> Result<Option<u16>, Error> {
    match number {
        Some(number) if *number.get_ref() == 0 => {
            Err(place.error(number, "the number must be at least 1", None))
        }
        number => Ok(number.map(|number| *number.get_ref())),
    }
}

fn serial_line(text: &SpannedText, place: &SpecSource<'_>) -> Result<SerialLine, Error> {
    text.get_ref().parse().map_err(|error: LineError| place.error(text, error.to_string(), None))
}

fn enter(text: Option<&SpannedText>, place: &SpecSource<'_>) -> Result<EnterKey, Error> {
    let choices =
        [("any", EnterKey::Any), ("cr", EnterKey::Cr), ("lf", EnterKey::Lf), ("each", EnterKey::Each)];
    text.map_or(Ok(EnterKey::Any), |text| word(text, &choices, place))
}

/// Checks the key `words`, which says how the console shows the power of a plug.
fn power_words(raw: &raw::RawConsoleWords, place: &SpecSource<'_>) -> Result<PowerWords, Error> {
    let on = raw.on.get_ref().clone();
    let off = raw.off.get_ref().clone();
    if on == off {
        return Err(place.error(&raw.off, "on and off look alike", None));
    }
    let word = |text: &Option<SpannedText>| text.as_ref().map(|text| text.get_ref().clone());
    Ok(PowerWords { on, off, turning_on: word(&raw.turning_on), turning_off: word(&raw.turning_off) })
}

fn login(raw: &raw::RawConsoleLogin, reader: &mut TextReader<'_, '_>) -> Result<ConsoleLogin, Error> {
    let place = reader.place;
    Ok(ConsoleLogin {
        user: reader.optional_text(raw.user.as_ref())?,
        password: reader.optional_text(raw.password.as_ref())?,
        refused: reader.text_or(raw.refused.as_ref(), "\nLogin incorrect\n")?,
        locked: reader.text_or(raw.locked.as_ref(), "")?,
        tries: raw.tries.as_ref().map_or(DEFAULT_LOGIN_TRIES, |tries| *tries.get_ref()).max(1),
        lockout: time_or(raw.lockout.as_ref(), Duration::ZERO, place)?,
        mask: raw.mask.as_ref().map_or_else(String::new, |mask| mask.get_ref().clone()),
        delay: time_or(raw.delay.as_ref(), Duration::ZERO, place)?,
        asks_over_ssh: raw.asks_over_ssh.unwrap_or(false),
        takes_empty_user: raw.takes_empty_user.unwrap_or(false),
        waits_for_enter: raw.waits_for_enter.unwrap_or(false),
        users: raw.users.clone().unwrap_or_else(|| vec!["lab".to_owned()]),
    })
}

fn sessions(raw: &raw::RawConsoleSessions, reader: &mut TextReader<'_, '_>) -> Result<SessionLimits, Error> {
    Ok(SessionLimits {
        limit: positive(raw.limit.as_ref(), reader.place)?.map_or(DEFAULT_SESSION_LIMIT, usize::from),
        counts_half_open: raw.half_open.unwrap_or(false),
        busy: reader.optional_text(raw.busy.as_ref())?,
        idle: raw.idle.as_ref().map(|text| time(text, reader.place)).transpose()?,
        idle_text: reader.optional_text(raw.idle_text.as_ref())?,
    })
}

fn pager(raw: &raw::RawConsolePager, place: &SpecSource<'_>) -> Result<PagerSpec, Error> {
    Ok(PagerSpec {
        lines: positive(Some(&raw.lines), place)?.map_or(1, usize::from),
        prompt: raw.prompt.get_ref().clone(),
        quit: raw.quit.as_ref().map(|text| key(text, place)).transpose()?,
        erase: raw.erase.as_ref().map_or_else(|| "\n".to_owned(), |text| text.get_ref().clone()),
    })
}

/// Parses a key: a character, or a control character such as `^C`.
fn key(text: &SpannedText, place: &SpecSource<'_>) -> Result<u8, Error> {
    match text.get_ref().as_bytes() {
        [byte] => Ok(*byte),
        // In caret notation, a control character is written as the character whose code differs in bit 6.
        [b'^', byte @ b'?'..=b'_'] => Ok(byte ^ 0x40),
        _ => {
            let hint = "write one character, or for example ^C, ^[ (escape), ^M (enter)".to_owned();
            Err(place.error(text, format!("`{}` is no key", text.get_ref()), Some(hint)))
        }
    }
}

fn columns(
    raw: &raw::RawConsoleFace,
    plant: &PlantSpec,
    place: &SpecSource<'_>,
) -> Result<Vec<(String, PlugColumn)>, Error> {
    let mut columns = Vec::new();
    for (name, value) in &raw.plug {
        if ["id", "place", "shows", "power"].contains(&name.as_str()) {
            return Err(place.error(value, format!("`{name}` is built in and cannot be set"), None));
        }
        let OneOrMany(written) = value.get_ref();
        let text = |word: &WordOrNumber| match word {
            WordOrNumber::Word(word) => word.clone(),
            WordOrNumber::Number(number) => number.to_string(),
        };
        let column = match written.as_slice() {
            [pattern] => PlugColumn::Pattern(
                PlugPattern::parse(&text(pattern)).map_err(|what| place.error(value, what, None))?,
            ),
            list if list.len() == plant.plugs.len() => PlugColumn::List(list.iter().map(text).collect()),
            list => {
                let what = format!("{} texts for {} plugs", list.len(), plant.plugs.len());
                return Err(place.error(value, what, Some("give one for each, or a pattern".to_owned())));
            }
        };
        columns.push((name.clone(), column));
    }
    Ok(columns)
}

/// Returns the documented states. A description without any gets one for each of its words for on and off.
fn states(
    raw: &raw::RawConsoleFace,
    words: &PowerWords,
    place: &SpecSource<'_>,
) -> Result<Vec<ConsoleState>, Error> {
    let seen =
        |seen: &raw::RawConsoleAppearance| Ok(ConsoleAppearance { shows: seen.shows.get_ref().clone() });
    let states = rule::states(&raw.state, seen, place)?;
    if !states.is_empty() {
        return Ok(states);
    }
    let state = |name: &str, means, word: &str| ConsoleState {
        state: DocumentedState::new(name, means, "the words of the console"),
        seen: vec![ConsoleAppearance { shows: word.to_owned() }],
    };
    Ok(vec![
        state("power-on", StateMeaning::On, &words.on),
        state("power-off", StateMeaning::Off, &words.off),
    ])
}

/// Checks a mode, except for its commands.
fn mode(
    raw: &raw::RawConsoleMode,
    console: &raw::RawConsoleFace,
    commands: Vec<crate::interpreter::described::ConsoleCommand>,
    reader: &mut TextReader<'_, '_>,
) -> Result<ConsoleMode, Error> {
    let place = reader.place;
    let inputs = [("line", InputUnit::Line), ("key", InputUnit::Key)];
    let empty_line_actions = [
        ("prompt", EmptyLineAction::Prompt),
        ("text", EmptyLineAction::Text),
        ("command", EmptyLineAction::Command),
    ];
    let unknown = raw.unknown.as_ref().or(console.unknown.as_ref());
    let raw_pager = raw.pager.as_ref().or(console.pager.as_ref());
    Ok(ConsoleMode {
        name: raw.name.get_ref().clone(),
        prompt: reader.text_or(raw.prompt.as_ref(), "")?,
        text: reader.optional_text(raw.text.as_ref())?,
        input: raw.input.as_ref().map_or(Ok(InputUnit::Line), |text| word(text, &inputs, place))?,
        empty: raw
            .empty
            .as_ref()
            .map_or(Ok(EmptyLineAction::Prompt), |text| word(text, &empty_line_actions, place))?,
        unknown: reader.text_or(unknown, "Invalid command\n")?,
        pager: raw_pager.map(|raw| pager(raw, place)).transpose()?,
        commands,
    })
}
