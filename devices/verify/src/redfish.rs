//! Compares a Redfish device with a dialogue. What the client read is compared as a crawl, and [`prove`]
//! repeats the orders.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, recorded_timeline};
use fencelab_player::NamedTranscript;
use fencelab_player::http::exchange::HttpRecording;
use fencelab_player::redfish::proof::prove;
use serde_json::Value;

use super::comparison::Comparison;
use super::crawl;
use super::time::weigh_power;
use crate::VerifyError;

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    let recording = HttpRecording::from_transcript(named);
    if !recording.exchanges.iter().any(|exchange| exchange.request.target.starts_with("/redfish/")) {
        return Ok(None);
    }
    let mut resources = BTreeMap::new();
    let mut logins = Vec::new();
    let mut orders = 0;
    for exchange in recording.exchanges.iter().filter(|exchange| exchange.response.status / 100 == 2) {
        let target = exchange.request.target.as_str();
        let address = target.trim_end_matches('/');
        match exchange.request.method.as_str() {
            "GET" if !target.contains('?') => {
                if let Ok(resource @ Value::Object(_)) = serde_json::from_slice(&exchange.response.body) {
                    resources.entry(address.to_owned()).or_insert(resource);
                }
            }
            "POST" if address.ends_with("/Sessions") && !logins.contains(&target) => logins.push(target),
            "POST" if address.ends_with(".Reset") || address.ends_with(".PowerControl") => orders += 1,
            _ => {}
        }
    }
    let Some(mut comparison) = crawl::compare_with_logins(spec, &resources, &logins) else { return Ok(None) };
    if comparison.is_other_vendor {
        return Ok(Some(comparison));
    }
    let timeline = recorded_timeline(&named.transcript);
    let proof = prove(spec, std::slice::from_ref(&recording));
    comparison.switching += orders;
    comparison.has_command = orders > 0;
    for difference in proof.differences.iter().filter(|difference| difference.power) {
        comparison.add_difference(
            weigh_power(timeline.as_ref(), difference.place.line),
            Some(difference.place.line),
            &difference.request,
            &difference.recorded,
            &difference.learnt,
        );
    }
    if recording.missing > 0 {
        comparison.add_note(format!("{} requests whose answer is missing or masked", recording.missing));
    }
    Ok(Some(comparison))
}
