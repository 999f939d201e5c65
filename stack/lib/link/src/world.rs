//! The traits through which an agent reaches everything outside itself.

use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::BorrowedFd;
use std::time::Duration;

use crate::{LinkError, LinkTarget, StreamLink, StreamTransport};

/// The severity of a log line.
#[derive(Clone, Copy, Debug, Eq, Hash, Ord, PartialEq, PartialOrd)]
pub enum LogLevel {
    /// The action failed, or a part of it.
    Error,
    /// Something is not as it should be.
    Warning,
    /// A step of the action.
    Info,
    /// The messages that are exchanged.
    Debug,
}

impl LogLevel {
    /// Returns the name as it is printed.
    pub fn name(self) -> &'static str {
        match self {
            Self::Error => "ERROR",
            Self::Warning => "WARNING",
            Self::Info => "INFO",
            Self::Debug => "DEBUG",
        }
    }
}

/// The environment of an agent: its clock, random source, links, scripts, files and log.
pub trait World {
    /// Returns the time since the start of the run.
    fn now(&self) -> Duration;

    /// Waits.
    fn sleep(&mut self, time: Duration);

    /// Fills `buf` with random bytes (session identifiers, challenges).
    fn random(&mut self, buf: &mut [u8]);

    /// Opens a datagram link. Nothing is sent, so a silent or absent device shows only later.
    ///
    /// # Errors
    /// The name does not resolve, or the host cannot be reached.
    fn datagrams(&mut self, target: &LinkTarget) -> Result<Box<dyn DatagramLink>, LinkError>;

    /// Opens a stream, and gives up at `until` on this world's clock. Over SSH that includes the login.
    ///
    /// # Errors
    /// The name does not resolve, nothing listens, the host cannot be reached, or the login is refused. The
    /// default implementation reports that streams are unsupported.
    fn stream(
        &mut self,
        target: &LinkTarget,
        way: &StreamTransport,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        let _ = (way, until);
        Err(LinkError::Unsupported { target: target.clone(), why: "no streams in this world".to_owned() })
    }

    /// Sends a request to a multicast group once in each `period`, until a device connects to the address
    /// that `request` was given. The default implementation has no multicast: it connects to `group` itself
    /// and sends the request there.
    ///
    /// # Errors
    /// No device has connected by `until`.
    fn call_back(
        &mut self,
        group: &LinkTarget,
        request: &dyn Fn(SocketAddrV4) -> Vec<u8>,
        period: Duration,
        until: Duration,
    ) -> Result<Box<dyn StreamLink>, LinkError> {
        let _ = period;
        let mut stream = self.stream(group, &StreamTransport::Tcp, until)?;
        stream.send(&request(SocketAddrV4::new(Ipv4Addr::LOCALHOST, group.port)))?;
        Ok(stream)
    }

    /// Reads the first 4,096 bytes of a file with a shared key.
    ///
    /// # Errors
    /// The file cannot be read. The default implementation has no files, and always fails.
    fn read_key(&mut self, path: &str) -> Result<Vec<u8>, LinkError> {
        Err(LinkError::File { path: path.to_owned(), why: "there are no files in this world".to_owned() })
    }

    /// Runs a command of the user in a shell, and returns its output without trailing white space.
    ///
    /// # Errors
    /// The command cannot be run, or fails without output. The error holds neither the command nor its
    /// output.
    fn run_script(&mut self, command: &str) -> Result<String, LinkError>;

    /// Logs a line, which must not hold a secret.
    fn log(&mut self, level: LogLevel, line: &str);

    /// Returns whether the run has been cancelled, and should soon end with a failure. An agent asks this
    /// before it polls again, so that even a run without limits ends. A real caller kills the process
    /// instead.
    fn cancelled(&self) -> bool {
        false
    }

    /// Appends a line to a file, such as the debug file of an agent. A missing file is created.
    ///
    /// # Errors
    /// The file cannot be written. The default implementation has no files, and always fails.
    fn append_file(&mut self, path: &str, line: &str) -> Result<(), LinkError> {
        let _ = line;
        Err(LinkError::File { path: path.to_owned(), why: "there are no files in this world".to_owned() })
    }
}

/// A datagram link to one target.
pub trait DatagramLink {
    /// Returns the time since the start of the run, on the clock of the [`World`] that made this link.
    fn now(&self) -> Duration;

    /// Sends one datagram.
    ///
    /// # Errors
    /// [`LinkError::Refused`] may concern an earlier datagram, because the system reports it late.
    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError>;

    /// Waits for a datagram until `until` on the clock of the [`World`]. Returns `None` on a timeout.
    ///
    /// # Errors
    /// [`LinkError::Refused`] if the host reports that nothing listens, or another error of the socket.
    fn receive(&mut self, until: Duration) -> Result<Option<Vec<u8>>, LinkError>;

    /// Returns a descriptor that becomes readable when a silence ends, if the link has one. With it, a caller
    /// can wait for the link and for something else at once.
    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}
