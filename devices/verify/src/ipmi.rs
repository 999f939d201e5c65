//! Compares a BMC with a recording of IPMI. [`prove`] repeats the dialogue; this module weighs
//! its result, and compares the identity.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::protocol::ipmi::commands::{CommandId, command_name};
use fencelab_devices::protocol::ipmi::replay::script::{IpmiExchange, IpmiScript};
use fencelab_devices::protocol::ipmi::response_text;
use fencelab_devices::{DeviceSpec, IpmiFace, recorded_timeline};
use fencelab_player::NamedTranscript;
use fencelab_player::ipmi::power::PowerHistory;
use fencelab_player::ipmi::proof::{ask_once, prove};
use fencelab_player::ipmi::read::IpmiEvidence;
use fencelab_transcript::EventKind;
use fencelab_wire::ipmi::CompletionCode;

use super::comparison::Comparison;
use super::comparison::DifferenceWeight::{Identity, Lacking, Remark, Version};
use super::time::weigh_power;
use crate::VerifyError;

const DEVICE_ID: CommandId = CommandId { netfn: 0x06, cmd: 0x01 };

pub(super) fn compare(
    spec: &Arc<DeviceSpec>,
    named: &NamedTranscript,
) -> Result<Option<Comparison>, VerifyError> {
    if spec.endpoint::<IpmiFace>().is_none() {
        return Ok(None);
    }
    let mut comparison = Comparison::default();
    comparison.is_standard = true;
    let script = IpmiScript::from_transcript(&named.transcript);
    if script.sessions.is_empty() {
        comparison.add_gap(
            "the recording contains no decrypted command; give the BMC's \
                password with --link and --credentials",
        );
        return Ok(Some(comparison));
    }
    let exchanges = script.sessions.iter().flat_map(|session| &session.exchanges);
    let served: Vec<&IpmiExchange> = exchanges.filter(|exchange| data(exchange).is_some()).collect();
    if let Some(exchange) = served.iter().find(|exchange| command(exchange) == DEVICE_ID) {
        let is_version_assumed =
            named.transcript.events.iter().any(
                |event| matches!(&event.kind, EventKind::Open(details) if details.contains_key("assumed")),
            );
        compare_identity(spec, exchange, is_version_assumed, &mut comparison);
    }
    if comparison.is_other_vendor {
        return Ok(Some(comparison));
    }
    let count = |id: CommandId| served.iter().filter(|exchange| command(exchange) == id).count();
    let readings = count(CommandId::CHASSIS_STATUS);
    let orders = count(CommandId::CHASSIS_CONTROL);
    comparison.has_command = orders > 0;
    match (readings, orders) {
        (0, 0) => comparison.add_gap("the recording contains no status query and no power command"),
        (_, 0) => comparison.add_gap("the recording contains no power command"),
        _ => {}
    }
    let timeline = recorded_timeline(&named.transcript);
    let recordings = [IpmiEvidence::from_transcript(&named.name, &named.transcript)];
    let proof = prove(spec, &recordings, &PowerHistory::from_recordings(&recordings));
    for difference in &proof.differences {
        let is_login = || script.outside.iter().any(|exchange| exchange.line == difference.place.line);
        // Sensors, inventories and logs differ between any two units.
        if difference.power || is_login() {
            comparison.add_difference(
                if difference.power { weigh_power(timeline.as_ref(), difference.place.line) } else { Remark },
                Some(difference.place.line),
                &difference.request,
                &difference.recorded,
                &difference.learnt,
            );
        }
    }
    comparison.switching = comparison.switching.max(readings + orders);
    comparison.notes.extend(proof.excluded);
    compare_commands(spec, &served, &mut comparison);
    Ok(Some(comparison))
}

fn command(exchange: &IpmiExchange) -> CommandId {
    CommandId { netfn: exchange.request.netfn.0, cmd: exchange.request.command }
}

/// Returns the data of the recorded answer, if the command succeeded.
fn data(exchange: &IpmiExchange) -> Option<&[u8]> {
    let (response, _) = exchange.answer.as_ref()?;
    response.completion.is_ok().then_some(&response.data)
}

/// The fields of Get Device ID that tell models apart (IPMI 2.0, table 20-2).
struct BmcIdentity {
    manufacturer: u32,
    product: String,
    firmware: String,
    ipmi: String,
}

impl BmcIdentity {
    fn parse(data: &[u8]) -> Option<Self> {
        let &[_, _, major, minor, ipmi, _, low, middle, high, product_low, product_high, ..] = data else {
            return None;
        };
        Some(Self {
            manufacturer: u32::from_le_bytes([low, middle, high & 0x0f, 0]),
            product: format!("{:#06x}", u16::from_le_bytes([product_low, product_high])),
            firmware: format!("{}.{minor:02x}", major & 0x7f),
            ipmi: format!("{}.{}", ipmi & 0x0f, ipmi >> 4),
        })
    }
}

fn compare_identity(
    spec: &Arc<DeviceSpec>,
    exchange: &IpmiExchange,
    is_version_assumed: bool,
    comparison: &mut Comparison,
) {
    let line = Some(exchange.line);
    let Some(recorded) = data(exchange).and_then(BmcIdentity::parse) else {
        return comparison.add_note("the answer to get-device-id, which is too short");
    };
    let Some(emulated) =
        ask_once(spec, &exchange.request).and_then(|response| BmcIdentity::parse(&response.data))
    else {
        return comparison.add_difference(Identity, line, "get-device-id", "an identity", "none");
    };
    let [expected, actual] = [&recorded, &emulated].map(|identity| identity.manufacturer.to_string());
    comparison.compare(Identity, line, "the manufacturer's number", &expected, &actual);
    comparison.is_other_vendor = expected != actual;
    if comparison.is_other_vendor {
        return;
    }
    // The number 0 stands for no manufacturer, so only the product can tell two such devices apart.
    let weight = if recorded.manufacturer == 0 { Identity } else { Version };
    comparison.compare(weight, line, "the product's number", &recorded.product, &emulated.product);
    comparison.compare(Version, line, "the firmware", &recorded.firmware, &emulated.firmware);
    if is_version_assumed {
        comparison.add_note("the version of IPMI, which the recording does not have");
    } else {
        comparison.compare(Version, line, "the version of IPMI", &recorded.ipmi, &emulated.ipmi);
    }
}

/// Finds the commands that the real BMC served and the device does not know.
fn compare_commands(spec: &Arc<DeviceSpec>, served: &[&IpmiExchange], comparison: &mut Comparison) {
    let mut asked = BTreeSet::from([DEVICE_ID, CommandId::CHASSIS_STATUS, CommandId::CHASSIS_CONTROL]);
    for exchange in served {
        let id = command(exchange);
        if id.is_session_layer() || !asked.insert(id) {
            continue;
        }
        match ask_once(spec, &exchange.request) {
            Some(answer) if answer.completion != CompletionCode::INVALID_COMMAND => {
                comparison.add_agreement(Lacking);
            }
            answer => {
                let emulated = answer.as_ref().map_or_else(|| "no answer".to_owned(), response_text);
                comparison.add_difference(
                    Lacking,
                    Some(exchange.line),
                    &command_name(id),
                    "success",
                    emulated,
                );
            }
        }
    }
}
