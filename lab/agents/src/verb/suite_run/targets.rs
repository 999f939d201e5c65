//! Decides which agents `test` and `hunt` try on which devices.

use std::collections::BTreeMap;
use std::io::Read;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_corpus::CorpusArgs;
use fencelab_devices::DeviceSpec;
use fencelab_devices::corpus::Corpus;
use fencelab_exec::checkout::Checkout;
use fencelab_exec::programs::find_program;
use fencelab_suites::{AgentChoice, Plan, Suite, agents_for};

use super::args::{SearchArgs, absolute, agent_failure, device_paths};
use super::checkouts::{RunCheckouts, unlisted_agent};

/// The agents and devices that the user has named.
pub(crate) struct TestTargets {
    agents: Vec<AgentChoice>,
    devices: Vec<String>,
    /// Whether `--agent` mixes built-in agents with a whole group of agents. All devices are then tested.
    mixes_groups: bool,
}

/// Returns whether a bare word is the id or the folder of a device.
pub(crate) fn is_device(word: &str, corpus: &Corpus) -> bool {
    Path::new(word).join("device.toml").is_file() || corpus.find(word).is_ok()
}

impl TestTargets {
    /// Sorts the bare words into agents and devices, and adds those of `--agent` and `--device`.
    pub(crate) fn new(
        words: &[String],
        agents: &[AgentChoice],
        devices: &[String],
        corpus: &CorpusArgs,
    ) -> Result<Self, VerbError> {
        let mixes_groups =
            agents.iter().any(is_builtin) && agents.iter().any(|choice| base_name(choice).is_none());
        let mut targets = TestTargets { agents: Vec::new(), devices: Vec::new(), mixes_groups };
        let corpus = corpus.all()?;
        for word in words {
            // A word is a device if one has this id or folder, and otherwise an agent if it looks like one.
            let Ok(choice) = word.parse::<AgentChoice>();
            let path = Path::new(word);
            if is_device(word, &corpus) {
                targets.devices.push(word.clone());
            } else if Checkout::is_needed_for(path) || is_agent(&choice) {
                targets.agents.push(choice);
            } else if let Err(error) = corpus.find(word)
                && !path.exists()
                && !looks_like_id(word)
            {
                let missing = match std::path::absolute(path) {
                    Ok(path) if word.contains('/') => format!("there is no file {}", path.display()),
                    _ => format!("there is no program `{word}`"),
                };
                let words = format!("`{word}` is neither an agent nor a device: {missing}, and {error}");
                return Err(VerbError::new(ExitKind::Input, words));
            } else {
                // Loading it as a device explains what it lacks, or how to make a device of it.
                targets.devices.push(word.clone());
            }
        }
        targets.agents = targets.agents.into_iter().chain(agents.iter().cloned()).map(absolute).collect();
        targets.devices.extend_from_slice(devices);
        Ok(targets)
    }

    /// Puts them into a plan, whose agents stay if none was named. Returns the checkouts that its agents come from.
    pub(crate) fn fill(mut self, plan: &mut Plan, search: &SearchArgs) -> Result<RunCheckouts, VerbError> {
        let devices = search.corpus.devices(&self.devices)?;
        plan.paths = device_paths(&self.devices, &devices);
        let mut checkouts = RunCheckouts::take_from(&mut self.agents, search)?;
        // With a checkout, the agents are chosen first, and only the devices that have one of them are kept.
        if !checkouts.chosen.is_empty() {
            let are_named = !self.devices.is_empty();
            plan.agents = checkouts.prepare(&devices, are_named, search)?;
            for choice in self.agents {
                plan.agents.push(if are_named { choice } else { where_listed(&devices, choice)? });
            }
            plan.devices.clear();
            for spec in devices {
                if !agents_for(&spec, &plan.agents).map_err(agent_failure)?.is_empty() {
                    plan.devices.push(spec);
                }
            }
            return Ok(checkouts);
        }

        // Without a checkout, the agents are the named ones, or else the defaults of the plan.
        let agents = if self.agents.is_empty() { std::mem::take(&mut plan.agents) } else { self.agents };
        plan.needs_all_agents = agents.iter().any(|choice| base_name(choice).is_some());
        // The devices of a user's own corpus need not list the agent that is written for them.
        let is_listed = |name: String| devices.iter().any(|spec| spec.agents.contains(&name));
        let takes_all = search.corpus.corpus.is_some() && !agents.iter().filter_map(base_name).any(is_listed);
        // If no device is named, each named agent is usually tried only on the devices that list it.
        (plan.devices, plan.agents) = if self.devices.is_empty() && !takes_all && !self.mixes_groups {
            match_agents_to_devices(devices, agents)?
        } else {
            (devices, agents)
        };
        if self.devices.is_empty() && plan.needs_all_agents && plan.devices.len() > 1 {
            let count = plan.devices.len();
            eprintln!(
                "No device was named, so {count} are tested. `--device ID` chooses one, and `fencelab list` shows them."
            );
        }

        let mut tried = 0;
        for spec in &plan.devices {
            tried += agents_for(spec, &plan.agents).map_err(agent_failure)?.len();
        }
        // The regression suite compares a device with its recordings, which needs no agent.
        let needs_no_agent =
            plan.suites == [Suite::Regression] && plan.devices.iter().any(|spec| !spec.evidence.is_empty());
        if tried == 0 && !needs_no_agent {
            let words = "no agent for these devices is on this machine; install one, or name one with --agent (`fencelab list agents` \
                         shows them)";
            return Err(VerbError::new(ExitKind::Input, words));
        }
        Ok(checkouts)
    }
}

/// Limits an agent that was named to the devices that list it.
fn where_listed(devices: &[Arc<DeviceSpec>], choice: AgentChoice) -> Result<AgentChoice, VerbError> {
    let Some(name) = base_name(&choice) else { return Ok(choice) };
    let spec =
        devices.iter().find(|spec| spec.agents.contains(&name)).ok_or_else(|| unlisted_agent(&name))?;
    let agent = agents_for(spec, std::slice::from_ref(&choice)).map_err(agent_failure)?.pop();
    Ok(agent.map_or(choice, AgentChoice::Listed))
}

/// Returns whether a word names a program, or is meant to.
fn is_agent(choice: &AgentChoice) -> bool {
    let has_agent_name = base_name(choice).is_some_and(|name| name.starts_with("fence_"));
    match choice {
        AgentChoice::Builtin | AgentChoice::BuiltinNamed(_) | AgentChoice::Found => true,
        AgentChoice::Listed(_) | AgentChoice::Exact(_) => true,
        AgentChoice::Named(name) => has_agent_name || find_program(name).is_some(),
        AgentChoice::Path(path) => match path.metadata() {
            Ok(data) => {
                data.is_file()
                    && (has_agent_name || data.permissions().mode() & 0o111 != 0 || is_script(path))
            }
            Err(_) => has_agent_name,
        },
    }
}

fn is_builtin(choice: &AgentChoice) -> bool {
    matches!(choice, AgentChoice::Builtin | AgentChoice::BuiltinNamed(_))
}

fn is_script(path: &Path) -> bool {
    let mut start = [0; 2];
    std::fs::File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == *b"#!"
}

/// Returns whether a word that names no file has the form `vendor/model`.
fn looks_like_id(word: &str) -> bool {
    word.split('/').count() == 2 && !word.starts_with(['.', '/']) && !Path::new(word).exists()
}

/// Chooses the devices and agents if no device was named: each named agent is tried on the devices that list
/// it.
///
/// A plan tries each choice on each of its devices. Where the agents are for different devices, each device therefore gets its own
/// list of agents, and the plan chooses by that list.
fn match_agents_to_devices(
    devices: Vec<Arc<DeviceSpec>>,
    choices: Vec<AgentChoice>,
) -> Result<(Vec<Arc<DeviceSpec>>, Vec<AgentChoice>), VerbError> {
    let named: Vec<(&AgentChoice, String)> =
        choices.iter().filter_map(|choice| Some((choice, base_name(choice)?))).collect();
    if named.is_empty() {
        return Ok((devices, choices));
    }
    for (choice, name) in &named {
        // No device lists a missing agent either, but the error should say that it is missing.
        check_agent_exists(&devices, choice)?;
        if !devices.iter().any(|spec| spec.agents.contains(name)) {
            return Err(unlisted_agent(name));
        }
    }
    // A choice without a name stands for a group, such as `external`. Every device is kept for a group.
    let all_named = named.len() == choices.len();
    let lists = |spec: &DeviceSpec| -> Vec<String> {
        named.iter().map(|(_, name)| name).filter(|name| spec.agents.contains(name)).cloned().collect()
    };
    let wanted: Vec<Arc<DeviceSpec>> =
        devices.into_iter().filter(|spec| !all_named || !lists(spec).is_empty()).collect();
    // If each remaining device lists all agents, the choices need no change.
    if all_named && wanted.iter().all(|spec| lists(spec).len() == named.len()) {
        return Ok((wanted, choices));
    }
    // Otherwise the list of agents of each device is rewritten, and the plan takes the agents from those lists. It
    // finds only external agents that way.
    if choices.iter().any(is_builtin) {
        let words = "these built-in and external agents are for different devices; name the devices with --device, or test the \
                     agents one after another";
        return Err(VerbError::new(ExitKind::Input, words));
    }
    let mut words_by_name: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for (choice, name) in &named {
        // A path is kept, so that exactly this program is found.
        let word = match choice {
            AgentChoice::Path(path) => path.display().to_string(),
            _ => name.clone(),
        };
        words_by_name.entry(name.clone()).or_default().push(word);
    }
    let narrowed = wanted.iter().map(|spec| {
        let mut spec = DeviceSpec::clone(spec);
        let requested = spec.agents.iter().filter_map(|name| words_by_name.get(name)).flatten().cloned();
        let listed = if all_named { Vec::new() } else { spec.agents.clone() };
        spec.agents = requested.chain(listed).collect();
        Arc::new(spec)
    });
    Ok((narrowed.collect(), vec![AgentChoice::Found]))
}

/// Refuses an agent that was named and is not there.
fn check_agent_exists(devices: &[Arc<DeviceSpec>], choice: &AgentChoice) -> Result<(), VerbError> {
    if let Some(spec) = devices.first() {
        agents_for(spec, std::slice::from_ref(choice)).map_err(agent_failure)?;
    }
    Ok(())
}

/// Returns the name under which devices list an agent that was named explicitly.
fn base_name(choice: &AgentChoice) -> Option<String> {
    match choice {
        AgentChoice::Named(name) | AgentChoice::BuiltinNamed(name) => Some(name.clone()),
        AgentChoice::Path(path) => path.file_name().map(|name| name.to_string_lossy().into_owned()),
        AgentChoice::Listed(agent) | AgentChoice::Exact(agent) => Some(agent.name().to_owned()),
        AgentChoice::Builtin | AgentChoice::Found => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn spec(id: &str, agents: &[&str]) -> Arc<DeviceSpec> {
        let corpus = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
        let mut spec =
            DeviceSpec::clone(&fencelab_devices::corpus::find(&corpus, "generic/ipmi-2.0").unwrap());
        spec.id = id.to_owned();
        spec.agents = agents.iter().map(|name| (*name).to_owned()).collect();
        Arc::new(spec)
    }

    #[test]
    fn a_named_agent_is_hunted_where_its_name_is_listed() {
        let devices =
            || vec![spec("v/one", &["sh"]), spec("v/two", &["sh", "cat"]), spec("v/three", &["ls"])];
        let named = |name: &str| AgentChoice::Named(name.to_owned());
        let (specs, choices) = match_agents_to_devices(devices(), vec![named("sh")]).unwrap();
        assert_eq!(specs.iter().map(|spec| spec.id.as_str()).collect::<Vec<_>>(), ["v/one", "v/two"]);
        assert_eq!(choices, [named("sh")], "so that it is tried in full");

        let path = AgentChoice::Path("/bin/cat".into());
        let (specs, choices) = match_agents_to_devices(devices(), vec![named("sh"), path]).unwrap();
        let lists: Vec<Vec<String>> = specs.iter().map(|spec| spec.agents.clone()).collect();
        assert_eq!(lists, [vec!["sh"], vec!["sh", "/bin/cat"]]);
        assert_eq!(choices, [AgentChoice::Found]);
        let programs = agents_for(&specs[1], &choices).unwrap();
        assert_eq!(programs.len(), 2, "{programs:?}");
        assert!(programs.contains(&fencelab_suites::Agent::External("/bin/cat".into())), "{programs:?}");

        let error = match_agents_to_devices(devices(), vec![named("sed")]).unwrap_err();
        assert!(error.error.to_string().contains("--device"), "{}", error.error);
    }
}
