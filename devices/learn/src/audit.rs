//! Checks that a device switches nothing that the recordings do not allow.
//!
//! Equal answers do not show this: a device that switches at the logout gives every recorded answer. So each marked action is
//! played again, and the orders that the device accepts are compared with the mark. An action that only reads is played with
//! the plugs on, and with the plugs off.

use std::sync::Arc;
use std::time::Duration;

use crate::device::EvidenceCheck;
use crate::difference::AnswerDifference;
use crate::story::{ActionGoal, ActionIndex, AgentAction, EvidenceLine};
use fencelab_devices::spec::DeviceSpec;
use fencelab_devices::{Credentials, Device, Plant, Power, PowerCommand};

/// A client that sends recorded requests of one protocol to a device again.
pub(crate) trait RequestPlayer {
    /// A recorded request.
    type Request;

    fn device(&mut self) -> &mut Device;

    fn play(&mut self, request: &Self::Request);

    /// Returns whether a request may switch one plug by writing the powers of all.
    fn repeats_other_plugs(_request: &Self::Request) -> bool {
        false
    }
}

/// A recorded request, with its line and its name in messages.
pub(crate) struct AuditedRequest<R> {
    pub(crate) place: EvidenceLine,
    pub(crate) name: String,
    pub(crate) request: R,
}

/// Plays the requests of one recording, and adds a difference for each that switches more than its mark allows.
///
/// The recording is played twice: once with all plugs on at the start of each action, and once with all plugs
/// off.
pub(crate) fn run<P: RequestPlayer>(
    spec: &Arc<DeviceSpec>,
    acts: &[AgentAction],
    requests: &[AuditedRequest<P::Request>],
    player: impl Fn(Device) -> P,
    proof: &mut EvidenceCheck,
) {
    if acts.is_empty() {
        return;
    }
    let index = ActionIndex::new(acts);
    let mut differences: Vec<AnswerDifference> = Vec::new();
    for start in [Power::On, Power::Off] {
        let mut player = player(Device::new(Arc::clone(spec), &Credentials::default(), 1));
        let mut current_act = None;
        for AuditedRequest { place, name, request } in requests {
            let act = index.act(place.line);
            if act != current_act {
                current_act = act;
                set_all(player.device().plant_mut(), start);
            }
            player.play(request);
            let mut orders = player.device().take_orders();
            let Some(act) = act.map(|act| &acts[act]) else { continue };
            // No recording shows what an order does to a plug that has its goal already: a button may switch it back.
            if act.goal == ActionGoal::Power(start) {
                continue;
            }
            if P::repeats_other_plugs(request) && !act.is_reading {
                orders.retain(|order| act.plug.as_ref() == Some(&order.plug));
            }
            // Actions may overlap.
            let open_acts = || acts.iter().filter(|act| (act.begin..=act.end).contains(&place.line));
            let forbidden = orders
                .iter()
                .find(|order| !open_acts().any(|act| allows(spec, act, &order.plug, order.command)));
            if let Some(order) = forbidden
                && differences.iter().all(|known| known.place != *place)
            {
                differences.push(AnswerDifference {
                    place: place.clone(),
                    request: name.clone(),
                    recorded: describe(act),
                    learnt: format!(
                        "with the power command `{}` for plug {}{}",
                        order.command,
                        order.plug,
                        hint(act)
                    ),
                    power: true,
                });
            }
        }
    }
    proof.asked += differences.len();
    proof.differences.extend(differences);
}

fn set_all(plant: &mut Plant, power: Power) {
    let others = plant.plugs().iter().filter(|plug| plug.power() != power || plug.is_turning());
    for plug in others.map(|plug| plug.name().to_owned()).collect::<Vec<_>>() {
        plant.set(Duration::ZERO, &plug, power);
    }
}

/// Returns whether an order fits a marked action.
fn allows(spec: &DeviceSpec, act: &AgentAction, plug: &str, command: PowerCommand) -> bool {
    // A mark may call its plug by a name that the description has only in a column.
    let is_other_plug =
        |marked: &String| marked != plug && spec.plant.plugs.iter().any(|(name, _)| name == marked);
    let switches_off = matches!(command, PowerCommand::Off | PowerCommand::SoftOff);
    match act.goal {
        _ if command == PowerCommand::Cancel => true,
        _ if act.is_reading || act.plug.as_ref().is_some_and(is_other_plug) => false,
        ActionGoal::Power(Power::Off) => switches_off,
        ActionGoal::Power(Power::On) => !switches_off,
        ActionGoal::Cycle | ActionGoal::Status | ActionGoal::Other => true,
    }
}

/// An off or an on that has failed on the real device may well have sent the wrong order.
fn hint(act: &AgentAction) -> String {
    match act.goal {
        ActionGoal::Power(goal) if act.exit.is_some() && !act.has_succeeded() => {
            format!("; the recorded `{goal}` failed, so check the agent before you change device.toml")
        }
        _ => String::new(),
    }
}

fn describe(act: &AgentAction) -> String {
    let plug = act.plug.as_ref().map_or_else(|| "the plug".to_owned(), |plug| format!("plug {plug}"));
    match act.goal {
        _ if act.is_reading => "no switching".to_owned(),
        ActionGoal::Power(power) => format!("only a power {power} of {plug}"),
        ActionGoal::Cycle | ActionGoal::Status | ActionGoal::Other => format!("only switching of {plug}"),
    }
}
