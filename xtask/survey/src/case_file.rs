//! The committed file of the cases. A line with an agent is followed by a line for each of its cases.
//!
//! A case is a finding as a report has it, without the evidence of its run and without what depends on a machine.

use anyhow::Context;
use fencelab_suites::{Finding, Harm, LineEvidence};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::agent::SurveyedAgent;
use crate::stored_report::StoredReport;

pub(crate) const PATH: &str = "xtask/known-bugs.jsonl";

/// The members of a finding that titles, causes, verdicts and the rendered files need.
const MEMBERS: [&str; 24] = [
    "id",
    "agent",
    "device",
    "property",
    "action",
    "power",
    "class",
    "symptom",
    "fault",
    "fault-class",
    "options",
    "shape",
    "triggers",
    "condition-sources",
    "cause-key",
    "basis",
    "place",
    "evidence",
    "replay",
    "workaround",
    "workaround-option",
    "workaround-fails-to-fence",
    "asleep",
    "on-serial-line",
];

/// All agents, sorted by name and release.
pub(crate) struct CaseFile {
    pub(crate) agents: Vec<SurveyedAgent>,
}

#[derive(Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Line {
    Agent(Box<SurveyedAgent>),
    Case(Box<Finding>),
}

impl CaseFile {
    pub(crate) fn load() -> anyhow::Result<Self> {
        let mut agents: Vec<SurveyedAgent> = Vec::new();
        for (number, line) in (1..).zip(crate::read(PATH)?.lines()) {
            match serde_json::from_str(line).with_context(|| format!("{PATH}:{number} is damaged"))? {
                Line::Agent(agent) => agents.push(*agent),
                Line::Case(case) => {
                    let agent = agents.last_mut().with_context(|| format!("{PATH} begins with a case"))?;
                    agent.cases.push(*case);
                }
            }
        }
        Ok(CaseFile { agents })
    }

    pub(crate) fn render(&self) -> anyhow::Result<String> {
        let mut agents = Vec::from_iter(&self.agents);
        agents.sort_by_key(|agent| (&agent.name, &agent.release));

        let mut text = String::new();
        for agent in agents {
            text += &format!("{{\"agent\":{}}}\n", without_empty(serde_json::to_value(agent)?));
            for case in &agent.cases {
                text += &format!("{{\"case\":{}}}\n", stored_members(case)?);
            }
        }
        Ok(text)
    }

    /// Adds the findings of a report to their agents.
    pub(crate) fn add(&mut self, release: &str, report: &StoredReport) -> anyhow::Result<()> {
        for label in report.agents() {
            let name = file_name(label);
            let agent = self.agents.iter_mut().find(|agent| agent.release == release && agent.has_name(name));
            let agent = agent.with_context(|| format!("{PATH} has no {name} of fence-agents {release}"))?;

            let own = report.findings.iter().filter(|finding| finding.agent == label);
            agent.add_cases(own.map(to_case).collect::<Result<_, _>>()?);
        }
        Ok(())
    }
}

/// Returns a finding as the file has it.
pub(crate) fn to_case(finding: &Finding) -> anyhow::Result<Finding> {
    let name = file_name(&finding.agent);
    let mut case = finding.clone();
    case.agent = name.to_owned();
    case.replay.set_agent(name);

    // The checksum of an unpacked agent depends on the folder that it is in.
    let file = case.place.as_ref().map_or(name, |place| file_name(&place.path)).to_owned();
    if let Some(key) = case.cause_key.as_mut().filter(|key| !key.code.is_empty()) {
        key.code.clone_from(&file);
    }
    if let Some(place) = &mut case.place {
        (place.path, place.checksum, place.context) = (file, String::new(), Vec::new());
    }

    if !(case.is_static() || is_crash_on_healthy_device(&case)) {
        case.evidence.clear();
    }
    if case.harm() != Some(Harm::Unsafe) {
        // The title of a finding names its quirk or variant.
        case.condition_sources.retain(|source| case.shape.contains(&source.name));
    }
    Ok(serde_json::from_value(stored_members(&case)?)?)
}

pub(crate) fn is_crash_on_healthy_device(case: &Finding) -> bool {
    case.triggers.is_empty()
        && case.place.as_ref().is_some_and(|it| it.evidence == Some(LineEvidence::Traceback))
}

pub(crate) fn stored_members(case: &Finding) -> anyhow::Result<Value> {
    let Value::Object(mut members) = serde_json::to_value(case)? else {
        anyhow::bail!("a finding is no object")
    };
    members.retain(|name, _| MEMBERS.contains(&name.as_str()));

    // The members of a place have no defaults.
    let place = members.shift_remove("place").filter(Value::is_object);
    let mut stored = without_empty(Value::Object(members));
    if let Some(place) = place {
        stored["place"] = place;
    }
    Ok(stored)
}

/// Removes the members of all objects that have the value which their absence means.
fn without_empty(value: Value) -> Value {
    let is_empty = |value: &Value| {
        value.is_null() || *value == false || *value == "" || value.as_array().is_some_and(Vec::is_empty)
    };
    match value {
        Value::Object(members) => {
            let kept = members.into_iter().filter(|(_, value)| !is_empty(value));
            kept.map(|(name, value)| (name, without_empty(value))).collect()
        }
        Value::Array(items) => items.into_iter().map(without_empty).collect(),
        other => other,
    }
}

pub(crate) fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::agent::tests::finding;

    #[test]
    fn a_case_has_nothing_of_its_machine() {
        let place = json!({
            "path": "/opt/x/fence_a", "line": 7, "library": false, "checksum": "c0de", "context": [[7, "return"]],
        });
        let found = finding(&json!({
            "agent": "/opt/x/fence_a", "replay": "fencelab test v/m --agent /opt/x/fence_a", "place": place,
            "cause-key": {"code": "c0de", "line": 7}, "evidence": "at 127.0.0.1:4711",
        }));

        let line = stored_members(&to_case(&found).unwrap()).unwrap().to_string();

        assert!(line.contains("--agent fence_a"), "{line}");
        assert!(["/opt", "c0de", "4711", "return"].iter().all(|part| !line.contains(part)), "{line}");
    }
}
