//! Writes a learnt BMC as a `device.toml`.

use std::collections::BTreeSet;

use fencelab_base::hex;
use fencelab_devices::Power;
use toml_edit::Table;

use crate::description::{self, Description};
use crate::device::{LearnOptions, NamedTranscript};
use crate::follow::DelayBounds;
use crate::ipmi::access::BmcAccess;
use crate::ipmi::power::{self, PowerHistory};
use crate::ipmi::rules::DraftRule;
use crate::values::{TableEdits, braces, hexadecimal, list, table};
use crate::{only_plug, timing};

const STATUS: &str = "get-chassis-status";

/// Everything that was learnt about a BMC.
pub(super) struct BmcModel<'a> {
    pub(super) access: &'a BmcAccess,
    pub(super) history: &'a PowerHistory,
    pub(super) rules: &'a [DraftRule],
    pub(super) delays: &'a OrderDelays,
    /// Whether the power changes more than one bit of the chassis status.
    pub(super) shapes: bool,
}

/// The delays of the orders that were recorded.
pub(super) struct OrderDelays {
    pub(super) off: Option<DelayBounds>,
    pub(super) on: Option<DelayBounds>,
    pub(super) cycle: Option<DelayBounds>,
    pub(super) soft_off: Option<DelayBounds>,
}

pub(super) fn write<'a>(
    found: &BmcModel<'_>,
    transcripts: &'a [NamedTranscript],
    options: &LearnOptions,
) -> Description<'a> {
    let mut options = options.clone();
    let headers = || transcripts.iter().map(|named| &named.transcript.header.device);
    if headers().all(|device| device.vendor == "unknown") {
        options.vendor = options.vendor.or(found.access.maker().map(str::to_owned));
    }
    if headers().all(|device| device.firmware.is_none()) {
        options.firmware = options.firmware.or(found.access.firmware());
    }
    // These agents support any BMC. The recordings may be of another tool.
    let default_agent = if found.access.v15 { "fence_ipmilan" } else { "fence_ipmilanplus" };
    let device = description::device(transcripts, &options, Some(default_agent));

    let mut face = access(found.access);
    face.set("answers", list(description::file_names(transcripts)));
    face.set("state", states(found.history, found.shapes));
    let mut rules = if found.shapes { shape_rules(found.history) } else { Vec::new() };
    rules.extend(found.rules.iter().map(DraftRule::table));
    face.set("rule", rules);
    Description {
        transcripts,
        device,
        plant: plant(found, &only_plug::name(transcripts)),
        face: ("ipmi", face),
    }
}

fn plant(found: &BmcModel<'_>, plug: &str) -> Table {
    let start = found.history.starts.iter().flatten().next().copied().unwrap_or(Power::On);
    let mut plant = table! { "plugs" => description::plugs([(plug, start)]) };

    let OrderDelays { off, on, cycle, soft_off } = found.delays;
    for (key, what, delay) in
        [("off", "switching off", off), ("on", "switching on", on), ("soft-off", "a soft shutdown", soft_off)]
    {
        if let Some(delay) = delay {
            timing::add_delay(&mut plant, key, what, delay);
        }
    }
    if let Some(cycle) = cycle.as_ref().filter(|cycle| cycle.within.is_some()) {
        timing::add_delay(&mut plant, "cycle", "a power cycle", cycle);
        // For a cycle, the description holds only the pause between off and on.
        let switching = off.iter().chain(on).map(timing::value).sum();
        timing::set_delay(&mut plant, "cycle", timing::value(cycle).saturating_sub(switching));
    }
    plant
}

fn access(access: &BmcAccess) -> Table {
    let users = [table! { "name" => "lab" }, table! { "name" => "", "privilege" => "user" }];
    let (oem, aux) = access.oem;
    let mut face = table! {
        "versions" => list([access.v15.then_some("1.5"), access.v20.then_some("2.0")]),
        "auth-types" => access.auth_types.clone().map(list),
        "cipher-suites" => (!access.suites.is_empty()).then(|| list(access.suites.clone())),
        "answers-cipher-suites" => access.answers_suites.filter(|answers| !answers),
        "answers-ping" => (!access.answers_ping).then_some(false),
        "per-message-auth" => (!access.per_message_auth).then_some(false),
        "echoes-open-session-privilege" => access.echoes_privilege.then_some(true),
        "users" => access.nameless_user.then(|| list(users)),
        "channel" => access.channel.filter(|channel| *channel != 1),
        "oem" => (access.oem != (0, 0)).then(|| braces! { "id" => oem, "aux" => aux }),
        "guid" => access.guid.map(|guid| hex::encode_spaced(&guid)),
        "device-id" => access.device_id.as_ref().map(|id| braces! {
            "id" => hexadecimal(id.device_id),
            "revision" => id.revision,
            "firmware" => access.firmware(),
            "manufacturer" => id.manufacturer_id(),
            "product" => hexadecimal(id.product),
        }),
    };
    face.explain(
        "users",
        "The device says that it has a user without a name. What that user may do is not known.",
    );
    face
}

/// Returns states for a chassis status that differs in more than the power bit, or that was refused.
fn states(history: &PowerHistory, has_shapes: bool) -> Vec<Table> {
    let refusals = history.refusals();
    let mut states = Vec::new();
    if !has_shapes && refusals.is_empty() {
        return states;
    }
    for (power, bit) in [(Power::On, "01"), (Power::Off, "00")] {
        let (seen, source) = match history.shape(power) {
            Some((data, place)) if has_shapes => {
                (table! { "command" => STATUS, "data" => hex::encode_spaced(data) }, place.to_string())
            }
            _ => (
                table! { "command" => STATUS, "mask" => "01", "data" => bit },
                "IPMI 2.0, table 28-3".to_owned(),
            ),
        };
        states.push(description::state(&format!("power-{power}"), power, seen, source));
    }
    for (code, place) in refusals {
        let seen = table! { "command" => STATUS, "completion" => hexadecimal(code) };
        states.push(description::state(&format!("refused-{code:02x}"), "neither", seen, place));
    }
    states
}

/// Returns the rules that answer with the recorded chassis status of each power.
fn shape_rules(history: &PowerHistory) -> Vec<Table> {
    let mut rules = Vec::new();
    for power in [Power::On, Power::Off] {
        let Some((_, place)) = history.shape(power) else { continue };
        rules.push(table! {
            "on" => braces! { "command" => STATUS, "while-power" => power },
            "answer" => braces! { "state" => format!("power-{power}") },
            "source" => place,
        });
    }
    rules
}

/// Returns whether the chassis status for on and that for off differ in more than the power bit. The bytes of
/// such a status are called its shape.
pub(super) fn has_shapes(history: &PowerHistory) -> bool {
    let without_power = |power| {
        let (data, _) = history.shape(power)?;
        let mut data = data.to_vec();
        *data.first_mut()? &= !1;
        Some(data)
    };
    let shapes: BTreeSet<Vec<u8>> = [Power::On, Power::Off].into_iter().filter_map(without_power).collect();
    shapes.len() > 1
}

/// Measures the delay of each kind of Chassis Control.
pub(super) fn delays(history: &PowerHistory) -> OrderDelays {
    let was_ordered =
        |value: u8| history.orders.iter().any(|order| order.value == value && !order.is_refused());
    let delay =
        |value: u8, power: Power| was_ordered(value).then(|| super::delays::of_order(history, value, power));
    OrderDelays {
        off: delay(power::OFF, Power::Off),
        on: delay(power::ON, Power::On),
        cycle: was_ordered(power::CYCLE).then(|| super::delays::of_cycle(history)),
        soft_off: delay(power::SOFT_OFF, Power::Off),
    }
}
