//! Which hunt a journal belongs to: its options, its devices by id, and its agents with their programs.
//!
//! The content of a device's description is not part of the identity. It may change, and the hunt still
//! continues.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Map, Value, json};

use super::JournalError;
use super::format::{JournalHead, StoredDevice, StoredDevices, VERSION};
use crate::model::agent::Agent;
use crate::model::environment::AgentVariables;
use crate::model::property::Property;
use crate::search::pair::TestPair;
use crate::search::plan::Plan;
use fencelab_base::fnv;

/// Marks the checksum of a template. Earlier releases computed it in another way, and wrote no mark.
const OF_FILES: &str = "files:";

/// The first difference by which a journal belongs to another hunt.
#[derive(Debug, Eq, PartialEq, thiserror::Error)]
pub(crate) enum HuntMismatch {
    #[error("it was written with --{name} {value}")]
    WithOption { name: String, value: String },
    #[error("it was written without --{0}")]
    WithoutOption(String),
    #[error("it was written for the device {0}")]
    OtherDevice(String),
    #[error("the agent {0} has changed since it was written")]
    ChangedAgent(String),
    #[error("it was written for {} on {device}", agents.join(", "))]
    OtherAgents { agents: Vec<String>, device: String },
    /// Version 1 describes its seed and its number of agents on devices in one text.
    #[error("it was written with {0}")]
    OtherHead(String),
    /// Version 1 names an agent on a device in one text.
    #[error("it was written for {0}")]
    OtherTarget(String),
    /// Version 1 does not store these options, but its results show that they differed.
    #[error("it was written with another --action or --property")]
    OtherFilter,
}

/// Returns the first line of a journal for this hunt.
///
/// # Errors
/// An agent cannot be read, so that a change of it could not be noticed.
pub(super) fn head(plan: &Plan, pairs: &[TestPair]) -> Result<JournalHead, JournalError> {
    let (mode, login, service) = plan.call;
    let (shard, shard_count) = plan.shard;
    let options = [
        ("seed", json!(plan.seed)),
        ("shard", json!(format!("{shard}/{shard_count}"))),
        ("property", json!(plan.property)),
        ("action", json!(plan.action)),
        ("power", json!(plan.power)),
        ("plug", json!(plan.plugs)),
        ("option", json!(plan.options)),
        // The value of a variable that was not typed may be a secret, so not even a checksum of it is stored.
        ("env", json!(plan.environment.arguments().collect::<Vec<_>>())),
        ("shape", json!(plan.shape)),
        ("impostor", json!(plan.impostor)),
        ("by-name", json!(plan.by_name)),
        ("argv", json!(mode == crate::model::case::OptionMode::Argv)),
        ("login", json!(login.name())),
        ("service", json!(service)),
        ("call", json!(plan.details)),
    ];
    let absent = [json!(null), json!(false), json!(""), json!([]), json!({})];
    let given = options.into_iter().filter(|(_, value)| !absent.contains(value));
    let mut devices = StoredDevices::new();
    let mut fingerprints = BTreeMap::new();
    for TestPair { spec, subject, .. } in pairs {
        let device = devices.entry(spec.id.clone()).or_insert_with(|| StoredDevice {
            description: description(&|name| spec.folder.read(name).ok()),
            agents: BTreeMap::new(),
            fingerprints: BTreeMap::new(),
            properties: Property::ALL.iter().map(Property::to_string).collect(),
        });
        let program = match &subject.agent {
            Agent::Builtin(_) => None,
            Agent::Prepared { origin, .. } if origin.is_template() => {
                Some(format!("{OF_FILES}{}", origin.checksum))
            }
            Agent::External(path) | Agent::Prepared { path, .. } => Some(checksum(
                &std::fs::read(path).map_err(|error| JournalError::Agent(path.clone(), error))?,
            )),
        };
        if program.is_some() {
            let sum = fingerprints
                .entry(&subject.agent)
                .or_insert_with(|| subject.fingerprint().checksum_with_dependencies());
            device.fingerprints.insert(subject.agent.to_string(), sum.clone());
        }
        device.agents.insert(subject.agent.to_string(), program);
    }
    Ok(JournalHead {
        fencelab_journal: VERSION,
        by: format!("fencelab {}", env!("CARGO_PKG_VERSION")),
        hunt: given.map(|(name, value)| (name.to_owned(), value)).collect(),
        devices,
    })
}

/// Returns a checksum of the values in a `device.toml`, and of the files that the device answers from. Comments, layout and the order
/// of keys do not count. `read` returns a file of the device's folder.
fn description(read: &dyn Fn(&str) -> Option<Vec<u8>>) -> String {
    let file = read("device.toml").unwrap_or_default();
    let Ok(mut values) = toml::from_str::<Value>(&fencelab_base::encoding::decode(&file)) else {
        return checksum(&file);
    };
    values.sort_all_objects();
    // These two keys of a face name files, each either one or a list.
    let faces = values["face"].as_object().into_iter().flat_map(Map::values);
    let named = faces.flat_map(|face| [&face["answers"], &face["resources"]]);
    let names = named.flat_map(|value| value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice));
    let mut bytes = values.to_string().into_bytes();
    bytes.extend(names.filter_map(|name| read(name.as_str()?)).flatten());
    checksum(&bytes)
}

fn checksum(bytes: &[u8]) -> String {
    format!("{:016x}", fnv::extend(fnv::hash_words([]), bytes))
}

/// Checks that a journal was written with the same options.
pub(super) fn check_options(
    stored: &Map<String, Value>,
    current: &Map<String, Value>,
) -> Result<(), HuntMismatch> {
    let (stored, current) = (without_secrets(stored), without_secrets(current));
    let Some(name) = stored.keys().chain(current.keys()).find(|name| stored.get(*name) != current.get(*name))
    else {
        return Ok(());
    };
    let value = match stored.get(name) {
        Some(Value::String(text)) => text.clone(),
        Some(value) => value.to_string(),
        None => return Err(HuntMismatch::WithoutOption(name.clone())),
    };
    Err(HuntMismatch::WithOption { name: name.clone(), value })
}

/// Returns the options of a hunt with placeholders for their secrets. An older journal has the values.
fn without_secrets(hunt: &Map<String, Value>) -> Map<String, Value> {
    let mut hunt = hunt.clone();
    for (name, value) in hunt.get_mut("option").and_then(Value::as_object_mut).into_iter().flatten() {
        *value = AgentVariables::default().hide_option(name, value.as_str().unwrap_or_default()).into();
    }
    for variable in hunt.get_mut("env").and_then(Value::as_array_mut).into_iter().flatten() {
        if let Some((name, value)) = variable.as_str().and_then(|text| text.split_once('=')) {
            let mut given = AgentVariables::default();
            given.set(name, value);
            *variable = given.arguments().collect::<String>().into();
        }
    }
    hunt
}

/// Checks that a journal is about the same agents on the same devices, and returns the ids of the devices that have changed.
/// Further devices are allowed, because a later release has more of them.
pub(super) fn changed_devices<'a>(
    stored: &StoredDevices,
    current: &'a StoredDevices,
) -> Result<Vec<&'a str>, HuntMismatch> {
    if let Some(id) = stored.keys().find(|id| !current.contains_key(*id)) {
        return Err(HuntMismatch::OtherDevice(id.clone()));
    }
    let mut changed = Vec::new();
    for (id, device) in current {
        let Some(old) = stored.get(id) else { continue };
        let common: Vec<&String> =
            device.agents.keys().filter(|agent| old.agents.contains_key(*agent)).collect();
        // A journal without fingerprints may have other kinds of checksums. Its cases are played again anyway.
        let mut comparable = common.iter().filter(|agent| old.fingerprints.contains_key(**agent));
        if let Some(agent) = comparable.find(|agent| is_other_program(old, device, agent)) {
            return Err(HuntMismatch::ChangedAgent(agent.to_string()));
        }
        let has_changed = old.description != device.description;
        // A description lists the agents of its device, so a change of it may add or remove some.
        if old.agents.keys().ne(device.agents.keys()) && (!has_changed || common.is_empty()) {
            return Err(HuntMismatch::OtherAgents {
                agents: old.agents.keys().cloned().collect(),
                device: id.clone(),
            });
        }
        if has_changed {
            changed.push(id.as_str());
        }
    }
    Ok(changed)
}

/// Checksums of two kinds say nothing. The fingerprints then decide whether the cases still count.
fn is_other_program(old: &StoredDevice, new: &StoredDevice, agent: &str) -> bool {
    let [old, new] = [old, new].map(|device| device.agents.get(agent).cloned().flatten().unwrap_or_default());
    old != new && old.starts_with(OF_FILES) == new.starts_with(OF_FILES)
}

/// Returns the agents of a journal that use other files now, or whose files it does not know.
pub(super) fn agents_with_other_files(stored: &StoredDevices, current: &StoredDevices) -> BTreeSet<String> {
    let mut agents = BTreeSet::new();
    for (id, device) in current {
        let Some(old) = stored.get(id) else { continue };
        for (agent, sum) in &device.fingerprints {
            if old.agents.contains_key(agent) && old.fingerprints.get(agent) != Some(sum) {
                agents.insert(agent.clone());
            }
        }
    }
    agents
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folder(toml: &str, other_files: &str) -> String {
        description(&|name| Some(if name == "device.toml" { toml } else { other_files }.into()))
    }

    fn template(checksum: &str) -> StoredDevices {
        let device = StoredDevice {
            description: String::new(),
            agents: [("a".to_owned(), Some(checksum.to_owned()))].into(),
            fingerprints: [("a".to_owned(), "1".to_owned())].into(),
            properties: [].into(),
        };
        [("v/m".to_owned(), device)].into()
    }

    #[test]
    fn a_journal_with_the_earlier_checksum_of_a_template_still_fits() {
        assert_eq!(changed_devices(&template("1"), &template("files:2")), Ok(vec![]));
        assert!(changed_devices(&template("files:1"), &template("files:2")).is_err());
    }

    #[test]
    fn a_journal_with_the_values_of_secrets_still_fits() {
        let then = json!({"option": {"api_token": "walnut"}, "env": ["A=b", "MY_TOKEN=walnut"]});
        let now = json!({"option": {"api_token": "<api_token>"}, "env": ["A=b", "MY_TOKEN"]});
        assert_eq!(check_options(then.as_object().unwrap(), now.as_object().unwrap()), Ok(()));
        assert!(
            !check_options(then.as_object().unwrap(), &Map::new())
                .unwrap_err()
                .to_string()
                .contains("walnut")
        );
    }

    #[test]
    fn only_the_values_of_a_description_count() {
        let plain = folder("a = 1\nb = \"x\"\n", "");
        assert_eq!(plain, folder("\u{feff}# A comment.\nb = 'x'\n\na   = 1\n", "unused"));
        assert_ne!(plain, folder("a = 2\nb = \"x\"\n", ""));
    }

    #[test]
    fn the_files_that_a_device_answers_from_count() {
        for toml in ["face.a.answers = ['file']", "face.b.resources = 'file'"] {
            assert_ne!(folder(toml, "one"), folder(toml, "two"), "{toml}");
        }
    }

    #[test]
    fn only_a_changed_device_may_bring_other_agents() {
        let devices = |description: &str, agents: &[&str]| {
            let agents = agents.iter().map(|agent| ((*agent).to_owned(), None)).collect();
            StoredDevices::from([(
                "v/m".to_owned(),
                StoredDevice {
                    description: description.to_owned(),
                    agents,
                    fingerprints: [].into(),
                    properties: [].into(),
                },
            )])
        };
        let then = devices("1", &["a"]);
        assert_eq!(changed_devices(&then, &then), Ok(vec![]));
        assert_eq!(changed_devices(&then, &devices("2", &["a", "b"])), Ok(vec!["v/m"]));
        for other in [devices("1", &["a", "b"]), devices("2", &["b"])] {
            assert_eq!(
                changed_devices(&then, &other).unwrap_err().to_string(),
                "it was written for a on v/m"
            );
        }
    }
}
