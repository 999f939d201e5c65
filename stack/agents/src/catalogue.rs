//! The list of all agents, and how one is found by its name.

use std::sync::LazyLock;

use crate::{agent::Agent, console, ilo, invocation::AgentName, ipmilan, redfish, snmp, virt};

/// A group of agents that share a protocol: their names, and a function that describes each.
struct Family {
    names: &'static [AgentName],
    agent: fn(&str) -> Option<Agent>,
}

const FAMILIES: &[Family] = &[
    Family { names: ipmilan::NAMES, agent: ipmilan::agent },
    Family { names: snmp::NAMES, agent: snmp::agent },
    Family { names: console::NAMES, agent: console::agent },
    Family { names: redfish::NAMES, agent: redfish::agent },
    Family { names: ilo::NAMES, agent: ilo::agent },
    Family { names: virt::NAMES, agent: virt::agent },
];

/// Returns the agent of this name.
pub(crate) fn find_agent(name: &str) -> Option<Agent> {
    FAMILIES.iter().find_map(|family| (family.agent)(name))
}

/// Returns the names of all agents.
pub fn names() -> &'static [AgentName] {
    static NAMES: LazyLock<Vec<AgentName>> =
        LazyLock::new(|| FAMILIES.iter().flat_map(|family| family.names).copied().collect());
    &NAMES
}
