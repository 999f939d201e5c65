//! Describes emulated devices in JSON. Times are seconds since the device was started.

use std::time::Duration;

use fencelab_devices::{Device, Power, PowerCause};
use serde_json::{Value, json};

use super::EmulatedDevice;

pub(super) fn device(number: usize, emulated: &EmulatedDevice) -> Value {
    let faces: Vec<Value> = emulated
        .faces
        .iter()
        .map(|(face, place)| {
            let mut object = serde_json::Map::from_iter([("face".to_owned(), json!(face))]);
            object.extend(crate::ready::address_fields(place));
            object.into()
        })
        .collect();
    emulated.shared.with(|device, now| {
        json!({
            "number": number,
            "device": emulated.id,
            "now": seconds(now),
            "faces": faces,
            "plugs": plugs(device, now),
            "faults": faults(device),
            "idle-faults": Vec::from_iter(device.idle_faults().map(ToString::to_string)),
            "next-change": device.plant().next_change().map(seconds),
            "differences": differences(device),
            "sessions": device.sessions(),
        })
    })
}

/// Returns where clients have left the transcript, or `None` if the device is none.
fn differences(device: &Device) -> Option<Vec<String>> {
    Some(device.replay_outcome()?.divergences.iter().map(ToString::to_string).collect())
}

pub(super) fn plugs(device: &Device, now: Duration) -> Value {
    let plugs = device.plant().plugs().iter();
    plugs.map(|plug| json!({"plug": plug.name(), "power": plug.power(), "up": device.plant().is_up(plug.name(), now)})).collect()
}

pub(super) fn faults(device: &Device) -> Value {
    device.faults().map(|fault| Value::from(fault.to_string())).collect()
}

/// Returns the true state: every change, and the current state of each plug.
pub(super) fn timeline(device: &Device, now: Duration) -> Value {
    let plant = device.plant();
    let changes: Vec<Value> = plant
        .timeline()
        .iter()
        .map(|change| change_json(change.at, &change.plug, "power", power_name(change.power), &change.cause))
        .collect();
    let pulses: Vec<Value> = plant
        .pulses()
        .iter()
        .map(|pulse| {
            change_json(
                pulse.at,
                &pulse.plug,
                "pulse",
                &format!("{:?}", pulse.command).to_lowercase(),
                &pulse.cause,
            )
        })
        .collect();
    json!({"now": seconds(now), "plugs": plugs(device, now), "changes": changes, "pulses": pulses})
}

fn change_json(at: Duration, plug: &str, field: &str, value: &str, cause: &PowerCause) -> Value {
    let mut entry = json!({"at": seconds(at), "plug": plug, field: value});
    let (cause, detail) = match cause {
        PowerCause::Request(number) => ("request", Some(("request", Value::from(*number)))),
        PowerCause::Control => ("control", None),
        PowerCause::Fault(fault) => ("fault", Some(("fault", Value::from(fault.as_str())))),
        PowerCause::Neighbour => ("neighbour", None),
    };
    if let Some(object) = entry.as_object_mut() {
        object.insert("cause".into(), cause.into());
        if let Some((name, value)) = detail {
            object.insert(name.to_owned(), value);
        }
    }
    entry
}

/// Returns each request with its answer and its effect. A change names the number of a request as its cause.
pub(super) fn requests(emulated: &EmulatedDevice, device: &Device, now: Duration) -> Value {
    let requests: Vec<Value> = device
        .requests()
        .iter()
        .map(|request| {
            let face = emulated.faces.get(request.face).map(|(protocol, _)| protocol.as_str());
            json!({
                "number": request.number, "at": seconds(request.at), "face": face, "session": request.session,
                "request": request.request, "answer": request.answer, "effect": request.effect,
            })
        })
        .collect();
    json!({"now": seconds(now), "requests": requests})
}

/// Returns seconds, in whole microseconds as in transcripts.
fn seconds(time: Duration) -> f64 {
    (time.as_secs_f64() * 1e6).round() / 1e6
}

pub(super) fn power_name(power: Power) -> &'static str {
    match power {
        Power::On => "on",
        Power::Off => "off",
    }
}
