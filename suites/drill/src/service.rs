//! The services of a cluster, and how often each may run.

use std::collections::BTreeMap;

/// The promotion score of an instance whose replication is healthy.
pub(crate) const PROMOTION_SCORE: u32 = 10;

/// A resource that is no fence device.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct Service {
    pub(crate) id: String,
    /// The number of nodes on which it may run, or `None` for any number.
    pub(crate) running_max: Option<usize>,
    /// The number of nodes on which it may be promoted, or `None` if it has no such role.
    pub(crate) promoted_max: Option<usize>,
    /// Whether it is a clone whose instances each do other work.
    pub(crate) is_unique: bool,
    /// The `on-fail` of its stop, unless that is to fence the node.
    pub(crate) stop_on_fail: Option<String>,
    /// Its meta attribute `requires`, if that lets it start before a lost node is fenced.
    pub(crate) requires: Option<String>,
    /// Whether the user has declared that it belongs to its node, and is meant to stay down when that is lost.
    pub(crate) is_node_local: bool,
    pub(crate) attributes: ServiceAttributes,
}

/// The node attributes that the real agent of a service sets while all is well.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub(crate) struct ServiceAttributes {
    pub(crate) started: BTreeMap<String, String>,
    pub(crate) promoted: BTreeMap<String, String>,
    pub(crate) stopped: BTreeMap<String, String>,
}

impl ServiceAttributes {
    /// Returns whether an attribute changes with the role of the service. Any other keeps its value in the status.
    pub(crate) fn follows_role(&self, name: &str) -> bool {
        let mut others = [&self.promoted, &self.stopped].into_iter().filter_map(|values| values.get(name));
        others.any(|value| Some(value) != self.started.get(name))
    }
}

impl Service {
    /// Returns a service that may run on one node.
    pub(crate) fn single(id: &str) -> Self {
        Self { id: id.to_owned(), running_max: Some(1), ..Self::default() }
    }

    /// Returns the name of the node attribute that has its promotion score.
    pub(crate) fn score_attribute(&self) -> String {
        format!("master-{}", self.id)
    }
}
