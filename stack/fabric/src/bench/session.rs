//! Runs the measurements of a plan on the nodes. A transport that fails is noted in the report, and the
//! others continue.

use super::BenchPlan;
use super::progress::ProgressTracker;
use super::report::FabricReport;
use crate::node_group::{NodeGroup, NodePlacement};
use crate::transport::{Error, TransportKind, WaitMode};

/// The number of failures after which a transport is not tried again. Each may take a minute.
const FAILURES_MAX: usize = 3;

/// A running benchmark: its plan, its nodes, and its report so far.
pub(super) struct BenchSession<'a, 'b> {
    pub(super) plan: &'a BenchPlan,
    pub(super) crew: NodeGroup,
    pub(super) report: &'a mut FabricReport,
    pub(super) steps: &'a mut ProgressTracker<'b>,
    nodes: NodePlacement,
}

impl<'a, 'b> BenchSession<'a, 'b> {
    /// Starts the nodes, or connects to them.
    ///
    /// # Errors
    /// A node cannot be started or reached.
    pub(super) fn start(
        plan: &'a BenchPlan,
        nodes: NodePlacement,
        report: &'a mut FabricReport,
        steps: &'a mut ProgressTracker<'b>,
    ) -> Result<Self, Error> {
        Ok(Self { plan, crew: NodeGroup::start(&nodes)?.with_stop(plan.stop.clone()), report, steps, nodes })
    }

    /// Runs a measurement over a transport. If it fails, the report gets the reason, the nodes are replaced,
    /// and the result is `None`.
    ///
    /// # Errors
    /// The nodes cannot be replaced.
    pub(super) fn attempt<T>(
        &mut self,
        kind: TransportKind,
        waiting: WaitMode,
        doing: &str,
        attempt: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        let tested = self.report.results_mut(kind, waiting);
        if tested.unavailable.is_some() || tested.troubles.len() >= FAILURES_MAX {
            self.steps.end_transport(kind, waiting);
            return Ok(None);
        }
        self.steps.begin(kind, waiting, doing);
        let error = match attempt(self) {
            Ok(done) => return Ok(Some(done)),
            Err(Error::Stopped) => return Err(Error::Stopped),
            Err(error) => error,
        };
        let tested = self.report.results_mut(kind, waiting);
        match error {
            // If it was linked before, the device exists.
            Error::NoDevice(why) if tested.limits.is_none() => {
                tested.unavailable = Some(why);
                return Ok(None);
            }
            error => tested.troubles.push(format!("{doing}: {error}")),
        }
        // The old nodes must go first: one that did not answer may answer later, and a node serves one
        // benchmark at a time.
        self.crew.shut_down();
        self.crew = NodeGroup::start(&self.nodes)?.with_stop(self.plan.stop.clone());
        Ok(None)
    }

    /// Links a transport on all nodes. Returns whether it can carry messages of this size.
    ///
    /// # Errors
    /// There is no device for it, or a node failed.
    pub(super) fn link(
        &mut self,
        kind: TransportKind,
        waiting: WaitMode,
        message: usize,
    ) -> Result<bool, Error> {
        let linked = self.crew.link(kind, waiting, message, self.plan.device.as_deref())?;
        // This must happen now: new nodes describe their machines only when they link, and emulated results
        // must be marked.
        self.report.record_machines(&self.crew);
        let tested = self.report.results_mut(kind, waiting);
        tested.limits = Some(linked.limits);
        tested.guarantees = Some(linked.guarantees);
        Ok(message <= linked.limits.message)
    }
}
