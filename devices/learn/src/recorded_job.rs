//! The job of a recorded command: everything that it has written to one device.
//!
//! The settings are all writes that the real device has accepted. An emulated device only says which of them are power
//! commands, and for which plugs.

use std::sync::Arc;
use std::time::Duration;

use fencelab_devices::protocol::ipmi::replay::script::IpmiScript;
use fencelab_devices::replay::JobOptions;
use fencelab_devices::{
    AcceptedOrder, Credentials, Device, DeviceSpec, Power, PowerCommand, RecordedSetting,
};
use fencelab_transcript::actions::{ActionKind, MarkedPower};
use fencelab_transcript::{Side, Transcript};
use fencelab_verify::ribcl::{IloClient, IloRecording};
use fencelab_wire::snmp::PduKind;

use crate::device::NamedTranscript;
use crate::http::exchange::{HttpRecording, HttpReplayClient};
use crate::snmp::player::{CommunityLogin, SnmpPlayer};
use crate::{ipmi, redfish, ribcl, snmp};

/// The time between two requests, in which any device has carried out the first.
const PAUSE: Duration = Duration::from_secs(600);

/// The writes of a command that one device has accepted.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct RecordedJob {
    /// The power commands in their order, each with its plug.
    pub commands: Vec<(PowerCommand, String)>,
    /// The other writes, such as a boot device.
    pub settings: Vec<RecordedSetting>,
}

impl RecordedJob {
    /// Returns the job of a recording on a device. It is empty for consoles and other protocols without a standard,
    /// whose recordings have [marks](Self::of_action) instead.
    #[must_use]
    pub fn play(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> Self {
        let device = match transcript.header.link.protocol.as_str() {
            "ipmi" => Some(play_ipmi(spec, transcript)),
            "snmp" => play_snmp(spec, transcript),
            _ if ribcl::is_described_by(spec) => play_ribcl(spec, transcript),
            _ if redfish::is_described_by(spec) => Some(play_redfish(spec, transcript)),
            _ => None,
        };
        Self {
            settings: spec.for_recorded_job(transcript, &JobOptions::default()).recorded_settings(),
            ..device.map(|device| Self::of_orders(device.orders())).unwrap_or_default()
        }
    }

    /// Returns the job that consists of these power commands.
    #[must_use]
    pub fn of_orders(orders: &[AcceptedOrder]) -> Self {
        let commands = orders.iter().map(|order| (order.command, order.plug.clone()));
        Self { commands: commands.collect(), settings: Vec::new() }
    }

    /// Returns the job that a marked action stands for.
    #[must_use]
    pub fn of_action(kind: ActionKind, plug: &str) -> Self {
        let command = match kind {
            ActionKind::Switch(MarkedPower::Off) => Some(PowerCommand::Off),
            ActionKind::Switch(MarkedPower::On) => Some(PowerCommand::On),
            ActionKind::Cycle => Some(PowerCommand::Cycle),
            _ => None,
        };
        Self { commands: Vec::from_iter(command.map(|it| (it, plug.to_owned()))), settings: Vec::new() }
    }

    /// Returns the power that the BMC of a recording has reported before any power command.
    #[must_use]
    pub fn first_reading(transcript: &Transcript) -> Option<Power> {
        if transcript.header.link.protocol == "ipmi" {
            return ipmi::first_reading(&IpmiScript::from_transcript(transcript));
        }
        let named = NamedTranscript { name: String::new(), transcript: transcript.clone() };
        let exchanges = HttpRecording::from_transcript(&named).exchanges;
        exchanges.iter().take_while(|exchange| !exchange.is_reset()).find_map(|exchange| exchange.own_power())
    }

    /// Returns whether the command has written nothing.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.commands.is_empty() && self.settings.is_empty()
    }

    /// Returns the plugs, in the order of their first commands.
    #[must_use]
    pub fn plugs(&self) -> Vec<&str> {
        let mut plugs = Vec::new();
        for (_, plug) in &self.commands {
            if !plugs.contains(&plug.as_str()) {
                plugs.push(plug.as_str());
            }
        }
        plugs
    }

    /// Returns the commands for one plug. One that is repeated counts once.
    #[must_use]
    pub fn commands_for(&self, plug: &str) -> Vec<PowerCommand> {
        let mut commands = Vec::from_iter(self.commands.iter().filter(|it| it.1 == plug).map(|it| it.0));
        commands.dedup();
        commands
    }

    /// Returns the name of the action that the commands make up, if it is the same for all plugs.
    #[must_use]
    pub fn action(&self) -> Option<&'static str> {
        let mut actions = self.plugs().into_iter().map(|plug| self.action_for(plug));
        let first = actions.next()?;
        first.filter(|_| actions.all(|other| other == first))
    }

    fn action_for(&self, plug: &str) -> Option<&'static str> {
        use PowerCommand::{Cycle, Off, On, Reset, SoftOff};

        match self.commands_for(plug).as_slice() {
            [Off | SoftOff] | [SoftOff, Off] => Some("off"),
            [On] => Some("on"),
            [.., On | Cycle | Reset] => Some("reboot"),
            _ => None,
        }
    }
}

/// Returns a device whose plugs have the power that the recorded command has found. A button that toggles depends on it.
fn device_at_start(spec: &Arc<DeviceSpec>, transcript: &Transcript, first_reading: Option<Power>) -> Device {
    let mut device = Device::new(Arc::clone(spec), &Credentials::default(), 1);
    let power = first_reading.unwrap_or_else(|| marked_start(transcript));
    device.plant_mut().start_with(std::iter::repeat_n(power, spec.plant.plugs.len()));
    device
}

fn marked_start(transcript: &Transcript) -> Power {
    let kind = transcript.actions().first().map(|action| action.kind());
    if kind == Some(ActionKind::Switch(MarkedPower::On)) { Power::Off } else { Power::On }
}

fn play_ipmi(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> Device {
    let script = IpmiScript::from_transcript(transcript);
    let mut exchanges = Vec::from_iter(script.sessions.iter().flat_map(|session| &session.exchanges));
    exchanges
        .retain(|it| it.carried.as_ref().or(it.answer.as_ref()).is_none_or(|it| it.0.completion.is_ok()));
    exchanges.sort_by_key(|exchange| exchange.line);
    let requests = exchanges.into_iter().map(|exchange| &exchange.request);
    ipmi::send_writes(device_at_start(spec, transcript, None), requests, PAUSE)
}

fn play_redfish(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> Device {
    let named = NamedTranscript { name: String::new(), transcript: transcript.clone() };
    let exchanges = HttpRecording::from_transcript(&named).exchanges;
    let first_reading = RecordedJob::first_reading(transcript);

    let mut client = HttpReplayClient::new(device_at_start(spec, transcript, first_reading), 0);
    let writes = exchanges.iter().filter(|it| it.request.method != "GET" && it.response.status < 400);
    for (number, exchange) in (1..).zip(writes) {
        let mut request = exchange.request.clone();
        // The emulated resource has a tag of its own.
        request.headers.remove("If-Match");
        client.send(PAUSE * number, &request);
    }
    client.device
}

fn play_ribcl(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> Option<Device> {
    let recording = IloRecording::read(transcript);
    let client =
        IloClient { spec, index: fencelab_verify::ribcl::endpoint(spec)?, is_http: recording.is_http()? };
    let first_line = recording.orders.first()?.line;
    let first_reading = recording.readings().iter().rfind(|it| it.line < first_line).map(|it| it.power);

    let mut device = device_at_start(spec, transcript, first_reading);
    for (number, order) in (1..).zip(&recording.orders) {
        client.send(&mut device, PAUSE * number, &order.text);
    }
    Some(device)
}

fn play_snmp(spec: &Arc<DeviceSpec>, transcript: &Transcript) -> Option<Device> {
    let pdus = Vec::from_iter(transcript.events.iter().filter_map(|event| snmp::read::pdu(event).ok()?));
    let was_refused = |id| {
        pdus.iter().any(|(side, pdu)| *side == Side::Device && pdu.request_id == id && !pdu.error.is_ok())
    };
    let sets = pdus.iter().filter(|(_, pdu)| pdu.kind == PduKind::Set && !was_refused(pdu.request_id));

    let mut player = SnmpPlayer::new(device_at_start(spec, transcript, None), &CommunityLogin::of(spec)?);
    for (number, (_, pdu)) in (1..).zip(sets) {
        player.wait_until(PAUSE * number);
        player.ask(pdu);
    }
    Some(player.device)
}
