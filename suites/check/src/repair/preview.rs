//! Asks Pacemaker's scheduler what happens as soon as changes are applied.

use std::cell::OnceCell;

use fencelab_cib::Element;
use fencelab_fenced::cib::RenamedOption;

use crate::fix::ConfigChange;
use crate::input::apply_changes;
use crate::scheduler::ClusterScheduler;
use crate::{CheckReport, ClusterWiring, Disturbance};

/// The agents that unfence even if their devices do not say so.
const UNFENCING_AGENTS: [&str; 2] = ["fence_mpath", "fence_scsi"];

/// The scheduler, with the cluster to which a plan would be applied.
pub(crate) struct Preview<'a> {
    /// The scheduler, or the reason why it cannot be asked.
    scheduler: Result<&'a dyn ClusterScheduler, String>,
    wiring: &'a ClusterWiring,
    /// It is found at the first question, because most checks have no plan.
    baseline: OnceCell<Result<Baseline, String>>,
}

/// The cluster before any change.
struct Baseline {
    cib: Element,
    /// What the scheduler asks for again and again, which is not the plan's doing.
    pending: Vec<Disturbance>,
}

impl<'a> Preview<'a> {
    pub(crate) fn new(
        scheduler: Result<&'a dyn ClusterScheduler, String>,
        wiring: &'a ClusterWiring,
    ) -> Self {
        Self { scheduler, wiring, baseline: OnceCell::new() }
    }

    /// Returns what the changes make the scheduler do, or the reason why it cannot say.
    pub(super) fn disturbances(
        &self,
        report: &CheckReport,
        changes: &[ConfigChange],
    ) -> Result<Vec<Disturbance>, String> {
        let scheduler = self.scheduler.clone()?;
        let baseline = self.baseline.get_or_init(|| {
            let cib = scheduler.settle(self.wiring, report)?;
            Ok(Baseline { pending: scheduler.next_disturbances(&cib)?, cib })
        });
        let Baseline { cib, pending } = baseline.as_ref().map_err(Clone::clone)?;

        let changes = Vec::from_iter(changes.iter().map(with_old_name));
        let changed =
            apply_changes(cib.clone(), &changes).ok_or("the plan does not fit its copy of the CIB")?;
        let mut disturbances = scheduler.next_disturbances(&changed)?;
        disturbances.retain(|disturbance| !pending.contains(disturbance));
        Ok(disturbances)
    }

    /// Adds a fencing that Pacemaker is still trying, and the actions that wait for it. A repair lets them happen at once.
    pub(super) fn with_pending_fencing(
        &self,
        report: &CheckReport,
        mut disturbances: Vec<Disturbance>,
    ) -> Result<Vec<Disturbance>, String> {
        let mut pending = self.scheduler.clone()?.pending_disturbances(self.wiring, report)?;
        if pending.iter().all(|it| it.action != "fence") {
            return Ok(disturbances);
        }

        disturbances.retain(|disturbance| !pending.contains(disturbance));
        pending.append(&mut disturbances);
        Ok(pending)
    }

    /// Returns whether the input shows the state of the nodes.
    pub(super) fn has_status(&self) -> bool {
        self.wiring.has_status()
    }

    /// Returns whether a change can fence a node or stop all services, so that it needs the scheduler's answer.
    pub(super) fn is_risky(&self, change: &ConfigChange) -> bool {
        match change {
            ConfigChange::Property { name, .. } => {
                let RenamedOption { old, new, .. } = RenamedOption::ENABLED;
                [old, new, "no-quorum-policy", "startup-fencing"].contains(name)
            }
            ConfigChange::Meta { value: "unfencing", .. } => true,
            ConfigChange::CreateDevice { agent, .. } => UNFENCING_AGENTS.contains(&agent.as_str()),
            ConfigChange::DeleteConstraint { id } => {
                let mut locations = self.wiring.cib.all("rsc_location").into_iter();
                locations.any(|location| location.get("id") == id && self.unfences(location.get("rsc")))
            }
            _ => change.devices().into_iter().any(|id| self.unfences(id)),
        }
    }

    fn unfences(&self, id: &str) -> bool {
        let mut resources = self.wiring.cib.all("primitive").into_iter().filter(|it| it.get("id") == id);
        let mut devices = self.wiring.devices.iter().filter(|device| device.id == id);
        resources.any(|device| device.all("nvpair").iter().any(|pair| pair.get("value") == "unfencing"))
            || devices.any(|device| UNFENCING_AGENTS.contains(&device.agent.as_str()))
    }
}

/// Gives a property the name that all versions of the scheduler know.
fn with_old_name(change: &ConfigChange) -> ConfigChange {
    let ConfigChange::Property { name, value } = change else { return change.clone() };
    let renamed = RenamedOption::ALL.into_iter().find(|option| option.new == *name);
    ConfigChange::Property { name: renamed.map_or(*name, |option| option.old), value: value.clone() }
}
