//! A load generator for IPMI, which runs complete lanplus sessions over blocking UDP sockets.

use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::thread;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use fencelab_wire::ipmi::Response;
use fencelab_wire::ipmi::client::{Client, Config, Interface, Progress};
use fencelab_wire::ipmi::command::chassis::{ChassisControl, ControlAction, GetStatus, Status};
use fencelab_wire::ipmi::command::{Command, Payload};

/// The timeout after which a request is repeated.
const RETRY_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum number of tries for a request.
const ATTEMPTS: usize = 4;

/// An IPMI client with its socket and a fast source of random bytes.
#[derive(Debug)]
pub struct IpmiLoadClient {
    socket: UdpSocket,
    config: Config,
    seed: u64,
    /// The number of requests that were sent, with the steps of logins.
    pub requests: u64,
    /// The number of requests that had to be repeated.
    pub repeated: u64,
}

impl IpmiLoadClient {
    /// Creates a client for the BMC at this address.
    ///
    /// # Errors
    /// If no socket can be opened.
    pub fn new(bmc: SocketAddr, user: &str, password: &str, interface: Interface, seed: u64) -> Result<Self> {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).context("failed to open a socket")?;
        socket.connect(bmc).with_context(|| format!("failed to aim at {bmc}"))?;
        socket.set_read_timeout(Some(RETRY_TIMEOUT)).context("failed to set a timeout")?;
        Ok(Self {
            socket,
            config: Config::new(user, password, interface),
            seed: seed | 1,
            requests: 0,
            repeated: 0,
        })
    }

    /// Logs in.
    ///
    /// # Errors
    /// The BMC refuses or is silent.
    pub fn open(&mut self) -> Result<OpenIpmiSession<'_>> {
        let mut client = Client::new(self.config.clone());
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1) | 1;
        let mut random = FastRandom(self.seed);
        let first = client.start(&mut |bytes| random.fill(bytes));
        let mut open = OpenIpmiSession { caller: self, client, random };
        open.exchange(first)?;
        Ok(open)
    }

    /// Logs in, sets the power, reads it back and logs out. Returns whether the BMC reports on at the end.
    ///
    /// Without a control, the status is read twice, which takes the same number of exchanges but changes
    /// nothing.
    ///
    /// # Errors
    /// The BMC refuses or is silent.
    pub fn session(&mut self, control: Option<ControlAction>) -> Result<bool> {
        let mut open = self.open()?;
        match control {
            Some(control) => open.request(&ChassisControl::from(control)).map(drop)?,
            None => open.status().map(drop)?,
        }
        let on = open.status()?;
        open.close()?;
        Ok(on)
    }
}

/// A xorshift64 generator. The peers only need bytes that differ.
#[derive(Debug)]
struct FastRandom(u64);

impl FastRandom {
    fn fill(&mut self, bytes: &mut [u8]) {
        for chunk in bytes.chunks_mut(8) {
            self.0 ^= self.0 << 13;
            self.0 ^= self.0 >> 7;
            self.0 ^= self.0 << 17;
            chunk.iter_mut().zip(self.0.to_le_bytes()).for_each(|(to, from)| *to = from);
        }
    }
}

/// An open IPMI session.
#[derive(Debug)]
pub struct OpenIpmiSession<'a> {
    caller: &'a mut IpmiLoadClient,
    client: Client,
    random: FastRandom,
}

impl OpenIpmiSession<'_> {
    /// Sends one command, and returns its answer.
    ///
    /// # Errors
    /// The BMC is silent, or the completion code is not 00h.
    pub fn request<C: Command>(&mut self, command: &C) -> Result<Response> {
        let request = command.request();
        let datagram = self.client.request(&request, &mut |bytes| self.random.fill(bytes));
        match self.exchange(datagram)? {
            Progress::Answer(answer) => {
                ensure!(answer.completion.is_ok(), "{} was answered {}", request.name(), answer.completion);
                Ok(answer)
            }
            other => bail!("{} was followed by {other:?}", request.name()),
        }
    }

    /// Returns whether the BMC reports that the power is on.
    ///
    /// # Errors
    /// As [`OpenIpmiSession::request`].
    pub fn status(&mut self) -> Result<bool> {
        let answer = self.request(&GetStatus::default())?;
        Ok(Status::parse(&answer.data)?.is_on())
    }

    /// Logs out.
    ///
    /// # Errors
    /// The BMC does not confirm it.
    pub fn close(mut self) -> Result<()> {
        let datagram = self.client.close(&mut |bytes| self.random.fill(bytes));
        self.exchange(datagram).map(drop)
    }

    /// Sends a datagram, and continues the exchange until the client has its result.
    fn exchange(&mut self, mut datagram: Vec<u8>) -> Result<Progress> {
        let Self { caller, client, random } = self;
        let mut random = |bytes: &mut [u8]| random.fill(bytes);
        let mut buffer = [0; 1024];
        let mut attempts = 1;
        // The inner loop receives. It breaks when `datagram` holds something to send: a repetition, or the next step.
        loop {
            caller.socket.send(&datagram).context("failed to send")?;
            caller.requests += 1;
            loop {
                let length = match caller.socket.recv(&mut buffer) {
                    Ok(length) => length,
                    Err(error) if error.kind() == std::io::ErrorKind::WouldBlock => {
                        ensure!(attempts < ATTEMPTS, "no answer while waiting for {}", client.waits_for());
                        attempts += 1;
                        caller.repeated += 1;
                        datagram = client.retransmit(&mut random);
                        break;
                    }
                    Err(error) => return Err(error).context("failed to receive"),
                };
                match client.receive(buffer.get(..length).unwrap_or_default(), &mut random)? {
                    Progress::Ignored => {}
                    Progress::Send(next) => {
                        datagram = next;
                        attempts = 1;
                        break;
                    }
                    done => return Ok(done),
                }
            }
        }
    }
}

/// The combined result of several clients.
#[derive(Clone, Copy, Debug, Default)]
pub struct SessionRate {
    /// The total number of sessions.
    pub sessions: u64,
    /// The total number of requests, with the steps of logins.
    pub requests: u64,
    /// The duration of the measurement.
    pub time: Duration,
    /// The number of sessions whose status did not show the ordered state. With one client, it must be 0.
    pub unchanged: u64,
    /// The number of requests that had to be repeated.
    pub repeated: u64,
}

impl SessionRate {
    /// Returns the sessions per second.
    pub fn per_second(&self) -> f64 {
        self.sessions as f64 / self.time.as_secs_f64()
    }
}

/// Runs sessions in `clients` threads for about `time`. If `change` is set, each thread alternately switches
/// the power off and on.
///
/// # Errors
/// If any session fails.
pub fn run(
    bmc: SocketAddr,
    (user, password): (&str, &str),
    interface: Interface,
    change: bool,
    clients: u64,
    time: Duration,
) -> Result<SessionRate> {
    let callers: Vec<_> = (0..clients)
        .map(|client| IpmiLoadClient::new(bmc, user, password, interface, 0x9e37_79b9 * (client + 1)))
        .collect::<Result<_>>()?;
    let start = Instant::now();
    let rates = thread::scope(|scope| {
        let threads: Vec<_> = callers
            .into_iter()
            .map(|caller| scope.spawn(move || run_sessions(caller, change, start, time)))
            .collect();
        threads
            .into_iter()
            .map(|thread| thread.join().map_err(|_| anyhow::anyhow!("a client panicked"))?)
            .collect::<Result<Vec<_>>>()
    })?;
    let mut total = SessionRate { time: start.elapsed(), ..SessionRate::default() };
    for rate in rates {
        total.sessions += rate.sessions;
        total.requests += rate.requests;
        total.unchanged += rate.unchanged;
        total.repeated += rate.repeated;
    }
    Ok(total)
}

/// Runs one session after another, until `time` has passed since `start`.
fn run_sessions(
    mut client: IpmiLoadClient,
    change: bool,
    start: Instant,
    time: Duration,
) -> Result<SessionRate> {
    let mut rate = SessionRate::default();
    let mut wants_on = false;
    while start.elapsed() < time {
        let control = if wants_on { ControlAction::PowerUp } else { ControlAction::PowerDown };
        let reports_on = client.session(change.then_some(control))?;
        rate.sessions += 1;
        rate.unchanged += u64::from(change && reports_on != wants_on);
        wants_on = !wants_on;
    }
    rate.requests = client.requests;
    rate.repeated = client.repeated;
    Ok(rate)
}
