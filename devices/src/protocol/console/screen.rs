//! What lines and keys would do at a real console.
//!
//! Descriptions have patterns such as `power .*` that stand for an error message. A real device may well understand such a line, so a
//! pattern that takes any word explains nothing.

use std::sync::Arc;

use regex::Regex;

use super::ConsoleFace;
use super::described::{Command, Console, Enter, Input, Mode, Text, Trigger};
use crate::credentials::Credentials;
use crate::face::Listener;
use crate::fault::Op;
use crate::screen::{Intent, Screen, Screened};
use crate::spec::{Carrier, PlantSpec};

/// A word that no device has a command for.
const NONSENSE: &str = "nonsenseword";
/// Agents say these whether or not a device knows them. The first ends a session, and the second starts the shell of an iLO.
const HABITS: [&str; 2] = ["quit", "SMCLP"];
/// The size of the longest line, and of the end of the device's output that is kept.
const LINE_MAX: usize = 1024;

#[derive(Clone)]
pub(super) struct Lines {
    face: Arc<ConsoleFace>,
    plant: PlantSpec,
    credentials: Credentials,
    line: Vec<u8>,
    is_after_cr: bool,
    is_logged_in: bool,
    /// The end of what the device has sent since the last request.
    shown: Vec<u8>,
    mode: usize,
    /// Every plug whose menu was entered. The device may have refused a choice, so an order may reach any of them.
    chosen: Vec<Option<usize>>,
}

impl Lines {
    pub(super) fn new(face: Arc<ConsoleFace>, plant: &PlantSpec, credentials: Credentials) -> Self {
        let is_logged_in = face.console.login.is_none() || !face.asks_itself();
        let (line, shown, chosen) = (Vec::new(), Vec::new(), Vec::new());
        Self {
            face,
            plant: plant.clone(),
            credentials,
            line,
            is_after_cr: false,
            is_logged_in,
            shown,
            mode: 0,
            chosen,
        }
    }

    fn shows(&self, prompt: &str) -> bool {
        !prompt.trim().is_empty() && self.shown.trim_ascii_end().ends_with(prompt.trim().as_bytes())
    }

    /// Takes one byte. Returns the name and the intent of what has been typed, if that is complete.
    fn typed(&mut self, byte: u8, console: &Console) -> Option<(String, Intent)> {
        let mode = console.mode(self.mode)?;
        let is_after_cr = std::mem::replace(&mut self.is_after_cr, byte == b'\r');
        let is_first = self.line.is_empty();
        self.line.push(byte);
        // A telnet client offers its options even to a device that does not negotiate.
        match self.line[..] {
            _ if console.negotiates => {}
            [255] | [255, 251..=254] => return None,
            [255, 251..=254, _] => return Some((String::new(), Intent::Harmless(Op::Other))),
            _ => {}
        }
        let is_ignored = match console.enter {
            Enter::Any => is_after_cr && matches!(byte, b'\n' | 0),
            Enter::Cr => matches!(byte, b'\n' | 0),
            Enter::Each | Enter::Lf => is_after_cr && byte == 0,
        };
        if is_first && is_ignored {
            return Some((String::new(), Intent::Harmless(Op::Other)));
        }
        let key = mode.commands.iter().find(|command| matches!(command.on, Trigger::Key(key) if key == byte));
        if let Some(command) = key.filter(|_| is_first) {
            return Some((command.name.clone(), self.command(command, None)));
        }
        if is_first
            && mode.pager.as_ref().is_some_and(|pager| {
                self.shows(&pager.prompt) && (pager.quit == Some(byte) || b" \r\n\x1b".contains(&byte))
            })
        {
            return Some(("next page".to_owned(), Intent::Harmless(Op::Other)));
        }
        // Ctrl-C and Ctrl-U discard a line, and there is none yet.
        if is_first && matches!(byte, 3 | 21) {
            return Some((String::new(), Intent::Harmless(Op::Other)));
        }
        if self.line.len() > LINE_MAX {
            return Some(("a line that is too long".to_owned(), Intent::Unknown));
        }
        let is_end = matches!(
            (byte, console.enter),
            (b'\r', Enter::Any | Enter::Cr | Enter::Each) | (b'\n', Enter::Any | Enter::Lf | Enter::Each)
        );
        if !(is_end || self.is_logged_in && mode.input == Input::Key) {
            return None;
        }
        let line = String::from_utf8_lossy(&self.line).into_owned();
        let line = line.trim_end_matches(['\r', '\n']);
        if let Some(login) = self.login(line, console) {
            return Some(login);
        }
        let intent = match self.whole_line(line, mode) {
            // In the menu of a plug, they could lead to another menu.
            Intent::Unknown if HABITS.contains(&line) && self.chosen.is_empty() => {
                Intent::Harmless(Op::Session)
            }
            intent => intent,
        };
        Some((format!("`{line}`"), intent))
    }

    /// Recognises the user and the password by their values. Anything else could be a command to a device that has not asked.
    fn login(&mut self, line: &str, console: &Console) -> Option<(String, Intent)> {
        let login = console.login.as_ref()?;
        let is_asked = [&login.user, &login.password]
            .into_iter()
            .any(|prompt| matches!(prompt, Some(Text::Plain(prompt)) if self.shows(prompt)));
        let Credentials { user, password, .. } = &self.credentials;
        if (self.is_logged_in && !is_asked) || !["", user, password].contains(&line) {
            return None;
        }
        (self.is_logged_in, self.mode) = (line == password && !line.is_empty(), 0);
        Some(("login".to_owned(), Intent::Harmless(Op::Session)))
    }

    fn whole_line(&mut self, line: &str, mode: &Mode) -> Intent {
        let found = mode.commands.iter().find_map(|command| match &command.on {
            Trigger::Line(pattern) => Some((command, pattern, pattern.captures(line)?)),
            Trigger::Key(_) => None,
        });
        let Some((command, pattern, caught)) = found else {
            return if line.trim().is_empty() { Intent::Harmless(Op::Other) } else { Intent::Unknown };
        };
        let plug = caught.name("plug").map(|plug| plug.as_str());
        let op = self.face.console.op_of(command);
        // A line editor or a shell would make something else of these.
        let text = if command.login { line.replace(&self.credentials.password, "") } else { line.to_owned() };
        let is_more = text.contains(|c: char| c.is_control() || ";|&".contains(c)) || text.contains("$(");
        let is_inner_harmless = |inner| matches!(self.clone().whole_line(inner, mode), Intent::Harmless(_));
        if is_more
            || !text.split('`').skip(1).step_by(2).all(is_inner_harmless)
            || (op == Op::Other && takes_any_word(pattern, line, plug))
        {
            return Intent::Unknown;
        }
        self.command(command, plug)
    }

    fn command(&mut self, command: &Command, plug: Option<&str>) -> Intent {
        let console = &self.face.console;
        let named =
            plug.map(|name| console.index_of(name, self.plant.plugs.iter().map(|(name, _)| name.as_str())));
        self.is_logged_in = true;
        self.mode = command.go.unwrap_or(self.mode);
        let selects = command.go.is_some() || console.op_of(command) == Op::Other;
        self.chosen.extend(named.filter(|plug| selects && !self.chosen.contains(plug)));
        intent(console, &self.plant, command, if named.is_some() { named.as_slice() } else { &self.chosen })
    }
}

/// Returns what a command does to the plugs that it may be about.
pub(crate) fn intent(
    console: &Console,
    plant: &PlantSpec,
    command: &Command,
    plugs: &[Option<usize>],
) -> Intent {
    let rules = || console.rules.iter().filter(|rule| rule.on.what.command.as_ref() == Some(&command.name));
    if command.orders.is_none() && rules().any(|rule| rule.resets.is_some() || rule.moves.is_some()) {
        return Intent::Unknown;
    }
    let all: Vec<_> = (0..plant.plugs.len()).map(Some).collect();
    let plugs = if command.all || plugs.is_empty() { &all } else { plugs };
    plugs
        .iter()
        .map(|plug| Intent::of(console.op_of(command), *plug))
        .reduce(Intent::and)
        .unwrap_or(Intent::Unknown)
}

/// Returns whether the pattern would also match with nonsense in the place of a word other than the plug.
fn takes_any_word(pattern: &Regex, line: &str, plug: Option<&str>) -> bool {
    let words: Vec<&str> = line.split_whitespace().collect();
    (0..words.len())
        .filter(|at| plug.is_none_or(|plug| !words[*at].contains(plug)))
        .any(|at| pattern.is_match(&[&words[..at], &[NONSENSE], &words[at + 1..]].concat().join(" ")))
}

impl Screen for Lines {
    fn requests(&mut self, bytes: &[u8]) -> Vec<Screened> {
        let console = Arc::clone(&self.face.console);
        let complete = |byte: &u8| {
            let (name, intent) = self.typed(*byte, &console)?;
            if !name.is_empty() {
                self.shown.clear();
            }
            Some(Screened { bytes: std::mem::take(&mut self.line), name, intent })
        };
        bytes.iter().filter_map(complete).collect()
    }

    fn answer(&mut self, bytes: &[u8]) {
        self.shown.extend(bytes);
        self.shown.drain(..self.shown.len().saturating_sub(LINE_MAX));
    }

    fn copy(&self) -> Box<dyn Screen> {
        Box::new(self.clone())
    }

    fn listener(&self, credentials: &Credentials) -> Listener {
        Listener::of_streams(
            self.face.carrier == Carrier::Telnet && self.face.console.negotiates,
            credentials,
        )
    }
}
