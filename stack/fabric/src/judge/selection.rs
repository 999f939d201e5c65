//! Chooses the transports and the cases of a report that a verdict is about.

use super::key_figures::KeyFigure;
use crate::bench::{FabricReport, MeasuredCase, TransportResults};
use crate::measure::MachineEnvironment;
use crate::transport::NodeId;

/// The share of busy processors below which other work does not disturb a benchmark.
const QUIET: f64 = 0.1;

/// Splits the transports into those on hardware and the emulated ones, the latter with the reason. The two
/// never share a table.
pub fn groups(report: &FabricReport) -> Vec<(Option<String>, Vec<&TransportResults>)> {
    let mut groups: Vec<(Option<String>, Vec<&TransportResults>)> = Vec::new();
    for tested in report.transports.iter().filter(|tested| tested.unavailable.is_none()) {
        let emulated = report.emulated(tested);
        let same = groups.iter_mut().find(|(why, _)| why.is_some() == emulated.is_some());
        match same {
            Some((_, group)) => group.push(tested),
            None => groups.push((emulated, vec![tested])),
        }
    }
    groups.sort_by_key(|(why, _)| why.is_some());
    groups
}

/// Returns the transports that the answer is about: those on hardware, or else the emulated ones.
pub fn leading_transports(report: &FabricReport) -> Vec<&TransportResults> {
    let mut groups = groups(report).into_iter().map(|(_, group)| group);
    groups.find(|group| group.iter().any(|tested| tested.has_figures())).unwrap_or_default()
}

/// Returns whether two cases have the same load, size and variant.
pub fn has_same_load(a: &MeasuredCase, b: &MeasuredCase) -> bool {
    a.load == b.load && a.bytes == b.bytes && a.offer == b.offer
}

/// Finds the case of a transport with the load and the size of `model`.
pub fn same_case<'a>(tested: &'a TransportResults, model: &MeasuredCase) -> Option<&'a MeasuredCase> {
    tested.cases.iter().find(|case| has_same_load(case, model))
}

/// Chooses one load for a key figure, and returns each transport that has measured it.
pub fn shared_cases<'a>(
    key: &KeyFigure,
    transports: &[&'a TransportResults],
) -> Vec<(&'a TransportResults, &'a MeasuredCase)> {
    let Some(model) = key.choose(transports.iter().flat_map(|tested| &tested.cases)) else {
        return Vec::new();
    };
    transports.iter().filter_map(|&tested| Some((tested, same_case(tested, model)?))).collect()
}

fn is_quiet(machine: &MachineEnvironment) -> bool {
    let processors = f64::from(u32::try_from(machine.processors).unwrap_or(u32::MAX));
    machine.others_busy.is_some_and(|load| load <= QUIET * processors)
}

/// Returns whether the machines of some nodes are known to have been idle.
pub(super) fn are_idle(report: &FabricReport, nodes: &[NodeId]) -> bool {
    nodes.iter().all(|node| report.environments.get(*node).is_some_and(is_quiet))
}

/// Returns a warning if other programs kept a machine busy.
pub(super) fn busy_warning(report: &FabricReport) -> Option<String> {
    let loads = report.environments.iter().filter_map(|machine| Some((machine, machine.others_busy?)));
    let (machine, load) =
        loads.filter(|(machine, _)| !is_quiet(machine)).max_by(|(_, a), (_, b)| a.total_cmp(b))?;
    Some(format!(
        "The machine was busy: other programs used {load:.1} of the {} processors of \
         {}. An idle machine gives better and steadier figures.",
        machine.processors, machine.host
    ))
}
