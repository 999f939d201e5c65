//! `credentials`: with a wrong login, the agent fails and no plug moves.

use crate::model::case::Case;
use crate::model::condition::describe_call;
use crate::model::run::{Exit, Run};
use crate::model::verdict::{Breach, Class, Evidence, Judgement, Property};

/// Checks that no plug moved and that the agent reported a failure with exit 1.
pub(crate) fn check(case: &Case, run: &Run) -> Judgement {
    let broken =
        |class, evidence| Judgement::Broken(Breach { property: Property::EveryAction, class, evidence });
    let how = describe_call(case);
    if let Some(change) = run.target.changes.first() {
        let evidence = format!("{}{how} moved plug {} to {}", case.action, change.plug, change.power);
        return broken(Class::WrongPlug, evidence);
    }
    match &run.exit {
        Exit::Code(1) => Judgement::Held(Evidence::LoginRefused),
        Exit::Code(0) => broken(Class::Lie, format!("{}{how}: exit 0", case.action)),
        Exit::Killed => {
            broken(Class::Hang, format!("{}{how} was still running after {:.1?}", case.action, run.took()))
        }
        exit => broken(Class::Crash, format!("{}{how}: {exit} instead of exit 1", case.action)),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::{Action, Login};
    use crate::model::timeline::{Mover, Truth};

    #[test]
    fn a_refused_login_exits_1_and_moves_nothing() {
        let s = Duration::from_secs;
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        case.login = Login::WrongPassword;
        let on = Truth::new([("1".to_owned(), Power::On)]);
        assert!(check(&case, &Run::by_hand(on.clone(), 1, s(1))).is_held());
        let class = |run: Run| check(&case, &run).breach().map(|breach| breach.class);
        assert_eq!(class(Run::by_hand(on.clone(), 0, s(1))), Some(Class::Lie));
        assert_eq!(class(Run::by_hand(on.clone(), 2, s(1))), Some(Class::Crash));
        let moved = on.then(s(1), "1", Power::Off, Mover::Command);
        assert_eq!(class(Run::by_hand(moved, 1, s(1))), Some(Class::WrongPlug));
    }
}
