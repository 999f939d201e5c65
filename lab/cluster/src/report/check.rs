//! Renders the HTML page of `fencelab check`.

pub(crate) mod text;

use fencelab_check::{
    CheckFinding, CheckReport, CheckVerdict, FencingRoute, FixCommands, NodeFenceability, NodeReport,
    RouteDevice, Severity,
};
use fencelab_common::report::page::{self, with_code};
use maud::{Html, html};

use super::fencings;

const STYLE: &str = "
.routes { display: block; } .routes text { font: 12px system-ui, 'DejaVu Sans', sans-serif; fill: var(--faint); }
.routes .name { font-size: 14px; font-weight: 650; fill: var(--ink); }
.routes rect { fill: var(--card); stroke: var(--line); } .routes rect.level { fill: var(--soft); }
.routes rect.good { fill: var(--good-soft); stroke: var(--good); } .routes rect.bad { fill: var(--bad-soft); stroke: var(--bad); }
.routes rect.odd { fill: var(--odd-soft); stroke: var(--odd); }
.routes rect.best { fill: var(--on); stroke: none; } .routes rect.worst { fill: var(--off); stroke: none; opacity: .45; }
.routes path { fill: none; stroke: var(--faint); } .routes line { stroke: var(--line); }
";

/// Sizes in pixels.
const MARGIN: usize = 14;
const NODE_WIDTH: usize = 230;
const DEVICE_WIDTH: usize = 324;
const DEVICE_HEIGHT: usize = 62;
const PADDING: usize = 8;
const HEADING: usize = 24;
const ARROW: usize = 62;
const ROUTE_WIDTH: usize = ARROW + DEVICE_WIDTH + 2 * PADDING;

fn severity_class(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "bad",
        Severity::Warning | Severity::Unknown => "odd",
        Severity::Note => "plain",
    }
}

pub(crate) fn html(source: &str, report: &CheckReport) -> String {
    let verdict = match report.verdict {
        CheckVerdict::Passed => "good",
        CheckVerdict::Failed => "bad",
        CheckVerdict::Unknown => "odd",
    };
    let title = report.cluster.as_ref().map_or("Fencing".to_owned(), |name| format!("Fencing of {name}"));
    let answer = report.answer();
    let findings =
        Vec::from_iter(report.findings.iter().filter(|finding| finding.severity != Severity::Note));
    let notes = Vec::from_iter(report.shown_notes());
    let body = html! {
        style { (Html::from_already_escaped_const(STYLE)) }
        (page::head(&title, &html! { "fencelab check of " (source) }, (verdict, &report.summary())))
        div.card.(verdict) {
            h3 { (answer.what) }
            p { b { "Why: " } (with_code(&answer.why)) }
            p { b { "Do: " } (with_code(&answer.advice)) }
        }
        (plan(report))
        @if !findings.is_empty() { h2 { "Findings" } }
        @for finding in findings { (card(finding)) }
        (fencings::section(&report.fencings))
        @if !report.nodes.is_empty() {
            h2 { "Who fences each node" }
            p.faint { "The routes are tried from left to right. All devices in one route must succeed. A coloured device has a finding." }
            div.scroll { (drawing(report)) }
        }
        @if !report.rehearsals.is_empty() {
            h2 { "Rehearsal" }
            p.faint { "The agents of this machine were run with the cluster's plugs and options, against emulated devices." }
            ul { @for rehearsal in &report.rehearsals { li { b { (rehearsal.device) } ": " (rehearsal.summary()) } } }
        }
        @if let Some(probe) = &report.probe {
            h2 { "The real devices, asked from " (probe.from) }
            ul { @for plug in &probe.plugs { li { b { (plug.device) } " for " (plug.nodes.join(", ")) ": " (plug.summary()) } } }
        }
        @if !notes.is_empty() { h2 { "Notes" } }
        @for note in notes { (card(note)) }
        footer {
            @for remark in &report.remarks { p { (with_code(remark)) } }
            p { "fencelab " (env!("CARGO_PKG_VERSION")) ". " @if report.probe.is_none() { "No real device was contacted. " } "In commands, words in angle brackets stand for your own values." }
        }
    };
    page::render(&title, body)
}

fn card(finding: &CheckFinding) -> Html {
    let look = if finding.accepted { "plain" } else { severity_class(finding.severity) };
    html! {
        details.card.(look) open[!finding.is_common()] {
            summary { span.pill.(look) { (finding.label()) } h3 { (finding.kind.name()) } }
            p { (with_code(&finding.reason)) }
            @if finding.severity == Severity::Note { (commands(&finding.fix)) }
        }
    }
}

fn plan(report: &CheckReport) -> Html {
    let (plan, decisions) = (&report.plan, report.shown_decisions());
    html! {
        @if !decisions.is_empty() {
            h2 { "Decide or supply first" }
            ul { @for decision in decisions { li { (with_code(decision)) } } }
        }
        @if let Some(claim) = plan.claim() {
            h2 { "Plan" }
            p { (claim) }
            @if let Some(effect) = plan.effect_in_words() {
                @if plan.effect.is_quiet() { p { (effect) } } @else { div.card.odd { p { b { (effect) } } } }
            }
            @if let Some(request) = plan.request() { p { b { (request) } } }
            (commands(&plan.commands))
        }
    }
}

fn commands(commands: &FixCommands) -> Html {
    html! {
        @if !commands.pcs.is_empty() { (page::copyable("fix", &commands.pcs.join("\n"))) }
        @if !commands.crm.is_empty() {
            h4 { "With crmsh" }
            (page::copyable("fix", &commands.crm.join("\n")))
        }
    }
}

fn route_height(devices: usize) -> usize {
    HEADING + devices * (DEVICE_HEIGHT + PADDING)
}

fn drawing(report: &CheckReport) -> Html {
    let routes = report.nodes.iter().map(|node| node.routes.len()).max().unwrap_or(0);
    let longest = report.nodes.iter().filter_map(|node| node.worst_seconds).max().unwrap_or(0).max(1);
    let mut rows = Vec::new();
    let mut top = 0;
    for node in &report.nodes {
        rows.push((node, top));
        let devices = node.routes.iter().map(|route| route.devices.len()).max().unwrap_or(1);
        top += route_height(devices) + 2 * MARGIN;
    }
    let width = 2 * MARGIN + NODE_WIDTH + routes * ROUTE_WIDTH;
    html! {
        svg.routes width="100%" style={ "min-width: " (width) "px" } height=(top) role="img" aria-label="The devices that fence each node" {
            @for (node, top) in rows {
                @if top > 0 { line x1="0" x2="100%" y1=(top) y2=(top) {} }
                g transform=(shifted(MARGIN, top + MARGIN)) {
                    (node_box(node, longest))
                    @for (position, route) in node.routes.iter().enumerate() {
                        g transform=(shifted(NODE_WIDTH + position * ROUTE_WIDTH, 0)) { (route_box(report, node, route, position)) }
                    }
                }
            }
        }
    }
}

fn shifted(x: usize, y: usize) -> String {
    format!("translate({x} {y})")
}

/// Draws a line of text at the height `y`, cut to a number of `characters`. The whole text shows as a tooltip.
fn label(class: &str, y: usize, characters: usize, text: &str) -> Html {
    let is_cut = text.chars().count() > characters;
    let shown =
        if is_cut { text.chars().take(characters - 1).collect::<String>() + "…" } else { text.to_owned() };
    html! { text class=(class) x="10" y=(y) { (shown) @if is_cut { title { (text) } } } }
}

fn node_box(node: &NodeReport, longest: u64) -> Html {
    let (look, state) = match node.fenceable {
        NodeFenceability::Yes if node.others_keep_quorum == Some(false) => ("bad", "its loss ends quorum"),
        NodeFenceability::Yes => ("good", "can be fenced"),
        NodeFenceability::No => ("bad", "cannot be fenced"),
        NodeFenceability::Unknown => ("odd", "unknown"),
        NodeFenceability::Guest => ("plain", "guest: its resource is stopped"),
    };
    let bar = |seconds: u64| (seconds * (NODE_WIDTH as u64 - 20) / longest).max(2);
    html! {
        rect class=(look) width=(NODE_WIDTH) height=(route_height(1)) rx="8" {}
        (label("name", 23, 22, &node.name))
        (label("", 42, 32, state))
        @if let Some((best, worst)) = node.best_seconds.zip(node.worst_seconds) {
            (label("", 66, 32, &format!("{best} s at best, {worst} s at worst")))
            rect.worst x="10" y="74" width=(bar(worst)) height="7" rx="2" {}
            rect.best x="10" y="74" width=(bar(best)) height="7" rx="2" {}
        }
    }
}

fn route_box(report: &CheckReport, node: &NodeReport, route: &FencingRoute, position: usize) -> Html {
    let middle = route_height(1) / 2;
    html! {
        path d=(format!("M4 {middle}h{}m-6 -4l6 4l-6 4", ARROW - 8)) {}
        text x=(ARROW / 2 - 2) y=(middle - 8) text-anchor="middle" { @if position == 0 { "first" } @else { "else" } }
        g transform=(shifted(ARROW, 0)) {
            rect.level width=(ROUTE_WIDTH - ARROW) height=(route_height(route.devices.len())) rx="8" {}
            (label("", 16, 20, &route.level.map_or("no level".to_owned(), |level| format!("level {level}"))))
            @for (index, device) in route.devices.iter().enumerate() {
                g transform=(shifted(PADDING, route_height(index))) { (device_box(report, node, device)) }
            }
        }
    }
}

fn device_box(report: &CheckReport, node: &NodeReport, device: &RouteDevice) -> Html {
    let is_about = |finding: &&CheckFinding| {
        !finding.accepted
            && finding.devices.contains(&device.id)
            && (finding.nodes.is_empty() || finding.nodes.contains(&node.name))
    };
    let gravest = report.findings.iter().filter(is_about).map(|finding| finding.severity).min();
    html! {
        rect class=(gravest.map_or("plain", severity_class)) width=(DEVICE_WIDTH) height=(DEVICE_HEIGHT) rx="6" {}
        (label("name", 19, 30, &device.id))
        (label("", 37, 44, &device.description()))
        @if device.agent.is_some() { (label("", 53, 44, &device.origin())) }
    }
}
