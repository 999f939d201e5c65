//! Generates the built-in list of known bugs from the reports of a survey.

use std::collections::{BTreeMap, BTreeSet};

use super::{Release, SurveyedAgent, items, text};

const HEADER: &str = "\
# The known bugs of ClusterLabs' agents. `cargo xtask campaign known-bugs` generates this file; do not edit it.
# docs/properties.md says when they excuse a finding.
";

/// The bugs of all agents.
#[derive(Default)]
pub(super) struct BugList(Vec<AgentBugs>);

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
    pub(super) fn add(&mut self, release: &Release, agent: &SurveyedAgent) -> anyhow::Result<()> {
        let Some(report) = &agent.report else { return Ok(()) };
        let entry = self.entry(&agent.names);
        if release.is_installed
            && let Some(fingerprint) = report["coverage"][0]["fingerprint"].as_str()
        {
            entry.fingerprints.insert(release.version.clone(), fingerprint.into());
        }

        // A run proves the bugs of the library by itself.
        for finding in items(&report["findings"]).filter(|it| it["cause-key"]["library-bug"].is_null()) {
            let mut key = format!("symptom = {}", finding["symptom"]);
            let topics = &finding["cause-key"]["topics"];
            if items(topics).next().is_some() {
                key += &format!(", topics = {}", toml::Value::try_from(topics)?);
            }
            if let Some(statement) = finding["place"].get("statement") {
                key += &format!(", statement = {statement}");
            }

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

    fn entry(&mut self, names: &[String]) -> &mut AgentBugs {
        let known = self.0.iter().position(|agent| names.iter().any(|name| agent.names.contains(name)));
        let index = known.unwrap_or(self.0.len());
        if known.is_none() {
            self.0.push(AgentBugs::default());
        }
        self.0[index].names.extend(names.iter().cloned());
        &mut self.0[index]
    }

    pub(super) fn render(mut self) -> String {
        self.0.sort_by(|left, right| left.names.cmp(&right.names));
        let mut file = HEADER.to_owned();
        for agent in self.0.into_iter().filter(|agent| !agent.bugs.is_empty()) {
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

fn list(words: BTreeSet<String>) -> toml::Value {
    Vec::from_iter(words).into()
}
