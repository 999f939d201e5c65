//! The words and the advice for a finding of a user's own command, which switches a server and not a cluster's node.

use super::advice::AgentAdvice;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::promise::CommandPromise;
use crate::model::property::Property;

/// Returns what the command does wrong, in words that follow the name of its action.
pub(super) fn symptom(finding: &Finding, promise: CommandPromise) -> &'static str {
    match (finding.symptom, promise) {
        (Some(Symptom::FalseOff | Symptom::FalseOn), CommandPromise::Accepted) => {
            "reports success although the device has not accepted the power command"
        }
        (Some(Symptom::FalseOff), _) => "reports success while the server still runs",
        (Some(Symptom::FalseOn | Symptom::StaysOff), _) => "reports success while the server is still off",
        (Some(Symptom::OnlyResets), _) => "resets the server, but never switches it off",
        (Some(Symptom::WrongNode), _) => "switches another server",
        (Some(Symptom::UndoesFencing), _) => "switches a server on that was off already",
        (Some(Symptom::InterruptsNode), _) => "switches a server off that was on already",
        (Some(Symptom::Hangs), _) => "does not end by itself",
        (Some(Symptom::Fails), _) if finding.is_of(Property::Idempotent) => {
            "fails for a server that has that state already"
        }
        (symptom, _) => symptom.map_or("breaks a rule", Symptom::describe),
    }
}

/// Returns what the command should have done.
pub(super) fn for_finding(finding: &Finding, promise: CommandPromise) -> &'static AgentAdvice {
    match (finding.symptom, promise) {
        (Some(Symptom::FalseOff | Symptom::FalseOn), CommandPromise::Accepted) => &AgentAdvice {
            should: "exit with an error if the power command fails, for example with `set -e` or `curl --fail`",
            why: "Whoever runs the command takes its success to mean that the device has accepted the power command.",
        },
        (Some(Symptom::FalseOff | Symptom::OnlyResets), _) => &AgentAdvice {
            should: "wait until the device says that the server is off, and exit with an error if it never does",
            why: "An error, silence or a state such as `PoweringOff` does not mean that the server is off. If the \
                  command waits already, its tool may have misread the answer below. For example, ipmitool reads an \
                  empty answer as \"off\".",
        },
        (Some(Symptom::FalseOn | Symptom::StaysOff), _) => &AgentAdvice {
            should: "wait until the device says that the server is on, and exit with an error if it never does",
            why: "An error, silence or a state such as `PoweringOn` does not mean that the server is on.",
        },
        (Some(Symptom::Hangs), _) => &AgentAdvice {
            should: "give each request and each loop a time limit, and exit with an error after that",
            why: "A device may stop answering, or never carry the power command out.",
        },
        (Some(Symptom::WrongNode | Symptom::UndoesFencing | Symptom::InterruptsNode), _) => &AgentAdvice {
            should: "switch only its own server, and only to the wanted state",
            why: "The user does not expect this command to switch anything else.",
        },
        _ if !finding.is_of(Property::Idempotent) => &AgentAdvice {
            should: "switch the server and exit with 0, as it did when it was recorded",
            why: "`fencelab replay` with the same recording shows where the command has changed.",
        },
        _ => &AgentAdvice {
            should: "read the state first, and succeed if the server has the wanted state already",
            why: "Many BMCs refuse to switch a server to the state that it has, so a second run of the command fails.",
        },
    }
}
