//! Upgrades the cluster properties of Pacemaker 1.1, which later versions refuse or ignore.

use std::collections::BTreeMap;

use crate::difference::Difference;

/// The properties that have become defaults, each with its section and its new name.
const MOVED: [(&str, &str, &str); 3] = [
    ("default-action-timeout", "op_defaults", "timeout"),
    ("default-resource-stickiness", "rsc_defaults", "resource-stickiness"),
    ("is-managed-default", "rsc_defaults", "is-managed"),
];
/// The properties that could also be written with underscores.
const RESPELLED: &str = "cluster-recheck-interval dc-deadtime election-timeout no-quorum-policy remove-after-stop \
    shutdown-escalation startup-fencing stonith-action stonith-enabled stop-orphan-actions stop-orphan-resources \
    symmetric-cluster";
/// The properties without a successor that change neither fencing nor placement on corosync 2 and later.
const WITHOUT_EFFECT: [&str; 3] = ["expected-quorum-votes", "notification-agent", "notification-recipient"];
/// The properties without a successor that may decide when a service moves.
const WITH_EFFECT: [&str; 2] = ["default-migration-threshold", "default-resource-failure-stickiness"];

/// The properties of a cluster, as Pacemaker 2 and later take them.
#[derive(Default)]
pub(super) struct UpgradedProperties {
    pub(super) properties: BTreeMap<String, String>,
    /// The section, the name and the value of each default that was a property.
    pub(super) defaults: Vec<(&'static str, &'static str, String)>,
    pub(super) remarks: Vec<String>,
    pub(super) differences: Vec<Difference>,
}

impl UpgradedProperties {
    pub(super) fn new(given: &BTreeMap<String, String>) -> Self {
        let mut upgraded = Self::default();
        for (name, value) in given {
            upgraded.add(name, value);
        }
        upgraded
    }

    fn add(&mut self, name: &str, value: &str) {
        let dashed = name.replace('_', "-");
        let old = format!("{name} is a property of Pacemaker 1.1");
        if let Some((_, section, new)) = MOVED.into_iter().find(|(known, ..)| *known == dashed) {
            self.defaults.push((section, new, value.to_owned()));
            self.remarks.push(format!("{old}, so the drill converted it to {new} in {section}."));
        } else if dashed != name && RESPELLED.split_whitespace().any(|known| known == dashed) {
            self.remarks.push(format!("{old}, so the drill renamed it to {dashed}."));
            self.properties.entry(dashed).or_insert_with(|| value.to_owned());
        } else if WITHOUT_EFFECT.contains(&name) {
            self.remarks.push(format!("{old} that does not matter here, so the drill dropped it."));
        } else if WITH_EFFECT.contains(&dashed.as_str()) {
            let difference =
                Difference::new(format!("{old} that has no replacement, so the drill dropped it."));
            let advice = format!("Replace {name} with migration-threshold in the resource defaults.");
            self.differences.push(difference.with_advice(advice));
        } else {
            self.properties.insert(name.to_owned(), value.to_owned());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_old_property_is_moved_renamed_or_dropped_with_a_sentence() {
        let names = [
            "batch-limit",
            "default-migration-threshold",
            "expected-quorum-votes",
            "is_managed_default",
            "stonith_enabled",
        ];
        let upgraded = UpgradedProperties::new(&names.map(|name| (name.to_owned(), "0".to_owned())).into());

        assert_eq!(Vec::from_iter(upgraded.properties.keys()), ["batch-limit", "stonith-enabled"]);
        assert_eq!(upgraded.defaults, [("rsc_defaults", "is-managed", "0".to_owned())]);
        assert_eq!((upgraded.remarks.len(), upgraded.differences.len()), (3, 1));
    }
}
