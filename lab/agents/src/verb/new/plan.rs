//! What is still to be recorded, and the user's consent to it.

use fencelab_base::fnv;
use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::harmless;
use fencelab_devices::Power;
use fencelab_suites::{Action, plug_trial};

use super::agent::RealAgent;
use super::args::{NewArgs, parse_plug};
use super::folder::DraftFolder;
use super::listing::parse_state;
use crate::protocol::LinkName;
use crate::questions::Questions;

/// The name of the plug of a device that has only one.
pub(super) const ONLY_PLUG: &str = "";

/// Calls of the agent that are saved together or not at all.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Round {
    /// An action that only reads.
    Read(Action),
    /// This plug goes to its other state and back.
    Switch(String),
    /// The first plug goes to its other state and back, with `disable` and `enable`.
    Disable,
    /// The first plug is rebooted, with this method.
    Reboot(Option<String>),
    MissingPlug,
    WrongLogin,
}

impl Round {
    /// Returns the beginning of the names of its files.
    pub(super) fn name(&self) -> String {
        match self {
            Self::Read(action) => action.to_string(),
            Self::Switch(plug) if plug == ONLY_PLUG => "plug".to_owned(),
            Self::Switch(plug) => format!("plug-{}", for_file_name(plug)),
            Self::Disable => "disable".to_owned(),
            Self::Reboot(None) => "reboot".to_owned(),
            Self::Reboot(Some(method)) => format!("reboot-{}", for_file_name(method)),
            Self::MissingPlug => "missing-plug".to_owned(),
            Self::WrongLogin => "wrong-login".to_owned(),
        }
    }

    /// Returns whether the device is meant to refuse it.
    pub(super) fn is_trial(&self) -> bool {
        matches!(self, Self::MissingPlug | Self::WrongLogin)
    }

    fn switches(&self) -> bool {
        matches!(self, Self::Switch(_) | Self::Disable | Self::Reboot(_))
    }

    fn describe(&self, first_plug: &str) -> String {
        match self {
            Self::Read(action) => format!("call `{action}`"),
            Self::Switch(plug) => format!("SWITCH {} off and on", describe_plug(plug)),
            Self::Disable => format!("SWITCH {} with `disable` and `enable`", describe_plug(first_plug)),
            Self::Reboot(None) => format!("REBOOT {}", describe_plug(first_plug)),
            Self::Reboot(Some(method)) => {
                format!("REBOOT {} with method={method}", describe_plug(first_plug))
            }
            Self::MissingPlug => "ask for the status of a plug that does not exist".to_owned(),
            Self::WrongLogin => "log in once with a wrong password".to_owned(),
        }
    }
}

fn for_file_name(name: &str) -> String {
    if name.len() <= 16 && name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return name.to_owned();
    }
    format!("{:08x}", fnv::hash_words([name]) as u32)
}

pub(super) fn describe_plug(plug: &str) -> String {
    if plug == ONLY_PLUG { "the machine".to_owned() } else { format!("plug {plug}") }
}

/// The rounds that the folder lacks.
pub(super) struct RecordingPlan {
    /// The plugs that may be switched. There is at least one.
    pub(super) plugs: Vec<String>,
    pub(super) rounds: Vec<Round>,
    /// The state of the plugs as the user has given it.
    pub(super) state: Option<Power>,
}

impl RecordingPlan {
    pub(super) fn new(args: &NewArgs, agent: &RealAgent, folder: &DraftFolder) -> Result<Self, VerbError> {
        if !agent.has_off_and_on() && !disables_as_off(agent) {
            let words = format!(
                "{} lacks `off` or `on`, so a plug could not be switched back. If it has both, add them to its \
                 metadata. Otherwise restore the plug by hand, and record each call with `fencelab record`",
                agent.name()
            );
            return Err(VerbError::new(ExitKind::Refused, words));
        }
        if args.wrong_login && !can_log_in_wrongly(agent) {
            let words = "--wrong-login needs an agent with `status`, and a password among its options";
            return Err(VerbError::new(ExitKind::Usage, words));
        }

        let reads = [Action::List, Action::ListStatus, Action::Monitor].into_iter();
        let mut rounds = Vec::from_iter(reads.filter(|action| agent.has(*action)).map(Round::Read));
        if agent.has(Action::Status)
            && !agent.plugs.is_empty()
            && args.missing_plug.as_deref() != Some("none")
        {
            rounds.push(Round::MissingPlug);
        }
        let mut plan = Self { plugs: Vec::new(), rounds, state: args.state };
        for plug in agent.plugs.iter().map(String::as_str).chain(agent.plugs.is_empty().then_some(ONLY_PLUG))
        {
            plan.add_plug(plug);
        }
        if let Some((plug, power)) =
            folder.notes.unrestored.iter().find(|(plug, _)| !plan.plugs.contains(plug))
        {
            let words = format!("an earlier run did not switch plug {plug} back {power}; add it to --plug");
            return Err(VerbError::new(ExitKind::Refused, words));
        }

        plan.rounds.extend((agent.has_off_and_on() && disables_as_off(agent)).then_some(Round::Disable));
        if agent.has(Action::Reboot) {
            let methods = agent.methods();
            plan.rounds.extend(methods.is_empty().then_some(Round::Reboot(None)));
            plan.rounds.extend(methods.into_iter().map(Some).map(Round::Reboot));
        }
        plan.rounds.extend(args.wrong_login.then_some(Round::WrongLogin));

        // The agent may have changed, so the made-up plug is tried again before anything is switched.
        let is_missing = |round: &Round| args.force || !folder.has_round(&round.name());
        let will_switch = plan.rounds.iter().any(|round| round.switches() && is_missing(round));
        plan.rounds.retain(|round| is_missing(round) || will_switch && *round == Round::MissingPlug);
        Ok(plan)
    }

    fn add_plug(&mut self, plug: &str) {
        if !self.plugs.iter().any(|known| known == plug) {
            self.plugs.push(plug.to_owned());
            let before_wrong_login = self.rounds.partition_point(|round| *round != Round::WrongLogin);
            self.rounds.insert(before_wrong_login, Round::Switch(plug.to_owned()));
        }
    }

    pub(super) fn first_plug(&self) -> &str {
        self.plugs.first().map_or(ONLY_PLUG, String::as_str)
    }

    pub(super) fn is_empty(&self, folder: &DraftFolder) -> bool {
        self.rounds.is_empty() && folder.notes.unrestored.is_empty()
    }

    /// Shows the plan, and fails unless the user agrees. Even a `status` must wait for this, because an agent
    /// that misreads its options reboots.
    pub(super) fn agree(
        &mut self,
        args: &NewArgs,
        agent: &RealAgent,
        folder: &DraftFolder,
        questions: &mut Questions,
    ) -> Result<(), VerbError> {
        if !args.yes && questions.has_terminal() && folder.notes.rounds.is_empty() {
            self.offer_more(args, agent, questions)?;
        }
        self.plugs.iter().try_for_each(|plug| agent.check_serves(plug))?;
        if self.state.is_none() && !agent.has(Action::Status) {
            let question =
                format!("{} cannot read the power state. Are the plugs on or off now?", agent.name());
            let state = parse_state(&questions.ask(&question, "--state")?);
            self.state = Some(state.ok_or_else(|| VerbError::new(ExitKind::Usage, "answer `on` or `off`"))?);
        }

        self.print(args, agent, folder);
        if args.yes || questions.confirm("Is that safe?", "--yes")? {
            return Ok(());
        }
        Err(VerbError::new(ExitKind::Refused, "nothing was switched"))
    }

    fn offer_more(
        &mut self,
        args: &NewArgs,
        agent: &RealAgent,
        questions: &mut Questions,
    ) -> Result<(), VerbError> {
        if args.plug.len() == 1 {
            let plug = questions.ask(
                "With a second spare plug, the emulated device is more accurate. Type its name, or press Enter:",
                "--plug",
            )?;
            if !["", "n", "no", "none"].contains(&plug.as_str()) {
                self.add_plug(&parse_plug(&plug).map_err(|why| VerbError::new(ExitKind::Usage, why))?);
            }
        }

        let question = "Try one wrong password? Some devices then lock the account.";
        if !args.wrong_login && can_log_in_wrongly(agent) && questions.confirm(question, "--wrong-login")? {
            self.rounds.push(Round::WrongLogin);
        }
        Ok(())
    }

    fn print(&self, args: &NewArgs, agent: &RealAgent, folder: &DraftFolder) {
        eprintln!("On the real device {}, {} will:", args.device, agent.name());
        if let Some(power) = self.state {
            let name = describe_plug(self.first_plug());
            eprintln!(
                "  SWITCH {} {power} if no state can be read (you said that it is {power} already)",
                harmless(&name)
            );
        }
        for (plug, power) in &folder.notes.unrestored {
            eprintln!(
                "  SWITCH {} back {power}, as it was before an earlier run",
                harmless(&describe_plug(plug))
            );
        }
        for round in &self.rounds {
            eprintln!("  {}", harmless(&round.describe(self.first_plug())));
        }

        if let [plug] = self.plugs.as_slice()
            && plug != ONLY_PLUG
            && agent.has(Action::Status)
            && plug_trial::is_harmless()
            && self.rounds.contains(&Round::Switch(plug.clone()))
        {
            eprintln!(
                "  ask for the status of a second plug, which is never switched, and of any other that a command may reach"
            );
        }

        print_left_out(agent);
        if args.link == Some(LinkName::Command) {
            eprintln!(
                "The agent keeps access to this machine's network, because the programs that it runs must reach the device."
            );
        }
        if agent.metadata.is_none() {
            eprintln!("The agent prints no metadata, so the usual actions are tried.");
        }
        if agent.plug_option().is_none()
            && let Some(option) =
                agent.call.options.iter().find(|it| it.value == "{plug}" && !it.name.is_empty())
        {
            eprintln!("The agent gets the plug in its option `{}`.", option.name);
        }
        eprintln!("Each plug is restored to its original state, even after a failure or Ctrl-C.");
    }
}

/// Only for a fabric agent are `disable` and `enable` known to mean off and on.
fn disables_as_off(agent: &RealAgent) -> bool {
    agent.has(Action::Disable) && agent.has(Action::Enable) && !agent.has(Action::Reboot)
}

fn print_left_out(agent: &RealAgent) {
    if agent.has(Action::Diag) {
        eprintln!("`diag` is left out, because it crashes the node, and that cannot be undone.");
    }
    for action in [Action::Disable, Action::Enable] {
        if agent.has(action) && !disables_as_off(agent) {
            eprintln!("`{action}` is left out, because it may change more than `off` and `on` can restore.");
        }
    }
}

fn can_log_in_wrongly(agent: &RealAgent) -> bool {
    agent.has(Action::Status) && agent.login.is_replaceable(&agent.call)
}
