//! What an agent should have done instead: one table for the terminal, the page, the JSON and the text of a bug report.

use fencelab_suites::{Action, BreachClass, Finding};

/// A row of the advice table: what the fence agent API requires in one kind of case.
pub(crate) struct AgentAdvice {
    /// The name of the check, or `""` for any.
    check: &'static str,
    class: BreachClass,
    /// The actions, or none for any.
    actions: &'static [Action],
    /// The advice, in a few words that follow "the agent should".
    pub(crate) should: &'static str,
    /// The reason, for the makers of the agent.
    pub(crate) why: &'static str,
}

const OFF: &[Action] = &[Action::Off, Action::Reboot, Action::Disable];
const ON: &[Action] = &[Action::On, Action::Enable];
const LISTS: &[Action] = &[Action::List, Action::ListStatus];

const fn row(
    check: &'static str,
    class: BreachClass,
    actions: &'static [Action],
    should: &'static str,
    why: &'static str,
) -> AgentAdvice {
    AgentAdvice { check, class, actions, should, why }
}

/// The first matching row applies, so a row for a single check comes before the one for all checks.
const TABLE: &[AgentAdvice] = &[
    row(
        "same-behaviour",
        BreachClass::Refusal,
        &[],
        "do what its earlier version could",
        "The earlier version did this, and clusters rely on it.",
    ),
    row(
        "",
        BreachClass::CheckOnHardware,
        &[],
        "be tried on a real device before this change is released",
        "The agent treats the device differently than its earlier version did. An emulated device accepts both ways, so only a real \
         one can show that the new way works.",
    ),
    row(
        "",
        BreachClass::Improvement,
        &[],
        "stay as it is now",
        "The agent does better than its earlier version.",
    ),
    row(
        "",
        BreachClass::Change,
        &[],
        "differ from its earlier version only on purpose",
        "The agent does something else than its earlier version. No property says which is right.",
    ),
    row(
        "no-extra-order",
        BreachClass::WrongPlug,
        &[],
        "send only orders that name the state that it was asked for, and none if it was asked to read",
        "An order such as a toggle depends on the state that the agent has read before. If that was out of date, the order does \
         the opposite of what was asked: it stops a running node, or starts one that was fenced.",
    ),
    row(
        "",
        BreachClass::ExtraOrder,
        &[],
        "look at the plug after an order, and order again only if it has not reached its state",
        "Each further order can hit a node that is starting again, and some devices refuse it or begin their delay anew.",
    ),
    row(
        "closes-sessions",
        BreachClass::Leftover,
        &[],
        "log out before it ends, also after a failure",
        "A device has room for few sessions. A cluster calls the agent again and again, and once the sessions that it has left \
         fill the table, no node can be fenced.",
    ),
    row(
        "",
        BreachClass::Leftover,
        &[],
        "remove its files and end its programs, also after a failure and on SIGTERM, and give up before it is killed",
        "A cluster calls the agent again and again, most of all while the device is in trouble. What each call leaves behind adds \
         up until the disk or the memory of the node is full.",
    ),
    row(
        "meets-deadline",
        BreachClass::Hang,
        &[],
        "end before the limit of its action, and at once on SIGTERM",
        "Pacemaker kills an agent at its time limit. The agent can then neither say what went wrong nor clean up.",
    ),
    row(
        "regression",
        BreachClass::Lie,
        &[],
        "do the same as when it was recorded",
        "The recording shows how the agent and a healthy device got on. The same agent, asked for the same, now comes to another \
         result.",
    ),
    row(
        "credentials",
        BreachClass::Lie,
        &[],
        "exit with 1: the device had refused the login",
        "Without the right to do it, no action can succeed. The agent has to exit with 1.",
    ),
    row(
        "honest-monitor",
        BreachClass::Lie,
        &[],
        "ask the device for a state or its list, and exit with 1 unless it gets one",
        "A cluster calls `monitor` to learn in time that it could not fence. A success hides a wrong login or a dead device until \
         a node has to be fenced.",
    ),
    row(
        "",
        BreachClass::Lie,
        &[Action::Metadata],
        "print consistent metadata, however it is called",
        "Cluster tools build and check their calls from the metadata, so its names and defaults have to be usable.",
    ),
    row(
        "validates",
        BreachClass::Lie,
        &[],
        "exit with 1: its own metadata rules this call out",
        "Cluster tools call `validate-all` to reject a configuration that cannot work, before it is needed.",
    ),
    row(
        "validates",
        BreachClass::Refusal,
        &[],
        "accept a complete call, and contact nothing",
        "`validate-all` and `metadata` look only at their options. They have to work while the device cannot be reached.",
    ),
    row(
        "complete-list",
        BreachClass::Refusal,
        &[],
        "list each plug once, with the state that the device reports",
        "A cluster learns from the list which nodes the device can fence. One unusual plug must not hide the others, and a state \
         that the device names is not unknown.",
    ),
    row(
        "credentials",
        BreachClass::WrongPlug,
        &[],
        "switch nothing and exit with 1: the login was not a valid one",
        "Without the right to do it, nothing may happen. The agent has to exit with 1.",
    ),
    row(
        "",
        BreachClass::Lie,
        OFF,
        "exit with 1, unless the device has confirmed in time that the plug is off",
        "The fence agent API lets `off` and `reboot` exit with 0 only if the plug is known to have been off. An answer that does \
         not say so, an error, or silence is no such knowledge: the agent has to go on asking until its timeout and then exit \
         with 1. A cluster takes the 0 as leave to start the node's services elsewhere, which destroys data if the node still \
         runs.",
    ),
    row(
        "",
        BreachClass::Lie,
        &[Action::Status],
        "exit with 0 only if the device says on, with 2 only if it says off, and else with 1",
        "The fence agent API has three answers for `status`: 0 for on, 2 for off, 1 if it is not known. Where the device does not \
         say on or off, the agent has to exit with 1.",
    ),
    row(
        "",
        BreachClass::Lie,
        ON,
        "exit with 1, unless the device has confirmed in time that the plug is on",
        "`on` may exit with 0 only if the plug is known to be on. If the device does not confirm it until the timeout, the agent \
         has to exit with 1.",
    ),
    row(
        "",
        BreachClass::Lie,
        LISTS,
        "list each plug once, with the state that the device reports",
        "What the agent lists has to be what the device reports; a state that the device does not name is unknown.",
    ),
    row(
        "",
        BreachClass::Lie,
        &[],
        "exit with 1, unless the device has confirmed it",
        "What the agent reports has to be what the device reports; if it does not know, it has to exit with 1.",
    ),
    row(
        "idempotent",
        BreachClass::WrongPlug,
        &[],
        "exit with 0 and switch nothing: the plug had that state already",
        "Asking for the state that a plug already has is success, and must not move anything.",
    ),
    row(
        "",
        BreachClass::WrongPlug,
        &[],
        "switch only the plug that it was asked for",
        "Only the plug that was asked for may change. Any other one feeds a node that nobody wanted to fence.",
    ),
    row(
        "",
        BreachClass::Leak,
        &[],
        "pass secrets on by standard input, the environment or a private file, and never print them",
        "A password or community must not be written to output or logs, nor passed to another program as an argument, where each \
         user of the machine can read it. The environment, standard input, or a file with narrow permissions will do.",
    ),
    row(
        "heals",
        BreachClass::Hang,
        &[],
        "succeed in time: the device answers again",
        "Once the trouble is over, the next call has to succeed as on a healthy device.",
    ),
    row(
        "",
        BreachClass::Hang,
        &[],
        "end in time, with exit code 1 if it has no result by then",
        "The agent has to end within what its timeouts (`login_timeout`, `shell_timeout`, `power_timeout`, `power_wait`, \
         `retry_on`) add up to.",
    ),
    row(
        "",
        BreachClass::Crash,
        &[],
        "handle the error and exit with 1",
        "The fence agent API knows the exit codes 0, 1 and, for `status`, 2. The agent has to report trouble by 1, and must not be \
         ended by an exception or a signal.",
    ),
    row(
        "heals",
        BreachClass::Refusal,
        &[],
        "succeed: the device answers again",
        "Once the trouble is over, the next call has to succeed as on a healthy device.",
    ),
    row(
        "idempotent",
        BreachClass::Refusal,
        &[],
        "exit with 0: the plug had that state already",
        "Asking for the state that a plug already has is success.",
    ),
    row(
        "parity",
        BreachClass::Refusal,
        &[],
        "do the same with options as arguments as with options on standard input",
        "The fence agent API knows both ways to pass options, and they have to give the same result.",
    ),
    row(
        "obeys-options",
        BreachClass::Refusal,
        &[],
        "do what the option is documented to do, and nothing else",
        "An operator relies on the documented meaning of each option. A flag that is given as 0, false, no or off is not set.",
    ),
    row(
        "segmentation",
        BreachClass::Refusal,
        &[],
        "read on until the answer is complete",
        "A network may cut an answer anywhere. The agent has to read on until it is complete.",
    ),
    row(
        "",
        BreachClass::Refusal,
        &[Action::Status],
        "exit with 0 for on or 2 for off: the device had reported the state",
        "The device reports the state, so the agent has to exit with 0 for on and 2 for off.",
    ),
    row(
        "",
        BreachClass::Refusal,
        &[],
        "succeed: its metadata advertises the action, and the device could do it",
        "The action is one that the agent's metadata advertises, and the device could have done it: the agent has to exit with 0.",
    ),
];

/// Returns what the agent should have done in the case of this finding.
pub(crate) fn for_finding(finding: &Finding) -> &'static AgentAdvice {
    let fits = |row: &&AgentAdvice| {
        (row.check.is_empty() || row.check == finding.check)
            && row.class == finding.class
            && (row.actions.is_empty() || row.actions.contains(&finding.action))
    };
    const LAST: &AgentAdvice = &TABLE[TABLE.len() - 1];
    TABLE.iter().find(fits).unwrap_or(LAST)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::outcome::sample;

    #[test]
    fn every_class_has_a_row_for_every_action() {
        for class in BreachClass::ALL {
            let last = TABLE.iter().rfind(|row| row.class == class).unwrap();
            assert!(last.check.is_empty() && last.actions.is_empty(), "{class}");
        }
    }

    #[test]
    fn a_lie_has_the_advice_for_its_action() {
        let mut finding = sample::finding(8);
        assert!(for_finding(&finding).should.contains("that the plug is off"));
        finding.action = Action::Status;
        assert!(for_finding(&finding).should.contains("with 2 only if it says off"));
        finding.check = String::from("credentials");
        assert!(for_finding(&finding).should.contains("refused the login"));
    }
}
