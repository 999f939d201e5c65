//! `--tolerance`: what a figure may grow by before it is worse.

use std::str::FromStr;
use std::time::Duration;

use super::figures::{self, BenchFigure, FigureKind};
use super::file::SeriesClock;

/// By default a time may grow by this share, within the two bounds below, which are seconds.
const DEFAULT_SHARE: f64 = 0.05;
const DEFAULT_MIN: f64 = 0.01;
const DEFAULT_MAX: f64 = 0.1;

/// One value of `--tolerance`.
#[derive(Clone, Debug)]
pub struct Tolerance {
    /// Without it, it applies to each figure that the amount fits.
    figure: Option<&'static str>,
    amount: Amount,
}

#[derive(Clone, Copy, Debug)]
enum Amount {
    Time(Duration),
    Count(u32),
    Percent(f64),
}

/// The growth that one figure is allowed.
#[derive(Clone, Copy)]
pub(super) struct Allowance {
    /// More than this is worse.
    pub(super) growth: f64,
    /// The result is undecided if noise can hide more than this.
    pub(super) doubt: f64,
}

impl Allowance {
    /// A tolerance that names the figure wins over others, and a later one over an earlier one.
    pub(super) fn new(given: &[Tolerance], figure: &BenchFigure, before: f64, clock: SeriesClock) -> Self {
        let fitting = given
            .iter()
            .filter(|it| it.figure.is_none_or(|name| name == figure.name) && it.amount.fits(figure));
        let growth = match fitting.max_by_key(|it| it.figure.is_some()).map(|it| it.amount) {
            Some(Amount::Time(time)) => time.as_secs_f64(),
            Some(Amount::Count(count)) => count.into(),
            Some(Amount::Percent(percent)) => before * percent / 100.0,
            None if figure.kind == FigureKind::Count => 0.0,
            None => {
                // Two machines differ by more than the upper bound in real time.
                let most = if clock == SeriesClock::Real { f64::INFINITY } else { DEFAULT_MAX };
                return Allowance {
                    growth: (before * DEFAULT_SHARE).clamp(DEFAULT_MIN, most),
                    doubt: DEFAULT_MAX,
                };
            }
        };
        Allowance { growth, doubt: growth }
    }
}

impl Amount {
    fn parse(text: &str) -> Option<Self> {
        if let Some(number) = text.strip_suffix('%') {
            let percent: f64 = number.trim().parse().ok()?;
            return (percent.is_finite() && percent >= 0.0).then_some(Amount::Percent(percent));
        }
        match text.parse() {
            Ok(0) => Some(Amount::Percent(0.0)),
            Ok(count) => Some(Amount::Count(count)),
            Err(_) => fencelab_devices::duration::parse(text).ok().map(Amount::Time),
        }
    }

    fn fits(self, figure: &BenchFigure) -> bool {
        match self {
            Amount::Time(_) => figure.kind == FigureKind::Time,
            Amount::Count(_) => figure.kind == FigureKind::Count,
            Amount::Percent(_) => true,
        }
    }
}

impl FromStr for Tolerance {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        const ADVICE: &str = "write a time (500ms or said=2s), a percentage (10%), or the \
             name of a counter with a number (requests=2)";
        let Some((key, amount)) = text.split_once('=') else {
            let amount = Amount::parse(text).filter(|amount| !matches!(amount, Amount::Count(_)));
            return Ok(Tolerance { figure: None, amount: amount.ok_or(ADVICE)? });
        };

        let Some(figure) = figures::judged().find(|figure| figure.key() == key) else {
            let known = Vec::from_iter(figures::judged().map(BenchFigure::key)).join(", ");
            return Err(format!("no figure is called `{key}`; use one of {known}"));
        };
        let amount = Amount::parse(amount).filter(|amount| amount.fits(figure)).ok_or(ADVICE)?;
        Ok(Tolerance { figure: Some(figure.name), amount })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::speed::figures::{ANSWER_TIME, FIGURES};

    fn growth(given: &str, figure: &BenchFigure, before: f64) -> f64 {
        let given = Vec::from_iter(given.split_terminator(',').map(|text| text.parse().unwrap()));
        Allowance::new(&given, figure, before, SeriesClock::Virtual).growth
    }

    #[test]
    fn by_default_a_long_action_may_grow_by_only_100_ms() {
        assert_eq!([0.0, 1.0, 40.0].map(|before| growth("", &ANSWER_TIME, before)), [0.01, 0.05, 0.1]);
    }

    #[test]
    fn a_time_allows_no_further_request() {
        assert_eq!(growth("5s", &FIGURES[0], 10.0), 0.0);
    }

    #[test]
    fn a_named_figure_wins() {
        assert_eq!(growth("requests=2,50%", &FIGURES[0], 10.0), 2.0);
        assert_eq!(growth("requests=2,50%", &ANSWER_TIME, 10.0), 5.0);
    }

    #[test]
    fn an_amount_that_is_unclear_is_refused() {
        for text in ["", "5", "-1%", "inf%", "NaN%", "said=5", "logins=1s", "margin=1s", "=1s"] {
            assert!(text.parse::<Tolerance>().is_err(), "{text}");
        }
    }
}
