//! The management module of an IBM BladeCenter ("BladeCenter Management Module Command-Line Interface Reference Guide", `env`,
//! `power`, `list`).
//!
//! A command applies to the blade that the prompt names, so the prompt proves which blade an answer is about.

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    reading::{ON_OFF, RefusalPatterns, RowFormat},
    step::ConsoleInput,
};

const TO_BLADE: ConsoleInput =
    ConsoleInput::line("env -T system:blade[{plug}]").until(r"system:blade\[{plug}\]>");
const BACK: ConsoleInput = ConsoleInput::line("env -T system");
const AT_BLADE: &str = r"system:blade\[{plug}\]>";

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[TO_BLADE, ConsoleInput::line("power -state").until(AT_BLADE)],
    RowFormat::new(r"(?P<state>\w+)", ON_OFF),
)
.back(&[BACK]);

const BLADES: ConsoleQuery = ConsoleQuery::new(
    &[BACK, ConsoleInput::line("list -l 2")],
    RowFormat::new(r"blade\[(?P<plug>\d+)\]\s*(?P<name>.*)", ON_OFF),
);

static MODULE: LineDialect = LineDialect::new(
    POWER,
    &[TO_BLADE, ConsoleInput::line("power -on").until(AT_BLADE).slow(), BACK],
    &[TO_BLADE, ConsoleInput::line("power -off").until(AT_BLADE).slow(), BACK],
    &["exit"],
)
.lists(BLADES)
.refuses(
    RefusalPatterns::line(r"(?i)^(?:error|invalid|.*(?:not allowed|not authorized|not supported|failed|refused|unable))")
        .absent(r"(?i)\bbay is empty|\bempty bay|\bnot installed|\bno such target|\btarget (?:is )?(?:not (?:found|present)|invalid)|\binvalid target"),
);

/// The consoles of `fence_bladecenter`.
pub(crate) static BLADE_CENTER: ConsoleKind =
    ConsoleKind::new(DialectChoice::Always(&MODULE)).with_prompts("['system>']", &["system>"]);
