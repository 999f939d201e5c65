//! The rules about the failures of devices and nodes that the status section of the CIB records.

use std::collections::BTreeMap;

use fencelab_cib::Element;
use fencelab_fenced::cib::FenceResource;

use super::RuleContext;
use crate::finding::{CheckFinding, FindingKind, join_with_and};
use crate::gaps::UNNAMED_ACTION;

// Exit codes of the OCF standard, in `rc-code`.
const INVALID_PARAMETER: i32 = 2;
const NOT_INSTALLED: i32 = 5;
const NOT_CONFIGURED: i32 = 6;
const NOT_RUNNING: i32 = 7;
// Pacemaker's execution statuses, in `op-status`.
const STATUS_TIMEOUT: i32 = 2;
const STATUS_ERROR: i32 = 4;
const STATUS_NOT_INSTALLED: i32 = 7;
/// The values of `op-status` for an operation that has no result: it is pending, or was cancelled.
const WITHOUT_RESULT: [i32; 2] = [-1, 1];

/// Returns whether an `lrm_rsc_op` shows that the device works, or `None` if it shows nothing about that.
fn has_worked(operation: &Element) -> Option<bool> {
    let [code, status] = ["rc-code", "op-status"].map(|name| operation.number::<i32>(name));
    let is_probe = operation.get("operation") == "monitor" && operation.number::<u64>("interval") == 0;
    let is_test = ["start", "monitor", UNNAMED_ACTION].contains(&operation.get("operation"));
    // A probe asks only whether Pacemaker has started the resource.
    // Old versions recorded "not running" with the status of an error.
    let is_answered_probe = is_probe && matches!((status, code), (0, 0) | (0 | STATUS_ERROR, NOT_RUNNING));
    (is_test && !is_answered_probe && !WITHOUT_RESULT.contains(&status)).then_some(code == 0 && status == 0)
}

/// Returns the end of a sentence that says how an operation of a device has failed.
fn describe(operation: &Element, resource: &FenceResource) -> String {
    let how = match (operation.number::<i32>("op-status"), operation.number::<i32>("rc-code")) {
        (STATUS_TIMEOUT, _) => "timed out",
        (STATUS_NOT_INSTALLED, _) | (_, NOT_INSTALLED) => "found no such agent",
        (_, INVALID_PARAMETER | NOT_CONFIGURED) => "refused the options",
        _ => "failed",
    };
    let reason = operation.get("exit-reason").trim().trim_end_matches('.');
    let secrets = resource.options.names().filter(|name| fencelab_cib::is_secret(name));
    let has_secret = secrets
        .filter_map(|name| resource.options.get(name).ok()?)
        .flat_map(str::split_whitespace)
        .any(|part| reason.contains(part));
    let action = operation.get("operation");
    if reason.is_empty() || has_secret {
        format!("{action} {how}")
    } else {
        format!("{action} {how} ({})", crate::quote::before_secrets(reason))
    }
}

/// Finds the devices whose start or monitor has failed. It is a note if the device has worked on that node since.
pub(super) fn failed_devices(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let mut failures = BTreeMap::<_, Vec<&str>>::new();
    for node in context.root.named("status").flat_map(|status| status.named("node_state")) {
        for history in node.all("lrm_resource") {
            // The instances of a clone have a number after their id.
            let id = history.get("id").split(':').next().unwrap_or_default();
            let Some(resource) = context.setup.resource(id) else { continue };
            let latest = |result| {
                let operations =
                    history.named("lrm_rsc_op").filter(|operation| has_worked(operation) == Some(result));
                operations
                    .map(|operation| (operation.number::<i64>("call-id"), operation))
                    .max_by_key(|(call, _)| *call)
            };
            let Some((call, failure)) = latest(false) else { continue };
            let has_recovered = latest(true).is_some_and(|(later, _)| later > call);
            let name = node.attribute("uname").unwrap_or(node.get("id"));
            failures.entry((id, has_recovered, describe(failure, resource))).or_default().push(name);
        }
    }
    let finding = |((id, has_recovered, what), mut nodes): ((&str, bool, String), Vec<&str>)| {
        // A node may have several instances of a clone in its history.
        nodes.dedup();
        let effect = if has_recovered {
            "The device has worked on that node since."
        } else {
            "Fencing with this device will probably fail too. The log of pacemaker-fenced has the agent's message. After the repair, clear the failure with `crm_resource --cleanup`."
        };
        let reason = format!("The status of {id} on {} says that {what}. {effect}", join_with_and(&nodes));
        let finding = CheckFinding::new(FindingKind::FailedDevice, reason).nodes(nodes).devices([id]);
        if has_recovered { finding.into_note() } else { finding }
    };
    failures.into_iter().map(finding).collect()
}

/// Returns whether `in_ccm` or `crmd` of a node is set. Newer versions of Pacemaker write a time instead of a word.
#[must_use]
pub fn is_present(value: &str) -> bool {
    value == "online" || fencelab_cib::is_true(value) || value.parse::<u64>().is_ok_and(|time| time > 0)
}

fn is_unclean(state: &&Element) -> bool {
    let has_left =
        ["in_ccm", "crmd"].iter().any(|name| state.attribute(name).is_some_and(|value| !is_present(value)));
    has_left && state.get("expected") == "member"
}

/// Finds the nodes that have left without a shutdown, and have not been fenced since.
pub(super) fn unclean_nodes(context: &RuleContext<'_>) -> Vec<CheckFinding> {
    let states = context.root.named("status").flat_map(|status| status.named("node_state"));
    let nodes = Vec::from_iter(
        states.filter(is_unclean).map(|state| state.attribute("uname").unwrap_or(state.get("id"))),
    );
    if nodes.is_empty() {
        return Vec::new();
    }

    let reason = format!(
        "The status says that {} left without a shutdown, and no fencing has completed since.",
        join_with_and(&nodes)
    );
    let remedy = "Add the logs of the other nodes. Ask the devices with `fencelab check --probe`.";
    vec![CheckFinding::new(FindingKind::FencingTrouble, reason).nodes(nodes).remedy(remedy)]
}
