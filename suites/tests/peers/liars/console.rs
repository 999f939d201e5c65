//! A liar that reads a console.

use fencelab_suites::{Action, Class, Property};

use super::{Liar, caught, is_small};

const HASTY: Liar = Liar { name: "fence_hasty", device: "hpe/ilo-mp", needs: ("python3", "python3") };

#[test]
fn takes_a_piece_for_the_whole() {
    let finding = caught(&HASTY, Property::NoFalseStatus, Action::Status, Class::Lie);
    is_small(&finding);
    assert!(finding.fault.starts_with("split-word("), "{}", finding.fault);
}
