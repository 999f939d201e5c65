//! Plays the part of the recorded agent against a learnt Redfish service.

use std::collections::BTreeMap;
use std::sync::Arc;

use fencelab_devices::protocol::redfish::system_address;
use fencelab_devices::{Device, DeviceSpec, RedfishFace};
use fencelab_player::redfish::proof::SETTLED;

use crate::device::{EvidenceCheck, NamedTranscript};
use crate::http::exchange::{HttpRecording, HttpReplayClient, ParsedExchange};
use crate::rehearsal::{self, AgentPart, PlayedPart, RequestRole};
use crate::story::{acts, by_action};

/// Plays the readings and resets of each marked action, for the recorded system and for another one.
pub(super) fn rehearse(
    spec: &Arc<DeviceSpec>,
    transcripts: &[NamedTranscript],
    recordings: &[HttpRecording],
    proof: &mut EvidenceCheck,
) {
    let Some((index, face)) = spec.endpoint::<RedfishFace>() else { return };
    let systems = face.systems.iter();
    let addresses: BTreeMap<&str, String> = systems
        .filter_map(|system| Some((spec.plant.plugs.get(system.plug?)?.0.as_str(), system_address(system))))
        .collect();
    let marked: Vec<_> =
        transcripts.iter().map(|named| acts(&named.name.as_str().into(), &named.transcript)).collect();
    let mut parts = Vec::new();
    for (recording, acts) in recordings.iter().zip(&marked) {
        let lines = recording.exchanges.iter().map(|exchange| (exchange.place.line, exchange));
        for (act, exchanges) in acts.iter().zip(by_action(acts, lines)) {
            let owner = exchanges.iter().find_map(|exchange| exchange.reset()).map(|reset| reset.owner);
            let Some((plug, address)) = addresses.iter().find(|(_, address)| Some(address.as_str()) == owner)
            else {
                continue;
            };
            let role = |exchange: &ParsedExchange| {
                let is_order =
                    exchange.is_accepted() && exchange.reset().is_some_and(|reset| reset.owner == address);
                RequestRole::new(is_order, exchange.reported_power(address).is_some())
            };
            let requests = exchanges
                .iter()
                .map(|exchange| (role(exchange), *exchange))
                .filter(|(role, _)| *role != RequestRole::Other);
            parts.push(AgentPart { act, plug, requests: requests.collect() });
        }
    }
    let play = |device: Device, requests: &[(RequestRole, &ParsedExchange)], [recorded, plug]: [&str; 2]| {
        let mut client = HttpReplayClient::new(device, index);
        let mut answers = Vec::new();
        for (_, exchange) in requests {
            let mut request = exchange.request.clone();
            request.target = request.target.replacen(addresses.get(recorded)?, addresses.get(plug)?, 1);
            if let Some(answer) = client.send(SETTLED + exchange.at, &request) {
                answers.extend(answer.body);
            }
        }
        Some(PlayedPart { device: client.device, answers, refused: None })
    };
    rehearsal::run(spec, &parts, play, proof);
}
