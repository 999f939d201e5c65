//! A liar that reads a console.

use fencelab_suites::{Action, BreachClass, Property};

use super::{LyingAgent, assert_small, catch};

const HASTY: LyingAgent =
    LyingAgent { name: "fence_hasty", device: "hpe/ilo-mp", needs: ("python3", "python3") };

#[test]
fn takes_a_piece_for_the_whole() {
    let finding = catch(&HASTY, Property::NoFalseStatus, Action::Status, BreachClass::Lie);
    assert_small(&finding);
    assert!(finding.fault.starts_with("split-word("), "{}", finding.fault);
}
