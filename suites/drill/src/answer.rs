//! Puts the results of the scenarios together.

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_check::{CheckReport, Severity};

use crate::advice::{explain_failure, fix_of};
use crate::difference::Difference;
use crate::scheduler::Stranding;
use crate::wording::join_with_and;
use crate::{
    DrillAnswer, DrillError, DrillReport, DrillSetup, DrillVerdict, NodeChange, ScenarioReport,
    ScenarioVerdict,
};

impl DrillReport {
    /// Returns the report of a cluster of which no scenario was played.
    #[must_use]
    pub fn not_drilled(check: &CheckReport, reason: &DrillError) -> Self {
        Self {
            answer: DrillAnswer { what: format!("Nothing was run: {reason}."), advice: None },
            verdict: DrillVerdict::NotDrilled,
            cluster: check.cluster.clone(),
            nodes: check.nodes.iter().map(|node| node.name.clone()).collect(),
            scenarios: Vec::new(),
            regressions: None,
            real: Vec::new(),
            emulated: Vec::new(),
            remarks: Vec::new(),
            differences: Vec::new(),
            logs: None,
        }
    }

    /// Returns the report of these scenarios, or of the reason why there are none.
    pub(crate) fn new(
        setup: &DrillSetup,
        scenarios: Result<Vec<ScenarioReport>, DrillError>,
        real: Vec<String>,
        logs: &Path,
    ) -> Self {
        let mut report = Self {
            nodes: setup.node_names().map(str::to_owned).collect(),
            real,
            emulated: describe_devices(setup),
            ..Self::not_drilled(&setup.check, scenarios.as_ref().err().unwrap_or(&DrillError::Interrupted))
        };
        let mut differences = setup.differences.clone();
        match scenarios {
            Ok(scenarios) => {
                differences.extend(guessed_cables(setup, &scenarios));
                (report.verdict, report.answer) = conclude(setup, &scenarios, &differences, logs);
                report.scenarios = scenarios;
            }
            Err(DrillError::Unhealthy(_)) => explain_start(setup, &mut report.answer),
            Err(_) => {}
        }

        report.differences = differences.into_iter().map(|difference| difference.what).collect();
        report.remarks = [report.differences.clone(), setup.remarks.clone()].concat();
        report.remarks.extend(unbroken_nodes(setup, &report.scenarios));
        report
    }
}

/// Adds the likely cause to the answer for a cluster that did not start.
fn explain_start(setup: &DrillSetup, answer: &mut DrillAnswer) {
    if let Some(stranding) = setup.forecast.never_started.as_ref().filter(|it| !it.obstacles.is_empty()) {
        answer.what += &stranding.cause();
        answer.advice = stranding.advice();
    } else if let Some(cause) = setup.given.maintenance(setup.node_names()).or_else(|| check_error(setup)) {
        answer.what += &format!(" {}", cause.what);
        answer.advice = cause.advice;
    }
}

/// Returns the first error of `check`. The emulated devices may have hidden it from the runs.
fn check_error(setup: &DrillSetup) -> Option<Difference> {
    let error = setup.check.findings.iter().find(|finding| finding.severity == Severity::Error)?;
    let what = format!("`fencelab check` finds an error. {}", error.reason);
    Some(Difference { what, advice: (!error.fix.pcs.is_empty()).then(|| fix_of(error)) })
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
        "The configuration does not say that {} switches {}; that is a guess.",
        first.device, first.node
    );
    let options =
        setup.guessed_cables.iter().map(|cable| format!("--cable {}", shell_quote(&cable.to_string())));
    let advice =
        format!("Add a pcmk_host_map, or confirm the guess with {}", Vec::from_iter(options).join(" "));
    Some(Difference::new(what).with_advice(advice))
}

/// Returns a sentence for each node whose loss strands a service, and which the user's choice has left out.
fn unbroken_nodes(setup: &DrillSetup, scenarios: &[ScenarioReport]) -> Vec<String> {
    let runs = Vec::from_iter(scenarios.iter().flat_map(|scenario| &scenario.runs));
    let unbroken = setup
        .forecast
        .stranded
        .iter()
        .filter(|(node, _)| !runs.iter().any(|it| it.outcome.went_off.contains(node)));
    let describe = |(node, stranding): (_, &Stranding)| {
        format!(
            "No run has lost {node}. Pacemaker's scheduler says that would stop {}.{}",
            stranding.names(),
            stranding.cause()
        )
    };
    unbroken.map(describe).collect()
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
    setup: &DrillSetup,
    scenarios: &[ScenarioReport],
    differences: &[Difference],
    logs: &Path,
) -> (DrillVerdict, DrillAnswer) {
    let with_verdict = |verdict| scenarios.iter().filter(move |scenario| scenario.verdict == verdict);
    if let Some(failed) =
        with_verdict(ScenarioVerdict::Failed).min_by_key(|scenario| scenario.gravest_problem())
    {
        let DrillAnswer { what: cause, advice } = explain_failure(setup, failed, logs);
        let doubt = differences.first().map(|first| format!(" {}", first.what)).unwrap_or_default();
        let what = format!("If {}, {}.{cause}{doubt}", failed.title, failed.outcomes[0]);
        return (DrillVerdict::Fails, DrillAnswer { what, advice });
    }
    if let Some(missing) = with_verdict(ScenarioVerdict::NotDrilled).next() {
        let what = format!(
            "Nothing has failed, but not all was run: {}.",
            missing.outcomes.last().map_or("", String::as_str)
        );
        return (DrillVerdict::NotDrilled, DrillAnswer { what, advice: None });
    }
    if let Some(Difference { what, advice }) = check_error(setup).or(differences.first().cloned()) {
        let what = format!("Nothing has failed, but that is no pass. {what}");
        return (DrillVerdict::NotDrilled, DrillAnswer { what, advice });
    }
    (DrillVerdict::Survives, describe_survival(scenarios))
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
            "If {}, no device is left to fence it, and the cluster waits for you.",
            blocked.join(" or ")
        );
        what = Some(what.map_or_else(|| waits.clone(), |what| format!("{what} {waits}")));
        advice = Some("To recover from that too, add a second fencing level, such as a PDU.".to_owned());
    }
    DrillAnswer { what: what.unwrap_or_else(|| "No node goes off.".to_owned()), advice }
}
