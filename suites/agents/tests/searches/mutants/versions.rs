//! An agent with a defect is tested against its sound version, and the other way round.

use fencelab_suites::BreachClass;

use super::*;

/// Defects of different kinds that a short search finds.
const DEFECTS: [&str; 3] = ["silence_is_off", "not_on_is_off", "crash_on_empty"];

/// Plays conformance and a short search with `program` against `earlier`.
fn compare(speaks: AgentProtocol, program: &str, earlier: &str) -> Report {
    let load = |name| AgentUnderTest::in_process(name, fixture::run).unwrap();
    let mut plan = plan(speaks, program, Suite::Properties);
    plan.subjects =
        vec![Arc::new(AgentUnderTest { earlier: Some(Arc::new(load(earlier))), ..load(program) })];
    plan.suites.insert(0, Suite::Conformance);
    (plan.action, plan.cases) = (Some(fencelab_suites::Action::Status), Some(150));
    run_plan(&plan, &mut |_| {})
}

#[test]
fn a_defect_is_worse_when_it_comes_and_better_when_it_goes_and_nothing_while_it_stays() {
    for name in DEFECTS {
        let defect = MUTATIONS.iter().find(|defect| defect.name == name).unwrap();
        let [flawed, sound] = [defect.program(), mutation::sound(defect.speaks)];
        let comes = compare(defect.speaks, &flawed, &sound);
        let is_expected = |it: &&fencelab_suites::Finding| {
            defect.expected.iter().any(|(property, class)| it.check == property.name() && it.class == *class)
        };
        assert!(
            comes.has_failed() && comes.findings().iter().any(is_expected),
            "{name}: {}",
            describe_report(&comes)
        );
        let goes = compare(defect.speaks, &sound, &flawed);
        let is_better = goes.findings().iter().any(|it| it.class == BreachClass::Improvement);
        assert!(goes.holds() && is_better, "{name}: {}", describe_report(&goes));
        let stays = compare(defect.speaks, &flawed, &flawed);
        assert!(stays.holds() && stays.findings().is_empty(), "{name}: {}", describe_report(&stays));
    }
}
