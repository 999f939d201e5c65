//! The checked description of an IPMI endpoint: sessions, states and rules.

use std::sync::Arc;
use std::time::Duration;

use super::job::IpmiStep;
use crate::protocol::ipmi::commands::CommandId;
use crate::protocol::ipmi::recorded::RecordedAnswers;
use crate::replay::job::JobScript;
use crate::rule::{RuleEvent, WireState};

use fencelab_wire::ipmi::CompletionCode;
pub use fencelab_wire::ipmi::Privilege;
use fencelab_wire::ipmi::sdr::RecordStore;
use fencelab_wire::ipmi::server::{LevelRefusalStep, RepeatedRakp1};

/// The description of a BMC's IPMI endpoint.
#[derive(Clone, Debug)]
pub struct IpmiFace {
    /// The recording of a user's command that is laid over it.
    pub(crate) job: Option<Arc<JobScript<IpmiStep>>>,
    /// Whether IPMI 1.5 sessions can be opened.
    pub v15: bool,
    /// Whether RMCP+ sessions can be opened.
    pub v20: bool,
    /// Authentication types of 1.5 sessions, by number (IPMI 2.0 table 13-4: 0 none, 1 MD2, 2 MD5, 4 password, 5 OEM).
    pub auth_types: Vec<u8>,
    /// RMCP+ cipher suites, by number.
    pub cipher_suites: Vec<u8>,
    /// Whether Get Channel Cipher Suites is answered (OpenIPMI's simulator stays silent, which costs ipmitool 14 s).
    pub answers_cipher_suites: bool,
    /// Whether the RMCP presence ping is answered.
    pub answers_ping: bool,
    /// The number of the LAN channel.
    pub channel: u8,
    /// Whether each message of a 1.5 session carries an authentication code.
    pub per_message_auth: bool,
    /// Whether the answer to an Open Session that asks for privilege 0 says 0, too (FreeIPMI: `opensesspriv`).
    pub echoes_open_session_privilege: bool,
    /// How a repeated RAKP 1 is answered.
    pub repeated_rakp1: RepeatedRakp1,
    /// Users; the one called `lab` is the lab's, whatever its name in the run.
    pub users: Vec<IpmiUser>,
    /// The highest privilege level of any session on the channel.
    pub privilege_limit: Privilege,
    /// The step at which a level is refused that is too high for the user or the channel.
    pub level_refused: LevelRefusalStep,
    /// The nodes of a chassis, with the BMC's own first. It is empty if the BMC has only its own.
    pub nodes: Vec<ChassisNode>,
    /// The maximum number of sessions at a time.
    pub session_limit: usize,
    /// Whether that number says anything about the real device. No recording shows it.
    pub knows_session_limit: bool,
    /// The time without traffic after which a session is closed.
    pub idle: Duration,
    /// The System GUID in wire order, or `None` to derive it from the seed.
    pub guid: Option<[u8; 16]>,
    /// The answer to Get Device ID where none is recorded.
    pub device_id: DeviceId,
    /// OEM id (20 bits) and auxiliary byte of Get Channel Authentication Capabilities.
    pub oem: (u32, u8),
    /// The answer to Get Chassis Status, except for the power bit.
    pub chassis_status: Vec<u8>,
    /// Documented states.
    pub states: Vec<IpmiState>,
    /// The rules. The first one that matches applies.
    pub rules: Vec<IpmiRule>,
    /// The FRU image where none is recorded.
    pub fru: Vec<u8>,
    /// The SDRs where none are recorded.
    pub sdr: RecordStore,
    /// Recorded answers.
    pub recorded: Arc<RecordedAnswers>,
}

impl IpmiFace {
    /// Returns whether a login can succeed if its RAKP 1 arrives twice. A BMC that draws a second random number refuses the
    /// RAKP 3 that answers its first one.
    #[must_use]
    pub fn login_survives_repetition(&self) -> bool {
        self.repeated_rakp1 != RepeatedRakp1::NewRandom
    }

    /// Returns whether a rule makes the BMC drop all datagrams after the power has come on.
    #[must_use]
    pub fn is_silent_after_power_on(&self) -> bool {
        self.rules.iter().any(|rule| {
            rule.on.what.what == MatchedMessage::Datagram && rule.on.after == Some(RuleEvent::PowerOn)
        })
    }
}

/// A user of a BMC. Its password is always the lab's.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct IpmiUser {
    /// The name; `lab` stands for the lab's own user.
    pub name: String,
    /// The highest privilege level of this user.
    pub privilege: Privilege,
    /// Whether the user may log in.
    pub enabled: bool,
}

/// A node of a chassis, with a controller of its own on the bus between them (IPMB).
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct ChassisNode {
    /// Its address on the bus.
    pub address: u8,
    /// The plug that it switches.
    pub plug: String,
}

/// The content of the answer to Get Device ID (IPMI 2.0 §20.1).
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct DeviceId {
    /// Device ID.
    pub id: u8,
    /// Device revision, 4 bits.
    pub revision: u8,
    /// Major and minor firmware revision; the minor one is written in BCD.
    pub firmware: (u8, u8),
    /// IPMI version, for example (2, 0).
    pub ipmi: (u8, u8),
    /// Additional device support.
    pub additional: u8,
    /// IANA enterprise number, 20 bits.
    pub manufacturer: u32,
    /// Product id.
    pub product: u16,
    /// Auxiliary firmware revision, 4 bytes or none.
    pub aux: Vec<u8>,
}

/// The appearance of a documented state in the answer to one IPMI command.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct IpmiAppearance {
    /// The command.
    pub command: CommandId,
    /// This completion code and no data.
    pub completion: Option<u8>,
    /// The bits of the answer that `data` sets, or `None` if `data` is the whole answer.
    pub mask: Option<Vec<u8>>,
    /// The bytes.
    pub data: Vec<u8>,
}

impl IpmiAppearance {
    /// Makes an answer (completion code, data) look like this state.
    pub fn apply(&self, completion: &mut u8, data: &mut Vec<u8>) {
        if let Some(code) = self.completion {
            *completion = code;
            data.clear();
            data.extend_from_slice(&self.data);
            return;
        }
        *completion = 0;
        let Some(mask) = &self.mask else {
            data.clone_from(&self.data);
            return;
        };
        if data.len() < mask.len() {
            data.resize(mask.len(), 0);
        }
        for ((byte, mask), value) in data.iter_mut().zip(mask).zip(&self.data) {
            *byte = (*byte & !mask) | (value & mask);
        }
    }

    /// Returns whether the data of an answer show this state.
    pub(crate) fn shows(&self, data: &[u8]) -> bool {
        if self.completion.is_some_and(|completion| completion != 0) {
            return false;
        }
        match &self.mask {
            None => !self.data.is_empty() && data == self.data,
            Some(mask) => {
                mask.iter().any(|mask| *mask != 0)
                    && mask.iter().zip(&self.data).enumerate().all(|(at, (mask, wanted))| {
                        data.get(at).is_some_and(|seen| seen & mask == wanted & mask)
                    })
            }
        }
    }
}

/// Finds a generic completion code by the name that fault expressions use (IPMI 2.0, table 5-2).
#[must_use]
pub(crate) fn completion(name: &str) -> Option<CompletionCode> {
    CompletionCode::NAMED.iter().find(|(known, _)| *known == name).map(|(_, code)| *code)
}

/// A documented state of a BMC.
pub(crate) type IpmiState = WireState<IpmiAppearance>;

/// A rule of a BMC's behaviour.
pub(crate) type IpmiRule = crate::rule::DeviceRule<IpmiMatch, IpmiChange>;

/// The requests that an IPMI rule matches.
#[derive(Clone, Debug, Eq, PartialEq)]
pub struct IpmiMatch {
    /// The message or command.
    pub what: MatchedMessage,
    /// The first data bytes of Chassis Control that match. An empty list matches all.
    pub values: Vec<u8>,
    /// The bytes with which the request data must begin.
    pub data: Vec<u8>,
}

/// The message or command that an IPMI rule matches.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum MatchedMessage {
    /// Every datagram, before it is decoded.
    Datagram,
    /// A request that opens a session.
    OpenSession,
    /// RAKP 1: a client of RMCP+ names itself.
    Rakp1,
    /// RAKP 3: a client of RMCP+ proves its password.
    Rakp3,
    /// A command.
    Command(CommandId),
}

/// The parts of an IPMI answer that a rule changes.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct IpmiChange {
    /// This completion code; no data unless given.
    pub completion: Option<u8>,
    /// These bytes.
    pub data: Option<Vec<u8>>,
}
