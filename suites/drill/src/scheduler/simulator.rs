//! Runs `crm_simulate` until a cluster has settled.

use std::collections::BTreeSet;
use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_cib::Element;

use super::document;
use super::placement::Placement;
use super::workplace::Workplace;
use crate::DrillError;
use crate::harness::{ClusterBlueprint, MachinePlan, pacemaker};
use crate::service::Service;

/// The number of transitions within which a cluster must settle. Each can only start what the last has allowed.
const TRANSITIONS_MAX: usize = 12;

/// An action of the scheduler on a resource.
#[derive(Clone, Eq, Ord, PartialEq, PartialOrd)]
pub(super) struct PlannedAction {
    pub(super) resource: String,
    pub(super) operation: String,
    pub(super) node: String,
}

/// A cluster in which the scheduler has nothing left to do.
#[derive(Default)]
pub(super) struct SettledCluster {
    pub(super) cib: Element,
    pub(super) placement: Placement,
    /// The actions that have led to it.
    pub(super) actions: BTreeSet<PlannedAction>,
    /// The seconds by which `priority-fencing-delay` has delayed the fencing of the lost node.
    pub(super) priority_delay: u64,
}

impl SettledCluster {
    /// Counts an instance as stopped if each transition stops it again, and none starts it.
    ///
    /// A simulated stop has no effect if the status has that instance under several names.
    fn drop_endless_stops(&mut self) {
        for stop in self.actions.iter().filter(|action| action.operation == "stop") {
            if !self.actions.contains(&PlannedAction { operation: "start".to_owned(), ..stop.clone() }) {
                self.placement.remove_instance(&stop.resource, &stop.node);
            }
        }
    }
}

pub(super) struct Simulator<'a> {
    pub(super) workplace: Workplace<'a>,
    pub(super) services: Vec<&'a Service>,
}

/// Returns the one machine that the scheduler needs.
pub(super) fn blueprint(system: &Path) -> ClusterBlueprint {
    ClusterBlueprint {
        system: system.to_owned(),
        nodes: vec![MachinePlan { name: "scheduler".to_owned(), ..MachinePlan::default() }],
        arbiter: None,
        devices: Vec::new(),
        files: pacemaker::cluster_files(None, ""),
        boot_time: std::time::Duration::ZERO,
    }
}

impl Simulator<'_> {
    /// Lets a node fail, and runs transitions until nothing changes. Between them, the agents set their attributes.
    pub(super) fn settle(
        &mut self,
        mut cib: Element,
        mut lost: Option<&str>,
    ) -> Result<SettledCluster, DrillError> {
        // A simulation would just connect to a remote node again. In standby, that node takes no service either.
        if let Some(node) = lost.take_if(|node| document::remote_nodes(&cib).contains(node)) {
            document::set_attribute(&mut cib, node, "standby", "on");
        }

        let mut cluster = SettledCluster { cib, ..SettledCluster::default() };
        for number in 0..TRANSITIONS_MAX {
            let mut next = self.run_transition(&cluster.cib, lost.filter(|_| number == 0))?;
            if let Some(node) = lost {
                next.placement.remove_node(node);
            }
            let has_set = document::set_agent_attributes(&mut next.cib, &next.placement, &self.services);
            if !has_set && next.placement == cluster.placement {
                // A simulation repeats some actions in each transition, such as the stop of an instance with two names.
                next.drop_endless_stops();
                let actions = cluster.actions.difference(&next.actions).cloned().collect();
                return Ok(SettledCluster {
                    actions,
                    priority_delay: cluster.priority_delay.max(next.priority_delay),
                    ..next
                });
            }

            next.actions.append(&mut cluster.actions);
            next.priority_delay = next.priority_delay.max(cluster.priority_delay);
            cluster = next;
        }
        Err(DrillError::Unsupported(format!("services still move after {TRANSITIONS_MAX} transitions")))
    }

    fn run_transition(&mut self, cib: &Element, lost: Option<&str>) -> Result<SettledCluster, DrillError> {
        let failure = lost.map(|node| format!("--node-fail {}", shell_quote(node))).unwrap_or_default();
        let script = format!(
            "crm_simulate --quiet --simulate {failure} --xml-file before.xml --save-output after.xml \
               --save-graph graph.xml >errors 2>&1 || {{ cat errors; exit 1; }}
             echo '<result>'; cat after.xml graph.xml
             CIB_file=after.xml crm_mon --output-as xml --exclude all --include nodes,resources 2>/dev/null
             echo '</result>'"
        );
        let output = self.workplace.run(cib, &script)?;
        if !output.is_success {
            return Err(DrillError::Unsupported(failure_reason(&output.text)));
        }

        let result =
            Element::parse(&output.text).map_err(|error| DrillError::Unsupported(error.to_string()))?;
        match <[Element; 3]>::try_from(result.children) {
            Ok([mut cib, graph, status])
                if status.named("resources").next().is_some() || self.services.is_empty() =>
            {
                document::record_unfencings(&mut cib, &graph);
                let delays = graph
                    .all("attributes")
                    .into_iter()
                    .map(|it| it.number("CRM_meta_priority_fencing_delay"));
                Ok(SettledCluster {
                    cib,
                    placement: Placement::read(&status),
                    actions: read_actions(&graph),
                    priority_delay: delays.max().unwrap_or_default(),
                })
            }
            _ => Err(DrillError::Unsupported("crm_mon shows no resources".to_owned())),
        }
    }
}

/// Returns the last words of a `crm_simulate` that has failed. It prints none for an invalid transition.
pub(super) fn failure_reason(output: &str) -> String {
    let last = output.lines().map(str::trim).rfind(|line| !line.is_empty());
    let reason = last.unwrap_or(
        "crm_simulate found an invalid transition, as it does for order constraints that form a loop",
    );
    reason.chars().take(200).collect()
}

fn read_actions(graph: &Element) -> BTreeSet<PlannedAction> {
    let mut actions = BTreeSet::new();
    for action in graph.all("action_set").into_iter().flat_map(|set| set.named("rsc_op")) {
        actions.extend(action.named("primitive").map(|primitive| PlannedAction {
            // The instances of a unique clone have numbers.
            resource: primitive.get("id").split(':').next().unwrap_or_default().to_owned(),
            operation: action.get("operation").to_owned(),
            node: action.get("on_node").to_owned(),
        }));
    }
    actions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_instance_that_each_transition_stops_does_not_run() {
        let status = "<crm_mon><resources>
            <resource id='fs' role='Started' active='true'><node name='a'/></resource>
            <resource id='fs' role='Started' active='true'><node name='b'/></resource>
            <resource id='fs' role='Started' active='true'><node name='c'/></resource>
            </resources></crm_mon>";
        let actions = [("stop", "b"), ("stop", "c"), ("start", "c")].map(|(operation, node)| PlannedAction {
            resource: "fs".to_owned(),
            operation: operation.to_owned(),
            node: node.to_owned(),
        });
        let placement = Placement::read(&Element::parse(status).unwrap());
        let mut cluster = SettledCluster { placement, actions: actions.into(), ..SettledCluster::default() };

        cluster.drop_endless_stops();

        assert_eq!(cluster.placement.places(&Service::single("fs")), ["a", "c"]);
    }
}
