//! Logical domains of a SPARC server ("Oracle VM Server for SPARC Administration Guide", `ldm`), in the shell of its control
//! domain.
//!
//! A `bound` domain has its resources but does not run. An `inactive` domain has no resources, and so cannot
//! run either. The states `starting`, `stopping`, `suspended` and `resuming` are neither on nor off.

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{RefusalPatterns, RowFormat, StateWords},
    step::ConsoleInput,
};

const STATES: StateWords = StateWords { on: &["active"], off: &["bound", "inactive"] };

/// Sets an unmistakable prompt, in a Bourne shell or in a C shell.
const START: &[ConsoleInput] = &[ConsoleInput::line("PS1='[PEXPECT]'")
    .until(r"(?:^|\n)\[PEXPECT\]")
    .otherwise("set prompt='[PEXPECT]'")
    .new_prompt()
    .may_fail()];

const DOMAINS: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("ldm ls")],
    RowFormat::new(r"(?P<plug>\S+)\s+(?P<state>\S+)(?:\s.*)?", STATES).below(r"^NAME\s+STATE\b"),
);

static CONTROL_DOMAIN: LineDialect = LineDialect::new(
    DOMAINS,
    &[ConsoleInput::line("ldm start {plug}").slow()],
    &[ConsoleInput::line("ldm stop -f {plug}").slow()],
    &["logout"],
)
.starts(START)
.lists_all()
.refuses(RefusalPatterns::line(r"(?i)not found|not supported|failed|permission denied|^(?:invalid|usage)"));

/// The consoles of `fence_ldom`.
pub(crate) static LDOM: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&CONTROL_DOMAIN))
    .with_prompts(r"['\\ $']", &[" $"])
    .ssh()
    .plugs(PlugNotation::Quoted);
