//! Runs the measurements of a plan on the nodes. A transport that fails is noted in the report, and the
//! others continue.

use super::BenchPlan;
use super::linked_nodes::LinkedNodes;
use super::progress::ProgressTracker;
use super::report::FabricReport;
use super::subject::BenchSubject;
use crate::node_group::{LinkShape, NodeGroup};
use crate::transport::{Error, NodeId, TransportLimits};

/// The number of failures after which a transport is not tried again. Each may take a minute.
const FAILURES_MAX: usize = 3;

/// A running benchmark: its plan, its nodes, and its report so far.
pub(super) struct BenchSession<'a, 'b> {
    pub(super) plan: &'a BenchPlan,
    pub(super) group: NodeGroup,
    pub(super) report: &'a mut FabricReport,
    pub(super) progress: &'a mut ProgressTracker<'b>,
    /// The numbers that the nodes of the group have in the whole benchmark.
    pub(super) nodes: Vec<NodeId>,
}

impl<'a, 'b> BenchSession<'a, 'b> {
    /// Starts the nodes, or connects to them.
    ///
    /// # Errors
    /// A node cannot be started or reached.
    pub(super) fn start(
        plan: &'a BenchPlan,
        nodes: Vec<NodeId>,
        report: &'a mut FabricReport,
        progress: &'a mut ProgressTracker<'b>,
    ) -> Result<Self, Error> {
        Ok(Self { plan, group: plan.start_nodes(&nodes)?, report, progress, nodes })
    }

    /// Replaces the nodes, whose state is unknown after a failure.
    pub(super) fn restart(&mut self) -> Result<(), Error> {
        // The old nodes must go first, because one that did not answer may answer later.
        self.group.shut_down();
        self.group = self.plan.start_nodes(&self.nodes)?;
        Ok(())
    }

    /// Runs a measurement over a transport. If it fails, the report gets the reason, the nodes are replaced,
    /// and the result is `None`.
    ///
    /// # Errors
    /// The nodes cannot be replaced.
    pub(super) fn attempt<T>(
        &mut self,
        subject: BenchSubject,
        activity: &str,
        attempt: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        // Over a dead link, each measurement would only wait for its time limit.
        let dead = self.report.failed_pair(subject, &self.nodes).map(|pair| pair.hosts.join(" and "));
        let results = self.report.results_mut(subject);
        results.optional = self.plan.is_optional(subject);
        if let Some(hosts) = dead.as_ref().filter(|_| results.troubles.is_empty()) {
            results.troubles.push(format!("between {hosts}: nothing gets through"));
        }
        if dead.is_some() || results.unavailable.is_some() || results.troubles.len() >= FAILURES_MAX {
            return Ok(None);
        }
        self.progress.begin(subject, activity);
        let error = match attempt(self) {
            Ok(done) => return Ok(Some(done)),
            Err(Error::Stopped) => return Err(Error::Stopped),
            Err(error) => error,
        };
        let results = self.report.results_mut(subject);
        match error {
            // A transport without a device is unavailable, unless it was linked before and its device has failed since.
            Error::NoDevice(why) if results.limits.is_none() => {
                results.unavailable = Some(why);
                return Ok(None);
            }
            error => results.troubles.push(format!("{activity}: {error}")),
        }
        self.restart()?;
        Ok(None)
    }

    /// Links a transport on all nodes. Returns whether it can carry messages of this size.
    ///
    /// # Errors
    /// There is no device for it, or a node failed.
    pub(super) fn link(&mut self, subject: BenchSubject, message_bytes: usize) -> Result<bool, Error> {
        Ok(message_bytes <= self.link_as(subject, message_bytes, LinkShape::Messages)?.message)
    }

    /// Links a transport in any shape.
    ///
    /// # Errors
    /// There is no device for it, or a node failed.
    pub(super) fn link_as(
        &mut self,
        subject: BenchSubject,
        message_bytes: usize,
        shape: LinkShape,
    ) -> Result<TransportLimits, Error> {
        let linked = self.plan.link_nodes(&mut self.group, &self.nodes, subject, message_bytes, shape)?;
        // This must happen now: new nodes describe their machines only when they link, and emulated results
        // must be marked.
        self.report.record_link(subject, &LinkedNodes::new(&self.group, self.nodes.clone(), linked));
        let results = self.report.results_mut(subject);
        // RDMA sizes its buffers for each link, so the report keeps the limits with the longest message. Those of
        // another shape count only if there are no others.
        if results
            .limits
            .is_none_or(|known| shape == LinkShape::Messages && known.message <= linked.limits.message)
        {
            results.limits = Some(linked.limits);
        }
        results.guarantees = Some(linked.guarantees);
        Ok(linked.limits)
    }
}
