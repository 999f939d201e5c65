//! Derives rules for behaviour that differs from the default BMC: refusals, silence, and orders without
//! effect.

use std::collections::BTreeMap;

use fencelab_wire::ipmi::CompletionCode;

use crate::ipmi::power;
use crate::ipmi::power::{ControlAnswer, ControlOrder, PowerHistory};
use crate::ipmi::read::IpmiEvidence;
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use fencelab_devices::Power;
use fencelab_devices::duration;
use fencelab_devices::protocol::ipmi::commands::{CommandId, command_name};
use fencelab_devices::protocol::ipmi::replay::script::IpmiExchange;

/// The value of Chassis Control for a diagnostic interrupt. It follows those for a cycle and a reset.
const NMI: u8 = 4;

/// An IPMI rule of the draft, as pieces of TOML.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct DraftRule {
    /// The inside of `on`.
    pub(super) on: String,
    /// The value of `answer`.
    pub(super) answer: String,
    /// More keys, each with its value.
    pub(super) more: Vec<String>,
    pub(super) source: EvidenceLine,
}

/// Returns the name of an order in `device.toml`.
fn word(value: u8) -> String {
    let words = ["off", "on", "cycle", "reset", "nmi", "soft-off"];
    words.get(usize::from(value)).map_or_else(|| value.to_string(), |word| format!("\"{word}\""))
}

/// Returns the name of an order in a sentence.
fn describe_order(value: u8) -> String {
    format!("the power command {}", word(value).trim_matches('"'))
}

/// Returns what an emulated BMC answers to an order without a rule.
fn usual(value: u8, before: Option<Power>) -> ControlAnswer {
    ControlAnswer::Code(match (value, before) {
        (power::CYCLE..=NMI, Some(Power::Off)) => CompletionCode::NOT_IN_PRESENT_STATE.0,
        (0..=power::SOFT_OFF, _) => 0,
        _ => CompletionCode::INVALID_FIELD.0,
    })
}

/// Returns rules for the orders that were not answered as usual.
pub(super) fn orders(history: &PowerHistory, notes: &mut Vec<LearnNote>) -> Vec<DraftRule> {
    // Group the orders by their value, and by whether the power was on before them.
    let mut groups: BTreeMap<(u8, Option<bool>), Vec<&ControlOrder>> = BTreeMap::new();
    for order in &history.orders {
        groups.entry((order.value, order.before.map(|power| power == Power::On))).or_default().push(order);
    }
    let mut rules: Vec<(u8, Option<Power>, DraftRule)> = Vec::new();
    for ((value, _), orders) in groups {
        let Some(first) = orders.first() else { continue };
        let before = first.before;
        // A datagram may be lost, so one answer is enough to show that the device answers this order.
        let answered = orders.iter().find(|order| order.outcome != ControlAnswer::Silence).unwrap_or(first);
        let deviating: Vec<&EvidenceLine> = orders
            .iter()
            .filter(|order| order.outcome != answered.outcome)
            .map(|order| &order.place)
            .collect();
        if !deviating.is_empty() {
            let text = format!(
                "{} was not always answered in the same way; the draft gives the first recorded answer",
                describe_order(value)
            );
            notes.push(LearnNote::new(Certainty::Unknown, "orders", text).with_evidence(deviating));
        }
        if answered.outcome == usual(value, before) {
            continue;
        }
        let rule = rule(answered, history);
        let when = before.map(|power| format!(" while the power is {power}")).unwrap_or_default();
        let what = match answered.outcome {
            ControlAnswer::Silence => "is not answered".to_owned(),
            ControlAnswer::Code(0) if answered.is_done() => {
                "is accepted and switches the power on".to_owned()
            }
            ControlAnswer::Code(0) => "is accepted and does nothing".to_owned(),
            ControlAnswer::Code(code) => {
                format!("is refused: {} (0x{code:02x})", CompletionCode(code).meaning())
            }
        };
        notes.push(
            LearnNote::new(Certainty::Certain, "orders", format!("{}{when} {what}", describe_order(value)))
                .with_evidence(orders.iter().map(|order| &order.place)),
        );
        // If the order has the same answer while the power is on and while it is off, widen the earlier rule.
        let twin = rules.iter_mut().find(|(other, power, twin)| {
            *other == value && power.is_some() && (&twin.answer, &twin.more) == (&rule.answer, &rule.more)
        });
        match twin {
            Some((_, power, twin)) => {
                *power = None;
                twin.on = format!("command = \"chassis-control\", value = {}", word(value));
            }
            None => rules.push((value, before, rule)),
        }
    }
    // The first matching rule wins, so rules for one power come before those for any.
    rules.sort_by_key(|(value, before, _)| (*value, before.is_none()));
    rules.into_iter().map(|(.., rule)| rule).collect()
}

fn rule(order: &ControlOrder, history: &PowerHistory) -> DraftRule {
    let mut on = format!("command = \"chassis-control\", value = {}", word(order.value));
    if let Some(power) = order.before {
        on.push_str(&format!(", while-power = \"{power}\""));
    }
    let mut more = Vec::new();
    let answer = match order.outcome {
        ControlAnswer::Silence => "\"silence\"".to_owned(),
        ControlAnswer::Code(code) => format!("{{ completion = 0x{code:02X} }}"),
    };
    if matches!(order.outcome, ControlAnswer::Code(0) | ControlAnswer::Silence) {
        match order.after {
            Some(power) if order.is_done() => {
                more.push(format!("moves = \"{power}\""));
                let delay = history.delay(order.value, power).estimate().unwrap_or_default();
                more.push(format!("done-after = \"{}\"", duration::format(delay)));
            }
            _ if order.outcome == ControlAnswer::Code(0) => more.push("done = false".to_owned()),
            _ => {}
        }
    }
    DraftRule { on, answer, more, source: order.place.clone() }
}

/// Returns rules for chassis commands that the device always refuses or never answers, since an emulated BMC
/// would answer them itself. For other commands the recorded refusal is served. Silence matters because it
/// costs each client a timeout.
pub(super) fn others(recordings: &[IpmiEvidence], notes: &mut Vec<LearnNote>) -> Vec<DraftRule> {
    let mut commands: BTreeMap<CommandId, Vec<(ControlAnswer, &IpmiExchange, EvidenceLine)>> =
        BTreeMap::new();
    for recording in recordings {
        for exchange in recording.script.sessions.iter().flat_map(|session| &session.exchanges) {
            let id = CommandId { netfn: exchange.request.netfn.0, cmd: exchange.request.command };
            if [CommandId::CHASSIS_CONTROL, CommandId::CHASSIS_STATUS].contains(&id) {
                continue;
            }
            let outcome = match &exchange.answer {
                Some((response, _)) => ControlAnswer::Code(response.completion.0),
                // A request that was sent only once may have been lost.
                None if exchange.tries == 1 => continue,
                None => ControlAnswer::Silence,
            };
            commands.entry(id).or_default().push((outcome, exchange, recording.place(exchange.line)));
        }
    }
    let mut rules = Vec::new();
    for (id, answers) in commands {
        let name = command_name(id);
        let command = if name.starts_with("netfn") {
            format!("{{ netfn = 0x{:02x}, cmd = 0x{:02x} }}", id.netfn, id.cmd)
        } else {
            format!("\"{name}\"")
        };
        let Some((first, ..)) = answers.first() else { continue };
        let is_always_same = answers.iter().all(|(outcome, ..)| outcome == first);
        if *first == ControlAnswer::Silence && is_always_same {
            let text = format!("{name} is not answered, however often it is sent");
            notes.push(
                LearnNote::new(Certainty::Certain, "answers", text)
                    .with_evidence(answers.iter().map(|(.., place)| place)),
            );
        }
        for (outcome, exchange, place) in &answers {
            let answer = match outcome {
                ControlAnswer::Silence if is_always_same => "\"silence\"".to_owned(),
                ControlAnswer::Code(code)
                    if *code != 0
                        && (id.netfn == CommandId::CHASSIS_STATUS.netfn
                            || id == CommandId::ACPI_POWER_STATE) =>
                {
                    format!("{{ completion = 0x{code:02X} }}")
                }
                _ => continue,
            };
            let data = fencelab_base::hex::encode_spaced(&exchange.request.data);
            // If the answers differ, the rule holds only for requests with the same data.
            let on = if data.is_empty() || is_always_same {
                format!("command = {command}")
            } else {
                format!("command = {command}, data = \"{data}\"")
            };
            let rule = DraftRule { on, answer, more: Vec::new(), source: place.clone() };
            if !rules.iter().any(|known: &DraftRule| known.on == rule.on) {
                rules.push(rule);
            }
        }
    }
    rules
}
