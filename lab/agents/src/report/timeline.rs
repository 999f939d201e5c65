//! Draws the timeline of the plugs as inline SVG: their true state, when the agent ran, and what the device
//! reported meanwhile.

use std::time::Duration;

use fencelab_common::report::page::percent;
use fencelab_devices::Power;
use fencelab_suites::model::timeline::WitnessLog;
use fencelab_suites::{Finding, ReportedState};
use maud::{Html, html};

use super::live::state_name;
use super::marked_dialogue::{is_untrue, reported_name};
use super::plugs;

/// Heights in pixels. Horizontal positions are percentages, so that a drawing fits any window and its text keeps its size.
const NAME_HEIGHT: f64 = 20.0;
const BAND_HEIGHT: f64 = 24.0;
const DOTS_HEIGHT: f64 = 22.0;
const AXIS_HEIGHT: f64 = 24.0;

/// The width of a drawing in a narrow and in a wide window, in pixels.
const NARROW: f64 = 260.0;
const WIDE: f64 = 860.0;

/// The number of characters of a name that fit into a narrow drawing.
const NAME_LENGTH: usize = 28;

/// The horizontal axis of a timeline, from 0 to `end` seconds.
struct TimeAxis {
    end: f64,
}

impl TimeAxis {
    /// Returns the position of a time as a percentage of the width.
    fn x(&self, at: f64) -> f64 {
        100.0 * (at / self.end).clamp(0.0, 1.0)
    }

    /// Draws the ticks below `y`, each with the label of its time.
    fn draw(&self, y: f64, label: impl Fn(f64) -> String) -> Html {
        html! {
            @for (index, at) in self.ticks().into_iter().enumerate() {
                @let x = self.x(at);
                @let anchor = if index == 0 { "start" } else if x > 94.0 { "end" } else { "middle" };
                line.tick x1=(percent(x)) x2=(percent(x)) y1=(y) y2=(y + 5.0) {}
                text.optional[index % 2 == 1] x=(percent(x)) y=(y + 18.0) text-anchor=(anchor) { (label(at)) }
            }
        }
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
pub(super) fn render(finding: &Finding) -> Html {
    let started = finding.truth.started.as_secs_f64();
    let ended = finding.truth.ended.as_secs_f64();
    let last = finding.truth.changes.iter().map(|change| change.at.as_secs_f64()).fold(ended, f64::max);
    let witnesses = finding.truth.witnessed.as_ref().map_or(&[][..], |witnessed| &witnessed.witnesses);
    let last = witnesses.iter().flat_map(witness_states).map(|(at, _)| at).fold(last, f64::max);
    let scale = TimeAxis { end: (last * 1.06).max(0.01) };
    let (lanes, omitted) = plugs::relevant(finding, MAX_LANES);
    if lanes.is_empty() {
        return html! { p { (plugs::describe(finding)) } };
    }
    let plug_top = |index: usize| (NAME_HEIGHT + BAND_HEIGHT + DOTS_HEIGHT) * index as f64;
    let witness_top = |index: usize| plug_top(lanes.len()) + (NAME_HEIGHT + BAND_HEIGHT) * index as f64;
    let bottom = witness_top(witnesses.len()) + 2.0;
    let (start, end) = (scale.x(started), scale.x(ended));
    html! {
        @if omitted > 0 { p.faint { (omitted) " more plugs changed state or were reported wrongly." } }
        svg.chart height=(bottom + AXIS_HEIGHT) role="img" aria-label=(plugs::describe(finding)) {
            rect.run x=(percent(start)) width=(percent((end - start).max(0.0))) height=(bottom) rx="4" {}
            (scale.draw(bottom, |at| format!("{} s", seconds(at, &scale))))
            @for (index, plug) in lanes.iter().enumerate() {
                (band(&plugs::name(finding, plug), &states(finding, plug), plug_top(index), &scale))
                @for reported in claims(finding, plug) {
                    @let at = (finding.truth.started + reported.at).as_secs_f64();
                    circle class=(dot_class(finding, reported)) cx=(percent(scale.x(at))) cy=(plug_top(index + 1) - DOTS_HEIGHT / 2.0) r="6" {
                        title { "the device says " (reported_name(reported.power)) " at " (format!("{at:.3}")) " s" @if is_untrue(finding, reported) { ": untrue" } }
                    }
                }
            }
            @for (index, witness) in witnesses.iter().enumerate() { (band(&witness.name, &witness_states(witness), witness_top(index), &scale)) }
            line.edge x1=(percent(end)) x2=(percent(end)) y2=(bottom) {}
        }
        p.caption {
            @if !finding.told.is_empty() { "Each dot is a state that the device reported. " }
            "The dashed line marks the end of the " (finding.subject_kind().noun()) " (" (finding.said.exit) ")."
        }
    }
}

/// How many plugs fit into a drawing that can still be read.
const MAX_LANES: usize = 12;

/// Draws the last `span` seconds, for the live page.
pub(super) fn recent(lanes: &[WitnessLog], span: f64) -> Html {
    let scale = TimeAxis { end: span };
    let top = |index: usize| (NAME_HEIGHT + BAND_HEIGHT) * index as f64;
    let bottom = top(lanes.len()) + 2.0;
    let words: Vec<String> = lanes.iter().map(ToString::to_string).collect();
    html! {
        @if !lanes.is_empty() {
            svg.chart height=(bottom + AXIS_HEIGHT) role="img" aria-label=(words.join("; ")) {
                @for (index, lane) in lanes.iter().enumerate() { (band(&lane.name, &witness_states(lane), top(index), &scale)) }
                (scale.draw(bottom, |at| if at < span { format!("{} s ago", span - at) } else { "now".to_owned() }))
            }
        }
    }
}

/// Draws one lane below its name. Each state lasts until the next one.
fn band(name: &str, states: &[(f64, Option<Power>)], y: f64, scale: &TimeAxis) -> Html {
    let ends = states.iter().skip(1).map(|(at, _)| *at).chain([scale.end]);
    let shown: String = name.chars().take(NAME_LENGTH).collect();
    html! {
        text.name x="4" y=(y + NAME_HEIGHT - 5.0) { (shown) @if shown != name { "…" title { (name) } } }
        line.tick x2="100%" y1=(y + NAME_HEIGHT + BAND_HEIGHT / 2.0) y2=(y + NAME_HEIGHT + BAND_HEIGHT / 2.0) {}
        @for ((from, power), to) in states.iter().zip(ends).filter(|((from, _), to)| to > from) {
            @let x = scale.x(*from);
            @let word = state_name(*power);
            @let width = (scale.x(to) - x).max(0.1);
            // The word for the state is drawn if it fits into its bar in a wide window. It is hidden in a narrow one if
            // it does not fit there.
            @let fits = |drawing: f64| drawing * width / 100.0 > 12.0 + 9.0 * word.len() as f64;
            rect.(word) x=(percent(x)) y=(y + NAME_HEIGHT) width=(percent(width)) height=(BAND_HEIGHT) rx="3" { title { (word) } }
            @if fits(WIDE) {
                text.word.dark[*power != Some(Power::On)].optional[!fits(NARROW)] x=(percent(x)) dx="8" y=(y + NAME_HEIGHT + BAND_HEIGHT / 2.0 + 4.0) { (word) }
            }
        }
    }
}

fn states(finding: &Finding, plug: &str) -> Vec<(f64, Option<Power>)> {
    let changes =
        finding.truth.plug_changes(plug).map(|change| (change.at.as_secs_f64(), Some(change.power)));
    [(0.0, finding.truth.state_before_run(plug, Duration::ZERO))].into_iter().chain(changes).collect()
}

fn witness_states(witness: &WitnessLog) -> Vec<(f64, Option<Power>)> {
    witness.states.iter().map(|(at, power)| (*at as f64 / 1000.0, *power)).collect()
}

/// Returns what the device reported about a plug, in at most `MAX_CLAIMS` answers. If there are more, only those that
/// would be drawn differently from the one before are kept, and the last one if there is room.
fn claims<'a>(finding: &'a Finding, plug: &str) -> Vec<&'a ReportedState> {
    let reported: Vec<&ReportedState> =
        finding.told.iter().filter(|reported| reported.plug == plug).collect();
    if reported.len() <= MAX_CLAIMS {
        return reported;
    }
    let look = |reported: &ReportedState| (reported.power, is_untrue(finding, reported));
    let last = reported.len() - 1;
    let is_change = |index: usize| {
        index == 0
            || reported.get(index - 1).map(|answer| look(answer))
                != reported.get(index).map(|answer| look(answer))
    };
    let kept = reported.iter().enumerate().filter(|(index, _)| *index == last || is_change(*index));
    kept.map(|(_, reported)| *reported).take(MAX_CLAIMS).collect()
}

/// How many answers about a plug can be distinguished in a drawing.
const MAX_CLAIMS: usize = 200;

/// Returns the CSS class of a dot.
fn dot_class(finding: &Finding, reported: &ReportedState) -> &'static str {
    match reported.power {
        None => "neither",
        Some(_) if is_untrue(finding, reported) => "untrue",
        Some(_) => "true",
    }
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
        assert!(page.len() < 20_000 && page.contains("988 more plugs changed state"), "{page}");
    }

    #[test]
    fn ticks_are_round_and_few() {
        for end in [0.0012, 0.3, 1.0, 21.2, 64.0, 3600.0] {
            let ticks = TimeAxis { end }.ticks();
            assert!((3..=11).contains(&ticks.len()), "{end}: {ticks:?}");
        }
    }
}
