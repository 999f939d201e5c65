//! Finds the cause of a failed scenario, and says what to do.
//!
//! It asks the scheduler, then the findings of `check` for the configuration, and then `check` for the run's logs.

use std::path::Path;

use fencelab_check::{CheckFinding, FindingKind as Kind, InputReader, Severity};

use crate::state::ClusterState;
use crate::{DrillAnswer, DrillSetup, EventKind, NodeChange, ProblemKind, RunReport, ScenarioReport};

/// Returns the problems that a kind of finding can cause in a drill.
fn effects_of(kind: Kind) -> &'static [ProblemKind] {
    use ProblemKind::{
        FalseFencing, FenceLoop, NobodySurvives, NotFenced, RunsTwice, ServiceDown, WrongNodeOff,
    };
    match kind {
        Kind::FencingDisabled | Kind::IdleAgent => &[RunsTwice, FalseFencing, NotFenced],
        Kind::UnsafeSbd | Kind::SplitFeeds | Kind::LyingOption => &[RunsTwice, FalseFencing],
        Kind::SharedPlug | Kind::CrossedNames => &[RunsTwice, FalseFencing, NobodySurvives, WrongNodeOff],
        Kind::UnsafeOption => &[RunsTwice, NobodySurvives, WrongNodeOff, FenceLoop],
        Kind::BrokenSbd => &[NobodySurvives, WrongNodeOff, FenceLoop, NotFenced],
        Kind::SbdSetting => &[RunsTwice, FalseFencing, NobodySurvives, WrongNodeOff, NotFenced],
        Kind::FenceRace => &[NobodySurvives],
        Kind::FenceLoop => &[NobodySurvives, WrongNodeOff, FenceLoop],
        Kind::NoQuorum => &[NotFenced, ServiceDown],
        Kind::UnfenceableNode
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
        | Kind::SbdNotChecked
        | Kind::SharedPower => &[],
    }
}

/// Returns the cause of a failure as sentences with a blank before them, and the advice.
pub(crate) fn explain_failure(setup: &DrillSetup, failed: &ScenarioReport, logs: &Path) -> DrillAnswer {
    let run = &failed.runs[0];
    let problem = run.gravest_problem().unwrap_or(ProblemKind::ServiceDown);
    if let Some(answer) = from_scheduler(setup, run, problem).or_else(|| from_stop_policy(setup, failed)) {
        return answer;
    }
    if let Some(answer) = from_early_boot(setup, run).filter(|_| problem == ProblemKind::ServiceDown) {
        return answer;
    }
    if let Some(finding) = find_finding(setup, failed, problem) {
        return advise(fix_of(finding));
    }

    let has_only_watchdog = setup.blueprint.devices.is_empty() && setup.disk_watchdog_seconds.is_none();
    match problem {
        ProblemKind::NobodySurvives if has_only_watchdog && setup.blueprint.nodes.len() == 2 => advise(
            "Add a quorum device, a third node or a disk. Without disks, sbd resets each node that is alone.",
        ),
        ProblemKind::NobodySurvives if failed.scenario.is_race(setup) => advise(
            "Give one node a head start that is longer than a whole fencing takes, with pcmk_delay_base on its device.",
        ),
        ProblemKind::WrongNodeOff if !setup.blueprint.devices.is_empty() => {
            advise("Compare the plugs in the configuration with the cables.")
        }
        _ if failed.scenario.leaves_no_route(setup) => advise("Add a second fencing level, such as a PDU."),
        _ => from_logs(&logs.join(&run.logs)).unwrap_or_default(),
    }
}

/// Returns the commands that correct a finding, or else its sentences.
pub(crate) fn fix_of(finding: &CheckFinding) -> String {
    if finding.fix.pcs.is_empty() { finding.reason.clone() } else { finding.fix.pcs.join("\n") }
}

fn advise(advice: impl Into<String>) -> DrillAnswer {
    DrillAnswer { what: String::new(), advice: Some(advice.into()) }
}

fn from_scheduler(setup: &DrillSetup, run: &RunReport, problem: ProblemKind) -> Option<DrillAnswer> {
    let stranding = setup.forecast.stranded.get(run.outcome.went_off.first()?)?;
    let advice = stranding.advice().filter(|_| problem == ProblemKind::ServiceDown)?;
    Some(DrillAnswer { what: stranding.cause(), advice: Some(advice) })
}

/// Explains a failed stop after which Pacemaker is told not to fence.
fn from_stop_policy(setup: &DrillSetup, failed: &ScenarioReport) -> Option<DrillAnswer> {
    let timeline = &failed.runs[0].timeline;
    let before = ClusterState::after(&timeline[..timeline.partition_point(|entry| entry.seconds < 0.0)]);
    let service = before.service_to_fail(&failed.scenario.node, &setup.services)?;
    let policy = service.stop_on_fail.as_ref().filter(|_| failed.scenario.event == EventKind::StopFails)?;
    Some(DrillAnswer {
        what: format!(" The cause is on-fail={policy} for the stop of {}.", service.id),
        advice: Some(format!("Set on-fail=fence for the stop of {}, and keep its timeout.", service.id)),
    })
}

/// Explains a node with SBD that has booted before its fencing had ended. It joins corosync, but not Pacemaker.
fn from_early_boot(setup: &DrillSetup, run: &RunReport) -> Option<DrillAnswer> {
    // A service that the scheduler does not even start with all nodes may be the one that stays down.
    if setup.forecast.never_started.is_some() {
        return None;
    }

    let entries = run.timeline.iter().filter(|entry| entry.seconds > 0.0);
    let mut before_report = entries.take_while(|entry| entry.change != NodeChange::FencingSucceeded);
    let boot = before_report.find(|entry| entry.change == NodeChange::Booted)?;
    setup.blueprint.nodes[0].has_sbd.then(|| DrillAnswer {
        what: format!(" {} has booted again before its fencing had ended.", boot.node),
        advice: Some(
            "Keep a node from joining that early. SBD_DELAY_START delays sbd, but not corosync. If your nodes boot more slowly, say so with --boot.".to_owned(),
        ),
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
    let report =
        fencelab_check::check(reader.finish().ok()?, &fencelab_check::known_agent, &jiff::Zoned::now())
            .ok()?;
    report.fencings.iter().find(|fencing| !fencing.causes.is_empty())?;

    let answer = report.answer();
    Some(DrillAnswer { what: format!(" {}", answer.why), advice: Some(answer.advice) })
}
