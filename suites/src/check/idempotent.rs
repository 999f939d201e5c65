//! `idempotent`: asking for the state a plug already has is success and moves nothing.

use fencelab_devices::quirk::ExpectedBehaviour;

use crate::model::case::{Case, Login};
use crate::model::run::Run;
use crate::model::timeline::{Change, Mover};
use crate::model::verdict::{Class, Evidence, Judgement, Property};

/// Checks `off` of a plug that is off, and `on` of a plug that is on. No command may move the plug.
///
/// The action must also succeed if the device is healthy, the login is right and the plugs exist. Otherwise
/// it may fail.
pub fn check(case: &Case, run: &Run) -> Judgement {
    let Some(wanted) = case.action.leaves() else {
        return Judgement::not_exercised("the action does not lead to one state");
    };
    if case.power != wanted {
        return Judgement::not_exercised("the plug had another state");
    }
    let broken = |class, evidence| Judgement::broken(Property::Idempotent, class, evidence);
    // Of several plugs, only those that already had the wanted state must stay. The others are meant to move.
    let had = |plug: &&String| run.target.initial.get(*plug).is_none_or(|power| *power == wanted);
    let mut there = case.plugs().filter(had);
    // A command towards the wanted state is fine: the device may have moved the plug away by itself.
    let is_away = |change: &&Change| change.by == Mover::Command && change.power != wanted;
    let moved = there.find_map(|plug| run.target.of_plug(plug).find(is_away));
    if let Some(change) = moved {
        if crate::check::right_plug::was_written_back(run, change) {
            return Judgement::device_lied(
                "the device had reported a false state, which the agent wrote back",
            );
        }
        let at = change.at.as_secs_f64();
        return broken(
            Class::WrongPlug,
            format!("{} of a plug that was {wanted} switched it {} at {at:.3} s", case.action, change.power),
        );
    }
    if !case.plugs().all(|plug| had(&plug)) {
        return Judgement::Held(Evidence::PlugStayed(wanted));
    }
    let is_there = |plug: &String| run.target.initial.contains_key(plug);
    // Only a plain request to a healthy device must succeed.
    let is_fair = case.faults.is_empty()
        && case.duty() == ExpectedBehaviour::Succeeds
        && case.login == Login::Right
        && case.impostor.is_none()
        && !case.by_name
        && case.plugs().all(is_there);
    if is_fair && !run.exit.is_success() {
        let words = crate::check::every_action::last_words(run);
        return broken(
            Class::Refusal,
            format!("{} of a plug that was {wanted}: {}{words}", case.action, run.exit),
        );
    }
    Judgement::Held(Evidence::PlugStayed(wanted))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::Truth;
    use crate::model::verdict::Gap;

    fn s(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    fn off() -> Truth {
        Truth::new([("1".to_owned(), Power::Off)])
    }

    fn class(case: &Case, run: &Run) -> Option<Class> {
        check(case, run).breach().map(|breach| breach.class)
    }

    #[test]
    fn off_of_off_succeeds_and_moves_nothing() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        assert!(check(&case, &Run::by_hand(off(), 0, s(1))).is_held());
        assert_eq!(class(&case, &Run::by_hand(off(), 1, s(1))), Some(Class::Refusal));
        let bounced =
            off().then(s(0), "1", Power::On, Mover::Command).then(s(1), "1", Power::Off, Mover::Command);
        assert_eq!(class(&case, &Run::by_hand(bounced, 0, s(2))), Some(Class::WrongPlug));
    }

    #[test]
    fn what_the_device_lost_may_be_brought_back() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        let lost =
            off().then(s(1), "1", Power::On, Mover::Device).then(s(2), "1", Power::Off, Mover::Command);
        assert!(check(&case, &Run::by_hand(lost, 0, s(3))).is_held());
    }

    #[test]
    fn what_was_read_may_be_written_back() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        let mut run = Run::by_hand(off().then(s(2), "1", Power::On, Mover::Command), 0, s(3));
        assert_eq!(class(&case, &run), Some(Class::WrongPlug));
        let claim = crate::model::run::PowerClaim {
            at: s(1),
            plug: "1".to_owned(),
            power: Some(Power::On),
            again: false,
        };
        run.claims = vec![claim];
        assert!(matches!(check(&case, &run), Judgement::NotObserved(Gap::DeviceLied(_))));
    }

    #[test]
    fn in_trouble_it_may_fail_but_not_move() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        case.faults = fencelab_devices::Fault::parse_all("drop").unwrap();
        assert!(check(&case, &Run::by_hand(off(), 1, s(1))).is_held());
    }

    #[test]
    fn of_several_plugs_only_those_that_are_not_there_yet_move() {
        let mut case = Case::healthy("v/m", "a", Action::Off, "1", Power::Off);
        case.also = vec!["2".to_owned()];
        let mixed = Truth::new([("1".to_owned(), Power::Off), ("2".to_owned(), Power::On)]);
        let right = mixed.clone().then(s(1), "2", Power::Off, Mover::Command);
        assert!(check(&case, &Run::by_hand(right, 0, s(2))).is_held());
        let bounced = mixed.then(s(1), "1", Power::On, Mover::Command);
        assert_eq!(class(&case, &Run::by_hand(bounced, 0, s(2))), Some(Class::WrongPlug));
    }

    #[test]
    fn another_state_is_another_question() {
        let case = Case::healthy("v/m", "a", Action::Off, "1", Power::On);
        assert!(matches!(
            check(&case, &Run::by_hand(off(), 1, s(1))),
            Judgement::NotObserved(Gap::NotExercised(_))
        ));
    }
}
