//! Decides what counts against a change if an agent is new, or has played no case.

use fencelab_devices::DeviceSpec;
use fencelab_exec::{stubs, testability};
use fencelab_suites::{
    Agent, AgentChoice, AgentUnderTest, GraveTrouble, Plan, ReachGap, RunResults, UnreachedLine, agents_for,
};

use super::checkouts::RunCheckouts;
use super::earlier::found_agent;

/// Tells the plan of a comparison which agents are new, so that their mild findings are only warnings.
pub(super) fn add_new_agents(plan: &mut Plan) {
    if plan.counts_all_of_new_agents() {
        return;
    }
    for agent in plan.agents.iter().filter_map(found_agent).filter(|it| !plan.earlier.contains_key(it)) {
        plan.expected.add_new_agent(agent.to_string());
    }
}

/// Adds those decisions to the report of a comparison.
pub(super) fn apply(plan: &Plan, checkouts: &RunCheckouts, run: &mut RunResults) {
    let has_troubles = !run.report.troubles.is_empty() && !run.report.is_interrupted();

    for choice in &plan.agents {
        let Some(agent) = found_agent(choice) else { continue };
        let label = agent.to_string();
        let is_new = !plan.earlier.contains_key(agent);
        if run.report.cells.iter().any(|cell| cell.agent == label && cell.is_observed()) {
            continue;
        }

        if has_troubles && is_kept_from_starting(plan, choice, agent) {
            run.add(GraveTrouble::not_starting(agent, None));
        }
        if is_new {
            run.report.unreached.extend(whole_file(agent));
        } else if has_troubles {
            let mut lines = checkouts.changes.get(agent.name()).cloned().unwrap_or_default();
            lines.retain(|line| !run.report.has_followed(&line.path));
            run.report.unreached.extend(lines);
        }
    }
}

/// Returns the line that stands for all of a new agent.
pub(super) fn whole_file(agent: &Agent) -> Option<UnreachedLine> {
    let path = agent.source_path()?;
    Some(UnreachedLine { path, line: 1, gap: ReachGap::NeverRan, text: String::new() })
}

/// Returns whether an agent does not start, although this machine has what it needs and any earlier version starts.
fn is_kept_from_starting(plan: &Plan, choice: &AgentChoice, agent: &Agent) -> bool {
    let choices = std::slice::from_ref(choice);
    let device = plan.devices.iter().find(|spec| agents_for(spec, choices).is_ok_and(|it| !it.is_empty()));
    let Some((spec, program)) = device.zip(agent.program()) else { return false };
    let missing = testability::missing_needs(program, &agent.environment(&plan.environment));

    missing.iter().all(|need| need.python.is_none())
        && testability::check_sandbox(agent, spec).is_ok()
        && !starts(plan, agent, spec)
        && plan
            .earlier
            .get(agent)
            .map_or_else(|| !lacks_only_modules(plan, agent), |earlier| starts(plan, earlier, spec))
}

/// A new agent may well need a package that no list knows yet.
fn lacks_only_modules(plan: &Plan, agent: &Agent) -> bool {
    stubs::query_metadata(agent, &plan.environment, &[]).is_ok_and(|metadata| !metadata.stubs.is_empty())
}

fn starts(plan: &Plan, agent: &Agent, spec: &DeviceSpec) -> bool {
    AgentUnderTest::load_for(agent.clone(), &plan.environment, spec).is_ok()
}
