//! The rule for addresses that cannot work, or that die with the node which they are to fence.

use std::collections::BTreeMap;
use std::net::IpAddr;

use fencelab_base::address::split_port;

use super::RuleContext;
use crate::agents::{HardwareKind, known_agent};
use crate::finding::{CheckFinding, FindingKind};
use crate::fix::ConfigChange;
use crate::setup::DeviceCandidate;

/// The agents for web services that append `ipport` even to an address with a port.
const APPEND_PORT: [&str; 5] =
    ["fence_cisco_ucs", "fence_pve", "fence_rhevm", "fence_vmware_rest", "fence_vmware_soap"];

pub(super) fn unusable(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let hosts = node_hosts(context);
    let mut findings = Vec::new();
    for plan in context.plans {
        for candidate in plan.used() {
            let flaw = wrong_form(candidate).or_else(|| wrong_number(candidate)).map(str::to_owned);
            let Some(flaw) = flaw.or_else(|| belongs_to_node(&hosts, candidate, plan.name)) else {
                continue;
            };

            // The value is not quoted, because a URL or a typing error can hold a password.
            let (id, option) = (candidate.id(), candidate.address_option());
            let finding =
                CheckFinding::new(FindingKind::UnusableAddress, format!("The {option} of {id} {flaw}."));
            findings.push(finding.devices([id]).fixed_by([ConfigChange::option(id, option, "ADDRESS")]));
        }
    }
    findings
}

fn wrong_form(candidate: &DeviceCandidate<'_>) -> Option<&'static str> {
    let agent = candidate.device.agent.as_str();
    let value = candidate.device.parameters.get(candidate.address_option())?.trim();
    let is_placeholder = value.contains(['<', '$', '{', '*']) || value == "lrm://";
    // VMware's tools take a URL, and an unknown agent may do so too.
    let may_take_url = match candidate.plugin {
        Some(_) => candidate.hardware != HardwareKind::Bmc,
        None => agent == "fence_vmware" || known_agent(agent).is_none(),
    };
    if is_placeholder || may_take_url {
        return None;
    }

    if value.contains("://") {
        return Some("is a URL, but the agent needs only the host's name or address");
    }
    if value.contains('/') {
        return Some("has a prefix length or a path, but the agent needs only the host's name or address");
    }
    if value.contains([' ', ',', ';']) {
        return Some("has several words, but the agent needs one host name or address");
    }

    let appends_port = APPEND_PORT.contains(&agent)
        || ["lanplus", "community", "ssh"].iter().any(|option| candidate.options.takes(option));
    let has_port = !value.starts_with('[') && matches!(split_port(value), Some((_, Some(_))));
    (has_port && appends_port)
        .then_some("includes a port number, but this agent expects that in the option ipport")
}

fn wrong_number(candidate: &DeviceCandidate<'_>) -> Option<&'static str> {
    let address = candidate.address?;
    let host = host_of(address);
    let numbers: Vec<u64> =
        host.split('.').map(|part| part.parse().ok()).collect::<Option<_>>().unwrap_or_default();
    if numbers.len() > 1 && (numbers.len() != 4 || numbers.iter().any(|number| *number > 255)) {
        return Some("is not a valid IPv4 address");
    }

    let ip = host.parse::<IpAddr>().ok();
    let is_hardware = matches!(candidate.hardware, HardwareKind::Bmc | HardwareKind::Pdu);
    if is_hardware
        && ip.is_some_and(|ip| ip.is_unspecified() || ip.is_multicast() || ip == IpAddr::from([255; 4]))
    {
        return Some("is not the address of a single host");
    }

    // Another port suggests a tunnel or a virtual BMC.
    let may_be_local = host != address || candidate.options.explicit("ipport").is_some();
    let is_loopback = host.eq_ignore_ascii_case("localhost") || ip.is_some_and(|ip| ip.is_loopback());
    (is_loopback && is_hardware && !may_be_local)
        .then_some("is a loopback address, so the agent contacts the node that runs it, and not the device")
}

fn belongs_to_node(
    hosts: &BTreeMap<String, &str>,
    candidate: &DeviceCandidate<'_>,
    target: &str,
) -> Option<String> {
    // Intel's AMT shares the address of its host, and keeps it while the host is off.
    if candidate.device.agent.starts_with("fence_amt") {
        return None;
    }

    let owner = *hosts.get(&canonical(host_of(candidate.address?)))?;
    if owner == target {
        return Some(format!(
            "is the address of {target} itself, so nothing will answer at that address once {target} has failed"
        ));
    }

    // A node can be the hypervisor of another one, or serve a virtual BMC for it.
    if candidate.hardware != HardwareKind::Bmc || candidate.options.explicit("ipport").is_some() {
        return None;
    }
    Some(format!("is the address of the node {owner}, and not that of a BMC"))
}

/// Returns the name of each node and its links in corosync.conf, each with that node.
fn node_hosts<'a>(context: &RuleContext<'a>) -> BTreeMap<String, &'a str> {
    let members = Vec::from_iter(context.root.all("nodes").into_iter().flat_map(|nodes| nodes.named("node")));
    let entries =
        Vec::from_iter(context.corosync.into_iter().flat_map(|file| file.sections("nodelist.node")));

    let mut hosts = BTreeMap::new();
    for node in context.plans.iter().map(|plan| plan.name) {
        let id = members.iter().find(|member| member.get("uname") == node).map(|member| member.get("id"));
        let own = entries.iter().filter(|entry| match entry.get("name") {
            Some(name) => name.eq_ignore_ascii_case(node),
            None => entry.get("ring0_addr") == Some(node) || id.is_some() && entry.get("nodeid") == id,
        });
        let links = own.flat_map(|entry| entry.options()).filter(|(name, _)| name.ends_with("_addr"));
        hosts.extend(links.map(|(_, address)| address).chain([node]).map(|host| (canonical(host), node)));
    }
    hosts
}

/// Returns one spelling for all spellings of a host.
fn canonical(host: &str) -> String {
    host.parse::<IpAddr>().map_or_else(|_| host.to_ascii_lowercase(), |address| address.to_string())
}

/// Returns an address without its port and brackets.
fn host_of(address: &str) -> &str {
    split_port(address).map_or(address, |(host, _)| host)
}
