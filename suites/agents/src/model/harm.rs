//! What a finding means for a cluster: its symptom, and the harm that follows from it.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

/// What a cluster can suffer from a finding. The gravest harm sorts first.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Harm {
    /// A running node can count as fenced, or a wrong node is switched.
    Unsafe,
    /// A node that could be fenced or restored is not, or a broken device looks healthy.
    Unreliable,
    /// Others can get at a secret.
    Exposed,
    /// The agent breaks a rule, and fencing still works.
    Untidy,
}

impl Harm {
    /// Every harm, the gravest first.
    pub const ALL: [Harm; 4] = [Harm::Unsafe, Harm::Unreliable, Harm::Exposed, Harm::Untidy];

    /// Returns the name in reports and after `--fail-on`.
    pub fn name(self) -> &'static str {
        match self {
            Harm::Unsafe => "unsafe",
            Harm::Unreliable => "unreliable",
            Harm::Exposed => "exposed",
            Harm::Untidy => "untidy",
        }
    }
}

impl fmt::Display for Harm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name())
    }
}

/// The error for a name that is no harm.
#[derive(Clone, Debug, Eq, PartialEq, thiserror::Error)]
#[error("there is no harm `{0}`; use one of {known}", known = Harm::ALL.map(Harm::name).join(", "))]
pub struct UnknownHarm(pub String);

impl FromStr for Harm {
    type Err = UnknownHarm;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        Harm::ALL.into_iter().find(|harm| harm.name() == text).ok_or_else(|| UnknownHarm(text.to_owned()))
    }
}

/// Declares [`Symptom`] from rows of the form `Variant Harm "what the action does"`.
macro_rules! symptoms {
    ($($variant:ident $harm:ident $words:literal,)*) => {
        /// What went wrong in a run, judged by the true state of the plugs. The gravest symptom sorts first.
        #[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Symptom {
            $(#[doc = concat!("The action ", $words, ".")] $variant,)*
        }

        impl Symptom {
            /// Returns what a cluster can suffer from it.
            pub fn harm(self) -> Harm {
                match self {
                    $(Symptom::$variant => Harm::$harm,)*
                }
            }

            /// Returns the words that follow the name of an action in a title.
            pub fn describe(self) -> &'static str {
                match self {
                    $(Symptom::$variant => $words,)*
                }
            }
        }
    };
}

symptoms! {
    FalseOff Unsafe "reports a running node as off",
    WrongNode Unsafe "acts on a node that was not named",
    UndoesFencing Unsafe "switches a node on that must stay off",
    NoWait Unsafe "reports success without checking that the server has switched",
    NotAccepted Unsafe "reports success although the device has not accepted a write",
    OtherJob Unsafe "reports success, but does something else than its job",
    ExpiredBootDevice Unsafe "reports success although the boot device had expired",
    StillOff Unsafe "reports success while the server is still off",
    Fails Unreliable "fails",
    FalseOn Unreliable "reports a stopped node as running",
    StaysOff Unreliable "fences the node, but ends before it is on again",
    InterruptsNode Unreliable "cuts the power of a node that must stay on",
    FalseHealth Unreliable "reports an unusable device as healthy",
    Hangs Unreliable "does not end in time",
    WrongList Unreliable "prints a wrong or incomplete list",
    IgnoresDelay Unreliable "does not wait for its delay",
    ToolMisreads Unreliable "is misled by its tool, which takes a broken packet for a valid one",
    DiffersFromRecording Unreliable "ends differently than in its recording",
    UnverifiedDevice Exposed "trusts an unverified device",
    SecretInArguments Exposed "shows the password in the list of processes",
    SecretInOutput Exposed "writes the password to its output or log",
    CautiousOn Untidy "takes an unknown state for on",
    OnlyResets Untidy "resets the node, but never switches it off",
    Crashes Untidy "crashes",
    IgnoresOption Untidy "does not do what its options say",
    AcceptsBadCall Untidy "accepts an invalid call",
    ExtraCommand Untidy "sends a needless power command",
    OpenSession Untidy "leaves its session open",
    Leftover Untidy "leaves a file or a process behind",
    MinorAction Untidy "does not do what the fence agent API says",
    Slower Untidy "is slower than in the earlier version",
}

impl Symptom {
    /// Returns whether an agent can get it by no longer taking a doubtful answer for "off".
    pub(crate) fn may_come_from_caution(self) -> bool {
        matches!(
            self,
            Symptom::CautiousOn
                | Symptom::FalseOn
                | Symptom::WrongList
                | Symptom::ExtraCommand
                | Symptom::Crashes
                | Symptom::Hangs
        )
    }

    /// Returns whether one finding says all about it, whatever the conditions are.
    pub(crate) fn is_one_cause(self) -> bool {
        matches!(self, Symptom::NoWait | Symptom::ToolMisreads)
    }

    /// Returns whether the agent reports a state that the plug does not have.
    pub(crate) fn is_false_state(self) -> bool {
        matches!(self, Symptom::FalseOff | Symptom::FalseOn | Symptom::CautiousOn | Symptom::WrongList)
    }

    /// Returns whether it is about the result of an action. One mistake often has several of these symptoms.
    pub(crate) fn is_about_result(self) -> bool {
        self <= Symptom::InterruptsNode
            || matches!(
                self,
                Symptom::WrongList
                    | Symptom::CautiousOn
                    | Symptom::Crashes
                    | Symptom::ExtraCommand
                    | Symptom::IgnoresOption
            )
    }
}
