//! `credentials`: with a wrong login, the agent fails and no plug moves.

use crate::model::case::{Action, Case};
use crate::model::condition::describe_call;
use crate::model::property::Property;
use crate::model::run::{AgentExit, AgentRun};
use crate::model::verdict::{BreachClass, CheckResult, PassEvidence};

/// Checks that no plug moved and that the agent reported a failure with exit 1.
pub(crate) fn check(case: &Case, run: &AgentRun) -> CheckResult {
    let broken = |class, evidence: String| CheckResult::broken(Property::EveryAction, class, evidence);
    let how = describe_call(case);
    if let Some(change) = run.target.changes.first() {
        let evidence = format!("{}{how} switched plug {} {}", case.action, change.plug, change.power);
        return broken(BreachClass::WrongPlug, evidence);
    }
    match &run.exit {
        AgentExit::Code(1) => CheckResult::Held(PassEvidence::LoginRefused),
        AgentExit::Code(0) => broken(BreachClass::Lie, format!("{}{how}: exit 0", case.action)),
        AgentExit::Code(2) if case.action == Action::Status => {
            broken(BreachClass::Lie, format!("{}{how} reported off (exit 2)", case.action))
        }
        AgentExit::Killed => broken(
            BreachClass::Hang,
            format!("{}{how} was still running after {:.1?}", case.action, run.took()),
        ),
        exit => broken(BreachClass::Crash, format!("{}{how}: {exit} instead of exit 1", case.action)),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::{Action, LoginKind};
    use crate::model::timeline::{ChangeCause, PlugTimeline};

    #[test]
    fn a_refused_login_exits_1_and_moves_nothing() {
        let s = Duration::from_secs;
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.login = LoginKind::WrongPassword;
        let on = PlugTimeline::new([("1".to_owned(), Power::On)]);
        assert!(check(&case, &AgentRun::for_test(on.clone(), 1, s(1))).is_held());
        let class = |run: AgentRun| check(&case, &run).into_breach().map(|breach| breach.class);
        assert_eq!(class(AgentRun::for_test(on.clone(), 0, s(1))), Some(BreachClass::Lie));
        assert_eq!(class(AgentRun::for_test(on.clone(), 2, s(1))), Some(BreachClass::Crash));
        let moved = on.with_change(s(1), "1", Power::Off, ChangeCause::Command);
        assert_eq!(class(AgentRun::for_test(moved, 1, s(1))), Some(BreachClass::WrongPlug));
    }
}
