//! Virtual machines of a host, through the shell of that host: `virsh` of libvirt (virsh(1), `dominfo`) and VirtualBox's
//! `VBoxManage` (VirtualBox manual, "VBoxManage showvminfo", "controlvm").
//!
//! The command in `ssh_options` gives the shell an unmistakable prompt.

use crate::{
    console::{
        dialect::ConsoleDialect,
        kind::{ConsoleKind, DialectChoice},
        lines::{ConsoleQuery, LanguageSwitch, LineDialect},
        pattern::whole_line_regex,
        plug::{ConsolePlug, PlugNotation},
        reading::{PlugTable, RefusalPatterns, RowFormat, StateWords},
        step::ConsoleInput,
        talk::ConsoleDialogue,
        text::one_line,
    },
    failure::{AgentFailure, FailedStep},
    fence::{ListedOutlet, PowerState, WantedState},
};

/// The states of a domain. A domain that is shutting down, sleeping or crashed may still hold its devices, so
/// it is neither on nor off.
const DOMAIN_STATES: StateWords =
    StateWords { on: &["running", "blocked", "idle", "paused"], off: &["shut off"] };

/// The query for a state. Unlike the answer to `domstate`, its answer names the domain.
const DOMAIN: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("{sudo}virsh dominfo {plug}")],
    RowFormat::new(r"State:\s+(?P<state>\S.*)", DOMAIN_STATES)
        .names_itself(r"(?:Id|Name|UUID):\s+(?P<plug>\S.*)"),
);

/// The table of domains. Its columns are a number or a dash, the name and the state.
const DOMAINS: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("{sudo}virsh list --all")],
    RowFormat::new(r"(?:\d+|-)\s+(?P<plug>\S+)\s+(?P<state>\S.*)", DOMAIN_STATES).below(r"(?i)^Id\s+Name\b"),
);

/// Makes virsh answer in English. `LC_ALL=C` would also change the character set, and virsh would then escape names
/// outside ASCII. sudo passes both variables on.
const ENGLISH_SHELL: LanguageSwitch = LanguageSwitch {
    is_english: has_english_states,
    inputs: &[ConsoleInput::line("export LC_ALL=''"), ConsoleInput::line("export LC_MESSAGES=C")],
};

/// Returns whether an answer has the word "State", and only states that virsh(1) lists.
fn has_english_states(answer: &str) -> bool {
    const STATES: [&str; 9] = [
        "running",
        "idle",
        "blocked",
        "paused",
        "in shutdown",
        "shut off",
        "crashed",
        "pmsuspended",
        "no state",
    ];
    let has_state = |line: &&str| {
        let first_word = line.split_whitespace().next().unwrap_or_default();
        ["State:", "-"].contains(&first_word) || first_word.parse::<u32>().is_ok()
    };

    let mut lines_with_states = answer.lines().map(str::trim).filter(has_state);
    answer.contains("State") && lines_with_states.all(|line| STATES.iter().any(|state| line.ends_with(state)))
}

static VIRSH_LINES: LineDialect = LineDialect::new(
    DOMAIN,
    &[ConsoleInput::line("{sudo}virsh start {plug}").slow()],
    &[ConsoleInput::line("{sudo}virsh destroy {plug}").slow()],
    &["quit"],
)
.lists(DOMAINS)
.switches_language(ENGLISH_SHELL)
.refuses(
    RefusalPatterns::line(r"(?i)\berror:|command not found|: not found$|permission denied")
        .absent(r"(?i)^error: failed to get domain"),
);

/// The consoles of `fence_virsh`.
pub(crate) static VIRSH: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&VIRSH_LINES))
    .with_prompts(r"['\\[EXPECT\\]#']", &[r"\[EXPECT\]#"])
    .ssh()
    .with_ssh_options(r#"-t '/bin/bash -c "PS1=\\[EXPECT\\]# /bin/bash --noprofile --norc"'"#)
    .plugs(PlugNotation::Shell);

/// The rows of the list of machines, each with a name and a UUID.
const MACHINES: RowFormat =
    RowFormat::new(r#""(?P<plug>[^"]*)" \{(?P<name>[^}]*)\}"#, StateWords { on: &[], off: &[] });

const VBOX_REFUSALS: RefusalPatterns =
    RefusalPatterns::line(r"(?i)\berror:|command not found|: not found$|permission denied|no such file")
        .absent(r"(?i)error: Could not find a registered machine");

/// The states of a machine (VirtualBox SDK, MachineState). A saved machine resumes where it was when it is
/// started.
const MACHINE_STATES: StateWords =
    StateWords { on: &["running", "paused"], off: &["powered off", "aborted"] };

/// The query for a state. The answer names the machine, and the state is in the line that has a time.
const MACHINE: ConsoleQuery = ConsoleQuery::new(
    &[ConsoleInput::line("{sudo}{program} showvminfo {plug}")],
    RowFormat::new(r"State:\s+(?P<state>\S.*?) \(since .*\)", MACHINE_STATES)
        .names_itself(r"(?:Name|UUID):\s+(?P<plug>\S.*)"),
);

static VBOX_LINES: LineDialect = LineDialect::new(
    MACHINE,
    &[ConsoleInput::line("{sudo}{program} startvm {plug} --type headless").slow()],
    &[ConsoleInput::line("{sudo}{program} controlvm {plug} poweroff").slow()],
    &["exit"],
)
.list_notation(PlugNotation::Quoted)
.refuses(VBOX_REFUSALS);

/// The dialect of VirtualBox. Each line of its list must be a machine. The state of each machine is queried
/// separately, because the list of running machines includes those that are starting and omits those that
/// have moved to another host.
struct VirtualBox;

impl VirtualBox {
    fn machines(talk: &mut ConsoleDialogue<'_, '_>) -> Result<PlugTable, AgentFailure> {
        let input = ConsoleInput::line("{sudo}{program} list vms");
        let answer = talk.send(&input, &ConsolePlug::default(), &VBOX_REFUSALS, &[])?.text;
        let row = whole_line_regex(MACHINES.row);
        let stray = answer.lines().map(str::trim).find(|line| !line.is_empty() && !row.is_match(line));
        match stray {
            None => Ok(MACHINES.read(&answer)),
            Some(line) => Err(AgentFailure::transient(
                FailedStep::Parse,
                format!("a list of machines holds {:?}, which is none", one_line(line)),
            )),
        }
    }
}

impl ConsoleDialect for VirtualBox {
    fn power(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
    ) -> Result<PowerState, AgentFailure> {
        VBOX_LINES.power(talk, plug)
    }

    fn set(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        plug: &ConsolePlug,
        wanted: WantedState,
    ) -> Result<(), AgentFailure> {
        VBOX_LINES.set(talk, plug, wanted)
    }

    fn list(
        &self,
        talk: &mut ConsoleDialogue<'_, '_>,
        states: bool,
    ) -> Result<Option<Vec<ListedOutlet>>, AgentFailure> {
        let mut outlets = Self::machines(talk)?.outlets();
        if states {
            VBOX_LINES.ask_each(talk, &mut outlets)?;
        }
        Ok(Some(outlets))
    }

    fn quit(&self) -> &'static [&'static str] {
        VBOX_LINES.quit()
    }
}

static VIRTUAL_BOX: VirtualBox = VirtualBox;

/// The consoles of `fence_vbox`.
pub(crate) static VBOX: ConsoleKind = ConsoleKind::new(DialectChoice::Always(&VIRTUAL_BOX))
    .with_prompts(r"['\\[EXPECT\\]#']", &[r"\[EXPECT\]#"])
    .ssh()
    .with_ssh_options(
        r#"-t '/bin/bash -c "PS1=\\[EXPECT\\]# HISTFILE=/dev/null /bin/bash --noprofile --norc"'"#,
    )
    .eol("\n")
    .plugs(PlugNotation::Quoted);
