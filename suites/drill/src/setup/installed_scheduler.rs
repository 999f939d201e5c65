//! Answers the questions of `fencelab check` with the scheduler that is installed on this machine.

use std::path::Path;

use fencelab_check::{
    CheckReport, ClusterScheduler, ClusterWiring, Disturbance, LossForecast, OutageIntent, ServiceOutage,
};
use fencelab_cib::{Element, is_true};
use fencelab_suites::StopHandle;

use super::resources::agent_of;
use super::{GivenCluster, cib};
use crate::table::ServiceState;
use crate::wording::{join_with_and, name_some};
use crate::{DrillError, scheduler};

const NO_NODES: &str = "the input does not list the nodes";

/// The `crm_simulate` of this machine. It works on copies in a temporary folder, and never contacts a cluster.
pub struct InstalledScheduler<'a> {
    /// Ends a question early.
    pub stop: &'a StopHandle,
}

impl ClusterScheduler for InstalledScheduler<'_> {
    fn predict_losses(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<LossForecast, String> {
        let given = GivenCluster::new(wiring, report, Path::new("/"));
        // Nothing is recovered in maintenance mode, which a rule of the check reports.
        if given.cib.is_in_maintenance() {
            return Ok(LossForecast::default());
        }

        let mut outages = Vec::from_iter(unmanaged(&given));
        if !given.services.is_empty() {
            let question = given.question().ok_or(NO_NODES)?;
            match scheduler::find_outages(&question, given.tool, self.stop) {
                Err(error @ DrillError::Unsupported(_)) => outages.push(refusal(error)),
                found => outages.extend(found.map_err(reason)?),
            }
            outages.extend(doubts(&given));
        }
        let offline = given.cib.offline_nodes(given.members.iter().map(String::as_str));
        Ok(LossForecast {
            services: given.services.len(),
            outages,
            offline: offline.into_iter().map(str::to_owned).collect(),
            assumptions: assumptions(&given, wiring),
        })
    }

    fn settle(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<Element, String> {
        let given = GivenCluster::new(wiring, report, Path::new("/"));
        if let Some(failure) = given.cib.unreadable_failure() {
            return Err(format!("the scheduler needs the CIB as XML to judge the failure of {failure}"));
        }

        scheduler::settle(&given.question().ok_or(NO_NODES)?, has_quorum(wiring), self.stop).map_err(reason)
    }

    fn pending_disturbances(
        &self,
        wiring: &ClusterWiring,
        report: &CheckReport,
    ) -> Result<Vec<Disturbance>, String> {
        let Some(has_quorum) = has_quorum(wiring) else { return Ok(Vec::new()) };
        let given = GivenCluster::new(wiring, report, Path::new("/"));
        self.next_disturbances(&given.question().ok_or(NO_NODES)?.as_it_is(has_quorum))
    }

    fn next_disturbances(&self, cib: &Element) -> Result<Vec<Disturbance>, String> {
        if has_nothing_to_disturb(cib) {
            return Ok(Vec::new());
        }

        // The changes of a plan lack most ids, and need not fit an old schema.
        let mut cib = cib.clone().with("validate-with", "none");
        cib.children
            .iter_mut()
            .filter(|it| it.name == "configuration")
            .for_each(|it| cib::add_ids(it, "plan"));
        scheduler::next_disturbances(&cib, self.stop).map_err(reason)
    }
}

/// Returns whether the cluster has quorum, if the input has a status.
fn has_quorum(wiring: &ClusterWiring) -> Option<bool> {
    wiring.has_status().then(|| wiring.cib.attribute("have-quorum").is_none_or(is_true))
}

/// Returns whether a CIB has no service, and has never run anything on its nodes, which are all online.
fn has_nothing_to_disturb(cib: &Element) -> bool {
    let states = cib.all("node_state");
    let is_idle = |state: &&Element| state.get("crmd") == "online" && state.children.is_empty();
    cib.all("primitive").iter().all(|resource| agent_of(cib, resource).get("class") == "stonith")
        && cib.all("bundle").is_empty()
        && states.len() == cib.all("node").len()
        && states.iter().all(is_idle)
}

fn reason(error: DrillError) -> String {
    match error {
        DrillError::Unsupported(words) => format!("crm_simulate failed ({words})"),
        DrillError::Interrupted => "the check was interrupted".to_owned(),
        other => other.to_string(),
    }
}

/// The cluster's own scheduler may fail in the same way, so this is no pass.
fn refusal(error: DrillError) -> ServiceOutage {
    ServiceOutage {
        intent: OutageIntent::Unknown,
        lost: Vec::new(),
        statement: format!("The services may not fail over, because {}.", reason(error)),
        advice: "Correct the errors that `crm_verify --live-check --verbose` finds, and look for a loop among the order constraints.".to_owned(),
    }
}

fn unmanaged(given: &GivenCluster) -> Option<ServiceOutage> {
    let rows = given.unjudged.iter().filter(|row| row.state == ServiceState::Unmanaged);
    let ids = Vec::from_iter(rows.map(|row| row.id.as_str()));
    (!ids.is_empty()).then(|| ServiceOutage {
        intent: OutageIntent::Unintended,
        lost: Vec::new(),
        statement: format!(
            "Pacemaker does not recover {} when a node is lost, because of the meta attribute is-managed or maintenance.",
            name_some(&ids)
        ),
        advice: "When the maintenance is over, let Pacemaker manage each such resource again.".to_owned(),
    })
}

/// Returns what may keep services down, although the scheduler cannot be asked about it.
fn doubts(given: &GivenCluster) -> Vec<ServiceOutage> {
    let doubts = given.doubtful_attributes.iter().cloned().chain(given.cib.unapplied_service_failures());
    let outages = doubts.map(|doubt| ServiceOutage {
        intent: OutageIntent::Unknown,
        lost: Vec::new(),
        statement: doubt.what,
        advice: doubt.advice.unwrap_or_default(),
    });
    outages.collect()
}

fn assumptions(given: &GivenCluster, wiring: &ClusterWiring) -> Vec<String> {
    if given.services.is_empty() {
        return Vec::new();
    }

    let offline = join_with_and(given.cib.offline_nodes(given.members.iter().map(String::as_str)));
    let is_replicated = given.services.iter().any(|service| service.promoted_max.is_some());
    let conditions = [
        Some("fencing works".to_owned()),
        (!offline.is_empty())
            .then(|| format!("all nodes are online, although the status shows {offline} as offline")),
        wiring.lacks_node_attributes.then(|| "no node is in standby".to_owned()),
        is_replicated.then(|| "replication is healthy".to_owned()),
    ];
    let conditions = join_with_and(conditions.into_iter().flatten().map(|it| format!("that {it}")));
    let sentence = format!("For the loss of a node, the check assumes {conditions}.");
    [sentence].into_iter().chain(given.assumptions.iter().cloned()).collect()
}
