//! Checks a Redfish service against the recordings by sending every request again, in virtual time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::http::Response;
use serde_json::Value;

use super::is_about_logins;
use crate::EvidenceCheck;
use crate::difference::AnswerDifference;
use crate::http::exchange::{HttpRecording, HttpReplayClient, ParsedExchange};
use fencelab_devices::RedfishFace;
use fencelab_devices::protocol::redfish::system_address;
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device, Power};

/// The time after which a service has stopped refusing orders because of the last change of power.
pub const SETTLED: Duration = Duration::from_secs(3600);

/// Sends the recorded requests, and compares the answers. Each recording starts with the power that it first
/// shows.
pub fn prove(spec: &Arc<DeviceSpec>, recordings: &[HttpRecording]) -> EvidenceCheck {
    let mut proof = EvidenceCheck::default();
    let Some((index, face)) = spec.endpoint::<RedfishFace>() else { return proof };
    let varied = varying_resources(recordings);
    let mut logins = 0;
    let mut missing = 0;
    let mut pages = 0;
    for recording in recordings {
        missing += recording.missing;
        let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
        for (plug, system) in
            face.systems.iter().filter_map(|system| Some((system.plug?, system_address(system))))
        {
            let shown =
                recording.exchanges.iter().find_map(|exchange| exchange.reported_power(&system)).flatten();
            let name = device.plant().plugs().get(plug).map(|plug| plug.name().to_owned());
            if let (Some(name), Some(power)) = (name, shown) {
                // Set both powers, so that the plug has changed at time zero, whichever power the description
                // gives it.
                device.plant_mut().set(Duration::ZERO, &name, power.opposite());
                device.plant_mut().set(Duration::ZERO, &name, power);
            }
        }
        // Only a refusal of the first order suggests that the recording began soon after a change.
        let first = recording.exchanges.iter().find(|exchange| exchange.reset().is_some());
        let mut start =
            if first.is_some_and(ParsedExchange::is_refused_for_now) { Duration::ZERO } else { SETTLED };
        let mut client = HttpReplayClient::new(device, index);
        for exchange in &recording.exchanges {
            if !exchange.address().starts_with("/redfish") {
                pages += 1;
                continue;
            }
            if is_about_logins(exchange.address()) || exchange.response.status == 401 {
                logins += 1;
                continue;
            }
            let orders_before = client.device.orders().len();
            let learnt = client.send(start + exchange.at, &exchange.request);
            proof.asked += 1;
            let surplus = surplus_order(exchange, &client.device, orders_before);
            match surplus.or_else(|| compare_answers(exchange, learnt.as_ref(), &varied, client.is_turning()))
            {
                None => proof.agreed += 1,
                Some(difference) => proof.differences.push(difference),
            }

            // A service may switch faster at one time than at another. Like the recorded client, the proof
            // goes on only when the power has changed.
            if is_ahead(exchange, learnt.as_ref())
                && let Some(change) = client.device.plant().next_change()
            {
                start = start.max(change.saturating_sub(exchange.at));
            }
        }
    }
    if !varied.is_empty() {
        let names = varied.into_iter().collect::<Vec<_>>().join(", ");
        proof
            .excluded
            .push(format!("resources that varied between requests ({names}), except for their power state"));
    }
    for (count, what) in [
        (logins, "about logins, users and sessions, because the draft manages these itself"),
        (pages, "outside /redfish, because the draft has no web pages"),
        (missing, "whose content was masked, or whose answer is missing or cut off"),
    ] {
        if count > 0 {
            proof.excluded.push(format!("{count} requests {what}"));
        }
    }
    proof
}

/// Returns whether a recorded answer shows on or off, and the emulated one does not show that yet.
fn is_ahead(exchange: &ParsedExchange, learnt: Option<&Response>) -> bool {
    let Some(learnt) = learnt.and_then(|learnt| serde_json::from_slice::<Value>(&learnt.body).ok()) else {
        return false;
    };
    let before = match exchange.reported_power(exchange.address()).flatten() {
        Some(Power::On) => ["Off", "PoweringOn"],
        Some(Power::Off) => ["On", "PoweringOff"],
        None => return false,
    };
    before.iter().any(|state| learnt["PowerState"] == *state)
}

/// Returns the difference if a request has switched a plug that it did not switch in the recording. `earlier` is the number
/// of orders that the device had taken before it.
fn surplus_order(exchange: &ParsedExchange, device: &Device, earlier: usize) -> Option<AnswerDifference> {
    let reset = if exchange.is_accepted() { exchange.reset() } else { None };
    let id = reset.as_ref().and_then(|reset| reset.owner.rsplit('/').next());
    // The reset of a chassis names none of the machines in it.
    let is_recorded = |plug: &str| id.is_some_and(|id| id == plug || device.plant().index(id).is_none());
    let order = device.orders().iter().skip(earlier).find(|order| !is_recorded(&order.plug))?;
    Some(AnswerDifference {
        place: exchange.place.clone(),
        request: format!("{} {}", exchange.request.method, exchange.request.target),
        recorded: format!("status {} and no power command for that plug", exchange.response.status),
        learnt: format!("with `{}` for plug {}", order.command.name(), order.plug),
        power: true,
    })
}

/// Returns the resources that changed during the recordings in more than their power.
fn varying_resources(recordings: &[HttpRecording]) -> BTreeSet<String> {
    let mut known: BTreeMap<&str, Value> = BTreeMap::new();
    let mut varied = BTreeSet::new();
    for exchange in recordings.iter().flat_map(|recording| &recording.exchanges) {
        let Some(resource) = exchange.resource().map(without_power) else { continue };
        if known.insert(exchange.address(), resource.clone()).is_some_and(|last| last != resource) {
            varied.insert(exchange.address().to_owned());
        }
    }
    varied
}

fn without_power(mut resource: Value) -> Value {
    if let Some(fields) = resource.as_object_mut() {
        fields.retain(|name, _| !["PowerState", "@odata.etag"].contains(&name.as_str()));
    }
    resource
}

/// Compares the emulated answer with the recorded one, and returns the difference.
fn compare_answers(
    exchange: &ParsedExchange,
    learnt: Option<&Response>,
    varied: &BTreeSet<String>,
    is_turning: bool,
) -> Option<AnswerDifference> {
    let differs = |recorded: String, learnt: String, power: bool| {
        let request = format!("{} {}", exchange.request.method, exchange.request.target);
        Some(AnswerDifference { place: exchange.place.clone(), request, recorded, learnt, power })
    };
    let status_text = |status: u16| format!("status {status}");
    let is_order = exchange.reset().is_some();
    let recorded = &exchange.response;
    let Some(learnt) = learnt else {
        return differs(status_text(recorded.status), "no answer".to_owned(), is_order);
    };
    // An order may be accepted in several ways.
    let is_as_good = is_order && exchange.is_accepted() && learnt.status < 400;
    if recorded.status != learnt.status && !is_as_good {
        return differs(status_text(recorded.status), status_text(learnt.status), is_order);
    }
    let (Some(expected), Ok(actual)) = (exchange.resource(), serde_json::from_slice::<Value>(&learnt.body))
    else {
        return None;
    };
    let power = |resource: &Value| resource.get("PowerState").map(Value::to_string).unwrap_or_default();
    if power(&expected) != power(&actual) && !is_turning {
        return differs(power(&expected), power(&actual), true);
    }
    let expected = without_power(expected);
    let actual = without_power(actual);
    if expected == actual || varied.contains(exchange.address()) {
        return None;
    }
    let pretty = |value: &Value| serde_json::to_string_pretty(value).unwrap_or_default();
    differs(pretty(&expected), pretty(&actual), false)
}
