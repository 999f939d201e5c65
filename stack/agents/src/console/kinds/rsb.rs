//! Fujitsu-Siemens Remote Service Board S2, which has a menu that is operated with single keys ("RSB S2
//! manual", "Power Management").

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{ON_OFF, RefusalPatterns, RowFormat},
    step::ConsoleInput,
};

const POWER_MENU: ConsoleInput = ConsoleInput::key("2");

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[POWER_MENU],
    RowFormat::new(r"(?i)(?:.*\s)?Power Status\s*: (?P<state>\S+)(?:\s.*)?", ON_OFF),
)
.back(&[ConsoleInput::key("0")]);

/// The confirmation. The device acts on the key at once, so the end of the line may appear after its next
/// question.
const YES: ConsoleInput = ConsoleInput::line("yes").until("any key to continue[^\n]*").slow();
const ANY_KEY: ConsoleInput = ConsoleInput::line("");
const BACK: ConsoleInput = ConsoleInput::line("0");

static MENU: LineDialect = LineDialect::new(
    POWER,
    &[
        POWER_MENU,
        ConsoleInput::line("4").until("(?:want to power on|yes/no|'yes' or 'no')[^\n]*\n*"),
        YES,
        ANY_KEY,
        BACK,
    ],
    &[
        POWER_MENU,
        ConsoleInput::line("1").until("(?:want to power off|yes/no|'yes' or 'no')[^\n]*\n*"),
        YES,
        ANY_KEY,
        BACK,
    ],
    &["0"],
)
.refuses(RefusalPatterns::line(r"(?i)^\s*(?:error|invalid|access denied|not allowed)"));

/// The consoles of `fence_rsb`.
pub(crate) static RSB: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&MENU))
    .with_prompts("['to quit:']", &["to quit:"])
    .menu()
    .port(Some("3172"))
    .plugs(PlugNotation::Single);
