//! CyberPower's switched PDUs ("PDU Command Line Interface Guide", `oltsta`, `oltctrl`).

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    reading::{ON_OFF, RefusalPatterns, RowFormat},
    step::ConsoleInput,
};

const OUTLETS: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("oltsta show")],
    RowFormat::new(r"(?P<plug>\d+)\s+(?:(?P<name>\S.*?)\s+)?(?P<state>\S+)", ON_OFF),
);

/// The dialect, with the same orders as ClusterLabs' agent. "delay" means the device's configured delay,
/// which is 0 by default.
static PDU: LineDialect = LineDialect::new(
    OUTLETS,
    &[ConsoleInput::line("oltctrl index {plug} act delayon").slow()],
    &[ConsoleInput::line("oltctrl index {plug} act delayoff").slow()],
    &["exit"],
)
.lists_all()
.refuses(RefusalPatterns::line(
    r"(?i)^\s*(?:error|invalid|unknown|usage|.*(?:not found|out of range|denied|failed))",
));

/// The consoles of `fence_cyberpower_ssh`.
pub(crate) static CYBERPOWER: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&PDU))
    .with_prompts(r"['\n>', '\nCyberPower >']", &["\n>", "\nCyberPower >"])
    .ssh()
    .port(None);
