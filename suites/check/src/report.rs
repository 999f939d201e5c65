//! The result of a check. Its JSON is part of the interface, so a member that earlier formats lack needs a default.

use serde::{Deserialize, Serialize};

use crate::finding::join_with_and;
use crate::log::{LogExplanation, is_same_node};
use crate::taken_steps::TakenSteps;
use crate::{CheckFinding, FindingKind, LoggedFencing, RepairPlan, ReportedVersion, Severity};

/// The result of a check. `{}` displays it as text.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct CheckReport {
    /// The name of the cluster.
    pub cluster: Option<String>,
    /// The version of Pacemaker whose rules were applied, if a configuration was checked.
    pub pacemaker: Option<ReportedVersion>,
    /// The conclusion from the findings.
    pub verdict: CheckVerdict,
    /// The routes and times of each node.
    pub nodes: Vec<NodeReport>,
    /// The findings, the most severe first.
    pub findings: Vec<CheckFinding>,
    /// What to do about the findings.
    #[serde(default)]
    pub plan: RepairPlan,
    /// How far the scheduler has said whether the services fail over, if a configuration was checked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failover: Option<FailoverReport>,
    /// The fencings in the logs, the oldest first, and then the failures of devices.
    pub fencings: Vec<LoggedFencing>,
    /// The devices, each with the result of its rehearsal. It is empty without a rehearsal.
    #[serde(default)]
    pub rehearsals: Vec<DeviceRehearsal>,
    /// What the real devices have answered, if they were asked.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub probe: Option<ProbeReport>,
    /// Notes on which files were read, and on what was assumed.
    pub remarks: Vec<String>,
    #[serde(skip)]
    pub(crate) taken: TakenSteps,
}

/// How far a check has found out whether the services fail over.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct FailoverReport {
    /// The number of services that Pacemaker's scheduler was asked about.
    pub services: usize,
    /// The reason why the scheduler has given no answer for the whole cluster, as the words after "because".
    pub obstacle: Option<String>,
    /// The nodes that the answer takes for online, although the status shows them as offline.
    pub offline: Vec<String>,
}

/// The conclusion of a check.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum CheckVerdict {
    /// Everything could be evaluated, and no mistake was found.
    Passed,
    /// There is an error or a warning.
    Failed,
    /// No mistake was found, but something could not be evaluated.
    Unknown,
}

impl CheckVerdict {
    pub(crate) fn from_findings(findings: &[CheckFinding]) -> Self {
        match findings.iter().filter(|finding| !finding.accepted).map(|finding| finding.severity).min() {
            Some(Severity::Error | Severity::Warning) => Self::Failed,
            Some(Severity::Unknown) => Self::Unknown,
            Some(Severity::Note) | None => Self::Passed,
        }
    }
}

/// The answer to whether the other nodes can fence a node while all devices work.
#[derive(Clone, Copy, Debug, Deserialize, Eq, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum NodeFenceability {
    /// They can.
    Yes,
    /// They cannot.
    No,
    /// The configuration does not say.
    Unknown,
    /// It is a guest, which is fenced by stopping its resource.
    Guest,
}

/// The part of a report that shows how one node is fenced.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct NodeReport {
    /// Its name.
    pub name: String,
    /// Whether it can be fenced.
    pub fenceable: NodeFenceability,
    /// Whether the other nodes keep quorum if it is lost. It needs corosync.conf.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub others_keep_quorum: Option<bool>,
    /// The ways to fence it, in the order in which they are tried.
    pub routes: Vec<FencingRoute>,
    /// The runs of agents while all devices work.
    pub calls: Vec<AgentCall>,
    /// The time that fencing takes at best.
    pub best_seconds: Option<u64>,
    /// The time until fencing has succeeded or failed, if every agent runs until its timeout.
    pub worst_seconds: Option<u64>,
    /// The best time, counted from the failure of the node. It needs corosync.conf.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub best_from_failure_seconds: Option<u64>,
    /// The worst time, counted from the failure, and with `priority-fencing-delay`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub worst_from_failure_seconds: Option<u64>,
}

/// One way to fence a node: a list of devices that must all succeed.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct FencingRoute {
    /// The index of the level, if the node has levels.
    pub level: Option<u8>,
    /// The devices in their order.
    pub devices: Vec<RouteDevice>,
}

/// A device as it is used for one node.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct RouteDevice {
    /// The id of its resource.
    pub id: String,
    /// Its agent, unless the resource is missing or cannot be read.
    pub agent: Option<String>,
    /// The address that the agent contacts.
    pub address: Option<String>,
    /// The plug that the agent switches, if the device has plugs.
    pub plug: Option<String>,
    /// The other nodes that can run it for this node.
    pub from: Vec<String>,
}

/// One simulated run of an agent.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct AgentCall {
    /// The id of the device.
    pub device: String,
    /// The action that the agent is given.
    pub action: String,
    /// The node that runs it. Pacemaker takes whichever capable node answers first.
    pub from: String,
    /// The time since the request.
    pub start_seconds: u64,
}

impl CheckReport {
    pub(crate) fn without_configuration(mut remarks: Vec<String>) -> Self {
        remarks.push("No configuration was checked. Add the output of `pcs config` or `crm configure show` to get commands that fix a cause.".to_owned());
        Self {
            cluster: None,
            pacemaker: None,
            verdict: CheckVerdict::Unknown,
            nodes: Vec::new(),
            findings: Vec::new(),
            plan: RepairPlan::default(),
            failover: None,
            taken: TakenSteps::default(),
            fencings: Vec::new(),
            probe: None,
            rehearsals: Vec::new(),
            remarks,
        }
    }

    pub(crate) fn add_logs(&mut self, logs: LogExplanation) {
        self.fencings = logs.fencings;
        self.remarks.extend(logs.remarks);
        // A hint at a failure says more than what the input lacks.
        self.findings.splice(..0, logs.hints);
        self.findings.extend(logs.findings);
        self.findings.sort_by_key(|finding| finding.severity);
        self.verdict = CheckVerdict::from_findings(&self.findings);
        self.taken = TakenSteps {
            has_probed: self.probe.is_some(),
            has_all_logs: logs.is_from_all_nodes,
            logged_nodes: logs.logged_nodes,
        };
        self.drop_followed_advice();
        self.link_causes();
    }

    fn drop_followed_advice(&mut self) {
        let taken = &self.taken;
        for fencing in &mut self.fencings {
            for cause in fencing.trigger.iter_mut().chain(&mut fencing.causes) {
                cause.advice = taken.open_advice(&cause.advice);
            }
            for gap in &mut fencing.gaps {
                gap.advice =
                    gap.advice.as_deref().map(|it| taken.open_advice(it)).filter(|it| !it.is_empty());
            }
        }
        for finding in &mut self.findings {
            let Some((problem, remedy)) = finding.split_reason() else { continue };
            let remedy = taken.open_advice(remedy);
            finding.reason = format!("{problem} {remedy}").trim_end().to_owned();
            finding.remedy = (!remedy.is_empty()).then_some(remedy);
        }
        self.plan.decisions.iter_mut().for_each(|decision| *decision = taken.open_advice(decision));
    }

    /// Links the causes in the logs to the findings that fit them.
    pub(crate) fn link_causes(&mut self) {
        for fencing in &mut self.fencings {
            let devices = usual_devices(fencing, &self.nodes);
            fencing.link(&self.findings, &devices);
        }
    }

    /// Returns the decisions of the plan, unless the answer has already said all that there is to do.
    #[must_use]
    pub fn shown_decisions(&self) -> &[String] {
        match &self.plan.decisions[..] {
            [only] if self.plan.fixes.is_empty() && only.ends_with(&self.answer().advice) => &[],
            all => all,
        }
    }

    /// Returns the notes that are worth showing. A check that passes leaves out those that need no action.
    pub fn shown_notes(&self) -> impl Iterator<Item = &CheckFinding> {
        let notes = self.findings.iter().filter(|finding| finding.severity == Severity::Note);
        notes.filter(|note| self.verdict != CheckVerdict::Passed || !note.is_common())
    }

    /// Returns the shown notes without those that most clusters have.
    pub(crate) fn particular_notes(&self) -> impl Iterator<Item = &CheckFinding> {
        use FindingKind::{LyingAgent, RecommendedValue, SingleFailure};
        self.shown_notes().filter(|note| !matches!(note.kind, LyingAgent | RecommendedValue | SingleFailure))
    }

    /// Returns the counts of the findings in words, such as `1 error, 2 warnings`.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut counts = Vec::new();
        for severity in [Severity::Error, Severity::Warning, Severity::Unknown] {
            let count = self
                .findings
                .iter()
                .filter(|finding| finding.severity == severity && !finding.accepted)
                .count();
            let plural = if count > 1 && severity != Severity::Unknown { "s" } else { "" };
            if count > 0 {
                counts.push(format!("{count} {}{plural}", severity.name()));
            }
        }
        let accepted = self.findings.iter().filter(|finding| finding.accepted).count();
        if accepted > 0 {
            counts.push(format!("{accepted} accepted"));
        }
        if counts.is_empty() { "no findings".to_owned() } else { counts.join(", ") }
    }
}

/// Returns the device that has failed, or else those that the configuration has for the target of a fencing.
pub(crate) fn usual_devices(fencing: &LoggedFencing, nodes: &[NodeReport]) -> Vec<String> {
    let is_target =
        |node: &&NodeReport| fencing.target.as_ref().is_some_and(|it| is_same_node(&node.name, it));
    let routes = nodes.iter().filter(is_target).flat_map(|node| &node.routes);
    let configured = routes.flat_map(|route| &route.devices).map(|device| &device.id);
    fencing.device.iter().chain(configured).cloned().collect()
}

impl NodeReport {
    /// Adds the times from the failure. `priority_delay` is the seconds that the request may be delayed.
    pub(crate) fn count_from_failure(&mut self, detection: u64, priority_delay: u64) {
        let Some((best, worst)) = self.best_seconds.zip(self.worst_seconds) else { return };
        self.best_from_failure_seconds = Some(detection + best);
        self.worst_from_failure_seconds = Some(detection + priority_delay + worst);
    }

    /// Returns in words whether the node can be fenced, and how long that takes.
    #[must_use]
    pub fn summary(&self) -> String {
        let times = self.best_seconds.zip(self.worst_seconds);
        let from_failure = self.best_from_failure_seconds.zip(self.worst_from_failure_seconds);
        let from_failure =
            from_failure.map(|(best, worst)| format!(" ({best} to {worst} s after its failure)"));
        let from_failure = from_failure.unwrap_or_default();
        let times = times.map(|(best, worst)| format!("{best} s at best, {worst} s at worst{from_failure}"));

        match (self.fenceable, times) {
            (NodeFenceability::Yes, Some(_)) if self.others_keep_quorum == Some(false) => {
                "has a fence device, but its loss leaves the other nodes without quorum".to_owned()
            }
            (NodeFenceability::Yes, Some(times)) => format!("fenced in {times}"),
            (NodeFenceability::Unknown, Some(times)) => {
                format!("unknown; {times} if its devices know this node")
            }
            (NodeFenceability::Yes | NodeFenceability::Unknown, None) => "unknown".to_owned(),
            (NodeFenceability::No, _) => "cannot be fenced".to_owned(),
            (NodeFenceability::Guest, _) => "a guest, fenced by stopping its resource".to_owned(),
        }
    }
}

impl RouteDevice {
    /// Returns the agent, address and plug in words.
    #[must_use]
    pub fn description(&self) -> String {
        let Some(agent) = &self.agent else {
            return "missing, unreadable or not configured for this node".to_owned();
        };
        let mut text = agent.clone();
        if let Some(address) = &self.address {
            text += &format!(" at {address}");
        }
        if let Some(plug) = &self.plug {
            text += &format!(", plug {plug}");
        }
        text
    }

    /// Returns in words where the device can run.
    #[must_use]
    pub fn origin(&self) -> String {
        match &self.from[..] {
            [] if self.agent.as_deref() == Some(crate::sbd::WATCHDOG_AGENT) => {
                "the node resets itself".to_owned()
            }
            [] => "no other node can run it".to_owned(),
            [a, b, c, rest @ ..] if rest.len() > 1 => format!("from {a}, {b}, {c} or {} others", rest.len()),
            nodes => format!("from {}", nodes.join(" or ")),
        }
    }
}

/// The part of a report that says whether a device was rehearsed.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct DeviceRehearsal {
    /// The id of the device.
    pub device: String,
    /// The nodes for which its agent has run.
    pub nodes: Vec<String>,
    /// Those of them that it did not fence.
    pub failed_nodes: Vec<String>,
    /// The emulated devices that stood in for it.
    pub models: Vec<String>,
    /// The options for which the emulated device had its own values, besides the address and the login.
    pub left_out: Vec<String>,
    /// The options that the device lacks, and that were set to reach the emulated one.
    #[serde(default)]
    pub supplied: Vec<String>,
    /// The reason why it was not rehearsed, or not for all of its nodes.
    pub obstacle: Option<String>,
}

impl DeviceRehearsal {
    /// Returns the result in words.
    #[must_use]
    pub fn summary(&self) -> String {
        let fenced = Vec::from_iter(self.nodes.iter().filter(|node| !self.failed_nodes.contains(node)));
        let mut parts = Vec::new();
        if !self.nodes.is_empty() {
            let results = [("fenced", fenced), ("did not fence", self.failed_nodes.iter().collect())];
            let results = results.iter().filter(|(_, nodes)| !nodes.is_empty());
            let results = results.map(|(verb, nodes)| format!("{verb} {}", count_nodes(nodes)));
            parts.push(format!(
                "{} on {}",
                Vec::from_iter(results).join(", but "),
                join_with_and(&self.models)
            ));
        }
        if !self.left_out.is_empty() {
            parts.push(format!("tested without your {}", join_with_and(&self.left_out)));
        }
        if !self.supplied.is_empty() {
            parts.push(format!(
                "the rehearsal had to set {}, so only your real device can show that the default works",
                join_with_and(&self.supplied)
            ));
        }
        let extent = if self.nodes.is_empty() { "not rehearsed" } else { "not rehearsed for all nodes" };
        if let Some(why) = &self.obstacle {
            parts.push(format!("{extent}: {why}"));
        }
        parts.join("; ")
    }
}

fn count_nodes(nodes: &[&String]) -> String {
    if nodes.len() > 4 { format!("{} nodes", nodes.len()) } else { join_with_and(nodes) }
}

/// What the real devices have answered.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ProbeReport {
    /// The name of the machine that has asked them.
    pub from: String,
    /// The answer for each plug of each device.
    pub plugs: Vec<ProbedPlug>,
    /// The devices that may switch the wrong machine, to judge by the labels. No plan may change them.
    #[serde(skip)]
    pub(crate) doubted_devices: Vec<String>,
}

/// What a device has answered about one plug.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct ProbedPlug {
    /// The id of the device.
    pub device: String,
    /// The nodes that it fences with this plug.
    pub nodes: Vec<String>,
    /// The plug, unless the device controls only one machine.
    pub plug: Option<String>,
    /// The names that the device has for that plug, or for its Redfish system.
    #[serde(default)]
    pub labels: Vec<String>,
    /// `on`, `off`, `unknown-plug`, `failed` or `not-asked`.
    pub state: String,
    /// The name of the cause of a failure, if exactly one was found.
    pub cause: Option<String>,
}

impl ProbedPlug {
    /// Returns the state with the plug and its label, such as `on, plug 3, labelled "cedar"`.
    #[must_use]
    pub fn summary(&self) -> String {
        let mut parts = vec![self.state.clone()];
        parts.extend(self.plug.as_ref().map(|plug| format!("plug {plug}")));
        if !self.labels.is_empty() {
            parts.push(format!(
                "labelled {}",
                join_with_and(self.labels.iter().map(|it| format!("\"{it}\"")))
            ));
        } else if ["on", "off"].contains(&self.state.as_str()) {
            parts.push("no label".to_owned());
        }
        parts.join(", ")
    }
}
