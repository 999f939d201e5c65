//! Compares two reports by the ratios of their figures, with confidence intervals.

use super::figures::{FIGURES, FigureDefinition};
use super::report::{FabricReport, LoadKind, MeasuredCase, TransportResults, median};
use crate::survey::SharedNetwork;
use crate::transport::{TransportKind, WaitMode};

/// The number of runs that a confidence interval needs.
pub(crate) const RUNS_MIN: usize = 5;
/// The number of bootstrap samples.
const SAMPLES: usize = 2000;
/// The fraction of the samples that the interval covers.
const CONFIDENCE: f64 = 0.95;
/// The same fraction for the ratios of paired runs.
const PAIRED_CONFIDENCE: f64 = 0.99;

/// The comparison of one figure of one case in two reports.
#[derive(Clone, Debug, PartialEq)]
pub struct FigureComparison {
    /// The transport.
    pub kind: TransportKind,
    /// Its name for people, with the way of waiting.
    pub title: String,
    /// How messages are awaited.
    pub waiting: WaitMode,
    /// The load.
    pub load: LoadKind,
    /// The size of a message in bytes.
    pub bytes: usize,
    /// The load that is offered to a ring.
    pub offer: Option<String>,
    /// The figure that is compared.
    pub figure: &'static FigureDefinition,
    /// Its median in the earlier report.
    pub before: f64,
    /// Its median in the new report.
    pub now: f64,
    /// The new median divided by the earlier one. It has no meaning if that is 0.
    pub ratio: RatioInterval,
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
}

/// Compares all figures that both reports have.
///
/// # Errors
/// The reports are not comparable, or one has too few runs.
pub fn compare(before: &FabricReport, now: &FabricReport) -> Result<Vec<FigureComparison>, String> {
    let cases = comparable_cases(before, now)?;
    Ok(cases.into_iter().flat_map(|(transport, old, new)| compare_case(transport, old, new)).collect())
}

/// A transport of the new report, with a case of the earlier report and the same case of the new one.
type CasePair<'a> = (&'a TransportResults, &'a MeasuredCase, &'a MeasuredCase);

/// Returns the cases that both reports have, or why the reports cannot be compared.
pub(crate) fn comparable_cases<'a>(
    before: &'a FabricReport,
    now: &'a FabricReport,
) -> Result<Vec<CasePair<'a>>, String> {
    let is_known = |report: &FabricReport| matches!(report.fabric.split('.').next(), Some("1" | "2"));
    if !is_known(before) || !is_known(now) {
        return Err(format!(
            "the reports have incompatible format versions, {} and {}",
            before.fabric, now.fabric
        ));
    }
    let mut comparisons = Vec::new();
    // The title of a transport that the baseline has measured only on other networks.
    let mut moved_title = None;
    for new in &now.transports {
        let Some(old) = before.counterpart(now, new) else {
            let is_same_transport =
                |old: &TransportResults| old.kind == new.kind && old.waiting == new.waiting;
            if new.has_figures() && before.transports.iter().any(is_same_transport) {
                moved_title = Some(new.title());
            }
            continue;
        };
        if old.has_figures() && new.has_figures() {
            check_same_kind(new.kind, before.emulated(old), now.emulated(new))?;
        }
        for case in &new.cases {
            let old_case = old
                .cases
                .iter()
                .find(|old| old.load == case.load && old.bytes == case.bytes && old.offer == case.offer);
            if let Some(old_case) = old_case {
                let runs = old_case.runs.len().min(case.runs.len());
                if runs >= RUNS_MIN {
                    comparisons.push((new, old_case, case));
                } else if before.settings.repeat.min(now.settings.repeat) < RUNS_MIN {
                    // Otherwise runs have failed, which must not keep the rest from being compared.
                    return Err(format!(
                        "{runs} runs are too few to compare; measure both the baseline \
                         and this run with --repeat {RUNS_MIN} or more"
                    ));
                }
            }
        }
    }
    match moved_title {
        Some(title) if comparisons.is_empty() => Err(format!(
            "{title}: the baseline was measured on another interface, so nothing can be compared"
        )),
        _ => Ok(comparisons),
    }
}

impl FabricReport {
    /// Finds the results of the same transport, way of waiting and network as `new` has in the report `now`.
    #[must_use]
    pub fn counterpart(&self, now: &Self, new: &TransportResults) -> Option<&TransportResults> {
        // Where a report has several networks, the name of the interface or of the port tells them apart.
        self.transports.iter().filter(|old| old.kind == new.kind && old.waiting == new.waiting).find(|old| {
            (old.network.is_none() && new.network.is_none())
                || network_name(self, old) == network_name(now, new)
                || subnet(self, old).is_some_and(|it| subnet(now, new) == Some(it))
                || (new.kind.is_rdma() && is_same_infiniband(self.network(old), now.network(new)))
        })
    }
}

/// Hosts may name their interfaces differently, so a run that begins with another host has only the subnet in common.
fn subnet<'a>(report: &'a FabricReport, transport: &TransportResults) -> Option<&'a str> {
    let subnet = report.network(transport)?.subnet.as_deref()?;
    // Two cards of a host can share a subnet.
    let mut networks = report.networks.iter().filter(|network| network.subnet.as_deref() == Some(subnet));
    networks.nth(1).is_none().then_some(subnet)
}

/// Returns whether two networks are on the same InfiniBand port, and at least one of them lacks its IPoIB.
fn is_same_infiniband(one: Option<&SharedNetwork>, other: Option<&SharedNetwork>) -> bool {
    let port = |network: &SharedNetwork| network.ends.first().map(|end| (end.device.clone(), end.port));
    one.zip(other).is_some_and(|(one, other)| {
        one.subnet.is_none() != other.subnet.is_none() && port(one) == port(other)
    })
}

/// Returns the name of the interface, or else of the network, on which a transport was measured.
fn network_name(report: &FabricReport, transport: &TransportResults) -> Option<String> {
    match report.interface(transport) {
        Some(interface) => Some(interface.name.clone()),
        None => report.network(transport).map(SharedNetwork::name),
    }
}

/// Compares each figure that the old and the new runs of a case both have.
fn compare_case(
    transport: &TransportResults,
    old: &MeasuredCase,
    new: &MeasuredCase,
) -> Vec<FigureComparison> {
    let mut comparisons = Vec::new();
    for figure in FIGURES {
        let old_values = old.values(figure.name);
        let new_values = new.values(figure.name);
        let (Some(before), Some(now)) = (median(old_values.clone()), median(new_values.clone())) else {
            continue;
        };
        if before == 0.0 && now == 0.0 {
            continue;
        }
        comparisons.push(FigureComparison {
            kind: transport.kind,
            title: transport.full_title(),
            waiting: transport.waiting,
            load: new.load,
            bytes: new.bytes,
            offer: new.offer.clone(),
            figure,
            before,
            now,
            ratio: bootstrap(&old_values, &new_values),
        });
    }
    comparisons
}

/// Refuses to compare emulated results with those of hardware.
fn check_same_kind(kind: TransportKind, before: Option<String>, now: Option<String>) -> Result<(), String> {
    match (before, now) {
        (None, None) | (Some(_), Some(_)) => Ok(()),
        (Some(why), None) => Err(format!(
            "{kind}: the baseline is emulated ({why}), but this run used hardware. \
             Emulated and hardware results cannot be compared"
        )),
        (None, Some(why)) => Err(format!(
            "{kind}: this run is emulated ({why}), but the baseline used hardware. \
             Emulated and hardware results cannot be compared"
        )),
    }
}

/// Returns the interval of the percentile bootstrap (B. Efron, Annals of Statistics 7(1), 1979), which
/// resamples both sets of runs many times. The same runs always give the same interval.
fn bootstrap(before: &[f64], now: &[f64]) -> RatioInterval {
    let mut random = XorShift(SEED);
    let ratio = |before: Vec<f64>, now: Vec<f64>| match (median(before), median(now)) {
        (Some(before), Some(now)) if before != 0.0 => Some(now / before),
        _ => None,
    };
    let ratios = (0..SAMPLES).filter_map(|_| ratio(random.draw(before), random.draw(now))).collect();
    RatioInterval::from_samples(ratio(before.to_vec(), now.to_vec()), ratios, CONFIDENCE)
}

impl RatioInterval {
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
