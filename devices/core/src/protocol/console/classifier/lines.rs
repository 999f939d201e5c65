//! Cuts what a client types into lines and keys, and follows the login, the pager and the refusals of the device.
//!
//! The guard cannot see in which menu a real device is. It keeps all `positions` that are possible, and moves
//! them with each line as if the device accepted it. When the next line begins, the answer in between decides
//! whether the old positions (`if_refused`) are possible too.

use std::collections::BTreeSet;
use std::sync::Arc;

use regex::Captures;

use super::position::{ClientText, MenuModel, MenuPositions};
use super::words;
use crate::classifier::{ClassifiedRequest, RequestClassifier, RequestIntent};
use crate::credentials::Credentials;
use crate::face::TrafficListener;
use crate::fault::RequestKind;
use crate::interpreter::described::{
    CommandTrigger, ConsoleMode, ConsoleText, EnterKey, InputUnit, InterpreterSpec, PagerSpec,
};
use crate::protocol::console::ConsoleFace;
use crate::spec::{ConsoleCarrier, PlantSpec};

/// Agents send these whether or not a device knows them. The first ends a session, and the second starts the shell of an iLO.
const HABITUAL_COMMANDS: [&str; 2] = ["quit", "SMCLP"];
/// The size of the longest line.
const LINE_MAX: usize = 1024;
/// The size of the end of the device's answer that is kept.
const ANSWER_MAX: usize = 1 << 18;

const CTRL_C: u8 = 3;
const CTRL_U: u8 = 21;
/// Telnet negotiates an option with IAC, then one of WILL, WONT, DO and DONT, and then the number of the option (RFC 854).
const IAC: u8 = 255;
const WILL: u8 = 251;
const DONT: u8 = 254;

/// The classifier of one connection to a console.
#[derive(Clone)]
pub(in crate::protocol::console) struct ConsoleClassifier {
    face: Arc<ConsoleFace>,
    plant: Arc<PlantSpec>,
    credentials: Credentials,
    line: Vec<u8>,
    is_after_cr: bool,
    session: LoginProgress,
    /// What the device has sent since the last request.
    answer: Vec<u8>,
    /// The echo with which the answer to the last request begins. Anything before it answers earlier requests.
    echo: Option<Vec<u8>>,
    positions: MenuPositions,
    /// Where the device is if it has refused a request whose answer has not been seen yet.
    if_refused: MenuPositions,
    last_choice: LastChoice,
}

/// The progress of the login on a guarded connection.
#[derive(Clone, Copy, Eq, PartialEq)]
enum LoginProgress {
    /// The user and the password may be sent.
    Login,
    /// Commands have been sent without a password, as at a serial line where somebody is still logged in.
    Resumed,
    /// The password has been sent, or SSH has asked for it.
    Open,
}

/// The time at which a plug was last chosen for the lines that follow.
#[derive(Clone, Copy, Eq, PartialEq)]
enum LastChoice {
    Never,
    LastRequest,
    Earlier,
}

/// The name and the intent of a complete request.
type NamedIntent = (String, RequestIntent);

/// Returns the request for bytes between lines, which have no name.
fn filler() -> NamedIntent {
    (String::new(), RequestIntent::Harmless(RequestKind::Other))
}

fn contains(text: &[u8], part: &[u8]) -> bool {
    !part.is_empty() && memchr::memmem::find(text, part).is_some()
}

impl ConsoleClassifier {
    pub(in crate::protocol::console) fn new(
        face: Arc<ConsoleFace>,
        plant: &PlantSpec,
        credentials: Credentials,
    ) -> Self {
        let has_login = face.console.login.is_some() && face.prompts_for_login();
        // A serial console stays in the menu in which its last user has left it.
        let modes = if has_login && face.carrier.is_line() { face.console.modes.len() } else { 1 };
        Self {
            face,
            plant: Arc::new(plant.clone()),
            credentials,
            line: Vec::new(),
            is_after_cr: false,
            session: if has_login { LoginProgress::Login } else { LoginProgress::Open },
            answer: Vec::new(),
            echo: None,
            positions: MenuPositions::at(0..modes),
            if_refused: MenuPositions::default(),
            last_choice: LastChoice::Never,
        }
    }

    /// Returns whether the device's answer ends with this prompt.
    fn shows(&self, prompt: &str) -> bool {
        !prompt.trim().is_empty() && self.answer.trim_ascii_end().ends_with(prompt.trim().as_bytes())
    }

    /// Returns the answer to the last request, without its echo and the blanks around it.
    fn last_answer(&self) -> &[u8] {
        let Some(echo) = &self.echo else { return self.answer.trim_ascii() };
        let is_echo = |part: &[u8]| part.starts_with(echo) && matches!(part.last(), Some(b'\r' | b'\n'));
        let start = self.answer.windows(echo.len() + 1).position(is_echo);
        start.map_or(&[], |at| self.answer[at + echo.len()..].trim_ascii())
    }

    /// Returns whether the answer holds one of the error messages of the description.
    fn has_refused(&self, console: &InterpreterSpec) -> bool {
        let commands = self.if_refused.modes(console).flat_map(|mode| &mode.commands);
        let mode_changes = commands.filter(|command| command.go.is_some());
        let refusals = mode_changes.flat_map(|command| [Some(&command.absent), command.refused.as_ref()]);
        let messages = refusals.flatten().chain(console.errors.iter().map(|(_, text)| text));
        let messages: BTreeSet<String> = messages.map(|text| console.texts.beginning(text)).collect();
        messages.iter().any(|message| contains(&self.answer, message.as_bytes()))
    }

    /// Returns whether the answer may be the one to an accepted choice. Some devices refuse by repeating
    /// their prompt, so an answer must have several lines if the new mode shows a menu.
    fn has_accepted(&self, console: &InterpreterSpec) -> bool {
        let answer = self.last_answer();
        let is_menu_due = self.positions.modes(console).any(|mode| mode.text.is_some());
        if is_menu_due { answer.contains(&b'\n') || answer.contains(&b'\r') } else { !answer.is_empty() }
    }

    /// Adds the positions that the answer to the last request leaves possible.
    fn read_answer(&mut self, console: &InterpreterSpec) {
        let is_choice_in_doubt = self.last_choice == LastChoice::LastRequest && !self.has_accepted(console);
        if is_choice_in_doubt || self.has_refused(console) {
            self.positions.add(&self.if_refused);
        }
        if !self.last_answer().is_empty() {
            self.if_refused = MenuPositions::default();
        }
    }

    /// Takes one byte. Returns the name and the intent of what has been typed, if that is complete.
    fn handle_byte(&mut self, byte: u8, console: &InterpreterSpec) -> Option<NamedIntent> {
        let is_after_cr = std::mem::replace(&mut self.is_after_cr, byte == b'\r');
        self.line.push(byte);
        // A telnet client offers its options even to a device that does not negotiate.
        match self.line[..] {
            _ if console.negotiates => {}
            [IAC] | [IAC, WILL..=DONT] => return None,
            // The third byte is the number of an option. 10 and 13 are left out, because they are also LF and CR.
            [IAC, WILL..=DONT, 0..=9 | 11 | 12 | 14..=39] => return Some(filler()),
            _ => {}
        }
        let is_end = matches!(
            (byte, console.enter),
            (b'\r', EnterKey::Any | EnterKey::Cr | EnterKey::Each)
                | (b'\n', EnterKey::Any | EnterKey::Lf | EnterKey::Each)
        );
        // The first byte may be the rest of the previous line end, or a whole request by itself.
        if self.line.len() == 1 {
            let is_ignored = match console.enter {
                EnterKey::Any => is_after_cr && matches!(byte, b'\n' | 0),
                EnterKey::Cr => matches!(byte, b'\n' | 0),
                EnterKey::Each | EnterKey::Lf => is_after_cr && byte == 0,
            };
            if is_ignored {
                return Some(filler());
            }
            self.read_answer(console);
            if let Some(request) = self.first_key(byte, is_end, console) {
                return Some(request);
            }
        }
        if self.line.len() > LINE_MAX {
            return Some(("a line that is too long".to_owned(), RequestIntent::Unknown));
        }
        let takes_keys = self.session != LoginProgress::Login
            && self.positions.modes(console).all(|mode| mode.input == InputUnit::Key);
        (is_end || takes_keys).then(|| self.whole_line(is_end, console))
    }

    /// Returns the request that a key is by itself at the beginning of a line.
    ///
    /// It can be a key that a mode has as a command, a key for the pager, or a key that discards the line.
    fn first_key(&mut self, byte: u8, is_end: bool, console: &InterpreterSpec) -> Option<NamedIntent> {
        let key = self.positions.modes(console).find_map(|mode| key_name(mode, byte));
        if !is_end && let Some(name) = key {
            return Some((name.to_owned(), self.advance(ClientText::Key(byte), console)));
        }
        let turns_page = |pager: &PagerSpec| {
            self.shows(&pager.prompt) && (pager.quit == Some(byte) || b" \r\n\x1b".contains(&byte))
        };
        if self.positions.modes(console).all(|mode| mode.pager.as_ref().is_some_and(turns_page)) {
            return Some(("next page".to_owned(), RequestIntent::Harmless(RequestKind::Other)));
        }
        // Ctrl-C and Ctrl-U discard a line, and there is none yet.
        let takes_lines = self.positions.modes(console).all(|mode| mode.input == InputUnit::Line);
        (matches!(byte, CTRL_C | CTRL_U) && takes_lines).then(filler)
    }

    /// Classifies the line that the client has completed, and moves to the positions that it may lead to.
    fn whole_line(&mut self, is_end: bool, console: &InterpreterSpec) -> NamedIntent {
        let Ok(line) = String::from_utf8(self.line.clone()) else {
            return ("a line that is not UTF-8".to_owned(), RequestIntent::Unknown);
        };
        let line = line.trim_end_matches(['\r', '\n']);
        let is_login = self.follow_login(line, console);
        if is_login {
            return ("login".to_owned(), RequestIntent::Harmless(RequestKind::Session));
        }

        let name = format!("`{line}`");
        let plant = Arc::clone(&self.plant);
        let menus = MenuModel { console, plant: &plant };
        let is_paged = self.may_be_paged(console);
        if self.has_special_input(line, console) || (is_paged && self.has_risky_suffix(line, &menus)) {
            return (name, RequestIntent::Unknown);
        }
        let is_other_login = self.is_other_login(line, console);
        let old_positions = self.positions.clone();

        // A habitual command passes even if the description lacks it, as long as no plug has been chosen.
        let is_habitual = HABITUAL_COMMANDS.contains(&line)
            && self.last_choice == LastChoice::Never
            && !menus.has_consequences(&old_positions, line);
        let intent = match self.advance(ClientText::Text(line), console) {
            RequestIntent::Unknown if is_habitual => {
                self.positions = old_positions.clone();
                RequestIntent::Harmless(RequestKind::Session)
            }
            intent => intent,
        };
        // The device probably refuses this login, and the client need not wait for that answer.
        if is_other_login {
            self.positions.add(&old_positions);
        }
        // The pager may have taken the whole line, or all of it but the Enter.
        if is_paged {
            self.positions.add(&old_positions);
            if !line.is_empty() {
                self.positions.add(&menus.step(&old_positions, ClientText::Text("")).next);
            }
        }
        self.echo = (console.echo && is_end && !line.is_empty()).then(|| line.into());
        (name, intent)
    }

    /// Returns the groups `user` and `password` of a line, if it is a command that logs in.
    fn login_command<'l>(&self, line: &'l str, console: &InterpreterSpec) -> Option<Captures<'l>> {
        self.positions.modes(console).flat_map(|mode| &mode.commands).find_map(|command| match &command.on {
            CommandTrigger::Line(pattern) if command.login => pattern.captures(line),
            CommandTrigger::Line(_) | CommandTrigger::Key(_) => None,
        })
    }

    /// Returns whether a line is a command that logs in with another user or password than the lab's.
    fn is_other_login(&self, line: &str, console: &InterpreterSpec) -> bool {
        let Some(groups) = self.login_command(line, console) else { return false };
        let differs = |group, known: &str| groups.name(group).is_some_and(|typed| typed.as_str() != known);
        differs("user", &self.credentials.user) || differs("password", &self.credentials.password)
    }

    /// Returns whether a line has special characters or keys. The guard cannot know what a shell or a line editor makes of them.
    /// Only the password in a login command may have special characters.
    fn has_special_input(&self, line: &str, console: &InterpreterSpec) -> bool {
        let text = match self.login_command(line, console) {
            Some(_) => line.replace(&self.credentials.password, ""),
            None => line.to_owned(),
        };
        let has_key = |mode| line.bytes().any(|byte| key_name(mode, byte).is_some());
        words::has_special_characters(&text) || self.positions.modes(console).any(has_key)
    }

    /// Returns whether a pager may be waiting for a key.
    fn may_be_paged(&self, console: &InterpreterSpec) -> bool {
        let mut pagers = self.positions.modes(console).filter_map(|mode| mode.pager.as_ref());
        pagers.any(|pager| self.shows(&pager.prompt) || self.last_answer().is_empty())
    }

    /// Returns whether the end of a line is a command that may do harm or change the mode. A pager takes the first keys of a line,
    /// and leaves the rest to be a command.
    fn has_risky_suffix(&self, line: &str, menus: &MenuModel<'_>) -> bool {
        let mut suffixes = line.char_indices().skip(1).map(|(at, _)| &line[at..]);
        suffixes.any(|suffix| {
            menus.has_consequences(&self.positions, suffix) || menus.may_be_harmful(&self.positions, suffix)
        })
    }

    /// Moves to the positions that an input may lead to, and returns its intent.
    fn advance(&mut self, typed: ClientText<'_>, console: &InterpreterSpec) -> RequestIntent {
        let step = MenuModel { console, plant: &self.plant }.step(&self.positions, typed);
        self.if_refused.add(&self.positions);
        self.positions = step.next;
        self.last_choice = match self.last_choice {
            _ if step.chooses => LastChoice::LastRequest,
            LastChoice::Never => LastChoice::Never,
            LastChoice::LastRequest | LastChoice::Earlier => LastChoice::Earlier,
        };
        // The client has skipped the login, or has logged out of a serial line, which stays open for the next
        // login.
        let has_left_line = step.ends && self.face.carrier.is_line();
        if self.session == LoginProgress::Login || has_left_line {
            self.session = LoginProgress::Resumed;
        }
        step.intent
    }

    /// Returns whether a line is a part of the login, and notes that the session is open if it is the
    /// password.
    ///
    /// The user and the password are recognised by their values. Anything else could be a command to a device
    /// that has not asked.
    fn follow_login(&mut self, line: &str, console: &InterpreterSpec) -> bool {
        let Some(login) = &console.login else { return false };
        let is_asked = [&login.user, &login.password]
            .into_iter()
            .any(|prompt| matches!(prompt, Some(ConsoleText::Plain(prompt)) if self.shows(prompt)));
        let Credentials { user, password, .. } = &self.credentials;
        // A login is expected at the start, and later only at a login prompt. In an open session, an empty
        // line is never a part of it.
        let is_empty_command = self.session == LoginProgress::Open && line.is_empty();
        let is_due = self.session == LoginProgress::Login || (is_asked && !is_empty_command);
        if !is_due || !["", user, password].contains(&line) {
            return false;
        }
        if line == password && !line.is_empty() {
            // A new login leads to the first mode. The old positions stay possible if the session was open
            // already, or if a serial line has not asked for the password.
            if self.session != LoginProgress::Open && (is_asked || !self.face.carrier.is_line()) {
                (self.positions, self.if_refused) = (MenuPositions::default(), MenuPositions::default());
            }
            self.positions.add(&MenuPositions::at([0]));
            self.session = LoginProgress::Open;
        }
        true
    }
}

/// Returns the name of the command of a mode that this key is.
fn key_name(mode: &ConsoleMode, byte: u8) -> Option<&str> {
    let command =
        mode.commands.iter().find(|command| matches!(command.on, CommandTrigger::Key(key) if key == byte));
    command.map(|command| command.name.as_str())
}

impl RequestClassifier for ConsoleClassifier {
    fn requests(&mut self, bytes: &[u8]) -> Vec<ClassifiedRequest> {
        let console = Arc::clone(&self.face.console);
        let mut requests = Vec::new();
        for &byte in bytes {
            let Some((name, intent)) = self.handle_byte(byte, &console) else { continue };
            let is_filler = name.is_empty();
            if !is_filler {
                self.answer.clear();
                // The echo of an earlier request is forgotten. That of this line has just been set.
                self.echo.take_if(|echo| !self.line.starts_with(echo));
            }
            let aliases = console
                .aliases(&self.plant, String::from_utf8_lossy(&self.line).trim_end_matches(['\r', '\n']));
            let line = std::mem::take(&mut self.line);
            requests.push(ClassifiedRequest { aliases, ..ClassifiedRequest::new(line, name, intent) });
        }
        requests
    }

    fn answer(&mut self, bytes: &[u8]) {
        self.answer.extend(bytes);
        if self.answer.len() > 2 * ANSWER_MAX {
            self.answer.drain(..self.answer.len() - ANSWER_MAX);
        }
    }

    fn copy(&self) -> Box<dyn RequestClassifier> {
        Box::new(self.clone())
    }

    fn listener(&self, credentials: &Credentials) -> TrafficListener {
        TrafficListener::for_streams(
            self.face.carrier == ConsoleCarrier::Telnet && self.face.console.negotiates,
            credentials,
        )
    }
}
