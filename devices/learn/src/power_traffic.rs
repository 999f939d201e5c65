//! Reads from the wire what a client has switched, and whether it has then waited for the new state.
//!
//! IPMI, Redfish and RIBCL define their power commands. For SNMP, the descriptions of known devices do.

use std::collections::BTreeSet;
use std::sync::Arc;

use fencelab_devices::protocol::redfish::described::RESETS;
use fencelab_devices::replay::Timeline;
use fencelab_devices::{Credentials, Device, DeviceSpec, Power, PowerCommand, ReplayFace};
use fencelab_transcript::call::CallTemplate;
use fencelab_transcript::{EventKind, Side, Transcript};
use fencelab_wire::snmp::PduKind;

use crate::device::NamedTranscript;
use crate::http::exchange::HttpRecording;
use crate::snmp::player::{CommunityLogin, SnmpPlayer};
use crate::verify::ribcl::IloRecording;
use crate::{ribcl, snmp};

/// The mark of `snmpset`, which does not say what was set.
const UNSPECIFIC_ACTION: &str = "set";

/// A function that loads the known devices with SNMP. It is called only if a recording has a Set.
pub type KnownDevices<'a> = &'a dyn Fn() -> Vec<Arc<DeviceSpec>>;

/// The power commands of a recording.
#[derive(Debug, Default)]
pub struct PowerTraffic {
    /// The commands in their order, each with what it addresses.
    commands: Vec<(PowerCommand, String)>,
    /// Whether the commands address plugs by their names. Otherwise they address a server.
    names_plugs: bool,
    /// The states that were read after the first command, if the protocol defines them. `None` is a change under way.
    readings: Option<Vec<Option<Power>>>,
    /// The known devices that take the commands of SNMP in the same way.
    pub devices: Vec<Arc<DeviceSpec>>,
}

impl PowerTraffic {
    /// Reads a recording. The result is empty if no standard and no known device explains its requests.
    #[must_use]
    pub fn read(transcript: &Transcript, known: KnownDevices<'_>) -> Self {
        match transcript.header.link.protocol.as_str() {
            "ipmi" => Self::of_ipmi(transcript),
            "snmp" => Self::of_snmp(transcript, known),
            _ if ribcl::ribcl_carrier(transcript).is_some() => Self::of_ribcl(transcript),
            "redfish" | "https" | "http" => Self::of_redfish(transcript),
            _ => Self::default(),
        }
    }

    /// Returns the name of the action that the commands make up, unless they address several plugs.
    #[must_use]
    pub fn action(&self) -> Option<&'static str> {
        use PowerCommand::{Cycle, Off, On, Reset, SoftOff};

        if BTreeSet::from_iter(self.commands.iter().map(|(_, target)| target)).len() != 1 {
            return None;
        }
        let mut steps =
            Vec::from_iter(self.commands.iter().map(|(it, _)| if *it == SoftOff { Off } else { *it }));
        steps.dedup();
        match steps.as_slice() {
            [Off] => Some("off"),
            [On] => Some("on"),
            [Off, On] | [Cycle | Reset] | [Cycle | Reset, On] => Some("reboot"),
            _ => None,
        }
    }

    /// Returns the plug of the first command, if the device has several.
    #[must_use]
    pub fn plug(&self) -> Option<&str> {
        self.commands.first().filter(|_| self.names_plugs).map(|(_, plug)| plug.as_str())
    }

    /// Returns whether the client of the recording has read `goal` after its first power command. If no standard says
    /// which answers have the state, `others` do. They are further successful recordings of the same plug.
    #[must_use]
    pub fn has_waited_for(&self, goal: Power, transcript: &Transcript, others: &[Transcript]) -> bool {
        match &self.readings {
            // A client that takes `PoweringOff` for the end has meant to wait, too.
            Some(readings) => readings.iter().any(|power| *power != Some(goal.opposite())),
            None => {
                let last_line = transcript.events.len() + 1;
                let draft = ReplayFace::following_plug(&[std::slice::from_ref(transcript), others].concat());
                draft.is_some_and(|draft| draft.timeline().reports_after_command(goal, last_line))
                    || timeline(transcript).is_some_and(|timeline| timeline.shows_after_command(goal))
            }
        }
    }

    fn of_ipmi(transcript: &Transcript) -> Self {
        let commands = timeline(transcript).map(|timeline| timeline.standard_commands()).unwrap_or_default();
        Self { commands, ..Self::default() }
    }

    fn of_redfish(transcript: &Transcript) -> Self {
        let named = NamedTranscript { name: String::new(), transcript: transcript.clone() };
        let exchanges = HttpRecording::from_transcript(&named).exchanges;
        let Some(first) = exchanges.iter().position(|exchange| exchange.order().is_some()) else {
            return Self::default();
        };

        let orders = Vec::from_iter(exchanges.iter().filter_map(|exchange| exchange.order()));
        let (owner, _) = &orders[0];
        let readings = exchanges[first..].iter().filter_map(|exchange| exchange.reported_power(owner));
        let name = |address: &str| address.rsplit('/').next().unwrap_or_default().to_owned();
        Self {
            names_plugs: owner.contains("/Outlets/"),
            readings: Some(readings.collect()),
            commands: orders.iter().map(|(address, command)| (*command, name(address))).collect(),
            devices: Vec::new(),
        }
    }

    fn of_ribcl(transcript: &Transcript) -> Self {
        let recording = IloRecording::read(transcript);
        let readings = recording.readings();
        let mut commands = Vec::new();
        for order in &recording.orders {
            let before = readings.iter().rfind(|reading| reading.line < order.line).map(|it| it.power);
            let Some(command) = ribcl_command(&order.text, before) else { return Self::default() };
            commands.push((command, String::new()));
        }

        let first_line = recording.orders.first().map_or(usize::MAX, |order| order.line);
        let later = readings.iter().filter(|reading| reading.line > first_line).map(|it| Some(it.power));
        Self { commands, readings: Some(later.collect()), ..Self::default() }
    }

    /// Sends the Sets to each known device. Vendors reuse objects, so all devices that switch must agree.
    fn of_snmp(transcript: &Transcript, known: KnownDevices<'_>) -> Self {
        let pdus = transcript.events.iter().filter_map(|event| snmp::read::pdu(event).ok()?);
        let sets =
            Vec::from_iter(pdus.filter(|(side, pdu)| *side == Side::Agent && pdu.kind == PduKind::Set));
        if sets.is_empty() {
            return Self::default();
        }

        let mut traffic = Self { names_plugs: true, ..Self::default() };
        for spec in known() {
            let Some(login) = CommunityLogin::of(&spec) else { continue };
            let mut player =
                SnmpPlayer::new(Device::new(Arc::clone(&spec), &Credentials::default(), 1), &login);
            for (_, pdu) in &sets {
                player.ask(pdu);
            }
            let orders = player.device.take_orders();
            let commands = Vec::from_iter(orders.into_iter().map(|order| (order.command, order.plug)));
            if commands.is_empty() {
                continue;
            }
            if !traffic.commands.is_empty() && traffic.commands != commands {
                return Self::default();
            }
            traffic.commands = commands;
            traffic.devices.push(spec);
        }
        traffic
    }
}

/// Writes the action and the plug into the marks of a recorded command, where they are missing. Returns whether a mark
/// has changed. An action that the user or the command line has named stays.
pub fn complete_marks(transcript: &mut Transcript, known: KnownDevices<'_>) -> bool {
    let actions = transcript.actions();
    let [action] = actions.as_slice() else { return false };
    let call = CallTemplate::from_header(&transcript.header).filter(names_reset_type);
    let old_name = action.name().map(str::to_owned);
    if call.is_none() && old_name.as_ref().is_some_and(|name| name != UNSPECIFIC_ACTION) {
        return false;
    }
    let traffic = PowerTraffic::read(transcript, known);
    let Some(name) = traffic.action().filter(|name| Some(*name) != old_name.as_deref()) else { return false };

    let plug = action.plug().or(traffic.plug()).map(str::to_owned);
    let places =
        Vec::from_iter([Some(action.begin), action.end].into_iter().flatten().map(|mark| mark.index));
    for index in places {
        if let EventKind::Mark(mark) = &mut transcript.events[index].kind {
            mark.action = Some(name.to_owned());
            mark.plug.clone_from(&plug);
        }
    }
    // A replay must still call the program with its own word.
    if let (Some(mut call), Some(word)) = (call, old_name) {
        let word = call.actions.remove(&word).unwrap_or(word);
        call.actions.insert(name.to_owned(), word);
        call.write_to(&mut transcript.header);
    }
    true
}

/// Returns whether a call is like `reset ForceOff`. Redfish calls every power command a reset, so the word before the
/// type does not say what happens.
fn names_reset_type(call: &CallTemplate) -> bool {
    let mut from_action = call.options.iter().skip_while(|option| option.value != "{action}");
    from_action.any(|option| RESETS.iter().any(|reset| reset.name == option.value))
}

fn timeline(transcript: &Transcript) -> Option<Timeline> {
    Some(ReplayFace::new(transcript.clone(), &[])?.timeline())
}

/// Returns what a tag of RIBCL does. A button toggles, so its effect depends on the power `before` it.
fn ribcl_command(tag: &str, before: Option<Power>) -> Option<PowerCommand> {
    let tag = tag.to_ascii_uppercase();
    let toggled = |power: Power| if power == Power::On { PowerCommand::Off } else { PowerCommand::On };
    if tag.contains("SET_HOST_POWER") {
        let is_on = tag.contains("=\"Y") || tag.contains("='Y");
        Some(if is_on { PowerCommand::On } else { PowerCommand::Off })
    } else if tag.contains("HOLD_PWR_BTN") && !tag.contains("TOGGLE") {
        Some(before.map_or(PowerCommand::Off, toggled))
    } else if tag.contains("PWR_BTN") {
        before.map(toggled)
    } else {
        Some(if tag.contains("COLD_BOOT") { PowerCommand::Cycle } else { PowerCommand::Reset })
    }
}
