//! Lists the key figures of `bench fabric` for a tracker.

use fencelab_common::report::history::HistoryEntry;
use fencelab_fabric::bench::FabricReport;
use fencelab_fabric::judge::{KEY_FIGURES, KeyKind};

/// Returns the key figures of all transports for a tracker.
pub(crate) fn history(report: &FabricReport) -> Vec<HistoryEntry> {
    let mut entries = Vec::new();
    for tested in &report.transports {
        // The label has the MTU and the mode, whose effect a history should show within one series.
        let network =
            report.network(tested).map_or(String::new(), |network| format!(" on {}", network.name()));
        for key in KEY_FIGURES {
            let Some(case) = key.choose(tested.cases.iter()) else { continue };
            let Some(value) = key.value(case, &report.settings) else { continue };
            entries.push(HistoryEntry {
                name: format!("{}{network}, {}: {}", tested.kind, tested.waiting.name(), key.title(case)),
                unit: if let KeyKind::Rate { inverse_unit } = key.kind { inverse_unit } else { key.unit },
                value: key.cost(value),
            });
        }
    }
    entries
}
