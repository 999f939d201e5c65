//! Finds the cause of a failed scenario, and says what to do.
//!
//! Only the scheduler may say why a service stays down. For other problems, it looks at the settings of the service and
//! of the race, at the findings of `check` for the configuration, and then at those for the run's logs. The commands for
//! a finding are not here, because each answer ends with the whole plan of `check`.

use std::path::Path;

use fencelab_check::{CheckFinding, FindingKind as Kind, InputReader, RepairPlan, Severity};

use crate::state::ClusterState;
use crate::{DrillAnswer, DrillSetup, EventKind, ProblemKind, RunReport, ScenarioReport};

const HEAD_START: &str = "Give one node a head start that is longer than fencing takes: set \
    pcmk_delay_base on a fence device that fences only that node.";

/// Returns the problems that a kind of finding can cause in a drill.
fn effects_of(kind: Kind) -> &'static [ProblemKind] {
    use ProblemKind::{FalseFencing, FenceLoop, NobodySurvives, NotFenced, RunsTwice, WrongNodeOff};
    match kind {
        Kind::FencingDisabled | Kind::IdleAgent => &[RunsTwice, FalseFencing, NotFenced],
        Kind::UnsafeSbd | Kind::SplitFeeds | Kind::LyingOption => &[RunsTwice, FalseFencing],
        Kind::SharedPlug | Kind::CrossedNames => &[RunsTwice, FalseFencing, NobodySurvives, WrongNodeOff],
        Kind::UnsafeOption => &[RunsTwice, NobodySurvives, WrongNodeOff, FenceLoop],
        Kind::BrokenSbd => &[NobodySurvives, WrongNodeOff, FenceLoop, NotFenced],
        Kind::SbdSetting => &[RunsTwice, FalseFencing, NobodySurvives, WrongNodeOff, NotFenced],
        Kind::FenceRace => &[NobodySurvives],
        Kind::FenceLoop => &[NobodySurvives, WrongNodeOff, FenceLoop],
        // A dummy starts in any order.
        Kind::UnboundMount => &[],
        Kind::NoQuorum
        | Kind::UnfenceableNode
        | Kind::UnknownNode
        | Kind::BrokenLevel
        | Kind::VictimOnly
        | Kind::UnusableDevice
        | Kind::MissingOption
        | Kind::InvalidValue
        | Kind::ShortTimeout
        | Kind::SingleFailure => &[NotFenced],
        // These are about the real devices, the past of the cluster, or what the input lacks.
        Kind::FencingFailed
        | Kind::RehearsalLied
        | Kind::RehearsalFailed
        | Kind::PlugOff
        | Kind::PlugUnknown
        | Kind::ProbeFailed
        | Kind::NoLogin
        | Kind::UnusableAddress
        | Kind::FencingTrouble
        | Kind::UnknownOption
        | Kind::InvalidOption
        | Kind::IgnoredOption
        | Kind::NoUnfencing
        | Kind::ReservationSetting
        | Kind::FailedDevice
        | Kind::UnknownVersion
        | Kind::UnknownTargets
        | Kind::LogIncomplete
        | Kind::UnknownAgent
        | Kind::NotEvaluated
        | Kind::LyingAgent
        | Kind::OldProtocol
        | Kind::ReservationOnly
        | Kind::RecommendedValue
        | Kind::NoFailover
        | Kind::SbdNotChecked
        | Kind::SharedPower => &[],
    }
}

/// Returns the plan that ends the advice. A race that was lost despite a random delay adds a fixed head start to it.
pub(crate) fn plan_after<'a>(setup: &'a DrillSetup, failed: Option<&ScenarioReport>) -> &'a RepairPlan {
    let has_lost_race = failed.is_some_and(|failed| from_random_delay(setup, failed).is_some());
    setup.race.as_ref().filter(|_| has_lost_race).map_or(&setup.check.plan, |race| &race.plan)
}

/// Returns the cause of a failure as the rest of the headline, and the advice that the plan lacks.
pub(crate) fn explain_failure(setup: &DrillSetup, failed: &ScenarioReport, logs: &Path) -> DrillAnswer {
    let run = &failed.runs[0];
    let problem = run.gravest_problem().unwrap_or(ProblemKind::ServiceDown);
    if problem == ProblemKind::ServiceDown {
        return from_scheduler(setup, run);
    }
    if let Some(answer) = from_stop_policy(setup, failed).or_else(|| from_requires(setup, run)) {
        return answer;
    }
    if let Some(answer) = from_random_delay(setup, failed) {
        return answer;
    }
    if let Some(finding) = find_finding(setup, failed, problem) {
        return DrillAnswer { what: format!(". {}", finding.brief()), advice: None };
    }

    let has_only_watchdog = setup.blueprint.devices.is_empty() && setup.disk_watchdog_seconds.is_none();
    match problem {
        ProblemKind::NobodySurvives if has_only_watchdog && setup.blueprint.nodes.len() == 2 => advise(
            "Add a quorum device, a third node or a shared disk. Without a disk, sbd \
             resets every node that loses contact with the other node.",
        ),
        ProblemKind::NobodySurvives if failed.scenario.is_race(setup) => advise(HEAD_START),
        ProblemKind::WrongNodeOff if !setup.blueprint.devices.is_empty() => {
            advise("Check that the plugs in the configuration match the real cabling.")
        }
        _ if failed.scenario.leaves_no_route(setup) => advise("Add a second fencing level, such as a PDU."),
        _ => from_logs(&logs.join(&run.logs)).unwrap_or(DrillAnswer { what: ".".to_owned(), advice: None }),
    }
}

fn advise(advice: impl Into<String>) -> DrillAnswer {
    DrillAnswer { what: ".".to_owned(), advice: Some(advice.into()) }
}

fn from_scheduler(setup: &DrillSetup, run: &RunReport) -> DrillAnswer {
    let stranding = run.outcome.went_off.first().and_then(|lost| setup.forecast.stranded.get(lost));
    let (what, advice) = match stranding {
        Some(stranding) if !stranding.cause().is_empty() => {
            (format!("{}.", stranding.cause()), stranding.advice(setup.tool))
        }
        _ => (
            ". Pacemaker's scheduler shows no cause in the configuration.".to_owned(),
            Some(format!(
                "Read the pacemaker.log of the surviving nodes, in the folder {} of the logs.",
                run.logs
            )),
        ),
    };
    DrillAnswer { what, advice: join_advice(advice.into_iter().chain(setup.forecast.node_local_advice())) }
}

/// Joins pieces of advice, and says each line once.
pub(crate) fn join_advice(pieces: impl IntoIterator<Item = String>) -> Option<String> {
    let mut lines = Vec::new();
    for line in Vec::from_iter(pieces).iter().flat_map(|piece| piece.lines()) {
        if !lines.iter().any(|known| known == line) {
            lines.push(line.to_owned());
        }
    }
    (!lines.is_empty()).then(|| lines.join("\n"))
}

/// Explains a service that has run twice, and that is told not to wait for fencing.
fn from_requires(setup: &DrillSetup, run: &RunReport) -> Option<DrillAnswer> {
    let mut state = ClusterState::default();
    let service = run.timeline.iter().find_map(|entry| {
        state.apply(entry);
        setup.services.iter().find(|service| state.runs_too_often(service))
    })?;

    let (id, requires) = (&service.id, service.requires.as_ref()?);
    Some(DrillAnswer {
        what: format!(
            ". The cause is requires={requires}, which lets {id} start before a lost node is fenced."
        ),
        advice: Some(format!("Set the meta attribute requires=fencing on {id}.")),
    })
}

/// Explains a race that was lost with the worst draw of its random delays.
fn from_random_delay(setup: &DrillSetup, failed: &ScenarioReport) -> Option<DrillAnswer> {
    let worst = setup.worst_race.as_ref().filter(|_| failed.scenario.is_race(setup))?;
    let race =
        setup.race.as_ref().filter(|_| failed.gravest_problem() == Some(ProblemKind::NobodySurvives))?;
    Some(DrillAnswer {
        what: format!(". {}", worst.describe()),
        advice: race.plan.is_empty().then(|| HEAD_START.to_owned()),
    })
}

/// Explains a failed stop after which Pacemaker is told not to fence.
fn from_stop_policy(setup: &DrillSetup, failed: &ScenarioReport) -> Option<DrillAnswer> {
    let timeline = &failed.runs[0].timeline;
    let before = ClusterState::after(&timeline[..timeline.partition_point(|entry| entry.seconds < 0.0)]);
    let service = before.service_to_fail(&failed.scenario.node, &setup.services)?;
    let policy = service.stop_on_fail.as_ref().filter(|_| failed.scenario.event == EventKind::StopFails)?;
    Some(DrillAnswer {
        what: format!(". The cause is on-fail={policy} on the stop operation of {}.", service.id),
        advice: Some(format!(
            "Set on-fail=fence on the stop operation of {}, and keep its timeout.",
            service.id
        )),
    })
}

fn find_finding<'a>(
    setup: &'a DrillSetup,
    failed: &ScenarioReport,
    problem: ProblemKind,
) -> Option<&'a CheckFinding> {
    let losers = failed.scenario.losers(setup);
    let fits = |finding: &&CheckFinding| {
        let concerns_loser =
            finding.nodes.is_empty() || finding.nodes.iter().any(|it| losers.contains(&it.as_str()));
        match finding.kind {
            kind if finding.severity > Severity::Warning || !effects_of(kind).contains(&problem) => false,
            Kind::FenceRace | Kind::FenceLoop => failed.scenario.event == EventKind::Split,
            Kind::SingleFailure => concerns_loser && failed.scenario.leaves_no_route(setup),
            _ => concerns_loser,
        }
    };
    // These kinds only say that something else is wrong, or that it may be.
    let is_general = |it: &&CheckFinding| [Kind::UnfenceableNode, Kind::SbdSetting].contains(&it.kind);
    setup.check.findings.iter().filter(fits).min_by_key(is_general)
}

/// Returns what `check` says about a fencing in the logs of a run, if it finds a cause.
fn from_logs(folder: &Path) -> Option<DrillAnswer> {
    let mut reader = InputReader::default();
    reader.add_path(folder).ok()?;
    let report = fencelab_check::check(
        reader.finish().ok()?,
        &fencelab_check::known_agent,
        &jiff::ZonedDateTime::now(),
    )
    .ok()?;
    report.fencings.iter().find(|fencing| !fencing.causes.is_empty())?;

    let answer = report.answer();
    Some(advise(format!("{} {}", answer.why, answer.advice)))
}
