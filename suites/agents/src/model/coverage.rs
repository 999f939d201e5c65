//! What a run has played: how much of the complete set, and which cases with which result. Comparisons of
//! runs are based on this.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::model::case::{Action, Case};
use crate::model::case_runs::{RequiredRuns, RunClock};
use crate::model::promise::CommandPromise;
use crate::model::property::Property;
use crate::model::seconds;
use crate::model::suite::Suite;
use crate::model::unrecorded::{UnjudgedCases, UnrecordedAnswer};
use crate::model::verdict::BreachClass;
use fencelab_base::fnv;
use fencelab_devices::LeftOut;

/// A checksum of everything that defines a case, except the agent and the device. It is the same in every run and release.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(try_from = "String", into = "String")]
pub struct CaseKey(u64);

impl CaseKey {
    /// Computes the key of a case. `options` are those that a replay must give. The others follow from the
    /// agent's metadata, and may change with it.
    pub(crate) fn new(
        suite: Suite,
        case: &Case,
        options: &BTreeMap<String, String>,
        needs: RequiredRuns,
    ) -> Self {
        let flag = |is_set: bool, name: &'static str| if is_set { name } else { "" };
        let power = case.power.to_string();
        let fault = case.fault_expression();
        let seed = case.seed.to_string();
        let words = [
            suite.name(),
            case.action.name(),
            &power,
            &fault,
            &seed,
            &case.shape,
            case.impostor.as_deref().unwrap_or_default(),
            case.login.name().unwrap_or_default(),
            flag(case.mode == crate::model::case::OptionMode::Argv, "argv"),
            flag(case.as_service, "service"),
            flag(case.by_name, "by-name"),
            flag(case.unsaid, "no-action"),
            match needs {
                RequiredRuns::Once | RequiredRuns::WithSurvivorsWatched => "",
                RequiredRuns::RetryWithoutFaults => "again-without-fault",
                RequiredRuns::Repeated => "repeatedly",
                RequiredRuns::AlsoWithArguments => "again-with-arguments",
                RequiredRuns::WithToolsWatched => "with-tools-watched",
                RequiredRuns::AlsoInPlainForm => "again-in-plain-form",
            },
        ];
        let details = case.details.to_string();
        // A case without details has the key that older releases gave it.
        let details: &[&str] = if details.is_empty() { &[] } else { &["", &details] };
        let options = options.iter().flat_map(|(key, value)| [key.as_str(), value]);
        let plugs = case.plugs().map(String::as_str);
        Self::from_words(
            words.into_iter().chain(plugs).chain([""]).chain(options).chain(details.iter().copied()),
        )
    }

    pub(crate) fn from_words<'a>(words: impl IntoIterator<Item = &'a str>) -> Self {
        CaseKey(fnv::hash_words(words))
    }
}

impl From<CaseKey> for String {
    fn from(key: CaseKey) -> Self {
        format!("{:016x}", key.0)
    }
}

/// The error for a stored key that cannot be read.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[error("the key of a case is not hexadecimal")]
pub struct InvalidCaseKey;

impl TryFrom<String> for CaseKey {
    type Error = InvalidCaseKey;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        u64::from_str_radix(&text, 16).map(CaseKey).map_err(|_| InvalidCaseKey)
    }
}

/// The checks that a case broke, each with the class of the breach.
pub type BrokenChecks = BTreeSet<(String, BreachClass)>;

/// A part of the complete set of cases.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SetPart {
    /// Each action on the healthy device.
    Healthy,
    /// Each option, and each way to call the agent and to reach the device.
    Options,
    /// Each kind of fault with each action.
    Faults,
    /// Each documented state.
    States,
    /// Other plugs, and each shape of names and plugs.
    Shapes,
    /// Each variant and quirk.
    Variants,
    /// A silence at each exchange.
    Silences,
    /// Variations of the cases that were the first to reach a line or a branch.
    FollowUps,
}

impl SetPart {
    /// Returns its name in a sentence.
    pub fn name(self) -> &'static str {
        match self {
            SetPart::Healthy => "healthy runs",
            SetPart::Options => "options",
            SetPart::Faults => "faults",
            SetPart::States => "states",
            SetPart::Shapes => "shapes",
            SetPart::Variants => "variants",
            SetPart::Silences => "silences",
            SetPart::FollowUps => "follow-ups",
        }
    }
}

/// The numbers of the cases of an external agent, by the way in which their runs came about.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "kebab-case")]
pub struct ClockCounts {
    /// Those that were run in virtual time.
    pub virtual_time: u64,
    /// Those whose runs were known from other cases.
    pub derived: u64,
    /// Those that were run in real time, by the reason.
    pub real_time: BTreeMap<String, u64>,
}

impl ClockCounts {
    /// Adds other counts.
    pub fn add(&mut self, other: &ClockCounts) {
        self.virtual_time = self.virtual_time.saturating_add(other.virtual_time);
        self.derived = self.derived.saturating_add(other.derived);
        for (why, count) in &other.real_time {
            let sum = self.real_time.entry(why.clone()).or_default();
            *sum = sum.saturating_add(*count);
        }
    }
}

/// The record of the cases that were played with one agent on one device.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct CaseCoverage {
    /// Label of the agent.
    pub agent: String,
    /// `vendor/model`.
    pub device: String,
    /// The number of cases in the complete set. Before format 1.7, in the systematic part of the search.
    pub planned: u64,
    /// How many of those were played.
    pub played: u64,
    /// How many of those were not played. Before format 1.7, only of the healthy runs and the simplest faults.
    pub basics_left: u64,
    /// The parts of the set that these belong to.
    #[serde(default)]
    pub missing: BTreeSet<SetPart>,
    /// The number of further cases that the agent played on its other devices instead.
    #[serde(default)]
    pub shared: u64,
    /// In a comparison, the number of further cases that the change gave no reason to play.
    #[serde(default)]
    pub spared: u64,
    /// The actions that fail on the healthy device, and so got only one case of each kind.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub failed_actions: BTreeSet<Action>,
    /// Whether the set had only the cases of one action, property, plug or the like.
    #[serde(default)]
    pub narrowed: bool,
    /// How the cases of an external agent were played, in all suites.
    #[serde(default)]
    pub clock: ClockCounts,
    /// The search time that the remaining planned cases would need, at the pace of this run.
    #[serde(rename = "seconds-left", with = "seconds")]
    pub time_left: Duration,
    /// Whether the agent tried to reach the device in any case.
    pub made_contact: bool,
    /// The cases that depend on an invented answer.
    #[serde(skip)]
    pub(crate) unjudged: UnjudgedCases,
    /// What has to be recorded for these cases to be judged.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub unrecorded: BTreeSet<UnrecordedAnswer>,
    /// Whether its device is a draft, which varies less than a real one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub on_draft: bool,
    /// The kinds of cases that its draft cannot judge.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out: BTreeSet<LeftOut>,
    /// The kinds of faults that its draft cannot have, because it sends only recorded answers.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub left_out_faults: BTreeSet<String>,
    /// The plug whose machine the user has seen lose power while its draft was recorded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub witnessed_plug: Option<String>,
    /// The only plug of its draft, if the real device may have more, or the only one whose switching is no guess.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub only_plug: Option<String>,
    /// A further plug for which the agent's `off` was seen to send another command than the recorded one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub second_plug: Option<String>,
    /// The column whose names the agent was given for the plugs, if it did not get those in `[plant]`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub plugs_by: Option<String>,
    /// The faults and shapes under which the device made the agent report a running node as off.
    #[serde(default)]
    pub deceived_by: BTreeSet<String>,
    /// The properties that the user asked for, and the run did not observe.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub missed: Vec<MissedProperty>,
    /// What its success means, if it is no fence agent but a user's own command.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<CommandPromise>,
    /// The fingerprint of the agent's files.
    #[serde(default)]
    pub fingerprint: String,
    /// The [version](Self::SET_VERSION) of the set of cases, or 0 before format 1.10.
    #[serde(default)]
    pub set_version: u32,
    /// The cases that broke nothing.
    #[serde(with = "one_line")]
    passed: BTreeSet<CaseKey>,
    /// The cases that broke something.
    broken: BTreeMap<CaseKey, BrokenChecks>,
}

/// A property that was not observed.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct MissedProperty {
    /// Which property.
    pub property: Property,
    /// Whether an observation of any agent would have been enough.
    pub by_all: bool,
    /// Its entry in the report's `not-observed`.
    pub message: String,
}

impl CaseCoverage {
    /// Raise this number when the complete set gets new cases, so that older baselines need not have them.
    pub const SET_VERSION: u32 = 5;

    /// Returns the coverage of an agent that has not been run.
    pub fn new(agent: &str, device: &str) -> Self {
        CaseCoverage { agent: agent.to_owned(), device: device.to_owned(), ..CaseCoverage::default() }
    }

    /// Notes the result of a case.
    pub fn record(&mut self, key: CaseKey, breaches: BrokenChecks) {
        if breaches.is_empty() {
            self.passed.insert(key);
        } else {
            self.broken.entry(key).or_default().extend(breaches);
        }
    }

    /// Counts a case of an external agent.
    pub(crate) fn count_clock(&mut self, clock: &RunClock) {
        match clock {
            RunClock::Virtual => self.clock.virtual_time += 1,
            RunClock::Derived => self.clock.derived += 1,
            RunClock::Real(why) => *self.clock.real_time.entry(why.clone()).or_default() += 1,
        }
    }

    /// Forgets a case whose result was not confirmed.
    pub(crate) fn forget(&mut self, key: CaseKey) {
        self.passed.remove(&key);
        self.broken.remove(&key);
    }

    /// Returns the classes of the breaches of a check in a case; `None` if that case was not played.
    pub fn result(&self, key: CaseKey, check: &str) -> Option<Vec<BreachClass>> {
        match self.broken.get(&key) {
            Some(breaches) => {
                Some(breaches.iter().filter(|(name, _)| name == check).map(|(_, class)| *class).collect())
            }
            None => self.passed.contains(&key).then(Vec::new),
        }
    }

    /// Returns whether all planned cases were played.
    pub fn is_complete(&self) -> bool {
        self.planned > 0 && self.played >= self.planned
    }

    /// Adds what another suite or run has played of the same agent on the same device. Of two searches, the longer one counts.
    pub fn add(&mut self, mut other: CaseCoverage) {
        if (other.played, other.planned) > (self.played, self.planned) {
            self.planned = other.planned;
            self.played = other.played;
            self.basics_left = other.basics_left;
            self.time_left = other.time_left;
            self.shared = other.shared;
            self.spared = other.spared;
            self.failed_actions = std::mem::take(&mut other.failed_actions);
            self.narrowed = other.narrowed;
            self.missing = std::mem::take(&mut other.missing);
        }
        self.clock.add(&other.clock);
        self.deceived_by.append(&mut other.deceived_by);
        self.missed.append(&mut other.missed);
        self.set_version = self.set_version.max(other.set_version);
        if self.fingerprint.is_empty() {
            self.fingerprint = other.fingerprint;
        }
        self.made_contact |= other.made_contact;
        self.unjudged.add(other.unjudged.sorted());
        self.unrecorded.append(&mut other.unrecorded);
        self.on_draft |= other.on_draft;
        self.promise = self.promise.or(other.promise);
        self.left_out.append(&mut other.left_out);
        self.left_out_faults.append(&mut other.left_out_faults);
        self.witnessed_plug = self.witnessed_plug.take().or(other.witnessed_plug);
        self.only_plug = self.only_plug.take().or(other.only_plug);
        self.second_plug = self.second_plug.take().or(other.second_plug);
        self.plugs_by = self.plugs_by.take().or(other.plugs_by);
        self.passed.append(&mut other.passed);
        for (key, breaches) in other.broken {
            self.record(key, breaches);
        }
    }

    /// Returns one entry for each agent on each device.
    pub fn merge(parts: impl IntoIterator<Item = CaseCoverage>) -> Vec<CaseCoverage> {
        let mut all: BTreeMap<(String, String), CaseCoverage> = BTreeMap::new();
        for part in parts {
            let pair = (part.device.clone(), part.agent.clone());
            all.entry(pair).or_insert_with(|| CaseCoverage::new(&part.agent, &part.device)).add(part);
        }
        all.into_values().collect()
    }
}

/// Stores thousands of keys as one string, so that they do not take a line each.
mod one_line {
    use std::collections::BTreeSet;

    use serde::{Deserialize, Deserializer, Serializer, de};

    use super::CaseKey;

    pub(super) fn serialize<S: Serializer>(
        keys: &BTreeSet<CaseKey>,
        serializer: S,
    ) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&keys.iter().map(|key| String::from(*key)).collect::<Vec<_>>().join(" "))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(
        deserializer: D,
    ) -> Result<BTreeSet<CaseKey>, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.split_whitespace()
            .map(|word| CaseKey::try_from(word.to_owned()).map_err(de::Error::custom))
            .collect()
    }
}

/// The reason why a search ended.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum SearchEnd {
    /// All cases were played.
    Cases,
    /// The complete set was played, and no more was asked for.
    Complete,
    /// It was to stop at the first finding, and found one.
    FirstFinding,
    /// A comparison has seen enough cases in which an agent is worse.
    Worse,
    /// The time ran out.
    Budget,
    /// It was asked to stop.
    Interrupt,
}

impl SearchEnd {
    /// Returns a higher number for a reason that leaves more undone. A report of several searches states the highest.
    fn rank(self) -> u8 {
        match self {
            SearchEnd::Cases => 0,
            SearchEnd::Complete => 1,
            SearchEnd::FirstFinding => 2,
            SearchEnd::Worse => 3,
            SearchEnd::Budget => 4,
            SearchEnd::Interrupt => 5,
        }
    }
}

impl Ord for SearchEnd {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for SearchEnd {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

#[cfg(test)]
mod tests {
    use fencelab_devices::{Fault, Power};

    use super::*;
    use crate::model::case::Action;

    fn key(change: impl FnOnce(&mut Case)) -> CaseKey {
        let mut case = Case::healthy("v/m", "a", Action::Off, "3", Power::On);
        change(&mut case);
        CaseKey::new(Suite::Properties, &case, &case.options, RequiredRuns::Once)
    }

    /// Stored baselines have these keys, so they must never change.
    #[test]
    fn a_key_stays_the_same_in_every_release() {
        assert_eq!(String::from(key(|_| {})), "f15e955882b55634");
    }

    #[test]
    fn a_key_has_everything_but_the_agent_and_the_device() {
        assert_eq!(key(|case| (case.agent, case.device) = ("b".into(), "x/y".into())), key(|_| {}));
        let keys = [
            key(|_| {}),
            key(|case| case.action = Action::On),
            key(|case| case.power = Power::Off),
            key(|case| case.plug = "4".into()),
            key(|case| case.also = vec!["a".into(), "b".into()]),
            key(|case| case.options = [("a".into(), "b".into())].into()),
            key(|case| case.faults = Fault::parse_all("drop").unwrap()),
            key(|case| case.seed = 2),
            key(|case| case.mode = crate::model::case::OptionMode::Argv),
            key(|case| case.login = crate::model::case::LoginKind::UnknownUser),
            key(|case| case.unsaid = true),
            key(|case| case.shape = "plugs=9".into()),
            key(|case| case.impostor = Some("x/y".into())),
            key(|case| case.by_name = true),
            key(|case| case.details.insert(crate::CallDetail::Quoted)),
            key(|case| case.as_service = true),
        ];
        assert_eq!(BTreeSet::from(keys).len(), keys.len());
    }
}
