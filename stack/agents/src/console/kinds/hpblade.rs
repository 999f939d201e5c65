//! HP BladeSystem's Onboard Administrator, and that of Superdome X ("HP BladeSystem Onboard Administrator Command Line
//! Interface User Guide", `show server status`, `poweroff server`).

use crate::{
    console::{
        dialect::ConsoleDialect,
        kind::{ConsoleKind, DialectChoice},
        lines::{ConsoleQuery, LineDialect},
        pattern::regex,
        reading::{ON_OFF, RefusalPatterns, RowFormat, StateWords},
        step::ConsoleInput,
        talk::ConsoleDialogue,
        text::one_line,
    },
    failure::{AgentFailure, FailedStep},
};

const REFUSALS: RefusalPatterns = RefusalPatterns::line(
    r"(?i)^\s*(?:error|invalid|usage|unknown|.*(?:not (?:permitted|allowed|authorized)|permission|denied))",
)
.absent(r"(?i)\bbay is (?:currently )?empty|\bis absent\b|\bis not present\b|\bno (?:server )?blade\b");

const POWER: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show server status {plug}")],
    RowFormat::new(r"Power:\s+(?P<state>\S.*)", ON_OFF)
        .about(r"(?i)(?:Server )?Blade\s+#?(?P<plug>\d+)\s+Status.*"),
);

/// The table of servers. Its columns are bay, name, the address of the iLO, `OK`, power and light.
const SERVERS: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("show server list")],
    RowFormat::new(r"(?P<plug>\d+)\s+(?P<name>.*?)\s+\S+\s+OK\s+(?P<state>\S+)\s+\S.*", ON_OFF),
);

static ENCLOSURE: LineDialect = LineDialect::new(
    POWER,
    &[ConsoleInput::line("poweron server {plug}").slow()],
    &[ConsoleInput::line("poweroff server {plug} force").slow()],
    &["exit"],
)
.lists(SERVERS)
.refuses(REFUSALS);

/// The states of a partition ("HP Superdome 2 Partitioning Administrator Guide", table 3). In other states,
/// such as `DEACTIVATING` and `RESETTING`, a partition may or may not have power.
const RUN_STATES: StateWords =
    StateWords { on: &["UP", "FWBOOT", "EFI", "OSBOOT", "SHUT", "INIT", "RUN_VPARS"], off: &["DOWN"] };

static SUPERDOME: LineDialect = LineDialect::new(
    ConsoleQuery::new(
        &[ConsoleInput::line("parstatus -M -p {plug}")],
        RowFormat::new(r"partition:(?P<plug>\d+)\s+:\w+\s+/(?P<state>\w+)\s.*", RUN_STATES),
    ),
    &[ConsoleInput::line("poweron partition {plug}").slow()],
    &[ConsoleInput::line("poweroff partition {plug} force").slow()],
    &["exit"],
)
.lists(ConsoleQuery::new(
    &[ConsoleInput::line("parstatus -P -M")],
    RowFormat::new(
        r"partition:(?P<plug>\d+)\s+:\w+\s+/(?P<state>\w+)\s+(?::[^:]*){2,3}:(?P<name>.*)",
        RUN_STATES,
    ),
))
.refuses(REFUSALS);

fn choose(talk: &mut ConsoleDialogue<'_, '_>) -> Result<&'static dyn ConsoleDialect, AgentFailure> {
    let shown = talk.send_line("show enclosure info")?;
    let kind = regex(r"(?m)^\s*Enclosure Type:\s*(?P<kind>\w+)");
    match kind.captures(&shown).and_then(|found| found.name("kind")) {
        Some(kind) if kind.as_str().eq_ignore_ascii_case("superdome") => Ok(&SUPERDOME),
        Some(_) => Ok(&ENCLOSURE),
        None => Err(AgentFailure::transient(
            FailedStep::Parse,
            format!("the device does not tell what it is, but says {:?}", one_line(&shown)),
        )),
    }
}

/// The consoles of `fence_hpblade`.
pub(crate) static HP_BLADE: ConsoleKind =
    ConsoleKind::new(DialectChoice::By(choose)).with_prompts("['c7000oa>']", &["c7000oa>"]).eol("\n");
