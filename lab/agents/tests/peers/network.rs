//! The network of the machine is not blamed on an agent. Each test has a network namespace of its own.

use crate::fixture::{Fixture, Run};

/// Tests `fence_ipmilan` at `::1`, after these commands have set up the network.
fn test_ipv6(fixture: &Fixture, setup: &str, option: &str) -> Run {
    let program = env!("CARGO_BIN_EXE_fencelab");
    fixture.run_command(&mut fixture.shell(&format!(
        "unshare --net --map-root-user sh -ec \"{setup}; '{program}' test fence_ipmilan dell/idrac9 \
         --action status --power on --property reaches-device --call address=ipv6 --fault '' {option}\""
    )))
}

#[test]
fn a_tool_that_ignores_ipv6_on_loopback_is_not_observed() {
    test_ipv6(&Fixture::new(), "ip link set lo up", "--host-network").assert_prints("IPv6 only on loopback");
}

#[test]
fn a_link_local_address_lets_the_case_be_judged() {
    test_ipv6(&Fixture::new(), "ip link set lo up; ip address add fe80::1/64 dev lo", "--host-network")
        .assert_success();
}

#[test]
fn an_isolated_agent_does_not_depend_on_the_addresses_of_the_machine() {
    test_ipv6(&Fixture::new(), "true", "").assert_success();
}
