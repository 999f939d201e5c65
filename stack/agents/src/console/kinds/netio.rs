//! Koukaam NETIO-230 ("NETIO-230B manual", the KSHELL protocol). Each command is one line, and each reply is
//! one line with a number and a text.
//!
//! There is no prompt. A reply begins with three digits and does not say which command it answers, so the
//! session is abandoned after anything unexpected.

use crate::{
    console::{
        dialect::ConsoleDialect,
        kind::{ConsoleKind, DialectChoice, LoginMethod},
        lines::{ConsoleQuery, LineDialect},
        pattern::whole_line_regex,
        plug::{ConsolePlug, PlugNotation},
        reading::{RefusalPatterns, RowFormat, StateWords, absent, not_asked},
        step::ConsoleInput,
        talk::ConsoleDialogue,
    },
    failure::AgentFailure,
    fence::{ListedOutlet, PowerState, WantedState},
};

/// The query for a state. Other replies mean that the outlet is switched by hand or by a timer, or is being
/// restarted.
const STATE: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("port {plug}")],
    RowFormat::new(r"250 (?P<state>\S+)", StateWords { on: &["1"], off: &["0"] }),
);

const REFUSALS: RefusalPatterns = RefusalPatterns::line(r"^[45]\d\d ").taken(r"^250 OK");

static LINES: LineDialect = LineDialect::new(
    STATE,
    &[ConsoleInput::line("port {plug} 1").slow()],
    &[ConsoleInput::line("port {plug} 0").slow()],
    &["quit"],
)
.refuses(REFUSALS);

/// The outlets of the device.
const OUTLETS: [&str; 4] = ["1", "2", "3", "4"];

/// The dialect of a NETIO.
struct NetioDialect;

impl NetioDialect {
    fn check(plug: &ConsolePlug) -> Result<(), AgentFailure> {
        if OUTLETS.contains(&plug.name.as_str()) {
            return Ok(());
        }
        Err(absent(&plug.name, "the device has outlets 1 to 4"))
    }
}

impl ConsoleDialect for NetioDialect {
    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure> {
        Self::check(plug)?;
        LINES.power(talk, plug)
    }

    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        Self::check(plug)?;
        LINES.set(talk, plug, wanted)
    }

    fn list(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let mut outlets = Vec::new();
        for number in OUTLETS {
            let plug = ConsolePlug { name: number.to_owned(), written: number.to_owned(), switch: None };
            let setup = talk.send(&ConsoleInput::line("port setup {plug}"), &plug, &REFUSALS, &[])?.text;
            // The name comes first, in quotes.
            let name = whole_line_regex(r#"250 "(?P<name>[^"]*)".*"#);
            let alias = setup
                .lines()
                .find_map(|line| Some(name.captures(line.trim())?.name("name")?.as_str().to_owned()));
            let state = if states { self.power(talk, &plug)? } else { not_asked() };
            outlets.push(ListedOutlet { plug: plug.name, alias: alias.unwrap_or_default(), state });
        }
        Ok(Some(outlets))
    }

    fn quit(&self) -> &'static [&'static str] {
        LINES.quit()
    }
}

static NETIO_230: NetioDialect = NetioDialect;

/// The consoles of `fence_netio`.
pub(crate) static NETIO: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&NETIO_230))
    .distinctive_endings(&[r"(?:^|\n)\d{3} [^\n]*\n+"])
    .telnet()
    .port(Some("1234"))
    .login(LoginMethod::Netio)
    .plugs(PlugNotation::Number);
