//! Streams over TLS.

use std::{
    io,
    net::{IpAddr, Ipv4Addr},
    os::fd::BorrowedFd,
    time::{Duration, Instant},
};

use fencelab_wire::tls::{self, TlsSession};
use rustls::{ClientConfig, Error, pki_types::ServerName};

use super::tcp::TcpLink;
use crate::{LinkError, LinkTarget, ReadResult, StreamLink};

/// A TLS connection.
pub(super) struct TlsLink {
    tcp: TcpLink,
    tls: Box<dyn TlsSession>,
    target: LinkTarget,
    /// The decrypted bytes that the caller has not received yet.
    plain: Vec<u8>,
    is_open: bool,
}

impl TlsLink {
    /// Connects and does the handshake. With `is_checked`, the device needs a certificate for the target's
    /// name that this machine trusts.
    pub(super) fn open(
        target: &LinkTarget,
        is_checked: bool,
        origin: Instant,
        until: Duration,
    ) -> Result<Self, LinkError> {
        let io = |why: String| LinkError::Io { target: target.clone(), why };
        let name = match ServerName::try_from(target.host.clone()) {
            Ok(name) => name,
            // The host is no valid server name, for example an address with a zone. The placeholder is not
            // sent.
            Err(_) if !is_checked => ServerName::from(IpAddr::from(Ipv4Addr::UNSPECIFIED)),
            Err(_) => {
                return Err(io(
                    "no certificate can have this name; without ssl_secure none is checked".to_owned()
                ));
            }
        };
        let connect = |tls| -> Result<Self, LinkError> {
            Ok(Self {
                tcp: TcpLink::open(target, origin, until)?,
                tls,
                target: target.clone(),
                plain: Vec::new(),
                is_open: true,
            })
        };
        let modern =
            config(is_checked).map_err(io::Error::other).and_then(|config| tls::connect(config, name));
        let modern = modern.map_err(|error| from_tls(target, &error))?;
        match connect(modern)?.shake_hands(until) {
            // Connect again with an older version of TLS.
            // This is no downgrade risk: whatever could force the older version could also pose as a device
            // that is not checked.
            Err(LinkError::Io { why, .. }) if !is_checked && origin.elapsed() < until => {
                let old = tls::old::connect(&target.host).map_err(|error| io(format!("{why}; {error}")))?;
                connect(old)?.shake_hands(until)
            }
            result => result,
        }
    }

    fn shake_hands(mut self, until: Duration) -> Result<Self, LinkError> {
        self.flush()?;
        while self.tls.is_handshaking() {
            let why = match self.tcp.receive(until)? {
                ReadResult::Bytes(bytes) => {
                    self.decrypt(&bytes)?;
                    continue;
                }
                ReadResult::Silence => "it does not answer in TLS in time",
                ReadResult::End => "it hangs up instead of speaking TLS",
            };
            return Err(LinkError::Io { target: self.target.clone(), why: why.to_owned() });
        }
        Ok(self)
    }

    /// Sends the pending encrypted bytes.
    fn flush(&mut self) -> Result<(), LinkError> {
        let bytes = self.tls.output();
        if bytes.is_empty() { Ok(()) } else { self.tcp.send(&bytes) }
    }

    fn decrypt(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        self.is_open =
            self.tls.receive(bytes, &mut self.plain).map_err(|error| from_tls(&self.target, &error))?;
        self.flush()
    }
}

impl StreamLink for TlsLink {
    fn now(&self) -> Duration {
        self.tcp.now()
    }

    fn descriptor(&self) -> Option<BorrowedFd<'_>> {
        self.tcp.descriptor()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        self.tls.send(bytes).map_err(|error| from_tls(&self.target, &error))?;
        self.flush()
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        while self.plain.is_empty() && self.is_open {
            match self.tcp.receive(until)? {
                ReadResult::Bytes(bytes) => self.decrypt(&bytes)?,
                other => return Ok(other),
            }
        }
        Ok(if self.plain.is_empty() {
            ReadResult::End
        } else {
            ReadResult::Bytes(std::mem::take(&mut self.plain))
        })
    }
}

impl Drop for TlsLink {
    fn drop(&mut self) {
        self.tls.close();
        drop(self.flush());
    }
}

fn config(is_checked: bool) -> Result<ClientConfig, Error> {
    if is_checked { super::trust::checking_client() } else { tls::unverified_client() }
}

fn from_tls(target: &LinkTarget, error: &io::Error) -> LinkError {
    let target = target.clone();
    match error.get_ref().and_then(|inner| inner.downcast_ref()) {
        Some(Error::InvalidCertificate(why)) => LinkError::Denied {
            target,
            why: format!("its certificate is not trusted ({why}); ssl_insecure takes any"),
        },
        Some(Error::InvalidMessage(_)) => {
            LinkError::Io { target, why: "what answers there is no TLS".to_owned() }
        }
        _ => LinkError::Io { target, why: format!("TLS: {error}") },
    }
}
