//! Renders results for the terminal, for CI and as HTML pages.
//!
//! Most modules render the outcome of `test` and `hunt`. `compare` and `replayed_actions` render the results of `compare`
//! and `replay`, and `live` renders the page of the control interface.

pub(crate) mod annotations;
pub(crate) mod answer;
mod bug_report;
mod cause_card;
mod cause_list;
mod check_tables;
pub(crate) mod compare;
mod dialogue_text;
mod differences;
mod field_list;
mod finding_card;
pub(crate) mod finding_choice;
pub(crate) mod finding_text;
mod grid;
pub(crate) mod html;
pub(crate) mod job_summary;
pub(crate) mod json;
pub(crate) mod junit;
pub(crate) mod lcov;
pub(crate) mod live;
mod marked_dialogue;
mod matrix;
mod misleading_line;
mod offending_part;
mod place;
mod plugs;
pub(crate) mod recent_runs;
mod remarks;
pub(crate) mod replayed_actions;
pub(crate) mod sarif;
pub(crate) mod save;
mod similarities;
mod source_page;
mod source_share;
pub(crate) mod summary;
pub(crate) mod table;
mod timeline;
mod unreached;

use fencelab_suites::check::advice;

/// Returns the short name of an agent, such as `fence_ilo4`, and whether it is `built-in` or `external`.
pub(crate) fn agent_label(agent: &str) -> (String, &'static str) {
    match agent.strip_prefix("builtin:") {
        Some(name) => (name.to_owned(), "built-in"),
        None => (agent.rsplit('/').next().unwrap_or(agent).to_owned(), "external"),
    }
}
