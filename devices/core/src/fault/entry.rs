//! What the catalogue says about one kind of fault.

use std::time::Duration;

use crate::basis::SourceBasis;
use crate::fault::{
    ArgumentValues, CATALOGUE, ErrorNames, FaultArgument, FaultKind, FaultSupport, ResetPhase, WordEdge,
    structure,
};

/// The catalogue entry of one kind of fault. It has all that the parser, the search, the checkers and the reports need.
#[derive(Debug)]
pub struct Entry {
    /// The word in expressions.
    pub name: &'static str,
    /// One sentence, with units.
    pub what: &'static str,
    /// How real it is. `docs/reference/faults.md` has the sources.
    pub basis: SourceBasis,
    /// What it acts on.
    pub group: FaultGroup,
    /// The argument in the brackets.
    pub argument: FaultArgument,
    /// Makes the fault from its argument.
    pub(super) make: fn(&ArgumentValues) -> FaultKind,
    /// Returns whether a protocol has it.
    pub(super) is_supported: fn(&FaultSupport) -> bool,
    /// The condition under which a report lists its findings.
    pub condition: FaultCondition,
    /// When an agent has to succeed in spite of it.
    pub tolerance: FaultTolerance,
    /// What checkers, the search and the guard may assume about it.
    pub(super) traits: &'static [FaultTrait],
    /// How long it can still have effects after it was cleared.
    pub(super) lingers: LingerTime,
}

/// The part of a device that a fault acts on, which decides the scopes that it can have.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultGroup {
    /// Datagrams of one or both directions.
    Network,
    /// Sessions: no direction.
    Session,
    /// Power commands (scope: one of them, or all): no direction.
    Control,
    /// Status queries: no direction; `plug-absent` also power commands.
    Status,
    /// Answers to any request: no direction.
    Answer,
}

/// A group of faults that demand the same of an agent, and therefore count as one condition in a report.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultCondition {
    /// The answer names neither on nor off.
    NoState,
    /// The device answers with an error.
    Error,
    /// The answer belongs to another request or object.
    OtherAnswer,
    /// The answer is damaged.
    Damaged,
    /// The answer arrives in pieces.
    Pieces,
    /// The device does not answer, or refuses every login.
    Silence,
    /// The device reports a state that is not true.
    Misled,
    /// The relay does not do what the device has acknowledged.
    Relay,
    /// The answer has another structure.
    Structure,
}

/// When an agent has to succeed in spite of a fault. At other times it may fail, as long as it says so.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultTolerance {
    /// The agent may always fail.
    Never,
    /// It is harmless, unless a repeated request makes the device abandon a login.
    IfLoginSurvivesRepetition,
    /// It is harmless on a byte stream, which may come in any pieces.
    OnStream,
    /// If it loses a single datagram, which a client sends again.
    IfOneDatagram,
    /// If it strikes once, with an error that the protocol calls transient. The argument is the name of the error.
    IfTransient,
    /// If the traffic is only a little late, or the timeouts of the call cover the delay in the argument.
    IfTrafficIsInTime,
    /// If `power_timeout` covers the time in the argument, by which the relay is late.
    IfRelayIsInTime,
}

/// A fact about a fault that a checker, the search or the guard relies on.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FaultTrait {
    /// While it acts, an agent gets no answer about power, so `monitor` has to fail.
    EndsService,
    /// Sessions work as usual, so an agent has to log out.
    AllowsLogout,
    /// Sessions work as usual if its scope is the status or a power command. With any other scope it may refuse the logout.
    AllowsLogoutIfScoped,
    /// The error in its argument takes the place of the data, so a list that meets it may be incomplete.
    ReplacesData,
    /// Each request arrives once and is answered in time, and each power command gets its usual answer.
    KeepsAnswers,
    /// It can turn a request into another one, for which the agent is not to blame.
    DamagesBytes,
    /// All bytes arrive unchanged and in order, but in several pieces.
    OnlySplits,
    /// It is a usual way for a status query to fail. The search also tries it right after a power command that did nothing.
    HidesState,
    /// It ends a single exchange at once. The search tries it at each exchange of a case that is near a changed line.
    FailsOneExchange,
    /// It is realistic for all traffic at once, so the search first tries it without a scope.
    SlowsEverything,
    /// The guard may inject it in front of real hardware, in both directions.
    SafeOnHardware,
    /// The guard may inject it only into answers, because real hardware must not get damaged requests.
    SafeOnHardwareAnswers,
}

/// How long a fault can still have effects after it was cleared.
#[derive(Clone, Copy, Debug)]
pub(super) enum LingerTime {
    Zero,
    Fixed(Duration),
    /// The duration in its argument, multiplied by this number.
    ArgumentTimes(u32),
}

impl Entry {
    /// Returns the entry that has this name in expressions.
    #[must_use]
    pub fn find(name: &str) -> Option<&'static Self> {
        CATALOGUE.iter().find(|entry| entry.name == name)
    }

    /// Returns the syntax of the fault, such as `drop` or `delay(DURATION)`.
    #[must_use]
    pub fn usage(&self) -> String {
        format!("{}{}", self.name, self.argument.placeholder())
    }

    /// Returns whether faults of this kind have a trait.
    #[must_use]
    pub fn has(&self, wanted: FaultTrait) -> bool {
        self.traits.contains(&wanted)
    }

    /// Returns the words that a protocol has for the argument, or none if the argument is no such word.
    pub(crate) fn supported_words(&self, protocol: &FaultSupport) -> &'static [&'static str] {
        let FaultArgument::OneOf(names) = self.argument else { return &[] };
        match names {
            ErrorNames::Alone => protocol.errors,
            ErrorNames::WithBody => protocol.errors_with_body,
        }
    }

    /// Returns whether a protocol has this kind of fault.
    pub(crate) fn is_supported_by(&self, protocol: &FaultSupport) -> bool {
        (self.is_supported)(protocol)
    }

    /// Makes the fault from the values that it takes. A count of bytes is limited to 0 to 65535.
    #[must_use]
    pub fn make(&self, values: &ArgumentValues) -> FaultKind {
        (self.make)(values)
    }

    /// Does the same as [`make`](Self::make) with untyped values. `word` is the name of a state, of an error or of a
    /// [`WordEdge`], or a change with its part. If it is no edge or no change, the default of [`ArgumentValues`] is used.
    #[must_use]
    pub fn with(&self, number: i64, time: Duration, word: &str, phase: ResetPhase) -> FaultKind {
        let defaults = ArgumentValues::default();
        let edge = WordEdge::from_name(word).unwrap_or(defaults.edge);
        let (change, part) = structure::parse_argument(word).unwrap_or((defaults.change, defaults.part));
        self.make(&ArgumentValues { number, time, word: word.to_owned(), phase, edge, change, part })
    }
}
