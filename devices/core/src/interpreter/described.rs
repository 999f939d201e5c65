//! The checked description of a console: its line settings, its login, its modes with their commands, and its
//! texts.

pub(crate) mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use fencelab_wire::serial::Line;
use regex::{Captures, Regex};

use crate::classifier::PlugAlias;
use crate::fault::RequestKind;
use crate::interpreter::terminal::{DeafTime, TerminalHabits};
use crate::plant::{Power, PowerCommand};
use crate::rule::longest_window;
use crate::spec::{ConsoleCarrier, DeviceLabels, NamesakePlace, PlantSpec, PlugNames};

pub(crate) use text::{ConsoleText, PlugColumn, PlugView, ReportedPlugs, TemplateInput, TemplateSet};

/// The description of the commands and texts of a console or of a generic HTTP service. All carriers over
/// which the device is reached share it.
#[derive(Clone, Debug)]
pub struct InterpreterSpec {
    /// Whether telnet options are negotiated. If not, bytes pass unchanged.
    pub negotiates: bool,
    /// What the device ends its lines with.
    pub eol: String,
    /// What ends a line of the user.
    pub enter: EnterKey,
    /// Whether input is echoed.
    pub echo: bool,
    /// The column at which lines wrap.
    pub columns: Option<u16>,
    /// The output speed, in characters per second.
    pub pace: Option<u32>,
    /// The settings of its serial line.
    pub line: Line,
    /// The habits of its terminal.
    pub(crate) terminal: TerminalHabits,
    /// The time in which it loses input, if it does.
    pub(crate) deaf: Option<DeafTime>,
    /// The text that is sent when a client connects.
    pub greeting: Option<ConsoleText>,
    /// The text that is sent after the login.
    pub welcome: Option<ConsoleText>,
    /// The login, or `None` if there is none.
    pub login: Option<ConsoleLogin>,
    /// The limits of its sessions.
    pub sessions: SessionLimits,
    /// The words for the power of a plug.
    pub words: PowerWords,
    /// Whether its commands are programs on a host, which follow the locale.
    pub(crate) translates: bool,
    /// The words that replace `words`, unless the client sets an English locale.
    pub(crate) local_words: Option<PowerWords>,
    /// Where it lists a stopped machine with the name of each plug, if it does.
    pub(crate) namesakes: Option<NamesakePlace>,
    /// The further columns that texts can show for each plug.
    pub columns_of: Vec<(String, PlugColumn)>,
    /// The names that plugs were given in place of those of the folder, by index. The lab verifies them on the real device.
    pub given_names: BTreeMap<usize, String>,
    /// Errors, in the device's words.
    pub errors: Vec<(String, ConsoleText)>,
    /// The modes. A login leads to the first one.
    pub modes: Vec<ConsoleMode>,
    /// Documented states.
    pub states: Vec<ConsoleState>,
    /// The rules. The first one that matches applies.
    pub rules: Vec<ConsoleRule>,
    /// The compiled templates.
    pub texts: TemplateSet,
}

/// The bytes that end a line of input.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum EnterKey {
    /// CR, LF, CR LF and CR NUL, each once.
    Any,
    /// CR; LF is ignored.
    Cr,
    /// LF; CR is ignored.
    Lf,
    /// CR and LF, each by itself: CR LF ends two lines.
    Each,
}

/// The prompts, texts and limits of a console's login.
#[derive(Clone, Debug)]
pub struct ConsoleLogin {
    /// The prompt for the user, or `None` if only the password is requested.
    pub user: Option<ConsoleText>,
    /// The prompt for the password.
    pub password: Option<ConsoleText>,
    /// The text after a wrong login.
    pub refused: ConsoleText,
    /// The text after the last wrong login, and for every login during the lockout.
    pub locked: ConsoleText,
    /// The number of wrong logins that ends the session.
    pub tries: u32,
    /// How long all logins are refused after that.
    pub lockout: Duration,
    /// The echo of each character of the password.
    pub mask: String,
    /// The delay from the password to the answer.
    pub delay: Duration,
    /// Whether SSH accepts any client, and the device prompts for the login itself.
    pub asks_over_ssh: bool,
    /// Whether an empty name leads to the prompt for the password, and not to that for the user again.
    pub takes_empty_user: bool,
    /// Whether a new client does not see the first prompt, as on a serial line behind a port server.
    pub waits_for_enter: bool,
    /// The users who may log in. `lab` stands for the lab's own user.
    pub users: Vec<String>,
}

/// The limits on the number and the idle time of a console's sessions.
#[derive(Clone, Debug)]
pub struct SessionLimits {
    /// The maximum number of sessions at a time.
    pub limit: usize,
    /// Whether clients that have not logged in count, too.
    pub counts_half_open: bool,
    /// The text for a client beyond the limit.
    pub busy: Option<ConsoleText>,
    /// The time without input after which a session ends.
    pub idle: Option<Duration>,
    /// The text that is sent when an idle session ends.
    pub idle_text: Option<ConsoleText>,
}

/// The settings with which a console shows long texts in pages.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PagerSpec {
    /// The number of lines on a page.
    pub lines: usize,
    /// The prompt at the end of a page.
    pub prompt: String,
    /// The key that ends the text. Any other key shows the next page.
    pub quit: Option<u8>,
    /// The text that erases the prompt after a key.
    pub erase: String,
}

/// The words with which a console shows the power of a plug.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct PowerWords {
    /// It is on.
    pub on: String,
    /// It is off.
    pub off: String,
    /// It is off, and an order to switch on is pending.
    pub turning_on: Option<String>,
    /// It is on, and an order to switch off is pending.
    pub turning_off: Option<String>,
}

impl PowerWords {
    /// Returns the word for a plug in this state.
    #[must_use]
    pub fn word_for(&self, power: Power, is_turning: bool) -> &str {
        let turning = match power {
            Power::On => &self.turning_off,
            Power::Off => &self.turning_on,
        };
        match (turning, power) {
            (Some(word), _) if is_turning => word,
            (_, Power::On) => &self.on,
            (_, Power::Off) => &self.off,
        }
    }

    /// Returns the power that a word stands for.
    #[must_use]
    pub fn meaning(&self, word: &str) -> Option<Power> {
        if word == self.on {
            Some(Power::On)
        } else if word == self.off {
            Some(Power::Off)
        } else {
            None
        }
    }
}

/// A mode of a console: a prompt, and the commands that are accepted at it.
#[derive(Clone, Debug)]
pub struct ConsoleMode {
    /// Its name, which is unique in the console.
    pub name: String,
    /// The text that is sent whenever the device waits for input.
    pub prompt: ConsoleText,
    /// The text that is sent on entering the mode.
    pub text: Option<ConsoleText>,
    /// Whether it reads lines or single keys.
    pub input: InputUnit,
    /// What an empty line does.
    pub empty: EmptyLineAction,
    /// The answer to an unknown command.
    pub unknown: ConsoleText,
    /// The pager for long texts.
    pub pager: Option<PagerSpec>,
    /// The commands. The first one that matches is used.
    pub commands: Vec<ConsoleCommand>,
}

impl ConsoleMode {
    /// Returns the index of the first command that is given by this control character or whose pattern matches this text, and what
    /// the pattern caught. The endpoint and the guard both find commands by this.
    pub(crate) fn find_command<'t>(
        &self,
        key: Option<u8>,
        text: Option<&'t str>,
    ) -> Option<(usize, Option<Captures<'t>>)> {
        self.commands.iter().enumerate().find_map(|(index, command)| match &command.on {
            CommandTrigger::Key(wanted) => (key == Some(*wanted)).then_some((index, None)),
            CommandTrigger::Line(pattern) => Some((index, Some(pattern.captures(text?)?))),
        })
    }
}

/// The unit of input in a mode.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum InputUnit {
    /// Lines.
    Line,
    /// Single keys.
    Key,
}

/// The reaction of a mode to an empty line.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum EmptyLineAction {
    /// The prompt is repeated.
    Prompt,
    /// The text of the mode and the prompt are repeated.
    Text,
    /// It is a command like any other.
    Command,
}

/// A command of a console: the input that triggers it, its answer and its effect.
#[derive(Clone, Debug)]
pub struct ConsoleCommand {
    /// Its name in rules.
    pub name: String,
    /// The input that triggers it.
    pub on: CommandTrigger,
    /// The answer.
    pub say: Option<ConsoleText>,
    /// The order that it gives to the plug.
    pub orders: Option<PowerCommand>,
    /// Whether the order is for every plug.
    pub all: bool,
    /// Whether it never changes power on the real device, if the description says so.
    pub harmless: Option<bool>,
    /// The index of the mode that it leads to.
    pub go: Option<usize>,
    /// The answer if there is no such plug.
    pub absent: ConsoleText,
    /// Whether that answer is described for this command itself.
    pub(crate) has_own_absent: bool,
    /// Whether the answer shows the plugs as they are after the order.
    pub(crate) answers_after: bool,
    /// Whether it is a login, with the captures `user` and `password`.
    pub login: bool,
    /// The answer to a wrong login.
    pub refused: Option<ConsoleText>,
    /// Whether the session ends after it.
    pub ends: bool,
    /// The delay from the line to the answer.
    pub delay: Duration,
    /// Document and section, or transcript.
    pub source: Option<String>,
    /// The byte of `device.toml` at which it is described.
    pub offset: usize,
}

/// The input that triggers a command.
#[derive(Clone, Debug)]
pub enum CommandTrigger {
    /// A whole line, or one key in a mode that reads keys.
    Line(Regex),
    /// This control character, at any point in a line.
    Key(u8),
}

/// The appearance of a documented state at a console.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ConsoleAppearance {
    /// The word for the plug.
    pub shows: String,
}

/// A documented state of a console.
pub(crate) type ConsoleState = crate::rule::WireState<ConsoleAppearance>;

/// A rule of a console's behaviour.
pub(crate) type ConsoleRule = crate::rule::DeviceRule<ConsoleMatch, ConsoleChange>;

/// The commands and plugs that a console's rule matches. Parts that are left out match everything.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct ConsoleMatch {
    /// This command.
    pub command: Option<String>,
    /// The indexes of the plugs. An empty list matches all.
    pub plugs: Vec<usize>,
}

/// The parts of a console's answer that a rule changes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConsoleChange {
    /// The text that replaces the answer.
    pub text: Option<ConsoleText>,
    /// The error that replaces the answer. The command is then not carried out.
    pub error: Option<String>,
}

impl InterpreterSpec {
    /// Returns whether any command sends a diagnostic interrupt.
    pub(crate) fn has_interrupt(&self) -> bool {
        self.has_order(PowerCommand::Nmi)
    }

    /// Returns whether any command gives this order.
    pub(crate) fn has_order(&self, order: PowerCommand) -> bool {
        self.modes.iter().flat_map(|mode| &mode.commands).any(|command| command.orders == Some(order))
    }

    /// Returns the mode at this index. A console has at least one mode.
    #[must_use]
    pub fn mode(&self, index: usize) -> Option<&ConsoleMode> {
        self.modes.get(index).or_else(|| self.modes.first())
    }

    /// Returns the kind of request that a command is.
    pub(crate) fn request_kind(&self, command: &ConsoleCommand) -> RequestKind {
        let next_mode_text = command.go.and_then(|mode| self.mode(mode)).and_then(|mode| mode.text.as_ref());
        match command.orders {
            Some(order) => RequestKind::Command(order),
            None if command.login || command.ends => RequestKind::Session,
            None if command.say.iter().chain(next_mode_text).any(ConsoleText::shows_power) => {
                RequestKind::Status
            }
            None => RequestKind::Other,
        }
    }

    /// Finds a plug by its name, or by the text of a column if only one plug has that text.
    pub(crate) fn find_plug<'a>(
        &self,
        name: &str,
        plugs: impl ExactSizeIterator<Item = &'a str> + Clone,
    ) -> Option<usize> {
        let count = plugs.len();
        if let Some(index) = plugs.clone().position(|plug| plug == name) {
            return Some(index);
        }
        let has_name_in_column = |(index, plug): &(usize, &str)| {
            self.columns_of.iter().any(|(_, column)| column.text_for(*index, plug, count) == name)
        };
        let mut candidates = plugs.enumerate().filter(has_name_in_column);
        let (index, _) = candidates.next()?;
        if candidates.next().is_none() { Some(index) } else { None }
    }

    /// Returns the index of the plug whose namesake has this text in a column, and differs from the plug by it.
    pub(crate) fn find_namesake<'a>(
        &self,
        text: &str,
        plugs: impl ExactSizeIterator<Item = &'a str>,
    ) -> Option<usize> {
        self.namesakes?;
        let count = plugs.len();
        plugs.enumerate().position(|(index, plug)| {
            self.columns_of.iter().any(|(_, column)| {
                column.text_for_namesake(index, plug, count) == text
                    && column.text_for(index, plug, count) != text
            })
        })
    }

    /// Returns the aliases by which a line names plugs in any mode.
    pub(crate) fn aliases(&self, plant: &PlantSpec, line: &str) -> Vec<PlugAlias> {
        let alias = |command: &ConsoleCommand| {
            let CommandTrigger::Line(pattern) = &command.on else { return None };
            let text = pattern.captures(line)?.name("plug")?.as_str();
            self.alias(plant, self.find_plug(text, plant.plugs.iter().map(|(id, _)| id.as_str()))?, text)
        };
        self.modes.iter().flat_map(|mode| &mode.commands).filter_map(alias).collect()
    }

    /// Returns a text that names the plug at this index as an alias. A plug's id, its given name and an address that is built from
    /// its id, such as `/system1/outlet3`, are no aliases.
    pub(crate) fn alias(&self, plant: &PlantSpec, plug: usize, text: &str) -> Option<PlugAlias> {
        // A column is built from the id if this placeholder for an id appears in its text.
        const MARK: &str = "\0";
        let (id, _) = plant.plugs.get(plug)?;
        let count = plant.plugs.len();
        let is_address = |(key, column): &(String, PlugColumn)| {
            key != "name"
                && column.text_for(plug, MARK, count).contains(MARK)
                && column.text_for(plug, id, count) == text
        };
        let is_known = text.eq_ignore_ascii_case(id)
            || self.given_names.get(&plug).is_some_and(|name| name == text)
            || self.columns_of.iter().any(is_address);
        (!is_known).then(|| PlugAlias { plug, text: text.to_owned() })
    }

    pub(crate) fn prompts_for_login(&self, carrier: ConsoleCarrier) -> bool {
        carrier != ConsoleCarrier::Ssh || self.login.as_ref().is_none_or(|login| login.asks_over_ssh)
    }

    /// Returns the same console with other names of plugs, and with the serial number in its greeting.
    pub(crate) fn with_labels(&self, plant: &PlantSpec, labels: &DeviceLabels) -> Self {
        let mut console = self.clone();
        console.given_names.extend(labels.names.clone());
        for (_, column) in console.columns_of.iter_mut().filter(|(name, _)| name == "name") {
            let name = |(index, (plug, _)): (usize, &(String, Power))| {
                labels
                    .names
                    .get(&index)
                    .cloned()
                    .unwrap_or_else(|| column.text_for(index, plug, plant.plugs.len()))
            };
            *column = PlugColumn::List(plant.plugs.iter().enumerate().map(name).collect());
        }
        if let Some(serial) = &labels.serial
            && let ConsoleText::Plain(greeting) =
                console.greeting.get_or_insert(ConsoleText::Plain(String::new()))
        {
            greeting.insert_str(0, &format!("Serial number {serial}\n"));
        }
        console
    }

    /// Returns the device's own text for an error.
    #[must_use]
    pub fn error(&self, name: &str) -> Option<&ConsoleText> {
        self.errors.iter().find(|(known, _)| known == name).map(|(_, text)| text)
    }

    /// Returns the display name of each plug, by its id. They come from the first column whose texts all
    /// differ, and in which no text is empty or the id of any plug, including its own. Without such a column,
    /// there are none. The columns in which a draft keeps the layout of its lists never count.
    pub(crate) fn display_names(&self, plugs: &[(String, Power)]) -> BTreeMap<String, String> {
        let are_usable = |names: &BTreeMap<String, String>| {
            let texts: BTreeSet<&String> = names.values().collect();
            let is_plug_id = |text: &&String| plugs.iter().any(|(plug, _)| plug == *text);
            texts.len() == names.len() && !texts.iter().any(|text| text.is_empty() || is_plug_id(text))
        };
        let is_layout =
            |column: &str| column == "row" || column.starts_with("before") || column.starts_with("behind");
        let columns = self.plug_columns(plugs).into_iter().filter(|names| !is_layout(&names.column));
        columns.map(|names| names.by_plug).find(are_usable).unwrap_or_default()
    }

    /// Returns the text of each column for each plug.
    pub(crate) fn plug_columns(&self, plugs: &[(String, Power)]) -> Vec<PlugNames> {
        let mut columns = Vec::new();
        for (name, column) in &self.columns_of {
            let texts = plugs
                .iter()
                .enumerate()
                .map(|(index, (plug, _))| (plug.clone(), column.text_for(index, plug, plugs.len())));
            columns.push(PlugNames { column: name.clone(), by_plug: texts.collect() });
        }
        columns
    }

    /// Returns how long the console may still behave unusually after the faults have ended.
    pub(crate) fn recovery_time(&self) -> Duration {
        let lockout = self.login.as_ref().map_or(Duration::ZERO, |login| login.lockout);
        lockout.max(longest_window(&self.rules))
    }
}
