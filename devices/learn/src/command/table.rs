//! Reduces the recorded calls of programs to the requests and answers of a table.

use std::collections::{BTreeMap, BTreeSet};

use fencelab_devices::protocol::command::recorded::{self, RecordedCall};
use fencelab_wire::command::CommandAnswer;

use super::find::{self, CallKey, CallStep};
use super::write;
use crate::description::quoted;
use crate::device::NamedTranscript;
use crate::escape::{escape_controls, literal};
use crate::story::ActionGoal;
use crate::table::volatile::{self, SentTexts, VolatileWords};
use crate::table::{
    TableAnswer, TableCall, TableDialogue, TableExchange, TableFace, TableForm, TableRequest,
};

pub(crate) fn read(transcripts: &[NamedTranscript], plug: &str) -> TableDialogue {
    let runs = Vec::from_iter(transcripts.iter().flat_map(find::runs));
    let sent = runs.iter().map(|run| SentTexts {
        is_status: run.act.goal == ActionGoal::Status,
        texts: run.steps.iter().map(|step| step.recorded.call.to_string()).collect(),
    });
    let volatile = VolatileWords::find(&Vec::from_iter(sent), plug);

    let steps = Vec::from_iter(runs.iter().flat_map(|run| &run.steps));
    let programs = write::ProgramLogins::new(steps.iter().copied());
    let mut steps_by_key: BTreeMap<CallKey, Vec<&CallStep>> = BTreeMap::new();
    for step in &steps {
        steps_by_key.entry(key(&step.recorded, plug, &volatile)).or_default().push(step);
    }

    let describe = |(key, steps): (&CallKey, &Vec<&CallStep>)| {
        let answers = Vec::from_iter(steps.iter().filter_map(|step| Some(&step.recorded.answer.as_ref()?.1)));
        let uses_stderr = shows_state_on_stderr(&answers);
        let (answer_key, other_key) = if uses_stderr { ("stderr", "say") } else { ("say", "stderr") };

        let mut keys = programs.call_keys(key, steps[0]);
        let other = answers.last().map(|it| if uses_stderr { &it.stdout } else { &it.stderr });
        keys.extend(
            other.filter(|it| !it.is_empty()).map(|it| format!("{other_key} = {}\n", quoted(&literal(it)))),
        );
        TableRequest {
            mode: 0,
            keys,
            text: format!("{} {}", key.pattern, key.input),
            answer_key,
            label: escape_controls(&steps[0].recorded.call.to_string()),
            is_safe: false,
            confirmations: Vec::new(),
        }
    };
    let requests = Vec::from_iter(steps_by_key.iter().map(describe));

    let exchange = |step: &CallStep| {
        let own_key = key(&step.recorded, plug, &volatile);
        let row = steps_by_key.keys().position(|key| *key == own_key)?;
        let (_, answer) = step.recorded.answer.as_ref()?;
        let text = if requests[row].answer_key == "say" { &answer.stdout } else { &answer.stderr };
        let text = volatile.in_answer(&step.recorded.call.to_string(), text);
        let answer = TableAnswer { status: Some(answer.exit.into()), text, place: step.place.clone() };
        Some(TableExchange { row, at: step.recorded.at, answer, may_be_cut: false })
    };
    let calls = runs
        .iter()
        .map(|run| TableCall {
            act: run.act.clone(),
            exchanges: run.steps.iter().filter_map(exchange).collect(),
        })
        .collect();

    let face = TableFace {
        name: "command",
        device_keys: "",
        keys: programs.key(),
        modes: vec![String::new()],
        row_heading: "face.command.call",
        status_key: "exit",
        has_guard: false,
        variables: vec![volatile::ECHO_VARIABLE],
        has_unchecked_login: false,
    };
    TableDialogue { form: TableForm::Text(face), requests, calls }
}

/// A stream with the state has a few different texts. One with a banner has one, and one with a clock has many.
fn shows_state_on_stderr(answers: &[&CommandAnswer]) -> bool {
    let on_stdout = BTreeSet::from_iter(answers.iter().map(|it| &it.stdout)).len();
    let on_stderr = BTreeSet::from_iter(answers.iter().map(|it| &it.stderr)).len();
    on_stderr > 1 && (on_stdout == 1 || on_stderr < on_stdout)
}

/// Returns a pattern that takes any site and any volatile word, but only the recorded plug.
fn key(call: &RecordedCall, plug: &str, volatile: &VolatileWords) -> CallKey {
    let mut call = call.clone();
    call.call.arguments.iter_mut().for_each(|word| *word = volatile.in_request(word));

    let group = format!("(?<plug>{})", recorded::literal(plug));
    let pattern = call.pattern(r"\S+", Some((plug, &group))).replace(volatile::ECHO, volatile::ECHO_PATTERN);
    CallKey { pattern: volatile::with_one_group(&pattern), input: call.call.input }
}
