//! What the findings of one cause have in common. Findings with different keys need different fixes.

use serde::{Deserialize, Serialize};

use crate::model::call_detail::{AddressForm, CallDetail, IpFamily, PasswordStyle};
use crate::model::condition::Condition;
use crate::model::excuse::LibraryBug;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::source_report::LineEvidence;

/// The key by which a run, `merge` and `compare` group findings.
#[derive(Clone, Debug, Default, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct CauseKey {
    /// The bug of the library that explains the finding. All other fields are then empty.
    pub library_bug: Option<LibraryBug>,
    /// The checksum of the file that has the line. Without a line, the fingerprint of the agent.
    pub code: String,
    /// The line, if there is evidence for one.
    pub line: Option<u32>,
    /// The symptom, unless the other fields are enough to unite several.
    pub symptom: Option<Symptom>,
    /// What the agent does not cope with.
    pub topics: Vec<Topic>,
    /// What else tells causes without a line apart, such as the agent's message.
    pub detail: String,
}

/// A group of conditions for which an agent needs the same code.
#[derive(Clone, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Topic {
    /// The device gives no usable answer, for whatever reason.
    NoUsableAnswer,
    /// The names or the number of the plugs.
    PlugNames,
    /// Characters of a password that need quoting.
    Quoting,
    /// An earlier call has left something behind.
    SecondCall,
    /// A required option is missing.
    MissingOption,
    /// The option of this name, with any value.
    Option(String),
    /// One condition that is like no other.
    Condition(Condition),
}

impl Topic {
    fn of(condition: &Condition) -> Self {
        let same_as = |detail| Topic::Condition(Condition::Call(detail));
        match condition {
            Condition::ByName => Topic::PlugNames,
            Condition::Shape(kind, _) if kind == "names" || kind == "plugs" => Topic::PlugNames,
            Condition::Option(name, _) if name.starts_with("snmp_") => {
                Topic::Option("snmp_version".to_owned())
            }
            Condition::Option(name, _) => Topic::Option(name.clone()),
            Condition::Call(CallDetail::Password(style)) if *style != PasswordStyle::NonAscii => {
                Topic::Quoting
            }
            Condition::Call(detail) if detail.connect_failure().is_some() => same_as(CallDetail::ClosedPort),
            Condition::Call(CallDetail::Without(_)) => Topic::MissingOption,
            Condition::Call(CallDetail::After(_)) => Topic::SecondCall,
            Condition::Call(CallDetail::Only(_)) => same_as(CallDetail::Only(IpFamily::V4)),
            Condition::Call(CallDetail::Address(AddressForm::Ipv6InBrackets)) => {
                same_as(CallDetail::Address(AddressForm::Ipv6))
            }
            Condition::Call(CallDetail::Pacemaker(_) | CallDetail::KilledAtLimit) => {
                Topic::Condition(Condition::UnderPacemaker)
            }
            other => Topic::Condition(other.clone()),
        }
    }

    /// Returns whether it is about the call or the site, and not about a failure of the device.
    pub(crate) fn is_of_setup(&self) -> bool {
        match self {
            Topic::NoUsableAnswer => false,
            Topic::Condition(condition) => !condition.withholds_answer() && *condition != Condition::Relay,
            _ => true,
        }
    }
}

impl CauseKey {
    /// Returns the key of a finding. `agent` is the fingerprint of its agent, and `message` the agent's last
    /// message without numbers.
    pub(crate) fn new(finding: &Finding, agent: String, message: &str) -> Self {
        let Some(symptom) = finding.symptom.filter(|_| finding.class.is_failure()) else {
            let topics = finding.conditions.iter().cloned().map(Topic::Condition).collect();
            return CauseKey { code: agent, topics, detail: finding.class.to_string(), ..Self::default() };
        };
        if symptom.is_one_cause() {
            return CauseKey { code: agent, symptom: Some(symptom), ..Self::default() };
        }
        if let Some(write) = finding.ignored_write() {
            return CauseKey {
                code: agent,
                symptom: Some(symptom),
                detail: write.to_owned(),
                ..Self::default()
            };
        }
        let evidence = finding.place.as_ref().and_then(|place| place.evidence);
        let function = finding.function.as_deref().filter(|_| symptom == Symptom::FalseOff);
        let topics = topics(symptom, evidence, function.is_some(), &finding.triggers);

        // One import defines a name for all its uses, and one bad value can break a library in many places.
        // The errors of a failing device need one handler at their line, whatever their messages are.
        let is_bad_value = finding.place.as_ref().is_some_and(|place| place.library)
            && !finding.triggers.iter().any(|trigger| trigger.is_fault() || trigger.is_firmware());
        if evidence == Some(LineEvidence::Traceback) && (is_bad_value || message.starts_with("NameError")) {
            let message = finding.crash_site().filter(|_| !message.contains("Error")).unwrap_or(message);
            return CauseKey { code: agent, detail: message.to_owned(), ..Self::default() };
        }
        if let Some(place) = &finding.place {
            let (code, line) = (place.checksum.clone(), Some(place.line));
            let is_united = symptom.is_about_result()
                || matches!(evidence, Some(LineEvidence::Change | LineEvidence::Traceback));
            return CauseKey {
                code,
                line,
                symptom: (!is_united).then_some(symptom),
                topics,
                ..Self::default()
            };
        }

        let is_united = symptom.is_about_result() && topics.iter().any(Topic::is_of_setup);
        let detail = match symptom {
            Symptom::Fails | Symptom::Crashes if topics.is_empty() => message,
            Symptom::FalseOff if !is_united => function.unwrap_or_default(),
            Symptom::MinorAction => finding.action.name(),
            Symptom::WrongList if topics.contains(&Topic::PlugNames) => "list",
            _ => "",
        };
        let symptom = (!is_united).then_some(symptom);
        CauseKey { code: agent, symptom, topics, detail: detail.to_owned(), ..Self::default() }
    }
}

/// Returns what an agent does not cope with, given the conditions that a symptom needs.
fn topics(
    symptom: Symptom,
    evidence: Option<LineEvidence>,
    has_function: bool,
    triggers: &[Condition],
) -> Vec<Topic> {
    // Unknown code may handle each kind of failure in another place, if the result depends on it.
    let unites_failures = evidence.is_some()
        || has_function
        || !matches!(symptom, Symptom::FalseOff | Symptom::WrongNode | Symptom::Fails);
    let unites_firmware = evidence.is_some() || !symptom.is_about_result();

    let mut topics = Vec::new();
    for trigger in triggers.iter().filter(|trigger| matters(trigger, symptom, evidence, triggers)) {
        let is_failure =
            trigger.withholds_answer() && unites_failures || trigger.is_firmware() && unites_firmware;
        topics.push(if is_failure { Topic::NoUsableAnswer } else { Topic::of(trigger) });
    }

    // An option that makes an agent careless is the topic, whichever failure shows that.
    if topics.iter().any(Topic::is_of_setup) {
        topics.retain(Topic::is_of_setup);
    }
    topics.sort();
    topics.dedup();
    topics
}

/// Returns whether a condition says something about the fix, and does not only make the symptom visible.
fn matters(trigger: &Condition, symptom: Symptom, evidence: Option<LineEvidence>, all: &[Condition]) -> bool {
    match (evidence, symptom) {
        (Some(LineEvidence::Change | LineEvidence::Branch | LineEvidence::Wait | LineEvidence::End), _) => {
            false
        }
        (Some(LineEvidence::Traceback), _) => {
            matches!(trigger, Condition::Call(CallDetail::Password(_) | CallDetail::Address(_)))
        }
        (_, Symptom::SecretInArguments | Symptom::SecretInOutput | Symptom::OpenSession) => false,
        (_, Symptom::UnverifiedDevice) => matches!(trigger, Condition::Call(CallDetail::Tls(_))),
        (_, Symptom::Leftover) => matches!(trigger, Condition::Call(detail) if detail.ends_the_agent()),
        (_, Symptom::Hangs) => {
            !(trigger.is_fault() || trigger.withholds_answer() || trigger.is_firmware() || is_timing(trigger))
        }
        // An address of the other family only shows that the option for the family is ignored.
        (_, Symptom::IgnoresOption) if matches!(trigger, Condition::Call(CallDetail::Address(_))) => {
            !all.iter().any(|other| matches!(other, Condition::Call(CallDetail::Only(_))))
        }
        (_, Symptom::IgnoresOption | Symptom::IgnoresDelay) => true,
        _ => !(is_timing(trigger) && all.iter().any(Condition::is_fault)),
    }
}

fn is_timing(condition: &Condition) -> bool {
    let Condition::Option(name, _) = condition else { return false };
    name.ends_with("_timeout") || ["power_wait", "retry_on", "stonith_status_sleep"].contains(&name.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn crash_in_library(line: u32, trigger: Condition, message: &str) -> CauseKey {
        let place = serde_json::json!({
            "path": "cloud.py", "line": line, "library": true, "checksum": "1", "context": [], "evidence": "traceback",
        });
        let finding = Finding {
            symptom: Some(Symptom::Crashes),
            place: serde_json::from_value(place).unwrap(),
            triggers: vec![trigger],
            ..Finding::for_test()
        };
        CauseKey::new(&finding, "agent".to_owned(), message)
    }

    #[test]
    fn the_errors_of_a_device_at_one_line_are_one_cause() {
        let timeout = crash_in_library(7, Condition::Silence, "TimeoutError");
        assert_eq!(timeout, crash_in_library(7, Condition::Error, "HttpError"));
        assert_ne!(timeout, crash_in_library(90, Condition::Silence, "TimeoutError"));
    }

    #[test]
    fn one_bad_value_is_one_cause_at_any_line() {
        let [first, second] = [7, 90].map(|line| crash_in_library(line, Condition::Arguments, "ValueError"));
        assert_eq!(first, second);
    }
}
