//! Measures how long a console's orders take.

use crate::console::answers::Answers;
use crate::console::read::Read;
use crate::console::steps::Steps;
use crate::follow;
use crate::follow::{Delay, Does};
use crate::note::{Certainty, Note};
use crate::story::{Act, Exchange, Recording, Story, Wish};
use crate::timing;
use fencelab_devices::Power;

/// Converts each step into an exchange of the common model, in which an order is a write to its plug.
pub(super) fn story(read: &Read, steps: &Steps<'_>) -> Story<String> {
    let named = |act: &Act| {
        let mut act = act.clone();
        if steps.single && act.plug.is_none() && act.wish != Wish::Other {
            act.plug = steps.plugs.first().cloned();
        }
        act
    };
    let recording = |(file, acts): (usize, &Vec<Act>)| {
        let own = steps.typed.iter().filter(|typed| typed.file == file);
        let exchanges = own.map(|typed| {
            let act = typed.step.act.and_then(|act| acts.get(act));
            let plug = act.and_then(|act| act.plug.clone()).or_else(|| typed.plug.clone());
            let wrote = typed.orders.zip(plug).map(|(does, plug)| (plug, does.name().to_owned()));
            Exchange {
                at: typed.step.at,
                place: typed.step.place.clone(),
                act: typed.step.act,
                named: true,
                wrote: wrote.into_iter().collect(),
                accepted: true,
                told: Vec::new(),
            }
        });
        Recording { acts: acts.iter().map(named).collect(), exchanges: exchanges.collect() }
    };
    read.acts.iter().enumerate().map(recording).collect()
}

/// Returns the delay from an order to the new power, and the word that is shown in between.
pub(super) fn delay(
    mut story: Story<String>,
    steps: &Steps<'_>,
    answers: &Answers<'_>,
    power: Power,
    notes: &mut Vec<Note>,
) -> (Delay, Option<String>) {
    for (file, recording) in story.iter_mut().enumerate() {
        let own = steps.typed.iter().filter(|typed| typed.file == file);
        for (exchange, typed) in recording.exchanges.iter_mut().zip(own) {
            let shown =
                steps.plugs.iter().filter_map(|plug| Some((plug.clone(), answers.shows(typed, plug)?)));
            exchange.told = shown.collect();
        }
    }
    let wanted = if power == Power::On { Does::On } else { Does::Off };
    let is_order = |_: &str, _: &String, value: &str| value == wanted.name();
    let reads = |value: &str| match value {
        "on" => Some(Power::On),
        "off" => Some(Power::Off),
        _ => None,
    };
    let status = |plug: &str, field: &String| field == plug;
    let (delay, on_the_way) = follow::delay(&story, power, &is_order, &status, &reads);
    notes.push(timing::note(timing::switching(power), &delay));
    let turning = on_the_way.first().map(|(word, _)| word.clone());
    if let Some((word, place)) = on_the_way.first() {
        let text = format!("the status is `{word}` while the plug is {}", timing::switching(power));
        notes.push(Note::new(Certainty::Likely, "delay", text).seen([place]));
    }
    (delay, turning)
}
