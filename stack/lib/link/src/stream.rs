//! Links that carry a stream of bytes: TCP, TLS, telnet, SSH, a serial line.

use std::{os::fd::BorrowedFd, path::PathBuf, time::Duration};

use fencelab_wire::{Secret, serial::Line};

use crate::LinkError;

/// The transport of a stream, with what is needed to open it.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub enum StreamTransport {
    /// Plain TCP.
    Tcp,
    /// TLS over TCP. The link encrypts, and its user sees the plain bytes.
    Tls {
        /// Whether the device must prove by its certificate that it is the target.
        is_checked: bool,
    },
    /// Telnet over TCP (RFC 854). The link negotiates and escapes, and its user sees only text.
    Telnet,
    /// A terminal session over SSH (RFC 4254 §6). The link authenticates, and its user sees what a terminal
    /// would show.
    Ssh(SshLogin),
    /// A serial line of this machine. The target's host is the path of the line, and its port is ignored.
    Serial(Line),
    /// A serial line behind a port server, which is asked to apply these settings (RFC 2217).
    PortServer(Line),
}

impl StreamTransport {
    /// Returns whether the stream ends at a serial line. Such a line sends no greeting to a new client, and
    /// closing it logs nobody out.
    #[must_use]
    pub fn is_serial_line(&self) -> bool {
        matches!(self, Self::Serial(_) | Self::PortServer(_))
    }
}

/// The user, credentials and command of an SSH session. The password is given whenever the device asks for
/// one, by any method.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct SshLogin {
    /// The user.
    pub user: String,
    /// The password, or the passphrase of the identity if there is one.
    pub password: Option<Secret>,
    /// The file of a private key. With one, no password is offered.
    pub identity: Option<PathBuf>,
    /// What to run instead of the user's shell.
    pub command: Option<String>,
}

/// The result of waiting for bytes on a stream.
#[derive(Clone, Debug, Eq, PartialEq)]
pub enum ReadResult {
    /// At least one byte. The borders between such chunks have no meaning.
    Bytes(Vec<u8>),
    /// Nothing arrived before the deadline.
    Silence,
    /// The device has closed the stream.
    End,
}

/// A byte stream to one target. Dropping it closes it.
pub trait StreamLink {
    /// Returns the time since the start of the run, on the clock of the [`World`](crate::World) that made
    /// this link.
    fn now(&self) -> Duration;

    /// Sends all these bytes. If the device has closed the stream, that shows only at the next
    /// [`receive`](Self::receive).
    ///
    /// # Errors
    /// The link fails, or accepts no bytes for a long time.
    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError>;

    /// Waits for bytes, for the end of the stream, or until `until` on the clock of the
    /// [`World`](crate::World). If `until` has passed, bytes that have already arrived are still returned.
    ///
    /// # Errors
    /// The link fails for another reason than being closed.
    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError>;

    /// Returns a descriptor that becomes readable when a silence ends, if the link has one. With it, a caller
    /// can wait for the link and for something else at once.
    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        None
    }
}

impl StreamLink for Box<dyn StreamLink> {
    fn now(&self) -> Duration {
        (**self).now()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        (**self).send(bytes)
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        (**self).receive(until)
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        (**self).descriptor()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn debug_shows_no_password() {
        let login = SshLogin { user: "u".to_owned(), password: Some("calvin".into()), ..SshLogin::default() };
        let text = format!("{:?}", StreamTransport::Ssh(login));
        assert!(!text.contains("calvin") && text.contains("***"), "{text}");
    }
}
