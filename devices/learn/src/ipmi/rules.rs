//! Derives rules for behaviour that differs from the default BMC: refusals, silence, and orders without
//! effect.

use std::collections::BTreeMap;
use std::time::Duration;

use fencelab_wire::ipmi::CompletionCode;
use toml_edit::Table;

use crate::ipmi::power;
use crate::ipmi::power::{ControlAnswer, ControlOrder, PowerHistory};
use crate::ipmi::read::IpmiEvidence;
use crate::note::{Certainty, LearnNote};
use crate::story::EvidenceLine;
use crate::values::{IntoItem, braces, hexadecimal, table};
use fencelab_devices::Power;
use fencelab_devices::protocol::ipmi::commands::{CommandId, command_name};
use fencelab_devices::protocol::ipmi::replay::script::IpmiExchange;

/// The value of Chassis Control for a diagnostic interrupt. It follows those for a cycle and a reset.
const NMI: u8 = 4;

/// The names of the values of Chassis Control in `device.toml`.
const ORDER_NAMES: [&str; 6] = ["off", "on", "cycle", "reset", "nmi", "soft-off"];

/// An IPMI rule of the draft.
pub(super) struct DraftRule {
    on: RuleCondition,
    answer: ControlAnswer,
    effect: RuleEffect,
    source: EvidenceLine,
}

#[derive(PartialEq)]
struct RuleCondition {
    command: CommandId,
    /// The value of Chassis Control.
    value: Option<u8>,
    data: Option<String>,
    while_power: Option<Power>,
}

#[derive(Clone, Copy, PartialEq)]
enum RuleEffect {
    Usual,
    Nothing,
    Moves(Power, Duration),
}

impl DraftRule {
    pub(super) fn table(&self) -> Table {
        let RuleCondition { command: id, value, data, while_power } = &self.on;
        let command = match command_name(*id) {
            name if name.starts_with("netfn") => {
                braces! { "netfn" => hexadecimal(id.netfn), "cmd" => hexadecimal(id.cmd) }.into_item()
            }
            name => name.into_item(),
        };
        let value = value.map(|value| order_name(value).map_or(value.into_item(), IntoItem::into_item));
        let (moves, done_after) = match self.effect {
            RuleEffect::Moves(power, delay) => (Some(power), Some(delay)),
            RuleEffect::Usual | RuleEffect::Nothing => (None, None),
        };
        table! {
            "on" => braces! {
                "command" => command, "value" => value, "data" => data.as_ref(), "while-power" => *while_power
            },
            "answer" => match self.answer {
                ControlAnswer::Silence => "silence".into_item(),
                ControlAnswer::Code(code) => braces! { "completion" => hexadecimal(code) }.into_item(),
            },
            "moves" => moves,
            "done-after" => done_after,
            "done" => (self.effect == RuleEffect::Nothing).then_some(false),
            "source" => &self.source,
        }
    }
}

fn order_name(value: u8) -> Option<&'static str> {
    ORDER_NAMES.get(usize::from(value)).copied()
}

/// Returns the name of an order in a sentence.
fn describe_order(value: u8) -> String {
    format!("the power command {}", order_name(value).unwrap_or(&value.to_string()))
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
    let mut rules: Vec<DraftRule> = Vec::new();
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
        let twin = rules.iter_mut().find(|twin| {
            twin.on.while_power.is_some()
                && (twin.on.value, twin.answer, twin.effect) == (rule.on.value, rule.answer, rule.effect)
        });
        match twin {
            Some(twin) => twin.on.while_power = None,
            None => rules.push(rule),
        }
    }
    // The first matching rule wins, so rules for one power come before those for any.
    rules.sort_by_key(|rule| (rule.on.value, rule.on.while_power.is_none()));
    rules
}

fn rule(order: &ControlOrder, history: &PowerHistory) -> DraftRule {
    let effect = match (order.outcome, order.after) {
        (ControlAnswer::Code(0) | ControlAnswer::Silence, Some(power)) if order.is_done() => {
            RuleEffect::Moves(
                power,
                super::delays::of_order(history, order.value, power).estimate().unwrap_or_default(),
            )
        }
        (ControlAnswer::Code(0), _) => RuleEffect::Nothing,
        _ => RuleEffect::Usual,
    };
    let command = CommandId::CHASSIS_CONTROL;
    let on = RuleCondition { command, value: Some(order.value), data: None, while_power: order.before };
    DraftRule { on, answer: order.outcome, effect, source: order.place.clone() }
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
            let is_about_power =
                id.netfn == CommandId::CHASSIS_STATUS.netfn || id == CommandId::ACPI_POWER_STATE;
            let needs_rule = match outcome {
                ControlAnswer::Silence => is_always_same,
                ControlAnswer::Code(code) => *code != 0 && is_about_power,
            };
            // If the answers differ, the rule holds only for requests with the same data.
            let data = Some(fencelab_base::hex::encode_spaced(&exchange.request.data))
                .filter(|data| !data.is_empty() && !is_always_same);
            let on = RuleCondition { command: id, value: None, data, while_power: None };
            if needs_rule && !rules.iter().any(|known: &DraftRule| known.on == on) {
                rules.push(DraftRule {
                    on,
                    answer: *outcome,
                    effect: RuleEffect::Usual,
                    source: place.clone(),
                });
            }
        }
    }
    rules
}
