//! Renders the built-in list of known bugs.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use crate::agent::{BugKey, SurveyedAgent, all_names};
use crate::case_file::CaseFile;

const HEADER: &str = "\
# The known bugs of ClusterLabs' agents. This file is rendered from xtask/known-bugs.jsonl; do not edit it.
# docs/reference/properties.md says when they excuse a finding.
";

/// Where one bug was seen.
#[derive(Default)]
struct Sightings {
    /// Each is a list of conditions in TOML. The empty list is left out.
    triggers: BTreeSet<String>,
    actions: BTreeSet<String>,
    /// The devices on which it needs no condition.
    devices: BTreeSet<String>,
    releases: BTreeSet<String>,
}

pub(crate) fn render(file: &CaseFile) -> anyhow::Result<String> {
    let mut text = HEADER.to_owned();
    for releases in by_program(file) {
        let bugs = bugs_of(&releases)?;
        if bugs.is_empty() {
            continue;
        }

        let fingerprints = releases.iter().filter_map(|it| Some((&it.release, it.fingerprint.as_ref()?)));
        text += &format!(
            "\n[[released]]\nnames = {}\nfingerprints = {}\nbugs = [\n",
            to_toml(all_names(releases.iter().copied()))?,
            to_toml(BTreeMap::from_iter(fingerprints))?
        );
        for (mut entry, Sightings { triggers, actions, devices, releases }) in bugs {
            if !triggers.is_empty() {
                entry += &format!(", triggers = [{}]", Vec::from_iter(triggers).join(", "));
            }
            if !devices.is_empty() {
                entry += &format!(", devices = {}", to_toml(devices)?);
            }
            text += &format!(
                "  {{ {entry}, actions = {}, releases = {} }},\n",
                to_toml(actions)?,
                to_toml(releases)?
            );
        }
        text += "]\n";
    }
    Ok(text)
}

/// Groups the agents of all releases that share a name.
fn by_program(file: &CaseFile) -> Vec<Vec<&SurveyedAgent>> {
    let mut programs: Vec<Vec<&SurveyedAgent>> = Vec::new();
    for agent in &file.agents {
        let shares_name = |other: &&SurveyedAgent| agent.names.iter().any(|name| other.has_name(name));
        match programs.iter_mut().find(|releases| releases.iter().any(shares_name)) {
            Some(releases) => releases.push(agent),
            None => programs.push(vec![agent]),
        }
    }
    programs.sort_by_cached_key(|releases| all_names(releases.iter().copied()));
    programs
}

/// Returns the bugs of one program. The key is the beginning of a bug's entry.
fn bugs_of(releases: &[&SurveyedAgent]) -> anyhow::Result<BTreeMap<String, Sightings>> {
    let mut bugs = BTreeMap::<_, Sightings>::new();
    for agent in releases {
        // A run proves the bugs of the library by itself, so they need no entry.
        for case in agent.cases.iter().filter(|case| case.library_bug().is_none()) {
            let Some(key) = BugKey::of(case) else { continue };
            let seen = bugs.entry(beginning(&key)?).or_default();
            seen.releases.insert(agent.release.clone());
            seen.actions.insert(case.action.to_string());
            if case.triggers.is_empty() {
                seen.devices.insert(case.device.clone());
            } else {
                seen.triggers.insert(to_toml(&case.triggers)?);
            }
        }
    }
    Ok(bugs)
}

fn beginning(bug: &BugKey<'_>) -> anyhow::Result<String> {
    let mut text = format!("symptom = {}", to_toml(bug.symptom)?);
    if !bug.topics.is_empty() {
        text += &format!(", topics = {}", to_toml(bug.topics)?);
    }
    if let Some(statement) = bug.statement {
        text += &format!(", statement = {}", to_toml(statement)?);
    }
    Ok(text)
}

fn to_toml(value: impl Serialize) -> anyhow::Result<String> {
    Ok(toml::Value::try_from(serde_json::to_value(value)?)?.to_string())
}
