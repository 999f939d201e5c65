//! Raritan Dominion PX: the SM CLP of the first series ("Dominion PX User Guide", "CLP commands").

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{RefusalPatterns, RowFormat, StateWords},
    step::ConsoleInput,
};

const STATE: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show -d properties=powerState {plug}")],
    RowFormat::new(r"(?i)(?:.*\s)?powerState is (?P<state>\w+)\b.*", StateWords { on: &["1"], off: &["2"] })
        .about(r"(?P<plug>/?(?:system1/)?outlet\d+)"),
);

/// The query for all outlets, which ClusterLabs' agent does not have.
const OUTLETS: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show -d targets /system1")],
    RowFormat::new(r"(?:/system1/)?outlet(?P<plug>\d+)", StateWords { on: &[], off: &[] }),
);

static PX: LineDialect = LineDialect::new(
    STATE,
    &[ConsoleInput::line("set {plug} powerState=on").slow()],
    &[ConsoleInput::line("set {plug} powerState=off").slow()],
    &["exit"],
)
.lists(OUTLETS)
.list_notation(PlugNotation::Outlet)
.refuses(RefusalPatterns::line(
    r"(?i)^\s*(?:status_tag=COMMAND (?:PROCESSING FAILED|ERROR)|error|invalid|.*(?:not found|denied|failed))",
));

/// The consoles of `fence_raritan`.
pub(crate) static RARITAN: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&PX))
    .fixed_prompts(&[r"clp:[^\n]*>", "clp:"])
    .telnet()
    .plugs(PlugNotation::Outlet);
