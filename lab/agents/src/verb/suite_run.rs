//! Runs a plan, shows its outcome, and writes the reports.

pub(super) mod args;
mod blame;
pub(super) mod checkouts;
mod earlier;
mod early_causes;
mod fault_runs;
mod forecast;
mod modules;
mod result;
pub(super) mod shard;
pub(super) mod targets;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Instant;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::report::this_program;
use fencelab_common::scratch::ScratchFolder;
use fencelab_common::terminal::TermPainter;
use fencelab_common::{output, signals, terminal};
use fencelab_compare::findings::{compare, excuse_what_is_not_worse};
use fencelab_suites::{
    Action, AgentChoice, Finding, Plan, RepeatCommand, Report, ReportCell, RunForecast, RunProgress,
    RunWatcher, Symptom, UntestedPart, UntestedReason, Verdict, shell_quote, watch_change,
};

use self::args::{ReportArgs, SearchArgs, missing_agents};
use self::checkouts::RunCheckouts;
use self::early_causes::EarlyCauses;
use self::result::SuiteResult;
use crate::credentials::arguments;
use crate::outcome::RunOutcome;
use crate::progress::SuiteProgressBar;
use crate::report;
use crate::report::recent_runs;
use crate::report::summary::SummaryOptions;

/// The default of `--findings`.
pub(super) const FINDINGS_FOLDER: &str = "fencelab-findings";

/// Runs a plan and publishes its outcome. The exit code says whether it passes.
pub(crate) fn play(
    verb: &'static str,
    mut plan: Plan,
    mut checkouts: RunCheckouts,
    search: &SearchArgs,
    reports: &ReportArgs,
) -> Result<ExitKind, VerbError> {
    earlier::add_to_plan(&mut plan, &mut checkouts, search)?;
    if search.install_modules {
        modules::add_to_plan(&mut plan);
    }
    if search.against.is_some() {
        blame::add_new_agents(&mut plan);
    }
    let baseline = search.baseline.as_deref().map(report::json::load).transpose()?;
    if let Some(baseline) = &baseline {
        plan.baseline = baseline.report.findings().into_iter().cloned().collect();
        plan.completes_basics = true;
    }
    let is_builtin =
        |choice: &AgentChoice| matches!(choice, AgentChoice::Builtin | AgentChoice::BuiltinNamed(_));
    let mut scratch = checkouts.scratch.take();
    if scratch.is_none() && !plan.agents.iter().all(is_builtin) {
        scratch = Some(ScratchFolder::start());
    }
    let make_outcome = start_outcome(verb, &plan);
    signals::ask_to_stop(plan.stop.clone())?;
    let mut watcher = ProgressWatcher {
        bar: SuiteProgressBar::new().with_expected(!plan.expected.is_empty() || baseline.is_some()),
        scratch,
        plan: &plan,
        started: Instant::now(),
        causes: EarlyCauses::default(),
    };
    let static_results = checkouts.static_checks.run(&plan);
    let mut run = watch_change(&plan, &static_results, &mut watcher);
    if search.against.is_some() {
        blame::apply(&plan, &checkouts, &mut run);
    }
    checkouts.annotate(&mut run.report);
    for trouble in std::mem::take(&mut checkouts.removed) {
        run.add(trouble);
    }
    let whole_run = RepeatCommand::from_words(["fencelab".to_owned()].into_iter().chain(arguments::masked()));
    static_results.finish(&plan, &whole_run, &mut run);
    watcher.bar.end();
    crate::network::print_blocked();
    drop(watcher);
    let mut outcome = RunOutcome {
        grave_troubles: run.grave_troubles,
        allows_untested: search.allow_untested,
        ..make_outcome(run.report)
    };

    let mut comparison = String::new();
    if let Some(baseline) = baseline {
        let (width, pen) = (terminal::width(), TermPainter::stdout(reports.color));
        let compared = compare(&baseline.report, &outcome.report);
        let text = report::compare::with_baseline(&compared, reports.verbose, width, pen);
        outcome.is_beyond_baseline = excuse_what_is_not_worse(&baseline.report, &mut outcome.report);
        comparison = report::compare::describe_unreadable(&baseline) + &text;
    }
    publish(&outcome, None, Some(&search.findings), &comparison, reports)
}

/// Notes the start time of a run, and returns a function that later turns its report into an outcome.
pub(super) fn start_outcome(verb: &'static str, plan: &Plan) -> impl Fn(Report) -> RunOutcome {
    let started = jiff::Timestamp::now().strftime("%Y-%m-%dT%H:%M:%SZ").to_string();
    move |report| RunOutcome {
        verb,
        by: this_program(),
        report,
        grave_troubles: Vec::new(),
        missing: missing_agents(plan),
        shard: plan.shard,
        started: started.clone(),
        command: command_line(),
        allows_untested: false,
        is_beyond_baseline: false,
    }
}

/// Shows an outcome, writes its files, and returns its exit code. `error` is the code of an error that has followed
/// the cases. The findings go to `folder`, if there is one.
pub(super) fn publish(
    outcome: &RunOutcome,
    error: Option<ExitKind>,
    folder: Option<&Path>,
    comparison: &str,
    reports: &ReportArgs,
) -> Result<ExitKind, VerbError> {
    if outcome.report.nothing_to_test.is_none() && !outcome.report.cells.iter().any(ReportCell::is_observed) {
        terminal::print_notice(format_args!("nothing was tested: {}", why_nothing(&outcome.report)));
    }
    if has_failed_when_healthy(&outcome.report) {
        crate::network::print_advice();
    }

    // One failure must not cost the other outputs, so everything is tried first and the errors are reported
    // last.
    let mut written = Vec::new();
    let saved = folder.map(|folder| report::save::save_all(outcome, folder)).transpose();
    let saved = saved.unwrap_or_else(|failure| {
        written.push(Err(failure));
        None
    });
    // A run that is kept among the recent ones can be shown without naming a file.
    let conclusion = report::answer::conclusion(outcome).with_error(error);
    let is_remembered = recent_runs::remember(outcome, &conclusion);
    let show_command = match folder {
        _ if is_remembered => Some("fencelab show".to_owned()),
        Some(folder) => Some(format!("fencelab show {}", shell_quote(&folder.to_string_lossy()))),
        None => None,
    };
    let pen = TermPainter::stdout(reports.color);
    let view = SummaryOptions {
        width: terminal::width(),
        pen,
        verbose: reports.verbose,
        show_command: show_command.as_deref(),
        runs: &fault_runs::render(outcome, reports.verbose, pen),
    };
    let result = SuiteResult { outcome, error, saved: saved.unwrap_or_default(), comparison, view };

    written.push(reports.files.publish(&result, pen).map(drop));
    if let Some(path) = &reports.sarif {
        written.push(output::to_file(path, report::sarif::render(outcome).as_bytes()));
    }
    if let Some(path) = &reports.lcov {
        written.push(output::to_file(path, report::lcov::render(&outcome.report).as_bytes()));
    }
    output::last_failure(written).map(|()| conclusion.exit())
}

/// Returns whether a program may have failed on a healthy device.
fn has_failed_when_healthy(report: &Report) -> bool {
    let is_failure = |finding: &&Finding| {
        matches!(finding.symptom, Some(Symptom::Fails | Symptom::Hangs | Symptom::DiffersFromRecording))
            && finding.triggers.is_empty()
            && matches!(finding.action, Action::Status | Action::Off)
    };
    // An agent that does not suit a device, for example because of its protocol, would fail on any network.
    let is_unsuited =
        |part: &UntestedPart| part.reason == UntestedReason::AgentNotLoaded && part.device.is_some();
    let is_untested =
        !report.troubles.is_empty() && !report.is_interrupted() && !report.untested.iter().all(is_unsuited);
    report.findings().iter().any(is_failure)
        || is_untested && !report.cells.iter().any(ReportCell::is_observed)
}

/// Explains why no case was run.
fn why_nothing(report: &Report) -> String {
    if !report.troubles.is_empty()
        || !report.not_observed.is_empty()
        || !report.omitted.is_empty() && report.cells.is_empty()
    {
        return String::from("see the reasons below");
    }
    // Skipped checks are the explanation only if there are no others.
    let are_all_skipped = report.cells.iter().all(|cell| cell.skipped);
    let reasons: BTreeSet<&str> = report
        .cells
        .iter()
        .filter_map(|cell| match &cell.verdict {
            Verdict::NotRun(why) if are_all_skipped || !cell.skipped => Some(why.as_str()),
            _ => None,
        })
        .collect();
    if reasons.is_empty() {
        return String::from(
            "no agent is left to test; with --shard K/N, N may be larger than the number of agent and device pairs",
        );
    }
    reasons.into_iter().take(3).collect::<Vec<_>>().join("; ")
}

/// The watcher that shows the progress of a run on standard error, and reaps orphans meanwhile.
struct ProgressWatcher<'a> {
    plan: &'a Plan,
    bar: SuiteProgressBar,
    scratch: Option<ScratchFolder>,
    started: Instant,
    causes: EarlyCauses,
}

impl RunWatcher for ProgressWatcher<'_> {
    fn on_start(&mut self, forecast: &RunForecast) {
        if let Some(text) = forecast::describe(self.plan, forecast) {
            self.bar.print(&text);
        }
    }

    fn on_resume(&mut self, summary: &str) {
        self.bar.print(&terminal::harmless(summary));
    }

    fn on_finding(&mut self, finding: &Finding) {
        self.causes.add(finding);
    }

    fn on_progress(&mut self, progress: &RunProgress) {
        for line in self.causes.take(self.started.elapsed()) {
            self.bar.print(&line);
        }
        self.bar.show(progress);
        if let Some(scratch) = &self.scratch {
            scratch.reap();
        }
    }

    fn on_partial_report(&mut self, report: &Report) {
        let findings = fencelab_common::wording::counted(report.findings().len(), "finding");
        self.bar.print(&format!(
            "The built-in agents are done, with {findings}. The external agents are tested next."
        ));
    }
}

/// Returns the command line as it was typed, without the secrets in it.
pub(crate) fn command_line() -> String {
    let words = arguments::masked().map(|word| shell_quote(&word));
    format!("fencelab {}", words.collect::<Vec<_>>().join(" "))
}
