//! The agents without a defect must have no findings in any suite.

use super::*;

#[test]
fn every_action_works_on_healthy_devices() {
    for speaks in [AgentProtocol::Ipmi, AgentProtocol::Snmp] {
        assert_clean(&plan(speaks, &mutation::sound(speaks), Suite::Conformance));
    }
}

/// Plays `FENCELAB_MUTANT_CASES` cases for each seed, from `FENCELAB_MUTANT_SEED` on. The default is short.
#[test]
fn no_property_is_broken() {
    let cases = from_environment("FENCELAB_MUTANT_CASES", 1000);
    let first = from_environment("FENCELAB_MUTANT_SEED", 1);
    for seed in first..first + 2 {
        for speaks in [AgentProtocol::Ipmi, AgentProtocol::Snmp] {
            let mut plan = plan(speaks, &mutation::sound(speaks), Suite::Properties);
            (plan.seed, plan.cases) = (seed, Some(cases));
            assert_clean(&plan);
        }
    }
}
