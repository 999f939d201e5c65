//! Draws a run of a drill: a lane for each node, with its power, its membership, its fencing and its services.

use std::collections::BTreeSet;

use fencelab_drill::{NodeChange, RunReport, TimelineEntry};
use maud::{Html, html};

pub(super) const STYLE: &str = "
.lanes { display: block; width: 100%; min-width: 720px; }
.lanes text { font: 11px system-ui, 'DejaVu Sans', sans-serif; fill: var(--faint); }
.lanes .name { font-size: 13px; font-weight: 650; fill: var(--ink); } .lanes .inner { fill: var(--ink); }
.lanes line { stroke: var(--line); } .lanes line.event { stroke: var(--bad); stroke-dasharray: 4 3; }
.lanes .lane { fill: var(--soft); } .lanes .good { fill: var(--good-soft); stroke: var(--good); }
.lanes .bad { fill: var(--bad-soft); stroke: var(--bad); } .lanes .odd { fill: var(--odd-soft); stroke: var(--odd); }
.lanes .plain { fill: var(--card); stroke: var(--faint); }
";

/// Sizes in pixels.
const WIDTH: f64 = 1000.0;
const ROW: f64 = 20.0;
const GAP: f64 = 10.0;
const AXIS: f64 = 22.0;
const LETTER: f64 = 6.2;
/// The share of the drawing that lies before the event.
const LEAD: f64 = 0.08;
/// The number of letters from which the name of a node or of a service is shortened.
const NAME_LETTERS_MAX: usize = 40;
/// The number of services that a lane shows.
const SERVICES_MAX: usize = 8;

/// The look and the words of a bar, or `None` for a gap.
type BarState = Option<(&'static str, &'static str)>;

/// One line of a lane: its name, and the time at which each state begins.
struct Row {
    name: String,
    states: Vec<(f64, BarState)>,
}

impl Row {
    /// `state_after` returns `None` for an entry that does not change the row.
    fn new(name: &str, run: &RunReport, state_after: impl Fn(&TimelineEntry) -> Option<BarState>) -> Self {
        let mut states = Vec::from_iter(
            run.timeline.iter().filter_map(|entry| Some((entry.seconds, state_after(entry)?))),
        );
        states.dedup_by_key(|(_, state)| *state);
        Self { name: name.to_owned(), states }
    }
}

fn power_row(run: &RunReport, node: &str) -> Row {
    Row::new("power", run, |entry| match entry.change {
        _ if entry.node != node => None,
        NodeChange::Booted | NodeChange::Reconnected => Some(Some(("good", "on"))),
        NodeChange::Isolated => Some(Some(("odd", "on, cut off"))),
        NodeChange::Hangs => Some(Some(("odd", "hangs"))),
        NodeChange::StopFails => Some(Some(("odd", "cannot stop"))),
        NodeChange::DisksLost => Some(Some(("odd", "on, without disks"))),
        NodeChange::PowerOff => Some(Some(("bad", "off"))),
        NodeChange::PowerOn => Some(Some(("plain", "boots"))),
        _ => None,
    })
}

/// Returns what the other nodes believe of a node.
fn membership_row(run: &RunReport, node: &str) -> Row {
    let mut row = Row::new("membership", run, |entry| match entry.change {
        _ if entry.subject != node || entry.node == node || entry.seconds < 0.0 => None,
        NodeChange::MemberJoined => Some(Some(("good", "member"))),
        NodeChange::MemberLost => Some(Some(("odd", "lost"))),
        _ => None,
    });
    row.states.insert(0, (f64::MIN, Some(("good", "member"))));
    row
}

fn fencing_row(run: &RunReport, node: &str) -> Row {
    Row::new("fencing", run, |entry| match entry.change {
        NodeChange::OffOrdered if entry.node == node => Some(Some(("odd", "off ordered"))),
        _ if entry.subject != node || entry.node == node => None,
        NodeChange::FencingSucceeded => Some(Some(("plain", "counts as fenced"))),
        NodeChange::FencingFailed => Some(Some(("bad", "failed"))),
        NodeChange::MemberJoined => Some(None),
        _ => None,
    })
}

fn service_row(run: &RunReport, node: &str, service: &str) -> Row {
    Row::new(service, run, |entry| match entry.change {
        _ if entry.node != node => None,
        NodeChange::PowerOff => Some(None),
        _ if entry.subject != service => None,
        NodeChange::Started => Some(Some(("good", "runs"))),
        NodeChange::Promoted => Some(Some(("good", "promoted"))),
        NodeChange::Demoted => Some(Some(("plain", "demoted"))),
        NodeChange::Stopped => Some(None),
        _ => None,
    })
}

/// Returns the services of a run. Each has a row on every node, so that it shows where one is missing.
fn services(run: &RunReport) -> Vec<&str> {
    let started = run.timeline.iter().filter(|entry| entry.change == NodeChange::Started);
    let mut services = Vec::from_iter(BTreeSet::from_iter(started.map(|entry| entry.subject.as_str())));
    // A lane may not have room for all, so those that the outcome names come first.
    services.sort_by_key(|service| !run.outcome.summary.split([' ', ',']).any(|word| word == *service));
    services
}

fn rows(run: &RunReport, node: &str) -> Vec<Row> {
    let services = services(run);
    let mut rows = vec![power_row(run, node), membership_row(run, node), fencing_row(run, node)];
    rows.extend(services.iter().take(SERVICES_MAX).map(|service| service_row(run, node, service)));
    if services.len() > SERVICES_MAX {
        rows.push(Row { name: format!("{} more", services.len() - SERVICES_MAX), states: Vec::new() });
    }
    rows
}

/// Turns times into places.
struct TimeScale {
    end: f64,
    /// The width of the names on the left.
    labels: f64,
}

impl TimeScale {
    fn x(&self, seconds: f64) -> f64 {
        let share = (LEAD + (1.0 - LEAD) * seconds / self.end).clamp(0.0, 1.0);
        (self.labels + share * (WIDTH - self.labels - 1.0)).round()
    }

    fn ticks(&self) -> impl Iterator<Item = f64> {
        let step = [2.0, 5.0, 10.0, 20.0, 30.0, 60.0]
            .into_iter()
            .find(|step| self.end / step <= 12.0)
            .unwrap_or(120.0);
        (0..=12).map(move |number| f64::from(number) * step).take_while(|seconds| *seconds < self.end * 0.98)
    }
}

pub(super) fn drawing(run: &RunReport, nodes: &[String]) -> Html {
    let letters = |name: &str| name.chars().count().min(NAME_LETTERS_MAX);
    let node_letters = nodes.iter().map(|node| letters(node)).max().unwrap_or_default();
    let row_letters = services(run).into_iter().chain(["membership"]).map(letters).max().unwrap_or_default();
    // The name of a node is larger and bold, and shares its line with the short name of the first row.
    let labels = f64::max(node_letters as f64 * 1.5 + 8.0, row_letters as f64 * 1.2) * LETTER + 24.0;
    let scale = TimeScale { end: run.watched_seconds.max(1.0), labels: labels.round() };
    let mut lanes = Vec::new();
    let mut bottom = AXIS;
    for node in nodes {
        let rows = rows(run, node);
        let height = rows.len() as f64 * ROW + 4.0;
        lanes.push((node, bottom, height, rows));
        bottom += height + GAP;
    }

    html! {
        svg.lanes viewBox=(format!("0 0 {WIDTH} {bottom}")) role="img" aria-label=(run.outcome.summary) {
            @for (node, top, height, _) in &lanes {
                rect.lane x="0" y=(top) width=(WIDTH) height=(height) rx="4" {}
                text.name x="8" y=(top + 17.0) { title { (node) } (shortened(node)) }
            }
            @for seconds in scale.ticks() {
                line.event[seconds == 0.0] x1=(scale.x(seconds)) x2=(scale.x(seconds)) y1=(AXIS - 6.0) y2=(bottom - GAP) {}
                text x=(scale.x(seconds)) y="11" text-anchor="middle" { @if seconds == 0.0 { "failure" } @else { (seconds) " s" } }
            }
            @for (_, top, _, rows) in &lanes {
                @for (number, row) in rows.iter().enumerate() { (draw_row(row, top + 4.0 + number as f64 * ROW, &scale)) }
            }
        }
    }
}

fn draw_row(row: &Row, top: f64, scale: &TimeScale) -> Html {
    let ends = row.states.iter().skip(1).map(|(seconds, _)| *seconds).chain([scale.end]);
    html! {
        text x=(scale.labels - 8.0) y=(top + 12.0) text-anchor="end" { title { (row.name) } (shortened(&row.name)) }
        @for ((start, state), end) in row.states.iter().zip(ends) {
            @let (left, width) = (scale.x(*start), scale.x(end) - scale.x(*start));
            @if let Some((look, words)) = state && scale.x(end) > scale.labels {
                rect.(look) x=(left) y=(top) width=(width.max(2.0)) height=(ROW - 4.0) rx="2" {
                    title { (words) " from " (start.max(0.0)) " s to " (end) " s" }
                }
                @if width > words.len() as f64 * LETTER + 6.0 { text.inner x=(left + 4.0) y=(top + 12.0) { (words) } }
            }
        }
    }
}

fn shortened(name: &str) -> String {
    if name.chars().count() <= NAME_LETTERS_MAX {
        name.to_owned()
    } else {
        String::from_iter(name.chars().take(NAME_LETTERS_MAX - 1)) + "…"
    }
}
