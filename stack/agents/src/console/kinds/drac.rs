//! Dell's remote access controllers: DRAC IV, DRAC 5, the CMC of a chassis, and DRAC/MC ("racadm serveraction",
//! "getmodinfo" in Dell's "Remote Access Controller User's Guide").

use crate::{
    console::{
        dialect::ConsoleDialect,
        kind::{ConsoleKind, DialectChoice},
        lines::{ConsoleQuery, LineDialect},
        plug::{ConsolePlug, PlugNotation},
        reading::{ON_OFF, RefusalPatterns, RowFormat},
        step::ConsoleInput,
        talk::ConsoleDialogue,
    },
    failure::{AgentFailure, FailedStep},
    fence::{ListedOutlet, PowerState, WantedState},
};

const REFUSALS: RefusalPatterns = RefusalPatterns::line(
    r"(?i)^\s*(?:error|invalid|usage|unknown|.*(?:permission denied|insufficient|not supported|failed))",
);

/// The row of the server among the modules.
const MODULE: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("getmodinfo")],
    RowFormat::new(r"(?i)(?:.*\s)?(?P<state>on|off)(?:\s.*)?", ON_OFF),
);

static DRAC_IV: LineDialect = LineDialect::new(
    MODULE,
    &[ConsoleInput::line("serveraction -d 0 powerup").slow()],
    &[ConsoleInput::line("serveraction -d 0 powerdown").slow()],
    &["exit"],
)
.refuses(REFUSALS);

/// The consoles of `fence_drac`.
pub(crate) static DRAC: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&DRAC_IV))
    .with_prompts(r"['\\[username\\]# ']", &[r"\[{user}\]# "])
    .telnet()
    .plugs(PlugNotation::Single);

/// A server that is being switched (`Powering ON`, `Powering OFF`) is neither on nor off yet.
const STATUS: &str = r"(?i)(?:.*: )?(?P<state>on|off|powering on|powering off)";

static DRAC_5: LineDialect = LineDialect::new(
    ConsoleQuery::new(
        &[ConsoleInput::line("racadm serveraction powerstatus")],
        RowFormat::new(STATUS, ON_OFF),
    ),
    &[ConsoleInput::line("racadm serveraction powerup").slow()],
    &[ConsoleInput::line("racadm serveraction powerdown").slow()],
    &["exit"],
)
.refuses(REFUSALS);

/// The table of a CMC. Its columns are module, presence, power, health and service tag.
const MODULES: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("getmodinfo")],
    RowFormat::new(r"(?i)(?P<plug>\S+)\s+Present\s+(?P<state>\S+)(?:\s.*)?", ON_OFF),
);

static CMC_LINES: LineDialect = LineDialect::new(
    ConsoleQuery::new(
        &[ConsoleInput::line("racadm serveraction powerstatus -m {plug}")],
        RowFormat::new(STATUS, ON_OFF),
    ),
    &[ConsoleInput::line("racadm serveraction powerup -m {plug}").slow()],
    &[ConsoleInput::line("racadm serveraction powerdown -m {plug}").slow()],
    &["exit"],
)
.lists(MODULES)
.refuses(REFUSALS);

/// The table of a DRAC/MC. Its columns are group, an arrow, module, presence, power, health and service tag.
const MODULES_OF_MC: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("getmodinfo")],
    RowFormat::new(r"(?i)(?:\S+\s*)?---->\s*(?P<plug>\S+)\s+Present\s+(?P<state>\S+)(?:\s.*)?", ON_OFF),
);

static MC_LINES: LineDialect = LineDialect::new(
    MODULES_OF_MC,
    &[ConsoleInput::line("racadm serveraction -s {plug} powerup").slow()],
    &[ConsoleInput::line("racadm serveraction -s {plug} powerdown").slow()],
    &["exit"],
)
.lists_all()
.refuses(REFUSALS);

/// The dialect of a chassis, which requires the name of a module.
struct ChassisDialect(&'static LineDialect);

impl ChassisDialect {
    fn check(plug: &ConsolePlug) -> Result<(), AgentFailure> {
        if plug.name.is_empty() {
            return Err(AgentFailure::permanent(
                FailedStep::Options,
                "this is a chassis: name the module (plug, -n)",
            ));
        }
        Ok(())
    }
}

impl ConsoleDialect for ChassisDialect {
    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure> {
        Self::check(plug)?;
        self.0.power(talk, plug)
    }

    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        Self::check(plug)?;
        self.0.set(talk, plug, wanted)
    }

    fn list(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        self.0.list(talk, states)
    }

    fn quit(&self) -> &'static [&'static str] {
        self.0.quit()
    }
}

static CMC: ChassisDialect = ChassisDialect(&CMC_LINES);
static MC: ChassisDialect = ChassisDialect(&MC_LINES);

/// Chooses the dialect by the version in the options, or else by the device's output.
fn choose(talk: &mut ConsoleDialogue<'_, '_>) -> Result<&'static dyn ConsoleDialect, AgentFailure> {
    let shown = talk.opening;
    Ok(match talk.settings.version.as_deref() {
        Some("DRAC CMC") => &CMC,
        Some("DRAC MC") => &MC,
        Some(_) => &DRAC_5,
        None if shown.contains("CMC") => &CMC,
        None if shown.contains("DRAC 5") => &DRAC_5,
        None if shown.contains("DRAC/MC") => &MC,
        None => &DRAC_5,
    })
}

/// The consoles of `fence_drac5`.
pub(crate) static DRAC5: ConsoleKind = ConsoleKind::new(DialectChoice::By(choose))
    .with_prompts(r"['\\$', 'DRAC\\/MC:']", &[r"\$", "DRAC/MC:"])
    .plugs(PlugNotation::Word)
    .optional_plug();
