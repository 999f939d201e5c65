//! Renders the result of `fencelab drill` as text, as a page and as JUnit, and reads its JSON.

mod lanes;
pub(crate) mod result;
pub(crate) mod services;

use std::fmt::Write;
use std::path::Path;

use fencelab_base::encoding::to_utf8;
use fencelab_base::input::InputKind;
use fencelab_base::terminal::harmless_lines;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_common::report::page::{self, with_code};
use fencelab_common::report::{envelope, junit_file};
use fencelab_common::wording::counted;
use fencelab_common::{input, output, terminal};
use fencelab_drill::{DrillReport, DrillVerdict, ScenarioReport, ScenarioVerdict};
use maud::{Html, html};
use quick_junit::{TestCaseStatus, TestSuite};

/// Reads the JSON of a drill.
pub(crate) fn read(path: &Path) -> Result<DrillReport, VerbError> {
    let bytes = output::read(path, InputKind::Report)?;
    let name = path.display().to_string();
    envelope::recognise(&to_utf8(&bytes), &name).or_exit(ExitKind::Input)?;
    input::json(&name, &bytes, "this is not a report from `fencelab drill --json`").or_exit(ExitKind::Input)
}

fn cluster_name(report: &DrillReport) -> String {
    format!(
        "{} ({})",
        report.cluster.as_deref().unwrap_or("The cluster"),
        counted(report.nodes.len(), "node")
    )
}

/// Returns how the result differs from the baseline.
fn comparison(report: &DrillReport) -> Option<String> {
    match report.regressions.as_deref()? {
        [] if matches!(report.verdict, DrillVerdict::Undecided | DrillVerdict::NotDrilled) => None,
        [] => Some("No worse than the baseline.".to_owned()),
        regressions => Some(format!("WORSE than the baseline. {}", regressions.join(" "))),
    }
}

/// Returns the sentences about what the result rests on.
fn basis(report: &DrillReport) -> Vec<String> {
    let mut lines = Vec::new();
    if !report.real.is_empty() {
        let devices = String::from_iter(report.emulated.iter().map(|device| format!("{device}; ")));
        lines.push(format!("Real: {}. Emulated: {devices}all services.", report.real.join(", ")));
    }
    lines.extend(report.remarks.iter().filter(|remark| !report.conditions.contains(remark)).cloned());
    lines.extend(report.logs.iter().map(|folder| format!("The logs of the nodes are in {folder}.")));
    lines
}

/// Renders the evidence and the advice. The verdict and its conditions follow them.
pub(crate) fn text(report: &DrillReport) -> String {
    let wrap = |text: &str, indent| terminal::wrap_text(text, indent, terminal::width());
    let mut text = services::text(&report.services);

    let widest =
        |width: fn(&ScenarioReport) -> usize| report.scenarios.iter().map(width).max().unwrap_or_default();
    let (label_width, title_width) =
        (widest(|it| it.verdict.label().len()), widest(|it| it.title.chars().count()));
    if !report.scenarios.is_empty() {
        text.push('\n');
    }
    for scenario in &report.scenarios {
        let mut start =
            format!("  {:label_width$}  {:title_width$}  ", scenario.verdict.label(), scenario.title);
        let indent = start.chars().count();
        for outcome in &scenario.outcomes {
            let _ = writeln!(text, "{start}{}", wrap(outcome, indent));
            start = " ".repeat(indent);
        }
    }

    let basis = basis(report);
    if !basis.is_empty() {
        let _ = writeln!(text, "\n{}", Vec::from_iter(basis.iter().map(|line| wrap(line, 0))).join("\n"));
    }
    // With a baseline, the verdict is about the comparison, and does not say how the cluster fails.
    if let Some(comparison) = comparison(report) {
        let _ = writeln!(text, "\n{}\n{}", wrap(&report.answer.what, 0), wrap(&comparison, 0));
    }
    if let Some(advice) = &report.answer.advice {
        let lines = advice.lines().map(|line| if is_command(line) { line.to_owned() } else { wrap(line, 5) });
        let _ = writeln!(text, "\nDo:  {}", Vec::from_iter(lines).join("\n     "));
    }
    harmless_lines(&text)
}

pub(crate) fn html(report: &DrillReport) -> String {
    let look = match report.verdict {
        DrillVerdict::Survives => "good",
        DrillVerdict::Fails => "bad",
        DrillVerdict::Undecided | DrillVerdict::NotDrilled => "odd",
    };
    let title = format!("Drill of {}", report.cluster.as_deref().unwrap_or("a cluster"));
    let mut scenarios = Vec::from_iter(&report.scenarios);
    scenarios.sort_by_key(|scenario| scenario.verdict != ScenarioVerdict::Failed);

    let body = html! {
        style { (Html::from_already_escaped_const(lanes::STYLE)) (Html::from_already_escaped_const(services::STYLE)) }
        (page::head(&title, &html! { (report.nodes.join(", ")) }, (look, report.label())))
        div.card.(look) {
            @if let Some(comparison) = comparison(report) { p { b { (comparison) } } }
            h3 { (with_code(&report.answer.what)) }
            @if !report.conditions.is_empty() { ul { @for condition in &report.conditions { li { (with_code(condition)) } } } }
            (advice(report.answer.advice.as_deref().unwrap_or_default()))
        }
        (services::html(&report.services))
        @for scenario in scenarios { (scenario_card(scenario, &report.nodes)) }
        footer {
            @for line in basis(report) { p { (with_code(&line)) } }
            p { "fencelab " (env!("CARGO_PKG_VERSION")) ". No real device was contacted." }
        }
    };
    page::render(&title, body)
}

/// Renders advice, with one button for each run of commands.
fn advice(text: &str) -> Html {
    let lines = Vec::from_iter(text.lines());
    html! {
        @for part in lines.chunk_by(|left, right| is_command(left) && is_command(right)) {
            @if is_command(part[0]) { (page::copyable("fix", &part.join("\n"))) }
            @else { p { b { "Do: " } (with_code(part[0])) } }
        }
    }
}

fn is_command(line: &str) -> bool {
    ["pcs ", "crm ", "cibadmin "].iter().any(|program| line.starts_with(program))
}

fn scenario_card(scenario: &ScenarioReport, nodes: &[String]) -> Html {
    let look = match scenario.verdict {
        ScenarioVerdict::Survived => "good",
        ScenarioVerdict::Failed => "bad",
        ScenarioVerdict::Blocked | ScenarioVerdict::NotDrilled => "odd",
    };
    let runs = scenario.typical_runs();
    html! {
        details.card.(look) open {
            summary { span.pill.(look) { (scenario.verdict.label()) } h3 { "If " (scenario.title) } }
            @for (number, outcome) in scenario.outcomes.iter().enumerate() {
                p { (outcome) }
                @if let Some(run) = runs.get(number) { div.scroll { (lanes::drawing(run, nodes)) } }
            }
        }
    }
}

/// Renders a case for each scenario. With a baseline, only the case of the comparison can fail.
fn junit(report: &DrillReport) -> TestSuite {
    let mut suite = TestSuite::new(cluster_name(report));
    let mut add_case = |name: &str, status, text: &str| {
        suite.add_test_case(junit_file::case("drill", name, status, text));
    };

    if matches!(report.verdict, DrillVerdict::Undecided | DrillVerdict::NotDrilled) {
        add_case("the drill is complete", junit_file::error(), &report.answer.what);
    }
    if let Some(text) = comparison(report) {
        let is_worse = report.regressions.as_ref().is_some_and(|regressions| !regressions.is_empty());
        add_case(
            "no worse than the baseline",
            if is_worse { junit_file::failure() } else { TestCaseStatus::success() },
            &text,
        );
    }
    for scenario in &report.scenarios {
        let status = match scenario.verdict {
            ScenarioVerdict::Survived => TestCaseStatus::success(),
            ScenarioVerdict::Failed if report.regressions.is_none() => junit_file::failure(),
            ScenarioVerdict::Failed | ScenarioVerdict::Blocked => TestCaseStatus::skipped(),
            ScenarioVerdict::NotDrilled => junit_file::error(),
        };
        add_case(&scenario.title, status, &scenario.outcomes.join("\n"));
    }

    suite
}
