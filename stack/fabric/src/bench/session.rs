//! Runs the measurements of a plan on the nodes. A transport that fails is noted in the report, and the
//! others continue.

use super::Plan;
use super::progress::Steps;
use super::report::Report;
use crate::node_group::{Crew, Nodes};
use crate::transport::{Error, Kind, Waiting};

/// The number of failures after which a transport is not tried again. Each may take a minute.
const ENOUGH: usize = 3;

/// A running benchmark: its plan, its nodes, and its report so far.
pub(super) struct Team<'a, 'b> {
    pub(super) plan: &'a Plan,
    pub(super) crew: Crew,
    pub(super) report: &'a mut Report,
    pub(super) steps: &'a mut Steps<'b>,
    nodes: Nodes,
}

impl<'a, 'b> Team<'a, 'b> {
    /// Starts the nodes, or connects to them.
    ///
    /// # Errors
    /// A node cannot be started or reached.
    pub(super) fn assemble(
        plan: &'a Plan,
        nodes: Nodes,
        report: &'a mut Report,
        steps: &'a mut Steps<'b>,
    ) -> Result<Self, Error> {
        Ok(Self { plan, crew: Crew::assemble(&nodes)?.until(plan.stop.clone()), report, steps, nodes })
    }

    /// Runs a measurement over a transport. If it fails, the report gets the reason, the nodes are replaced,
    /// and the result is `None`.
    ///
    /// # Errors
    /// The nodes cannot be replaced.
    pub(super) fn attempt<T>(
        &mut self,
        kind: Kind,
        waiting: Waiting,
        doing: &str,
        attempt: impl FnOnce(&mut Self) -> Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        let tested = self.report.tested(kind, waiting);
        if tested.unavailable.is_some() || tested.troubles.len() >= ENOUGH {
            self.steps.end_transport(kind, waiting);
            return Ok(None);
        }
        self.steps.begin(kind, waiting, doing);
        let error = match attempt(self) {
            Ok(done) => return Ok(Some(done)),
            Err(Error::Stopped) => return Err(Error::Stopped),
            Err(error) => error,
        };
        let tested = self.report.tested(kind, waiting);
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
        self.crew.disband();
        self.crew = Crew::assemble(&self.nodes)?.until(self.plan.stop.clone());
        Ok(None)
    }

    /// Links a transport on all nodes. Returns whether it can carry messages of this size.
    ///
    /// # Errors
    /// There is no device for it, or a node failed.
    pub(super) fn link(&mut self, kind: Kind, waiting: Waiting, message: usize) -> Result<bool, Error> {
        let linked = self.crew.link(kind, waiting, message, self.plan.device.as_deref())?;
        // This must happen now: new nodes describe their machines only when they link, and emulated results
        // must be marked.
        self.report.saw(&self.crew);
        let tested = self.report.tested(kind, waiting);
        tested.limits = Some(linked.limits);
        tested.guarantees = Some(linked.guarantees);
        Ok(message <= linked.limits.message)
    }
}
