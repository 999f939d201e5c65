//! The metadata names each agent and its aliases.

use fencelab_agents::names;

use crate::support::ours;

#[test]
fn the_root_names_the_agent_and_its_fellows() {
    for agent in names() {
        let xml = ours(agent.name);
        assert!(xml.contains(&format!("<resource-agent name=\"{}\"", agent.name)), "{xml}");
        let fellows = match agent.name {
            "fence_apc_snmp" | "fence_tripplite_snmp" | "fence_ilo" | "fence_ilo2" => 1,
            "fence_ilo_ssh" | "fence_ilo3_ssh" | "fence_ilo4_ssh" | "fence_ilo5_ssh" => 3,
            _ if agent.description.contains("IPMI") => 6,
            _ => 0,
        };
        assert_eq!(xml.matches("<symlink ").count(), fellows, "{}", agent.name);
    }
}
