//! The real world: sockets and serial lines, the system's clock and random source, `/bin/sh`.

mod call_back;
mod datagrams;
mod serial;
#[cfg(feature = "ssh")]
mod ssh;
mod tcp;
#[cfg(feature = "tls")]
mod tls;
#[cfg(feature = "tls")]
mod trust;

use std::{
    fs::{File, OpenOptions},
    io::{self, ErrorKind, Read, Write},
    net::{SocketAddr, SocketAddrV4, ToSocketAddrs},
    os::fd::AsFd,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use nix::poll::{PollFd, PollFlags, ppoll};
use rustix::io::Errno;

use crate::{
    AddressFamily, DatagramLink, LinkError, LinkTarget, LogLevel, StreamLink, StreamTransport, World,
    port_server, telnet::TelnetStream,
};
use datagrams::LiveDatagrams;
use tcp::TcpLink;

pub use serial::SerialPort;
#[cfg(feature = "tls")]
pub use trust::checking_client;

#[cfg(feature = "ssh")]
pub use russh::keys::PrivateKey;
#[cfg(feature = "ssh")]
pub use ssh::private_key;

/// The number of bytes that [`World::read_key`] reads of a file.
const KEY_BYTES_MAX: u64 = 4096;

/// A function that receives log lines.
type LogSink = Box<dyn FnMut(LogLevel, &str)>;

/// The [`World`] of an agent that runs against a real device.
pub struct LiveWorld {
    origin: Instant,
    random: Option<File>,
    sink: LogSink,
}

impl LiveWorld {
    /// Creates a world whose clock starts now and whose log lines go to `sink`.
    pub fn new(sink: impl FnMut(LogLevel, &str) + 'static) -> Self {
        Self { origin: Instant::now(), random: None, sink: Box::new(sink) }
    }

    /// Creates a world that discards its log. The agent's outcome still holds what a user would see.
    pub fn quiet() -> Self {
        Self::new(|_, _| ())
    }
}

impl World for LiveWorld {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn sleep(&mut self, time: Duration) {
        std::thread::sleep(time);
    }

    fn random(&mut self, buf: &mut [u8]) {
        if self.random.is_none() {
            self.random = File::open("/dev/urandom").ok();
        }
        let filled = self.random.as_mut().is_some_and(|file| file.read_exact(buf).is_ok());
        if !filled {
            fill_from_hasher(buf);
        }
    }

    fn datagrams(&mut self, target: &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError> {
        Ok(Box::new(LiveDatagrams::open(target, self.origin)?))
    }

    fn stream(
        &mut self,
        target: &LinkTarget,
        way: &StreamTransport,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        match way {
            StreamTransport::Tcp => Ok(Box::new(TcpLink::open(target, self.origin, until)?)),
            #[cfg(feature = "tls")]
            StreamTransport::Tls { is_checked } => {
                Ok(Box::new(tls::TlsLink::open(target, *is_checked, self.origin, until)?))
            }
            #[cfg(not(feature = "tls"))]
            StreamTransport::Tls { .. } => Err(unsupported(target, "this program was built without TLS")),
            StreamTransport::Telnet => {
                Ok(Box::new(TelnetStream::open(TcpLink::open(target, self.origin, until)?)?))
            }
            #[cfg(feature = "ssh")]
            StreamTransport::Ssh(login) => {
                let (link, host_key) = ssh::SshLink::open(target, login, self.origin, until)?;
                self.log(
                    LogLevel::Info,
                    &format!("{target} shows the host key {host_key}; it is not checked"),
                );
                Ok(Box::new(link))
            }
            #[cfg(not(feature = "ssh"))]
            StreamTransport::Ssh(_) => Err(unsupported(target, "this program was built without SSH")),
            StreamTransport::Serial(line) => {
                Ok(Box::new(serial::SerialStream::open(target, line, self.origin)?))
            }
            StreamTransport::PortServer(line) => {
                let link = TcpLink::open(target, self.origin, until)?;
                Ok(Box::new(port_server::open(link, target, line, until)?))
            }
        }
    }

    fn call_back(
        &mut self,
        group: &LinkTarget,
        request: &dyn Fn(SocketAddrV4) -> Vec<u8>,
        period: Duration,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        let socket = call_back::wait(group, request, period, self.origin + until)?;
        Ok(Box::new(
            TcpLink::from_socket(socket, group, self.origin).map_err(|error| from_io(group, &error))?,
        ))
    }

    fn read_key(&mut self, path: &str) -> Result<Vec<u8>, LinkError> {
        let mut key = Vec::new();
        let read = File::open(path).and_then(|file| file.take(KEY_BYTES_MAX).read_to_end(&mut key));
        read.map(|_| key).map_err(|error| LinkError::File { path: path.to_owned(), why: error.to_string() })
    }

    fn run_script(&mut self, command: &str) -> Result<String, LinkError> {
        let failed = |why: String| LinkError::Script { why };
        let output = Command::new("/bin/sh")
            .args(["-c", command])
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .output()
            .map_err(|error| failed(format!("cannot run /bin/sh: {error}")))?;
        let text =
            String::from_utf8(output.stdout).map_err(|_| failed("its output is not UTF-8".to_owned()))?;
        let text = text.trim_end();
        if text.is_empty() && !output.status.success() {
            return Err(failed(format!("it failed ({}) and printed nothing", output.status)));
        }
        Ok(text.to_owned())
    }

    fn log(&mut self, level: LogLevel, line: &str) {
        (self.sink)(level, line);
    }

    fn append_file(&mut self, path: &str, line: &str) -> Result<(), LinkError> {
        let write = || -> io::Result<()> {
            let mut file = OpenOptions::new().create(true).append(true).open(path)?;
            file.write_all(format!("{line}\n").as_bytes())
        };
        write().map_err(|error| LinkError::File { path: path.to_owned(), why: error.to_string() })
    }
}

/// Resolves a target to its addresses of the allowed family.
fn addresses(target: &LinkTarget) -> Result<Vec<SocketAddr>, LinkError> {
    let name_error = |why: String| LinkError::Name { target: target.clone(), why };
    let resolved = (target.host.as_str(), target.port)
        .to_socket_addrs()
        .map_err(|error| name_error(error.to_string()))?;
    let addresses: Vec<SocketAddr> = resolved.filter(|address| is_allowed(target.family, address)).collect();
    if addresses.is_empty() {
        return Err(name_error(match target.family {
            AddressFamily::Any => "no address".to_owned(),
            AddressFamily::V4 => "no IPv4 address".to_owned(),
            AddressFamily::V6 => "no IPv6 address".to_owned(),
        }));
    }
    Ok(addresses)
}

#[cfg(not(all(feature = "ssh", feature = "tls")))]
fn unsupported(target: &LinkTarget, why: &str) -> LinkError {
    LinkError::Unsupported { target: target.clone(), why: why.to_owned() }
}

/// Waits until a socket or a port can be read or written. Returns false on a timeout. If `until` has passed,
/// it checks once.
///
/// Socket timeouts are not used because they count whole ticks of the system's clock, 4 to 10 ms each.
/// The virtual clock cannot govern them either, nor the poll of rustix, which bypasses the C library.
fn is_ready(descriptor: &impl AsFd, events: PollFlags, until: Instant) -> Result<bool, Errno> {
    loop {
        let left = until.saturating_duration_since(Instant::now());
        match ppoll(&mut [PollFd::new(descriptor.as_fd(), events)], Some(left.into()), None) {
            Ok(ready) => return Ok(ready > 0),
            Err(nix::Error::EINTR) => {}
            Err(errno) => return Err(Errno::from_raw_os_error(errno as i32)),
        }
    }
}

/// Returns whether an error only means that nothing has arrived yet.
fn is_no_data_yet(kind: ErrorKind) -> bool {
    matches!(kind, ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted)
}

fn is_allowed(family: AddressFamily, address: &SocketAddr) -> bool {
    match family {
        AddressFamily::Any => true,
        AddressFamily::V4 => address.is_ipv4(),
        AddressFamily::V6 => address.is_ipv6(),
    }
}

fn from_io(target: &LinkTarget, error: &io::Error) -> LinkError {
    let target = target.clone();
    match error.kind() {
        ErrorKind::ConnectionRefused => LinkError::Refused { target },
        ErrorKind::HostUnreachable | ErrorKind::NetworkUnreachable | ErrorKind::NetworkDown => {
            LinkError::Unreachable { target, why: error.to_string() }
        }
        _ => LinkError::Io { target, why: error.to_string() },
    }
}

/// Fills a buffer where `/dev/urandom` is missing. The keys of the standard library's hashers also come from
/// the system.
fn fill_from_hasher(buf: &mut [u8]) {
    use std::hash::{BuildHasher, Hasher, RandomState};
    for chunk in buf.chunks_mut(8) {
        let bytes = RandomState::new().build_hasher().finish().to_le_bytes();
        for (to, from) in chunk.iter_mut().zip(bytes) {
            *to = from;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn scripts_give_their_output_without_its_end() {
        let mut world = LiveWorld::quiet();
        assert_eq!(world.run_script("printf ' a b \\n\\n'").as_deref(), Ok(" a b"));
        let error = world.run_script("exit 3; echo hidden").unwrap_err().to_string();
        assert!(error.contains("printed nothing") && !error.contains("hidden"), "{error}");
    }

    #[test]
    fn random_is_random() {
        let mut a = [0; 16];
        let mut b = [0; 16];
        let mut world = LiveWorld::quiet();
        world.random(&mut a);
        world.random(&mut b);
        assert_ne!(a, b);
        fill_from_hasher(&mut a);
        fill_from_hasher(&mut b);
        assert_ne!(a, b);
    }
}
