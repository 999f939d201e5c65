//! Keeps a report from advising a step that its own run has already taken.

use regex::regex;

use crate::finding::first_sentence;
use crate::log::is_same_node;

/// The steps that reports advise, as far as a run has taken them.
#[derive(Clone, Debug, Default)]
pub(crate) struct TakenSteps {
    pub(crate) has_probed: bool,
    /// Whether the input has log lines of each node.
    pub(crate) has_all_logs: bool,
    /// The nodes of which it has some.
    pub(crate) logged_nodes: Vec<String>,
}

impl TakenSteps {
    /// Returns the sentences of an advice that are still open. So each step needs a sentence of its own.
    pub(crate) fn open_advice(&self, mut advice: &str) -> String {
        let mut open = Vec::new();
        while !advice.is_empty() {
            let sentence = first_sentence(advice);
            advice = advice[sentence.len()..].trim_start();
            if !self.has_followed(sentence) {
                open.push(sentence);
            }
        }
        open.join(" ")
    }

    fn has_followed(&self, sentence: &str) -> bool {
        let asks_for_probe = regex!(r"--probe|^The probe (?:asks|tests) ");
        let asks_for_log =
            regex!(r"^Add the (?:cluster's )?logs? (?:of|from) |add its logs|not passed the log of ");
        let named = regex!(r"(?:^Add|not passed) the log of ([\w.-]+)[.,]").captures(sentence);
        if named.is_some_and(|node| self.logged_nodes.iter().any(|logged| is_same_node(logged, &node[1]))) {
            return true;
        }
        self.has_probed && asks_for_probe.is_match(sentence)
            || self.has_all_logs && asks_for_log.is_match(sentence)
    }
}
