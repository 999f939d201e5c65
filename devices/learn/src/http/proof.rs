//! Checks a web server against the recordings: sends each recorded request again, and plays the agent's part for another plug.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use fencelab_player::http::without_handlers;
use fencelab_wire::http::Response;

use super::document::{Document, last_name};
use super::exchange::{HttpReplayClient, ParsedExchange, with_relative_links};
use super::model::HttpModel;
use super::plugs::{HttpFindings, HttpStep, content};
use super::rule::RequestText;
use super::{MarkedRecording, plug_name};
use crate::device::EvidenceCheck;
use crate::dialogue::signs::ABSENT;
use crate::dialogue::words;
use crate::difference::AnswerDifference;
use crate::error::LearnError;
use crate::rehearsal::{self, AgentPart, PlayedPart, RequestRole};
use crate::story::{ActionGoal, EXIT_OFF};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device, HttpFace, Power};

/// What the learner knows about the recordings. Without it, the proof has only the marks.
#[derive(Default)]
pub(super) struct ProofHints<'a> {
    /// The powers at the start of each recording.
    pub(super) starts: &'a [BTreeMap<String, Power>],
    /// The names of the values of JSON and XML that show power. If there are none, all values count.
    pub(super) state_names: BTreeSet<String>,
}

/// Returns whether two contents are the same, apart from the order within JSON and XML.
fn is_same(left: &str, right: &str) -> bool {
    let documents = || Document::parse(left).zip(Document::parse(right));
    left == right || documents().is_some_and(|(left, right)| left.by_path() == right.by_path())
}

/// Finds the last request whose answer changes, and returns the indexes of its first and its last occurrence.
fn change(exchanges: &[ParsedExchange]) -> Option<(usize, usize)> {
    let requests = Vec::from_iter(
        exchanges.iter().map(|exchange| RequestText::new(&exchange.request, &[], None).identity()),
    );
    let first: HashMap<&String, usize> =
        requests.iter().enumerate().rev().map(|(at, identity)| (identity, at)).collect();
    let mut pairs = requests.iter().enumerate().rev().map(|(last, identity)| (first[identity], last));
    pairs.find(|(first, last)| !is_same(content(&exchanges[*first]), content(&exchanges[*last])))
}

/// Returns the lines of an action's requests after this line, apart from its last request.
fn later_waits(marked: &MarkedRecording, line: usize) -> impl Iterator<Item = usize> {
    let actions = marked.actions().filter(move |(act, _)| (act.begin..act.end).contains(&line));
    let exchanges = actions.flat_map(|(_, exchanges)| exchanges.iter().rev().skip(1));
    exchanges.map(|exchange| exchange.place.line).filter(move |later| *later > line)
}

/// Returns whether two contents show different powers.
fn differs_in_power(face: &HttpFace, names: &BTreeSet<String>, recorded: &str, learnt: &str) -> bool {
    let states = |text: &str| -> Vec<Power> {
        words::split(text).iter().filter_map(|word| face.console.words.meaning(word.text)).collect()
    };
    // If a power shows in that a word is missing, it has no path at which the two could be compared.
    let has_paths = face.console.words.meaning(ABSENT).is_none();
    if !has_paths && learnt.contains(ABSENT) {
        return true;
    }
    let documents = if has_paths { Document::parse(recorded).zip(Document::parse(learnt)) } else { None };
    let Some((recorded, learnt)) = documents else {
        return states(&without_handlers(recorded)) != states(&without_handlers(learnt));
    };
    let learnt = learnt.by_path();
    let counted =
        recorded.values.iter().filter(|value| names.is_empty() || names.contains(&last_name(&value.path)));
    // Beside plugs that are on or off, a list may have one in a state such as `paused`, which is no power.
    let listed = counted.clone().filter(|value| value.path.contains('[') && !states(value.text).is_empty());
    let listed: BTreeSet<String> = listed.map(|value| last_name(&value.path)).collect();
    counted
        .filter(|value| !states(value.text).is_empty() || !listed.contains(&last_name(&value.path)))
        .any(|value| states(value.text) != states(learnt.get(value.path.as_str()).unwrap_or(&"")))
}

/// Returns an answer as a difference shows it: JSON and XML with one value in each line, sorted by their paths.
fn describe(answer: &Response) -> String {
    let content = with_relative_links(&answer.body);
    let values = Document::parse(&content).map(|document| {
        let values = document.by_path().into_iter();
        values.map(|(path, text)| format!("{}: {text}\n", path.trim_start_matches('/'))).collect::<String>()
    });
    format!("status {}\n{}", answer.status, values.as_deref().unwrap_or(&content))
}

/// Returns a device with the powers with which a recording begins.
fn device_at_start(
    spec: &Arc<DeviceSpec>,
    marked: &MarkedRecording,
    known: Option<&BTreeMap<String, Power>>,
) -> Device {
    let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
    // The first action on each plug shows its initial power, so the actions are applied in reverse. An off or
    // an on during which an answer changes has found the opposite power.
    for (act, exchanges) in marked.actions().collect::<Vec<_>>().into_iter().rev() {
        let power = match (act.goal, act.exit) {
            (ActionGoal::Power(wanted), _) if change(exchanges).is_some() => wanted.opposite(),
            (ActionGoal::Power(wanted), _) => wanted,
            (ActionGoal::Status, Some(EXIT_OFF)) => Power::Off,
            _ => Power::On,
        };
        device.plant_mut().set(Duration::ZERO, plug_name(act), power);
    }
    for (plug, power) in known.into_iter().flatten() {
        device.plant_mut().set(Duration::ZERO, plug, *power);
    }
    device
}

/// Sends each recorded request to a device, and compares the answers.
pub(super) fn prove(
    spec: &Arc<DeviceSpec>,
    recordings: &[MarkedRecording],
    hints: &ProofHints<'_>,
) -> Result<EvidenceCheck, LearnError> {
    let unspoken = || LearnError::Unspoken { device: spec.id.clone(), protocol: "HTTP".to_owned() };
    let (index, face) = spec.endpoint::<HttpFace>().ok_or_else(unspoken)?;
    let mut proof = EvidenceCheck::default();
    let mut left_out = 0;
    for (file, marked) in recordings.iter().enumerate() {
        left_out += marked.recording.missing;
        // Each order takes a different time on a device, so the states that an agent sees while it waits may differ.
        let waits = marked
            .actions()
            .filter_map(|(_, exchanges)| change(exchanges).map(|(first, last)| &exchanges[first + 1..last]));
        let mut waiting: BTreeSet<usize> = waits.flatten().map(|exchange| exchange.place.line).collect();
        let mut client = HttpReplayClient::new(device_at_start(spec, marked, hints.starts.get(file)), index);
        for exchange in &marked.recording.exchanges {
            client.device.advance(exchange.at);
            let (was_turning, orders) = (client.is_turning(), client.device.orders().len());
            let learnt = client.ask(exchange);
            // The recorded plug was faster, and has got the second order of a reboot before the draft is ready.
            if was_turning && client.device.orders().len() > orders {
                waiting.extend(later_waits(marked, exchange.place.line));
            }
            if exchange.response.status == 401 {
                left_out += 1;
                continue;
            }
            proof.asked += 1;
            let accepted = learnt.as_ref().filter(|learnt| learnt.status == exchange.response.status);
            let body = accepted.map(|learnt| with_relative_links(&learnt.body));
            let recorded = with_relative_links(&exchange.response.body);
            if body.as_ref().is_some_and(|body| is_same(&recorded, body)) {
                proof.agreed += 1;
                continue;
            }
            let is_at_rest = !client.is_turning() && !waiting.contains(&exchange.place.line);
            proof.differences.push(AnswerDifference {
                place: exchange.place.clone(),
                request: format!("{} {}", exchange.request.method, exchange.request.target),
                recorded: describe(&exchange.response),
                learnt: learnt.as_ref().map_or_else(|| "no answer".to_owned(), describe),
                power: body.is_none_or(|body| {
                    is_at_rest && differs_in_power(&face, &hints.state_names, &recorded, &body)
                }),
            });
        }
    }
    let page_parts: usize = recordings.iter().map(|marked| marked.page_parts).sum();
    for (count, what) in [
        (left_out, "with a wrong login or without a complete answer"),
        (recordings.iter().map(|marked| marked.refused).sum(), "with a refused login or for a missing plug"),
        (page_parts, "for images, styles, large scripts and cached pages"),
    ] {
        if count > 0 {
            let noun = if count == 1 { "request" } else { "requests" };
            proof.excluded.push(format!("{count} {noun} {what}"));
        }
    }
    Ok(proof)
}

/// Plays the part of the recorded agent.
pub(super) fn rehearse(
    spec: &Arc<DeviceSpec>,
    found: &HttpFindings<'_>,
    model: &HttpModel<'_, '_>,
    proof: &mut EvidenceCheck,
) {
    let Some((index, _)) = spec.endpoint::<HttpFace>() else { return };
    let actions = found.steps.chunk_by(HttpStep::is_in_action_of);
    let parts: Vec<AgentPart<'_, &HttpStep<'_>>> = actions
        .filter_map(|steps| {
            let role =
                |step: &HttpStep<'_>| RequestRole::new(found.effect(step).is_some(), step.shows.is_some());
            let requests = steps.iter().map(|step| (role(step), step)).collect();
            Some(AgentPart { act: steps[0].act?, plug: steps[0].plug()?, requests })
        })
        .collect();
    let play = |device: Device, requests: &[(RequestRole, &HttpStep<'_>)], [recorded, plug]: [&str; 2]| {
        let mut client = HttpReplayClient::new(device, index);
        let (mut answers, mut refused) = (Vec::new(), None);
        for (_, step) in requests {
            let mut rules = model.kinds.iter().filter_map(|kind| kind.general.as_ref());
            let request = match rules.find(|rule| plug != recorded && rule.fits(recorded, &step.request)) {
                Some(rule) => {
                    rule.request.for_plug(&rule.naming.id(plug)?).to_request(&step.exchange.request)
                }
                None => step.exchange.request.clone(),
            };
            let answer = client.ask_instead(step.exchange, &request);
            // "Not found" may be how the server shows a power.
            let shows_power = |status: u16| {
                let mut same =
                    found.steps.iter().filter(|other| other.key == step.key && other.shows.is_some());
                same.any(|other| other.exchange.response.status == status)
            };
            let is_refused =
                answer.as_ref().is_none_or(|answer| answer.status >= 400 && !shows_power(answer.status));
            if step.exchange.response.status < 400 && is_refused {
                refused.get_or_insert(format!("{} {}", request.method, request.target));
            }
            if let Some(answer) = answer {
                answers.extend(answer.body);
            }
        }
        Some(PlayedPart { device: client.device, answers, refused })
    };
    rehearsal::run(spec, &parts, play, proof);
}
