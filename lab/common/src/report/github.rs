//! Keeps GitHub Actions from taking printed text for its workflow commands.

use std::hash::{BuildHasher, RandomState};

pub fn is_github_job() -> bool {
    std::env::var_os("GITHUB_ACTIONS").is_some_and(|value| value == "true")
}

/// Returns a summary that is only text, also in a job of GitHub Actions.
pub fn without_commands(summary: String) -> String {
    if !is_github_job() {
        return summary;
    }
    // The summary quotes agents and their source, and GitHub must not take any line of that for a command. So commands
    // are switched off while it is printed. The word that switches them on again is random, so that no agent can print
    // it.
    let token = format!("fencelab-{:016x}", RandomState::new().hash_one(()));
    format!("::stop-commands::{token}\n{summary}::{token}::\n")
}
