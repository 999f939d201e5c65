//! The one list of English words by which requests and answers are read.
//!
//! It is the fallback for what shows no effect: a single transcript, an import, an agent without `status`, and a
//! request that was never recorded. Where an `off` and an `on` can be [compared](crate::replay::effects), no word
//! decides.

use crate::plant::Power;

/// Stands in a recorded request for a value that a client may change, such as the address of the device.
pub(crate) const ANY_VALUE: &str = "_";

/// What a word usually means.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WordKind {
    /// A command that switches off.
    Off,
    /// A command that switches on.
    On,
    /// A command that switches off and on again.
    Cycle,
    /// A command that switches to the other state.
    Toggle,
    /// A command that changes anything.
    Write,
    /// A command that changes nothing.
    Read,
    /// What a power command acts on.
    Target,
    /// A part of a word that a request about power may have.
    Topic,
    /// A login, or what it yields.
    Session,
    /// A command that ends a session.
    Logout,
    /// A word that ends a session only if it stands alone. Beside a number, it may switch a relay.
    BareLogout,
    /// The answer to a question about a command.
    Consent,
    /// The label of what people call a plug.
    Name,
    /// A state of power that lasts.
    SteadyState,
    /// A state on the way to another.
    PassingState,
    /// The beginning of a state in which a machine does not run, beside those of [`STATE_PAIRS`].
    Absence,
}

use WordKind::{
    Absence, BareLogout, Consent, Cycle, Logout, Name, Off, On, PassingState, Read, Session, SteadyState,
    Target, Toggle, Topic, Write,
};

/// The kinds of power commands.
pub const COMMANDS: [WordKind; 4] = [Off, On, Cycle, Toggle];

impl WordKind {
    fn words(self) -> &'static [&'static str] {
        match self {
            Off => &["off", "poweroff", "powerdown", "stop", "shut", "shutdown", "halt", "destroy", "kill"],
            On => &["on", "poweron", "powerup", "start", "boot"],
            Cycle => &["boot", "reboot", "restart", "reset", "hardreset", "cycle", "powercycle", "ccl"],
            Toggle => &["toggle"],
            Write => &["set"],
            Read => &["status", "show", "list", "get", "query", "info", "describe"],
            Target => &["power", "outlet"],
            Topic => &["stat", "plug", "chassis", "pwr"],
            Session => &["login", "logon", "session", "sessions", "token", "tokens", "ticket"],
            Logout => &["exit", "quit", "bye", "logout", "logoff", "signout", "closesession", "endsession"],
            BareLogout => &["close", "disconnect"],
            Consent => &["y", "yes"],
            Name => &["name", "label", "alias", "title", "description"],
            SteadyState => &["on", "off", "running", "stopped", "halted", "shutoff"],
            PassingState => &["powering", "pending", "starting", "stopping"],
            Absence => &["dead", "exit", "disab", "terminat", "dealloc", "delet", "remov", "false", "not"],
        }
    }
}

/// The states for on and off that many devices use together, in small letters.
pub const STATE_PAIRS: [(&str, &str); 11] = [
    ("on", "off"),
    ("poweredon", "poweredoff"),
    ("up", "down"),
    ("running", "stopped"),
    ("started", "halted"),
    ("enabled", "disabled"),
    ("online", "offline"),
    ("active", "inactive"),
    ("poweron", "poweroff"),
    ("running", "shut"),
    ("running", "exited"),
];

/// A shorter word is a part of too many others, as `on` is of `config`.
const SHORTEST_PART: usize = 4;

fn all_words(kinds: &[WordKind]) -> impl Iterator<Item = &'static str> {
    kinds.iter().flat_map(|kind| kind.words()).copied()
}

/// Returns whether a text is a single word of one of these kinds.
#[must_use]
pub fn is_word(text: &str, kinds: &[WordKind]) -> bool {
    all_words(kinds).any(|word| text.trim().eq_ignore_ascii_case(word))
}

/// Returns whether a text has a word of one of these kinds.
#[must_use]
pub fn has_word(text: &str, kinds: &[WordKind]) -> bool {
    !words_among(text, kinds).is_empty()
}

/// Returns whether a text has such a word, or a long one as a part of another word.
#[must_use]
pub fn has_part(text: &str, kinds: &[WordKind]) -> bool {
    let lower = text.to_lowercase();
    has_word(text, kinds) || all_words(kinds).any(|word| word.len() >= SHORTEST_PART && lower.contains(word))
}

/// Returns whether a word begins with a long one of these kinds.
#[must_use]
pub fn begins_with(word: &str, kinds: &[WordKind]) -> bool {
    all_words(kinds).any(|known| known.len() >= SHORTEST_PART && word.starts_with(known))
}

/// Returns whether the letters of any command stand in a text. The guard of real hardware must rather refuse too much.
pub(crate) fn may_change_anything(text: &str) -> bool {
    let lower = text.to_lowercase();
    all_words(&[Off, On, Cycle, Toggle, Write]).any(|word| lower.contains(word))
}

/// Returns whether a request seems to ask for a state or to change one.
#[must_use]
pub fn is_about_power(request: &str) -> bool {
    has_part(request, &[Off, On, Cycle, Toggle, Target, Topic])
}

/// Returns the power that a state usually means. Of `POWERED_OFF` and `admin-down`, the last part counts.
#[must_use]
pub fn usual_meaning(state: &str) -> Option<Power> {
    let last = state.trim_end_matches(['-', '_']).rsplit(['-', '_']).next()?;
    STATE_PAIRS.iter().find_map(|(on, off)| {
        if last.eq_ignore_ascii_case(on) {
            Some(Power::On)
        } else {
            last.eq_ignore_ascii_case(off).then_some(Power::Off)
        }
    })
}

/// Returns whether an agent is right to take a state for off. One such as "stopping" names a process, and is not.
#[must_use]
pub fn plainly_means_off(state: &str) -> bool {
    let state = state.to_lowercase();
    let mut parts = all_words(&[Off, Absence]).chain(STATE_PAIRS.iter().map(|(_, off)| *off));
    !state.contains("ing") && parts.any(|part| state.contains(part))
}

/// Splits a text into its words in lower case, so that `olOff 3` gives `ol` and `off`.
fn words(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();
    let mut previous = ' ';
    for letter in text.chars() {
        let continues = previous.is_alphabetic() && !(previous.is_lowercase() && letter.is_uppercase());
        previous = letter;
        match words.last_mut() {
            _ if !letter.is_alphabetic() => {}
            Some(word) if continues => word.push(letter.to_ascii_lowercase()),
            _ => words.push(letter.to_ascii_lowercase().to_string()),
        }
    }
    words
}

fn words_among(text: &str, kinds: &[WordKind]) -> Vec<String> {
    words(text).into_iter().filter(|word| is_word(word, kinds)).collect()
}

pub(crate) fn switches(request: &str) -> bool {
    has_word(request, &COMMANDS)
}

pub(crate) fn reads(request: &str) -> bool {
    has_word(request, &[Read]) && !has_word(request, &[Write])
}

pub(crate) fn logs_out(request: &str) -> bool {
    has_word(request, &[Logout]) && !switches(request)
}

pub(crate) fn names_session(request: &str) -> bool {
    has_word(request, &[Session]) && !switches(request) && !reads(request)
}

/// Returns whether a line answers a question with yes.
#[must_use]
pub fn confirms(request: &str) -> bool {
    is_word(request, &[Consent])
}

/// Returns the words of an answer that name a state of power.
pub(crate) fn states(answer: &str) -> String {
    words_among(answer, &[SteadyState, PassingState]).join(" ")
}

/// Returns whether the result of [`states`] names a power, and no change that is under way.
pub(crate) fn is_at_rest(states: &str) -> bool {
    !states.is_empty() && !has_word(states, &[PassingState])
}

/// Returns what stays of a screen when its numbers and states change.
pub(crate) fn without_values(screen: &str) -> String {
    words(screen).into_iter().filter(|word| !is_word(word, &[SteadyState, PassingState])).collect()
}

/// Returns whether a request is a recorded command with another verb, or for another plug.
pub(crate) fn is_other_command(request: &str, command: &str, plug: Option<&str>) -> bool {
    if !switches(request) || !switches(command) || reads(request) && !reads(command) {
        return false;
    }

    let has_other_verb = words_among(request, &COMMANDS) != words_among(command, &COMMANDS);
    let [request, command] = [request, command].map(arguments);
    let Some(plug) = plug.filter(|plug| command.contains(plug)) else {
        // Without a plug, only the rest of the line tells `power on` from `echo on`.
        return has_other_verb && differs_only_in(&request, &command, switches);
    };
    if request.contains(&plug) {
        return has_other_verb;
    }
    differs_only_in(&request, &command, |recorded| recorded == plug)
}

pub(crate) fn differs_only_in(request: &[&str], command: &[&str], may_differ: impl Fn(&str) -> bool) -> bool {
    request.len() == command.len()
        && request.iter().zip(command).all(|(came, it)| came == it || *it == ANY_VALUE || may_differ(it))
}

pub(crate) fn arguments(text: &str) -> Vec<&str> {
    let parts = text.split(|letter: char| !letter.is_alphanumeric() && !"._-".contains(letter));
    parts.filter(|part| !part.is_empty()).collect()
}
