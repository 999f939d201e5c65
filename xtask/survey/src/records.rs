//! One record for each unsafe bug of an agent. The safety table and `fencelab check` are both made from these.

use fencelab_suites::{Action, CallDetail, Condition, ConditionBasis, Finding, Harm, RepeatCommand, Symptom};
use serde::Serialize;

use crate::agent::SurveyedAgent;
use crate::case_file::CaseFile;
use crate::cause_notes::{CauseNote, CauseNotes};

/// What a cluster needs to meet a bug. The most common situation sorts first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Situation {
    /// The agent has its default options, and the device or the site is unusual.
    Defaults,
    /// The configuration has a certain option, several plugs in one call, or a wrong plug.
    Setting,
    /// The machine is paused, suspended or hibernated.
    Sleep,
}

/// One unsafe bug of one agent, with the case that shows it best.
pub(crate) struct UnsafeRecord<'a> {
    pub(crate) agent: &'a SurveyedAgent,
    pub(crate) case: Finding,
    pub(crate) note: Option<CauseNote>,
}

/// The same mistake in one or more agents.
pub(crate) struct UnsafeBug<'a> {
    pub(crate) title: String,
    /// Those with a source for their product come first, and then the most used agents.
    pub(crate) records: Vec<UnsafeRecord<'a>>,
}

/// A record as `check` reads it.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
struct RecordLine<'a> {
    agent: &'a str,
    names: &'a [String],
    release: &'a str,
    device: &'a str,
    title: String,
    action: Action,
    situation: Situation,
    settings: Vec<(&'a str, &'a str)>,
    several_plugs: bool,
    basis: Option<ConditionBasis>,
    sources: Vec<String>,
    workaround: &'a Option<String>,
    workaround_option: &'a Option<(String, String)>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    workaround_fails_to_fence: bool,
    line: Option<String>,
    again: &'a RepeatCommand,
}

/// Returns the unsafe bugs of the table's agents. Those with a source come first, and then those of the most used agents.
pub(crate) fn bugs<'a>(file: &'a CaseFile, notes: &CauseNotes) -> Vec<UnsafeBug<'a>> {
    let agents = file.agents.iter().filter(|agent| agent.in_table);
    let mut records = Vec::from_iter(agents.flat_map(|agent| of_agent(agent, notes)));
    records.sort_by_key(|it| (!it.case.has_source(), it.agent.rank_of_use(), it.situation(), &it.agent.name));

    let mut bugs: Vec<UnsafeBug<'_>> = Vec::new();
    for record in records {
        let title = record.mistake();
        match bugs.iter_mut().find(|bug| bug.title == title) {
            Some(bug) => bug.records.push(record),
            None => bugs.push(UnsafeBug { title, records: vec![record] }),
        }
    }
    bugs
}

/// Returns the file that `check` reads, with one record in each line.
pub(crate) fn render(bugs: &[UnsafeBug<'_>]) -> anyhow::Result<String> {
    let records = bugs.iter().flat_map(|bug| &bug.records);
    records.map(|record| Ok(serde_json::to_string(&record.to_line())? + "\n")).collect()
}

fn of_agent<'a>(agent: &'a SurveyedAgent, notes: &CauseNotes) -> Vec<UnsafeRecord<'a>> {
    let Some(report) = agent.report() else { return Vec::new() };
    let mut cases = report.findings();
    cases.retain(|case| case.harm() == Some(Harm::Unsafe));
    cases.sort_by_cached_key(|case| case.rank());

    let mut candidates = Vec::from_iter(cases.iter().map(|case| UnsafeRecord {
        agent,
        case: without_trade(case, &cases),
        note: notes.find(&agent.release, case).cloned(),
    }));
    // A reader follows the call alone most easily, then a named state, then a healthy device, and then any other fault.
    candidates.sort_by_key(|it| {
        let plainness = (!it.needs_only_call(), !it.has_named_state(), !it.case.fault.is_empty());
        (it.rank_of_basis(), it.situation(), it.note.is_none(), plainness)
    });

    let mut records: Vec<UnsafeRecord<'_>> = Vec::new();
    for candidate in candidates {
        if !records.iter().any(|better| better.includes(&candidate)) {
            records.push(candidate);
        }
    }
    records
}

/// Removes the workaround if its setting makes the agent unsafe in another case.
fn without_trade(case: &Finding, unsafe_cases: &[&Finding]) -> Finding {
    let setting = case.workaround_option.clone().map(|(name, value)| Condition::Option(name, value));
    if setting.is_some_and(|setting| unsafe_cases.iter().any(|other| other.triggers.contains(&setting))) {
        return Finding {
            workaround: None,
            workaround_option: None,
            workaround_fails_to_fence: false,
            ..case.clone()
        };
    }
    case.clone()
}

impl UnsafeRecord<'_> {
    /// Returns the title of its bug. Without a note, that can only say what its case shows.
    fn mistake(&self) -> String {
        match &self.note {
            Some(note) => note.mistake.clone(),
            None => format!("{}: {}", self.agent.name, self.title()),
        }
    }

    /// Returns what goes wrong in its case, and when.
    pub(crate) fn title(&self) -> String {
        let case = &self.case;
        if let Some(title) = self.note.as_ref().and_then(|note| note.title.clone()) {
            return title;
        }
        // A document names a state, but seldom says whether the node runs in it.
        if self.has_named_state() && !case.asleep && case.symptom == Some(Symptom::FalseOff) {
            return format!(
                "`{}` reports a node as off without proof {}",
                case.action,
                case.describe_triggers()
            );
        }
        case.title()
    }

    /// Returns whether a case that is no more real only shows this bug again, perhaps with further conditions.
    fn includes(&self, other: &Self) -> bool {
        if other.note.is_some() {
            return self.mistake() == other.mistake();
        }
        let adds_conditions = self.case.triggers.iter().all(|it| other.case.triggers.contains(it));
        let has_same_line = self.decisive_line().is_some() && self.decisive_line() == other.decisive_line();
        self.case.cause == other.case.cause || adds_conditions || has_same_line && other.settings().is_empty()
    }

    pub(crate) fn situation(&self) -> Situation {
        let needs_setting = self.note.as_ref().is_some_and(|note| note.needs.is_some());
        if self.case.asleep {
            Situation::Sleep
        } else if needs_setting || self.needs_wrong_plug() || self.case.triggers.iter().any(is_setting) {
            Situation::Setting
        } else {
            Situation::Defaults
        }
    }

    /// Returns the options that differ from the agent's defaults.
    pub(crate) fn settings(&self) -> Vec<(&str, &str)> {
        let options = self.case.triggers.iter().filter_map(|trigger| match trigger {
            Condition::Option(name, value) => Some((name.as_str(), value.as_str())),
            _ => None,
        });
        options.collect()
    }

    pub(crate) fn needs_several_plugs(&self) -> bool {
        self.case.triggers.contains(&Condition::SeveralPlugs)
    }

    /// Returns whether it needs a plug in the configuration that the device does not have.
    pub(crate) fn needs_wrong_plug(&self) -> bool {
        self.case.fault_class.contains("plug-absent") || self.case.triggers.contains(&Condition::MissingPlug)
    }

    /// Returns whether the call alone shows it, on a device that works as usual.
    pub(crate) fn needs_only_call(&self) -> bool {
        self.case.fault.is_empty() && !self.case.triggers.iter().any(|it| matches!(it, Condition::Shape(..)))
    }

    /// Returns the documents and reports that describe its condition.
    pub(crate) fn sources(&self) -> Vec<String> {
        let sources = self.case.condition_sources.iter().map(|it| match &it.seen_on {
            Some(product) => format!("{} (seen on {product})", it.source),
            None => it.source.clone(),
        });
        sources.collect()
    }

    /// Returns the line to change, or else the one that decides the result.
    pub(crate) fn best_line(&self) -> Option<String> {
        self.note.as_ref().and_then(|note| note.line(&self.case.agent)).or_else(|| self.decisive_line())
    }

    fn decisive_line(&self) -> Option<String> {
        self.case.place.as_ref().map(|place| format!("{}:{}", place.path, place.line))
    }

    fn has_named_state(&self) -> bool {
        self.case.fault.starts_with("state(")
    }

    fn rank_of_basis(&self) -> (bool, bool) {
        (!self.case.has_source(), self.case.basis == Some(ConditionBasis::Possible))
    }

    fn to_line(&self) -> RecordLine<'_> {
        RecordLine {
            agent: &self.agent.name,
            names: &self.agent.names,
            release: &self.agent.release,
            device: &self.case.device,
            title: self.title(),
            action: self.case.action,
            situation: self.situation(),
            settings: self.settings(),
            several_plugs: self.needs_several_plugs(),
            basis: self.case.basis,
            sources: self.sources(),
            workaround: &self.case.workaround,
            workaround_option: &self.case.workaround_option,
            workaround_fails_to_fence: self.case.workaround_fails_to_fence,
            line: self.decisive_line(),
            again: &self.case.replay,
        }
    }
}

/// Returns whether the configuration of a cluster decides a condition.
fn is_setting(trigger: &Condition) -> bool {
    match trigger {
        Condition::Call(detail) => !matches!(detail, CallDetail::Pacemaker(_)),
        Condition::SeveralPlugs | Condition::ByName | Condition::OtherDevice => true,
        Condition::Option(..) | Condition::Login(_) => true,
        // Any name has a length.
        Condition::Shape(kind, value) => kind == "names" && !value.is_empty(),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::agent::tests::agent;

    /// Returns the title, the situation and the workaround of each record of fence_a, which has no notes.
    fn records(cases: &[Value]) -> Vec<(String, Situation, Option<String>)> {
        let (agent, notes) = (agent(cases), toml::from_str("release = '1'\ncause = []").unwrap());
        let records = of_agent(&agent, &notes).into_iter();
        records.map(|record| (record.title(), record.situation(), record.case.workaround)).collect()
    }

    #[test]
    fn a_cause_is_recorded_with_its_most_common_situation_that_has_a_source() {
        let guessed = json!({"fault": "state(odd)", "basis": "possible"});
        let asleep = json!({"fault": "state(paused)", "asleep": true});

        let only_asleep = records(&[guessed.clone(), asleep.clone()]);
        let also_awake = records(&[guessed, asleep, json!({"fault": "state(busy)"})]);

        assert_eq!((only_asleep.len(), only_asleep[0].1), (1, Situation::Sleep));
        let title = "`off` reports a node as off without proof if the device reports the state \"busy\"";
        assert_eq!(also_awake, [(title.to_owned(), Situation::Defaults, None)]);
    }

    #[test]
    fn a_setting_that_causes_another_unsafe_finding_is_no_workaround() {
        let avoided = json!({"workaround": "set method=onoff", "workaround-option": ["method", "onoff"]});
        let caused = json!({"basis": "possible", "triggers": [{"option": ["method", "onoff"]}]});

        assert_eq!(records(&[avoided.clone(), caused])[0].2, None);
        assert!(records(&[avoided])[0].2.is_some());
    }

    #[test]
    fn a_wrong_plug_is_a_setting_and_the_call_of_pacemaker_is_not() {
        let situation = |members| records(&[members])[0].1;

        assert_eq!(situation(json!({"fault-class": "plug-absent"})), Situation::Setting);
        assert_eq!(situation(json!({"triggers": [{"option": ["method", "cycle"]}]})), Situation::Setting);
        assert_eq!(situation(json!({"triggers": ["error", {"call": "pacemaker=3"}]})), Situation::Defaults);
    }

    #[test]
    fn each_record_has_a_note_and_each_note_a_record() {
        let (file, notes) = (CaseFile::load().unwrap(), CauseNotes::load().unwrap());
        let bugs = bugs(&file, &notes);
        let records = Vec::from_iter(bugs.iter().flat_map(|bug| &bug.records));

        let without_note = records.iter().filter(|it| it.note.is_none());
        let mut problems = Vec::from_iter(without_note.map(|it| format!("no note: {}", it.case.replay)));
        for note in &notes.cause {
            for agent in note.lines.keys() {
                if !records.iter().any(|it| it.case.agent == *agent && it.mistake() == note.mistake) {
                    problems.push(format!("no case of {agent}: {}", note.mistake));
                }
            }
        }
        assert!(problems.is_empty(), "{}: {problems:#?}", crate::cause_notes::PATH);
    }
}
