//! Puts the results of the scenarios together.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_check::{CheckFinding, RepairPlan, Severity};

use crate::advice::{explain_failure, join_advice, plan_after};
use crate::confirmation::confirm;
use crate::difference::Difference;
use crate::setup::GivenCluster;
use crate::wording::join_with_and;
use crate::{
    DrillAnswer, DrillError, DrillReport, DrillSetup, DrillVerdict, NodeChange, ScenarioReport,
    ScenarioVerdict,
};

/// What is left to do for a cluster with a device that cannot be emulated.
const WITHOUT_DEVICE: &str = "Test the real devices with `fencelab check --probe`, and fence each node once \
    by hand. To drill the rest, pass a copy of the CIB without that device, or \
    with a fence_ipmilan for each node in its place.";

const ANY_ORDER: &str = "The services were dummies, which start at once and in any order, so a missing order constraint does not show.";

impl DrillReport {
    /// Returns the report of a cluster of which no scenario was played. It has what the scheduler predicts.
    pub(crate) fn not_drilled(given: &GivenCluster, setup: Option<&DrillSetup>, reason: &DrillError) -> Self {
        let mut report = Self::without_answer(given, setup, &[]);
        // That the services would survive if fencing worked is no answer for a cluster with a known fault.
        let has_fault = matches!(reason, DrillError::Unhealthy(_)) || check_error(given).is_some();
        let prediction =
            describe_prediction(given).filter(|_| !has_fault || !given.forecast.stranded.is_empty());
        let finding = check_error(given).map(|error| error.brief().to_owned());
        let sentences = prediction.or(finding).into_iter().chain([format!("Nothing was run: {reason}.")]);

        let mut advice =
            Vec::from_iter(given.forecast.stranded.values().filter_map(|it| it.advice(given.tool)));
        advice.extend(given.forecast.node_local_advice());
        advice.extend(
            all_differences(given, setup, &[]).into_iter().filter_map(|difference| difference.advice),
        );
        advice.extend(matches!(reason, DrillError::NoDevice(_)).then(|| WITHOUT_DEVICE.to_owned()));

        let answer = DrillAnswer { what: Vec::from_iter(sentences).join(" "), advice: join_advice(advice) };
        report.set_answer(answer, &given.check.plan, given);
        report
    }

    /// Sets the answer, and ends its advice with a plan.
    fn set_answer(&mut self, answer: DrillAnswer, plan: &RepairPlan, given: &GivenCluster) {
        let lines = Vec::from_iter(answer.advice.into_iter().chain(plan.lines(given.tool)));
        self.answer =
            DrillAnswer { what: answer.what, advice: (!lines.is_empty()).then(|| lines.join("\n")) };
        self.plan = plan.clone();
    }

    /// Returns the report of these scenarios.
    pub(crate) fn new(
        given: &GivenCluster,
        setup: &DrillSetup,
        scenarios: Vec<ScenarioReport>,
        logs: &Path,
    ) -> Self {
        let mut report = Self::without_answer(given, Some(setup), &scenarios);
        let (verdict, answer) = conclude(given, setup, &scenarios, logs);
        report.verdict = verdict;
        report.set_answer(answer, plan_after(setup, gravest_failure(&scenarios)), given);
        report.conditions.extend(unbroken_nodes(setup, &scenarios));
        report.conditions.push(ANY_ORDER.to_owned());
        confirm(&mut report.services, &setup.services, &scenarios);

        report.remarks.extend(setup.remarks.iter().cloned());
        if scenarios.iter().any(|it| it.scenario.is_race(setup) && it.verdict != ScenarioVerdict::Failed) {
            report.remarks.extend(setup.worst_race.as_ref().map(|race| race.describe()));
        }
        if scenarios.iter().any(|it| it.scenario.is_race(setup)) {
            report.remarks.extend(setup.worst_race.as_ref().and_then(|race| race.describe_near()));
        }
        report.remarks.extend(scenarios.iter().flat_map(describe_discarded));
        report.scenarios = scenarios;
        report
    }

    fn without_answer(
        given: &GivenCluster,
        setup: Option<&DrillSetup>,
        scenarios: &[ScenarioReport],
    ) -> Self {
        let differences =
            Vec::from_iter(all_differences(given, setup, scenarios).into_iter().map(|it| it.what));
        let mut conditions = [&differences[..], &given.assumptions].concat();
        conditions.extend(setup.iter().flat_map(|setup| &setup.assumptions).cloned());
        if setup.is_none() && !given.has_quorum_rules {
            conditions.push(
                "Without corosync.conf, the table assumes that the other nodes keep quorum.".to_owned(),
            );
        }
        Self {
            answer: DrillAnswer::default(),
            verdict: DrillVerdict::NotDrilled,
            cluster: given.check.cluster.clone(),
            nodes: match setup {
                Some(setup) => setup.node_names().map(str::to_owned).collect(),
                None => given.check.nodes.iter().map(|node| node.name.clone()).collect(),
            },
            services: given.table(),
            scenarios: Vec::new(),
            regressions: None,
            real: Vec::new(),
            emulated: setup.map(describe_devices).unwrap_or_default(),
            remarks: [&conditions[..], &given.remarks].concat(),
            conditions,
            plan: RepairPlan::default(),
            differences,
            logs: None,
        }
    }
}

fn all_differences(
    given: &GivenCluster,
    setup: Option<&DrillSetup>,
    scenarios: &[ScenarioReport],
) -> Vec<Difference> {
    let error = check_error(given).map(|error| format!("`fencelab check` finds an error: {}", error.brief()));
    let mut differences =
        Vec::from_iter(error.map(Difference::new).into_iter().chain(given.differences.clone()));
    if let Some(setup) = setup {
        let of_setup = setup.differences.iter().filter(|difference| !given.differences.contains(difference));
        differences.extend(of_setup.cloned().chain(guessed_cables(setup, scenarios)));
    }
    differences
}

/// Returns the scheduler's table in one sentence, if any service runs.
fn describe_prediction(given: &GivenCluster) -> Option<String> {
    let start = "Pacemaker's scheduler predicts that";
    if let Some((node, stranding)) = given.forecast.stranded.first_key_value() {
        return Some(format!("{start} {} if {node} is lost{}.", stranding.stays_down(), stranding.cause()));
    }

    let rows = &given.forecast.rows;
    let has_local = rows.iter().any(|row| given.is_node_local(&row.id));
    let services =
        if has_local { "each running service that is not node-local" } else { "each running service" };
    let nodes = if given.check.nodes.len() > given.members.len() { "full cluster node" } else { "node" };
    let has_running = rows.iter().any(|row| !row.nodes.is_empty());
    has_running.then(|| format!("If fencing works, {start} {services} survives the loss of any one {nodes}."))
}

/// Returns the first error of `check`. The emulated devices and the dummies may have hidden it from the runs.
fn check_error(given: &GivenCluster) -> Option<&CheckFinding> {
    given.check.findings.iter().find(|finding| finding.severity == Severity::Error)
}

/// Returns a sentence for each run that was discarded.
fn describe_discarded(scenario: &ScenarioReport) -> Vec<String> {
    let mut sentences = Vec::new();
    for run in &scenario.discarded {
        let was_repeated =
            scenario.runs.iter().any(|other| other.logs.starts_with(&format!("{}-", run.logs)));
        sentences.push(format!(
            "The run {} was discarded, because {}. Its outcome was: {}.{}",
            run.logs,
            run.spoilt.as_deref().unwrap_or_default(),
            run.outcome.summary,
            if was_repeated { " The same case was repeated with no other run in parallel." } else { "" }
        ));
    }
    sentences
}

/// Returns the difference for the guessed cables through which a run has switched a node.
fn guessed_cables(setup: &DrillSetup, scenarios: &[ScenarioReport]) -> Option<Difference> {
    let entries = scenarios.iter().flat_map(|scenario| &scenario.runs).flat_map(|run| &run.timeline);
    let commands = Vec::from_iter(entries.filter(|entry| entry.change == NodeChange::OffOrdered));
    let mut used = setup.guessed_cables.iter().filter(|cable| {
        commands.iter().any(|it| it.node == cable.node && it.subject.split(',').any(|id| id == cable.device))
    });

    let first = used.next()?;
    let what = format!(
        "The configuration does not say that {} switches {}, so the drill guessed it.",
        first.device, first.node
    );
    let options =
        setup.guessed_cables.iter().map(|cable| format!("--cable {}", shell_quote(&cable.to_string())));
    let advice =
        format!("Add a pcmk_host_map, or confirm the guess with {}", Vec::from_iter(options).join(" "));
    let condition = "the devices know each node by its name";
    Some(Difference::new(what).with_condition(condition).with_advice(advice))
}

/// Returns a sentence for each node whose loss strands a service, and which the user's choice has left out.
fn unbroken_nodes(setup: &DrillSetup, scenarios: &[ScenarioReport]) -> Vec<String> {
    let runs = Vec::from_iter(scenarios.iter().flat_map(|scenario| &scenario.runs));
    let mut sentences = Vec::new();
    for (node, stranding) in &setup.forecast.stranded {
        if !runs.iter().any(|run| run.outcome.went_off.contains(node)) {
            sentences.push(format!(
                "No run tested the loss of {node}. Pacemaker's scheduler \
                 predicts that losing it would stop {}{}.",
                stranding.names(),
                stranding.cause()
            ));
        }
    }
    sentences
}

fn describe_devices(setup: &DrillSetup) -> Vec<String> {
    let mut resources = BTreeMap::<&str, Vec<&String>>::new();
    for device in &setup.blueprint.devices {
        let known = resources.entry(&device.spec.id).or_default();
        known.extend(&device.resources);
        known.dedup();
    }
    resources.into_iter().map(|(model, ids)| format!("{model} for {}", join_with_and(ids))).collect()
}

fn conclude(
    given: &GivenCluster,
    setup: &DrillSetup,
    scenarios: &[ScenarioReport],
    logs: &Path,
) -> (DrillVerdict, DrillAnswer) {
    if let Some(failed) = gravest_failure(scenarios) {
        let DrillAnswer { what: cause, advice } = explain_failure(setup, failed, logs);
        let what = format!("If {}, {}{cause}", failed.title, failed.outcomes[0]);
        return (DrillVerdict::Fails, DrillAnswer { what, advice });
    }

    let differences = all_differences(given, Some(setup), scenarios);
    let has_run = scenarios.iter().any(ScenarioReport::has_run);
    let open = if has_run { DrillVerdict::Undecided } else { DrillVerdict::NotDrilled };
    if let Some(missing) = scenarios.iter().find(|scenario| scenario.verdict == ScenarioVerdict::NotDrilled) {
        (open, describe_gap(missing))
    } else if differences.is_empty() {
        (DrillVerdict::Survives, describe_survival(scenarios))
    } else {
        (open, describe_conditions(&differences))
    }
}

fn gravest_failure(scenarios: &[ScenarioReport]) -> Option<&ScenarioReport> {
    let failed = scenarios.iter().filter(|scenario| scenario.verdict == ScenarioVerdict::Failed);
    failed.min_by_key(|scenario| scenario.gravest_problem())
}

/// Returns the answer for a scenario that lacks runs.
fn describe_gap(missing: &ScenarioReport) -> DrillAnswer {
    let reason = missing.outcomes.last().map_or("", String::as_str);
    match missing.discarded.iter().find(|run| !run.outcome.problems.is_empty()) {
        Some(run) => DrillAnswer {
            what: format!(
                "If {}, {}. However, the machine was too busy during that run to trust the result.",
                missing.title, run.outcome.summary
            ),
            advice: Some("Repeat the drill with --jobs 1, or on an idle machine.".to_owned()),
        },
        None => DrillAnswer {
            what: format!("Nothing failed, but the drill is incomplete: {reason}."),
            advice: None,
        },
    }
}

/// Returns the answer for runs that have succeeded on a cluster that may differ from the user's.
fn describe_conditions(differences: &[Difference]) -> DrillAnswer {
    let what = match differences.iter().find(|difference| difference.condition.is_none()) {
        Some(difference) => {
            let first = difference.what.split_inclusive(". ").next().unwrap_or_default().trim_end();
            format!("No run failed, but the drill does not count as passed. {first}")
        }
        None => {
            let conditions = Vec::from_iter(differences.iter().filter_map(|it| it.condition.as_deref()));
            format!("The cluster survives if {}.", conditions.join(", and if "))
        }
    };
    let advice = differences.iter().filter_map(|difference| difference.advice.clone());
    DrillAnswer { what, advice: join_advice(advice) }
}

fn describe_survival(scenarios: &[ScenarioReport]) -> DrillAnswer {
    let times =
        scenarios.iter().flat_map(|scenario| &scenario.runs).filter_map(|run| run.outcome.recovered_seconds);
    let mut what = times.reduce(f64::max).map(|longest| format!("The slowest recovery took {longest:.0} s."));
    let mut advice = None;
    let blocked = Vec::from_iter(
        scenarios
            .iter()
            .filter(|it| it.verdict == ScenarioVerdict::Blocked)
            .map(|scenario| scenario.title.as_str()),
    );
    if !blocked.is_empty() {
        let waits = format!(
            "If {}, no device is left to fence it, and the cluster waits for an administrator.",
            blocked.join(" or ")
        );
        what = Some(what.map_or_else(|| waits.clone(), |what| format!("{what} {waits}")));
        advice = Some("To recover from that too, add a second fencing level, such as a PDU.".to_owned());
    }
    DrillAnswer { what: what.unwrap_or_else(|| "No node goes off.".to_owned()), advice }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{EventKind, Problem, ProblemKind, RunOutcome, RunReport, Scenario};

    fn run(logs: &str, problem: Option<ProblemKind>) -> RunReport {
        let outcome = RunOutcome {
            summary: "both nodes are off".to_owned(),
            problems: Vec::from_iter(problem.map(|kind| Problem { kind, text: String::new() })),
            ..RunOutcome::default()
        };
        let spoilt = problem.map(|_| "the machine paused".to_owned());
        RunReport { outcome, spoilt, watched_seconds: 0.0, logs: logs.to_owned(), timeline: Vec::new() }
    }

    fn with_discarded_failure(runs: Vec<RunReport>, gaps: Vec<String>) -> ScenarioReport {
        let scenario = Scenario { event: EventKind::Split, node: "a".to_owned() };
        let report = ScenarioReport::new(scenario, "the network splits".to_owned(), runs, gaps, false);
        ScenarioReport { discarded: vec![run("split-a-1", Some(ProblemKind::NobodySurvives))], ..report }
    }

    #[test]
    fn a_discarded_failure_is_reported_also_when_its_repetition_succeeds() {
        let scenario = with_discarded_failure(vec![run("split-a-1-again", None)], Vec::new());

        assert_eq!(
            describe_discarded(&scenario),
            [
                "The run split-a-1 was discarded, because the machine paused. Its outcome was: both nodes are off. \
              The same case was repeated with no other run in parallel."
            ]
        );
    }

    #[test]
    fn a_discarded_failure_that_was_not_repeated_is_the_answer() {
        let scenario = with_discarded_failure(vec![run("split-a-2", None)], vec!["interrupted".to_owned()]);

        assert_eq!(scenario.verdict, ScenarioVerdict::NotDrilled);
        assert!(describe_gap(&scenario).what.starts_with("If the network splits, both nodes are off"));
    }

    #[test]
    fn survival_is_promised_only_if_each_difference_has_a_condition() {
        let assumed = Difference::new("It is assumed.").with_condition("msgwait is 10 s");
        let dropped = Difference::new("It was dropped.");

        assert_eq!(
            describe_conditions(std::slice::from_ref(&assumed)).what,
            "The cluster survives if msgwait is 10 s."
        );
        assert_eq!(
            describe_conditions(&[assumed, dropped]).what,
            "No run failed, but the drill does not count as passed. It was dropped."
        );
    }
}
