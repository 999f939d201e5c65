//! Queries for IPMI: the serial numbers of the FRU inventory, and the system's GUID.

use fencelab_base::hex;
use fencelab_devices::{IpmiFace, Privilege};
use fencelab_link::live::LiveWorld;
use fencelab_link::{DatagramLink, World};
use fencelab_transcript::{EventKind, MessageBody, TranscriptEvent};
use fencelab_wire::Secret;
use fencelab_wire::ipmi::client::{Client, Config, Interface, Progress};
use fencelab_wire::ipmi::command::number::{GET_SYSTEM_GUID, READ_FRU_DATA};
use fencelab_wire::ipmi::fru::{FruArea, FruAreaKind};
use fencelab_wire::ipmi::{NetFn, Request};

use super::{AgentOptionList, DeviceQueries, ExchangeStep, QueryError, QueryResult, exchange, fill_random};
use crate::inventory::RealDevice;

/// The cipher suites with which the lab opens its own sessions. The best comes first.
const PREFERRED_CIPHER_SUITES: [u8; 2] = [17, 3];
/// The unit of the offsets and lengths in the FRU inventory.
const FRU_BLOCK_BYTES: u8 = 8;
/// Where the offsets of the chassis, board and product areas begin in the header of the FRU inventory.
const FRU_AREA_OFFSETS_AT: usize = 2;

/// The queries for a BMC that speaks IPMI.
pub(super) struct IpmiQueries;

impl DeviceQueries for IpmiQueries {
    fn identity(&self, device: &RealDevice) -> QueryResult<Option<Vec<String>>> {
        let mut session = BmcQuerySession::open(device)?;
        let texts = session.serials();
        // A BMC has few sessions, so this one is closed in any case.
        session.link.send(&session.client.close(&mut fill_random))?;
        texts.map(Some)
    }

    fn secret_options(&self, device: &RealDevice) -> AgentOptionList {
        match device.login.get("kg") {
            Some(key) => vec![("hexadecimal_kg".to_owned(), hex::encode(key.as_bytes()))],
            None => Vec::new(),
        }
    }

    fn is_refusal(&self, answer: &MessageBody) -> bool {
        // IPMI 2.0, table 5-2: an invalid command, invalid data, too little privilege, the wrong state, and a disabled function.
        const REFUSALS: [u64; 5] = [0xc1, 0xcc, 0xd4, 0xd5, 0xd6];
        matches!(answer, MessageBody::Object { value, .. } if value["cc"].as_u64().is_some_and(|code| REFUSALS.contains(&code)))
    }

    fn has_ignored_delayed_orders(&self, dialogue: &[TranscriptEvent]) -> bool {
        // Chassis Control, and Send Message, which may carry it. Within a session, a BMC answers both, so
        // they were ignored if the dialogue has no answer to either. An answer has a completion code, `cc`.
        const ORDERS: [u64; 2] = [0x02, 0x34];
        !dialogue.iter().any(|event| {
            let EventKind::Say { body: MessageBody::Object { value, .. }, .. } = &event.kind else {
                return false;
            };
            value["cc"].is_u64() && value["cmd"].as_u64().is_some_and(|command| ORDERS.contains(&command))
        })
    }

    fn reader_options(&self) -> AgentOptionList {
        vec![("privlvl".to_owned(), "user".to_owned())]
    }
}

/// An open IPMI session with a BMC.
struct BmcQuerySession {
    link: Box<dyn DatagramLink>,
    client: Client,
}

impl BmcQuerySession {
    fn open(device: &RealDevice) -> QueryResult<Self> {
        let face: &IpmiFace =
            device.spec.faces[0].downcast_ref().ok_or(QueryError::Unsupported("the BMC is not described"))?;
        // If the BMC does not list its cipher suites, the client cannot choose one, so its description has to.
        let described_suite = if face.answers_cipher_suites {
            None
        } else {
            PREFERRED_CIPHER_SUITES.into_iter().find(|suite| face.cipher_suites.contains(suite))
        };
        let cipher = device.options.get("cipher").and_then(|suite| suite.parse().ok()).or(described_suite);
        let interface = if face.v20 { Interface::LanPlus { cipher } } else { Interface::Lan { auth: None } };
        let login = device.login.credentials();
        let config = Config {
            privilege: Privilege::User,
            kg: login.kg.map(Secret::from),
            ..Config::new(login.user, login.password, interface)
        };
        let mut session =
            Self { link: LiveWorld::quiet().datagrams(&device.target)?, client: Client::new(config) };
        let first = session.client.start(&mut fill_random);
        session.send(&first)?;
        Ok(session)
    }

    /// Sends a datagram, and continues until the client has a result.
    fn send(&mut self, first: &[u8]) -> QueryResult<Progress> {
        let client = &mut self.client;
        exchange(&mut *self.link, first, |datagram| {
            let Some(datagram) = datagram else {
                let next =
                    client.skip(&mut fill_random).unwrap_or_else(|| client.retransmit(&mut fill_random));
                return Ok(ExchangeStep::Send(next));
            };
            Ok(match client.receive(&datagram, &mut fill_random).map_err(QueryError::bad_answer)? {
                Progress::Send(next) => ExchangeStep::Send(next),
                Progress::Ignored => ExchangeStep::Wait,
                done => ExchangeStep::Done(done),
            })
        })
    }

    /// Sends a request and returns the data of its answer, which are empty if the BMC refuses.
    fn request(&mut self, request: &Request) -> QueryResult<Vec<u8>> {
        let datagram = self.client.request(request, &mut fill_random);
        Ok(match self.send(&datagram)? {
            Progress::Answer(response) if response.completion.is_ok() => response.data,
            _ => Vec::new(),
        })
    }

    /// Reads one block of the FRU inventory.
    fn read_block(&mut self, number: u16) -> QueryResult<Vec<u8>> {
        const FRU_DEVICE_ID: u8 = 0;
        let [low, high] = (number * u16::from(FRU_BLOCK_BYTES)).to_le_bytes();
        let request =
            Request::new(NetFn::STORAGE, READ_FRU_DATA, [FRU_DEVICE_ID, low, high, FRU_BLOCK_BYTES]);
        // The first byte of the answer is the number of bytes that follow.
        Ok(self.request(&request)?.into_iter().skip(1).collect())
    }

    /// Returns the serial numbers of all areas of the FRU inventory, and then the system's GUID.
    fn serials(&mut self) -> QueryResult<Vec<String>> {
        let mut texts = Vec::new();
        let header = self.read_block(0)?;
        let area_starts = header.into_iter().skip(FRU_AREA_OFFSETS_AT).map(u16::from);
        for (kind, start) in FruAreaKind::ALL.into_iter().zip(area_starts) {
            // The offset 0 means that the area is absent.
            if start == 0 {
                continue;
            }
            let mut bytes = self.read_block(start)?;
            // The second byte of an area is its length in blocks.
            let block_count = bytes.get(1).map_or(0, |length| u16::from(*length));
            for next in 1..block_count {
                bytes.extend(self.read_block(start + next)?);
            }
            let fields =
                FruArea::parse(kind, &bytes).into_iter().flat_map(|area| area.texts).zip(kind.field_names());
            texts.extend(fields.filter(|(_, name)| **name == "serial number").map(|(text, _)| text.text()));
        }
        texts.push(hex::encode(&self.request(&Request::new(NetFn::APP, GET_SYSTEM_GUID, []))?));
        Ok(texts)
    }
}
