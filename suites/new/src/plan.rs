//! What is still to be recorded.

use fencelab_base::fnv;
use fencelab_devices::Power;
use fencelab_suites::Action;

use crate::agent::RealAgent;
use crate::error::Error;
use crate::folder::DraftFolder;
use crate::options::RecordingOptions;
use crate::plug::ONLY_PLUG;

/// Calls of the agent that are saved together or not at all.
#[derive(Clone, Debug, PartialEq)]
pub enum Round {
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
    pub fn name(&self) -> String {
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
    pub fn is_trial(&self) -> bool {
        matches!(self, Self::MissingPlug | Self::WrongLogin)
    }

    fn switches(&self) -> bool {
        matches!(self, Self::Switch(_) | Self::Disable | Self::Reboot(_))
    }
}

fn for_file_name(name: &str) -> String {
    if name.len() <= 16 && name.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return name.to_owned();
    }
    format!("{:08x}", fnv::hash_words([name]) as u32)
}

/// The rounds that the folder lacks.
pub struct RecordingPlan {
    /// The plugs that may be switched. There is at least one.
    pub plugs: Vec<String>,
    pub rounds: Vec<Round>,
    /// The state of the plugs as the user has given it.
    pub state: Option<Power>,
}

impl RecordingPlan {
    pub fn new(options: &RecordingOptions, agent: &RealAgent, folder: &DraftFolder) -> Result<Self, Error> {
        if !agent.has_off_and_on() && !disables_as_off(agent) {
            let words = format!(
                "{} lacks `off` or `on`, so a plug could not be switched back. If it has both, add them to its \
                 metadata. Otherwise restore the plug by hand, and record each call with `fencelab record`",
                agent.name()
            );
            return Err(Error::Refused(words));
        }
        if options.wrong_login && !can_log_in_wrongly(agent) {
            let words = "--wrong-login needs an agent with `status`, and a password among its options";
            return Err(Error::Usage(words.to_owned()));
        }

        let reads = [Action::List, Action::ListStatus, Action::Monitor].into_iter();
        let mut rounds = Vec::from_iter(reads.filter(|action| agent.has(*action)).map(Round::Read));
        if agent.has(Action::Status)
            && !agent.plugs.is_empty()
            && options.missing_plug.as_deref() != Some("none")
        {
            rounds.push(Round::MissingPlug);
        }
        let mut plan = Self { plugs: Vec::new(), rounds, state: options.state };
        for plug in agent.plugs.iter().map(String::as_str).chain(agent.plugs.is_empty().then_some(ONLY_PLUG))
        {
            plan.add_plug(plug);
        }
        if let Some((plug, power)) =
            folder.notes.unrestored.iter().find(|(plug, _)| !plan.plugs.contains(plug))
        {
            let words = format!("an earlier run did not switch plug {plug} back {power}; add it to --plug");
            return Err(Error::Refused(words));
        }

        plan.rounds.extend((agent.has_off_and_on() && disables_as_off(agent)).then_some(Round::Disable));
        if agent.has(Action::Reboot) {
            let methods = agent.methods();
            plan.rounds.extend(methods.is_empty().then_some(Round::Reboot(None)));
            plan.rounds.extend(methods.into_iter().map(Some).map(Round::Reboot));
        }
        plan.rounds.extend(options.wrong_login.then_some(Round::WrongLogin));

        // The agent may have changed, so the made-up plug is tried again before anything is switched.
        let is_missing = |round: &Round| options.force || !folder.has_round(&round.name());
        let will_switch = plan.rounds.iter().any(|round| round.switches() && is_missing(round));
        plan.rounds.retain(|round| is_missing(round) || will_switch && *round == Round::MissingPlug);
        Ok(plan)
    }

    /// Adds a plug that may be switched, with its round.
    pub fn add_plug(&mut self, plug: &str) {
        if !self.plugs.iter().any(|known| known == plug) {
            self.plugs.push(plug.to_owned());
            let before_wrong_login = self.rounds.partition_point(|round| *round != Round::WrongLogin);
            self.rounds.insert(before_wrong_login, Round::Switch(plug.to_owned()));
        }
    }

    pub fn first_plug(&self) -> &str {
        self.plugs.first().map_or(ONLY_PLUG, String::as_str)
    }

    pub fn is_empty(&self, folder: &DraftFolder) -> bool {
        self.rounds.is_empty() && folder.notes.unrestored.is_empty()
    }
}

/// Only for a fabric agent are `disable` and `enable` known to mean off and on.
pub fn disables_as_off(agent: &RealAgent) -> bool {
    agent.has(Action::Disable) && agent.has(Action::Enable) && !agent.has(Action::Reboot)
}

pub fn can_log_in_wrongly(agent: &RealAgent) -> bool {
    agent.has(Action::Status) && agent.login.is_replaceable
}
