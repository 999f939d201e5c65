//! Weighs the differences in time. A unit that is only slower than its description still fits it.

use fencelab_devices::replay::Timeline;
use fencelab_devices::{DeviceSpec, duration};
use fencelab_player::NamedTranscript;
use fencelab_player::answer_times;

use super::comparison::{Comparison, DifferenceWeight};

/// Returns the weight of a difference in the power at a line. The read that shows the new power is compared
/// too, so a device that ends in another state still differs.
pub(super) fn weigh_power(timeline: Option<&Timeline>, line: usize) -> DifferenceWeight {
    if timeline.is_some_and(|timeline| timeline.is_still_switching(line)) {
        DifferenceWeight::Detail
    } else {
        DifferenceWeight::Switching
    }
}

/// Adds a detail if the slowest kind of answer took more than twice as long as described. A description
/// without answer times claims nothing about them.
pub(super) fn compare_answers(spec: &DeviceSpec, named: &NamedTranscript, comparison: &mut Comparison) {
    let described = spec.plant.answers.longest();
    if comparison.is_other_vendor || described.is_zero() {
        return;
    }

    let recorded = answer_times::measure(std::slice::from_ref(named)).longest();
    if recorded > 2 * described {
        let [recorded, described] = [recorded, described].map(duration::format);
        comparison.add_difference(DifferenceWeight::Detail, None, "the response time", recorded, described);
    }
}
