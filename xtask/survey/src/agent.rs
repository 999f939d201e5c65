//! One agent of one release, with the cases of its bugs.

use std::collections::BTreeSet;

use fencelab_suites::model::cause_key::Topic;
use fencelab_suites::{
    CaseCoverage, Finding, Harm, Property, Report, ReportCell, SafetyRating, Suite, Symptom, Verdict,
};
use serde::{Deserialize, Serialize};

/// The agents that most clusters use, in our judgement. They are tested and listed first.
const MOST_USED: [&str; 16] = [
    "fence_sbd",
    "fence_scsi",
    "fence_mpath",
    "fence_ipmilan",
    "fence_redfish",
    "fence_vmware_rest",
    "fence_vmware_soap",
    "fence_aws",
    "fence_azure_arm",
    "fence_gce",
    "fence_virsh",
    "fence_xvm",
    "fence_virt",
    "fence_apc_snmp",
    "fence_ilo3_ssh",
    "fence_cisco_ucs",
];

/// One program of a release of fence-agents.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub(crate) struct SurveyedAgent {
    /// The name under which it is tested.
    pub(crate) name: String,
    /// All names of its program.
    pub(crate) names: Vec<String>,
    /// Upstream's version, such as `4.12.1`.
    pub(crate) release: String,
    /// Whether the safety table lists it.
    pub(crate) in_table: bool,
    /// Its most general device, which is that of its row in the table. It has none if no device lists it.
    pub(crate) device: Option<String>,
    /// Whether its files are those of a package. It then has a fingerprint, and runs on all its devices.
    pub(crate) installed: bool,
    pub(crate) fingerprint: Option<String>,
    /// The [version of the complete set](CaseCoverage::SET_VERSION) that it has last run.
    pub(crate) set_version: Option<u32>,
    /// Why that run could not call it safe, although it has found nothing dangerous.
    pub(crate) undecided: Option<String>,
    #[serde(skip)]
    pub(crate) cases: Vec<Finding>,
}

/// A verdict with its reason.
pub(crate) struct AgentVerdict {
    pub(crate) rating: SafetyRating,
    pub(crate) sentence: String,
}

/// What the cases of one entry of the built-in list have in common.
#[derive(PartialEq)]
pub(crate) struct BugKey<'a> {
    pub(crate) symptom: Symptom,
    pub(crate) topics: &'a [Topic],
    pub(crate) statement: Option<&'a str>,
}

impl<'a> BugKey<'a> {
    pub(crate) fn of(finding: &'a Finding) -> Option<Self> {
        Some(BugKey {
            symptom: finding.symptom?,
            topics: finding.cause_key.as_ref().map_or(&[], |key| &key.topics),
            statement: finding.place.as_ref().map(|place| place.statement.as_str()),
        })
    }
}

impl SurveyedAgent {
    /// Returns its place among the most used agents. All others come after those.
    pub(crate) fn rank_of_use(&self) -> usize {
        MOST_USED.iter().position(|used| self.has_name(used)).unwrap_or(MOST_USED.len())
    }

    pub(crate) fn has_had_present_set(&self) -> bool {
        self.set_version == Some(CaseCoverage::SET_VERSION)
    }

    pub(crate) fn has_name(&self, name: &str) -> bool {
        self.names.iter().any(|own| own == name)
    }

    /// Keeps the findings that show something which no earlier case does, the gravest first.
    pub(crate) fn add_cases(&mut self, mut findings: Vec<Finding>) {
        findings.retain(|finding| finding.harm().is_some());
        findings.sort_by_cached_key(Finding::rank);
        for finding in findings {
            if self.is_news(&finding) {
                self.cases.push(finding);
            }
        }
        self.cases.sort_by_cached_key(Finding::rank);
    }

    /// Takes the results of a replay. One case stands for several of its run, which may still fail, so a better verdict
    /// needs another complete run.
    pub(crate) fn replace_cases(&mut self, cases: Vec<Finding>) {
        let rating = |agent: &Self| agent.verdict().map(|verdict| verdict.rating);
        let before = rating(self);
        self.cases = cases;
        self.cases.sort_by_cached_key(Finding::rank);

        if rating(self) > before {
            self.set_version = None;
        }
    }

    fn is_news(&self, new: &Finding) -> bool {
        let Some(bug) = BugKey::of(new) else { return false };
        // Another case of the same bug, such as an `off` of a plug that is off, would not give this verdict.
        let prevents_fencing = |case: &Finding| self.is_about_row(case) && case.prevents_fencing();
        if prevents_fencing(new) && !self.cases.iter().any(prevents_fencing) {
            return true;
        }

        let same_bug = Vec::from_iter(self.cases.iter().filter(|case| {
            case.library_bug() == new.library_bug() && BugKey::of(case).is_some_and(|it| it == bug)
        }));

        let has_same_condition = |case: &&Finding| {
            case.triggers == new.triggers && (!new.triggers.is_empty() || case.device == new.device)
        };
        // The table names the most real condition of an unsafe bug, and tells sleeping machines from others.
        let has_same_place = |case: &&Finding| {
            has_same_condition(case)
                && (case.basis, case.asleep, &case.device) == (new.basis, new.asleep, &new.device)
        };
        if self.is_about_row(new) && new.harm() == Some(Harm::Unsafe) && !same_bug.iter().any(has_same_place)
        {
            return true;
        }
        // A run proves the bugs of the library by itself, so only a verdict may need one of them.
        if new.library_bug().is_some() {
            return self.is_about_row(new) && same_bug.is_empty();
        }
        !same_bug.iter().any(has_same_condition) || same_bug.iter().all(|case| case.action != new.action)
    }

    /// Returns whether a finding keeps it from fencing, at the same statement as one of its cases.
    pub(crate) fn is_known_to_prevent_fencing(&self, finding: &Finding) -> bool {
        let is_same_bug = |case: &Finding| case.prevents_fencing() && BugKey::of(case) == BugKey::of(finding);
        finding.prevents_fencing() && finding.place.is_some() && self.cases.iter().any(is_same_bug)
    }

    fn is_about_row(&self, finding: &Finding) -> bool {
        self.in_table && (self.device.as_ref() == Some(&finding.device) || finding.is_static())
    }

    /// Returns the report of a complete run on the device of its row, as far as its cases show that.
    pub(crate) fn report(&self) -> Option<Report> {
        let device = self.device.as_ref()?;
        let mut cell = ReportCell::new(&self.name, device, Suite::Properties, Property::NoFalseOff.name());
        cell.verdict = Verdict::Pass;
        cell.findings = self.cases.iter().filter(|case| case.device == *device).cloned().collect();
        let mut coverage = CaseCoverage::new(&self.name, device);
        (coverage.planned, coverage.played) = (1, 1);

        let mut report =
            Report { fixed_set: true, cells: vec![cell], coverage: vec![coverage], ..Report::default() };
        report.group_findings();
        Some(report)
    }

    /// Returns the verdict of its row. Only a complete run can have called it safe.
    pub(crate) fn verdict(&self) -> Option<AgentVerdict> {
        let verdict = self.report()?.verdicts().pop()?;
        let of_cases = AgentVerdict { rating: verdict.rating, sentence: verdict.sentence };
        if of_cases.rating <= SafetyRating::PossiblyUnsafe {
            return Some(of_cases);
        }

        let undecided =
            |sentence: &str| AgentVerdict { rating: SafetyRating::Undecided, sentence: sentence.to_owned() };
        Some(match &self.undecided {
            _ if self.set_version.is_none() => undecided("It needs a complete run."),
            Some(sentence) if of_cases.rating == SafetyRating::Safe => undecided(sentence),
            _ => of_cases,
        })
    }
}

/// Returns the names that belong to one program in any release.
pub(crate) fn all_names<'a>(agents: impl IntoIterator<Item = &'a SurveyedAgent>) -> BTreeSet<String> {
    agents.into_iter().flat_map(|agent| agent.names.clone()).collect()
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a false "off" of fence_a, with these further members.
    pub(crate) fn finding(members: &Value) -> Finding {
        let mut finding = json!({
            "agent": "fence_a", "device": "v/m", "property": "no-false-off", "action": "off", "class": "lie",
            "symptom": "false-off", "triggers": ["no-state"], "basis": "documented", "cause-key": {},
        });
        finding.as_object_mut().unwrap().extend(members.as_object().unwrap().clone());
        serde_json::from_value(finding).unwrap()
    }

    pub(crate) fn agent(findings: &[Value]) -> SurveyedAgent {
        let mut agent = SurveyedAgent {
            name: "fence_a".to_owned(),
            names: vec!["fence_a".to_owned()],
            release: "1".to_owned(),
            in_table: true,
            device: Some("v/m".to_owned()),
            set_version: Some(CaseCoverage::SET_VERSION),
            ..SurveyedAgent::default()
        };
        agent.add_cases(findings.iter().map(finding).collect());
        agent
    }

    #[test]
    fn a_case_is_kept_for_each_condition_and_action_of_a_bug() {
        let cases = [
            json!({"fault": "empty"}),
            json!({"fault": "state-unknown"}),
            json!({"action": "status"}),
            json!({"triggers": ["error"]}),
        ];

        assert_eq!(agent(&cases).cases.len(), 3);
    }

    #[test]
    fn the_case_that_prevents_fencing_is_kept_beside_others_of_its_bug() {
        let failed_off = |property, power| json!({"property": property, "power": power, "class": "refusal", "symptom": "fails", "triggers": []});
        let agent = agent(&[failed_off("idempotent", "off"), failed_off("every-action", "on")]);

        assert_eq!(agent.verdict().unwrap().rating, SafetyRating::CannotFence);
    }

    #[test]
    fn a_failure_to_fence_is_known_only_at_the_statement_of_a_case() {
        let crash_at = |statement| {
            let place = json!({
                "path": "fence_a", "line": 7, "library": false, "checksum": "", "context": [], "statement": statement,
            });
            json!({"property": "every-action", "power": "on", "class": "refusal", "symptom": "fails", "triggers": [], "place": place})
        };
        let agent = agent(&[crash_at("request")]);

        assert!(agent.is_known_to_prevent_fencing(&finding(&crash_at("request"))));
        assert!(!agent.is_known_to_prevent_fencing(&finding(&crash_at("import"))));
    }

    #[test]
    fn a_replay_that_removes_the_unsafe_case_does_not_make_an_agent_safe() {
        let mut agent = agent(&[json!({})]);

        agent.replace_cases(agent.cases.clone());
        assert!(agent.has_had_present_set());

        agent.replace_cases(Vec::new());
        assert_eq!(agent.verdict().unwrap().rating, SafetyRating::Undecided);
    }

    #[test]
    fn the_verdict_follows_the_cases_that_remain() {
        let mut agent = agent(&[json!({}), json!({"basis": "possible"})]);
        let mut ratings = Vec::new();
        for _ in 0..2 {
            ratings.push(agent.verdict().unwrap().rating);
            agent.cases.remove(0);
        }

        assert_eq!(ratings, [SafetyRating::Unsafe, SafetyRating::PossiblyUnsafe]);
        assert_eq!(agent.verdict().unwrap().rating, SafetyRating::Safe);
        agent.set_version = None;
        assert_eq!(agent.verdict().unwrap().rating, SafetyRating::Undecided);
    }
}
