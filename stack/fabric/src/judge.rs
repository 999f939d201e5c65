//! Decides what a report means: what RDMA gains, which token timeout to use, which host stands out, and whether the
//! fabric is worse than a baseline. It reads only reports, so a stored one gets the same verdicts as a new one.

mod answer;
mod baseline_notes;
mod change;
mod comparison;
mod every_run;
mod evidence;
mod gains;
mod gate;
mod key_comparison;
mod key_figures;
mod loss;
mod matrix;
mod measured;
mod need;
mod need_gain;
mod pair_comparison;
mod pair_figures;
mod place;
mod ports;
mod replay;
mod selection;
mod settling;
mod verdict;
mod wording;

pub use answer::FabricAnswer;
pub use change::FabricChange;
pub use comparison::BaselineComparison;
pub use evidence::{TimeoutEvidence, TimeoutRuns, noise};
pub use gains::{RdmaGains, describe_plan};
pub use gate::FabricGate;
pub use key_comparison::KeyComparison;
pub use key_figures::{KEY_FIGURES, KeyFigure, KeyKind, TimeStatistic};
pub use matrix::{HostMatrix, MatrixCell};
pub use need_gain::{NeedGain, SideResult};
pub use replay::replayed_case;
pub use selection::{groups, has_same_load, leading_transports, same_case, shared_cases};
pub use settling::never_settled;
pub use verdict::{FabricVerdict, TransportVerdict};
pub use wording::{describe, describe_load, format_number, format_seconds, format_size};

use selection::busy_warning;

#[cfg(test)]
mod tests {
    use crate::bench::FabricReport;

    /// Returns a stored report in version 1.4 of the format.
    pub(super) fn stored_report() -> FabricReport {
        serde_json::from_str(include_str!("../tests/data/report-1.4.json")).unwrap()
    }
}
