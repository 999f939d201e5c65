//! Compares two reports by the ratios of their figures, with confidence intervals.

use fencelab_base::statistics::{RUNS_MIN, RatioInterval, bootstrap, median};

use super::figures::{FIGURES, FigureDefinition};
use super::report::{FabricReport, LoadKind, MeasuredCase, TransportResults};
use crate::survey::SharedNetwork;
use crate::transport::{TransportKind, WaitMode};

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
