//! Generates the built-in list of known bugs from the reports of a survey.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::{Release, SurveyedAgent, items, text};

const HEADER: &str = "\
# The known bugs of ClusterLabs' agents. `cargo xtask campaign known-bugs` generates this file; do not edit it.
# docs/reference/properties.md says when they excuse a finding.
";

/// The bugs of all agents.
pub(super) struct BugList {
    agents: Vec<AgentBugs>,
    /// The tables `[[released]]` of the present list.
    old: Value,
}

#[derive(Default)]
struct AgentBugs {
    names: BTreeSet<String>,
    fingerprints: toml::Table,
    /// The key is the beginning of the bug's entry: its symptom, topics and statement.
    bugs: BTreeMap<String, Sightings>,
}

#[derive(Default)]
struct Sightings {
    /// Each is a list of conditions in TOML.
    triggers: BTreeSet<String>,
    actions: BTreeSet<String>,
    devices: BTreeSet<String>,
    releases: BTreeSet<String>,
}

impl BugList {
    /// Creates an empty list that replaces the one with this text.
    pub(super) fn new(old_list: &str) -> anyhow::Result<Self> {
        let mut old: Value = toml::from_str(old_list)?;
        Ok(BugList { agents: Vec::new(), old: old["released"].take() })
    }

    pub(super) fn add(&mut self, release: &Release, agent: &SurveyedAgent) -> anyhow::Result<()> {
        let Some(report) = &agent.report else { return self.keep_old(release, agent) };
        let entry = self.entry(&agent.names);
        if release.is_installed
            && let Some(fingerprint) = report["coverage"][0]["fingerprint"].as_str()
        {
            entry.fingerprints.insert(release.version.clone(), fingerprint.into());
        }

        // A run proves the bugs of the library by itself.
        for finding in items(&report["findings"]).filter(|it| it["cause-key"]["library-bug"].is_null()) {
            let key = bug_key(
                &finding["symptom"],
                &finding["cause-key"]["topics"],
                &finding["place"]["statement"],
            )?;
            let seen = entry.bugs.entry(key).or_default();
            seen.actions.insert(text(&finding["action"]).to_owned());
            seen.releases.insert(release.version.clone());
            if items(&finding["triggers"]).next().is_none() {
                seen.devices.insert(text(&finding["device"]).to_owned());
            } else {
                seen.triggers.insert(toml::Value::try_from(&finding["triggers"])?.to_string());
            }
        }
        Ok(())
    }

    /// Takes over what the present list has for an agent in a release.
    fn keep_old(&mut self, release: &Release, agent: &SurveyedAgent) -> anyhow::Result<()> {
        let is_its_name = |name: &Value| agent.names.iter().any(|own| name == own);
        let Some(old) = items(&self.old).find(|old| items(&old["names"]).any(is_its_name)).cloned() else {
            return Ok(());
        };

        let entry = self.entry(&agent.names);
        if let Some(fingerprint) = old["fingerprints"][&release.version].as_str() {
            entry.fingerprints.insert(release.version.clone(), fingerprint.into());
        }

        for bug in items(&old["bugs"]).filter(|bug| items(&bug["releases"]).any(|it| *it == release.version))
        {
            let seen =
                entry.bugs.entry(bug_key(&bug["symptom"], &bug["topics"], &bug["statement"])?).or_default();
            seen.actions.extend(items(&bug["actions"]).map(|action| text(action).to_owned()));
            seen.devices.extend(items(&bug["devices"]).map(|device| text(device).to_owned()));
            seen.releases.insert(release.version.clone());
            for triggers in items(&bug["triggers"]) {
                seen.triggers.insert(toml::Value::try_from(triggers)?.to_string());
            }
        }
        Ok(())
    }

    fn entry(&mut self, names: &[String]) -> &mut AgentBugs {
        let known = self.agents.iter().position(|agent| names.iter().any(|name| agent.names.contains(name)));
        let index = known.unwrap_or(self.agents.len());
        if known.is_none() {
            self.agents.push(AgentBugs::default());
        }
        self.agents[index].names.extend(names.iter().cloned());
        &mut self.agents[index]
    }

    pub(super) fn render(mut self) -> String {
        self.agents.sort_by(|left, right| left.names.cmp(&right.names));
        let mut file = HEADER.to_owned();
        for agent in self.agents.into_iter().filter(|agent| !agent.bugs.is_empty()) {
            let fingerprints = toml::Value::Table(agent.fingerprints);
            file += &format!(
                "\n[[released]]\nnames = {}\nfingerprints = {fingerprints}\nbugs = [\n",
                list(agent.names)
            );
            for (mut entry, Sightings { triggers, actions, devices, releases }) in agent.bugs {
                if !triggers.is_empty() {
                    entry += &format!(", triggers = [{}]", Vec::from_iter(triggers).join(", "));
                }
                if !devices.is_empty() {
                    entry += &format!(", devices = {}", list(devices));
                }
                file += &format!(
                    "  {{ {entry}, actions = {}, releases = {} }},\n",
                    list(actions),
                    list(releases)
                );
            }
            file += "]\n";
        }
        file
    }
}

/// Returns the beginning of a bug's entry.
fn bug_key(symptom: &Value, topics: &Value, statement: &Value) -> anyhow::Result<String> {
    let mut key = format!("symptom = {symptom}");
    if items(topics).next().is_some() {
        key += &format!(", topics = {}", toml::Value::try_from(topics)?);
    }
    if statement.is_string() {
        key += &format!(", statement = {statement}");
    }
    Ok(key)
}

fn list(words: BTreeSet<String>) -> toml::Value {
    Vec::from_iter(words).into()
}
