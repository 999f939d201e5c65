//! Medians of measurements, and confidence intervals for their ratios.

/// The number of runs that a confidence interval needs.
pub const RUNS_MIN: usize = 5;
/// The number of bootstrap samples.
const SAMPLES: usize = 2000;
/// The fraction of the samples that the interval covers.
const CONFIDENCE: f64 = 0.95;
/// The same fraction for the ratios of paired runs.
const PAIRED_CONFIDENCE: f64 = 0.99;

/// Returns the median. For an even number of values, it is the mean of the middle two.
#[must_use]
pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.sort_by(f64::total_cmp);
    let high = values.get(values.len() / 2).copied()?;
    let low = values.get((values.len() - 1) / 2).copied()?;
    Some(f64::midpoint(low, high))
}

/// A ratio of medians with its 95 % confidence interval.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RatioInterval {
    /// The ratio.
    pub ratio: f64,
    /// The lower bound.
    pub low: f64,
    /// The upper bound.
    pub high: f64,
}

impl RatioInterval {
    /// Returns whether the interval excludes 1.
    #[must_use]
    pub fn is_significant(&self) -> bool {
        self.low > 1.0 || self.high < 1.0
    }

    /// Returns the median of `now` divided by that of `before`, or `None` if either has too few runs.
    #[must_use]
    pub fn from_runs(before: &[f64], now: &[f64]) -> Option<Self> {
        (before.len().min(now.len()) >= RUNS_MIN).then(|| bootstrap(before, now))
    }

    /// Returns the median of the ratios of paired runs, with its interval of 99 %. With few runs, an interval of 95 % misses the true
    /// ratio more often than once in twenty times.
    #[must_use]
    pub fn from_paired_ratios(ratios: &[f64]) -> Self {
        let mut random = XorShift(SEED);
        Self::from_samples(
            median(ratios.to_vec()),
            (0..SAMPLES).filter_map(|_| median(random.draw(ratios))).collect(),
            PAIRED_CONFIDENCE,
        )
    }

    /// Returns `ratio` with the range that holds the middle `confidence` of its bootstrap samples.
    fn from_samples(ratio: Option<f64>, mut samples: Vec<f64>, confidence: f64) -> Self {
        samples.sort_by(f64::total_cmp);
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            clippy::cast_precision_loss,
            reason = "a place in a list"
        )]
        let quantile = |fraction: f64| {
            samples.get((samples.len().saturating_sub(1) as f64 * fraction).round() as usize).copied()
        };
        let tail = (1.0 - confidence) / 2.0;
        Self {
            ratio: ratio.unwrap_or(1.0),
            low: quantile(tail).unwrap_or(0.0),
            high: quantile(1.0 - tail).unwrap_or(f64::INFINITY),
        }
    }
}

/// Returns the interval of the percentile bootstrap (B. Efron, Annals of Statistics 7(1), 1979), which
/// resamples both sets of runs many times. The same runs always give the same interval.
#[must_use]
pub fn bootstrap(before: &[f64], now: &[f64]) -> RatioInterval {
    let mut random = XorShift(SEED);
    let ratio = |before: Vec<f64>, now: Vec<f64>| match (median(before), median(now)) {
        (Some(before), Some(now)) if before != 0.0 => Some(now / before),
        _ => None,
    };
    let ratios = (0..SAMPLES).filter_map(|_| ratio(random.draw(before), random.draw(now))).collect();
    RatioInterval::from_samples(ratio(before.to_vec(), now.to_vec()), ratios, CONFIDENCE)
}

const SEED: u64 = 0x2545_F491_4F6C_DD1D;

/// The random number generator xorshift64* (S. Vigna, ACM Transactions on Mathematical Software 42(4), 2016).
struct XorShift(u64);

impl XorShift {
    fn next(&mut self) -> u64 {
        self.0 ^= self.0 >> 12;
        self.0 ^= self.0 << 25;
        self.0 ^= self.0 >> 27;
        self.0.wrapping_mul(0x2545_F491_4F6C_DD1D) >> 16
    }

    /// Draws as many values as there are, with replacement.
    fn draw(&mut self, values: &[f64]) -> Vec<f64> {
        let count = u64::try_from(values.len()).unwrap_or_default().max(1);
        (0..values.len())
            .filter_map(|_| {
                let index = usize::try_from(self.next() % count).ok()?;
                values.get(index).copied()
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::bootstrap;

    #[test]
    fn what_is_twice_as_long_is_surely_so() {
        let before = [10.0, 10.2, 9.9, 10.1, 10.0, 9.8];
        let twice = before.map(|value| value * 2.0);
        let interval = bootstrap(&before, &twice);
        assert!((interval.ratio - 2.0).abs() < 1e-9, "{interval:?}");
        assert!(interval.low > 1.9 && interval.high < 2.1, "{interval:?}");
        assert!(interval.is_significant());
    }

    #[test]
    fn noise_is_not_sure() {
        let interval = bootstrap(&[10.0, 14.0, 9.0, 12.0, 11.0], &[11.0, 9.5, 13.0, 12.0, 10.0]);
        assert!(!interval.is_significant(), "{interval:?}");
        assert!(interval.low < 1.0 && interval.high > 1.0);
    }
}
