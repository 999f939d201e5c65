//! The unsafe bugs of ClusterLabs' agents. Their records are rendered from xtask/known-bugs.jsonl, as docs/safety.md is.

use std::sync::LazyLock;

use serde::Deserialize;

/// Bugs with a source for their product come before the others.
static BUGS: LazyLock<Vec<UnsafeBug>> = LazyLock::new(|| {
    let lines = include_str!("../unsafe-bugs.jsonl").lines();
    lines
        .map(|line| serde_json::from_str(line).expect("the records are a constant that tests read"))
        .collect()
});

/// One unsafe cause of one agent.
#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) struct UnsafeBug {
    /// The names under which the agent is installed.
    names: Vec<String>,
    /// The release of fence-agents that was tested.
    release: String,
    /// What goes wrong, and under which condition.
    title: String,
    /// The action that has shown it.
    pub(crate) action: String,
    /// The options that it needs, if the defaults do not show it.
    pub(crate) settings: Vec<(String, String)>,
    /// Whether it needs several plugs in one call.
    pub(crate) several_plugs: bool,
    basis: String,
    /// What has removed it in an experiment, in words.
    pub(crate) workaround: Option<String>,
    /// The option that this workaround changes, and the new value. An empty value removes the option.
    pub(crate) workaround_option: Option<(String, String)>,
    /// Whether the node could not be fenced with that workaround either, under the condition of the bug.
    #[serde(default)]
    workaround_fails_to_fence: bool,
}

impl UnsafeBug {
    /// Describes it in a sentence without a full stop. `agent` is the name under which the cluster has the agent.
    pub(crate) fn describe(&self, agent: &str) -> String {
        format!("In ClusterLabs' {agent} {}, {}", self.release, self.title.replace('`', ""))
    }

    /// Returns the sentence that must follow the description if a fix only makes the agent honest. It begins with a space.
    pub(crate) fn limit_of_fix(&self) -> &'static str {
        if self.workaround_fails_to_fence && self.workaround_option.is_some() {
            " The fix only removes the false report, and fencing fails under that condition."
        } else {
            ""
        }
    }
}

/// Returns the unsafe bugs of an agent, apart from those that need something that no device is known to do.
pub(crate) fn of_agent(agent: &str) -> impl Iterator<Item = &'static UnsafeBug> {
    BUGS.iter().filter(move |bug| bug.basis != "possible" && bug.names.iter().any(|name| name == agent))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_record_is_in_the_safety_table() {
        let table = include_str!("../../../docs/safety.md");

        assert!(!BUGS.is_empty());
        for bug in BUGS.iter() {
            assert!(table.contains(&bug.title), "{}", bug.title);
        }
    }
}
