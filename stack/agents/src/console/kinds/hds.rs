//! Hitachi Compute Blade: the system console of its management module, a menu.

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    reading::{ON_OFF, RefusalPatterns, RowFormat},
    step::ConsoleInput,
};

/// Goes from the main menu to the menu of commands.
const COMMANDS: ConsoleInput = ConsoleInput::line("S").until("SVP>");
const PARTITIONS: ConsoleInput = ConsoleInput::line("PC");
/// Returns to the menu of commands.
const TO_COMMANDS: ConsoleInput = ConsoleInput::line("Q").until("SVP>");
const TO_MAIN: ConsoleInput = ConsoleInput::line("EX");

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[COMMANDS, PARTITIONS],
    RowFormat::new(r"(?P<plug>\d+)\s+(?P<state>\S+)(?:\s+\S+){4}.*", ON_OFF),
)
.back(&[TO_COMMANDS, TO_MAIN]);

const POWER_MENU: ConsoleInput = ConsoleInput::line("P");
const PARTITION: ConsoleInput = ConsoleInput::line("{plug}");
const YES: ConsoleInput = ConsoleInput::line("Y").until(r"Hit enter key\.?").slow();
const ENTER: ConsoleInput = ConsoleInput::line("");
const TO_PARTITIONS: ConsoleInput = ConsoleInput::line("Q");

static CONSOLE: LineDialect = LineDialect::new(
    POWER,
    &[
        COMMANDS,
        PARTITIONS,
        POWER_MENU,
        ConsoleInput::line("P"),
        PARTITION,
        YES,
        ENTER,
        TO_PARTITIONS,
        TO_COMMANDS,
        TO_MAIN,
    ],
    &[
        COMMANDS,
        PARTITIONS,
        POWER_MENU,
        ConsoleInput::line("F"),
        PARTITION,
        YES,
        ENTER,
        TO_PARTITIONS,
        TO_COMMANDS,
        TO_MAIN,
    ],
    &["X"],
)
.lists_all()
.refuses(RefusalPatterns::line(r"(?i)^\s*(?:error|invalid|.*(?:not (?:available|permitted)|failed))"));

/// The consoles of `fence_hds_cb`.
pub(crate) static HDS: ConsoleKind =
    ConsoleKind::new(DialectChoice::Always(&CONSOLE)).with_prompts(r"['\\) :']", &[r"\) :"]).menu();
