//! The figures of a run.

use fencelab_suites::stopwatch::RunTiming;

/// The way in which a figure is compared.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FigureKind {
    Count,
    Time,
    /// A time that is only shown.
    Shown,
}

/// A measured quantity, which is a column of the table.
pub struct BenchFigure {
    pub name: &'static str,
    pub kind: FigureKind,
    pub value_of: fn(&RunTiming) -> Option<f64>,
}

/// The time at which the agent reported success.
pub const ANSWER_TIME: BenchFigure = BenchFigure::new("said", FigureKind::Time, |run| Some(run.said));

/// The time from the plug being off until the agent says so. Less of it is not better.
pub const MARGIN: BenchFigure =
    BenchFigure::new("margin", FigureKind::Shown, |run| Some(run.said - run.truly_off?));

/// All figures, in the order in which they are compared.
pub static FIGURES: [BenchFigure; 10] = [
    BenchFigure::new("requests", FigureKind::Count, |run| Some(run.requests.into())),
    BenchFigure::new("unanswered", FigureKind::Count, |run| Some(run.unanswered.into())),
    BenchFigure::new("attempts", FigureKind::Count, |run| Some(run.attempts.into())),
    BenchFigure::new("logins", FigureKind::Count, |run| run.logins.map(f64::from)),
    BenchFigure::new("programs", FigureKind::Count, |run| run.programs.map(f64::from)),
    BenchFigure::new("truly off", FigureKind::Time, |run| run.truly_off),
    ANSWER_TIME,
    MARGIN,
    BenchFigure::new("node back", FigureKind::Time, |run| run.node_back),
    BenchFigure::new("processor", FigureKind::Shown, |run| run.processor),
];

/// Returns the figures that decide a comparison.
pub fn judged() -> impl Iterator<Item = &'static BenchFigure> {
    FIGURES.iter().filter(|figure| figure.kind != FigureKind::Shown)
}

impl BenchFigure {
    const fn new(name: &'static str, kind: FigureKind, value_of: fn(&RunTiming) -> Option<f64>) -> Self {
        BenchFigure { name, kind, value_of }
    }

    /// Returns its name in JSON and after `--tolerance`.
    pub fn key(&self) -> String {
        self.name.replace(' ', "-")
    }

    pub fn with_unit(&self, value: f64) -> String {
        if self.kind == FigureKind::Count { value.to_string() } else { format!("{value:.2} s") }
    }
}
