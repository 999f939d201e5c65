//! Reads the output of `pcs status`, `crm status` and `crm_mon`: nodes, devices, the version, and failed actions.
//!
//! The history of fencing is left to the collector of logs, because a CIB has no place for it.

use std::collections::BTreeMap;

use fencelab_cib::Element;
use regex::regex;

use super::cib::{CibDraft, child_mut, child_where, nvpair};
use crate::gaps::UNNAMED_ACTION;

/// Pacemaker's numbers for the ways in which an action can end.
const ENDINGS: [(&str, u8); 6] = [
    ("complete", 0),
    ("cancelled", 1),
    ("timed out", 2),
    ("not supported", 3),
    ("not installed", 7),
    ("error", 4),
];
/// The exit codes of agents, as the status words them.
const EXIT_CODES: [(&str, u8); 6] = [
    ("invalid parameter", 2),
    ("unimplemented", 3),
    ("insufficient privileges", 4),
    ("not installed", 5),
    ("not configured", 6),
    ("not running", 7),
];

/// A node as the status lists it.
struct ListedNode {
    name: String,
    id: Option<String>,
    is_remote: bool,
    /// The words after its name, in lower case.
    state: String,
}

/// An action of a resource that has failed.
struct FailedAction {
    resource: String,
    node: String,
    /// The `lrm_rsc_op` that the CIB has for it.
    record: Element,
}

/// A line of the migration summary.
struct FailCount {
    node: String,
    resource: String,
    count: String,
}

/// What the last status in the input shows.
#[derive(Default)]
pub(super) struct StatusDraft {
    pub(super) version: Option<String>,
    /// Whether it has the whole list of resources.
    pub(super) lists_all_resources: bool,
    name: Option<String>,
    node_count: Option<usize>,
    has_header: bool,
    nodes: Vec<ListedNode>,
    /// The agent of each fence device.
    devices: BTreeMap<String, String>,
    /// Whether all instances of each device are stopped.
    is_stopped: BTreeMap<String, bool>,
    failures: Vec<FailedAction>,
    fail_counts: Vec<FailCount>,
    /// The node that the following lines of the migration summary are about.
    summary_node: Option<String>,
}

impl StatusDraft {
    pub(super) fn is_empty(&self) -> bool {
        self.nodes.is_empty() && self.devices.is_empty() && self.failures.is_empty()
    }

    /// Returns whether the list of nodes is complete. If the status does not state their number, it must have
    /// its header or several nodes.
    pub(super) fn lists_all_nodes(&self) -> bool {
        let has_list = self.has_header || self.nodes.len() > 1;
        !self.nodes.is_empty() && self.node_count.map_or(has_list, |count| count <= self.nodes.len())
    }

    pub(super) fn devices(&self) -> impl Iterator<Item = &str> {
        self.devices.keys().map(String::as_str)
    }

    /// Returns the devices if all of them are stopped, and no failed action says why.
    pub(super) fn stopped_devices(&self) -> Vec<String> {
        let has_failure = self.failures.iter().any(|failure| self.devices.contains_key(&failure.resource));
        if has_failure || self.is_stopped.values().any(|is_stopped| !is_stopped) {
            return Vec::new();
        }
        self.is_stopped.keys().cloned().collect()
    }

    /// Returns the devices that have failed, with options that cannot be evaluated, because a status has none.
    pub(super) fn failed_devices(&self) -> impl Iterator<Item = Element> {
        let has_failed =
            |(id, _): &(&String, &String)| self.failures.iter().any(|failure| failure.resource == **id);
        self.devices.iter().filter(has_failed).map(|(id, agent)| {
            let options = Element::new("instance_attributes").with("id-ref", "options-that-the-input-lacks");
            super::cib::primitive(id, &format!("stonith:{agent}")).with_children([options])
        })
    }

    /// Reads a line without its indentation, and returns whether it is of a status.
    pub(super) fn read_line(&mut self, line: &str, is_filtered: bool) -> bool {
        let line = line.trim_start_matches(['*', '•', '+', ' ']);
        let header =
            regex!(r"^Current DC: \S+(?: \(\d+\))?(?: \(version ([^\s)]+)\))?|^Version: (1\.[01]\.\d+\S*)$");
        if let Some(found) = header.captures(line) {
            let version = found.get(1).or(found.get(2)).map(|group| group.as_str().to_owned());
            // The failures of an earlier status may have been cured since.
            self.failures.clear();
            self.fail_counts.clear();
            self.is_stopped.clear();
            self.version = version.or(self.version.take());
            self.has_header = !is_filtered;
        } else if let Some(name) = line.strip_prefix("Cluster name: ") {
            self.name = Some(name.to_owned());
        } else if let Some(found) = regex!(r"^(\d+) [Nn]odes? (?:configured|and \d+ res)").captures(line) {
            self.node_count = found[1].parse().ok();
        } else if line.eq_ignore_ascii_case("Full list of resources:") {
            self.lists_all_resources = !is_filtered;
        } else if let Some(found) = regex!(r"^([\w.-]+)(?::\d+)?\s+\(stonith::?([\w/.-]+)\)").captures(line) {
            self.devices.insert(found[1].to_owned(), found[2].to_owned());
            self.read_device_state(&found[1], &line[found[0].len()..]);
        } else {
            return self.read_nodes(line) || self.read_fail_count(line) || self.read_failure(line);
        }
        true
    }

    /// Records the failure of a device that is marked `FAILED`, because the failed actions may be cut off.
    fn read_device_state(&mut self, id: &str, state: &str) {
        *self.is_stopped.entry(id.to_owned()).or_insert(true) &= state.contains("Stopped");
        let Some(found) = regex!(r"\bFAILED\b[\s\[]*([\w.-]+)?").captures(state) else { return };
        let node = found.get(1).map_or("a node", |node| node.as_str());
        let record = Element::new("lrm_rsc_op").with("operation", UNNAMED_ACTION).with("rc-code", 1);
        self.failures.push(FailedAction { resource: id.to_owned(), node: node.to_owned(), record });
    }

    /// Reads a list such as `Online: [ n1 n2 ]`, or a single node such as `Node n2 (2): UNCLEAN (offline)`.
    fn read_nodes(&mut self, line: &str) -> bool {
        let list = regex!(r"^(Remote|Guest)?(Online|OFFLINE|Offline|Standby|Maintenance): \[(.*?)\]?$");
        let single = regex!(
            r"^(Remote|Guest)?Node:? ([\w.@-]+)(?: \(([\w-]+)\))?: ((?i:online|offline|unclean|standby|pending|maintenance).*)"
        );
        if let Some(found) = list.captures(line) {
            for node in regex!(r"([\w.-]+)(?:[@:]\S*)?(?: \((\d+)\))?").captures_iter(&found[3]) {
                self.add_node(found.get(1), &node[1], node.get(2), &found[2]);
            }
        } else if let Some(found) = single.captures(line) {
            let name = found[2].split('@').next().unwrap_or_default();
            self.add_node(found.get(1), name, found.get(3), &found[4]);
        } else {
            return false;
        }
        true
    }

    fn add_node(
        &mut self,
        kind: Option<regex::Match<'_>>,
        name: &str,
        id: Option<regex::Match<'_>>,
        state: &str,
    ) {
        // A guest is fenced by stopping its resource, which the status does not define.
        if kind.is_some_and(|kind| kind.as_str() == "Guest") {
            self.node_count = self.node_count.map(|count| count.saturating_sub(1));
            return;
        }
        let id = id.map(|id| id.as_str().to_owned());
        let node =
            ListedNode { name: name.to_owned(), id, is_remote: kind.is_some(), state: state.to_lowercase() };
        match self.nodes.iter_mut().find(|old| old.name == name) {
            Some(old) => *old = node,
            None => self.nodes.push(node),
        }
    }

    /// Reads a line of the migration summary: `Node n1:`, or `bmc: migration-threshold=3 fail-count=1` below
    /// it.
    fn read_fail_count(&mut self, line: &str) -> bool {
        let count = regex!(r"^([\w.-]+): migration-threshold=\S+ fail-count=(\w+)");
        let node = regex!(r"^Node:? ([\w.-]+)(?: \(\d+\))?:$").captures(line);
        if let Some(found) = node.filter(|found| !["Attributes", "Utilization", "List"].contains(&&found[1]))
        {
            self.summary_node = Some(found[1].to_owned());
        } else if let Some(found) = count.captures(line)
            && let Some(node) = self.summary_node.clone()
        {
            self.fail_counts.push(FailCount {
                node,
                resource: found[1].to_owned(),
                count: found[2].to_owned(),
            });
        } else {
            return false;
        }
        true
    }

    /// Reads a failed action, and makes the record that the CIB would have for it. It has one of two forms:
    ///
    /// ```text
    /// bmc_monitor_60000 on n1 'error' (1): call=7, status='Timed Out', exitreason='...'
    /// bmc 1m-interval monitor on n1 returned 'error' (REASON) at ...
    /// ```
    fn read_failure(&mut self, line: &str) -> bool {
        let numbered = regex!(
            r"^(?<id>[\w.-]+?)(?::\d+)?_(?<action>start|stop|monitor|promote|demote|migrate_to|migrate_from|notify|reload(?:-agent)?)_(?<interval>\d+) (?:on |\(node=)(?<node>[\w.-]+)(?<rest>.*)"
        );
        let worded = regex!(
            r"^(?<id>[\w.-]+) (?:(?<every>\w+)-interval )?(?<action>start|stop|monitor|probe|promote|demote|migrate_to|migrate_from|notify|reload(?:-agent)?) on (?<node>[\w.-]+) (?<rest>(?:returned '|could not be executed).*)"
        );
        let Some(found) = numbered.captures(line).or_else(|| worded.captures(line)) else { return false };
        let rest = &found["rest"];
        let lower = rest.to_lowercase();
        let field = |pattern: &regex::Regex| pattern.captures(rest).map(|found| found[1].to_owned());
        // Depending on its version, the status has the exit code as a number or in words.
        let named_code = EXIT_CODES.iter().find(|(words, _)| lower.contains(&format!("'{words}")));
        let code = field(regex!(r"(?:' \(|rc=)(-?\d+)")).or(named_code.map(|(_, code)| code.to_string()));
        let ending = field(regex!(r"(?:status='?|could not be executed \()([\w ]+)")).unwrap_or_default();
        let ending = ENDINGS.iter().find(|(words, _)| ending.to_lowercase().starts_with(words));
        let reason = field(regex!(r"exitreason='(.*?)'(?:,|$)")).or_else(|| {
            field(regex!(r"^(?:returned '[^']*' \(|could not be executed \([\w ]+: )(.*)\) at "))
        });

        let every = found.name("every").and_then(|group| group.as_str().parse::<jiff::SignedDuration>().ok());
        let every = every.map_or(0, |every| every.as_millis()).to_string();
        let action = if &found["action"] == "probe" { "monitor" } else { &found["action"] };
        let interval = found.name("interval").map_or(every.as_str(), |group| group.as_str());
        let record = Element::new("lrm_rsc_op")
            .with("id", format!("{}_last_failure_0", &found["id"]))
            .with("operation_key", format!("{}_{action}_{interval}", &found["id"]))
            .with("operation", action)
            .with("on_node", &found["node"])
            .with("call-id", field(regex!(r"call=(\d+)")).as_deref().unwrap_or("1"))
            .with("rc-code", code.as_deref().unwrap_or("1"))
            .with("op-status", ending.map_or(0, |(_, number)| *number))
            .with("interval", interval)
            .with("exit-reason", reason.filter(|reason| reason != "none").unwrap_or_default());
        self.failures
            .retain(|old| old.resource != found["id"] || old.record.get("operation") != UNNAMED_ACTION);
        self.failures.push(FailedAction {
            resource: found["id"].to_owned(),
            node: found["node"].to_owned(),
            record,
        });
        true
    }

    /// Writes the status section, and adds the nodes and the name if the configuration may lack them.
    pub(super) fn add_to(&self, cib: &mut CibDraft, may_add_nodes: bool) {
        if let Some(name) = &self.name
            && cib.property("cluster-name").is_none()
        {
            cib.set_property("cluster-name", name);
        }
        let may_add_nodes = may_add_nodes || cib.members().next().is_none();
        for node in &self.nodes {
            if may_add_nodes {
                let entry = cib.node_mut(&node.name);
                if let Some(id) = &node.id {
                    entry.set("id", id);
                }
                if node.is_remote {
                    entry.set("type", "remote");
                }
            }
            let is_up = !node.state.contains("offline");
            let is_expected = is_up || node.state.contains("unclean");
            let state = node_state(cib, &node.name);
            state.set("in_ccm", is_up);
            state.set("crmd", if is_up { "online" } else { "offline" });
            state.set("join", if is_up { "member" } else { "down" });
            state.set("expected", if is_expected { "member" } else { "down" });
            for name in ["maintenance", "standby"].into_iter().filter(|name| node.state.contains(name)) {
                let attributes = child_mut(child_mut(state, "transient_attributes"), "instance_attributes");
                attributes.children.push(nvpair(name, "true"));
            }
        }
        for FailedAction { resource: id, node, record } in &self.failures {
            let mut new = Element::new("lrm_resource").with("id", id);
            if let Some(resource) = cib.resource(id) {
                new = new.with_attributes_from(resource, &["class", "provider", "type"]);
            }
            let resources = child_mut(child_mut(node_state(cib, node), "lrm"), "lrm_resources");
            child_where(resources, |resource| resource.get("id") == id, || new).children =
                vec![record.clone()];
        }
        for FailCount { node, resource: id, count } in &self.fail_counts {
            let failure =
                self.failures.iter().find(|failure| (&failure.node, &failure.resource) == (node, id));
            let action = failure.map(|failure| {
                format!("#{}_{}", failure.record.get("operation"), failure.record.get("interval"))
            });
            let name = format!("fail-count-{id}{}", action.unwrap_or_default());
            let attributes = child_mut(node_state(cib, node), "transient_attributes");
            child_mut(attributes, "instance_attributes").children.push(nvpair(&name, count));
        }
    }
}

fn node_state<'a>(cib: &'a mut CibDraft, name: &str) -> &'a mut Element {
    let id = cib.members().find(|node| node.get("uname") == name).map_or(name, |node| node.get("id"));
    let new = Element::new("node_state").with("id", id).with("uname", name);
    child_where(cib.status_mut(), |state| state.get("uname") == name, || new)
}
