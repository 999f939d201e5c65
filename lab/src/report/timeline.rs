//! Draws the timeline of the plugs as inline SVG: their true state, when the agent ran, and what the device
//! reported meanwhile.

use std::time::Duration;

use fencelab_devices::Power;
use fencelab_suites::model::timeline::WitnessLog;
use fencelab_suites::{Finding, ReportedState};
use maud::{Markup, html};

use super::live::state_name;
use super::marked_dialogue::{is_untrue, reported_name};
use super::plugs;

/// Sizes, in the drawing's own units.
const WIDTH: f64 = 1100.0;
const LEFT: f64 = 120.0;
const RIGHT: f64 = 16.0;
const TOP: f64 = 22.0;
const LANE: f64 = 30.0;
const GAP: f64 = 30.0;
/// The distance between lanes that have nothing between them.
const CLOSE: f64 = LANE + 8.0;
const BELOW: f64 = 34.0;

/// The horizontal axis of a timeline, from 0 to `end` seconds.
struct TimeAxis {
    end: f64,
}

impl TimeAxis {
    fn x(&self, at: f64) -> f64 {
        LEFT + (WIDTH - LEFT - RIGHT) * (at / self.end).clamp(0.0, 1.0)
    }

    /// Returns four to ten ticks at round times.
    fn ticks(&self) -> Vec<f64> {
        let rough = self.end / 6.0;
        let magnitude = 10_f64.powf(rough.log10().floor());
        let step = [1.0, 2.0, 5.0, 10.0].map(|f| f * magnitude).into_iter().find(|step| *step >= rough);
        let step = step.unwrap_or(rough);
        (0..=10).map(|n| f64::from(n) * step).take_while(|at| *at <= self.end * 1.0001).collect()
    }
}

/// Draws the timeline of one finding.
pub(super) fn render(finding: &Finding) -> Markup {
    let started = finding.truth.started.as_secs_f64();
    let ended = finding.truth.ended.as_secs_f64();
    let last = finding.truth.changes.iter().map(|change| change.at.as_secs_f64()).fold(ended, f64::max);
    let witnesses = finding.truth.witnessed.as_ref().map_or(&[][..], |witnessed| &witnessed.witnesses);
    let last = witnesses.iter().flat_map(witness_states).map(|(at, _)| at).fold(last, f64::max);
    let scale = TimeAxis { end: (last * 1.06).max(0.001) };
    let (lanes, left) = plugs::relevant(finding, LANES);
    if lanes.is_empty() {
        return html! { p { (plugs::describe(finding)) } };
    }
    let lane = |index: usize| TOP + (LANE + GAP) * index as f64;
    let below = |index: usize| lane(lanes.len()) + CLOSE * index as f64;
    let bottom = below(witnesses.len()) - GAP + 22.0;
    let height = bottom + BELOW;
    html! {
        @if left > 0 { p.faint { (left) " more plugs moved, or were reported wrongly." } }
        svg.chart viewBox={ "0 0 " (WIDTH) " " (height) } role="img" aria-label=(plugs::describe(finding)) {
            rect.run x=(scale.x(started)) y="8" width=(number(scale.x(ended) - scale.x(started))) height=(number(bottom - 8.0)) rx="4" {}
            @for at in scale.ticks() {
                line.tick x1=(number(scale.x(at))) x2=(number(scale.x(at))) y1=(number(bottom)) y2=(number(bottom + 5.0)) {}
                text x=(number(scale.x(at))) y=(number(bottom + 18.0)) text-anchor="middle" { (seconds(at, &scale)) }
            }
            @for (index, plug) in lanes.iter().enumerate() {
                @let y = lane(index);
                (band(plug, &states(finding, plug), y, &scale))
                @let claims = claims(finding, plug);
                @if !claims.is_empty() {
                    text x="4" y=(number(y + LANE + 16.0)) { "device says" }
                }
                @for reported in claims {
                    @let at = (finding.truth.started + reported.at).as_secs_f64();
                    circle class=(dot_class(finding, reported)) cx=(number(scale.x(at))) cy=(number(y + LANE + 12.0)) r="6" {
                        title { "the device says " (reported_name(reported.power)) " at " (format!("{at:.3}")) " s" @if is_untrue(finding, reported) { ": untrue" } }
                    }
                }
            }
            @for (index, witness) in witnesses.iter().enumerate() { (band(&witness.name, &witness_states(witness), below(index), &scale)) }
            line.edge x1=(number(scale.x(ended))) x2=(number(scale.x(ended))) y1="8" y2=(number(bottom)) {}
            text x=(number(label_x(scale.x(ended)))) y="18" text-anchor=(anchor(scale.x(ended))) { (finding.action) " ends: " (finding.said.exit) }
            text x="4" y=(number(bottom + 18.0)) { "seconds" }
        }
    }
}

/// How many plugs fit into a drawing that can still be read.
const LANES: usize = 12;

/// Returns the `text-anchor` of a label, so that one near the right edge extends to the left.
fn anchor(x: f64) -> &'static str {
    if x > WIDTH * 0.75 { "end" } else { "start" }
}

fn label_x(x: f64) -> f64 {
    if x > WIDTH * 0.75 { x - 6.0 } else { x + 6.0 }
}

/// Draws the last `span` seconds, for the live page.
pub(super) fn recent(lanes: &[WitnessLog], span: f64) -> Markup {
    let scale = TimeAxis { end: span };
    let bottom = CLOSE * lanes.len() as f64;
    let words: Vec<String> = lanes.iter().map(ToString::to_string).collect();
    html! {
        @if !lanes.is_empty() {
            svg.chart viewBox={ "0 0 " (WIDTH) " " (bottom + 16.0) } role="img" aria-label=(words.join("; ")) {
                @for (index, lane) in lanes.iter().enumerate() { (band(&lane.name, &witness_states(lane), CLOSE * index as f64, &scale)) }
                @for at in scale.ticks() { text x=(number(scale.x(at))) y=(bottom + 10.0) text-anchor="middle" { (span - at) } }
                text x="4" y=(bottom + 10.0) { "seconds ago" }
            }
        }
    }
}

/// Draws one lane, in which each state lasts until the next one.
fn band(name: &str, states: &[(f64, Option<Power>)], y: f64, scale: &TimeAxis) -> Markup {
    let ends = states.iter().skip(1).map(|(at, _)| *at).chain([scale.end]);
    let middle = number(y + LANE / 2.0 + 4.0);
    html! {
        text.name x="4" y=(middle) { (name) }
        @for ((from, power), to) in states.iter().zip(ends).filter(|((from, _), to)| to > from) {
            @let x = scale.x(*from);
            @let word = state_name(*power);
            @let width = (scale.x(to) - x).max(1.0);
            @let edge = if *power == Some(Power::Off) { 0.75 } else { 0.0 };
            rect.(word) x=(number(x + edge)) y=(number(y + edge)) width=(number((width - 2.0 * edge).max(0.5))) height=(LANE - 2.0 * edge) rx="3" {}
            @if width > 14.0 + 9.0 * word.len() as f64 {
                text.word.dark[*power != Some(Power::On)] x=(number(x + 10.0)) y=(middle) { (word) }
            }
        }
    }
}

fn states(finding: &Finding, plug: &str) -> Vec<(f64, Option<Power>)> {
    let changes =
        finding.truth.plug_changes(plug).map(|change| (change.at.as_secs_f64(), Some(change.power)));
    [(0.0, finding.truth.state_at(plug, Duration::ZERO))].into_iter().chain(changes).collect()
}

fn witness_states(witness: &WitnessLog) -> Vec<(f64, Option<Power>)> {
    witness.states.iter().map(|(at, power)| (*at as f64 / 1000.0, *power)).collect()
}

/// Returns what the device reported about a plug. If there are many answers, it keeps only the changes and
/// the last one.
fn claims<'a>(finding: &'a Finding, plug: &str) -> Vec<&'a ReportedState> {
    let reported: Vec<&ReportedState> =
        finding.told.iter().filter(|reported| reported.plug == plug).collect();
    if reported.len() <= CLAIMS {
        return reported;
    }
    let look = |reported: &ReportedState| (reported.power, is_untrue(finding, reported));
    let last = reported.len() - 1;
    let changes = |index: usize| {
        index == 0 || reported.get(index - 1).map(|t| look(t)) != reported.get(index).map(|t| look(t))
    };
    let kept = reported.iter().enumerate().filter(|(index, _)| *index == last || changes(*index));
    kept.map(|(_, reported)| *reported).take(CLAIMS).collect()
}

/// How many answers about a plug can be distinguished in a drawing.
const CLAIMS: usize = 200;

/// Returns the CSS class of a dot.
fn dot_class(finding: &Finding, reported: &ReportedState) -> &'static str {
    match reported.power {
        None => "neither",
        Some(_) if is_untrue(finding, reported) => "untrue",
        Some(_) => "true",
    }
}

/// Formats a coordinate. Two decimals are finer than any screen.
fn number(value: f64) -> String {
    format!("{value:.2}")
}

fn seconds(at: f64, scale: &TimeAxis) -> String {
    let digits = if scale.end < 0.05 {
        3
    } else if scale.end < 0.5 {
        2
    } else if scale.end < 6.0 {
        1
    } else {
        0
    };
    format!("{at:.digits$}")
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use fencelab_suites::model::timeline::ChangeCause;

    use super::*;
    use crate::outcome::sample;

    #[test]
    fn of_a_thousand_plugs_a_few_are_drawn() {
        let mut finding = sample::finding(1000);
        for plug in 1..=1000 {
            finding.truth = finding.truth.with_change(
                Duration::from_secs(3),
                &plug.to_string(),
                Power::Off,
                ChangeCause::Device,
            );
        }
        let page = render(&finding).into_string();
        assert!(page.len() < 20_000 && page.contains("988 more plugs moved"), "{page}");
    }

    #[test]
    fn ticks_are_round_and_few() {
        for end in [0.0012, 0.3, 1.0, 21.2, 64.0, 3600.0] {
            let ticks = TimeAxis { end }.ticks();
            assert!((3..=11).contains(&ticks.len()), "{end}: {ticks:?}");
        }
    }
}
