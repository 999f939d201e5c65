//! Narrows a cause down with the target's own lines, the memberships and the configuration.

use super::cause::CauseKind;
use super::episode::Episode;
use super::header::is_same_node;
use super::history::{LogEvent, LogHistory};
use super::known_setup::{KnownSetup, SbdMode};
use super::membership;
use super::messages::Fact;
use super::proof::Proof;
use super::trigger::LEAD_SECONDS;

/// The agents that cut a node off and leave it running.
const FABRIC_AGENTS: [&str; 6] =
    ["fence_scsi", "fence_mpath", "fence_brocade", "fence_cisco_mds", "fence_ifmib", "fence_sanbox2"];

/// The texts that replace the general ones of a cause, and the further lines that prove them.
pub(super) struct Conclusion<'a> {
    pub(super) statement: String,
    pub(super) advice: String,
    pub(super) events: Vec<&'a LogEvent>,
}

/// Returns what other facts add to a cause, if anything.
pub(super) fn draw<'a>(
    proof: &Proof<'a>,
    episode: &Episode<'a>,
    history: &'a LogHistory,
    setup: &KnownSetup,
) -> Option<Conclusion<'a>> {
    match proof.kind {
        CauseKind::TokenLost | CauseKind::NodeLeft => why_lost(episode, history),
        CauseKind::PacemakerLost => own_trouble(episode, history),
        CauseKind::TargetSurvived => why_running(proof, episode, history, setup),
        _ => None,
    }
}

/// Returns the target's lines from the time before its fencing, the newest first.
fn own_lines<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Vec<&'a LogEvent> {
    let before = history.between(episode.start() - LEAD_SECONDS, episode.start() + 2).iter().rev();
    // What came before its last return to the cluster is over.
    let own = before.filter(|event| event.is_from(episode.target));
    own.take_while(|event| event.fact != Fact::Membership || membership::is_loss(event)).collect()
}

/// Returns the lines in which the target and another node lost each other before the fencing.
pub(super) fn split<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<[&'a LogEvent; 2]> {
    own_lines(episode, history).into_iter().find_map(|own| Some([own, membership::other_side(own, history)?]))
}

fn why_lost<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Conclusion<'a>> {
    let node = episode.target;
    let lines = own_lines(episode, history);
    if let Some([own, other]) = split(episode, history) {
        let peer = &other.entry.host;
        let link = lines.iter().copied().find(|event| event.fact == Fact::LinkDown);
        return Some(Conclusion {
            statement: format!(
                "The network split: {node} and {peer} both kept running, and lost each other."
            ),
            advice: format!(
                "Check the links, switches and firewalls between {node} and {peer}, and give corosync a second link."
            ),
            events: [own, other].into_iter().chain(link).collect(),
        });
    }
    if let Some(conclusion) = own_trouble(episode, history) {
        return Some(conclusion);
    }

    let own = lines.into_iter().find(|event| membership::is_loss(event))?;
    Some(Conclusion {
        statement: format!(
            "{node} dropped out of the cluster. It was still running when it logged a loss of contact."
        ),
        advice: format!(
            "Check the network of {node}, and whether it or another node was paused or overloaded."
        ),
        events: vec![own],
    })
}

/// Quotes what the kernel or sbd of the target complained about.
fn own_trouble<'a>(episode: &Episode<'a>, history: &'a LogHistory) -> Option<Conclusion<'a>> {
    let node = episode.target;
    let lines = own_lines(episode, history);
    let (own, advice) = [
        (Fact::KernelTrouble, "Read the kernel messages around that line, and any crash dump."),
        (Fact::LinkDown, "Check the cable and the switch port of that link, and whether corosync uses it."),
        (Fact::WatchdogWarning, "Find out whether sbd had lost its disks, quorum or Pacemaker. The watchdog may have reset the node."),
    ]
    .into_iter()
    .find_map(|(fact, advice)| Some((*lines.iter().find(|event| event.fact == fact)?, advice)))?;

    Some(Conclusion {
        statement: format!("{node} dropped out of the cluster after it had logged \"{}\".", own.text),
        advice: advice.to_owned(),
        events: vec![own],
    })
}

fn why_running<'a>(
    proof: &Proof<'a>,
    episode: &Episode<'a>,
    history: &'a LogHistory,
    setup: &KnownSetup,
) -> Option<Conclusion<'a>> {
    let node = episode.target;
    let used = setup
        .agents
        .iter()
        .filter(|(id, _)| proof.devices.is_empty() || proof.devices.contains(&id.as_str()));
    let (fabric, power): (Vec<_>, Vec<_>) =
        used.map(|(_, agent)| agent.as_str()).partition(|agent| FABRIC_AGENTS.contains(agent));
    if let ([agent, ..], []) = (&fabric[..], &power[..]) {
        return Some(Conclusion {
            statement: format!("{node} kept running, because {agent} only cuts a node off."),
            advice: format!(
                "Reboot {node}. For an automatic reboot, add a power device to the node's fencing level."
            ),
            events: Vec::new(),
        });
    }

    let heard = proof.events.last()?;
    if heard.succeeded == Some(true) && !is_same_node(&heard.target, node) {
        return Some(Conclusion {
            statement: format!(
                "{node} kept running after its fencing was reported as a success, and then fenced {}.",
                heard.target
            ),
            advice: format!(
                "Check that the device switches all plugs of {node}, and waits until it is off. Services may have run twice."
            ),
            events: Vec::new(),
        });
    }

    let before = history.between(episode.start() - LEAD_SECONDS, heard.second);
    let before = &before[..before.partition_point(|event| event.index < heard.index)];
    if let Some(events) = membership::return_of(node, before) {
        let delay = match setup.sbd {
            Some(SbdMode::Disks) => "set SBD_DELAY_START to more than msgwait",
            Some(SbdMode::Diskless) => "set SBD_DELAY_START to more than stonith-watchdog-timeout",
            None => "delay the start of corosync at boot (with sbd, by SBD_DELAY_START)",
        };
        return Some(Conclusion {
            statement: format!(
                "{node} left the cluster, and rejoined it before the result of its fencing arrived."
            ),
            advice: format!(
                "If `uptime` shows that {node} has rebooted, {delay}, and start the cluster there again. If not, check which machine the device switches."
            ),
            events: events.to_vec(),
        });
    }

    (fabric.is_empty() && !power.is_empty()).then(|| Conclusion {
        statement: format!("{node} was running when its fencing was reported as a success."),
        advice: format!(
            "Check that the device switches the plug of {node}, and waits until the plug is off. Avoid method=cycle and clean shutdowns. If the node had already booted again, delay the start of corosync."
        ),
        events: Vec::new(),
    })
}
