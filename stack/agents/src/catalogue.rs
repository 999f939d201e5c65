//! The list of all agents, and how one is found by its name.

use std::sync::LazyLock;

use crate::{agent::AgentDescription, console, ilo, invocation::AgentName, ipmilan, redfish, snmp, virt};

/// A group of agents that share a protocol: their names, and a function that describes each.
struct ProtocolFamily {
    names: &'static [AgentName],
    agent: fn(&str) -> Option<AgentDescription>,
}

const FAMILIES: &[ProtocolFamily] = &[
    ProtocolFamily { names: ipmilan::NAMES, agent: ipmilan::agent },
    ProtocolFamily { names: snmp::NAMES, agent: snmp::agent },
    ProtocolFamily { names: console::NAMES, agent: console::agent },
    ProtocolFamily { names: redfish::NAMES, agent: redfish::agent },
    ProtocolFamily { names: ilo::NAMES, agent: ilo::agent },
    ProtocolFamily { names: virt::NAMES, agent: virt::agent },
];

/// Returns the agent of this name.
pub(crate) fn find_agent(name: &str) -> Option<AgentDescription> {
    FAMILIES.iter().find_map(|family| (family.agent)(name))
}

/// Returns the names of all agents.
pub fn names() -> &'static [AgentName] {
    static NAMES: LazyLock<Vec<AgentName>> =
        LazyLock::new(|| FAMILIES.iter().flat_map(|family| family.names).copied().collect());
    &NAMES
}
