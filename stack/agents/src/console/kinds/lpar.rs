//! Logical partitions of IBM Power servers, through an HMC or IVM ("HMC commands", `lssyscfg`, `chsysstate`).
//!
//! `Not Activated` is the only state in which a partition has no power. The oldest consoles call it `Ready`.
//! A partition that is starting, shutting down, migrated, suspended or in error is neither on nor off.

use crate::{
    console::{
        dialect::ConsoleDialect,
        kind::{ConsoleKind, DialectChoice},
        lines::{ConsoleQuery, LineDialect},
        pattern::contains_pattern,
        plug::{ConsolePlug, PlugNotation},
        reading::{RefusalPatterns, RowFormat, StateWords},
        step::ConsoleInput,
        talk::ConsoleDialogue,
    },
    failure::AgentFailure,
    fence::{ListedOutlet, PowerState, WantedState},
};

const STATES: StateWords = StateWords { on: &["Running", "Open Firmware"], off: &["Not Activated"] };

/// The states of HMC version 3, in which `Ready` means ready to be activated. They were not checked against
/// its guide (SA38-0590).
const STATES_3: StateWords =
    StateWords { on: &["Running", "Open Firmware"], off: &["Ready", "Not Activated"] };

const REFUSALS: RefusalPatterns = RefusalPatterns::line(
    r"^HSC[A-Z0-9]+|^VIOSE\w+|(?i)^\s*(?:usage|invalid|.*(?:not found|permission denied|not authorized|is busy))",
)
.absent(r"^HSCL8012\b|(?i)^(?:the|a) partition .*was not found|^no results were found");

const OFF: &[ConsoleInput] =
    &[ConsoleInput::line("chsysstate -o shutdown -r lpar --immed -m {managed} -n {plug}").slow()];

/// The order for a system that another console also manages. That console chooses the profile.
const ON_CO_MANAGED: &[ConsoleInput] =
    &[ConsoleInput::line("chsysstate -o on -r lpar -m {managed} -n {plug}").slow()];

const ON: &[ConsoleInput] = &[ConsoleInput::line(
    "chsysstate -o on -r lpar -m {managed} -n {plug} -f `lssyscfg -r lpar -F curr_profile  -m {managed} --filter \"lpar_names={plug}\"`",
)
.slow()];

/// The query for all attributes, of which the name is the first. An attribute whose value has commas is
/// quoted together with its name.
const PARTITION: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("lssyscfg -r lpar -m {managed} --filter 'lpar_names={plug}'")],
    RowFormat::new(
        r#"name=(?P<plug>[^,"]*),(?:(?:"[^"]*"|[^,"]*),)*?state=(?P<state>[^,"]*)(?:,.*)?"#,
        STATES,
    ),
);

/// The command that ends the session, as in ClusterLabs' agent.
const QUIT: &[&str] = &["quit"];

static HMC_4: LineDialect = LineDialect::new(PARTITION, ON, OFF, QUIT)
    .lists(ConsoleQuery::new(
        &[ConsoleInput::line("lssyscfg -r lpar -m {managed} -F name:state")],
        RowFormat::new(r"(?P<plug>[^:\s]+):(?P<state>[^:]+)", STATES),
    ))
    .refuses(REFUSALS);

static IVM: LineDialect = LineDialect::new(PARTITION, ON, OFF, QUIT)
    .lists(ConsoleQuery::new(
        &[ConsoleInput::line("lssyscfg -r lpar -m {managed} -F name,state")],
        RowFormat::new(r"(?P<plug>[^,\s]+),(?P<state>[^,]+)", STATES),
    ))
    .refuses(REFUSALS);

static HMC_3: LineDialect = LineDialect::new(
    ConsoleQuery::new(
        &[ConsoleInput::line("lssyscfg -r lpar -m {managed} -n {plug} -F name,state")],
        RowFormat::new(r"(?P<plug>[^,]+),(?P<state>[^,]+)(?:,.*)?", STATES_3),
    ),
    &[ConsoleInput::line("chsysstate -o on -r lpar -m {managed} -n {plug}").slow()],
    &[ConsoleInput::line("chsysstate -o off -r lpar -m {managed} -n {plug}").slow()],
    QUIT,
)
.lists(ConsoleQuery::new(
    &[ConsoleInput::line("query_partition_names -m {managed}")],
    RowFormat::new(r"(?P<plug>[^-\s,:][^\s,:]*)", STATES),
))
.refuses(REFUSALS);

/// The dialect of an HMC of version 4 or later, or of IVM.
struct HmcDialect(&'static LineDialect);

static CONSOLE: HmcDialect = HmcDialect(&HMC_4);
static MANAGER: HmcDialect = HmcDialect(&IVM);

impl ConsoleDialect for HmcDialect {
    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure> {
        self.0.power(talk, plug)
    }

    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        if wanted == WantedState::On {
            let shown =
                talk.send(&ConsoleInput::line("lscomgmt -m {managed}").may_fail(), plug, &REFUSALS, &[])?;
            if contains_pattern(r"(?i)\bcurr_master_mtms=[^,\s]", &shown.text) {
                talk.send_all(ON_CO_MANAGED, plug, &REFUSALS, &[])?;
                return Ok(());
            }
        }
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
        QUIT
    }
}

fn choose(talk: &mut ConsoleDialogue<'_, '_>) -> Result<&'static dyn ConsoleDialect, AgentFailure> {
    Ok(match talk.settings.version.as_deref() {
        Some("3") => &HMC_3,
        Some("ivm") => &MANAGER,
        _ => &CONSOLE,
    })
}

/// The consoles of `fence_lpar`.
pub(crate) static LPAR: ConsoleKind = ConsoleKind::new(DialectChoice::By(choose))
    .with_prompts(r"[':~>', ']\\$', '\\$ ']", &[":~>", r"\]\$", r"\$ "])
    .ssh()
    .eol("\n")
    .plugs(PlugNotation::Word)
    .managed();
