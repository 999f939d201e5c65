//! The words and the advice for a finding of a user's own command, which switches a server and not a cluster's node.

use super::advice::AgentAdvice;
use crate::model::case::Action;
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
        (Some(Symptom::Fails), _) if finding.action == Action::Reboot && finding.power == "off" => {
            "fails for a server that is off"
        }
        (Some(Symptom::Fails), _) if finding.is_of(Property::Idempotent) => {
            "fails for a server that has that state already"
        }
        (symptom, _) => symptom.map_or("breaks a rule", Symptom::describe),
    }
}

/// Returns what the command should have done.
pub(super) fn for_finding(finding: &Finding, promise: CommandPromise) -> &'static AgentAdvice {
    match (finding.symptom, promise) {
        (Some(Symptom::FalseOff | Symptom::FalseOn), CommandPromise::Accepted)
        | (Some(Symptom::NotAccepted), _) => &AgentAdvice {
            should: "exit with an error if any write fails on any device, for example with `set -e` or `curl --fail`",
            why: "Whoever runs the command takes its success to mean that each device has accepted each write.",
        },
        (Some(Symptom::NoWait), _) => &AgentAdvice {
            should: "read the state after each power command until it is the wanted one, as in `until bmc status | grep -q \
                     'is off'; do ((++tries < 30)) || exit 1; sleep 2; done`. If it is meant not to wait, add --no-wait",
            why: "A device may accept a power command, and carry it out late or never.",
        },
        (Some(Symptom::OtherJob), _) => &AgentAdvice {
            should: "send the writes and the power commands of its job in their order, also after an error",
            why: "A hung server ignores a soft shutdown, and a boot device has no effect on a server that has started.",
        },
        (Some(Symptom::ExpiredBootDevice), _) => &AgentAdvice {
            should: "set the boot device right before the power command that starts the server, or first disable the \
                     timer with `ipmitool raw 0x00 0x08 0x03 0x08`",
            why: "A BMC forgets the boot device after 60 s without a power command, and the server then starts from its \
                  usual device.",
        },
        (Some(Symptom::ToolMisreads), _) => &AgentAdvice {
            should: "stay as it is, because only its tool can check the packet",
            why: "For example, ipmitool reads an empty answer as \"off\".",
        },
        (Some(Symptom::FalseOff | Symptom::OnlyResets), _) => &AgentAdvice {
            should: "wait until the device says that the server is off, and exit with an error if it never does",
            why: "An error, silence or a state such as `PoweringOff` does not mean that the server is off.",
        },
        (Some(Symptom::FalseOn | Symptom::StaysOff | Symptom::StillOff), _) => &AgentAdvice {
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
        _ if finding.action == Action::Reboot && finding.power == "off" => &AgentAdvice {
            should: "read the state first, and switch the server on if it is off",
            why: "Most BMCs refuse to cycle or reset a server that is off.",
        },
        _ if !finding.is_of(Property::Idempotent) => &AgentAdvice {
            should: "switch the server and exit with 0, as it did in its first run",
            why: "The device had no fault in this case, so the command must do its job.",
        },
        _ => &AgentAdvice {
            should: "read the state first, and succeed if the server has the wanted state already",
            why: "Many BMCs refuse to switch a server to the state that it has, so a second run of the command fails.",
        },
    }
}
