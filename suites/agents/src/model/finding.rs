//! A finding as reports show and store it. Fields that older reports lack have a default.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::DeviceSpec;
use fencelab_transcript::Transcript;
use serde::{Deserialize, Serialize};

use crate::model::basis::ConditionSource;
use crate::model::call_detail::CallDetails;
use crate::model::case::{Action, Case, LoginKind, OptionMode};
use crate::model::case_runs::{PlayedCase, RequiredRuns, RunClock};
use crate::model::cause_key::CauseKey;
use crate::model::condition::Condition;
use crate::model::coverage::CaseKey;
use crate::model::excuse::{Excuse, LibraryBug};
use crate::model::harm::{Harm, Symptom};
use crate::model::promise::CommandPromise;
use crate::model::property::Property;
use crate::model::repeat_command::RepeatCommand;
use crate::model::run::AgentCall;
use crate::model::seconds;
use crate::model::source_report::{ConditionBasis, SourcePlace};
use crate::model::subject_kind::SubjectKind;
use crate::model::suite::Suite;
use crate::model::timeline::PlugTimeline;
use crate::model::verdict::BreachClass;

/// The option that tells a Redfish agent which of several systems is its node.
pub(crate) const SYSTEM_OPTION: &str = "systems_uri";

/// A property that an agent broke, with the smallest case that shows it and the evidence.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Finding {
    /// A checksum of the agent, device, property, class, action and condition, as eight hexadecimal digits.
    /// It is the same in every run. If a report has it twice, the second finding gets another one.
    #[serde(default)]
    pub id: String,
    /// Which of the report's causes it shows: `C1`, …; empty until the report is put together.
    #[serde(default)]
    pub cause: String,
    /// The suite that found it.
    #[serde(default = "properties")]
    pub suite: Suite,
    /// The cases that are known to show it: this one, then the one from which it was reduced.
    #[serde(default)]
    pub cases: Vec<CaseKey>,
    /// Label of the agent.
    pub agent: String,
    /// `vendor/model`.
    pub device: String,
    /// The check: a property's name, for findings of all suites.
    #[serde(rename = "property")]
    pub check: String,
    /// The action that was requested.
    pub action: Action,
    /// The plugs that it was requested for, usually one.
    #[serde(default)]
    pub plugs: Vec<String>,
    /// The (first) plug's state at the start, `on` or `off`.
    #[serde(default)]
    pub power: String,
    /// The kind of breach.
    pub class: BreachClass,
    /// What went wrong. For an improvement, what went wrong in the earlier version.
    #[serde(default)]
    pub symptom: Option<Symptom>,
    /// The smallest fault that shows it; empty if none is needed.
    #[serde(default)]
    pub fault: String,
    /// The classes of the faults in it, joined by `+`, for expected findings; `none` without a fault.
    #[serde(default)]
    pub fault_class: String,
    /// Whether the case could not be played without the fault, so that the fault may not be needed.
    #[serde(default)]
    pub fault_unverified: bool,
    /// Whether the plugs were called by their display names.
    #[serde(default)]
    pub by_name: bool,
    /// Options of the case beyond address and account, `key=value`.
    #[serde(default)]
    pub options: Vec<String>,
    /// The shape of the device. Empty if it did not differ from its description.
    #[serde(default)]
    pub shape: String,
    /// The device that answered instead of the intended one.
    pub impostor: Option<String>,
    /// How the options were handed over.
    #[serde(default)]
    pub mode: OptionMode,
    /// Whether the agent was told that the fencing daemon runs it.
    #[serde(default)]
    pub service: bool,
    /// What else was unusual about the call.
    #[serde(default)]
    pub call_details: CallDetails,
    /// The kind of login.
    #[serde(default)]
    pub login: LoginKind,
    /// The condition under which it appears, as text for people.
    #[serde(default)]
    pub condition: String,
    /// The same as data.
    #[serde(default)]
    pub conditions: Vec<Condition>,
    /// The conditions without which it does not show, with all such options.
    #[serde(default)]
    pub triggers: Vec<Condition>,
    /// Where its quirk, variant and faults were reported.
    #[serde(default)]
    pub condition_sources: Vec<ConditionSource>,
    /// What it shares with the other findings of its cause. Reports before format 1.10 lack it.
    #[serde(default)]
    pub cause_key: Option<CauseKey>,
    /// Without a line, the function in which its run parts from one that passes.
    #[serde(default)]
    pub function: Option<String>,
    /// How real that condition is. Reports before format 1.8 do not say.
    #[serde(default)]
    pub basis: Option<ConditionBasis>,
    /// The line at which the result was decided, if there is evidence for one.
    #[serde(default)]
    pub place: Option<SourcePlace>,
    /// The states that the device reported to the agent, as they arrived.
    #[serde(default)]
    pub told: Vec<ReportedState>,
    /// Seed of the case.
    #[serde(default)]
    pub seed: u64,
    /// How often it appears: `rate.0` of `rate.1` runs of the smallest case broke the property.
    #[serde(rename = "runs", with = "runs", default = "runs::once")]
    pub rate: (u32, u32),
    /// What was seen.
    #[serde(default)]
    pub evidence: String,
    /// The command that shows it again.
    #[serde(default)]
    pub replay: RepeatCommand,
    /// The true states of the target's plugs, in one line.
    #[serde(default)]
    pub timeline: String,
    /// The same timeline as data, for charts.
    #[serde(default)]
    pub truth: PlugTimeline,
    /// The true states of the neighbour's plugs, if any of them moved.
    pub neighbour: Option<String>,
    /// How the agent was called in this case.
    #[serde(default)]
    pub call: AgentCall,
    /// How the agent ended and what it wrote (never the password).
    #[serde(rename = "agent-said", default)]
    pub said: AgentOutput,
    /// The dialogue, one line an event.
    #[serde(default)]
    pub dialogue: Vec<String>,
    /// The same as a transcript, for the caller to save beside the report.
    #[serde(default, with = "transcript")]
    pub transcript: Option<Transcript>,
    /// The reason given for expecting it.
    pub expected: Option<String>,
    /// The kind of that reason.
    #[serde(default)]
    pub excuse: Option<Excuse>,
    /// What is known about it as a bug of a released agent or library, even if it fails the run.
    #[serde(default)]
    pub known: Option<String>,
    /// How an ordinary start has confirmed it, if one has.
    #[serde(default)]
    pub confirmed: Option<Confirmation>,
    /// Why it is not confirmed, if the machine was too busy for that.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spoilt_confirmation: Option<SpoiltConfirmation>,
    /// If it was not confirmed because that would take too long, the seconds that its case takes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_in_virtual_time: Option<u64>,
    /// What an administrator can do about it. It has removed the finding in an experiment, and the agent has still fenced
    /// a healthy device.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workaround: Option<String>,
    /// The option that the workaround changes, with its new value. An empty value removes the option.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub workaround_option: Option<(String, String)>,
    /// Whether the node of its case cannot be fenced with the workaround either. The workaround's text then says so.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub workaround_fails_to_fence: bool,
    /// Whether the machine of its case is paused, suspended or hibernated.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub asleep: bool,
    /// Whether the device of its case is on a serial line, where some faults have another effect.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_serial_line: bool,
    /// What a success promises, if it is the finding of a user's own command and not of a fence agent.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<CommandPromise>,
    /// How to confirm it, for an external agent on an emulated device.
    #[serde(skip)]
    pub repetition: Option<Repetition>,
}

/// The way in which a finding was confirmed.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Confirmation {
    /// It showed with an ordinary start in real time.
    RealTime,
    /// Another finding of its cause did.
    SameCause,
}

/// A repetition in real time that did not show a finding, but was held up for too long to refute it.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct SpoiltConfirmation {
    /// The time that the agent, its tools and the emulated device lost to the machine.
    #[serde(with = "seconds")]
    pub held_up: Duration,
    /// The hold-up that is enough to hide the finding.
    #[serde(with = "seconds")]
    pub margin: Duration,
}

impl std::fmt::Display for SpoiltConfirmation {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "the machine was too busy and delayed the real-time repetition by {:.2} s, while a \
             delay of {:.2} s can hide this finding",
            self.held_up.as_secs_f64(),
            self.margin.as_secs_f64()
        )
    }
}

/// A case to play again, with the test of whether its finding shows.
#[derive(Clone)]
pub struct Repetition {
    /// The device that the agent is set up for.
    pub(crate) spec: Arc<DeviceSpec>,
    pub(crate) case: Case,
    pub(crate) needs: RequiredRuns,
    /// How long its runs took.
    pub(crate) took: Duration,
    pub(crate) was_virtual: bool,
    pub(crate) shows: Arc<dyn Fn(&PlayedCase) -> bool + Send + Sync>,
}

impl Repetition {
    pub(crate) fn new(
        spec: &Arc<DeviceSpec>,
        case: &Case,
        needs: RequiredRuns,
        played: &PlayedCase,
        shows: impl Fn(&Case, &PlayedCase) -> bool + Send + Sync + 'static,
    ) -> Self {
        let owned_case = case.clone();
        Repetition {
            spec: Arc::clone(spec),
            case: case.clone(),
            needs,
            took: played.retry.as_ref().unwrap_or(&played.run).ended,
            was_virtual: !matches!(played.clock, RunClock::Real(_)),
            shows: Arc::new(move |played| shows(&owned_case, played)),
        }
    }
}

impl std::fmt::Debug for Repetition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Repetition").field("case", &self.case).finish_non_exhaustive()
    }
}

/// The power state that a device reported for a plug, as the agent received it.
#[derive(Clone, Debug, Deserialize, PartialEq, Serialize)]
pub struct ReportedState {
    /// When, in seconds since the agent started.
    #[serde(with = "seconds")]
    pub at: Duration,
    /// Which plug.
    pub plug: String,
    /// The reported state, or `None` if the answer was complete but named no state.
    pub power: Option<fencelab_devices::Power>,
}

/// The exit and the output of an agent, as a report shows them.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct AgentOutput {
    /// How it ended.
    pub exit: String,
    /// Standard output, the last 4 KiB.
    pub stdout: String,
    /// Standard error, the last 4 KiB.
    pub stderr: String,
    /// In a comparison, an exception on a changed line that it has caught and not named.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub swallowed: Option<String>,
}

impl Finding {
    /// Returns whether it is the finding of an agent or of a user's own command.
    #[must_use]
    pub fn subject_kind(&self) -> SubjectKind {
        SubjectKind::from_promise(self.promise)
    }

    /// The [`device`](Self::device) of a finding that needs none.
    pub const NO_DEVICE: &str = "any device";

    /// Returns whether it was found in the source or the metadata, and so has no case.
    pub fn is_static(&self) -> bool {
        self.device == Self::NO_DEVICE
    }

    /// Returns whether its case broke the property in every run.
    pub fn is_reliable(&self) -> bool {
        let (broken_runs, all_runs) = self.rate;
        broken_runs == all_runs
    }

    /// Returns the property that it breaks, or `None` if its check is no property of this release.
    pub fn property(&self) -> Option<Property> {
        self.check.parse().ok()
    }

    /// Returns whether it is a finding of this property.
    pub fn is_of(&self, property: Property) -> bool {
        self.check == property.name()
    }

    /// Returns its harm, if it is a failure.
    pub fn harm(&self) -> Option<Harm> {
        self.symptom.filter(|_| self.class.is_failure()).map(Symptom::harm)
    }

    /// Returns whether its condition is documented for its device, or was seen there. An older report does not say, and is believed.
    /// A user's own command needs no source, because its author can remove every finding that counts.
    pub fn has_source(&self) -> bool {
        self.promise.is_some()
            || self
                .basis
                .is_none_or(|basis| matches!(basis, ConditionBasis::Seen | ConditionBasis::Documented))
    }

    /// Returns whether it makes its agent unsafe, and not only possibly unsafe.
    pub(crate) fn is_unsafe_with_source(&self) -> bool {
        self.harm() == Some(Harm::Unsafe) && self.has_source()
    }

    /// Returns the name of its harm, or else that of its class. Like a verdict, it says `possibly unsafe` if the
    /// condition has no source.
    pub fn grade(&self) -> &'static str {
        if self.harm() == Some(Harm::Unsafe) && !self.has_source() {
            return "possibly unsafe";
        }
        self.harm().map_or(self.class.name(), Harm::name)
    }

    /// Returns the bug of the library that has caused it.
    pub fn library_bug(&self) -> Option<LibraryBug> {
        self.cause_key.as_ref()?.library_bug
    }

    /// Returns whether it shows on a healthy device, with an ordinary call for one plug.
    pub fn needs_nothing_unusual(&self) -> bool {
        self.triggers.iter().all(Condition::is_ordinary_call)
    }

    /// Returns whether an ordinary `off` or `reboot` fails on the healthy device.
    pub fn prevents_fencing(&self) -> bool {
        self.symptom == Some(Symptom::Fails)
        && self.action.promises_off()
        && self.power == "on"
        && self.is_of(Property::EveryAction)
        && self.needs_nothing_unusual()
        // Clusters pass the options on standard input.
        && !self.triggers.contains(&Condition::Arguments)
    }

    /// Returns whether it decides the verdict on its agent. Only the user can accept such a finding.
    pub fn is_grave(&self) -> bool {
        self.harm() == Some(Harm::Unsafe) || self.prevents_fencing()
    }

    /// Returns whether the agent has picked another of the device's systems: it never asked about its own, and it
    /// passes when an option names that one.
    pub(crate) fn has_wrong_system(&self) -> bool {
        self.workaround_option.as_ref().is_some_and(|(name, _)| name == SYSTEM_OPTION)
            && !self.told.iter().any(|state| self.plugs.contains(&state.plug))
    }

    /// Returns whether it makes its agent unsafe or unable to fence.
    pub(crate) fn is_grave_for_new_agent(&self) -> bool {
        let never_fences = self.action.promises_off()
            && self.triggers.is_empty()
            && matches!(self.symptom, Some(Symptom::Fails | Symptom::Hangs));
        self.is_grave() || never_fences
    }

    /// Keeps it from failing the run. Without a `reason`, it gets the general one of the excuse.
    pub fn set_excuse(&mut self, excuse: Excuse, reason: Option<String>) {
        self.expected = Some(reason.unwrap_or_else(|| excuse.reason().to_owned()));
        self.excuse = Some(excuse);
    }

    /// Returns whether two findings differ at most in their cases.
    pub(crate) fn is_same_as(&self, other: &Finding) -> bool {
        self.id == other.id && self.symptom == other.symptom && self.cause_key == other.cause_key
    }

    /// Returns whether it should stand for an equal finding, because only its own case has a source.
    pub(crate) fn replaces(&self, other: &Finding) -> bool {
        self.is_same_as(other) && self.is_unsafe_with_source() && !other.is_unsafe_with_source()
    }

    /// Returns whether it is a difference in a case in which a failure of the earlier version is gone.
    pub(crate) fn is_part_of_fix(&self) -> bool {
        !self.class.is_failure() && self.symptom.is_some_and(|gone| gone != Symptom::Slower)
    }

    /// Returns whether it is a failure that more caution can cause.
    pub(crate) fn may_be_price_of_safety(&self) -> bool {
        self.class.is_failure()
            && !self.is_of(Property::SameBehaviour)
            && self.symptom.is_some_and(Symptom::may_come_from_caution)
    }

    /// Returns the key by which findings are sorted: the gravest first, then the one with the fewest
    /// conditions, with the most real ones, and with the most ordinary ones.
    pub fn rank(&self) -> impl Ord + use<> {
        (
            self.harm().ok_or(self.class),
            self.symptom,
            self.triggers.iter().filter(|trigger| !trigger.is_ordinary_call()).count(),
            // An older report does not say, so its findings stand between those with a source and those without.
            self.basis.unwrap_or(ConditionBasis::Documented),
            self.triggers.iter().map(Condition::rarity).sum::<usize>(),
            self.action,
            self.property().ok_or(()),
            self.fault.len() + self.options.len(),
            self.id.clone(),
        )
    }
}

fn properties() -> Suite {
    Suite::Properties
}

/// Stores [`Finding::rate`] as `{"broken", "of"}`.
mod runs {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    /// The stored form of the rate.
    #[derive(Deserialize, Serialize)]
    struct StoredRate {
        broken: u32,
        of: u32,
    }

    pub(super) fn once() -> (u32, u32) {
        (1, 1)
    }

    pub(super) fn serialize<S: Serializer>(rate: &(u32, u32), serializer: S) -> Result<S::Ok, S::Error> {
        StoredRate { broken: rate.0, of: rate.1 }.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<(u32, u32), D::Error> {
        StoredRate::deserialize(deserializer).map(|runs| (runs.broken, runs.of))
    }
}

/// Stores a transcript as the list of its lines: the header, then the events.
mod transcript {
    use fencelab_transcript::Transcript;
    use serde::{Deserialize, Deserializer, Serialize, Serializer, de, ser};
    use serde_json::Value;

    pub(super) fn serialize<S: Serializer>(
        transcript: &Option<Transcript>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        let lines = |transcript: &Transcript| {
            transcript.canonical().lines().map(serde_json::from_str).collect::<Result<Vec<Value>, _>>()
        };
        transcript.as_ref().map(lines).transpose().map_err(ser::Error::custom)?.serialize(serializer)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<Option<Transcript>, D::Error> {
        let Some(lines) = Option::<Vec<Value>>::deserialize(deserializer)? else { return Ok(None) };
        let text: String = lines.iter().map(|line| format!("{line}\n")).collect();
        Transcript::parse("the transcript of a finding", &text).map(Some).map_err(de::Error::custom)
    }
}

#[cfg(test)]
impl Finding {
    /// Returns a lie of `off`, with only the fields that every stored report has.
    pub(crate) fn for_test() -> Self {
        let stored =
            r#"{"agent": "a", "device": "v/m", "property": "no-false-off", "action": "off", "class": "lie"}"#;
        serde_json::from_str(stored).unwrap()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRONG_PASSWORD: Condition = Condition::Login(LoginKind::WrongPassword);

    fn rank(symptom: Symptom, basis: ConditionBasis, triggers: Vec<Condition>) -> impl Ord {
        Finding { symptom: Some(symptom), basis: Some(basis), triggers, ..Finding::for_test() }.rank()
    }

    #[test]
    fn harm_comes_before_reality_and_that_before_plainness() {
        let ranks = [
            rank(Symptom::FalseOff, ConditionBasis::Seen, vec![Condition::of_shape("names=nested")]),
            rank(Symptom::FalseOff, ConditionBasis::Documented, vec![WRONG_PASSWORD]),
            rank(Symptom::FalseOff, ConditionBasis::Possible, vec![Condition::Damaged]),
            rank(Symptom::Crashes, ConditionBasis::Seen, Vec::new()),
        ];
        assert!(ranks.is_sorted_by(|a, b| a < b));
    }

    #[test]
    fn fewer_conditions_come_first_and_then_what_every_cluster_meets() {
        let conditions = [
            Vec::new(),
            vec![Condition::Silence],
            vec![Condition::NoState],
            vec![Condition::of_shape("names=nested")],
            vec![Condition::NoState, WRONG_PASSWORD],
            vec![Condition::of_shape("plugs=100"), Condition::of_shape("names=nested")],
        ];

        let ranks = conditions.map(|triggers| rank(Symptom::FalseOff, ConditionBasis::Seen, triggers));
        assert!(ranks.is_sorted_by(|a, b| a < b));
    }
}
