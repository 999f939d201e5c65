//! Reports the failures of resources that the input does not define. Any of them may be a fence device.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_cib::Element;
use regex::regex;

use super::collector::LINES_MAX;
use super::devices::DeviceTrouble;
use super::failure::is_ended_by_pacemaker;
use super::history::{LogEvent, LogHistory};
use super::messages::Fact;
use crate::{CheckFinding, FindingKind};

/// The number of resources that get a finding.
const RESOURCES_MAX: usize = 5;

/// The resources that a status or their own agents show to be no fence devices.
#[derive(Debug, Default)]
pub(super) struct OrdinaryResources(BTreeSet<String>);

impl OrdinaryResources {
    pub(super) fn note(&mut self, line: &str) {
        if self.0.len() == LINES_MAX || !regex!(r"\((?:ocf|lsb|systemd|service):|\)\[").is_match(line) {
            return;
        }

        let named =
            regex!(r"(?-u)([\w.-]+)(?::\d+)?\s+\((?:ocf|lsb|systemd|service):| [\w-]+\(([\w.-]+)\)\[\d+\]: ");
        if let Some((text, [name])) = named.captures(line).map(|found| found.extract())
            && !text.starts_with(" fence_")
        {
            self.0.insert(name.to_owned());
        }
    }
}

/// Returns the lasting failures that nothing else accounts for, by resource. Likely devices come first.
pub(super) fn failures<'a>(
    history: &'a LogHistory,
    troubles: &[DeviceTrouble<'_>],
    ordinary: &OrdinaryResources,
    cib: Option<&Element>,
) -> Vec<(&'a str, &'a LogEvent)> {
    let mut failures = BTreeMap::new();
    let mut known = BTreeSet::from_iter(ordinary.0.iter().map(String::as_str));
    for event in &history.events {
        let name = event.resource.as_str();
        match event.fact {
            // To stop a device runs no agent, and a device has no other actions.
            Fact::ResourceFailed
                if is_like_device(name) || ["start", "monitor", "probe"].contains(&&*event.action) =>
            {
                failures.insert(name, event);
            }
            Fact::FailureCounted => {
                failures.entry(name).or_insert(event);
            }
            Fact::DeviceKnown if event.succeeded == Some(false) => {
                failures.entry(event.device.as_str()).or_insert(event);
            }
            Fact::ResourceStarted => {
                failures.remove(name);
            }
            // The timeline shows a resource that has led to a fencing. A remote node has one of its name.
            Fact::Scheduled | Fact::Unclean => {
                known.insert(&event.target);
                known
                    .extend(event.text.strip_suffix(" failed there").and_then(|name| name.split(':').next()));
            }
            _ => {}
        }
    }

    known.extend(troubles.iter().map(|trouble| trouble.name));
    known.extend(["primitive", "group", "clone", "master"].into_iter().flat_map(|kind| ids(cib, kind)));
    // Pacemaker names the parts of a bundle after it.
    let bundles = ids(cib, "bundle");
    failures.retain(|name, _| {
        !known.contains(name) && !bundles.iter().any(|id| name.starts_with(&format!("{id}-")))
    });

    let mut failures = Vec::from_iter(failures);
    failures.sort_by_key(|(name, _)| !is_like_device(name));
    failures.truncate(RESOURCES_MAX);
    failures
}

fn ids<'a>(cib: Option<&'a Element>, kind: &'a str) -> Vec<&'a str> {
    cib.into_iter().flat_map(|cib| cib.all(kind)).map(|resource| resource.get("id")).collect()
}

pub(super) fn is_like_device(name: &str) -> bool {
    regex!(r"(?i)stonith|fenc|sbd|ipmi|redfish|drac|(?:^|[^a-z])(?:st|bmc|ilo|pdu|apc|kdump)(?:[^a-z]|$)")
        .is_match(name)
}

pub(super) fn finding(name: &str, failure: &LogEvent) -> CheckFinding {
    let action =
        if failure.action.is_empty() { "An action".to_owned() } else { format!("The {}", failure.action) };
    let ending = if is_ended_by_pacemaker(&failure.result) { "timed out" } else { "failed" };
    let reason = format!(
        "{action} of {name} {ending}, and that resource may be a fence device that the input does not define."
    );
    CheckFinding::new(FindingKind::LogIncomplete, reason)
        .remedy("Add the configuration of that cluster, or the whole output of `pcs status`.")
}
