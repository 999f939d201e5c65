//! What an agent did wrong and should have done instead, for the terminal, the page, the JSON and the text of a bug report.
//!
//! The symptom and its condition choose the advice. Where they say no more than the class of the breach, the definition of the
//! property does, or else that class.

use super::definition;
use crate::model::call_detail::CallDetail;
use crate::model::case::Action;
use crate::model::condition::Condition;
use crate::model::finding::Finding;
use crate::model::harm::Symptom;
use crate::model::property::Property;
use crate::model::suite::{CREDENTIALS, REGRESSION};
use crate::model::verdict::BreachClass;

/// What the fence agent API requires in one kind of case.
#[derive(Debug)]
pub struct AgentAdvice {
    /// The advice, in a few words that follow "the agent should".
    pub should: &'static str,
    /// The reason, for the makers of the agent.
    pub why: &'static str,
}

/// The advice of one check for one class of breach.
pub(crate) struct AdviceRow {
    pub(crate) class: BreachClass,
    /// The action, or `None` for any.
    pub(crate) action: Option<Action>,
    pub(crate) advice: AgentAdvice,
}

/// Returns what the agent should have done in the case of this finding.
pub fn for_finding(finding: &Finding) -> &'static AgentAdvice {
    if let Some(promise) = finding.promise {
        return super::command_advice::for_finding(finding, promise);
    }
    for_symptom(finding).unwrap_or_else(|| choose(&finding.check, finding.class, finding.action))
}

/// Returns the advice for a symptom whose class would suggest the fix of another bug.
fn for_symptom(finding: &Finding) -> Option<&'static AgentAdvice> {
    if finding.is_static() && finding.class == BreachClass::Crash {
        return Some(&AgentAdvice {
            should: "compile, and define or import each name that it uses",
            why: "The line raises an error in every call that reaches it.",
        });
    }

    let needs = |is_wanted: fn(&Condition) -> bool| finding.triggers.iter().any(is_wanted);
    let is_cycle = needs(|it| matches!(it, Condition::Option(name, _) if name == "method"));
    let has_shape = |names: &[&str]| {
        finding
            .triggers
            .iter()
            .any(|it| matches!(it, Condition::Shape(_, name) if names.contains(&name.as_str())))
    };
    let has_name_length =
        needs(|it| matches!(it, Condition::Shape(kind, value) if kind == "names" && value.is_empty()));
    Some(match finding.symptom.filter(|_| finding.class.is_failure())? {
        Symptom::UnverifiedDevice => &AgentAdvice {
            should: "verify the device's certificate, unless its options switch that off",
            why: "Without that check, any machine at the device's address gets the password, and can claim that a \
                  node is off.",
        },
        symptom if symptom.is_about_result() && finding.has_wrong_system() => &AgentAdvice {
            should: "exit with 1 if the device lists several systems and no option says which one is the node",
            why: "The agent asked about another system, whose state says nothing about the node.",
        },
        Symptom::FalseOff | Symptom::FalseOn | Symptom::CautiousOn
            if has_shape(&["namesake-first", "namesake-last"]) =>
        {
            &AgentAdvice {
                should: "exit with 1 if several machines have the name that it is given",
                why: "The state of a machine with the same name says nothing about the node.",
            }
        }
        Symptom::FalseOff if has_shape(&["translated"]) => &AgentAdvice {
            should: "set LC_ALL=C for its commands, and report a plug as off only if the device says so",
            why: "Programs print their output in the host's language. A word that the agent does not know \
                  does not prove that a node is off.",
        },
        Symptom::FalseOff if needs(is_missing_as_off_cleared) => &OBEY_OPTION,
        Symptom::FalseOff if has_name_length || needs(|it| *it == Condition::Pieces) => &AgentAdvice {
            should: "keep reading until the answer is complete, and report a plug as off only if the device \
                     says so",
            why: "A read can end anywhere, even in the middle of the word for the state.",
        },
        Symptom::Fails if has_shape(&["hung-guest"]) => &AgentAdvice {
            should: "cut the power, and not ask the node to shut down",
            why: "A node that must be fenced often hangs, and then ignores that request.",
        },
        Symptom::Fails if has_shape(&["hangs-up", "no-keep-alive"]) => &AgentAdvice {
            should: "repeat the request on a new connection",
            why: "A device may close a connection after any answer.",
        },
        Symptom::Fails if needs(|it| *it == Condition::Call(CallDetail::Quoted)) => &AgentAdvice {
            should: "remove one pair of quotes around a value on standard input",
            why: "The same call works without the quotes, and the library of fence-agents removes them.",
        },
        Symptom::Fails if finding.class == BreachClass::Crash => &AgentAdvice {
            should: "carry out the action without this error",
            why: "The device could have carried out the action, so catching the error is not enough.",
        },
        Symptom::IgnoresDelay => &AgentAdvice {
            should: "wait for `delay` before it sends a power command",
            why: "A cluster uses the delay so that two nodes do not fence each other at the same time.",
        },
        Symptom::IgnoresOption if finding.class == BreachClass::Lie => &OBEY_OPTION,
        Symptom::MinorAction if finding.action == Action::Manpage => &AgentAdvice {
            should: "print its manual page, or not advertise that action",
            why: "An action that the metadata advertises has to work.",
        },
        Symptom::FalseOff if is_cycle && finding.fault.is_empty() && finding.truth.changes.is_empty() => {
            &AgentAdvice {
                should: "make sure that its cycle command reaches the device, and then wait until the \
                         device reports off",
                why: "The plug had not changed state when the agent reported success.",
            }
        }
        Symptom::OnlyResets => &AgentAdvice {
            should: "cut the power if the device can; the fence agent API also allows a reset",
            why: "A reset stops the node, but the device cannot confirm that the reset happened.",
        },
        Symptom::Fails if finding.triggers.iter().any(is_about_login) => &AgentAdvice {
            should: "pass the user and the password on unchanged, with the quoting and encoding that they need",
            why: "The device accepts this login, and the same call works with a plain one.",
        },
        // The advice of `idempotent` is for an agent that takes the state of the plug for an error.
        Symptom::Fails if finding.is_of(Property::Idempotent) && !finding.needs_nothing_unusual() => {
            general(finding.class, finding.action)
        }
        Symptom::FalseOff if is_cycle => &AgentAdvice {
            should: "wait until the device reports off before it reports a cycle as done",
            why: "A device acknowledges a cycle before the power is gone, and may not carry it out at all.",
        },
        Symptom::FalseOff if needs(|it| *it == Condition::SeveralPlugs) => &AgentAdvice {
            should: "look up, switch and check each plug of the call separately",
            why: "A node with two power supplies keeps running until both of its plugs are off.",
        },
        Symptom::FalseOff if needs(Condition::withholds_answer) => &AgentAdvice {
            should: "report a plug as off only if the device says so. While the state is unknown, `off` and \
                     `reboot` may send their power command, but no action may report success",
            why: "A cluster takes \"off\" as permission to start the node's services elsewhere, which destroys \
                  data if the node still runs. An error, an unknown state or silence does not prove that the node is off.",
        },
        Symptom::CautiousOn | Symptom::FalseOn if needs(Condition::withholds_answer) => &AgentAdvice {
            should: "exit with 1 from `status` and `on` while the state is unknown, but go on treating it as on in \
                     `off` and `reboot`",
            why: "Treating an unknown state as on is safe, and lets `off` fence a node that is still starting. \
                  But `on` then skips its command, and the node stays off.",
        },
        Symptom::StaysOff => &AgentAdvice {
            should: "switch the node on again, and wait until it is on. Exiting with 0 is correct, because \
                     the node was fenced",
            why: "The fence agent API lets a reboot succeed as soon as the node is off. But if the node \
                  stays off, an administrator has to start it.",
        },
        _ => return None,
    })
}

fn is_missing_as_off_cleared(condition: &Condition) -> bool {
    matches!(condition, Condition::Option(name, value) if name == "missing_as_off" && value == "0")
}

fn is_about_login(condition: &Condition) -> bool {
    matches!(condition, Condition::Call(CallDetail::Password(_) | CallDetail::User(_)))
}

/// Returns what the action of a finding does wrong, in words that follow its name.
pub fn symptom(finding: &Finding) -> &'static str {
    if let Some(promise) = finding.promise {
        return super::command_advice::symptom(finding, promise);
    }
    let is_false_off = finding.symptom == Some(Symptom::FalseOff);
    match finding.class {
        BreachClass::Improvement => "does better than in the earlier version",
        BreachClass::CheckOnHardware => {
            "differs from the earlier version in a way that only hardware can judge"
        }
        BreachClass::Change if finding.symptom != Some(Symptom::Slower) => {
            "behaves differently from the earlier version"
        }
        _ if finding.is_loss_behind_success() => {
            "reports success, but no longer does what the earlier version did"
        }
        _ if is_false_off && finding.asleep => "reports a node as off",
        // A plug that does not exist has no running node.
        _ if is_false_off && finding.triggers.contains(&Condition::MissingPlug) => "reports \"off\"",
        _ => finding.symptom.map_or("breaks a rule", Symptom::describe),
    }
}

/// Returns whether a short description needs the evidence, beside what the agent said and what was true.
pub fn needs_evidence(finding: &Finding) -> bool {
    finding.class != BreachClass::Lie
        || finding.promise.is_some()
        || finding.check == REGRESSION
        || finding.property().is_some_and(|property| definition(property).shows_evidence_of_lies)
}

fn choose(check: &str, class: BreachClass, action: Action) -> &'static AgentAdvice {
    let rows = match check.parse() {
        Ok(property) => definition(property).advice,
        Err(_) if check == REGRESSION => FOR_REGRESSION,
        Err(_) if check == CREDENTIALS => FOR_CREDENTIALS,
        // The report of a later release may have properties that this one does not know.
        Err(_) => &[],
    };
    match rows.iter().find(|row| row.class == class && row.action.is_none_or(|only| only == action)) {
        Some(row) => &row.advice,
        None => general(class, action),
    }
}

const FOR_REGRESSION: &[AdviceRow] = &[AdviceRow {
    class: BreachClass::Lie,
    action: None,
    advice: AgentAdvice {
        should: "do the same as when it was recorded",
        why: "The recording shows how the agent behaved with a healthy device. The same call now has a \
              different result.",
    },
}];

const FOR_CREDENTIALS: &[AdviceRow] = &[
    AdviceRow {
        class: BreachClass::Lie,
        action: None,
        advice: AgentAdvice {
            should: "exit with 1, because the device refused the login",
            why: "No action can succeed without a valid login, so the agent has to exit with 1.",
        },
    },
    AdviceRow {
        class: BreachClass::WrongPlug,
        action: None,
        advice: AgentAdvice {
            should: "switch nothing and exit with 1, because the login was not valid",
            why: "No plug may be switched without a valid login, and the agent has to exit with 1.",
        },
    },
];

pub(super) const OBEY_OPTION: AgentAdvice = AgentAdvice {
    should: "do what the option is documented to do, and nothing else",
    why: "An operator relies on the documented meaning of each option. A flag that is given as 0, false, \
          no or off is not set.",
};

pub(super) const INCONSISTENT_METADATA: AgentAdvice = AgentAdvice {
    should: "print consistent metadata, however it is called",
    why: "Cluster tools build and check their calls from the metadata, so its names and defaults have to be \
          usable.",
};

/// Returns the advice for a class of breach, whichever check has found it.
fn general(class: BreachClass, action: Action) -> &'static AgentAdvice {
    use Action::{Disable, Enable, List, ListStatus, Metadata, Off, On, Reboot, Status};
    match (class, action) {
        (BreachClass::Lie, Metadata) => &INCONSISTENT_METADATA,
        (BreachClass::Lie, Off | Reboot | Disable) => &AgentAdvice {
            should: "exit with 1, unless the device has confirmed in time that the plug is off",
            why: "The fence agent API lets `off` and `reboot` exit with 0 only if the plug is known to have been \
                  off. An unclear answer, an error or silence does not prove that, so the agent has to keep asking until its timeout and then exit with 1. A cluster takes the 0 as permission to \
                  start the node's services elsewhere, which destroys data if the node still runs.",
        },
        (BreachClass::Lie, Status) => &AgentAdvice {
            should: "exit with 0 only if the device says on, with 2 only if it says off, and otherwise with 1",
            why: "The fence agent API has three answers for `status`: 0 for on, 2 for off, 1 if it is not known. \
                  Where the device does not say on or off, the agent has to exit with 1.",
        },
        (BreachClass::Lie, On | Enable) => &AgentAdvice {
            should: "exit with 1, unless the device has confirmed in time that the plug is on",
            why: "`on` may exit with 0 only if the plug is known to be on. If the device does not confirm \
                  that before the timeout, the agent has to exit with 1.",
        },
        (BreachClass::Lie, List | ListStatus) => &AgentAdvice {
            should: "list each plug once, with the state that the device reports",
            why: "The agent's list has to match what the device reports. If the device reports no state, the \
                  state is unknown.",
        },
        (BreachClass::Lie, _) => &AgentAdvice {
            should: "exit with 1, unless the device has confirmed the result",
            why: "The agent's result has to match what the device reports. If the agent does not know the result, \
                  it has to exit with 1.",
        },
        (BreachClass::WrongPlug, _) => &AgentAdvice {
            should: "switch only the plug that it was asked for",
            why: "Only the node that was asked for may lose or regain its power or its disks. The cluster does not \
                  notice a change to any other node.",
        },
        (BreachClass::Leak, _) => &AgentAdvice {
            should: "pass secrets on by standard input, the environment or a private file, and never print them",
            why: "A password or community must not be written to output or logs, nor passed to another program \
                  as an argument, where every user of the machine can read it. Use the environment, standard input, \
                  or a file with restricted permissions.",
        },
        (BreachClass::Hang, _) => &AgentAdvice {
            should: "end in time, with exit code 1 if it has no result by then",
            why: "The agent has to end within the sum of its timeouts (`login_timeout`, `shell_timeout`, \
                  `power_timeout`, `power_wait`, `retry_on`).",
        },
        (BreachClass::Crash, _) => &AgentAdvice {
            should: "handle the error and exit with 1",
            why: "The fence agent API defines the exit codes 0, 1 and, for `status`, 2. The agent has to exit \
                  with 1 after an error, and must not die from an exception or a signal.",
        },
        (BreachClass::Refusal, Status) => &AgentAdvice {
            should: "exit with 0 for on or 2 for off, because the device could report the state",
            why: "The device reports the state, so the agent has to exit with 0 for on and 2 for off.",
        },
        (BreachClass::Refusal, _) => &AgentAdvice {
            should: "succeed, because its metadata advertises the action and the device could carry it out",
            why: "The agent's metadata advertises this action, and the device could have carried it out, so \
                  the agent has to exit with 0.",
        },
        (BreachClass::ExtraOrder, _) => &AgentAdvice {
            should: "check the plug after a power command, and repeat the command only if the plug has not \
                     reached the requested state",
            why: "A repeated power command can hit a node that is starting again. Some devices also refuse \
                  the command, or restart their delay.",
        },
        (BreachClass::Leftover, _) => &AgentAdvice {
            should: "remove its files and end its programs, also after a failure and on SIGTERM, and give up \
                     before it is killed",
            why: "A cluster calls the agent again and again, most of all while the device is in trouble. The \
                  leftovers of these calls add up until the disk or the memory of the node is full.",
        },
        (BreachClass::CheckOnHardware, _) => &AgentAdvice {
            should: "be tested on a real device before this change is released",
            why: "The agent treats the device differently than its earlier version did. An emulated device \
                  accepts both ways, so only a real one can show that the new way works.",
        },
        (BreachClass::Improvement, _) => &AgentAdvice {
            should: "stay as it is now",
            why: "The agent does better than its earlier version.",
        },
        (BreachClass::Change, _) => &AgentAdvice {
            should: "differ from its earlier version only on purpose",
            why: "The agent behaves differently from its earlier version. No property says which behaviour \
                  is right.",
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_is_for_the_symptom_and_its_condition() {
        use BreachClass::{Leak, Lie, Refusal};
        for (property, class, symptom, shape, words) in [
            (Property::VerifiesCertificate, Leak, Symptom::UnverifiedDevice, "", "certificate"),
            (Property::NoLeak, Leak, Symptom::SecretInOutput, "", "never print"),
            (Property::Idempotent, Refusal, Symptom::Fails, "", "has that state already"),
            (Property::Idempotent, Refusal, Symptom::Fails, "quirk=hangs-up", "repeat the request"),
            (Property::Idempotent, Refusal, Symptom::Fails, "variant=chunked", "succeed"),
            (Property::EveryAction, Refusal, Symptom::Fails, "variant=hung-guest", "cut the power"),
            (Property::NoFalseOff, Lie, Symptom::FalseOff, "variant=namesake-last", "several machines"),
            (Property::NoFalseOff, Lie, Symptom::FalseOff, "variant=translated", "LC_ALL=C"),
            (Property::NoFalseOff, Lie, Symptom::FalseOff, "names=21", "keep reading"),
        ] {
            let triggers = Vec::from_iter((!shape.is_empty()).then(|| Condition::of_shape(shape)));
            let (check, symptom) = (property.name().to_owned(), Some(symptom));
            let finding = Finding { check, class, symptom, triggers, ..Finding::for_test() };

            let should = for_finding(&finding).should;
            assert!(should.contains(words), "{shape}: {should}");
        }
    }

    #[test]
    fn a_cleared_flag_that_counts_as_set_has_the_advice_for_options() {
        let triggers =
            vec![Condition::MissingPlug, Condition::Option("missing_as_off".to_owned(), "0".to_owned())];
        let finding = Finding {
            class: BreachClass::Lie,
            symptom: Some(Symptom::FalseOff),
            triggers,
            ..Finding::for_test()
        };

        assert!(for_finding(&finding).why.contains("given as 0"));
    }

    #[test]
    fn a_lie_has_the_advice_for_its_check_and_its_action() {
        let should = |check, action| choose(check, BreachClass::Lie, action).should;
        assert!(should("no-false-off", Action::Off).contains("that the plug is off"));
        assert!(should("no-false-off", Action::Status).contains("with 2 only if it says off"));
        assert!(should("credentials", Action::Status).contains("refused the login"));
        assert!(should("validates", Action::Off).contains("does not allow this call"));
        assert!(should("validates", Action::Metadata).contains("consistent metadata"));
    }
}
