//! Runs the agents and tries the addresses for `fencelab check --probe`. It reaches real devices.

use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream, ToSocketAddrs, UdpSocket};
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::Context;
use fencelab_check::{AgentAnswer, AgentRequest, ContactError, ProbeHost, Transport};
use fencelab_host::command::{self, RunningCommand};
use fencelab_host::terminal::harmless_lines;
use fencelab_suites::StopHandle;
use fencelab_wire::tls;
use nix::mount::{MsFlags, mount};
use nix::sched::{CloneFlags, unshare};

/// The time limit of the whole probe.
const PROBE_TIME: Duration = Duration::from_secs(15 * 60);
/// How long an address may take to answer.
const CONTACT_TIME: Duration = Duration::from_secs(5);
const STORED_SECRETS: &str = "/var/lib/pacemaker/lrm/secrets";
const SYSTEM_LOG: &str = "/dev/log";

/// Get Channel Authentication Capabilities, outside a session (IPMI 2.0, 22.13).
const IPMI_QUESTION: &[u8] = b"\x06\x00\xff\x07\0\0\0\0\0\0\0\0\0\x09\x20\x18\xc8\x81\x00\x38\x0e\x04\x35";
/// A request without a user, which an SNMPv3 agent answers with its engine (RFC 3414, section 4).
const SNMP_QUESTION: &[u8] =
    b"\x30\x38\x02\x01\x03\x30\x0e\x02\x01\x01\x02\x03\x00\xff\xe3\x04\x01\x04\x02\x01\x03\
    \x04\x10\x30\x0e\x04\x00\x02\x01\x00\x02\x01\x00\x04\x00\x04\x00\x04\x00\
    \x30\x11\x04\x00\x04\x00\xa0\x0b\x02\x01\x01\x02\x01\x00\x02\x01\x00\x30\x00";

/// This machine, as the place from which devices are asked.
pub(super) struct ThisMachine {
    stop: StopHandle,
    deadline: std::cell::OnceCell<Instant>,
}

impl ThisMachine {
    pub(super) fn new(stop: StopHandle) -> Self {
        Self { stop, deadline: std::cell::OnceCell::new() }
    }

    fn check_time(&self) -> Result<(), String> {
        if self.stop.is_requested() {
            return Err("the probe was interrupted".to_owned());
        }
        if Instant::now() >= *self.deadline.get_or_init(|| Instant::now() + PROBE_TIME) {
            return Err(format!("the probe has reached its limit of {} minutes", PROBE_TIME.as_secs() / 60));
        }
        Ok(())
    }
}

impl ProbeHost for ThisMachine {
    fn name(&self) -> String {
        nix::sys::utsname::uname()
            .map_or("this machine".into(), |it| it.nodename().to_string_lossy().into_owned())
    }

    fn announce(&self, text: &str) {
        eprintln!("{}", harmless_lines(text));
    }

    fn run_agent(&self, request: &AgentRequest) -> Result<AgentAnswer, String> {
        self.check_time()?;
        let program = super::rehearsal::installed(&request.agent).ok_or("its agent is not installed here")?;
        let mut agent = Command::new(program);
        agent
            .env_clear()
            .env("PATH", "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin")
            .current_dir("/");
        agent.envs(std::env::var_os("HOME").map(|home| ("HOME", home)));

        let running = if request.is_verbose {
            start_without_system_log(&mut agent, &request.input)
        } else {
            // For Pacemaker, agents lift their own timeouts.
            command::start(agent.env("PCMK_service", "pacemaker-fenced"), request.input.as_bytes())
        };
        let running = running.map_err(|error| format!("{error:#}"))?;
        let ended = running.end_when(|elapsed| elapsed >= request.limit || self.check_time().is_err());
        if ended.code.is_none() {
            self.check_time()?;
        }
        Ok(AgentAnswer {
            code: ended.code,
            output: String::from_utf8_lossy(&ended.output).into_owned(),
            errors: ended.errors,
        })
    }

    fn file_mode(&self, path: &str) -> Option<u32> {
        match std::fs::metadata(path) {
            Ok(file) => Some(file.mode()),
            // A file that we may not look at can still be right for Pacemaker.
            Err(error) => (error.kind() == io::ErrorKind::PermissionDenied).then_some(0o700),
        }
    }

    fn stored_secret(&self, device: &str, option: &str) -> Option<String> {
        if [device, option].iter().any(|name| name.contains('/') || name.starts_with('.')) {
            return None;
        }
        let text = std::fs::read_to_string(Path::new(STORED_SECRETS).join(device).join(option)).ok()?;
        Some(text.trim_end().to_owned())
    }

    fn contact(&self, host: &str, port: u16, transport: Transport) -> Result<(), ContactError> {
        let mut result = Err(ContactError::UnknownName);
        for address in (host, port).to_socket_addrs().into_iter().flatten() {
            result = match transport {
                Transport::Tcp => connect(address).map(drop),
                Transport::Tls => connect(address).and_then(|stream| shake_hands(stream, host)),
                Transport::Ssh => connect(address).and_then(read_ssh_greeting),
                Transport::Ipmi => ask(address, IPMI_QUESTION),
                Transport::Snmp => ask(address, SNMP_QUESTION),
            };
            if matches!(result, Ok(()) | Err(ContactError::Certificate(_))) {
                break;
            }
        }
        result
    }
}

/// Starts a verbose agent, which would write the passwords that it sends to the system's log. That takes root.
fn start_without_system_log(agent: &mut Command, input: &str) -> anyhow::Result<RunningCommand> {
    if !Path::new(SYSTEM_LOG).exists() {
        return command::start(agent, input.as_bytes());
    }

    // Only this thread and its child get the new mounts.
    let start = || {
        unshare(CloneFlags::CLONE_NEWNS)
            .context("only root can keep a verbose agent from the system's log")?;
        mount(None::<&str>, "/", None::<&str>, MsFlags::MS_REC | MsFlags::MS_PRIVATE, None::<&str>)?;
        mount(Some("/dev/null"), SYSTEM_LOG, None::<&str>, MsFlags::MS_BIND, None::<&str>)?;
        command::start(agent, input.as_bytes())
    };
    std::thread::scope(|scope| scope.spawn(start).join())
        .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
}

fn contact_error(error: &io::Error) -> ContactError {
    if error.kind() == io::ErrorKind::ConnectionRefused {
        ContactError::Refused
    } else {
        ContactError::Silent
    }
}

fn connect(address: SocketAddr) -> Result<TcpStream, ContactError> {
    TcpStream::connect_timeout(&address, CONTACT_TIME).map_err(|error| contact_error(&error))
}

/// Sends a datagram, and waits for any answer. It is sent twice, because one may be lost.
fn ask(address: SocketAddr, question: &[u8]) -> Result<(), ContactError> {
    let exchange = || -> io::Result<()> {
        let socket = UdpSocket::bind(if address.is_ipv4() { "0.0.0.0:0" } else { "[::]:0" })?;
        socket.connect(address)?;
        socket.set_read_timeout(Some(CONTACT_TIME / 2))?;
        socket.send(question)?;
        socket.recv(&mut [0; 1500]).map(drop)
    };
    exchange().or_else(|_| exchange()).map_err(|error| contact_error(&error))
}

fn read_ssh_greeting(mut stream: TcpStream) -> Result<(), ContactError> {
    let mut start = [0; 4];
    let read = stream.set_read_timeout(Some(CONTACT_TIME)).and_then(|()| stream.read_exact(&mut start));
    read.map_err(|_| ContactError::Silent)?;
    if start == *b"SSH-" { Ok(()) } else { Err(ContactError::Refused) }
}

fn shake_hands(mut stream: TcpStream, host: &str) -> Result<(), ContactError> {
    let mut handshake = || -> anyhow::Result<()> {
        let mut roots = rustls::RootCertStore::empty();
        roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
        let builder = rustls::ClientConfig::builder_with_provider(tls::provider())
            .with_safe_default_protocol_versions()?;
        let mut session = tls::connect(
            builder.with_root_certificates(roots).with_no_client_auth(),
            host.to_owned().try_into()?,
        )?;

        stream.set_read_timeout(Some(CONTACT_TIME))?;
        let mut buffer = [0; 4096];
        while session.is_handshaking() {
            stream.write_all(&session.output())?;
            let length = stream.read(&mut buffer)?;
            anyhow::ensure!(length > 0, "the device has closed the connection");
            session.receive(&buffer[..length], &mut Vec::new())?;
        }
        Ok(())
    };
    handshake().map_err(|error| match error.to_string().split_once("invalid peer certificate: ") {
        // rustls has no words for this error.
        Some((_, reason)) if reason.contains("CaUsedAsEndEntity") => {
            ContactError::Certificate("it has signed itself".to_owned())
        }
        Some((_, "UnknownIssuer")) => ContactError::Certificate("its authority is unknown".to_owned()),
        Some((_, reason)) => ContactError::Certificate(reason.to_owned()),
        None => ContactError::Silent,
    })
}
