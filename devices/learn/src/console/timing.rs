//! Measures how long a console's orders take, and finds the states that a plug shows on the way.
//!
//! A third word is a state that is neither the word for on nor that for off, such as `SWITCHING` or
//! `booting`.

use std::time::Duration;

use crate::console::answers::AnswerSet;
use crate::console::model::BootState;
use crate::console::read::ConsoleEvidence;
use crate::console::steps::{ClassifiedStep, ClassifiedSteps};
use crate::escape::escape_controls;
use crate::follow;
use crate::follow::{DelayBounds, OrderEffect};
use crate::note::{Certainty, LearnNote};
use crate::story::{ActionGoal, AgentAction, EXIT_ON, FieldExchange, FieldRecording, FieldRecordings};
use crate::timing;
use fencelab_devices::Power;

/// Converts each step into an exchange of the common model, in which an order is a write to its plug.
pub(super) fn story(read: &ConsoleEvidence, steps: &ClassifiedSteps<'_>) -> FieldRecordings<String> {
    let with_plug = |act: &AgentAction| {
        let mut act = act.clone();
        if steps.single && act.plug.is_none() && act.goal != ActionGoal::Other {
            act.plug = steps.plugs.first().cloned();
        }
        act
    };
    let recording = |(file, acts): (usize, &Vec<AgentAction>)| {
        let in_file = steps.typed.iter().filter(|typed| typed.file == file);
        let exchanges = in_file.map(|typed| {
            let act = typed.step.act.and_then(|act| acts.get(act));
            let plug = act.and_then(|act| act.plug.clone()).or_else(|| typed.plug.clone());
            let effect = typed.orders.map_or("unknown", OrderEffect::name);
            let wrote = match plug {
                Some(plug) if typed.may_switch() => vec![(plug, effect.to_owned())],
                _ => Vec::new(),
            };
            FieldExchange {
                at: typed.step.at,
                place: typed.step.place.clone(),
                act: typed.step.act,
                named: true,
                wrote,
                accepted: true,
                reported: Vec::new(),
            }
        });
        FieldRecording { acts: acts.iter().map(with_plug).collect(), exchanges: exchanges.collect() }
    };
    read.acts.iter().enumerate().map(recording).collect()
}

/// Returns the third word with which an `on` ended, as in the readings `off`, `off`, `booting` after the
/// order.
///
/// A reading of off must come before it. That shows that the word does not stand for a pending order, which
/// would have appeared at once.
fn state_after_power_on<'s>(action: &'s [ClassifiedStep<'_>]) -> Option<&'s String> {
    let order = action.iter().rposition(|typed| typed.orders == Some(OrderEffect::On))?;
    let mut readings =
        action[order..].iter().filter(|typed| typed.shows.is_some() || typed.other_state.is_some());
    let last = readings.next_back().filter(|last| last.shows.is_none())?;
    if readings.any(|typed| typed.shows == Some(Power::Off)) { last.other_state.as_ref() } else { None }
}

/// Returns the third words that come after the power is on, as those of a machine that boots.
fn on_states<'s>(story: &FieldRecordings<String>, steps: &'s ClassifiedSteps<'_>) -> Vec<&'s String> {
    let is_called_on = |typed: &&ClassifiedStep<'_>| {
        let act = typed.step.act.and_then(|act| story.get(typed.file)?.acts.get(act));
        act.is_some_and(|act| act.goal == ActionGoal::Status && act.exit == Some(EXIT_ON))
    };
    let called_on = steps.typed.iter().filter(is_called_on).filter_map(|typed| typed.other_state.as_ref());
    let actions = steps.typed.chunk_by(|a, b| (a.file, a.step.act) == (b.file, b.step.act));
    called_on.chain(actions.filter_map(state_after_power_on)).collect()
}

/// Returns the first third word that is read when a plug has come on, and for how long after the order it is shown.
pub(super) fn boot_state(
    story: &FieldRecordings<String>,
    steps: &ClassifiedSteps<'_>,
    answers: &AnswerSet<'_>,
    notes: &mut Vec<LearnNote>,
) -> Option<BootState> {
    let on_states = on_states(story, steps);
    let mut orders =
        steps.typed.iter().enumerate().filter(|(_, typed)| typed.orders == Some(OrderEffect::On));
    let (order, last, word) = orders.find_map(|(index, order)| {
        let later = steps.typed[index + 1..]
            .iter()
            .take_while(|typed| typed.file == order.file && !typed.may_switch());
        let mut same_plug = later.filter(|typed| typed.plug == order.plug);
        let is_booting = |typed: &&ClassifiedStep<'_>| {
            typed.other_state.as_ref().is_some_and(|word| on_states.contains(&word))
        };
        let first = same_plug.find(is_booting)?;
        let last = same_plug.filter(|typed| typed.other_state == first.other_state).last().unwrap_or(first);
        Some((order, last, last.other_state.as_ref()?))
    })?;
    let whole_text = answers.shows(last, order.plug.as_ref()?).filter(|text| text.contains(word));
    let shown_for = last.step.at.saturating_sub(order.step.at);
    let state = BootState {
        word: whole_text.unwrap_or_else(|| word.clone()),
        until: Duration::from_secs(shown_for.as_secs() + 1),
        place: last.step.place.clone(),
    };
    let text = format!(
        "the status is `{}` just after the plug comes on; the draft shows \
         this status until {} after the power command",
        escape_controls(&state.word),
        follow::format_seconds(state.until)
    );
    notes.push(LearnNote::new(Certainty::Likely, "delay", text).with_evidence([&state.place]));
    Some(state)
}

/// Returns the delay from an order to the new power, and the word that is shown in between.
pub(super) fn delay(
    mut story: FieldRecordings<String>,
    steps: &ClassifiedSteps<'_>,
    answers: &AnswerSet<'_>,
    power: Power,
    notes: &mut Vec<LearnNote>,
) -> (DelayBounds, Option<String>) {
    let on_states = on_states(&story, steps);
    // Fill in what each exchange reports, so that `follow::delay` can measure the time.
    let switches_on = power == Power::On;
    for (file, recording) in story.iter_mut().enumerate() {
        let in_file = steps.typed.iter().filter(|typed| typed.file == file);
        for (exchange, typed) in recording.exchanges.iter_mut().zip(in_file) {
            let marked = typed.step.act.and_then(|act| recording.acts.get(act)?.plug.as_ref());
            // A template knows states of several words, and a sign also reads the answers that no template explains.
            let state = |plug: &String| {
                let by_template = answers.shows(typed, plug);
                if marked != Some(plug) {
                    return by_template;
                }
                match typed.other_state.clone() {
                    Some(word) if switches_on && on_states.contains(&&word) => Some(Power::On.to_string()),
                    Some(word) => by_template.filter(|text| text.contains(&word)).or(Some(word)),
                    None => by_template.or(typed.shows.map(|power| power.to_string())),
                }
            };
            let shown = steps.plugs.iter().filter_map(|plug| Some((plug.clone(), state(plug)?)));
            exchange.reported = shown.collect();
        }
    }
    let wanted = if power == Power::On { OrderEffect::On } else { OrderEffect::Off };
    let is_order = |_: &str, _: &String, value: &str| value == wanted.name();
    let meaning = |value: &str| match value {
        "on" => Some(Power::On),
        "off" => Some(Power::Off),
        _ => None,
    };
    let is_status = |plug: &str, field: &String| field == plug;
    let (delay, transient_values) = follow::delay(&story, power, &is_order, &is_status, &meaning);
    notes.push(timing::note(timing::switching(power), &delay));
    let turning = transient_values.first().map(|(word, _)| word.clone());
    if let Some((word, place)) = transient_values.first() {
        notes.push(timing::state_note(word, power, place));
    }
    (delay, turning)
}
