//! What the report of a run on hardware says about its subject and its plan.

use crate::support::rack::{ONE_OFF, TestRack};
use crate::support::time::in_virtual_time;

#[test]
fn a_narrowed_plan_names_the_node_and_is_not_called_safe() {
    in_virtual_time(|| {
        let rack = TestRack::new();

        rack.expect(
            &rack.plan(&format!("{ONE_OFF} --json report.json")),
            0,
            "on node1 through pdu (hardware)",
        );

        let answer = rack.read_json("report.json")["answer"].to_string();
        assert!(answer.contains("on node1 through pdu (hardware): PASSED."), "{answer}");
        assert!(answer.contains("that you chose"), "{answer}");
    });
}
