//! Writes the table `[call]` of a draft, from the calls that its transcripts were recorded with.

use std::sync::Arc;

use fencelab_transcript::Transcript;
use fencelab_transcript::call::{CallTemplate, CallText};
use toml_edit::Table;

use crate::description::amend;
use crate::device::{LearnedDevice, NamedTranscript};
use crate::values::{TableEdits, in_braces, introduced, list, pairs, table};

/// Adds the recorded call to a draft, if there is one.
pub(crate) fn add(learned: &mut LearnedDevice, transcripts: &[NamedTranscript]) {
    let Some(call) = merge(transcripts) else { return };
    amend(&mut learned.toml, &[], "call", call_table(&call));
    Arc::make_mut(&mut learned.spec).provenance.call = Some(call);
}

/// Returns the call that has switched a plug off, with the actions of all calls of that agent.
fn merge(transcripts: &[NamedTranscript]) -> Option<CallTemplate> {
    let mut usual: Vec<&Transcript> = transcripts.iter().map(|named| &named.transcript).collect();
    // A trial has a wrong login or a missing plug on purpose.
    usual.retain(|transcript| !transcript.header.extra.contains_key("trial"));
    usual.sort_by_key(|transcript| !has_succeeded(transcript));
    let calls: Vec<CallTemplate> =
        usual.iter().filter_map(|transcript| CallTemplate::from_header(&transcript.header)).collect();

    let first = calls.iter().find(|call| call.actions.contains_key("off")).or(calls.first())?;
    let mut merged = first.clone();
    for call in calls.iter().filter(|call| call.program == first.program) {
        let lacks_plug =
            first.holds("{plug}") && !call.holds("{plug}") && call.options.len() < first.options.len();
        for (action, word) in &call.actions {
            if merged.actions.contains_key(action) {
                continue;
            }
            merged.actions.insert(action.clone(), word.clone());
            if lacks_plug {
                merged.without_plug.push(action.clone());
            }
        }
    }
    Some(merged)
}

fn has_succeeded(transcript: &Transcript) -> bool {
    transcript.actions().iter().any(|action| action.exit() == Some(0))
}

fn call_table(call: &CallTemplate) -> Table {
    let mut table = table! { "program" => &call.program };
    let CallText { env, arguments, input } = &call.fill(&[]);
    let lists =
        [("env", env), ("arguments", arguments), ("input", input), ("without-plug", &call.without_plug)];
    for (key, words) in lists.into_iter().filter(|(_, words)| !words.is_empty()) {
        table.set(key, list(words));
    }
    table.set("user", call.user.as_ref());
    table.set("actions", in_braces(pairs(&call.actions)));
    introduced("How the agent was called. Tests call it in the same way.", table)
}
