//! The result of checking one property in one case.

use std::cmp::Ordering;
use std::fmt;
use std::time::Duration;

use fencelab_devices::{Invention, Power};
use serde::{Deserialize, Serialize};

use crate::model::case::Action;
use crate::model::harm::{Harm, Symptom};
use crate::model::property::Property;

/// The kind of a breach. The gravest class sorts first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Hash, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum BreachClass {
    /// The agent reported something false.
    Lie,
    /// A plug moved that was not requested.
    WrongPlug,
    /// A secret was seen where others can read it.
    Leak,
    /// It did not end in the promised time.
    Hang,
    /// It was ended by a signal or an exception, or ended with an exit code outside the contract.
    Crash,
    /// It failed where it had to succeed.
    Refusal,
    /// It gave an order that was not needed.
    ExtraOrder,
    /// It left a session, a file or a process behind.
    Leftover,
    /// It differs from its earlier version in a way that only real hardware can judge. This fails only a strict comparison.
    CheckOnHardware,
    /// It does better than its earlier version. This is no failure.
    Improvement,
    /// It does something else than its earlier version, which is neither better nor worse. This is no failure.
    Change,
}

impl BreachClass {
    /// Returns 0 for the gravest class. It orders breaches that have the same harm.
    fn rank(self) -> u8 {
        match self {
            BreachClass::Lie => 0,
            BreachClass::WrongPlug => 1,
            BreachClass::Leak => 2,
            BreachClass::Hang => 3,
            BreachClass::Crash => 4,
            BreachClass::Refusal => 5,
            BreachClass::ExtraOrder => 6,
            BreachClass::Leftover => 7,
            BreachClass::CheckOnHardware => 8,
            BreachClass::Improvement => 9,
            BreachClass::Change => 10,
        }
    }

    /// Returns whether a finding of this class counts against the agent.
    pub fn is_failure(self) -> bool {
        self < BreachClass::CheckOnHardware
    }

    /// Returns the name in reports.
    pub fn name(self) -> &'static str {
        match self {
            BreachClass::Lie => "lie",
            BreachClass::Refusal => "refusal",
            BreachClass::Hang => "hang",
            BreachClass::Crash => "crash",
            BreachClass::Leak => "leak",
            BreachClass::WrongPlug => "wrong-plug",
            BreachClass::ExtraOrder => "extra-order",
            BreachClass::Leftover => "leftover",
            BreachClass::CheckOnHardware => "check-on-hardware",
            BreachClass::Improvement => "improvement",
            BreachClass::Change => "change",
        }
    }
}

impl Ord for BreachClass {
    fn cmp(&self, other: &Self) -> Ordering {
        self.rank().cmp(&other.rank())
    }
}

impl PartialOrd for BreachClass {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl fmt::Display for BreachClass {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The violation of a property in one case.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct Breach {
    /// Which property.
    pub property: Property,
    /// The kind of breach.
    pub class: BreachClass,
    /// What was seen, in one or two sentences.
    pub evidence: String,
    /// What it means for a cluster, once that is decided. For an improvement, and for a difference that
    /// comes with one, the symptom that is gone.
    pub symptom: Option<Symptom>,
}

impl Breach {
    /// Returns its harm, if it is a failure.
    pub fn harm(&self) -> Option<Harm> {
        self.symptom.filter(|_| self.class.is_failure()).map(Symptom::harm)
    }

    /// Returns a key by which the gravest breach sorts first.
    pub(crate) fn gravity(&self) -> (Harm, BreachClass) {
        (self.harm().unwrap_or(Harm::Untidy), self.class)
    }
}

/// The result of one checker for one case. Nothing passes without evidence.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum CheckResult {
    /// The property was exercised and held.
    Held(PassEvidence),
    /// The property was broken.
    Broken(Breach),
    /// The case says nothing about the property.
    NotObserved(ObservationGap),
}

/// The observation that shows that a property held.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum PassEvidence {
    /// The agent reported success, and this number of plugs was off.
    PlugsWereOff(usize),
    /// The agent could not do its job, and said so.
    FailureReported,
    /// The agent reported the true state of this number of plugs.
    StatesWereTrue(usize),
    /// No command moved any of this number of other plugs.
    OtherPlugsStayed(usize),
    /// The agent ended in time.
    EndedInTime {
        /// How long it took.
        took: Duration,
        /// How long its options allow.
        allowed: Duration,
    },
    /// The action did what the contract says.
    ActionWorked(Action),
    /// The plug had the state that was asked for, and no command moved it.
    PlugStayed(Power),
    /// Two runs had the same result, and this number of requests was compared.
    SameRuns(usize),
    /// The secret was neither in the output nor in the arguments of this number of programs.
    NoSecretSeen(usize),
    /// The agent failed with a login that must not work, and nothing moved.
    LoginRefused,
    /// The agent failed where it could not or must not connect, and sent no request.
    ConnectionRefused,
    /// Something that must not happen was watched for and did not happen. The text says what.
    Absent(&'static str),
    /// The options of the case had their documented effect.
    OptionsObeyed,
    /// The agent failed in a call that cannot reach the device, and nothing moved.
    CallRefused,
    /// The result was that of the recording.
    AsRecorded,
    /// The journal has the case as one in which the property held.
    Journal,
}

impl fmt::Display for PassEvidence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let counted =
            |number: usize, what: &str| format!("{number} {what}{}", if number == 1 { "" } else { "s" });
        match *self {
            PassEvidence::PlugsWereOff(1) => f.write_str("the action succeeded, and the plug was off"),
            PassEvidence::PlugsWereOff(plugs) => {
                write!(f, "the action succeeded, and all {plugs} plugs were off")
            }
            PassEvidence::FailureReported => f.write_str("the action failed, and did not claim a state"),
            PassEvidence::StatesWereTrue(plugs) => {
                write!(f, "the agent reported the true state of {}", counted(plugs, "plug"))
            }
            PassEvidence::OtherPlugsStayed(0) => f.write_str("no power command was sent for another plug"),
            PassEvidence::OtherPlugsStayed(plugs) => {
                write!(
                    f,
                    "no other plug was switched on this device or on the device at the next address \
                     (fencelab watched {})",
                    counted(plugs, "plug")
                )
            }
            PassEvidence::EndedInTime { took, allowed } => {
                write!(
                    f,
                    "the action took {:.1} s of the allowed {:.1} s",
                    took.as_secs_f64(),
                    allowed.as_secs_f64()
                )
            }
            PassEvidence::ActionWorked(action) => write!(f, "`{action}` worked as required"),
            PassEvidence::PlugStayed(power) => {
                write!(f, "the plug was already {power}, and was not switched")
            }
            PassEvidence::SameRuns(requests) => {
                write!(f, "both runs had the same result after {}", counted(requests, "request"))
            }
            PassEvidence::NoSecretSeen(0) => {
                f.write_str("no secret was in the output, and the agent started no program")
            }
            PassEvidence::NoSecretSeen(programs) => {
                write!(
                    f,
                    "no secret was in the output, or in the arguments of {}",
                    counted(programs, "program")
                )
            }
            PassEvidence::LoginRefused => {
                f.write_str("the agent failed with a wrong login, and switched no plug")
            }
            PassEvidence::ConnectionRefused => {
                f.write_str("the agent reported a failure, and sent no request")
            }
            PassEvidence::Absent(what) => f.write_str(what),
            PassEvidence::OptionsObeyed => f.write_str("the options had their documented effect"),
            PassEvidence::CallRefused => {
                f.write_str("the agent failed in a call that cannot work, and switched no plug")
            }
            PassEvidence::AsRecorded => f.write_str("the result was the same as in the recording"),
            PassEvidence::Journal => f.write_str("the journal has a case in which this check passed"),
        }
    }
}

/// The reason why a case says nothing about a property.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum ObservationGap {
    /// Nothing happened that could have broken the property, or it was not watched.
    NotExercised(&'static str),
    /// What the agent reported was false, but the device had reported it so, and no agent could have known.
    DeviceLied(&'static str),
    /// The result depends on an answer that the device had to invent.
    Invented {
        /// What it has invented.
        invention: Invention,
        /// Whether the result would have been an unsafe finding.
        may_be_unsafe: bool,
    },
}

impl ObservationGap {
    /// Returns the reason in words.
    pub fn reason(self) -> &'static str {
        match self {
            ObservationGap::NotExercised(reason) | ObservationGap::DeviceLied(reason) => reason,
            ObservationGap::Invented { invention, .. } => super::unrecorded::reason(invention),
        }
    }
}

impl CheckResult {
    /// Creates the result for a broken property.
    pub(crate) fn broken(property: Property, class: BreachClass, evidence: impl Into<String>) -> Self {
        CheckResult::Broken(Breach { property, class, evidence: evidence.into(), symptom: None })
    }

    /// Sets the symptom of a breach, for a checker that knows more than the general rules do.
    pub(crate) fn with_symptom(mut self, symptom: Option<Symptom>) -> Self {
        if let CheckResult::Broken(breach) = &mut self {
            breach.symptom = symptom;
        }
        self
    }

    pub(crate) fn not_exercised(reason: &'static str) -> Self {
        CheckResult::NotObserved(ObservationGap::NotExercised(reason))
    }

    pub(crate) fn device_lied(how: &'static str) -> Self {
        CheckResult::NotObserved(ObservationGap::DeviceLied(how))
    }

    /// Returns whether the property held.
    pub fn is_held(&self) -> bool {
        matches!(self, CheckResult::Held(_))
    }

    /// Returns the breach, if there is one.
    pub fn into_breach(self) -> Option<Breach> {
        match self {
            CheckResult::Broken(breach) => Some(breach),
            CheckResult::Held(_) | CheckResult::NotObserved(_) => None,
        }
    }
}
