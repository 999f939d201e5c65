//! Fits the advice for a cause to the action, the version of Pacemaker and the setup.

use fencelab_fenced::PacemakerRelease;
use fencelab_fenced::cib::RenamedOption;
use regex::regex;

use super::cause::CauseKind;
use super::known_setup::{KnownSetup, SbdMode};
use super::messages::Fact;
use super::proof::Proof;
use crate::finding::join_with_and;

/// Returns the advice for this case, if it differs from that for its kind.
pub(super) fn for_case(proof: &Proof<'_>, setup: &KnownSetup) -> Option<String> {
    let advice = match proof.kind {
        CauseKind::AgentTimeout => return agent_timeout(proof, setup),
        CauseKind::TargetUnknown => {
            return Some(format!(
                "Use the exact name of a node. The cluster has {}.",
                join_with_and(&setup.nodes)
            ));
        }
        CauseKind::SbdUnhealthy | CauseKind::SelfReset => sbd_warning(proof, setup)?,
        CauseKind::NoAnswer if proof.candidates.is_empty() && speaks_http(proof) => {
            "Check the address, routes, firewalls and proxies from each node, and the load of the device."
        }
        CauseKind::WatchdogRefused if proof.detail.contains("resource busy") => {
            "Another program holds the watchdog, such as corosync, systemd (RuntimeWatchdogSec) or a watchdog daemon. Find it with `fuser -v /dev/watchdog*`, and configure it to leave the device to sbd."
        }
        CauseKind::WatchdogRefused if proof.detail.contains("No such") => {
            "Load the driver of the machine's watchdog at boot, and check SBD_WATCHDOG_DEV."
        }
        CauseKind::WatchdogRefused if proof.detail.contains("fence device") => {
            "A watchdog fence device must have the id watchdog and use fence_watchdog, and the cluster needs stonith-watchdog-timeout. Set that option only if sbd runs on each node that the device fences."
        }
        CauseKind::BadOption if regex!("cipher type|SSH protocol").is_match(proof.detail) => {
            "ssh on the node does not support the settings in ssh_options, which may be the agent's default. Set ssh_options to what both sides support."
        }
        CauseKind::NotPermitted if proof.detail.contains(" role") => {
            "The account's privilege level is lower than privlvl, which defaults to administrator. For an operator's account, set privlvl=operator."
        }
        CauseKind::LoginRefused if regex!("Signature (?:expired|not yet)").is_match(proof.detail) => {
            "Check the clock of the node."
        }
        CauseKind::LoginRefused if proof.detail.contains("AADSTS90002") => "Check the option tenantId.",
        CauseKind::PlugUnknown if proof.detail.contains("ResourceGroupNotFound") => {
            "Check the options resourceGroup and subscriptionId."
        }
        CauseKind::WrongPowerState if proof.detail.contains("IncorrectInstanceState") => {
            "Look up the state of the instance. It may still be starting or stopping, or be terminated."
        }
        CauseKind::FenceRace => head_start(proof, setup)?,
        CauseKind::RequestTimeout if setup.sbd == Some(SbdMode::Diskless) && setup.agents.is_empty() => {
            "Check that stonith-timeout is longer than stonith-watchdog-timeout."
        }
        CauseKind::NoQuorum if setup.nodes.len() > 2 => {
            "Bring back enough nodes for a majority. If another partition had quorum, add its logs."
        }
        CauseKind::NoQuorum if setup.sbd == Some(SbdMode::Diskless) => {
            "Two nodes with diskless sbd need a quorum device. If another partition had quorum, add its logs."
        }
        _ => return None,
    };
    Some(advice.to_owned())
}

/// Gives the options of the cluster the names that its Pacemaker prefers.
pub(super) fn with_option_names(advice: String, setup: &KnownSetup) -> String {
    if setup.release.is_none_or(|release| release < PacemakerRelease::RENAMED_OPTIONS) {
        return advice;
    }
    RenamedOption::ALL.iter().fold(advice, |advice, option| advice.replace(option.old, option.new))
}

/// Returns whether the agent uses HTTP, where a wrong login is refused and not ignored.
fn speaks_http(proof: &Proof<'_>) -> bool {
    const AGENTS: [&str; 8] =
        ["aws", "azure_arm", "gce", "kubevirt", "redfish", "rhevm", "vmware_rest", "vmware_soap"];
    proof
        .events
        .iter()
        .filter_map(|event| event.agent.strip_prefix("fence_"))
        .any(|name| AGENTS.contains(&name))
}

fn agent_timeout(proof: &Proof<'_>, setup: &KnownSetup) -> Option<String> {
    let action = proof.events.last()?.action.as_str();
    let mut agents = proof.devices.iter().filter_map(|id| setup.agents.get(*id));
    let limit = match action {
        // Pacemaker starts and probes a device by running its monitor.
        "start" | "monitor" | "probe" => {
            "pcmk_monitor_timeout, and the timeouts of the operations start and monitor".to_owned()
        }
        "reboot" | "off" if agents.any(|agent| agent.ends_with("sbd")) => {
            return Some(format!(
                "Raise pcmk_{action}_timeout and stonith-timeout above the msgwait of the disks."
            ));
        }
        "reboot" | "off" | "on" | "list" | "status" => format!("pcmk_{action}_timeout"),
        _ => return None,
    };
    Some(format!("Ask the device with `fencelab check --probe`. If the device answers, raise {limit}."))
}

fn sbd_warning(proof: &Proof<'_>, setup: &KnownSetup) -> Option<&'static str> {
    let warnings = proof.events.iter().filter(|event| event.fact == Fact::WatchdogWarning);
    let words: Vec<_> = warnings.flat_map(|event| event.text.split(' ')).collect();
    if words.iter().any(|word| *word == "devices" || word.starts_with('/')) {
        return Some("Check the paths to the SBD disks, and their latency.");
    }

    let names_cluster = words.iter().any(|word| ["pcmk", "Pacemaker", "cluster"].contains(word));
    (setup.sbd == Some(SbdMode::Diskless) || setup.sbd.is_none() && names_cluster)
        .then_some("Check whether the node lost quorum, and whether corosync or Pacemaker hung on it.")
}

fn head_start(proof: &Proof<'_>, setup: &KnownSetup) -> Option<&'static str> {
    // Pacemaker 2 has renamed its daemons.
    let is_version_1 = proof
        .events
        .iter()
        .any(|event| ["crmd", "stonith-ng"].iter().any(|name| event.entry.line.contains(name)));
    match setup.release {
        Some(release) if release >= PacemakerRelease(2, 0, 4) => None,
        Some(release) if release >= PacemakerRelease(1, 1, 18) => Some(
            "Set pcmk_delay_base on the device of one node. If both nodes share a device, make one for each.",
        ),
        None if !is_version_1 => None,
        _ => Some("Set delay on the device of one node. If both nodes share a device, make one for each."),
    }
}
