//! Work that several calls of a rehearsal have in common. It is done once, because some agents take seconds to start.

use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};

use fencelab_base::sync::lock;

use super::RehearsalObstacle;
use crate::execution::discovery::AgentUnderTest;
use crate::model::case::Case;
use crate::model::protocol::AgentOptions;
use crate::model::run::AgentRun;

#[derive(Default)]
pub(super) struct SharedWork {
    pub(super) agents: OncePerKey<PathBuf, Result<Arc<AgentUnderTest>, RehearsalObstacle>>,
    /// The calls of one device differ only in their plugs, which a validation does not get.
    pub(super) validations: OncePerKey<(PathBuf, AgentOptions), Result<(), RehearsalObstacle>>,
    /// The runs with a model's own plug, which are the same for each node.
    pub(super) usual_runs: OncePerKey<Case, Option<AgentRun>>,
}

/// Values that are computed by the first thread that needs them.
pub(super) struct OncePerKey<K, V>(Mutex<Vec<(K, Arc<OnceLock<V>>)>>);

impl<K, V> Default for OncePerKey<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: PartialEq, V: Clone> OncePerKey<K, V> {
    pub(super) fn get(&self, key: K, compute: impl FnOnce() -> V) -> V {
        self.cell(key).get_or_init(compute).clone()
    }

    fn cell(&self, key: K) -> Arc<OnceLock<V>> {
        let mut cells = lock(&self.0);
        if let Some((_, cell)) = cells.iter().find(|(known, _)| *known == key) {
            return Arc::clone(cell);
        }

        let cell = Arc::default();
        cells.push((key, Arc::clone(&cell)));
        cell
    }
}
