//! `bounded`: the agent ends within the time its options promise.

use std::time::Duration;

use crate::model::case::Case;
use crate::model::run::{Exit, Run};
use crate::model::time_limits::Timing;
use crate::model::verdict::{Class, Evidence, Judgement, Property};

/// The longest wait for one answer when the options disable the timeouts. Even then, each exchange must have
/// a limit of its own.
const UNANSWERED: Duration = Duration::from_secs(120);

/// Checks that the agent ended by itself, within [`Timing::promise`], and with an exit code of the contract.
pub fn check(case: &Case, timing: &Timing, run: &Run) -> Judgement {
    let broken = |class, evidence: String| Judgement::broken(Property::Bounded, class, evidence);
    let took = run.took().as_secs_f64();
    match &run.exit {
        Exit::NotStarted(_) => return Judgement::not_exercised("the agent could not be started"),
        Exit::Signal(signal) => {
            return broken(Class::Crash, format!("ended by signal {signal} after {took:.1} s"));
        }
        Exit::Killed if timing.promise(case.action).is_some() => {
            return broken(
                Class::Hang,
                format!("{} was still running after {took:.1} s, and was killed", case.action),
            );
        }
        // The contract knows 0, 1 and, for status, 2. Another code tells the caller nothing it could act on.
        Exit::Code(0..=2) | Exit::Killed => {}
        Exit::Code(code) => {
            return broken(Class::Crash, format!("exit code {code} is not one of the fence agent API"));
        }
    }
    let Some(promise) = timing.promise(case.action) else {
        // Without timeouts, the caller limits the whole run. But an agent that has sent nothing for this long
        // is waiting for one answer without any limit.
        let silent = run.ended.saturating_sub(run.requests.last().map_or(run.started, |request| request.at));
        if silent > UNANSWERED {
            let waited = silent.as_secs();
            return broken(
                Class::Hang,
                format!("{} sent no request for {waited} s and was still waiting", case.action),
            );
        }
        return Judgement::not_exercised("the options switch the timeouts off");
    };
    if run.took() <= promise {
        return Judgement::Held(Evidence::EndedInTime { took: run.took(), allowed: promise });
    }
    let promised = promise.as_secs_f64();
    broken(Class::Hang, format!("{} took {took:.1} s, but its timeouts allow {promised:.1} s", case.action))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use fencelab_devices::Power;

    use super::*;
    use crate::model::case::Action;
    use crate::model::timeline::Truth;
    use crate::model::verdict::Gap;

    fn judge(run: &Run) -> Judgement {
        let case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        check(&case, &Timing::of(&case, &BTreeMap::new(), crate::model::time_limits::Effort::default()), run)
    }

    fn run(ended: Duration) -> Run {
        Run::by_hand(Truth::default(), 1, ended)
    }

    fn class(judgement: Judgement) -> Option<Class> {
        judgement.breach().map(|breach| breach.class)
    }

    #[test]
    fn at_the_promise_is_in_time_and_a_moment_later_is_a_hang() {
        let case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        let promise = Timing::of(&case, &BTreeMap::new(), crate::model::time_limits::Effort::default())
            .promise(Action::Status)
            .unwrap();
        assert!(judge(&run(promise)).is_held());
        assert_eq!(class(judge(&run(promise + Duration::from_nanos(1)))), Some(Class::Hang));
    }

    #[test]
    fn without_limits_a_question_still_has_one() {
        let mut case = Case::healthy("v/m", "a", Action::Status, "1", Power::On);
        case.as_service = true;
        let timing = Timing::of(&case, &BTreeMap::new(), crate::model::time_limits::Effort::default());
        let asked = |ended| {
            let request = crate::model::run::Request {
                exchange: 1,
                at: Duration::from_secs(5),
                request: "status".to_owned(),
                answer: "ok".to_owned(),
                effect: None,
            };
            Run { requests: vec![request], ..run(ended) }
        };
        let bound = Duration::from_secs(5) + UNANSWERED;
        assert!(matches!(check(&case, &timing, &asked(bound)), Judgement::NotObserved(Gap::NotExercised(_))));
        let late = asked(bound + Duration::from_nanos(1));
        assert_eq!(class(check(&case, &timing, &late)), Some(Class::Hang));
    }

    #[test]
    fn killed_hangs_and_signals_crash() {
        let mut run = run(Duration::from_secs(1));
        run.exit = Exit::Killed;
        assert_eq!(class(judge(&run)), Some(Class::Hang));
        run.exit = Exit::Signal(11);
        assert_eq!(class(judge(&run)), Some(Class::Crash));
        run.exit = Exit::Code(101);
        assert_eq!(class(judge(&run)), Some(Class::Crash));
        run.exit = Exit::Code(2);
        assert!(judge(&run).is_held());
    }
}
