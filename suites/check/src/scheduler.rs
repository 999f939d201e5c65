//! The questions that a check puts to Pacemaker's scheduler. The crate `fencelab-drill` answers them.

use std::fmt;

use fencelab_cib::Element;
use serde::{Deserialize, Serialize};

use crate::{CheckReport, ClusterWiring};

/// Pacemaker's scheduler. Each error is the reason why it gives no answer, as the words after "because".
pub trait ClusterScheduler {
    /// Returns what the loss of each node does to the services, if fencing works.
    fn predict_losses(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<LossForecast, String>;

    /// Returns the CIB of the cluster once the scheduler has nothing left to do. Without a status, all is well.
    fn settle(&self, wiring: &ClusterWiring, report: &CheckReport) -> Result<Element, String>;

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

/// An action of the scheduler that interrupts a service or fences a node.
#[derive(Clone, Debug, Deserialize, Eq, PartialEq, Serialize)]
pub struct Disturbance {
    /// The scheduler's word in lower case, such as `stop`, `restart`, `move`, `demote` or `fence`.
    pub action: String,
    /// The service, or the node that is fenced.
    pub subject: String,
    /// Where the service runs, such as `n1` or `n1 -> n2`. For a node, it is the reason of the fencing.
    pub detail: String,
}

impl Disturbance {
    /// Returns whether something stays down or loses its power, and is not merely interrupted.
    pub(crate) fn is_lasting(&self) -> bool {
        ["fence", "stop"].contains(&self.action.as_str())
    }
}

impl fmt::Display for Disturbance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} ({})", self.action, self.subject, self.detail)
    }
}
