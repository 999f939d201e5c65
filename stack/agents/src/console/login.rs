//! Logs in to a console by sending the name and the password whenever the device asks for them.
//!
//! The same steps work for telnet, for devices without users, and for devices with their own login inside
//! SSH. If SSH has already authenticated the user, the prompt comes at once.

use std::time::Duration;

use fencelab_link::StreamTransport;

use super::{
    kind::{ConsoleKind, LoginMethod},
    pattern::{OutputEnding, contains_pattern},
    settings::ConsoleSettings,
    terminal::{ExpectedOutput, RepeatablePrompts, Terminal},
    text::one_line,
};
use crate::{
    context::RunContext,
    failure::{AgentFailure, FailedStep, FailureCode},
};

/// A line that asks for the user's name.
const USER: &str = r"(?i)\b(?:login(?: name)?|user ?name|user(?: id)?)\s*[:>]";

/// A line that looks like a question for the name, but only reports an earlier login.
const LAST_LOGIN: &str = r"(?i)\blast\s+(?:\w+\s+)?log";

/// A line that asks for the password.
const PASSWORD: &str = r"(?i)\b(?:password|pass ?phrase|passcode)\b[^\n]*:";

/// The texts with which devices refuse a login.
const REFUSED: &str = r"(?i)(?:login|password|authentication|logon|access|user|permission|invalid|incorrect)[^\n]*\b(?:incorrect|denied|fail\w*|invalid|rejected|refused|not authorized)\b|(?i)(?:invalid|incorrect|bad|wrong|unknown) (?:login|logon|password|user|credentials)";

/// A refusal at the very end of the output.
const REFUSED_AT_END: &str = r"(?i)(?:^|\n)(?:login incorrect|access denied|permission denied|authentication failed|login failed|invalid login|invalid password|incorrect password)[^\n]*\n+";

/// The number of times that a password is sent. The second try uses another line ending.
const PASSWORD_TRIES: u32 = 2;

// The indexes of the endings at which an interactive login stops reading. The prompts follow them.
const USER_ENDING: usize = 0;
const PASSWORD_ENDING: usize = 1;
const REFUSAL_ENDING: usize = 2;

/// NETIO's replies.
const NETIO_GREETING: &str = r"(?:^|\n)100 [^\n]*\n+";
const NETIO_REPLY: &str = r"(?:^|\n)\d{3} [^\n]*\n+";

/// Logs in, and returns all output of the device up to its first prompt.
pub(crate) fn log_in(
    terminal: &mut Terminal,
    context: &mut RunContext<'_>,
    kind: &ConsoleKind,
    settings: &ConsoleSettings,
    until: Duration,
) -> Result<String, AgentFailure> {
    match kind.login {
        LoginMethod::Asked => {
            let may_be_stale_login = settings.transport.is_serial_line() && settings.user.is_some();
            InteractiveLogin {
                terminal,
                settings,
                names_sent: 0,
                passwords_sent: 0,
                passwords_max: if context.is_single_try { 1 } else { PASSWORD_TRIES },
                may_be_stale_login,
                transcript: String::new(),
            }
            .run(context, until)
        }
        LoginMethod::Netio => log_in_to_netio(terminal, context, settings, until),
    }
}

/// The state of a login in which the device asks for the name and the password.
struct InteractiveLogin<'l> {
    terminal: &'l mut Terminal,
    settings: &'l ConsoleSettings,
    names_sent: u32,
    passwords_sent: u32,
    passwords_max: u32,
    /// Whether a question for a password may belong to a login that somebody else began on the serial line.
    may_be_stale_login: bool,
    transcript: String,
}

impl InteractiveLogin<'_> {
    /// Answers each question of the device until it shows a prompt or refuses, and returns all its output.
    fn run(mut self, context: &mut RunContext<'_>, until: Duration) -> Result<String, AgentFailure> {
        loop {
            let mut endings = self.questions().to_vec();
            endings.push(OutputEnding::before_silence(REFUSED_AT_END));
            endings.extend(self.settings.prompts.iter().cloned());
            // A device that asks for the user's name would take an empty line as the name.
            let repeats = match self.may_be_logged_in() || self.settings.user.is_none() {
                true => RepeatablePrompts::Any,
                false => RepeatablePrompts::Never,
            };
            let expected = ExpectedOutput { endings: &endings, pagers: &[], repeats };
            let result = self.terminal.read_answer(context, None, &expected, until);
            let answer = match result {
                // Some devices hang up after a refusal, and others fall silent.
                Err(_)
                    if self.passwords_sent > 0 && contains_pattern(REFUSED, &self.terminal.unanswered()) =>
                {
                    return Err(self.refusal(&self.terminal.unanswered(), ""));
                }
                result => result?,
            };
            context.debug(&format!("it shows {:?}, and {:?}", one_line(&answer.text), answer.end));
            self.transcript.push_str(&answer.text);
            self.transcript.push_str(&answer.end);
            let last_line = self.transcript.lines().last().unwrap_or_default();
            match answer.ending {
                USER_ENDING if contains_pattern(LAST_LOGIN, last_line) => {}
                USER_ENDING => self.send_name(context, &answer.text)?,
                PASSWORD_ENDING => self.send_password(context, &answer.text)?,
                REFUSAL_ENDING if self.passwords_sent > 0 => {
                    return Err(self.refusal(&answer.text, &answer.end));
                }
                REFUSAL_ENDING => {}
                _ => {
                    self.terminal.remember_prompt(&answer);
                    return Ok(self.transcript);
                }
            }
        }
    }

    /// Returns the questions for the name and the password. A greeting may contain `User : lab`, too. If the
    /// user may already be logged in, a question therefore counts only if silence follows it. Otherwise the
    /// reply would be typed as a command.
    fn questions(&self) -> [OutputEnding; 2] {
        [USER, PASSWORD].map(if self.may_be_logged_in() {
            OutputEnding::before_silence
        } else {
            OutputEnding::distinctive
        })
    }

    /// Returns whether the device may have accepted the user already, by a password or through SSH.
    fn may_be_logged_in(&self) -> bool {
        self.passwords_sent > 0 || matches!(self.settings.transport, StreamTransport::Ssh(_))
    }

    /// Returns whether `text`, the output before a new question, refuses the password, or no try is left.
    fn has_password_failed(&self, text: &str) -> bool {
        let is_refused = self.passwords_sent > 0 && contains_pattern(REFUSED, text);
        is_refused || self.passwords_sent >= self.passwords_max
    }

    fn send_name(&mut self, context: &mut RunContext<'_>, text: &str) -> Result<(), AgentFailure> {
        let Some(user) = &self.settings.user else {
            return Err(login_failure("the device asks for a user name, and none is given (username, -l)"));
        };
        if self.has_password_failed(text) || self.names_sent > PASSWORD_TRIES {
            return Err(self.refusal(text, ""));
        }
        // A device that asks again without a refusal may need another line ending.
        if self.passwords_sent > 0 {
            self.terminal.eol = "\r";
        } else if self.names_sent > 0 {
            self.terminal.eol = "\n";
        }
        self.names_sent += 1;
        context.debug(&format!("{} is told the user name", self.terminal.target));
        self.terminal.send_raw(&format!("{user}{}", self.terminal.eol))
    }

    fn send_password(&mut self, context: &mut RunContext<'_>, text: &str) -> Result<(), AgentFailure> {
        let Some(password) = &self.settings.password else {
            return Err(login_failure("the device asks for a password, and none is given (password, -p)"));
        };
        if self.has_password_failed(text) {
            return Err(self.refusal(text, ""));
        }
        // An empty password ends the stale login, so that ours can begin with the name.
        if self.names_sent == 0 && self.may_be_stale_login {
            self.may_be_stale_login = false;
            return self.terminal.send_raw(self.terminal.eol);
        }
        self.passwords_sent += 1;
        context.debug(&format!("{} is told the password", self.terminal.target));
        let password = String::from_utf8_lossy(password.expose()).into_owned();
        self.terminal.send_raw(&format!("{password}{}", self.terminal.eol))
    }

    fn refusal(&self, text: &str, end: &str) -> AgentFailure {
        let target = &self.terminal.target;
        let quote = format!("{text}{end}");
        let quote = quote.lines().rfind(|line| contains_pattern(REFUSED, line)).map(one_line);
        let quote = quote.map(|line| format!(": it says {line:?}")).unwrap_or_default();
        login_failure(format!("{target} does not let the user in{quote}"))
    }
}

/// Logs in to a NETIO-230, which takes the name and the password in one line (Koukaam's manual, "KSHELL").
fn log_in_to_netio(
    terminal: &mut Terminal,
    context: &mut RunContext<'_>,
    settings: &ConsoleSettings,
    until: Duration,
) -> Result<String, AgentFailure> {
    let user = settings.user.clone().unwrap_or_default();
    let password =
        settings.password.as_ref().map(|password| String::from_utf8_lossy(password.expose()).into_owned());
    let password = password.unwrap_or_default();
    if [&user, &password].into_iter().any(|word| word.is_empty() || word.contains(char::is_whitespace)) {
        return Err(login_failure(
            "user name and password are words of one line here: they may not be empty nor hold blanks",
        ));
    }
    let mut listen = |terminal: &mut Terminal, pattern: &str| {
        let endings = [OutputEnding::distinctive(pattern)];
        terminal.read_answer(
            context,
            None,
            &ExpectedOutput { endings: &endings, pagers: &[], repeats: RepeatablePrompts::Never },
            until,
        )
    };
    let greeting = listen(terminal, NETIO_GREETING)?;
    terminal.send_raw(&format!("login {user} {password}{}", terminal.eol))?;
    let reply = listen(terminal, NETIO_REPLY)?.text;
    if !contains_pattern(r"(?:^|\n)250 ", &reply) {
        let reply = reply.lines().map(one_line).rfind(|line| !line.is_empty() && !line.contains(&password));
        return Err(login_failure(format!(
            "{} does not let the user in: it says {:?}",
            terminal.target,
            reply.unwrap_or_default()
        )));
    }
    Ok(greeting.text)
}

fn login_failure(message: impl Into<String>) -> AgentFailure {
    AgentFailure::permanent(FailedStep::Login, message).with_code(FailureCode::Login)
}
