//! What a search must play before it may pass, and what it may leave out.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use fencelab_agents::{Invocation, Outcome, run};
use fencelab_devices::corpus;
use fencelab_link::World;
use fencelab_suites::{Action, AgentFn, AgentUnderTest, BreachClass, Plan, Property, Suite, run_plan};

/// Returns the plan of the complete set of `off`.
fn plan(program: AgentFn) -> Plan {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let mut plan = Plan::new(vec![corpus::find(&root, "openipmi/ipmi_sim").unwrap()]);
    plan.agents = Vec::new();
    plan.subjects = vec![Arc::new(AgentUnderTest::in_process("fence_ipmilan", program).unwrap())];
    plan.suites = vec![Suite::Properties];
    plan.action = Some(Action::Off);
    plan.budget = Some(Duration::ZERO);
    plan.completes_basics = true;
    plan
}

/// Fails if `off` has worked, and succeeds if it has not.
fn inverted(call: &Invocation, world: &mut dyn World) -> Outcome {
    let mut outcome = run(call, world);
    if call.stdin.as_deref().is_some_and(|stdin| stdin.contains("action=off")) {
        outcome.exit = i32::from(outcome.exit == 0);
    }
    outcome
}

#[test]
fn the_healthy_runs_outlast_the_budget() {
    let report = run_plan(&Plan { completes_basics: false, ..plan(inverted) }, &mut |_| {});

    assert_eq!(report.coverage[0].played, 2);
    assert!(report.findings().iter().any(|finding| finding.is_of(Property::EveryAction)));
}

#[test]
fn an_action_that_fails_when_healthy_gets_a_smaller_complete_set() {
    let sound = run_plan(&plan(run), &mut |_| {}).coverage.remove(0);
    let failing = run_plan(&plan(inverted), &mut |_| {}).coverage.remove(0);

    assert!(sound.failed_actions.is_empty());
    assert_eq!(failing.failed_actions, [Action::Off].into());
    assert_eq!(failing.basics_left, 0);
    assert!(failing.played < sound.played * 2 / 3, "{} of {}", failing.played, sound.played);
}

#[test]
fn an_action_that_fails_when_healthy_is_still_caught_lying_under_a_fault() {
    let report = run_plan(&plan(inverted), &mut |_| {});

    assert!(report.findings().iter().any(|it| it.class == BreachClass::Lie && it.fault == "not-done"));
}

#[test]
fn a_built_in_agent_fences_again_in_a_second_call() {
    let mut plan = plan(run);
    plan.faults = Some(Vec::new());
    plan.details = ["after=off", "restarted"].into_iter().map(|name| name.parse().unwrap()).collect();

    assert!(run_plan(&plan, &mut |_| {}).holds());
}

#[test]
fn recordings_alone_pass_but_call_no_agent_safe() {
    let mut plan = Plan { subjects: Vec::new(), action: None, suites: Suite::ALL.to_vec(), ..plan(run) };
    let report = run_plan(&plan, &mut |_| {});
    assert!(report.holds() && report.verdicts().is_empty());

    plan.suites = vec![Suite::Regression];
    assert!(run_plan(&plan, &mut |_| {}).holds());
}
