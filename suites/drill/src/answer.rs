//! Puts the results of the scenarios together, and says what to do.

use std::collections::BTreeMap;

use fencelab_check::{CheckFinding, CheckReport, FindingKind, Severity};

use crate::wording::{join_with_and, sentence};
use crate::{
    DrillAnswer, DrillError, DrillReport, DrillSetup, DrillVerdict, EventKind, ProblemKind, ScenarioReport,
    ScenarioVerdict,
};

impl DrillReport {
    /// Returns the report of a cluster of which no scenario was played.
    #[must_use]
    pub fn not_drilled(check: &CheckReport, reason: &DrillError) -> Self {
        Self {
            answer: DrillAnswer { what: format!("Nothing was played: {reason}."), advice: None },
            verdict: DrillVerdict::NotDrilled,
            cluster: check.cluster.clone(),
            nodes: check.nodes.iter().map(|node| node.name.clone()).collect(),
            scenarios: Vec::new(),
            regressions: None,
            real: Vec::new(),
            emulated: Vec::new(),
            remarks: Vec::new(),
            logs: None,
        }
    }

    /// Returns the report of these scenarios, or of the reason why there are none.
    pub(crate) fn new(
        setup: &DrillSetup,
        scenarios: Result<Vec<ScenarioReport>, DrillError>,
        real: Vec<String>,
    ) -> Self {
        let mut report = Self {
            nodes: setup.node_names().map(str::to_owned).collect(),
            real,
            emulated: describe_devices(setup),
            remarks: [setup.gaps.clone(), setup.remarks.clone()].concat(),
            ..Self::not_drilled(&setup.check, scenarios.as_ref().err().unwrap_or(&DrillError::Interrupted))
        };
        if let Ok(scenarios) = scenarios {
            (report.verdict, report.answer) = conclude(setup, &scenarios);
            report.scenarios = scenarios;
        }
        report
    }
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

fn conclude(setup: &DrillSetup, scenarios: &[ScenarioReport]) -> (DrillVerdict, DrillAnswer) {
    let with_verdict = |verdict| scenarios.iter().filter(move |scenario| scenario.verdict == verdict);
    if let Some(failed) =
        with_verdict(ScenarioVerdict::Failed).min_by_key(|scenario| scenario.gravest_problem())
    {
        let doubt = setup.gaps.first().map(|gap| format!(" {gap}")).unwrap_or_default();
        let what = format!("If {}, {}.{doubt}", failed.title, failed.outcomes[0]);
        return (DrillVerdict::Fails, DrillAnswer { what, advice: Some(advice(setup, failed)) });
    }
    if let Some(missing) = with_verdict(ScenarioVerdict::NotDrilled).next() {
        let what = format!(
            "Nothing has failed, but not all was played: {}.",
            missing.outcomes.last().map_or("", String::as_str)
        );
        return (DrillVerdict::NotDrilled, DrillAnswer { what, advice: None });
    }
    if let Some(gap) = setup.gaps.first() {
        let advice =
            Some("Pass the whole CIB of the cluster in normal operation, with corosync.conf.".to_owned());
        return (
            DrillVerdict::NotDrilled,
            DrillAnswer { what: format!("Nothing has failed, but that is no pass. {gap}"), advice },
        );
    }

    let times =
        scenarios.iter().flat_map(|scenario| &scenario.runs).filter_map(|run| run.outcome.recovered_seconds);
    let mut what = times
        .reduce(f64::max)
        .map(|longest| format!("It recovers at most {longest:.0} s after the failure."));
    let mut advice = None;
    let blocked =
        Vec::from_iter(with_verdict(ScenarioVerdict::Blocked).map(|scenario| scenario.title.as_str()));
    if !blocked.is_empty() {
        let waits = format!(
            "If {}, no device is left to fence it, and the cluster waits for you.",
            blocked.join(" or ")
        );
        what = Some(what.map_or_else(|| waits.clone(), |what| format!("{what} {waits}")));
        advice = Some("To recover from that too, add a second fencing level, such as a PDU.".to_owned());
    }
    (DrillVerdict::Survives, DrillAnswer { what: what.unwrap_or_default(), advice })
}

/// Returns the fix of `check` for a mistake that fits a failure, or else general advice.
fn advice(setup: &DrillSetup, failed: &ScenarioReport) -> String {
    let problem = failed.gravest_problem().unwrap_or(ProblemKind::ServiceDown);
    let fits = |finding: &&CheckFinding| {
        let concerns_node = finding.nodes.is_empty() || finding.nodes.contains(&failed.scenario.node);
        match (problem, finding.kind) {
            _ if finding.severity > Severity::Warning => false,
            (ProblemKind::NobodySurvives, kind) => kind == FindingKind::FenceRace,
            (ProblemKind::FenceLoop, kind) => kind == FindingKind::FenceLoop,
            (_, FindingKind::FenceRace | FindingKind::FenceLoop) => false,
            (_, FindingKind::SingleFailure) => concerns_node && failed.scenario.leaves_no_route(setup),
            _ => concerns_node,
        }
    };
    // This kind only says that something else is wrong.
    let is_general = |finding: &&CheckFinding| finding.kind == FindingKind::UnfenceableNode;
    if let Some(finding) = setup.check.findings.iter().filter(fits).min_by_key(is_general) {
        return if finding.fix.pcs.is_empty() {
            sentence(&finding.reason)
        } else {
            finding.fix.pcs.join("\n")
        };
    }

    match problem {
        ProblemKind::NobodySurvives if failed.scenario.event == EventKind::Split => {
            "Give one node a head start that is longer than a whole fencing takes, with pcmk_delay_base on its device."
        }
        ProblemKind::WrongNodeOff => "Compare the plugs in the configuration with the cables.",
        _ if failed.scenario.leaves_no_route(setup) => "Add a second fencing level, such as a PDU.",
        _ => return format!("Run `fencelab check` on the folder {} of the logs.", failed.runs[0].logs),
    }
    .to_owned()
}
