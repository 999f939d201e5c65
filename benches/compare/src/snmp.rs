//! A load generator for SNMP over blocking UDP sockets, which can also walk a whole device.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use fencelab_wire::Secret;
use fencelab_wire::snmp::walk::{self, WalkEntry};
use fencelab_wire::snmp::{Binding, ErrorStatus, Message, Oid, Pdu, PduBody, PduKind, Value, Version};

/// The timeout after which a request is repeated.
const RETRY_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of tries for a request.
const ATTEMPTS: usize = 4;

/// Returns the datagram of an SNMPv2c GET of one object.
#[must_use]
pub fn get(community: &str, object: &Oid, id: i32) -> Vec<u8> {
    encode_request(PduKind::Get, community, object, id)
}

fn encode_request(kind: PduKind, community: &str, object: &Oid, id: i32) -> Vec<u8> {
    let bindings = vec![Binding { object: object.clone(), value: Value::Null }];
    // Ten repetitions for a GETBULK; the fields mean "no error" in any other request.
    let index = if kind == PduKind::GetBulk { 10 } else { 0 };
    let pdu = Pdu { kind, request_id: id, error: ErrorStatus::NO_ERROR, index, bindings };
    let community = Secret::from(community);
    Message::Community { version: Version::V2c, community, body: PduBody::Pdu(pdu) }.emit()
}

/// An SNMP client with its socket and its last request id.
#[derive(Debug)]
pub struct SnmpLoadClient {
    socket: UdpSocket,
    community: String,
    id: i32,
}

impl SnmpLoadClient {
    /// Creates a client for the agent at this address.
    ///
    /// # Errors
    /// If no socket can be opened.
    pub fn new(agent: SocketAddr, community: &str) -> Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).context("failed to open a socket")?;
        socket.connect(agent).with_context(|| format!("failed to aim at {agent}"))?;
        socket.set_read_timeout(Some(RETRY_TIMEOUT)).context("failed to set a timeout")?;
        Ok(Self { socket, community: community.to_owned(), id: 0 })
    }

    /// Reads one object, which must have a value.
    ///
    /// # Errors
    /// The agent is silent, or has no such object.
    pub fn get(&mut self, object: &Oid) -> Result<Value> {
        let pdu = self.exchange(PduKind::Get, object)?;
        let binding = pdu.bindings.into_iter().next().context("an answer without a value")?;
        ensure!(pdu.error == ErrorStatus::NO_ERROR && binding.object == *object, "{object} was refused");
        match binding.value {
            Value::NoSuchObject | Value::NoSuchInstance => bail!("there is no {object}"),
            value => Ok(value),
        }
    }

    /// Returns all objects of the agent except its uptime.
    ///
    /// # Errors
    /// The agent is silent.
    pub fn walk(&mut self) -> Result<Vec<WalkEntry>> {
        let up_time: Oid = "1.3.6.1.2.1.1.3.0".parse()?;
        let mut last: Oid = "1.3.6.1".parse()?;
        let mut entries: Vec<WalkEntry> = Vec::new();
        loop {
            let pdu = self.exchange(PduKind::GetBulk, &last)?;
            ensure!(!pdu.bindings.is_empty(), "an empty answer to a GETBULK");
            for Binding { object, value } in pdu.bindings {
                if value == Value::EndOfMibView || object <= last {
                    return Ok(entries);
                }
                last = object.clone();
                if object != up_time {
                    entries.push(WalkEntry { object, value });
                }
            }
        }
    }

    fn exchange(&mut self, kind: PduKind, object: &Oid) -> Result<Pdu> {
        self.id = self.id.wrapping_add(1);
        let request = encode_request(kind, &self.community, object, self.id);
        let mut buffer = [0; 4096];
        for _ in 0..ATTEMPTS {
            self.socket.send(&request).context("failed to send")?;
            while let Ok(length) = self.socket.recv(&mut buffer) {
                let answer = Message::parse(buffer.get(..length).unwrap_or_default());
                if let Ok(Message::Community { body: PduBody::Pdu(pdu), .. }) = answer
                    && pdu.request_id == self.id
                {
                    return Ok(pdu);
                }
            }
        }
        bail!("no answer to a question for {object}")
    }
}

/// Returns the objects of the agent at this address, in the format snmprec.
///
/// # Errors
/// It is silent.
pub fn table(agent: SocketAddr, community: &str) -> Result<String> {
    Ok(walk::to_snmprec(&SnmpLoadClient::new(agent, community)?.walk()?))
}

/// Returns the answered GETs per second of one client, for an agent that may be too busy to answer all.
///
/// # Errors
/// If no socket can be opened.
pub fn answered_rate(agent: SocketAddr, community: &str, object: &Oid, time: Duration) -> Result<f64> {
    let begun = Instant::now();
    let mut client = SnmpLoadClient::new(agent, community)?;
    let mut done = 0_u64;
    while begun.elapsed() < time {
        done += u64::from(client.get(object).is_ok());
    }
    Ok(done as f64 / begun.elapsed().as_secs_f64())
}

/// Returns the number of GETs of `clients` parallel clients, each with one request at a time, and their rate per second.
///
/// # Errors
/// The agent is silent or refuses.
pub fn gets(
    agent: SocketAddr,
    community: &str,
    object: &Oid,
    clients: usize,
    time: Duration,
) -> Result<(u64, f64)> {
    let begun = Instant::now();
    let deadline = begun + time;
    let done = thread::scope(|scope| {
        let run_client = || -> Result<u64> {
            let mut client = SnmpLoadClient::new(agent, community)?;
            let mut done = 0;
            while Instant::now() < deadline {
                client.get(object)?;
                done += 1;
            }
            Ok(done)
        };
        let clients: Vec<_> = (0..clients).map(|_| scope.spawn(run_client)).collect();
        let joined = clients.into_iter().map(|client| {
            client.join().unwrap_or_else(|_| bail!("a client panicked")) // its message is printed
        });
        joined.sum::<Result<u64>>()
    })?;
    Ok((done, done as f64 / begun.elapsed().as_secs_f64()))
}
