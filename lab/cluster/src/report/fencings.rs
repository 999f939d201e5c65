//! Draws the fencings that `fencelab check` found in logs, each as a timeline with its causes.

use fencelab_check::{FencingOutcome, FencingStep, LogLine, LoggedCause, LoggedFencing, StepKind};
use fencelab_common::report::page::with_code;
use maud::{Html, html};

const STYLE: &str = "
.fencing .why { display: grid; grid-template-columns: repeat(auto-fit, minmax(min(420px, 100%), 1fr)); gap: 0 28px; }
.fencing .why > div { min-width: 0; } .fencing .statement { font-weight: 600; }
.fencing pre.lines { background: var(--soft); border-radius: 8px; padding: 6px 10px; margin: 6px 0; font-size: 12px; white-space: pre-wrap; }
.fencing pre.lines span { display: block; padding-left: 2ch; text-indent: -2ch; }
.lanes { display: grid; grid-template-columns: fit-content(30%) 1fr; gap: 0 14px; margin: 6px 10px 14px 0; font-size: 13px; }
.lanes .lane { position: relative; height: 30px; background: linear-gradient(var(--line), var(--line)) center / 100% 2px no-repeat; margin-left: 8px; }
.lanes b { align-self: center; } .lanes .axis { display: flex; justify-content: space-between; color: var(--faint); }
.mark { display: inline-block; width: 18px; height: 18px; border-radius: 50%; font: 700 11px/18px system-ui, sans-serif; text-align: center;
  color: var(--card); background: var(--off); box-shadow: 0 0 0 2px var(--card); }
.mark.trigger { background: var(--odd); } .mark.failure { background: var(--bad); } .mark.success { background: var(--good); }
.lane .mark { position: absolute; top: 6px; margin-left: -9px; }
ol.steps { list-style: none; margin: 0; padding: 0; }
ol.steps li { display: grid; grid-template-columns: 18px 130px 1fr; gap: 0 12px; padding-bottom: 6px;
  background: linear-gradient(var(--line), var(--line)) 8px 0 / 2px 100% no-repeat; }
ol.steps li:last-child { background: none; } ol.steps .mark { margin-top: 2px; }
ol.steps .when { color: var(--faint); font-size: 13px; font-variant-numeric: tabular-nums; padding-top: 1px; }
ol.steps details { min-width: 0; } ol.steps summary { margin: 0; color: inherit; list-style: none; }
ol.steps summary:hover { text-decoration: underline dotted; }
@media (max-width: 640px) { ol.steps li { grid-template-columns: 18px 1fr; } ol.steps details { grid-column: 2; } .card.fencing { padding-inline: 12px; } }
";

/// The number of fencings up to which all are shown open.
const OPEN_MAX: usize = 5;

/// Renders the part of the page that explains the logs.
pub(super) fn section(fencings: &[LoggedFencing]) -> Html {
    html! {
        @if !fencings.is_empty() {
            style { (Html::from_already_escaped_const(STYLE)) }
            h2 { "What the logs show" }
            @for fencing in fencings { (card(fencing, fencings.len() <= OPEN_MAX)) }
        }
    }
}

fn card(fencing: &LoggedFencing, is_open: bool) -> Html {
    let look = match fencing.outcome {
        _ if fencing.recovered => "odd",
        FencingOutcome::Succeeded | FencingOutcome::Confirmed if fencing.causes.is_empty() => "good",
        FencingOutcome::Failed => "bad",
        _ => "odd",
    };
    html! {
        details.card.fencing.(look) open[is_open || look == "bad"] {
            summary { span.pill.(look) { (fencing.summary()) } h3 { (fencing.title()) } }
            div.why {
                @if let Some(trigger) = &fencing.trigger { (cause("Why it began", trigger)) }
                @for other in &fencing.causes { (cause("What went wrong", other)) }
            }
            @for gap in &fencing.gaps { p.faint { (gap.to_string()) } }
            h4 { "Timeline. Select a step to see its line." }
            (lanes(&fencing.steps))
            ol.steps { @for step in &fencing.steps { (row(step)) } }
        }
    }
}

fn cause(heading: &str, cause: &LoggedCause) -> Html {
    html! {
        div {
            h4 { (heading) span.tag { (cause.kind.name()) } }
            p.statement { (cause.statement) }
            @if !cause.advice.is_empty() { p { (with_code(&cause.advice)) } }
            (lines(&cause.lines))
            @for finding in &cause.findings {
                p { "This matches the finding " b { (finding.kind.name()) } ": " (with_code(&finding.reason)) }
            }
        }
    }
}

fn lines(lines: &[LogLine]) -> Html {
    html! { pre.lines { @for line in lines { span title=(line.source) { (line.text) } } } }
}

/// Returns the class and the sign of a step, so that its meaning does not rest on a colour alone.
fn mark(step: &FencingStep) -> (&'static str, &'static str) {
    match step.kind {
        StepKind::Trigger => ("trigger", "!"),
        StepKind::Progress => ("progress", "›"),
        StepKind::Failure => ("failure", "×"),
        StepKind::Success => ("success", "✓"),
    }
}

/// Draws the steps to scale, with one lane for each node that logged some.
fn lanes(steps: &[FencingStep]) -> Html {
    let span = steps.iter().filter_map(|step| step.seconds).max().unwrap_or(0);
    let mut nodes: Vec<_> =
        steps.iter().filter(|step| step.seconds.is_some()).map(|step| step.node.as_deref()).collect();
    nodes.sort_unstable();
    nodes.dedup();
    html! {
        @if span > 0 {
            div.lanes role="img" aria-label={ "The steps on each node within " (span) " seconds" } {
                @for node in nodes {
                    b { (node.unwrap_or("any node")) }
                    (lane(&steps.iter().filter(|step| step.node.as_deref() == node).collect::<Vec<_>>(), span))
                }
                span {}
                div.axis { span { "0 s" } span { (span) " s" } }
            }
        }
    }
}

/// Draws the steps of one node. Those of the same second fan out towards the middle, so that each stays visible.
fn lane(steps: &[&FencingStep], span: i64) -> Html {
    html! {
        div.lane {
            @for same_second in steps.chunk_by(|a, b| a.seconds == b.seconds) {
                @if let Some(second) = same_second[0].seconds {
                    @let first_shift = if second * 2 > span { 1 - same_second.len() as i64 } else { 0 };
                    @for (shift, step) in (first_shift..).zip(same_second) {
                        @let (class, sign) = mark(step);
                        @let left = format!("left: clamp(0%, {}% + {}px, 100%)", second * 100 / span, shift * 14);
                        span.mark.(class) style=(left) title=(step.text) { (sign) }
                    }
                }
            }
        }
    }
}

fn row(step: &FencingStep) -> Html {
    let (class, sign) = mark(step);
    let clock = step.time.as_deref().and_then(|time| time.rsplit(' ').next());
    html! {
        li {
            span.mark.(class) { (sign) }
            span.when { (clock.unwrap_or_default()) " " b { (step.node.as_deref().unwrap_or_default()) } }
            details {
                summary { (step.text) @if let Some(time) = &step.repeated_until { span.faint { " (again until " (time) ")" } } }
                (lines(std::slice::from_ref(&step.line)))
            }
        }
    }
}
