//! Applies the failed actions of a pasted status, which Pacemaker's scheduler cannot read by itself.

use fencelab_cib::Element;

use super::document::{set_attribute, status_attributes};
use super::obstacle::counts_failures;

/// An action that the status lists as failed, without the history that a CIB would have for it.
pub(super) struct PastedFailure {
    resource: String,
    node: String,
    action: String,
    is_of_device: bool,
    has_fail_count: bool,
}

impl PastedFailure {
    pub(super) fn all(cib: &Element) -> Vec<Self> {
        let mut failures = Vec::new();
        for state in cib.all("node_state") {
            for history in state.all("lrm_resource") {
                let resource = history.get("id");
                let records =
                    history.named("lrm_rsc_op").filter(|it| it.attribute("transition-key").is_none());
                let failed =
                    records.filter(|it| it.get("id").ends_with("_last_failure_0") || it.get("id").is_empty());
                failures.extend(failed.map(|record| Self {
                    resource: resource.to_owned(),
                    node: state.get("uname").to_owned(),
                    action: record.get("operation").to_owned(),
                    is_of_device: history.get("class") == "stonith",
                    has_fail_count: status_attributes(state).any(|(name, _)| counts_failures(name, resource)),
                }));
            }
        }
        failures
    }

    /// Returns whether its effect is known. That of a failed stop, or of a failed fence device, is more than a count.
    pub(super) fn is_applied(&self, cib: &Element) -> bool {
        let is_known = self.has_fail_count && self.action != "stop" || self.is_fatal_start(cib);
        is_known && !self.is_of_device
    }

    /// Returns whether Pacemaker may answer it with fencing, which `on-fail` can ask for after any action of a service.
    pub(super) fn may_lead_to_fencing(&self) -> bool {
        self.action == "stop" || !self.is_of_device
    }

    /// Gives the node the fail count that Pacemaker has set.
    pub(super) fn apply(&self, cib: &mut Element) {
        if self.is_applied(cib) && !self.has_fail_count {
            set_attribute(cib, &self.node, &format!("fail-count-{}#start_0", self.resource), "INFINITY");
        }
    }

    fn is_fatal_start(&self, cib: &Element) -> bool {
        let mut properties = cib.all("crm_config").into_iter().flat_map(|section| section.all("nvpair"));
        self.action == "start"
            && properties.all(|it| it.get("name") != "start-failure-is-fatal" || it.is("value"))
    }

    /// Returns words such as `db on birch (monitor)`.
    pub(super) fn name(&self) -> String {
        format!("{} on {} ({})", self.resource, self.node, self.action)
    }
}
