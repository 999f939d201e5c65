//! A connection of fencelab's own to a device that has proved who it is, so that it may get a password.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use fencelab_link::{LinkError, LinkTarget, ReadResult, StreamLink};
use fencelab_wire::tls::{AuthorityId, ServerCertificate};
use tokio::net::TcpStream;
use tokio::runtime::{Builder, Runtime};
use tokio::time::timeout;

use super::client_offer::ClientOffer;
use super::{DeviceAddress, DeviceSide, HANDSHAKE_TIMEOUT, HttpTransport, connect};
use crate::link::TrustSource;

pub(crate) struct CheckedLink {
    side: DeviceSide,
    runtime: Runtime,
    target: LinkTarget,
    /// The time from which the caller counts.
    origin: Instant,
}

impl CheckedLink {
    /// Connects to a device whose certificate is in one of these files, or is valid by one of them. `now` is the caller's time.
    pub(crate) fn open(
        address: &DeviceAddress,
        authorities: &[PathBuf],
        now: Duration,
    ) -> Result<Self, LinkError> {
        let origin = Instant::now().checked_sub(now).unwrap_or_else(Instant::now);
        let host = address.name.clone().unwrap_or_else(|| address.socket.ip().to_string());
        let target = LinkTarget::new(host, address.socket.port());
        let failure = |why: String| LinkError::Io { target: target.clone(), why };

        let runtime =
            Builder::new_current_thread().enable_all().build().map_err(|it| failure(it.to_string()))?;
        let side = runtime.block_on(connect_checked(address, authorities)).map_err(failure)?;
        Ok(Self { side, runtime, target, origin })
    }
}

async fn connect_checked(address: &DeviceAddress, authorities: &[PathBuf]) -> Result<DeviceSide, String> {
    let socket = timeout(HANDSHAKE_TIMEOUT, TcpStream::connect(address.socket)).await;
    let socket = socket.map_err(|_| "it does not answer".to_owned())?.map_err(|error| error.to_string())?;
    let sources = authorities
        .iter()
        .map(|file| TrustSource { file: file.clone(), stand_ins: vec![AuthorityId::default()] });
    let device = connect(socket, address, &ClientOffer::everything(), None, &Vec::from_iter(sources)).await?;

    let flaw = match device.standing.kind() {
        ServerCertificate::Valid => return Ok(device.side),
        _ if device.standing.is_listed => return Ok(device.side),
        ServerCertificate::OtherName => "is for another name",
        ServerCertificate::Untrusted | ServerCertificate::Expired => {
            "has expired, or no authority that you trust has signed it"
        }
    };
    Err(format!(
        "its certificate {flaw}, so fencelab sent no password. Name the device's authority or its own certificate with \
         --trust FILE. `openssl s_client -connect {} </dev/null | openssl x509 >FILE` saves that certificate",
        address.socket
    ))
}

impl StreamLink for CheckedLink {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        let sent = match &mut self.side {
            DeviceSide::Rustls(side) => self.runtime.block_on(side.send(bytes)),
            DeviceSide::Openssl(side) => self.runtime.block_on(side.send(bytes)),
        };
        sent.map_err(|error| LinkError::Io { target: self.target.clone(), why: error.to_string() })
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        let left = until.saturating_sub(self.now());
        let received = self.runtime.block_on(async {
            match &mut self.side {
                DeviceSide::Rustls(side) => timeout(left, side.receive()).await,
                DeviceSide::Openssl(side) => timeout(left, side.receive()).await,
            }
        });
        Ok(match received {
            Ok(bytes) if bytes.is_empty() => ReadResult::End,
            Ok(bytes) => ReadResult::Bytes(bytes),
            Err(_) => ReadResult::Silence,
        })
    }
}
