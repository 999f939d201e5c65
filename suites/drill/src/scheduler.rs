//! Asks Pacemaker's scheduler what the loss of each node does to each service, and why a service stays down.
//!
//! It gets the user's own CIB with its status, so it also answers for what cannot be booted. It also answers the
//! questions of `fencelab check`.

mod document;
mod failures;
mod obstacle;
mod outages;
mod placement;
mod simulator;
mod stranding;
mod transition;
mod workplace;

use std::collections::BTreeMap;
use std::path::Path;

use fencelab_base::shell::shell_quote;
use fencelab_check::{ClusterTool, Disturbance, ServiceOutage};
use fencelab_cib::Element;
use fencelab_suites::StopHandle;

pub(crate) use self::document::GivenCib;
use self::obstacle::Obstacle;
use self::placement::Placement;
use self::simulator::{SettledCluster, Simulator};
pub(crate) use self::stranding::Stranding;
use self::workplace::Workplace;
use crate::DrillError;
use crate::harness::Cluster;
use crate::service::Service;
use crate::table::{CellEvidence, LossCell, ServiceFate, ServiceRow, ServiceState};

/// What the scheduler says about a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct Forecast {
    /// The predicted table of the services that are enabled and managed.
    pub(crate) rows: Vec<ServiceRow>,
    /// The attributes that each node has before the event: those of the user's status, and the promotion scores.
    pub(crate) attributes: BTreeMap<String, Vec<(String, String)>>,
    /// The services that do not run only because they depend on a disabled one.
    pub(crate) waiting: Vec<String>,
    /// The other services that do not run even while all nodes do.
    pub(crate) never_started: Option<Stranding>,
    /// What stays down after the loss of a node, by that node.
    pub(crate) stranded: BTreeMap<String, Stranding>,
    /// The ids of the services that run only on guests or remote nodes.
    pub(crate) on_other_nodes: Vec<String>,
    /// The seconds by which `priority-fencing-delay` delays the fencing of each node.
    pub(crate) priority_delays: BTreeMap<String, u64>,
}

/// What the scheduler is asked about.
pub(crate) struct SchedulerQuestion<'a> {
    /// The root of the system whose Pacemaker answers.
    pub(crate) system: &'a Path,
    pub(crate) cib: &'a GivenCib,
    pub(crate) members: Vec<&'a str>,
    /// The members whose loss leaves the others without quorum.
    pub(crate) quorum_holders: Vec<&'a str>,
    pub(crate) services: &'a [Service],
}

/// The scheduler, once it has shown the healthy cluster.
struct Scheduler<'a> {
    simulator: Simulator<'a>,
    given: Element,
    healthy: SettledCluster,
    quorum_holders: &'a [&'a str],
}

impl Forecast {
    /// Returns the advice for the services that stay down with the node on which they ran, and may be meant to.
    pub(crate) fn node_local_advice(&self) -> Option<String> {
        let mut ids = Vec::new();
        for (node, stranding) in self.stranded.iter().filter(|(_, stranding)| stranding.may_be_intended()) {
            let rows = self.rows.iter().filter(|row| stranding.services.contains(&row.id));
            ids.extend(rows.filter(|row| row.nodes.contains(node)).map(|row| row.id.as_str()));
        }
        ids.sort_unstable();
        ids.dedup();

        let option = shell_quote(&ids.join(",")).to_string();
        (!ids.is_empty()).then(|| {
            format!("If a service belongs to its node, and is meant to stay down with it, declare that with `--node-local {option}`.")
        })
    }

    /// Returns whether a service runs in the healthy cluster. One that the scheduler was not asked about should run.
    pub(crate) fn runs(&self, id: &str) -> bool {
        self.rows.iter().find(|row| row.id == id).is_none_or(|row| !row.nodes.is_empty())
    }
}

/// Asks about a cluster. It fails with [`DrillError::Unsupported`] if the scheduler refuses the CIB.
///
/// `on_table` gets the rows as soon as they are known, because the search for the causes takes longer.
pub(crate) fn ask(
    question: &SchedulerQuestion<'_>,
    logs: &Path,
    stop: &StopHandle,
    on_table: &dyn Fn(&[ServiceRow]),
) -> Result<Forecast, DrillError> {
    let blueprint = simulator::blueprint(question.system);
    let machine = Workplace::Machine(Box::new(Cluster::boot(&blueprint, logs, stop)?));
    let mut scheduler = Scheduler::start(question, machine, question.while_all_is_well())?;
    let mut forecast = scheduler.predict(&question.members)?;
    on_table(&forecast.rows);
    scheduler.add_causes(&mut forecast, &question.members)?;
    Ok(forecast)
}

/// Asks the scheduler of this machine which services stay down.
pub(crate) fn find_outages(
    question: &SchedulerQuestion<'_>,
    tool: ClusterTool,
    stop: &StopHandle,
) -> Result<Vec<ServiceOutage>, DrillError> {
    let mut scheduler = Scheduler::start(question, Workplace::here(stop)?, question.while_all_is_well())?;
    let nodes = [question.members.clone(), question.cib.remote_nodes()].concat();
    let mut forecast = scheduler.predict(&nodes)?;
    scheduler.outages(&mut forecast, &nodes, tool)
}

/// Returns the CIB in which the scheduler of this machine has nothing left to do. It starts from the status if
/// `has_quorum` says whether that has quorum, and otherwise from a healthy cluster.
pub(crate) fn settle(
    question: &SchedulerQuestion<'_>,
    has_quorum: Option<bool>,
    stop: &StopHandle,
) -> Result<Element, DrillError> {
    let workplace = Workplace::here(stop)?;
    let start = match has_quorum {
        Some(has_quorum) => question.as_it_is(has_quorum),
        None if question.services.is_empty() => return Ok(question.while_all_is_well()),
        None => question.while_all_is_well(),
    };
    Ok(Scheduler::start(question, workplace, start)?.healthy.cib)
}

/// Returns the actions of the next transition that interrupt a service or fence a node.
pub(crate) fn next_disturbances(cib: &Element, stop: &StopHandle) -> Result<Vec<Disturbance>, DrillError> {
    transition::next_disturbances(&mut Workplace::here(stop)?, cib)
}

impl<'a> SchedulerQuestion<'a> {
    fn known_services(&self) -> Vec<&'a Service> {
        self.services.iter().filter(|service| self.cib.has_resource(&service.id)).collect()
    }

    /// Returns the CIB with its nodes as the status shows them.
    pub(crate) fn as_it_is(&self, has_quorum: bool) -> Element {
        self.cib.as_it_is(&self.members, &self.known_services(), has_quorum)
    }

    fn while_all_is_well(&self) -> Element {
        self.cib.while_all_is_well(&self.members, &self.known_services())
    }
}

impl<'a> Scheduler<'a> {
    fn start(
        question: &'a SchedulerQuestion<'a>,
        workplace: Workplace<'a>,
        mut given: Element,
    ) -> Result<Self, DrillError> {
        let mut simulator = Simulator { workplace, services: question.known_services() };
        let healthy = match simulator.settle(given.clone(), None) {
            // An old schema refuses some of what the drill has upgraded.
            Err(DrillError::Unsupported(_)) if given.get("validate-with") != "none" => {
                given.set("validate-with", "none");
                simulator.settle(given.clone(), None)?
            }
            result => result?,
        };
        Ok(Self { simulator, given, healthy, quorum_holders: &question.quorum_holders })
    }

    fn predict(&mut self, members: &[&str]) -> Result<Forecast, DrillError> {
        let (services, before) = (self.simulator.services.clone(), &self.healthy.placement);
        let elsewhere =
            services.iter().filter(|it| before.is_available(it) && !before.runs_on_any(it, members));
        let mut forecast = Forecast {
            rows: services.iter().map(|service| healthy_row(service, before)).collect(),
            attributes: document::start_attributes(&self.given, before, &services),
            on_other_nodes: elsewhere.map(|service| service.id.clone()).collect(),
            ..Forecast::default()
        };

        for node in members {
            let has_quorum = !self.quorum_holders.contains(node);
            let cib = self.healthy.cib.clone().with("have-quorum", u8::from(has_quorum));
            let after = self.simulator.settle(cib, Some(node))?;
            forecast.priority_delays.insert((*node).to_owned(), after.priority_delay);
            for (row, service) in
                forecast.rows.iter_mut().zip(&services).filter(|(row, _)| !row.nodes.is_empty())
            {
                row.losses.push(predicted_cell(service, node, before, &after));
            }
        }
        Ok(forecast)
    }

    fn add_causes(&mut self, forecast: &mut Forecast, members: &[&str]) -> Result<(), DrillError> {
        let idle = self.never_started(forecast)?;
        forecast.never_started = self.explain(None, &idle)?;

        for node in members {
            let stranding = self.explain(Some(node), &self.down_after_loss(forecast, node))?;
            forecast.stranded.extend(stranding.map(|stranding| ((*node).to_owned(), stranding)));
        }
        Ok(())
    }

    /// Returns the services that run nowhere. Those that only wait for a disabled one are noted in the forecast instead.
    fn never_started(&mut self, forecast: &mut Forecast) -> Result<Vec<&'a Service>, DrillError> {
        let mut idle = self.services_where(forecast, |row| row.nodes.is_empty());
        let mut disabling = Obstacle::candidates(&self.given, &self.simulator.services, None);
        disabling.retain(Obstacle::is_target_role);
        if !idle.is_empty() && !disabling.is_empty() {
            let enabled = self.without(&disabling, None)?;
            let waiting = idle.extract_if(.., |service| enabled.is_available(service));
            forecast.waiting = waiting.map(|service| service.id.clone()).collect();
        }
        Ok(idle)
    }

    fn down_after_loss(&self, forecast: &Forecast, node: &str) -> Vec<&'a Service> {
        let stays_down = |cell: &LossCell| cell.lost == node && cell.fate == ServiceFate::StaysDown;
        self.services_where(forecast, |row| row.losses.iter().any(stays_down))
    }

    fn services_where(&self, forecast: &Forecast, fits: impl Fn(&ServiceRow) -> bool) -> Vec<&'a Service> {
        let pairs = self.simulator.services.iter().zip(&forecast.rows);
        pairs.filter(|(_, row)| fits(row)).map(|(service, _)| *service).collect()
    }

    /// Finds out what keeps services down, by removing the candidates from the CIB and asking again.
    fn explain(&mut self, lost: Option<&str>, down: &[&Service]) -> Result<Option<Stranding>, DrillError> {
        if down.is_empty() {
            return Ok(None);
        }
        if lost.is_some_and(|node| self.quorum_holders.contains(&node)) {
            let obstacles = vec![Obstacle::Quorum];
            return Ok(Some(Stranding {
                services: ids(down),
                explained: ids(down),
                obstacles,
                displaced: Vec::new(),
            }));
        }
        let candidates = Obstacle::candidates(&self.given, &self.simulator.services, lost);
        self.explain_by(&candidates, lost, down).map(Some)
    }

    fn explain_by(
        &mut self,
        candidates: &[Obstacle],
        lost: Option<&str>,
        down: &[&Service],
    ) -> Result<Stranding, DrillError> {
        let mut stranding = Stranding { services: ids(down), ..Stranding::default() };
        let free = self.without(candidates, lost)?;
        let explained =
            Vec::from_iter(down.iter().copied().filter(|it| free.keeps(it, &self.healthy.placement)));
        if explained.is_empty() {
            return Ok(stranding);
        }

        stranding.explained = ids(&explained);
        stranding.obstacles = obstacle::fewest(candidates, |removed| {
            let placement = self.without(removed, lost)?;
            Ok::<_, DrillError>(
                explained.iter().all(|service| placement.keeps(service, &self.healthy.placement)),
            )
        })?;
        if stranding.obstacles.iter().any(Obstacle::is_constraint) {
            stranding.displaced = ids(&self.displaced(&stranding.obstacles, lost, down)?);
        }
        Ok(stranding)
    }

    /// Returns the services that would stop without these obstacles, or give their node up to one that is `down`.
    fn displaced(
        &mut self,
        obstacles: &[Obstacle],
        lost: Option<&str>,
        down: &[&Service],
    ) -> Result<Vec<&'a Service>, DrillError> {
        let (at_once, after_loss) = (self.without(obstacles, None)?, self.without(obstacles, lost)?);
        let before = &self.healthy.placement;
        let is_taken = |node: &String| {
            down.iter().any(|it| at_once.places(it).contains(node) && !before.places(it).contains(node))
        };

        let mut displaced = Vec::new();
        for service in
            self.simulator.services.iter().filter(|it| before.is_available(it) && !down.contains(it))
        {
            let has_left = |node: &String| !at_once.places(service).contains(node);
            let is_pushed_away = before.places(service).iter().any(|node| has_left(node) && is_taken(node));
            if is_pushed_away || !at_once.keeps(service, before) || !after_loss.keeps(service, before) {
                displaced.push(*service);
            }
        }
        Ok(displaced)
    }

    /// Returns where the services run if obstacles are removed from the healthy cluster, and then a node is lost.
    fn without(&mut self, obstacles: &[Obstacle], lost: Option<&str>) -> Result<Placement, DrillError> {
        let mut cib = self.healthy.cib.clone();
        obstacles.iter().for_each(|obstacle| obstacle.remove_from(&mut cib));
        let mut cluster = self.simulator.settle(cib, None)?;
        if lost.is_some() {
            cluster = self.simulator.settle(cluster.cib, lost)?;
        }
        Ok(cluster.placement)
    }
}

fn ids(services: &[&Service]) -> Vec<String> {
    services.iter().map(|service| service.id.clone()).collect()
}

fn healthy_row(service: &Service, placement: &Placement) -> ServiceRow {
    let nodes = placement.places(service);
    let state = match (nodes.is_empty(), service.promoted_max) {
        (false, None) => ServiceState::Running,
        (false, Some(_)) => ServiceState::Promoted,
        (true, _) if placement.instances(service).next().is_some() => ServiceState::NotPromoted,
        (true, _) => ServiceState::NotStarted,
    };
    ServiceRow { nodes, ..ServiceRow::idle(&service.id, state) }
}

fn predicted_cell(service: &Service, lost: &str, before: &Placement, after: &SettledCluster) -> LossCell {
    let nodes = after.placement.places(service);
    let ending = if service.promoted_max.is_some() { "demote" } else { "stop" };
    let is_interrupted = after.actions.iter().any(|action| {
        action.resource == service.id && action.operation == ending && before.host(&action.node) != lost
    });

    let fate = if after.placement.keeps(service, before) {
        ServiceFate::between(&before.places(service), &nodes, is_interrupted)
    } else if service.is_node_local && before.has_lost_only(service, lost, &after.placement) {
        ServiceFate::DownWithNode
    } else {
        ServiceFate::StaysDown
    };
    LossCell { lost: lost.to_owned(), fate, nodes, evidence: CellEvidence::Predicted, seconds: None }
}
