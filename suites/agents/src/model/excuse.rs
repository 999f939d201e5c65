//! The reasons why a finding does not fail a run.

use serde::{Deserialize, Serialize};

/// Why a finding does not fail its run.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Excuse {
    /// The user's list of expected findings has it.
    Listed,
    /// It is a known bug of a released agent.
    KnownBug,
    /// It is a known bug of the agent's library.
    LibraryBug,
    /// Its harm is milder than that of `--fail-on`.
    MilderHarm,
    /// It is a difference from an earlier version that is no failure.
    NotWorse,
    /// The baseline has it too.
    InBaseline,
    /// The baseline was made by a release that did not have its case.
    BaselineLacksCase,
    /// The baseline was made by a release that did not have its property.
    BaselineLacksProperty,
    /// A change adds the agent, and the finding makes it neither unsafe nor unable to fence.
    NewAgent,
    /// A user's own command fails, or restarts its server, because that began in another state than usual.
    NotPromised,
    /// The tool of a user's own command has misread a packet, which no edit of the command can prevent.
    ToolBug,
}

impl Excuse {
    /// The excuses that come from a baseline.
    pub const OF_BASELINE: [Excuse; 3] =
        [Excuse::InBaseline, Excuse::BaselineLacksCase, Excuse::BaselineLacksProperty];

    /// Returns a short label for lists of causes.
    pub fn label(self) -> &'static str {
        match self {
            Excuse::Listed => "expected",
            Excuse::KnownBug => "known bug",
            Excuse::LibraryBug => "known bug of the library",
            Excuse::ToolBug => "a bug of its tool",
            Excuse::MilderHarm => "milder than --fail-on",
            Excuse::NotWorse => "not worse",
            Excuse::NewAgent => "a warning for a new agent",
            Excuse::NotPromised => "a warning",
            Excuse::InBaseline => "in the baseline",
            Excuse::BaselineLacksCase | Excuse::BaselineLacksProperty => "newer than the baseline",
        }
    }

    /// Returns the reason for a finding that has none of its own.
    pub fn reason(self) -> &'static str {
        match self {
            Excuse::NotWorse => "it differs from the earlier version, but is not worse",
            Excuse::NotPromised => {
                "the command is allowed to fail in this case; with --fail-on unreliable, this fails the run"
            }
            Excuse::ToolBug => "no edit of the command can prevent this, so it counts against the tool",
            Excuse::InBaseline => "the baseline has this finding too",
            Excuse::BaselineLacksCase => {
                "the baseline is older than the complete set, and lacks this case; renew the baseline to compare it"
            }
            Excuse::BaselineLacksProperty => {
                "the baseline lacks this property; renew the baseline to compare it"
            }
            other => other.label(),
        }
    }
}

/// A bug of ClusterLabs' library, which the author of an agent cannot fix.
#[derive(Clone, Copy, Debug, Deserialize, Eq, Ord, PartialEq, PartialOrd, Serialize)]
#[serde(rename_all = "kebab-case")]
#[expect(missing_docs, reason = "`describe` explains each")]
pub enum LibraryBug {
    AnyPlugOn,
    FalseFlagIsSet,
    TelnetIgnoresFamily,
    SnmpWithIpv6,
    SnmpSecretInCommand,
    LogsConsolePassword,
    ConsoleNeedsUtf8,
}

impl LibraryBug {
    /// Says what the library does wrong.
    pub fn describe(self) -> &'static str {
        match self {
            LibraryBug::AnyPlugOn => {
                "the library treats several plugs as on if one of them is on, so `on` leaves the others off"
            }
            LibraryBug::FalseFlagIsSet => {
                "the library treats a flag as set even if its value is 0, no, off or false"
            }
            LibraryBug::TelnetIgnoresFamily => {
                "the library passes `inet4_only` and `inet6_only` to ssh, but not to telnet"
            }
            LibraryBug::SnmpWithIpv6 => {
                "the library gives an IPv6 address to the SNMP tools in a form that they do not accept"
            }
            LibraryBug::SnmpSecretInCommand => {
                "the library runs the SNMP tools with the community or the passphrases in their arguments"
            }
            LibraryBug::LogsConsolePassword => {
                "with `verbose`, the library logs everything that it sends to a console, including the password"
            }
            LibraryBug::ConsoleNeedsUtf8 => {
                "the library ends in a traceback if a console sends bytes that are not UTF-8"
            }
        }
    }
}
