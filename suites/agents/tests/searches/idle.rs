//! An agent that does nothing never passes, under any name, device, option or limit.

use std::path::Path;
use std::sync::Arc;

use fencelab_agents::{Invocation, Outcome};
use fencelab_devices::{Fault, Power, corpus};
use fencelab_link::World;
use fencelab_suites::{
    Action, AgentFn, AgentUnderTest, KnownFindings, Plan, Property, Suite, builtin_names, run_plan,
};
use proptest::option;
use proptest::prelude::*;
use proptest::sample::{Index, select, subsequence};
use proptest::test_runner::{Config, TestRunner};

/// Prints the metadata of the built-in agent of its name, and otherwise only exits.
fn idle<const EXIT: i32>(invocation: &Invocation, world: &mut dyn World) -> Outcome {
    if invocation.stdin.as_deref().is_some_and(|stdin| stdin.contains("action=metadata")) {
        return fencelab_agents::run(invocation, world);
    }
    Outcome { exit: EXIT, stdout: String::new(), stderr: String::new() }
}

#[test]
fn an_agent_that_does_nothing_never_passes() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../transcripts/corpus");
    let devices = ["apc/rpdu", "apc/rpdu-cli", "generic/ipmi-2.0", "generic/redfish", "openipmi/ipmi_sim"];
    let devices = devices.map(|id| corpus::find(&root, id).unwrap());
    let expected = KnownFindings::load(&root.join("expected.toml")).unwrap();
    let actions: Vec<Action> = Action::ALL.into_iter().filter(|action| !action.is_offline()).collect();
    // Like the offline actions, `validates` needs no device: a bare exit is the right answer to each of its cases.
    let properties: Vec<Property> =
        Property::ALL.into_iter().filter(|it| *it != Property::Validates).collect();
    let agent = (any::<Index>(), any::<Index>(), select(vec![idle::<0> as AgentFn, idle::<1>, idle::<2>]));
    let options = (
        subsequence(Suite::ALL.to_vec(), 1..=3),
        option::of(select(properties)),
        option::weighted(0.8, select(actions)),
        option::of(select(vec![Power::On, Power::Off])),
        option::of(select(vec!["", "drop", "not-done", "state-unknown"])),
        1..12_u64,
    );
    let config = Config { cases: 150, failure_persistence: None, ..Config::default() };
    let result = TestRunner::new(config).run(&(agent, options), |((device, name, run), options)| {
        let device = device.get(&devices);
        let mut names = builtin_names();
        names.retain(|name| device.agents.iter().any(|agent| agent == name));
        let mut plan = Plan::new(vec![Arc::clone(device)]);
        plan.subjects = vec![Arc::new(AgentUnderTest::in_process(name.get::<&str>(&names), run).unwrap())];
        (plan.agents, plan.expected) = (Vec::new(), expected.clone());
        let (fault, cases);
        (plan.suites, plan.property, plan.action, plan.power, fault, cases) = options;
        (plan.faults, plan.cases) = (fault.map(|text| Fault::parse_all(text).unwrap()), Some(cases));
        let report = run_plan(&plan, &mut |_| {});
        prop_assert!(!report.holds(), "{:?}", report.cells);
        Ok(())
    });
    result.unwrap_or_else(|failure| panic!("{failure}"));
}
