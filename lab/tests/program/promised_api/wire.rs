//! The items of `fencelab-wire` that a README shows.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;

use fencelab_wire::corosync::knet::{KnetBody, KnetKind};
use fencelab_wire::corosync::totem::{TotemBody, TotemKind};
use fencelab_wire::corosync::{ByteOrder, MalformedBytes};
use fencelab_wire::infiniband::packet::PacketBody;
use fencelab_wire::infiniband::transport::ExtendedHeaders;
use fencelab_wire::infiniband::{Bth, Lrh, U24};
use fencelab_wire::ipmi::client::{Interface, Progress, Refused};
use fencelab_wire::ipmi::server::{LevelRefusalStep, Received, RepeatedRakp1, ReplyToken};
use fencelab_wire::ipmi::tap::IpmiCredential;
use fencelab_wire::ipmi::{AuthType, CompletionCode, NetFn, Privilege, Request, Response, client, server};
use fencelab_wire::serial::{FlowControl, Line, Parity};
use fencelab_wire::snmp::agent::{AgentOutcome, ResponseToken};
use fencelab_wire::snmp::manager::{AgentRefusal, ConfigError, ManagerProgress};
use fencelab_wire::snmp::message::{EncodedMessage, ParsedMessage};
use fencelab_wire::snmp::tap::{SecondDecoder, SnmpCredential};
use fencelab_wire::snmp::usm::{AuthProtocol, EngineCounter, LocalKeys, PrivProtocol, SecurityLevel};
use fencelab_wire::snmp::walk::SkippedLine;
use fencelab_wire::snmp::{
    Binding, Distortion, ErrorStatus, Oid, OidError, ParseError, Pdu, PduBody, PduKind, V3Message, Version,
    agent, manager, usm,
};
use fencelab_wire::tap::{Direction, TapEvent};
use fencelab_wire::telnet::port_server::PortServerOutput;
use fencelab_wire::telnet::{OptionSide, ReceivedData, TelnetOption, TelnetSignal};
use fencelab_wire::{Secret, snmp, telnet};

promise!(functions {
    fn fencelab_wire::snmp::walk::snmpwalk(&[u8]) -> snmp::walk::ParsedWalk;
    fn fencelab_wire::snmp::walk::to_snmprec(&[Binding]) -> String;
    fn fencelab_wire::describe::describe(&str, &serde_json::Value) -> String;
});

promise!(type fencelab_wire::Secret {
    fn new(Vec<u8>) -> It;
    fn expose(&It) -> &[u8];
    fn padded(&It) -> [u8; 20];
    fn is_empty(&It) -> bool;
});

promise!(trait fencelab_wire::tap::Tap {
    fn observe(&mut It, Direction, &[u8]) -> Vec<TapEvent>;
});

promise!(type fencelab_wire::tap::TapEvent {
    enum Open { session: u32, details: serde_json::Map<String, serde_json::Value> };
    enum Say { session: u32, from_device: bool, protocol: &'static str, value: serde_json::Value, redacted: Vec<&'static str>, sets_up: bool };
    enum Opaque { session: u32, from_device: bool, bytes: Vec<u8>, why: String };
    enum Close { session: u32, by_device: bool };
});

promise!(type fencelab_wire::tap::Direction {
    const ToDevice: It;
    const FromDevice: It;
});

promise!(type fencelab_wire::serial::Line {
    pub ..;
    let speed: u32;
    let data_bits: u8;
    let parity: Parity;
    let stop_bits: u8;
    let flow: FlowControl;
    fn default() -> It;
    fn bits_per_byte(&It) -> u32;
    fn transfer_time(&It, usize) -> Duration;
    fn understands(&It, &It) -> bool;
    fn from_str(&str) -> Result<It, _>;
});

promise!(type fencelab_wire::ipmi::Privilege {
    const Callback: It;
    const User: It;
    const Operator: It;
    const Administrator: It;
    const Oem: It;
    const HIGHEST: It;
    const NONE: It;
    fn Unknown(u8) -> It;
    fn from_bits(u8) -> It;
    fn name(It) -> String;
    fn from_str(&str) -> Result<It, _>;
});

promise!(type fencelab_wire::ipmi::server::Server {
    fn new(Arc<server::Config>) -> It;
    fn receive(&mut It, Duration, SocketAddr, &mut dyn FnMut(&mut [u8]), &[u8]) -> Received;
    fn respond(&mut It, ReplyToken, &Response, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn last_command(&It) -> Option<(NetFn, u8)>;
    fn console_id(&It, u32) -> Option<u32>;
    fn abandon(&mut It, u32);
    fn forget_sessions(&mut It);
    fn sessions(&It) -> usize;
    fn config(&It) -> &Arc<server::Config>;
});

promise!(type fencelab_wire::ipmi::server::Config {
    pub ..;
    let users: Vec<server::User>;
    let kg: Option<Secret>;
    let guid: [u8; 16];
    let v15: bool;
    let v20: bool;
    let auth_types: Vec<AuthType>;
    let cipher_suites: Vec<u8>;
    let privilege_limit: Privilege;
    let level_refused: LevelRefusalStep;
    let session_limit: usize;
    let half_open_limit: usize;
    let idle: Duration;
    let half_open_idle: Duration;
    let channel: u8;
    let answers_cipher_suites: bool;
    let answers_ping: bool;
    let per_message_auth: bool;
    let echoes_open_session_privilege: bool;
    let repeated_rakp1: RepeatedRakp1;
    fn default() -> It;
});

promise!(type fencelab_wire::ipmi::server::User {
    pub ..;
    let name: String;
    let password: Secret;
    let privilege: Privilege;
    let enabled: bool;
});

promise!(type fencelab_wire::ipmi::server::Received {
    const Nothing: It;
    enum Command { ticket: ReplyToken, request: Request, privilege: Privilege, session: u32 };
    fn Reply(Vec<u8>) -> It;
});

promise!(type fencelab_wire::ipmi::client::Client {
    fn new(client::Config) -> It;
    fn start(&mut It, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn receive(&mut It, &[u8], &mut dyn FnMut(&mut [u8])) -> Result<Progress, Refused>;
    fn request(&mut It, &Request, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn retransmit(&mut It, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn skip(&mut It, &mut dyn FnMut(&mut [u8])) -> Option<Vec<u8>>;
    fn close(&mut It, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn is_established(&It) -> bool;
    fn waits_for(&It) -> &'static str;
    fn cipher_suite(&It) -> Option<u8>;
    fn target(&It) -> Option<u8>;
});

promise!(type fencelab_wire::ipmi::client::Config {
    pub ..;
    let username: String;
    let password: Secret;
    let kg: Option<Secret>;
    let privilege: Privilege;
    let interface: Interface;
    let name_only_lookup: bool;
    let open_session_privilege: bool;
    let target: Option<u8>;
    fn new(&str, Secret, Interface) -> It;
});

promise!(type fencelab_wire::ipmi::client::Interface {
    enum Lan { auth: Option<AuthType> };
    enum LanPlus { cipher: Option<u8> };
});

promise!(type fencelab_wire::ipmi::client::Progress {
    const Established: It;
    const Ignored: It;
    const Closed: It;
    fn Send(Vec<u8>) -> It;
    fn Answer(Response) -> It;
});

promise!(type fencelab_wire::ipmi::client::Refused {
    const OtherAlgorithms: It;
    enum Status { step: &'static str, status: u8 };
    enum Completion { step: &'static str, completion: CompletionCode, meaning: &'static str };
    enum Authentication { step: &'static str };
    enum AuthType { offered: u8, asked: String };
    enum Privilege { asked: Privilege, granted: Privilege };
    enum Malformed { step: &'static str, what: &'static str };
    fn Version(&'static str) -> It;
    fn CipherSuite(String) -> It;
});

promise!(type fencelab_wire::ipmi::tap::Tap {
    fn new(Vec<IpmiCredential>) -> It;
});

promise!(type fencelab_wire::snmp::Message {
    enum Community { version: Version, community: Secret, body: PduBody };
    fn V3(V3Message) -> It;
    fn version(&It) -> Version;
    fn body(&It) -> Option<&PduBody>;
    fn parse(&[u8]) -> Result<It, ParseError>;
    fn parse_prefix(&[u8]) -> Result<ParsedMessage, ParseError>;
    fn emit(&It) -> Vec<u8>;
    fn emit_located(&It) -> EncodedMessage;
});

promise!(type fencelab_wire::snmp::Pdu {
    pub ..;
    let kind: PduKind;
    let request_id: i32;
    let error: ErrorStatus;
    let index: i32;
    let bindings: Vec<Binding>;
    fn new(PduKind, i32, Vec<Binding>) -> It;
    fn get_bulk(i32, u16, u16, Vec<Binding>) -> It;
    fn answer(&It, Vec<Binding>) -> It;
    fn refusal(&It, ErrorStatus, i32) -> It;
    fn non_repeaters(&It) -> usize;
    fn max_repetitions(&It) -> usize;
});

promise!(type fencelab_wire::snmp::PduKind {
    const Get: It;
    const GetNext: It;
    const Response: It;
    const Set: It;
    const GetBulk: It;
    const Inform: It;
    const Trap: It;
    const Report: It;
    const ALL: [It; 8];
    fn Unknown(u8) -> It;
    fn tag(It) -> u8;
    fn from_tag(u8) -> It;
    fn name(It) -> Cow<'static, str>;
    fn is_request(It) -> bool;
});

promise!(type fencelab_wire::snmp::Version {
    const V1: It;
    const V2c: It;
    const V3: It;
    const ALL: [It; 3];
    fn number(It) -> i64;
    fn name(It) -> &'static str;
    fn from_str(&str) -> Result<It, _>;
});

promise!(type fencelab_wire::snmp::Binding {
    pub ..;
    let object: Oid;
    let value: snmp::Value;
    fn ask(Oid) -> It;
});

promise!(type fencelab_wire::snmp::Value {
    const Null: It;
    const NoSuchObject: It;
    const NoSuchInstance: It;
    const EndOfMibView: It;
    fn Integer(i64) -> It;
    fn OctetString(Vec<u8>) -> It;
    fn ObjectId(Oid) -> It;
    fn IpAddress([u8; 4]) -> It;
    fn Counter32(u32) -> It;
    fn Gauge32(u32) -> It;
    fn TimeTicks(u32) -> It;
    fn Opaque(Vec<u8>) -> It;
    fn Counter64(u64) -> It;
    fn Unknown(u8, Vec<u8>) -> It;
    fn text(&str) -> It;
    fn tag(&It) -> u8;
    fn as_number(&It) -> Option<i128>;
    fn is_exception(&It) -> bool;
});

promise!(type fencelab_wire::snmp::Oid {
    const ARCS_MAX: usize;
    fn new(Vec<u32>) -> It;
    fn as_arcs(&It) -> &[u32];
    fn starts_with(&It, &It) -> bool;
    fn below(&It, &It) -> Option<&[u32]>;
    fn child(&It, &[u32]) -> It;
    fn from_ascii(&[u8]) -> Result<It, OidError>;
    fn from_str(&str) -> Result<It, _>;
});

promise!(type fencelab_wire::snmp::Distortion {
    const LongLengths: It;
    const PaddedIntegers: It;
    const OuterLengthLong: It;
    const OuterLengthShort: It;
    const InnerLengthLong: It;
    const InnerLengthShort: It;
    const HugeLength: It;
    const Indefinite: It;
    const Truncated: It;
    const Trailing: It;
    const UnknownType: It;
    const LongInteger: It;
    const EmptyInteger: It;
    const NoValue: It;
    const LongArc: It;
    const UnknownPdu: It;
    const ALL: [It; 16];
    fn name(It) -> &'static str;
    fn from_name(&str) -> Option<It>;
    fn is_harmless(It) -> bool;
    fn apply(It, &[u8]) -> Vec<u8>;
});

promise!(type fencelab_wire::snmp::agent::Agent {
    fn respond(&mut It, Duration, &ResponseToken, &Pdu, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn respond_with(&mut It, Duration, &ResponseToken, &Pdu, Option<Distortion>, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn unknown_context(&mut It, Duration, &ResponseToken, &mut dyn FnMut(&mut [u8])) -> Option<Vec<u8>>;
    fn receive(&mut It, Duration, &mut dyn FnMut(&mut [u8]), &[u8]) -> AgentOutcome;
    fn peek(&It, Duration, &[u8]) -> Option<Pdu>;
    fn new(Arc<agent::Config>) -> It;
    fn config(&It) -> &agent::Config;
    fn boots(&It) -> u32;
    fn set_boots(&mut It, u32);
    fn time(&It, Duration) -> u32;
    fn reboot(&mut It, Duration);
    fn count(&It, EngineCounter) -> u32;
    fn counters(&It) => (Oid, u32);
});

promise!(type fencelab_wire::snmp::agent::Config {
    pub ..;
    let versions: Vec<Version>;
    let communities: Vec<Secret>;
    let users: Vec<usm::User>;
    let engine_id: Vec<u8>;
    let max_size: usize;
});

promise!(type fencelab_wire::snmp::usm::User {
    fn new(&str, Option<(AuthProtocol, Secret)>, Option<(PrivProtocol, Secret)>) -> It;
    fn name(&It) -> &str;
    fn auth(&It) -> Option<AuthProtocol>;
    fn privacy(&It) -> Option<PrivProtocol>;
    fn level(&It) -> SecurityLevel;
    fn passphrases(&It) => &Secret;
    fn localize(&It, &[u8]) -> LocalKeys;
});

promise!(type fencelab_wire::snmp::manager::Manager {
    fn receive(&mut It, Duration, &[u8], &mut dyn FnMut(&mut [u8])) -> Result<ManagerProgress, AgentRefusal>;
    fn new(manager::Config) -> Result<It, ConfigError>;
    fn config(&It) -> &manager::Config;
    fn engine_id(&It) -> Option<&[u8]>;
    fn start(&mut It, &mut dyn FnMut(&mut [u8])) -> Option<Vec<u8>>;
    fn request(&mut It, Duration, PduKind, Vec<Binding>, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn bulk(&mut It, Duration, u16, u16, Vec<Binding>, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn retransmit(&mut It, Duration, &mut dyn FnMut(&mut [u8])) -> Vec<u8>;
    fn waits_for(&It) -> &'static str;
});

promise!(type fencelab_wire::snmp::tap::Tap {
    fn new(Vec<SnmpCredential>) -> It;
    fn with_decoder(Vec<SnmpCredential>, SecondDecoder) -> It;
});

promise!(type fencelab_wire::snmp::walk::ParsedWalk {
    pub ..;
    let entries: Vec<Binding>;
    let skipped: Vec<SkippedLine>;
    let notes: fencelab_base::text::TextNotes;
    let unsorted: Vec<usize>;
    let guessed: Vec<usize>;
    let unknown: Vec<usize>;
    let writable: BTreeSet<Oid>;
    fn default() -> It;
    fn is_likely(&It) -> bool;
});

promise!(type fencelab_wire::telnet::Telnet {
    const SUBNEGOTIATION_MAX: usize;
    const TURNS_MAX: u8;
    fn new(telnet::Config) -> It;
    fn open(&mut It) -> Vec<u8>;
    fn ask(&mut It, TelnetOption, OptionSide, bool) -> Vec<u8>;
    fn receive(&mut It, &[u8]) -> ReceivedData;
    fn encode_subnegotiation(TelnetOption, &[u8]) -> Vec<u8>;
    fn send(&It, &[u8]) -> Vec<u8>;
    fn is_on(&It, TelnetOption, OptionSide) -> bool;
    fn awaits(&It, TelnetOption, OptionSide) -> bool;
    fn window(&It) -> Option<(u16, u16)>;
    fn terminal(&It) -> Option<&str>;
    fn dropped(&It) -> u64;
});

promise!(type fencelab_wire::telnet::Config {
    pub ..;
    let ours: Vec<TelnetOption>;
    let theirs: Vec<TelnetOption>;
    let asks_for: Vec<TelnetOption>;
    let offers: Vec<TelnetOption>;
    let terminal: String;
    let window: (u16, u16);
    let answers_ayt: Option<String>;
    fn device() -> It;
    fn client() -> It;
});

promise!(type fencelab_wire::telnet::TelnetObserver {
    fn default() -> It;
    fn observe(&mut It, bool, &[u8]) -> Vec<u8>;
    fn in_force(&It, bool) => TelnetOption;
});

promise!(type fencelab_wire::telnet::ComPort {
    const Suspend: It;
    const Resume: It;
    fn Signature(Vec<u8>) -> It;
    fn BaudRate(u32) -> It;
    fn DataSize(u8) -> It;
    fn Parity(telnet::com_port::Parity) -> It;
    fn StopSize(telnet::com_port::StopSize) -> It;
    fn Control(telnet::com_port::Control) -> It;
    fn LineState(u8) -> It;
    fn ModemState(u8) -> It;
    fn LineStateMask(u8) -> It;
    fn ModemStateMask(u8) -> It;
    fn Purge(telnet::com_port::Purge) -> It;
    fn Other(u8, Vec<u8>) -> It;
    fn parse(&[u8]) -> Option<(bool, It)>;
    fn emit(&It, bool) -> Vec<u8>;
    fn settings(&Line) -> [It; 5];
});

promise!(type fencelab_wire::telnet::PortServer {
    fn new(Line, &str) -> It;
    fn open(&mut It) -> Vec<u8>;
    fn line(&It) -> &Line;
    fn receive(&mut It, &[u8]) -> PortServerOutput;
    fn send(&mut It, &[u8]) -> Vec<u8>;
});

promise!(type fencelab_wire::telnet::ReceivedData {
    pub ..;
    let data: Vec<u8>;
    let reply: Vec<u8>;
    let signals: Vec<TelnetSignal>;
    let told: Vec<(TelnetOption, Vec<u8>)>;
    fn default() -> It;
});

promise!(type fencelab_wire::corosync::Knet {
    pub ..;
    let node: u16;
    let max_version: u8;
    let pad: u8;
    let body: KnetBody;
    fn is_recognised(&[u8]) -> bool;
    fn parse(&[u8]) -> Result<It, MalformedBytes>;
    fn message(&It) -> Option<&[u8]>;
    fn kind(&It) -> KnetKind;
    fn emit(&It) -> Vec<u8>;
});

promise!(type fencelab_wire::corosync::Totem {
    pub ..;
    let order: ByteOrder;
    let version: u8;
    let encapsulated: u8;
    let node: u32;
    let target: u32;
    let body: TotemBody;
    fn parse(&[u8]) -> Result<It, MalformedBytes>;
    fn kind(&It) -> TotemKind;
    fn emit(&It) -> Vec<u8>;
});

promise!(type fencelab_wire::infiniband::Packet {
    pub ..;
    let lrh: Lrh;
    let body: PacketBody;
    let trailer: Vec<u8>;
    fn parse(&[u8]) -> Result<It, MalformedBytes>;
    fn missing(&It, usize) -> usize;
    fn emit(&It) -> Vec<u8>;
    fn destination(&It) -> Option<U24>;
});

promise!(type fencelab_wire::infiniband::Transport {
    pub ..;
    let bth: Bth;
    let extended: ExtendedHeaders;
    let payload: Vec<u8>;
    let icrc: Option<[u8; 4]>;
    fn parse(&[u8], bool) -> Result<It, MalformedBytes>;
    fn header_length(&It) -> usize;
    fn unpadded_payload(&It) -> &[u8];
    fn emit(&It) -> Vec<u8>;
});
