//! HP's management processors with the SM CLP command line (DMTF DSP0214), which are iLO 2 to 5 and
//! Integrity's MP. Also Moonshot's chassis manager, which has its own command line.
//!
//! CIM's `EnabledState` has more than two values, and only `disabled` is off. An answer with a `status` other
//! than 0 is a refusal.

use crate::console::{
    kind::{ConsoleKind, DialectChoice},
    lines::{ConsoleQuery, LineDialect},
    plug::PlugNotation,
    reading::{ON_OFF, RefusalPatterns, RowFormat, StateWords},
    step::ConsoleInput,
};

const STATES: StateWords = StateWords { on: &["enabled"], off: &["disabled"] };

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show /system1")],
    RowFormat::new(r"(?i)EnabledState\s*=\s*(?P<state>.*)", STATES),
);

/// `SMCLP` goes from the menu of an MP to its SM CLP. An iLO is already there, and refuses the command.
const START: &[ConsoleInput] = &[ConsoleInput::line("SMCLP").new_prompt().may_fail()];

const REFUSALS: RefusalPatterns = RefusalPatterns::line(
    r"(?i)^\s*status\s*=\s*[1-9]|^\s*status_tag\s*=\s*COMMAND (?:PROCESSING FAILED|ERROR)|^invalid command|privilege",
);

const ON: &[ConsoleInput] = &[ConsoleInput::line("start /system1").slow()];

static ILO: LineDialect =
    LineDialect::new(POWER, ON, &[ConsoleInput::line("power off hard").slow()], &["exit"])
        .starts(START)
        .cycles(&[ConsoleInput::line("reset /system1 hard").slow()])
        .refuses(REFUSALS);

static MP: LineDialect =
    LineDialect::new(POWER, ON, &[ConsoleInput::line("stop -f /system1").slow()], &["exit"])
        .starts(START)
        .refuses(REFUSALS);

/// The table of nodes. It begins with slot and identifier, and has the power in the ninth of ten columns.
const NODES: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show node list")],
    RowFormat::new(r"\S+\s+(?P<plug>\S+)(?:\s+\S+){6}\s+(?P<state>\S+)\s+\S+", ON_OFF),
);

static CHASSIS: LineDialect = LineDialect::new(
    NODES,
    &[ConsoleInput::line("set node power on {plug}").slow()],
    &[ConsoleInput::line("set node power off force {plug}").slow()],
    &["exit"],
)
.lists_all()
.refuses(RefusalPatterns::line(r"(?i)^\s*(?:error|invalid|unknown|unrecognized|.*\bfailed\b)"));

const PROMPT_TEXT: &str = "['MP>', 'hpiLO->']";
const PROMPTS: &[&str] = &["MP>", "hpiLO->"];

/// The consoles of `fence_ilo_ssh` and its other names.
pub(crate) static ILO_SSH: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&ILO))
    .with_prompts(PROMPT_TEXT, PROMPTS)
    .eol("\r")
    .plugs(PlugNotation::Single);

/// The consoles of `fence_ilo_mp`.
pub(crate) static ILO_MP: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&MP))
    .with_prompts(PROMPT_TEXT, PROMPTS)
    .plugs(PlugNotation::Single);

/// The consoles of `fence_ilo_moonshot`.
pub(crate) static ILO_MOONSHOT: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&CHASSIS))
    .with_prompts(PROMPT_TEXT, PROMPTS)
    .ssh()
    .plugs(PlugNotation::Word);
