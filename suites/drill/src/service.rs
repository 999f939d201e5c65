//! The services of a cluster, and how often each may run.

/// A resource for which a witness stands in.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(crate) struct Service {
    pub(crate) id: String,
    /// The number of nodes on which it may run, or `None` for any number.
    pub(crate) running_max: Option<usize>,
    /// The number of nodes on which it may be promoted, or `None` if it has no such role.
    pub(crate) promoted_max: Option<usize>,
}

impl Service {
    /// Returns a service that may run on one node.
    pub(crate) fn single(id: &str) -> Self {
        Self { id: id.to_owned(), running_max: Some(1), promoted_max: None }
    }
}
