//! Sun Advanced Lights Out Manager ("Sun Advanced Lights Out Manager User's Guide", `showplatform`, `poweron`, `poweroff`).
//!
//! The host runs on standby power when it is off. ALOM asks for name and password in the terminal even over SSH.

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{RefusalPatterns, RowFormat, StateWords},
    step::ConsoleInput,
};

const STATES: StateWords = StateWords {
    on: &["OS Running", "Running", "OS Stopped", "OS Booting", "OpenBoot Running", "OpenBoot initializing"],
    off: &["OS Standby", "Standby", "Powered off"],
};

/// The table of domains, which has one row below a separator line.
const PLATFORM: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("showplatform")],
    RowFormat::new(r"(?:[^-\s]\S*)\s+(?P<state>[A-Za-z].*)", STATES).below(r"(?i)^Domain\s+Status$"),
);

static ALOM_LINES: LineDialect = LineDialect::new(
    PLATFORM,
    &[ConsoleInput::line("poweron").slow()],
    &[ConsoleInput::line("poweroff -f -y").slow()],
    &["logout"],
)
.refuses(RefusalPatterns::line(
    r"(?i)^(?:error|invalid|unknown command|.*permission denied|.*not (?:allowed|authorized))",
));

/// The consoles of `fence_alom`.
pub(crate) static ALOM: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&ALOM_LINES))
    .with_prompts(r"['sc\\>\\ ']", &["sc> "])
    .ssh()
    .plugs(PlugNotation::Single);
