//! The cluster as the user has given it. Pacemaker's scheduler needs no more, so no device can prevent its answer.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use fencelab_check::{CheckReport, ClusterTool, ClusterWiring, FindingKind, NodeFenceability};
use fencelab_suites::StopHandle;

use super::old_properties::UpgradedProperties;
use super::resources::ResourceConverter;
use super::system::{self, NodeSystem};
use super::{attributes, cib, comparison};
use crate::DrillError;
use crate::cib_parts::entries;
use crate::difference::Difference;
use crate::scheduler::{self, Forecast, GivenCib, SchedulerQuestion};
use crate::service::Service;
use crate::table::{ServiceRow, ServiceState};
use crate::wording::join_with_and;

/// The user's cluster, whether it can be booted or not.
#[derive(Clone, Debug)]
pub(crate) struct GivenCluster {
    /// What `check` says of the configuration.
    pub(crate) check: CheckReport,
    pub(crate) members: Vec<String>,
    pub(crate) tool: ClusterTool,
    /// Whether the input shows how quorum is decided.
    pub(crate) has_quorum_rules: bool,
    pub(crate) cib: GivenCib,
    /// The services that are enabled and managed.
    pub(super) services: Vec<Service>,
    /// The rows of the other services.
    pub(super) unjudged: Vec<ServiceRow>,
    system: NodeSystem,
    pub(crate) remarks: Vec<String>,
    /// What the table and the verdict take for granted. It does not prevent a pass.
    pub(crate) assumptions: Vec<String>,
    /// What prevents a pass, whatever is booted.
    pub(crate) differences: Vec<Difference>,
    /// The attributes that a constraint reads, and that nothing seems to set.
    pub(super) doubtful_attributes: Vec<Difference>,
    /// The scheduler's answer. It is empty until the drill has asked.
    pub(crate) forecast: Forecast,
}

impl GivenCluster {
    pub(super) fn new(wiring: &ClusterWiring, check: &CheckReport, root: &Path) -> Self {
        let mut given = cib::given_cib(wiring);
        let (assumption, doubts) = describe_assumed(attributes::add_favourable(&mut given));
        let no_devices = BTreeMap::new();
        let mut converter = ResourceConverter::new(&given, &no_devices);
        converter.convert_all(&entries(&given, "resources"));
        let ResourceConverter { services, simulated, stopped, unmanaged, .. } = converter;
        let stopped = stopped.iter().map(|id| ServiceRow::idle(id, ServiceState::Disabled));
        let unmanaged = unmanaged.iter().map(|id| ServiceRow::idle(id, ServiceState::Unmanaged));

        let system = NodeSystem { root: root.to_owned() };
        let cib = GivenCib::new(given, &wiring.cib, system.has_schema(wiring.cib.get("validate-with")));
        let upgraded = UpgradedProperties::new(&wiring.properties);
        Self {
            check: check.clone(),
            members: wiring.members.clone(),
            tool: wiring.tool,
            has_quorum_rules: wiring.corosync.is_some(),
            services: [services, simulated].concat(),
            unjudged: stopped.chain(unmanaged).collect(),
            system,
            remarks: upgraded.remarks,
            assumptions: Vec::from_iter(assumption),
            differences: [
                input_differences(wiring, check),
                upgraded.differences,
                status_differences(&cib, wiring),
                remote_differences(wiring, check),
                doubts.clone(),
            ]
            .concat(),
            doubtful_attributes: doubts,
            cib,
            forecast: Forecast::default(),
        }
    }

    /// Marks the services in these resources as belonging to their nodes.
    pub(crate) fn declare_node_local(&mut self, ids: &[String]) -> Result<(), DrillError> {
        for id in ids {
            let members = self.cib.members_of(id);
            if members.is_empty() {
                let known =
                    Vec::from_iter(self.services.iter().map(|service| service.id.as_str())).join(", ");
                return Err(DrillError::Usage(format!(
                    "--node-local names {id}, which is not a resource; the services are {known}"
                )));
            }
            for service in &mut self.services {
                service.is_node_local |= members.contains(&service.id.as_str());
            }
        }
        Ok(())
    }

    pub(crate) fn is_node_local(&self, id: &str) -> bool {
        self.services.iter().any(|service| service.id == id && service.is_node_local)
    }

    /// Asks the scheduler. If it refuses the CIB, that is a difference and no error. `on_table` gets its table early.
    pub(crate) fn predict(
        &mut self,
        logs: &Path,
        stop: &StopHandle,
        on_table: &dyn Fn(Vec<ServiceRow>),
    ) -> Result<(), DrillError> {
        self.system.require(&[system::SCHEDULER], &[])?;
        let Some(question) = self.question() else {
            self.differences
                .push(Difference::in_input("Without the list of nodes, nothing can be predicted."));
            return Ok(());
        };
        match scheduler::ask(&question, logs, stop, &|rows| on_table([rows, &self.unjudged].concat())) {
            Ok(forecast) => self.forecast = forecast,
            Err(DrillError::Unsupported(reason)) => self.differences.push(
                Difference::new(format!(
                    "Pacemaker's scheduler could not predict what happens when a node is lost ({reason})."
                ))
                .with_advice("Correct the errors that `crm_verify --verbose` finds in the CIB."),
            ),
            Err(error) => return Err(error),
        }
        self.describe_forecast();
        Ok(())
    }

    /// Returns what the scheduler needs to know, unless the input lacks the list of nodes.
    pub(super) fn question(&self) -> Option<SchedulerQuestion<'_>> {
        // `check` adds a node of its own to a fragment that names only one.
        let is_real = |member: &String| self.check.nodes.iter().any(|node| node.name == *member);
        if self.members.is_empty() || !self.members.iter().all(is_real) {
            return None;
        }

        let holders = self.check.nodes.iter().filter(|node| node.others_keep_quorum == Some(false));
        Some(SchedulerQuestion {
            system: &self.system.root,
            cib: &self.cib,
            members: self.members.iter().map(String::as_str).collect(),
            quorum_holders: holders.map(|node| node.name.as_str()).collect(),
            services: &self.services,
        })
    }

    /// Returns the predicted table.
    pub(crate) fn table(&self) -> Vec<ServiceRow> {
        [&self.forecast.rows[..], &self.unjudged].concat()
    }

    /// Refuses a cluster whose runs could show nothing about its services.
    pub(crate) fn check_has_work(&self) -> Result<(), DrillError> {
        let rows = &self.forecast.rows;
        if self.cib.is_in_maintenance() {
            return Err(DrillError::Unsupported("the cluster is in maintenance mode".to_owned()));
        }
        if !rows.is_empty() && rows.iter().all(|row| row.nodes.is_empty()) {
            return Err(DrillError::Unsupported(
                "no service runs, even when all nodes are online".to_owned(),
            ));
        }
        Ok(())
    }

    fn describe_forecast(&mut self) {
        if let Some(stranding) = &self.forecast.never_started {
            let names = stranding.names();
            let what = format!("Pacemaker would not start or promote {names}{}.", stranding.cause());
            let disable = format!(
                "If {names} need not run, disable each such service in \
                    the copy of the CIB that you drill."
            );
            let advice = stranding.advice(self.tool).unwrap_or(disable);
            self.differences.push(Difference::new(what).with_advice(advice));
        }
        if self.services.is_empty() && self.unjudged.is_empty() {
            self.remarks
                .push("The configuration has no services, so there is no table of services.".to_owned());
        } else if !self.cib.shows_services() {
            let remark = "Only the status section of a CIB shows the drill where the services run now, so \
                 Pacemaker's scheduler chose their nodes.";
            self.remarks.push(remark.to_owned());
        }
        if !self.forecast.waiting.is_empty() {
            let ids = join_with_and(&self.forecast.waiting);
            self.remarks.push(format!(
                "These services depend on a disabled service, so the drill does not judge them: {ids}."
            ));
        }
        if self.services.iter().any(|it| it.promoted_max.is_some()) {
            self.assumptions.push(
                "The drill assumes that replication is healthy, unless a promotion score says otherwise."
                    .to_owned(),
            );
        }
    }
}

/// Returns what the input lacks, and what was not understood in it.
fn input_differences(wiring: &ClusterWiring, check: &CheckReport) -> Vec<Difference> {
    let unread = check.findings.iter().filter(|finding| finding.kind == FindingKind::NotEvaluated);
    let mut differences = Vec::from_iter(unread.map(|finding| match finding.split_reason() {
        Some((what, remedy)) => Difference::new(what).with_advice(remedy),
        None => Difference::in_input(&finding.reason),
    }));

    if let Some(lines) = &wiring.unapplied_lines {
        let what = format!("The drill could not apply {lines}, which may change where or when services run.");
        let advice = "Pass the CIB as XML, from `cibadmin --query`, with corosync.conf.";
        differences.push(Difference::new(what).with_advice(advice));
    }
    if let Some(place) = cib::unknown_capacities(wiring) {
        let what =
            format!("The input sets utilization in {place}, but does not give the capacities of the nodes.");
        let difference = Difference::new(what).with_condition("each node has the capacity for all services");
        differences.push(difference.with_advice("Add the output of `pcs node utilization`."));
    }
    let mut ids = BTreeSet::new();
    let primitives = wiring.cib.all("primitive").into_iter().map(|primitive| primitive.get("id"));
    for id in primitives.filter(|id| !ids.insert(*id)) {
        let what = format!("The CIB defines {id} twice, so the drill made up a name for the second one.");
        differences.push(Difference::in_input(what));
    }
    for name in &wiring.unknown_properties {
        differences.push(Difference::in_input(format!("The rule for {name} cannot be evaluated.")));
    }
    differences
}

/// Returns the sentence about the attributes that have got a favourable value, and a difference for each one in doubt.
fn describe_assumed(assumed: Vec<attributes::AssumedAttribute>) -> (Option<String>, Vec<Difference>) {
    let (mut names, mut differences) = (Vec::new(), Vec::new());
    for attributes::AssumedAttribute { name, doubt } in assumed {
        let Some(doubt) = doubt else {
            names.push(name);
            continue;
        };
        let what = format!(
            "A constraint reads the node attribute {name}. fencelab assumes a favourable value, but {doubt}."
        );
        let advice = format!(
            "Check that something sets {name} on the nodes, and pass a CIB whose status section shows it."
        );
        differences.push(
            Difference::new(what)
                .with_condition(format!("the nodes have a favourable {name}"))
                .with_advice(advice),
        );
    }

    let sentence = format!(
        "The input does not show the node {} {}, so fencelab assumes a value with which the constraints let services run.",
        if names.len() == 1 { "attribute" } else { "attributes" },
        join_with_and(&names)
    );
    ((!names.is_empty()).then_some(sentence), differences)
}

fn remote_differences(wiring: &ClusterWiring, check: &CheckReport) -> Vec<Difference> {
    let others = check.nodes.iter().filter(|node| !wiring.members.contains(&node.name));
    let remote = others.filter(|node| node.fenceable != NodeFenceability::Guest);
    remote.map(|node| comparison::of_remote_node(&node.name)).collect()
}

/// Returns the signs that the CIB was saved at an unusual moment.
fn status_differences(cib: &GivenCib, wiring: &ClusterWiring) -> Vec<Difference> {
    let members = || wiring.members.iter().map(String::as_str);
    let mut differences = Vec::from_iter(cib.maintenance(members()));
    differences.extend(cib.unapplied_failures());
    if cib.is_in_maintenance() {
        differences.push(Difference::in_input(
            "maintenance-mode is set, so Pacemaker does not start or recover any service.",
        ));
    }

    let offline = join_with_and(cib.offline_nodes(members()));
    if !offline.is_empty() {
        let what =
            format!("The CIB shows {offline} as offline, but the drill assumes that all nodes are online.");
        differences.push(Difference::in_input(what).with_condition("all nodes are online again"));
    }
    differences
}
