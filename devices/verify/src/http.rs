//! Compares a device with `[face.http]` with recorded HTTP.

mod fields;
mod layout;
mod machine;
mod probe;
mod structured;

use std::sync::Arc;

use fencelab_devices::{DeviceSpec, HttpFace};
use fencelab_player::NamedTranscript;
use fencelab_player::http::exchange::{HttpRecording, HttpReplayClient, ParsedExchange};
use fencelab_player::http::{is_page_part, without_handlers};
use fencelab_wire::http::{Request, Response};

use self::probe::ProbedRequest;
use self::structured::{HttpStep, StructureVerifier};
use super::comparison::Comparison;
use super::dialogue::{self, Coverage, DialogueVerifier, PlayedPowers, PlayedStep, RecordedStep};
use super::wording::FixedWording;
use crate::VerifyError;

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let Some((index, face)) = spec.endpoint::<HttpFace>() else { return Ok(None) };
    let mut comparison = Comparison::default();
    let mut recording = HttpRecording::from_transcript(named);
    recording.exchanges.retain(|exchange| exchange.response.status != 401);
    if spec.is_draft() {
        recording.exchanges.retain(|exchange| !is_page_part(exchange));
    }
    if recording.missing > 0 {
        comparison.add_note(format!("{} requests whose answer is missing or masked", recording.missing));
    }
    if face.requires_login() {
        comparison.add_note("tokens and cookies, which a recording masks");
    }
    let targets = recording.exchanges.iter().map(|exchange| exchange.request.target.as_str());
    let face = Arc::new(face.without_login().with_site_names(targets));
    let mut without_login = DeviceSpec::clone(spec);
    without_login.faces[index] = face.clone();
    let spec = &Arc::new(without_login);
    let exchanges = &mut recording.exchanges;
    let coverage = compare_structures(spec, (index, &face), exchanges, &mut comparison)
        .unwrap_or_else(|| compare_texts(spec, (index, &face), exchanges, &mut comparison));
    dialogue::note_gaps(coverage, &mut comparison);
    Ok(Some(comparison))
}

/// Compares answers in JSON or XML. Returns `None`, and leaves the exchanges as they are, if the device answers in running text.
fn compare_structures(
    spec: &Arc<DeviceSpec>,
    (index, face): (usize, &HttpFace),
    exchanges: &mut [ParsedExchange],
    comparison: &mut Comparison,
) -> Option<Coverage> {
    let recorded: Vec<Request> = exchanges.iter().map(|exchange| exchange.request.clone()).collect();
    let machines: Vec<Option<String>> = exchanges
        .iter_mut()
        .map(|exchange| address_to_device(spec, face, &mut exchange.request, comparison))
        .collect();
    let wording = FixedWording { power: &face.console.words, names: Vec::new() };
    let Some(probed) = ProbedRequest::all(spec, (index, face), exchanges, &wording) else {
        exchanges.iter_mut().zip(recorded).for_each(|(exchange, request)| exchange.request = request);
        return None;
    };
    let texts: Vec<String> = recorded.iter().map(fencelab_devices::protocol::http::line).collect();
    let steps: Vec<HttpStep<'_>> = (exchanges.iter().enumerate())
        .map(|(at, exchange)| HttpStep {
            exchange,
            text: &texts[at],
            machine: machines[at].as_deref(),
            probed: &probed[at],
            fields: fields::read(&exchange.response.body),
        })
        .collect();
    Some(StructureVerifier::new(spec, (index, face), &wording, &steps).compare(exchanges, comparison))
}

/// Addresses a request to a plug of the device, and returns the name by which the recording calls that machine.
fn address_to_device(
    spec: &DeviceSpec,
    face: &HttpFace,
    request: &mut Request,
    comparison: &mut Comparison,
) -> Option<String> {
    let plug = face.requested_plug(&spec.plant, request)?;
    // The numbers of outlets belong to the model, and those of virtual machines to the site.
    let first = spec.plant.plugs.first().and_then(|(name, _)| name.parse::<usize>().ok());
    let outlet = plug.name.parse::<usize>().ok().zip(first.filter(|first| *first <= 1));
    match (plug.index, outlet) {
        // The device has this plug.
        (Some(_), _) => {}
        // It is an outlet of a larger unit, so a device with that many plugs is tried later.
        (None, Some((number, first))) => comparison.plug_counts.extend(number.checked_add(1 - first)),
        // It is a machine of another site, for which the first plug stands in.
        (None, None) => *request = face.for_first_plug(&spec.plant, request, &plug)?,
    }
    Some(plug.name)
}

fn compare_texts(
    spec: &Arc<DeviceSpec>,
    (index, face): (usize, &HttpFace),
    exchanges: &[ParsedExchange],
    comparison: &mut Comparison,
) -> Coverage {
    let recorded: Vec<RecordedStep> = (exchanges.iter())
        .map(|exchange| RecordedStep {
            line: exchange.place.line,
            at: exchange.at,
            request: fencelab_devices::protocol::http::line(&exchange.request),
            is_key: false,
            answer: as_lines(spec, &exchange.response),
        })
        .collect();
    let requests = recorded.iter().map(|step| step.request.as_str());
    let spec = &dialogue::with_recorded_names(spec, requests, comparison);
    let play = |powers: PlayedPowers<'_>| {
        let mut client = HttpReplayClient::new(powers.device(spec), index);
        let step = |exchange: &ParsedExchange| {
            let orders = powers.begin_step(&mut client.device, exchange.at);
            let was_turning = dialogue::is_turning(&client.device);
            let answer = client.ask(exchange);
            let is_served = answer.as_ref().is_some_and(|answer| answer.status < 400);
            let text = answer.as_ref().map_or_else(String::new, |answer| as_lines(spec, answer));
            let is_unknown = !is_served && exchange.response.status < 400;
            let text = if is_unknown { String::new() } else { text };
            let status = exchange.response.status;
            let is_wrongly_accepted = is_served && status >= 400 && !depends_on_site(status);
            PlayedStep {
                is_unknown,
                is_wrongly_accepted,
                ..PlayedStep::observe(&mut client.device, orders, was_turning, text)
            }
        };
        exchanges.iter().map(step).collect()
    };
    let wording = FixedWording { power: &face.console.words, names: dialogue::plug_names(spec) };
    let verifier = DialogueVerifier {
        recorded: &recorded,
        wording: &wording,
        plugs: spec.plant.plugs.len(),
        play: &play,
    };
    verifier.compare(comparison)
}

/// Returns whether an error comes from the rights, the inventory or the load of a site, and not from the product.
fn depends_on_site(status: u16) -> bool {
    [403, 404, 429].contains(&status) || status >= 500
}

/// Returns an answer with one part of a page or a script on each line.
fn as_lines(spec: &DeviceSpec, response: &Response) -> String {
    let outcome = if response.status < 400 { "accepted" } else { "refused" };
    let mut content = String::from_utf8_lossy(&response.body).into_owned();
    // A draft was learnt without the scripts of links, whose words for on and off are no states.
    if spec.is_draft() {
        content = without_handlers(&content);
    }
    let content = content.replace([',', '{', '}'], "\n").replace("><", ">\n<");
    format!("{outcome}\n{content}\n")
}
