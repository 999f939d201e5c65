//! Asks the real devices of a cluster for the state of each node, and asks for the cause of a failure.
//!
//! This crate starts no agent and opens no socket. The caller does that, as a [`ProbeHost`].

mod connection;
mod device;
mod diagnosis;
mod endpoint;
mod experiments;
mod failures;
mod findings;
mod host;
mod labels;
mod listing;
mod outcome;
mod session;
mod ssh;
mod systems;
#[cfg(test)]
mod tests;
mod wire;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use fencelab_cib::Element;

use self::device::PlugReading;
use self::endpoint::Endpoint;
pub use self::host::{
    AgentAnswer, AgentRequest, ContactError, DeviceAnswer, DeviceCode, DeviceFailure, FailedStage,
    HttpExchange, ProbeHost, Transport, WatchedAnswer, WebServer,
};
use self::outcome::{PlugState, ProbeFailure};
use self::session::{DeviceSession, LoginBudget, ReadAction};
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::log::{self, CauseKind};
use crate::plan::NodePlan;
use crate::report::{NodeFenceability, NodeReport, ProbeReport, ProbedPlug};
use crate::rules::RuleContext;
use crate::setup::{DeviceCandidate, TargetClaim};

/// One plug of one device, with the nodes for which Pacemaker would use it.
struct ProbeTarget<'a> {
    candidate: &'a DeviceCandidate<'a>,
    nodes: Vec<&'a str>,
    /// The address of its host, which is the same under each of that host's names.
    resolved: Option<IpAddr>,
}

/// The results of a probe, before they become a part of the report.
pub(crate) struct Probe<'a> {
    from: String,
    results: Vec<(ProbeTarget<'a>, PlugReading)>,
}

impl<'a> Probe<'a> {
    /// Says what it will use, and then asks one device after the other.
    pub(crate) fn run(context: &RuleContext<'a>, host: &dyn ProbeHost) -> Self {
        let devices = list_targets(context.plans);
        host.announce(&announcement(&devices, &host.name()));

        let mut budget = LoginBudget::default();
        let mut results = Vec::new();
        for mut targets in devices {
            for target in &mut targets {
                target.resolved = target.endpoint().and_then(|endpoint| host.resolve(&endpoint.host));
            }
            let mut session = DeviceSession::new(context, host, &mut budget);
            let states = device::probe(&mut session, &targets);
            results.extend(targets.into_iter().zip(states));
        }
        Self { from: host.name(), results }
    }

    /// Adds the findings of the probe, removes the doubts that it has settled, and returns its answers.
    pub(crate) fn apply(
        &self,
        context: &RuleContext<'a>,
        findings: &mut Vec<CheckFinding>,
        nodes: &mut [NodeReport],
    ) -> ProbeReport {
        findings.retain(|finding| {
            let is_doubt = [FindingKind::UnknownTargets, FindingKind::OldProtocol].contains(&finding.kind);
            !is_doubt || !finding.devices.iter().all(|id| self.has_answered(id))
        });
        // A BMC that has answered in IPMI 1.5 may not know IPMI 2.0, so that change could break it.
        for finding in findings.iter_mut().filter(|finding| finding.kind == FindingKind::OldProtocol) {
            if finding.devices.iter().any(|id| self.has_answered(id)) {
                finding.changes.clear();
            }
        }
        let doubted_devices = findings::add_from_probe(self, context, findings);

        for (plan, node) in context.plans.iter().zip(nodes) {
            let has_route = plan.routes.iter().any(|route| route.iter().all(|id| self.knows(id, plan.name)));
            if has_route
                && node.fenceable == NodeFenceability::Unknown
                && !self.has_other_doubt(findings, plan.name)
            {
                node.fenceable = NodeFenceability::Yes;
            }

            let is_broken =
                |route: &Vec<String>| route.iter().any(|id| has_probe_error(findings, id, plan.name));
            if !plan.routes.is_empty() && plan.watchdog.is_none() && plan.routes.iter().all(is_broken) {
                (node.fenceable, node.best_seconds, node.worst_seconds) = (NodeFenceability::No, None, None);
            }
        }

        let plugs = self.results.iter().map(|(target, reading)| probed_plug(target, reading, context.root));
        ProbeReport { from: self.from.clone(), plugs: plugs.collect(), doubted_devices }
    }

    fn has_other_doubt(&self, findings: &[CheckFinding], node: &str) -> bool {
        findings
            .iter()
            .any(|it| it.severity == crate::Severity::Unknown && it.nodes.iter().any(|name| name == node))
    }

    /// Returns whether a device has said of each of its nodes whether it knows it.
    fn has_answered(&self, id: &str) -> bool {
        let mut results = self.results.iter().filter(|(target, _)| target.candidate.id() == id).peekable();
        // A device that switches one machine for all nodes cannot say which one that is.
        results.peek().is_some()
            && results.all(|(target, reading)| {
                reading.result.is_ok() && reading.change.is_none() && target.nodes.len() == 1
            })
    }

    /// Returns whether a device has reported a state for a node.
    fn knows(&self, id: &str, node: &str) -> bool {
        self.results.iter().any(|(target, reading)| {
            target.candidate.id() == id
                && target.nodes == [node]
                && reading.change.is_none()
                && matches!(reading.result, Ok(PlugState::On { .. } | PlugState::Off { .. }))
        })
    }
}

fn probed_plug(target: &ProbeTarget<'_>, reading: &PlugReading, root: &Element) -> ProbedPlug {
    let (state, cause) = match &reading.result {
        _ if reading.change.is_some() => ("failed", Some(CauseKind::BadOption.name())),
        Ok(PlugState::On { .. }) => ("on", None),
        Ok(PlugState::Off { .. }) => ("off", None),
        Ok(PlugState::Unknown { .. }) => ("unknown-plug", None),
        Err(
            failure @ (ProbeFailure::NoPlugs { .. }
            | ProbeFailure::SeveralSystems(_)
            | ProbeFailure::UnconfirmedSystem(_)),
        ) => ("unknown-plug", failure.cause()),
        Err(ProbeFailure::NotAsked(_)) => ("not-asked", None),
        Err(failure) => ("failed", failure.cause()),
    };
    let nodes = target.nodes.iter().map(|node| (*node).to_owned()).collect();
    let labels = reading.labels.own.iter().map(|it| log::quote_agent(&it.label, root)).collect();
    let plug = target.candidate.plug.map(str::to_owned);
    let (state, cause) = (state.to_owned(), cause.map(str::to_owned));
    ProbedPlug { device: target.candidate.id().to_owned(), nodes, plug, labels, state, cause }
}

impl ProbeTarget<'_> {
    /// Returns whether Pacemaker asks the device before it uses it for a node.
    fn is_asked(&self) -> bool {
        self.candidate.claim == TargetClaim::Asked
    }

    fn has_action(&self, action: ReadAction) -> bool {
        let candidate = self.candidate;
        candidate.plugin.is_none()
            && candidate.options.metadata.is_some_and(|it| it.has_action(action.name()))
    }

    fn endpoint(&self) -> Option<Endpoint> {
        Endpoint::new(self.candidate.address?, self.candidate.options)
    }

    /// Returns whether the agents of two targets contact the same host and port.
    fn is_at_service_of(&self, other: &Self) -> bool {
        let Some((own, theirs)) = self.endpoint().zip(other.endpoint()) else { return false };
        let has_same_address = self.resolved.is_some() && self.resolved == other.resolved;
        (has_same_address || own.host.eq_ignore_ascii_case(&theirs.host)) && own.port == theirs.port
    }

    /// Returns whether the options of two targets at one service select the same machine.
    fn has_plug_of(&self, other: &Self) -> bool {
        let (own, theirs) = (self.candidate.plugs(), other.candidate.plugs());
        let shares_plug = own.is_empty() && theirs.is_empty() || own.iter().any(|plug| theirs.contains(plug));
        shares_plug && self.candidate.unit().selects_like(&other.candidate.unit())
    }
}

/// Returns whether the probe has shown that a device does not work for a node.
fn has_probe_error(findings: &[CheckFinding], device: &str, node: &str) -> bool {
    findings.iter().any(|finding| {
        [FindingKind::PlugOff, FindingKind::PlugUnknown, FindingKind::ProbeFailed].contains(&finding.kind)
            && finding.severity == crate::Severity::Error
            && finding.devices == [device]
            && finding.nodes.iter().any(|name| name == node)
    })
}

/// Returns the targets of each device that switches something.
fn list_targets<'a>(plans: &'a [NodePlan<'a>]) -> Vec<Vec<ProbeTarget<'a>>> {
    let mut devices = BTreeMap::<&str, Vec<ProbeTarget<'_>>>::new();
    for plan in plans {
        for candidate in plan.used().filter(|candidate| candidate.hardware.switches()) {
            let targets = devices.entry(candidate.id()).or_default();
            let is_same = |other: &&mut ProbeTarget<'_>| {
                other.candidate.unit() == candidate.unit() && other.candidate.plug == candidate.plug
            };
            match targets.iter_mut().find(is_same) {
                Some(target) => target.nodes.push(plan.name),
                None => targets.push(ProbeTarget { candidate, nodes: vec![plan.name], resolved: None }),
            }
        }
    }
    devices.into_values().collect()
}

/// Returns the text that names the programs and the hosts which a probe will use.
fn announcement(devices: &[Vec<ProbeTarget<'_>>], from: &str) -> String {
    let mut text = format!(
        "Asking the real devices from {from}. Only the actions `status`, `list` and `monitor` are used:\n"
    );
    for targets in devices {
        let candidate = targets[0].candidate;
        let hosts = BTreeSet::from_iter(targets.iter().filter_map(|target| target.candidate.address));
        let place = if hosts.is_empty() {
            "the service that its options name".to_owned()
        } else {
            join_with_and(hosts)
        };
        text += &format!(
            "  {}: {} contacts {place}",
            candidate.id(),
            candidate.resource.agent.as_deref().unwrap_or_default()
        );

        let programs = Vec::from_iter(
            endpoint::named_files(candidate).into_iter().filter(|file| file.is_program).map(|file| file.path),
        );
        if !programs.is_empty() {
            text += &format!(", and runs {}", join_with_and(programs));
        }
        text.push('\n');
    }
    text + "fencelab also contacts these hosts with its built-in agents, and with ssh without logging in.\n"
}

/// Returns whether a node is online, or `None` if the CIB does not say.
fn is_online(root: &Element, node: &str) -> Option<bool> {
    let mut states = root.named("status").flat_map(|status| status.named("node_state"));
    let state = states.find(|state| state.get("uname") == node)?;
    state.attribute("in_ccm").map(crate::rules::is_present)
}
