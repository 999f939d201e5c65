//! The figures of a recording, which stand beside those of its replay.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

/// What a capture itself shows of the traffic that was replayed.
#[derive(Clone, Debug, Default, Deserialize, PartialEq, Serialize)]
pub struct RecordedFigures {
    /// The kind of traffic, for people, such as `corosync` or `RoCE`.
    pub traffic: String,
    /// The number of nodes in the recording.
    pub nodes: usize,
    /// Figures by their names, see [`FIGURES`](super::FIGURES).
    pub figures: BTreeMap<String, f64>,
    /// The number of messages that the replay sends only after another has arrived. Before version 1.10 it is 0.
    #[serde(default)]
    pub waiting_messages: usize,
    /// Sentences about how the replay differs from the recorded traffic.
    pub notes: Vec<String>,
}
