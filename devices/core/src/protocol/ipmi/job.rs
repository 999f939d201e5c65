//! The recorded job of a command on a BMC: which requests of IPMI read, and what the others write.

use std::sync::Arc;

use fencelab_transcript::Transcript;
use fencelab_wire::ipmi::bridge::BridgedRequest;
use fencelab_wire::ipmi::command::number;
use fencelab_wire::ipmi::tap::redacted_data;
use fencelab_wire::ipmi::{LanBody, LanMessage, NetFn, Request, Response};

use super::bmc::{boot_options, op};
use super::described::IpmiFace;
use super::replay::script::{IpmiExchange, IpmiScript};
use crate::face::orders::Setting;
use crate::fault::RequestKind;
use crate::replay::job::{JobOptions, JobScript, JobStep, StepRole};

/// The first words of the names of the commands that change nothing (IPMI 2.0, appendix G).
const READING_VERBS: [&str; 3] = ["Get ", "Read ", "Reserve "];
/// The first data byte of the commands of DCMI, and those among them that read (DCMI 1.5, table 6-1).
const DCMI: u8 = 0xdc;
const DCMI_READS: [u8; 9] = [0x01, 0x02, 0x03, 0x06, 0x07, 0x09, 0x0c, 0x10, 0x13];
/// The group commands with which ipmitool asks whether a BMC knows PICMG, VITA or HPM.2.
const DISCOVERIES: [u8; 3] = [0x00, 0x01, 0x3e];
/// The boot parameters "set in progress" and "boot info acknowledge" (IPMI 2.0, table 28-14).
const BOOT_LOCK: u8 = 0;
const BOOT_ACKNOWLEDGE: u8 = 4;

/// A recorded request to the controller at an address, with its answer.
#[derive(Debug)]
pub(crate) struct IpmiStep {
    pub(super) address: u8,
    pub(super) request: Request,
    pub(super) response: Option<Response>,
}

impl IpmiStep {
    pub(super) fn is_repeated_by(&self, address: u8, request: &Request) -> bool {
        let own = &self.request;
        (self.address, own.netfn, own.command, own.lun)
            == (address, request.netfn, request.command, request.lun)
            && (own.data == request.data || compared_data(own) == compared_data(request))
    }

    /// Returns whether the answer to a read may show what this step has written, as with Get and Set of one name.
    pub(super) fn is_shown_by(&self, address: u8, read: &Request) -> bool {
        let [written, asked] = [&self.request, read].map(Request::name);
        let [written, asked] = [&written, &asked].map(|name| name.split_once(' ').unwrap_or_default().1);
        let selector = selector(&self.request);
        let is_same_item = read.data.iter().zip(selector).all(|(one, other)| one & 0x7f == other & 0x7f);
        self.address == address
            && (written == asked && is_same_item || written == "SEL" && asked.starts_with("SEL "))
    }
}

impl IpmiFace {
    /// Returns the same endpoint with the recording of a command laid over it.
    pub(crate) fn with_job(&self, recording: &Transcript, options: &JobOptions) -> Self {
        let script = IpmiScript::from_transcript(recording);
        let mut exchanges = Vec::from_iter(script.sessions.iter().flat_map(|session| &session.exchanges));
        exchanges.sort_by_key(|exchange| exchange.line);
        let mut steps = Vec::from_iter(exchanges.into_iter().map(step_of));
        // ipmitool clears the acknowledgement under the lock of a boot device, and goes on if that is refused.
        for pair in script.sessions.iter().flat_map(|session| session.exchanges.windows(2)) {
            if [&pair[0], &pair[1]].map(|it| boot_parameter(&it.request))
                == [Some(BOOT_LOCK), Some(BOOT_ACKNOWLEDGE)]
            {
                let same = steps
                    .iter_mut()
                    .filter(|it| it.exchange.is_repeated_by(LanMessage::BMC, &pair[1].request));
                same.for_each(|step| step.role = StepRole::Read);
            }
        }
        let job =
            JobScript::new(steps, options, |one, other| one.is_repeated_by(other.address, &other.request));

        let mut face = Self { job: Some(Arc::new(job)), ..self.clone() };
        if let Some(model) = self.users.iter().find(|user| user.name == "lab") {
            for name in script.users.into_iter().filter(|name| self.users.iter().all(|it| it.name != *name)) {
                face.users.push(model.clone());
                face.users.last_mut().into_iter().for_each(|user| user.name.clone_from(&name));
            }
        }
        face
    }
}

fn step_of(exchange: &IpmiExchange) -> JobStep<IpmiStep> {
    let bridged = BridgedRequest::parse(&exchange.request.data).ok();
    let (address, request, answer) = match bridged
        .filter(|_| BridgedRequest::is_send_message(&exchange.request))
    {
        Some(BridgedRequest {
            message: LanMessage { rs_addr, body: LanBody::Request(inner), .. }, ..
        }) => (rs_addr, inner, &exchange.carried),
        _ => (LanMessage::BMC, exchange.request.clone(), &exchange.answer),
    };
    JobStep {
        role: role_of(address, &request, true),
        name: format!("`{}`", request.name()),
        line: exchange.line,
        at: exchange.at,
        is_accepted: answer.as_ref().is_some_and(|(response, _)| response.completion.is_ok()),
        took: answer.as_ref().map(|(_, took)| *took).unwrap_or_default(),
        exchange: IpmiStep { address, request, response: answer.clone().map(|(response, _)| response) },
    }
}

/// Returns what a request is for. Only the name of a recorded one has its data, whose secrets are known to be masked.
pub(super) fn role_of(address: u8, request: &Request, is_recorded: bool) -> StepRole {
    match op::request_kind(request) {
        RequestKind::Status => StepRole::Look,
        RequestKind::Command(command) => StepRole::Power { starts: command.starts() },
        _ if (request.netfn, request.command) == (NetFn::CHASSIS, number::CHASSIS_RESET) => {
            StepRole::Power { starts: true }
        }
        RequestKind::Session => StepRole::Read,
        _ if changes_nothing(request) => StepRole::Read,
        _ => {
            let place =
                if address == LanMessage::BMC { String::new() } else { format!(" at {address:#04x}") };
            let target = format!("{}{place} {:02x?}", request.name(), selector(request));
            StepRole::Setting(Setting::new(name_of(request, is_recorded) + &place, target))
        }
    }
}

/// Returns the number of the boot parameter that a request sets.
fn boot_parameter(request: &Request) -> Option<u8> {
    let is_boot = (request.netfn, request.command) == (NetFn::CHASSIS, number::SET_SYSTEM_BOOT_OPTIONS);
    request.data.first().filter(|_| is_boot).map(|parameter| parameter & 0x7f)
}

/// Tools surround a write with a lock, and go on if that is refused. So a lock counts as a read.
fn changes_nothing(request: &Request) -> bool {
    let name = request.name();
    match (request.netfn, request.data.as_slice()) {
        (NetFn::GROUP, [DCMI, ..]) => DCMI_READS.contains(&request.command),
        (NetFn::GROUP, [_, ..]) => DISCOVERIES.contains(&request.command),
        _ if boot_parameter(request) == Some(BOOT_LOCK) => true,
        // Operation 3 only tests a password (IPMI 2.0 §22.30).
        (NetFn::APP, [_, operation, ..]) if request.command == number::SET_USER_PASSWORD => {
            operation & 3 == 3
        }
        // Parameter 0 is "set in progress". Those of a channel follow its number.
        (NetFn::TRANSPORT, [_, 0, ..]) | (NetFn::APP | NetFn::SENSOR, [0, ..])
            if name.ends_with(" Parameters") =>
        {
            true
        }
        // This asks how far the erasure has come (IPMI 2.0 §31.9).
        (NetFn::STORAGE, [.., 0]) if request.command == number::CLEAR_SEL => true,
        _ => READING_VERBS.iter().any(|verb| name.starts_with(verb)),
    }
}

fn name_of(request: &Request, is_recorded: bool) -> String {
    if let Some(boot) = boot_parameter(request).and(boot_options::override_in(&request.data)) {
        let mode = match boot.map(|boot| (boot.is_uefi, boot.is_persistent)) {
            Some((true, true)) => " (UEFI, persistent)",
            Some((true, false)) => " (UEFI)",
            Some((false, true)) => " (persistent)",
            Some((false, false)) | None => "",
        };
        return format!("the boot device `{}`{mode}", boot.map_or("none", |boot| boot.device.name()));
    }
    match compared_data(request) {
        data if is_recorded && !data.is_empty() => format!("`{}` with {data}", request.name()),
        _ => format!("`{}`", request.name()),
    }
}

/// Returns the data without secrets, and without what differs in each run: a reservation or the time of day.
fn compared_data(request: &Request) -> String {
    match (request.netfn, request.command) {
        (NetFn::STORAGE, number::SET_SEL_TIME) => String::new(),
        (NetFn::STORAGE, number::CLEAR_SEL) => redacted_data(request).chars().skip(4).collect(),
        _ => redacted_data(request),
    }
}

/// Returns the first bytes of a write, which choose a user, a channel or a parameter.
fn selector(request: &Request) -> &[u8] {
    let length = match (request.netfn, request.command) {
        (NetFn::STORAGE, number::SET_SEL_TIME | number::CLEAR_SEL) => 0,
        (NetFn::TRANSPORT, _) | (NetFn::APP, number::SET_USER_ACCESS | number::SET_USER_PASSWORD) => 2,
        _ => usize::from(request.data.len() > 1),
    };
    request.data.get(..length).unwrap_or_default()
}
