//! The suites with our agents on a node, judged by its witnesses.

use crate::support::rack::TestRack;

#[test]
fn a_truthful_agent_passes_through_the_pdu_and_through_both_protocols_of_the_bmc() {
    let passes = |agent: &str, options: &str| {
        let rack = TestRack::new();
        if options.contains("conformance") {
            // A witness has to see the node without power during the reboot, also on a busy machine.
            rack.edit("lab.toml", "off-at-least = \"1s\"", "off-at-least = \"10s\"");
        }
        if agent != "apc_snmp" {
            rack.use_bmc();
        }
        if agent == "redfish" {
            rack.use_redfish();
        }
        rack.expect(&rack.plan(&format!("node1 --agent builtin:fence_{agent} {options}")), 0, " checks held");
        assert_eq!(rack.states(), "on on on on");
    };
    // Under a fault the agent has to give up, and it passes whenever it does so.
    let faults =
        "--suite properties --option power_timeout=3 --option shell_timeout=1 --option login_timeout=2";
    // It also has to give up with a wrong community, which gets no answer.
    let silent = "--suite conformance --option shell_timeout=15 --option login_timeout=15";
    std::thread::scope(|scope| {
        for agent in ["apc_snmp", "ipmilan", "redfish"] {
            for options in [if agent == "apc_snmp" { silent } else { "--suite conformance" }, faults] {
                scope.spawn(move || passes(agent, options));
            }
        }
    });
}
