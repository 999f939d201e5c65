//! Writes a learnt BMC as a `device.toml`.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::time::Duration;

use crate::description;
use crate::description::quoted;
use crate::device::{LearnOptions, NamedTranscript, evidence_name};
use crate::escape::escape_controls;
use crate::follow::DelayBounds;
use crate::ipmi::access::BmcAccess;
use crate::ipmi::power;
use crate::ipmi::power::PowerHistory;
use crate::ipmi::rules::DraftRule;
use crate::only_plug;
use crate::timing;
use fencelab_base::hex;
use fencelab_devices::Power;
use fencelab_devices::duration;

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

impl OrderDelays {
    /// Returns the delays as the draft has them.
    fn entries(&self) -> Vec<DelayEntry> {
        let mut entries = Vec::new();
        for (key, what, delay) in [
            ("off", "switching off", &self.off),
            ("on", "switching on", &self.on),
            ("soft-off", "a soft shutdown", &self.soft_off),
        ] {
            if let Some(delay) = delay {
                let (_, comment) = timing::sentence(what, delay);
                entries.push(DelayEntry { key, time: timing::value(delay), comment });
            }
        }
        // For a cycle, the description holds the pause between off and on.
        if let Some(cycle) = &self.cycle
            && cycle.within.is_some()
        {
            let value = |delay: &Option<DelayBounds>| delay.as_ref().map(timing::value).unwrap_or_default();
            let pause = timing::value(cycle).saturating_sub(value(&self.off) + value(&self.on));
            let (_, comment) = timing::sentence("a power cycle", cycle);
            entries.push(DelayEntry { key: "cycle", time: pause, comment });
        }
        entries
    }
}

/// One key of the table `delay`, with the comment that says how it was measured.
struct DelayEntry {
    key: &'static str,
    time: Duration,
    comment: String,
}

/// Returns the text of the draft. Without `names_files`, it names no file of the device's folder.
pub(super) fn write(
    found: &BmcModel<'_>,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
    names_files: bool,
) -> String {
    let mut text = description::head(transcripts);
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
    description::device(&mut text, transcripts, &options, names_files, Some(default_agent));
    plant(&mut text, found, &only_plug::name(transcripts));
    text.push_str("\n[face.ipmi]\n");
    access(&mut text, found.access);
    if names_files {
        let names: Vec<&str> = transcripts.iter().map(|named| evidence_name(&named.name)).collect();
        let _ = writeln!(text, "answers = [{}]", description::list(names));
    }
    states(&mut text, found.history, found.shapes);
    for rule in found.rules {
        let _ = writeln!(text, "\n[[face.ipmi.rule]]\non = {{ {} }}\nanswer = {}", rule.on, rule.answer);
        for more in &rule.more {
            let _ = writeln!(text, "{more}");
        }
        let _ = writeln!(text, "source = {}", quoted(&rule.source.to_string()));
    }
    text
}

fn plant(text: &mut String, found: &BmcModel<'_>, plug: &str) {
    let start = found.history.starts.iter().flatten().next().copied().unwrap_or(Power::On);
    let _ = writeln!(text, "\n[plant]\nplugs = [{{ name = {}, power = \"{start}\" }}]", quoted(plug));
    let delays = found.delays.entries();
    for DelayEntry { comment, .. } in &delays {
        let _ = writeln!(text, "# {}.", escape_controls(comment));
    }
    let parts: Vec<String> = delays
        .iter()
        .map(|DelayEntry { key, time, .. }| format!("{key} = \"{}\"", duration::format(*time)))
        .collect();
    if !parts.is_empty() {
        let _ = writeln!(text, "delay = {{ {} }}", parts.join(", "));
    }
}

fn access(text: &mut String, access: &BmcAccess) {
    let versions = [("1.5", access.v15), ("2.0", access.v20)];
    let versions = versions.iter().filter(|(_, is_spoken)| *is_spoken).map(|(version, _)| *version);
    let _ = writeln!(text, "versions = [{}]", description::list(versions));
    if let Some(types) = &access.auth_types {
        let _ = writeln!(text, "auth-types = [{}]", description::list(types.iter().copied()));
    }
    if !access.suites.is_empty() {
        let suites: Vec<String> = access.suites.iter().map(u8::to_string).collect();
        let _ = writeln!(text, "cipher-suites = [{}]", suites.join(", "));
    }
    for (key, value, usual) in [
        ("answers-cipher-suites", access.answers_suites.unwrap_or(true), true),
        ("answers-ping", access.answers_ping, true),
        ("per-message-auth", access.per_message_auth, true),
        ("echoes-open-session-privilege", access.echoes_privilege, false),
    ] {
        if value != usual {
            let _ = writeln!(text, "{key} = {value}");
        }
    }
    if access.nameless_user {
        text.push_str(
            "# The device says that it has a user without a name. What that user may do is not known.\n",
        );
        text.push_str("users = [{ name = \"lab\" }, { name = \"\", privilege = \"user\" }]\n");
    }
    if let Some(channel) = access.channel.filter(|channel| *channel != 1) {
        let _ = writeln!(text, "channel = {channel}");
    }
    let (oem, aux) = access.oem;
    if (oem, aux) != (0, 0) {
        let _ = writeln!(text, "oem = {{ id = {oem}, aux = {aux} }}");
    }
    if let Some(guid) = &access.guid {
        let _ = writeln!(text, "guid = \"{}\"", hex::encode_spaced(guid));
    }
    if let Some(id) = &access.device_id {
        let firmware =
            access.firmware().map(|version| format!(", firmware = \"{version}\"")).unwrap_or_default();
        let _ = writeln!(
            text,
            "device-id = {{ id = 0x{:02X}, revision = {}{firmware}, manufacturer = {}, product = 0x{:04X} }}",
            id.device_id,
            id.revision,
            id.manufacturer_id(),
            id.product
        );
    }
}

/// Writes states for a chassis status that differs in more than the power bit, or that was refused.
fn states(text: &mut String, history: &PowerHistory, has_shapes: bool) {
    let refusals = history.refusals();
    if !has_shapes && refusals.is_empty() {
        return;
    }
    let mut state = |name: &str, means: &str, seen: &str, source: &str| {
        let _ = writeln!(
            text,
            "\n[[face.ipmi.state]]\nname = \"{name}\"\nmeans = \"{means}\"\n\
             seen = [{{ command = \"get-chassis-status\", {seen} }}]\nsource = {}",
            quoted(source)
        );
    };
    for (power, bit) in [(Power::On, "01"), (Power::Off, "00")] {
        let (seen, source) = match history.shape(power) {
            Some((data, place)) if has_shapes => {
                (format!("data = \"{}\"", hex::encode_spaced(data)), place.to_string())
            }
            _ => (format!("mask = \"01\", data = \"{bit}\""), "IPMI 2.0, table 28-3".to_owned()),
        };
        state(&format!("power-{power}"), &power.to_string(), &seen, &source);
    }
    for (code, place) in refusals {
        let seen = format!("completion = 0x{code:02X}");
        state(&format!("refused-{code:02x}"), "neither", &seen, &place.to_string());
    }
    if !has_shapes {
        return;
    }
    for power in [Power::On, Power::Off] {
        let Some((_, place)) = history.shape(power) else { continue };
        let _ = writeln!(
            text,
            "\n[[face.ipmi.rule]]\non = {{ command = \"get-chassis-status\", while-power = \"{power}\" }}\n\
             answer = {{ state = \"power-{power}\" }}\nsource = {}",
            quoted(&place.to_string())
        );
    }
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
    let delay = |value: u8, power: Power| was_ordered(value).then(|| history.delay(value, power));
    OrderDelays {
        off: delay(power::OFF, Power::Off),
        on: delay(power::ON, Power::On),
        cycle: was_ordered(power::CYCLE).then(|| history.cycle()),
        soft_off: delay(power::SOFT_OFF, Power::Off),
    }
}
