//! The questions that a check puts to Pacemaker's scheduler. The crate `fencelab-drill` answers them.

use fencelab_cib::Element;

use crate::{CheckReport, ClusterWiring, Disturbance};

/// Pacemaker's scheduler. Each error is the reason why it gives no answer, as the words after "because".
pub trait ClusterScheduler {
    /// Returns what the loss of each node does to the services, if fencing works.
    fn predict_losses(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<LossForecast, String>;

    /// Returns the CIB of the cluster once the scheduler has nothing left to do. Without a status, all is well.
    fn settle(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<Element, String>;

    /// Returns what the scheduler wants to do in the cluster as the status shows it. Without a status, that is nothing.
    fn pending_disturbances(
        &self,
        wiring: &ClusterWiring,
        report: &CheckReport,
    ) -> Result<Vec<Disturbance>, String>;

    /// Returns what the scheduler does next in a CIB, as far as that disturbs a service or a node.
    fn next_disturbances(&self, cib: &Element) -> Result<Vec<Disturbance>, String>;
}

/// What the loss of each node does to the services.
#[derive(Clone, Debug, Default)]
pub struct LossForecast {
    /// The number of services that the scheduler was asked about.
    pub services: usize,
    /// The services that stay down.
    pub outages: Vec<ServiceOutage>,
    /// The nodes that the forecast takes for online, although the status shows them as offline.
    pub offline: Vec<String>,
    /// Sentences about what the forecast takes for granted.
    pub assumptions: Vec<String>,
}

/// Services that stay down for one reason.
#[derive(Clone, Debug)]
pub struct ServiceOutage {
    /// How far that is meant to be.
    pub intent: OutageIntent,
    /// The nodes whose loss leads to it. There are none if it needs no loss.
    pub lost: Vec<String>,
    /// The sentence that names the services, and what keeps them down.
    pub statement: String,
    /// What to do about it.
    pub advice: String,
}

/// How far an outage is meant to be.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum OutageIntent {
    /// Something that is meant to pass, such as a ban or standby, keeps the services down.
    Unintended,
    /// The input does not show it.
    Unknown,
    /// The administrator's own permanent constraints bind the services.
    Intended,
}
