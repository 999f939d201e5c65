//! Asks Pacemaker's scheduler what the loss of each node would strand.
//!
//! It gets the user's own CIB with its status, so it also answers for what cannot be booted. It runs on a machine of
//! the harness, which has the same version of Pacemaker as the nodes.

mod document;
mod obstacle;
mod placement;

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_cib::Element;
use fencelab_suites::StopHandle;

pub(crate) use self::document::GivenCib;
pub(crate) use self::obstacle::Obstacle;
use self::placement::Placement;
use crate::DrillError;
use crate::harness::{Cluster, ClusterBlueprint, MachinePlan, pacemaker};
use crate::service::Service;
use crate::wording::{join_with_and, name_some};

/// The number of transitions within which a cluster must settle. Each can only start what the last has allowed.
const TRANSITIONS_MAX: usize = 12;
const INPUT_FILE: &str = "/tmp/before.xml";

/// What the scheduler says about a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forecast {
    /// The attributes that each node has before the event: those of the user's status, and the promotion scores.
    pub(crate) attributes: BTreeMap<String, Vec<(String, String)>>,
    /// The services that do not run even while all nodes do.
    pub(crate) never_started: Option<Stranding>,
    /// What stays down after the loss of a node, by that node.
    pub(crate) stranded: BTreeMap<String, Stranding>,
    /// The ids of the services that run only on guests or remote nodes.
    pub(crate) on_other_nodes: Vec<String>,
}

/// Services that no node may run.
#[derive(Clone, Debug)]
pub(crate) struct Stranding {
    pub(crate) services: Vec<String>,
    /// The fewest things whose removal lets them all run. It is empty if none were found.
    pub(crate) obstacles: Vec<Obstacle>,
}

/// A cluster in which the scheduler has nothing left to do.
struct SettledCluster {
    cib: Element,
    placement: Placement,
}

struct Scheduler<'a> {
    machine: Cluster<'a>,
    services: Vec<&'a Service>,
    members: Vec<&'a str>,
}

impl Stranding {
    pub(crate) fn names(&self) -> String {
        name_some(&Vec::from_iter(self.services.iter().map(String::as_str)))
    }

    /// Returns a sentence about the obstacles, with a blank before it, or nothing.
    pub(crate) fn cause(&self) -> String {
        if self.obstacles.is_empty() {
            return String::new();
        }
        format!(" The cause is {}.", join_with_and(self.obstacles.iter().map(Obstacle::name)))
    }

    /// Returns what to do about the obstacles, in a line for each.
    pub(crate) fn advice(&self) -> Option<String> {
        let mut commands = Vec::from_iter(self.obstacles.iter().map(Obstacle::remedy));
        commands.dedup();
        (!commands.is_empty()).then(|| commands.join("\n"))
    }
}

/// Asks about a cluster. It fails with [`DrillError::Unsupported`] if the scheduler refuses the CIB.
pub(crate) fn ask(
    cluster: &ClusterBlueprint,
    given: &GivenCib,
    services: &[&Service],
    logs: &Path,
    stop: &StopHandle,
) -> Result<Forecast, DrillError> {
    let blueprint = ClusterBlueprint {
        nodes: vec![MachinePlan { name: "scheduler".to_owned(), ..MachinePlan::default() }],
        arbiter: None,
        devices: Vec::new(),
        files: pacemaker::cluster_files(None, ""),
        ..cluster.clone()
    };
    let mut scheduler = Scheduler {
        machine: Cluster::boot(&blueprint, logs, stop)?,
        services: services.iter().copied().filter(|service| given.has_resource(&service.id)).collect(),
        members: cluster.nodes.iter().map(|node| node.name.as_str()).collect(),
    };
    scheduler.forecast(&given.while_all_is_well(&scheduler.members, &scheduler.services))
}

impl<'a> Scheduler<'a> {
    fn forecast(&mut self, given: &Element) -> Result<Forecast, DrillError> {
        let healthy = self.settle(given.clone(), None)?;
        let (running, idle): (Vec<&Service>, Vec<&Service>) =
            self.services.iter().partition(|service| healthy.placement.is_available(service));
        let is_elsewhere = |service: &&&Service| !healthy.placement.runs_on_any(service, &self.members);

        let mut forecast = Forecast {
            attributes: document::start_attributes(given, &healthy.placement, &self.services),
            on_other_nodes: running.iter().filter(is_elsewhere).map(|service| service.id.clone()).collect(),
            never_started: self.explain(given, None, &idle, &healthy.placement)?,
            stranded: BTreeMap::new(),
        };
        for node in self.members.clone() {
            let after = self.settle(healthy.cib.clone(), Some(node))?;
            let down = Vec::from_iter(
                running.iter().copied().filter(|it| !after.placement.keeps(it, &healthy.placement)),
            );
            let stranding = self.explain(given, Some(node), &down, &healthy.placement)?;
            forecast.stranded.extend(stranding.map(|stranding| (node.to_owned(), stranding)));
        }
        Ok(forecast)
    }

    /// Finds out what keeps services down, by removing the candidates from the CIB and asking again.
    fn explain(
        &mut self,
        given: &Element,
        lost: Option<&str>,
        down: &[&Service],
        healthy: &Placement,
    ) -> Result<Option<Stranding>, DrillError> {
        if down.is_empty() {
            return Ok(None);
        }

        let candidates = Obstacle::candidates(given, &self.services, lost);
        let obstacles = obstacle::fewest(&candidates, |removed| {
            let mut cib = given.clone();
            removed.iter().for_each(|obstacle| obstacle.remove_from(&mut cib));
            let mut cluster = self.settle(cib, None)?;
            if lost.is_some() {
                cluster = self.settle(cluster.cib, lost)?;
            }
            Ok::<_, DrillError>(down.iter().all(|service| cluster.placement.keeps(service, healthy)))
        })?;
        Ok(Some(Stranding { services: down.iter().map(|service| service.id.clone()).collect(), obstacles }))
    }

    /// Lets a node fail, and runs transitions until nothing changes. Between them, the agents set their attributes.
    fn settle(&mut self, cib: Element, mut lost: Option<&str>) -> Result<SettledCluster, DrillError> {
        let mut cluster = SettledCluster { cib, placement: Placement::default() };
        for _ in 0..TRANSITIONS_MAX {
            let mut next = self.run_transition(&cluster.cib, lost.take())?;
            let has_set = document::set_agent_attributes(&mut next.cib, &next.placement, &self.services);
            let is_settled = !has_set && next.placement == cluster.placement;
            cluster = next;
            if is_settled {
                return Ok(cluster);
            }
        }
        Err(DrillError::Unsupported(format!("services still move after {TRANSITIONS_MAX} transitions")))
    }

    fn run_transition(&mut self, cib: &Element, lost: Option<&str>) -> Result<SettledCluster, DrillError> {
        let failure = lost.map(|node| format!("--node-fail {}", shell_quote(node))).unwrap_or_default();
        self.machine.write(0, INPUT_FILE, cib.to_string())?;
        let script = format!(
            "cd /tmp
             crm_simulate --quiet --simulate {failure} --xml-file {INPUT_FILE} --save-output after.xml >errors 2>&1 ||
               {{ tail -n 1 errors; exit 1; }}
             echo '<result>'; cat after.xml; CIB_file=after.xml crm_mon --output-as xml --exclude all --include resources 2>/dev/null
             echo '</result>'"
        );
        let output = self.machine.run(0, &script)?;
        if !output.is_success {
            return Err(DrillError::Unsupported(output.text.trim().chars().take(200).collect()));
        }

        let result =
            Element::parse(&output.text).map_err(|error| DrillError::Unsupported(error.to_string()))?;
        match <[Element; 2]>::try_from(result.children) {
            Ok([cib, status]) if status.named("resources").next().is_some() || self.services.is_empty() => {
                Ok(SettledCluster { cib, placement: Placement::read(&status) })
            }
            _ => Err(DrillError::Unsupported("crm_mon shows no resources".to_owned())),
        }
    }
}
