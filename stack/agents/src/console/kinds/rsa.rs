//! IBM Remote Supervisor Adapter II ("Remote Supervisor Adapter II User's Guide", command `power`).

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{ON_OFF, RefusalPatterns, RowFormat},
    step::ConsoleInput,
};

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("power state")],
    RowFormat::new(r"(?i)Power: (?P<state>.*)", ON_OFF),
);

static RSA_II: LineDialect = LineDialect::new(
    POWER,
    &[ConsoleInput::line("power on").slow()],
    &[ConsoleInput::line("power off").slow()],
    &["exit"],
)
.refuses(RefusalPatterns::line(r"(?i)^(?:error|invalid|unknown command|syntax|unauthorized|permission)"));

/// The consoles of `fence_rsa`.
pub(crate) static RSA: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&RSA_II))
    .with_prompts("['>']", &[">"])
    .with_ssh_options("-F /dev/null")
    .plugs(PlugNotation::Single);
