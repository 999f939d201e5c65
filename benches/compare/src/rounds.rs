//! Decides whether a noisy measurement needs more rounds.

/// The number of rounds by which one side of the target must lead.
const DECISIVE_LEAD: usize = 5;

/// Returns whether the rounds show on which side of a target their median lies.
///
/// This is a sequential sign test. It treats both sides alike, so it does not repeat a measurement until it passes.
pub fn is_decided(values: &[f64], target: f64) -> bool {
    let above = values.iter().filter(|value| **value > target).count();
    above.abs_diff(values.len() - above) >= DECISIVE_LEAD
}

#[cfg(test)]
mod tests {
    use super::is_decided;

    #[test]
    fn a_narrow_result_needs_more_rounds_on_either_side_of_the_target() {
        let values = [1.0, 2.0, 3.0, 4.0, 5.0, 6.0, 7.0];
        let decided = [0.5, 1.5, 2.5, 5.5, 6.5, 7.5].map(|target| is_decided(&values, target));
        assert_eq!(decided, [true, true, false, false, true, true]);
    }
}
