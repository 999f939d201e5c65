//! One record for each unsafe cause of an agent. The safety table and `fencelab check` are both made from these.

use serde::Serialize;
use serde_json::Value;

use super::cause_notes::{self, CauseNote, CauseNotes};
use super::{SurveyedAgent, file_name, items, rank_of_use, text};

const OTHER_STATE: &str = "a state that means neither on nor off";
const UNPROVEN_OFF: &str = "a node as off without proof";

/// What a cluster needs to meet a bug. The most common situation sorts first.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Situation {
    /// The agent has its default options, and the device does something unusual.
    Defaults,
    /// The configuration has a certain option, several plugs in one call, or a wrong plug.
    Setting,
    /// The machine is paused, suspended or hibernated.
    Sleep,
}

/// One unsafe cause of one agent.
#[derive(Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) struct UnsafeRecord {
    /// The name under which the agent was tested.
    pub(super) agent: String,
    /// All names of its program.
    names: Vec<String>,
    pub(super) release: String,
    pub(super) device: String,
    /// What goes wrong, and what happens to the device.
    pub(super) title: String,
    action: String,
    pub(super) situation: Situation,
    /// The options that differ from the agent's defaults.
    pub(super) settings: Vec<(String, String)>,
    pub(super) several_plugs: bool,
    pub(super) basis: String,
    /// The documents and reports that describe the condition.
    pub(super) sources: Vec<String>,
    pub(super) workaround: Option<String>,
    pub(super) workaround_option: Value,
    /// The file and the line that decide it.
    pub(super) line: Option<String>,
    /// The command that shows it.
    pub(super) again: String,
    /// The finding from which the record was made.
    #[serde(skip)]
    pub(super) finding: Value,
    #[serde(skip)]
    pub(super) note: Option<CauseNote>,
}

/// The same bug in one or more agents.
pub(super) struct UnsafeBug {
    /// The title that its records have in common.
    pub(super) title: String,
    /// Those with a source for their product come first, and then the most used agents.
    pub(super) records: Vec<UnsafeRecord>,
}

/// Returns the records of the unsafe causes of an agent.
pub(super) fn of_agent(agent: &SurveyedAgent) -> Vec<UnsafeRecord> {
    let record_of_cause = |report: &Value, cause: &Value| {
        let findings =
            items(&report["findings"]).filter(|it| it["cause"] == cause["id"] && it["harm"] == "unsafe");
        let records = findings.map(|finding| UnsafeRecord::new(agent, finding).without_trade(report));
        // The report has the gravest finding first, and the first of equal ones wins.
        records.min_by_key(|record| (record.rank_of_basis(), record.situation, record.rank_of_case()))
    };
    let reports = agent.report.iter().chain(&agent.replays);
    let causes = reports.flat_map(|report| items(&report["causes"]).map(move |cause| (report, cause)));

    // A report has the cause with the fewest conditions first.
    let mut records: Vec<UnsafeRecord> = Vec::new();
    for record in causes.filter_map(|(report, cause)| record_of_cause(report, cause)) {
        if !records.iter().any(|earlier| earlier.includes(&record)) {
            records.push(record);
        }
    }
    records
}

/// Groups records by their bugs. Those with a source come first, and then those of the most used agents.
pub(super) fn by_bug(records: impl Iterator<Item = UnsafeRecord>) -> Vec<UnsafeBug> {
    let mut records = Vec::from_iter(records);
    records.sort_by_key(|it| (!it.has_source(), rank_of_use(&it.names), it.situation, it.agent.clone()));

    let mut bugs: Vec<UnsafeBug> = Vec::new();
    for record in records {
        let title = record.general_title();
        match bugs.iter_mut().find(|bug| bug.title == title) {
            Some(bug) => bug.records.push(record),
            None => bugs.push(UnsafeBug { title, records: vec![record] }),
        }
    }
    bugs
}

/// Returns the file that `check` reads, with one record in each line.
pub(super) fn render(bugs: &[UnsafeBug]) -> anyhow::Result<String> {
    let records = bugs.iter().flat_map(|bug| &bug.records);
    records.map(|record| Ok(serde_json::to_string(record)? + "\n")).collect()
}

impl UnsafeRecord {
    fn new(agent: &SurveyedAgent, finding: &Value) -> Self {
        let name = file_name(&finding["agent"]);
        let place = &finding["place"];
        let options =
            items(&finding["triggers"]).map(|trigger| &trigger["option"]).filter(|it| it.is_array());

        UnsafeRecord {
            agent: name.to_owned(),
            names: agent.names.clone(),
            release: agent.version.clone(),
            device: text(&finding["device"]).to_owned(),
            title: title(finding),
            action: text(&finding["action"]).to_owned(),
            situation: situation(finding),
            settings: options.map(|it| (text(&it[0]).to_owned(), text(&it[1]).to_owned())).collect(),
            several_plugs: items(&finding["triggers"]).any(|trigger| trigger == "several-plugs"),
            basis: text(&finding["basis"]).to_owned(),
            sources: items(&finding["condition-sources"]).map(describe_source).collect(),
            workaround: finding["workaround"].as_str().map(str::to_owned),
            workaround_option: finding["workaround-option"].clone(),
            line: place["line"].as_u64().map(|line| format!("{}:{line}", file_name(&place["path"]))),
            again: text(&finding["replay"]).replace(text(&finding["agent"]), name),
            finding: finding.clone(),
            note: None,
        }
    }

    pub(super) fn with_note(self, notes: &CauseNotes) -> Self {
        let note = notes.find(&self.release, &self.agent, &self.title);
        if note.is_none() {
            println!("{} has no note for {}: {}", cause_notes::FILE, self.agent, self.title);
        }
        let title = note.as_ref().and_then(|note| note.title.clone()).unwrap_or(self.title);
        UnsafeRecord { note, title, ..self }
    }

    /// Returns the line to change, or else the one that decides the result.
    pub(super) fn best_line(&self) -> Option<&str> {
        self.note.as_ref().map(|note| note.line.as_str()).or(self.line.as_deref())
    }

    pub(super) fn advises_builtin_agent(&self) -> bool {
        self.workaround.as_ref().is_some_and(|words| words.starts_with("use fencelab's"))
    }

    /// Removes the workaround if its setting makes the agent unsafe in another case of the report.
    fn without_trade(self, report: &Value) -> Self {
        let unsafe_findings = items(&report["findings"]).filter(|finding| finding["harm"] == "unsafe");
        let mut triggers = unsafe_findings.flat_map(|finding| items(&finding["triggers"]));

        if self.workaround_option.is_array() && triggers.any(|it| it["option"] == self.workaround_option) {
            return UnsafeRecord { workaround: None, workaround_option: Value::Null, ..self };
        }
        self
    }

    /// Returns whether its condition is documented for its product, or was seen there.
    pub(super) fn has_source(&self) -> bool {
        self.rank_of_basis() == 0
    }

    /// Returns whether another record only shows this bug again, perhaps with further conditions.
    fn includes(&self, other: &Self) -> bool {
        let is_needed_there = |trigger| items(&other.finding["triggers"]).any(|it| it == trigger);
        let has_same_line = self.line.is_some() && self.line == other.line;
        let adds_nothing =
            has_same_line && self.has_source() && !other.has_source() && other.settings.is_empty();
        let adds_conditions = self.rank_of_basis() <= other.rank_of_basis()
            && items(&self.finding["triggers"]).all(is_needed_there);

        let has_same_title = self.general_title() == other.general_title();
        let has_same_settings = self.rank_of_basis() <= other.rank_of_basis()
            && (&self.settings, self.several_plugs) == (&other.settings, other.several_plugs);
        let has_same = |key: &str| self.finding[key] == other.finding[key];
        let has_same_case =
            has_same("triggers") && has_same("fault") && (has_same("symptom") || has_same("plugs"));

        adds_nothing
            || has_same_case
            || adds_conditions && has_same_line
            || has_same_title && (adds_conditions || has_same_settings)
    }

    /// Returns whether it needs a plug in the configuration that the device does not have.
    pub(super) fn needs_wrong_plug(&self) -> bool {
        has_wrong_plug(&self.finding)
    }

    /// Returns whether the call alone shows it, on a device that works as usual.
    pub(super) fn needs_only_call(&self) -> bool {
        let is_of_device = |trigger: &Value| trigger["shape"].is_array();
        text(&self.finding["fault"]).is_empty() && !items(&self.finding["triggers"]).any(is_of_device)
    }

    fn rank_of_basis(&self) -> u8 {
        match self.basis.as_str() {
            "seen" | "documented" => 0,
            "seen-elsewhere" => 1,
            _ => 2,
        }
    }

    /// Ranks a case by how easily a reader can follow it: the call alone, a named state, and then any other fault.
    fn rank_of_case(&self) -> (bool, bool) {
        (!self.needs_only_call(), self.state().is_none())
    }

    /// Returns the name of the state that the device reports in its case.
    pub(super) fn state(&self) -> Option<&str> {
        state(&self.finding)
    }

    /// Returns the title without what differs between agents with the same bug: the action, and the names of states and flags.
    fn general_title(&self) -> String {
        // If it does not help to leave the flag out, the agent has a reason of its own.
        if self.finding["cause-key"]["library-bug"] == "false-flag-is-set" && self.workaround.is_some() {
            return "A flag that is given as 0 or false counts as set".to_owned();
        }

        let is_false_off = self.finding["symptom"] == "false-off";
        if is_false_off && self.situation == Situation::Sleep {
            return "The agent takes a paused, suspended or hibernated machine for off".to_owned();
        }
        let is_cycle = self.settings.iter().any(|(name, value)| name == "method" && value == "cycle");
        if is_false_off && is_cycle && !self.needs_only_call() {
            return "With method=cycle, the agent reports a reboot without checking that the power went off"
                .to_owned();
        }

        if is_false_off && self.needs_wrong_plug() {
            return "The agent reports a plug that does not exist as off".to_owned();
        }

        if is_false_off && self.finding["fault"] == "state-unknown" && self.has_source() {
            return format!("The agent reports {UNPROVEN_OFF} if the device reports {OTHER_STATE}");
        }

        let words = self.title.split_once("` ").map_or(self.title.as_str(), |(_action, words)| words);
        let state = format!("the state \"{}\"", self.state().unwrap_or_default());
        format!("The agent {}", words.replace(&state, OTHER_STATE))
    }
}

/// Returns the title of a record. A document names a state, but seldom says whether the node runs in it.
fn title(finding: &Value) -> String {
    let title = text(&finding["title"]).replace("does not have and with", "does not have, with");
    match state(finding) {
        Some(_) => title.replace("a running node as off", UNPROVEN_OFF),
        None => title,
    }
}

fn state(finding: &Value) -> Option<&str> {
    text(&finding["fault"]).strip_prefix("state(")?.split(')').next()
}

fn situation(finding: &Value) -> Situation {
    if finding["asleep"] == true {
        Situation::Sleep
    } else if has_wrong_plug(finding) || items(&finding["triggers"]).any(is_setting) {
        Situation::Setting
    } else {
        Situation::Defaults
    }
}

fn has_wrong_plug(finding: &Value) -> bool {
    // A device answers that it has no such plug if the configuration names a wrong one.
    text(&finding["fault-class"]).contains("plug-absent")
        || items(&finding["triggers"]).any(|it| it == "missing-plug")
}

/// Returns whether the configuration decides a condition.
fn is_setting(trigger: &Value) -> bool {
    if let Some(detail) = trigger["call"].as_str() {
        return !detail.starts_with("pacemaker");
    }
    ["several-plugs", "by-name", "other-device"].contains(&text(trigger))
        || trigger["option"].is_array()
        || trigger["login"].is_string()
        || trigger["shape"][0] == "names"
}

fn describe_source(source: &Value) -> String {
    match source["seen-on"].as_str() {
        Some(product) => format!("{} (seen on {product})", text(&source["source"])),
        None => text(&source["source"]).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn finding(state: &str, basis: &str, asleep: bool) -> Value {
        let event = if asleep { "the machine only sleeps, in" } else { "the device reports" };
        json!({
            "agent": "/opt/fence_a", "cause": "C1", "harm": "unsafe", "triggers": ["no-state"],
            "title": format!("`off` reports a running node as off if {event} the state \"{state}\""),
            "fault": format!("state({state})"), "basis": basis, "asleep": asleep,
        })
    }

    fn records(name: &str, findings: &[Value]) -> Vec<UnsafeRecord> {
        let report = Some(json!({"causes": [{"id": "C1"}, {"id": "C2"}], "findings": findings}));
        of_agent(&SurveyedAgent {
            names: vec![name.to_owned()],
            version: "1".to_owned(),
            has_device: true,
            report,
            replays: Vec::new(),
        })
    }

    #[test]
    fn a_cause_is_recorded_with_its_most_common_situation_that_has_a_source() {
        let (guessed, asleep) = (finding("odd", "possible", false), finding("paused", "documented", true));

        let only_asleep = records("fence_a", &[guessed.clone(), asleep.clone()]);
        let also_awake = records("fence_a", &[guessed, asleep, finding("busy", "documented", false)]);

        assert_eq!((only_asleep.len(), only_asleep[0].situation), (1, Situation::Sleep));
        assert_eq!((also_awake[0].state(), also_awake[0].situation), (Some("busy"), Situation::Defaults));
    }

    #[test]
    fn agents_that_misread_different_states_have_one_bug_and_the_most_used_one_leads() {
        let rare = records("fence_rare", &[finding("busy", "documented", false)]);
        let common = records("fence_ipmilan", &[finding("unknown", "documented", false)]);

        let bugs = by_bug(rare.into_iter().chain(common));

        assert_eq!(bugs.len(), 1);
        assert_eq!(bugs[0].records[0].names, ["fence_ipmilan"]);
        assert!(bugs[0].title.ends_with("if the device reports a state that means neither on nor off"));
    }

    #[test]
    fn a_state_does_not_prove_that_the_node_runs() {
        let found = records("fence_a", &[finding("busy", "documented", false)]);

        assert!(found[0].title.starts_with("`off` reports a node as off without proof if"));
    }

    #[test]
    fn a_false_flag_is_the_bug_of_the_library_only_if_it_helps_to_leave_the_flag_out() {
        let mut own = finding("busy", "documented", false);
        own["cause-key"] = json!({"library-bug": "false-flag-is-set"});
        let mut of_library = own.clone();
        of_library["workaround"] = "leave missing_as_off out".into();

        let is_about_flag = |finding| records("fence_a", &[finding])[0].general_title().starts_with("A flag");

        assert!(is_about_flag(of_library));
        assert!(!is_about_flag(own));
    }

    #[test]
    fn two_symptoms_of_one_case_are_one_record() {
        let false_off = json!({
            "agent": "/opt/fence_a", "cause": "C1", "harm": "unsafe", "basis": "documented", "triggers": ["error"],
            "fault": "error(busy)", "plugs": ["1"], "symptom": "false-off", "title": "`off` reports a running node as off",
        });
        let mut wrong_node = false_off.clone();
        wrong_node["cause"] = "C2".into();
        wrong_node["symptom"] = "wrong-node".into();
        wrong_node["title"] = "`off` acts on a node that was not named".into();

        assert_eq!(records("fence_a", &[false_off.clone(), wrong_node.clone()]).len(), 1);
        wrong_node["plugs"] = json!(["2"]);
        assert_eq!(records("fence_a", &[false_off, wrong_node]).len(), 2);
    }

    #[test]
    fn a_cause_that_only_adds_a_setting_to_another_at_the_same_line_is_no_bug_of_its_own() {
        let mut plain = finding("busy", "documented", false);
        plain["place"] = json!({"path": "fence_a", "line": 7});
        let mut with_setting = plain.clone();
        with_setting["cause"] = "C2".into();
        with_setting["title"] = "`reboot` reports a running node as off with method=onoff".into();
        with_setting["triggers"] = json!(["no-state", {"option": ["method", "onoff"]}]);

        assert_eq!(records("fence_a", &[plain.clone(), with_setting.clone()]).len(), 1);
        with_setting["place"]["line"] = 8.into();
        assert_eq!(records("fence_a", &[plain, with_setting]).len(), 2);
    }

    #[test]
    fn a_plug_that_does_not_exist_is_one_bug_however_the_case_makes_it_missing() {
        let false_off = |cause: &str, trigger: &str, fault: &str| {
            json!({
                "agent": "/opt/fence_a", "cause": cause, "harm": "unsafe", "symptom": "false-off", "basis": "documented",
                "triggers": [trigger], "fault": fault, "fault-class": fault,
            })
        };

        let found = records(
            "fence_a",
            &[false_off("C1", "missing-plug", ""), false_off("C2", "error", "plug-absent")],
        );

        assert_eq!(found.len(), 1);
        assert!(found[0].needs_wrong_plug() && found[0].needs_only_call());
    }

    #[test]
    fn a_setting_that_causes_another_unsafe_finding_is_no_workaround() {
        let mut avoided = finding("busy", "documented", false);
        avoided["workaround"] = "set method=onoff".into();
        avoided["workaround-option"] = json!(["method", "onoff"]);
        let mut caused = finding("odd", "possible", false);
        caused["triggers"] = json!([{"option": ["method", "onoff"]}]);

        assert_eq!(records("fence_a", &[avoided.clone(), caused])[0].workaround, None);
        assert!(records("fence_a", &[avoided])[0].workaround.is_some());
    }

    #[test]
    fn a_wrong_plug_is_a_setting_and_the_call_of_pacemaker_is_not() {
        assert_eq!(situation(&json!({"fault-class": "plug-absent"})), Situation::Setting);
        assert_eq!(situation(&json!({"triggers": [{"option": ["method", "cycle"]}]})), Situation::Setting);
        assert_eq!(situation(&json!({"triggers": [{"call": "pacemaker=3"}, "error"]})), Situation::Defaults);
    }
}
