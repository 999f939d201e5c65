//! What the report of a run on hardware says about its subject and its plan.

use crate::support::rack::{GIVES_UP, ONE_OFF, TestRack};
use crate::support::time::in_virtual_time;

#[test]
fn a_narrowed_plan_names_the_node_and_is_undecided() {
    in_virtual_time(|| {
        let rack = TestRack::new();

        rack.expect(
            &rack.plan(&format!("{ONE_OFF} --json report.json")),
            0,
            "on node1 through pdu (hardware)",
        );

        let answer = rack.read_json("report.json")["answer"].to_string();
        assert!(answer.contains("on node1 through pdu (hardware): UNDECIDED."), "{answer}");
        assert!(answer.contains("the options have left out cases"), "{answer}");
    });
}

#[test]
fn the_whole_plan_decides_and_its_cases_are_counted_in_one_way() {
    in_virtual_time(|| {
        let rack = TestRack::for_agent("fence_ipmilan");
        let options = format!("node1 --agent builtin:fence_ipmilan {GIVES_UP} --json report.json");
        let plan = rack.expect(&format!("lab plan {options}"), 0, "Plan id");
        let numbers = plan.lines().filter_map(|line| line.split_whitespace().next()?.parse::<u64>().ok());
        let cases = numbers.max().unwrap();

        let text = rack.expect(&rack.plan(&options), 0, "on node1 through bmc (hardware): SAFE.");

        assert!(text.contains(&format!("{cases} of {cases} cases in the plan")), "{text}");
        assert_eq!(rack.read_json("report.json")["cases"], cases);
    });
}
