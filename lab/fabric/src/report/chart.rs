//! Charts as inline SVG: they need no script, and follow the page's colours.

use fencelab_base::statistics::median;
use fencelab_common::report::page::percent;
use fencelab_fabric::bench::TransportResults;
use fencelab_fabric::transport::{TransportKind, WaitMode};
use maud::{Html, html};

use super::format_number;

/// Sizes of a line chart, in the drawing's own units. Bars and strips use percentages, so that they fit any window.
const WIDTH: f64 = 1100.0;
const LEFT: f64 = 130.0;
const RIGHT: f64 = 110.0;
const TOP: f64 = 14.0;
const ROW: f64 = 30.0;
const BELOW: f64 = 42.0;
/// The height of a line chart, without the labels below it.
const HEIGHT: f64 = 300.0;
/// The number of colours for series.
const COLOURS: usize = 9;

/// How to read a chart of several runs.
pub(super) const RUNS: &str = "A bar is the median, and its whisker spans all runs.";

/// The style of a series. Each transport has a colour, and a polled one is dashed and hollow.
#[derive(Clone, Copy)]
pub(super) struct SeriesStyle {
    pub(super) colour_index: usize,
    pub(super) is_polled: bool,
}

impl SeriesStyle {
    /// Returns the style of a transport, which is the same on all pages.
    pub(super) fn of(tested: &TransportResults) -> Self {
        Self::of_route((tested.kind, tested.waiting, tested.network))
    }

    /// The same for a transport, its way of waiting, and the index of its network.
    pub(super) fn of_route((kind, waiting, network): (TransportKind, WaitMode, Option<usize>)) -> Self {
        let colour_index = TransportKind::ALL.iter().position(|other| *other == kind).unwrap_or_default();
        // The first five kinds are those that are compared across networks, so each network moves on by five colours.
        Self {
            colour_index: colour_index + 5 * (network.unwrap_or_default() % COLOURS),
            is_polled: waiting == WaitMode::Polled,
        }
    }

    /// Returns the CSS classes.
    fn classes(self) -> String {
        format!("s{}{}", self.colour_index % COLOURS, if self.is_polled { " polled" } else { "" })
    }
}

/// A row of a strip chart: related values in ascending order.
pub(super) struct ChartStrip {
    pub(super) label: String,
    pub(super) style: SeriesStyle,
    /// The name of each value, and the value.
    pub(super) marks: Vec<(&'static str, f64)>,
}

/// A bar of a bar chart.
pub(super) struct ChartBar {
    pub(super) label: String,
    pub(super) style: SeriesStyle,
    pub(super) value: f64,
    /// The ends of its whisker. A single run has none.
    pub(super) interval: Option<(f64, f64)>,
}

impl ChartBar {
    /// Returns a bar for the median of some runs, with a whisker from the lowest to the highest.
    pub(super) fn from_runs(label: String, style: SeriesStyle, runs: Vec<f64>) -> Option<Self> {
        let low = runs.iter().copied().reduce(f64::min)?;
        let high = runs.iter().copied().reduce(f64::max)?;
        let interval = (runs.len() > 1).then_some((low, high));
        Some(Self { label, style, value: median(runs)?, interval })
    }

    /// Returns the highest value that is drawn.
    fn end(&self) -> f64 {
        self.interval.map_or(self.value, |(_, high)| high.max(self.value))
    }
}

/// A line of a line chart.
pub(super) struct ChartSeries {
    pub(super) label: String,
    pub(super) style: SeriesStyle,
    pub(super) points: Vec<(f64, f64)>,
}

/// A logarithmic axis.
struct LogAxis {
    /// The decimal logarithms of its lowest and its highest value.
    from: f64,
    to: f64,
    /// Where it begins in the drawing, and how far it extends.
    start: f64,
    length: f64,
}

impl LogAxis {
    /// Returns an axis from the half decade below the least value to the one above the greatest.
    fn from_values(values: impl Iterator<Item = f64> + Clone, start: f64, length: f64) -> Option<Self> {
        let values = values.filter(|value| *value > 0.0 && value.is_finite());
        let least = values.clone().min_by(f64::total_cmp)?;
        let greatest = values.max_by(f64::total_cmp)?;
        let from = (least.log10() * 2.0).floor() / 2.0;
        let mut to = (greatest.log10() * 2.0).ceil() / 2.0;
        if to - from < 0.5 {
            to = from + 0.5;
        }
        Some(Self { from, to, start, length })
    }

    fn position(&self, value: f64) -> f64 {
        let part = (value.max(f64::MIN_POSITIVE).log10() - self.from) / (self.to - self.from);
        self.start + self.length * part.clamp(0.0, 1.0)
    }

    /// Returns the ticks: 1, 2 and 5 in each decade, or only the decades if the axis has more than `roomy_decades`.
    fn ticks(&self, roomy_decades: f64) -> Vec<f64> {
        let digits: &[f64] = if self.to - self.from > roomy_decades { &[1.0] } else { &[1.0, 2.0, 5.0] };
        let mut exponent = self.from.floor();
        let mut ticks = Vec::new();
        while exponent <= self.to {
            ticks.extend(digits.iter().map(|digit| digit * 10_f64.powf(exponent)));
            exponent += 1.0;
        }
        ticks.retain(|tick| (self.from - 1e-9..=self.to + 1e-9).contains(&tick.log10()));
        ticks
    }
}

/// Draws a row for each strip: a line from the first value to the last, with a mark at each.
pub(super) fn strips(strips: &[ChartStrip], unit: &str) -> Html {
    let values = strips.iter().flat_map(|strip| strip.marks.iter().map(|(_, value)| *value));
    let Some(axis) = LogAxis::from_values(values, 0.0, 100.0) else { return html! {} };
    let x = |value: f64| percent(axis.position(value));
    let ticks = axis.ticks(1.5);
    html! {
        div.rows {
            @for strip in strips {
                span { (strip.label) }
                svg.plot.(strip.style.classes()) {
                    @for tick in &ticks { line.grid x1=(x(*tick)) x2=(x(*tick)) y2="100%" {} }
                    @if let (Some((_, first)), Some((_, last))) = (strip.marks.first(), strip.marks.last()) {
                        line.span x1=(x(*first)) x2=(x(*last)) y1="50%" y2="50%" {}
                        text.value x=(x(*last)) dx="9" y="17" { (format_number(*last)) " " (unit) }
                    }
                    @for (index, (name, value)) in strip.marks.iter().enumerate() {
                        circle.mark cx=(x(*value)) cy="50%" r=(if index == 0 { 6.0 } else { 3.5 }) {
                            title { (strip.label) ": " (name) " " (format_number(*value)) " " (unit) }
                        }
                    }
                }
            }
            span {}
            svg.plot { @for (index, tick) in ticks.iter().enumerate() {
                text.tick.optional[index > 0 && index + 1 < ticks.len()] x=(x(*tick)) y="17" text-anchor="middle" { (format_number(*tick)) }
            } }
        }
    }
}

/// Draws bars from zero, each with its whisker.
pub(super) fn bars(bars: &[ChartBar], unit: &str) -> Html {
    // Bars that are all 0 still show their labels and values.
    let greatest = bars.iter().map(ChartBar::end).fold(f64::MIN_POSITIVE, f64::max);
    let x = |value: f64| percent(100.0 * value / greatest);
    html! {
        div.rows { @for bar in bars {
            span { (bar.label) }
            svg.plot.(bar.style.classes()) {
                rect.bar y="4" width=(x(bar.value)) height="18" rx="3" {}
                @if let Some((low, high)) = bar.interval {
                    g.whisker stroke="currentColor" stroke-width="1.5" {
                        line x1=(x(low)) x2=(x(high)) y1="13" y2="13" {}
                        @for end in [low, high] { line x1=(x(end)) x2=(x(end)) y1="7" y2="19" {} }
                    }
                }
                text.value x=(x(bar.end())) dx="9" y="17" { (format_number(bar.value)) " " (unit) }
            }
        } }
    }
}

/// Draws lines on two logarithmic axes.
pub(super) fn lines(series: &[ChartSeries], x_unit: &str, y_unit: &str) -> Html {
    let points = || series.iter().flat_map(|series| series.points.iter().copied());
    let x = LogAxis::from_values(points().map(|(x, _)| x), LEFT, WIDTH - LEFT - RIGHT);
    let y = LogAxis::from_values(points().map(|(_, y)| y), TOP + HEIGHT, -HEIGHT);
    let (Some(x), Some(y)) = (x, y) else { return html! {} };
    let path = |series: &ChartSeries| {
        let points = series
            .points
            .iter()
            .map(|point| format!("{:.1},{:.1}", x.position(point.0), y.position(point.1)));
        points.collect::<Vec<_>>().join(" ")
    };
    html! {
        ul.legend {
            @for series in series { li.(series.style.classes()) { span.swatch {} (series.label) } }
        }
        svg.plot viewBox=(format!("0 -{ROW} {WIDTH} {}", ROW + TOP + HEIGHT + BELOW)) role="img" {
            (draw_x_axis(&x, TOP + HEIGHT, x_unit))
            @for tick in y.ticks(2.5) {
                line.grid x1=(LEFT) x2=(WIDTH - RIGHT) y1=(y.position(tick)) y2=(y.position(tick)) {}
                text.tick x=(LEFT - 12.0) y=(y.position(tick) + 4.0) text-anchor="end" { (format_number(tick)) }
            }
            text.unit x="8" y="-8" { (y_unit) }
            @for series in series {
                g.(series.style.classes()) {
                    polyline.line points=(path(series)) {}
                    @for point in &series.points {
                        circle.mark cx=(x.position(point.0)) cy=(y.position(point.1)) r="4" {
                            title { (series.label) ": " (format_number(point.1)) " " (y_unit) " at " (format_number(point.0)) " " (x_unit) }
                        }
                    }
                }
            }
        }
    }
}

/// Draws the grid lines, numbers and unit of a horizontal axis.
fn draw_x_axis(axis: &LogAxis, bottom: f64, unit: &str) -> Html {
    html! {
        @for tick in axis.ticks(2.5) {
            line.grid x1=(axis.position(tick)) x2=(axis.position(tick)) y1=(TOP) y2=(bottom) {}
            text.tick x=(axis.position(tick)) y=(bottom + 18.0) text-anchor="middle" { (format_number(tick)) }
        }
        text.unit x=(WIDTH - 4.0) y=(bottom + 18.0) text-anchor="end" { (unit) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn drawn(runs: &[f64]) -> String {
        let bar = ChartBar::from_runs(
            String::from("udp"),
            SeriesStyle { colour_index: 0, is_polled: false },
            runs.to_vec(),
        );
        bars(&[bar.unwrap()], "ms").into_string()
    }

    #[test]
    fn a_whisker_spans_the_runs_and_sets_the_scale() {
        let svg = drawn(&[20.0, 40.0, 10.0]);
        assert!(svg.contains(r#"width="50.00%""#) && svg.contains(r#"x1="25.00%" x2="100.00%""#), "{svg}");
        assert!(!drawn(&[20.0]).contains("whisker"));
    }
}
