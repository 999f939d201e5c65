//! Terminal sessions over SSH, with `russh` behind the same synchronous interface as every other link.
//!
//! The protocol runs on a small runtime inside the link, which makes progress whenever the link is used.
//! Fencing devices may be twenty years old, so old algorithms are offered too. Any host key is accepted, and
//! its fingerprint is logged so that a change can be noticed.

mod auth;

pub use auth::private_key;

use std::{
    future::{Future, poll_fn},
    pin::pin,
    sync::{Arc, Mutex},
    task::Poll,
    time::{Duration, Instant},
};

use russh::{
    ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Disconnect,
    client::{self, Msg},
    keys::{HashAlg, PublicKeyOrCertificate},
};
use tokio::{
    net::TcpStream,
    runtime::{Builder, Runtime},
    task::yield_now,
    time::timeout,
};

use super::tcp::TcpLink;
use crate::{LinkError, LinkTarget, ReadResult, SshLogin, StreamLink};

/// The terminal type that is requested. Devices know it, and its size avoids wrapped lines and most paging.
const TERMINAL: &str = "vt100";
const COLUMNS: u32 = 500;
const ROWS: u32 = 200;

/// How long a send may make no progress.
const SEND_LIMIT: Duration = Duration::from_secs(20);

/// The number of runtime turns in which data that has already arrived is read and decrypted. Each turn polls
/// the socket once.
const TURNS: u32 = 16;

/// How long disconnecting may take.
const DISCONNECT_LIMIT: Duration = Duration::from_millis(300);

/// A terminal session over SSH.
pub(super) struct SshLink {
    runtime: Runtime,
    session: client::Handle<HostKey>,
    reader: ChannelReadHalf,
    writer: ChannelWriteHalf<Msg>,
    target: LinkTarget,
    origin: Instant,
    ended: bool,
}

impl SshLink {
    /// Connects, logs in, and opens a terminal. Returns the link and the fingerprint of the host key.
    pub(super) fn open(
        target: &LinkTarget,
        login: &SshLogin,
        origin: Instant,
        until: Duration,
    ) -> Result<(Self, String), LinkError> {
        // Decrypting a key is slow, and that time must not count against the device.
        let key = auth::key(login)?;
        let socket = TcpLink::open(target, origin, until)?.into_socket();
        let io_error = |why: String| LinkError::Io { target: target.clone(), why };
        let runtime = Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(|error| io_error(error.to_string()))?;
        let host_key = HostKey::default();
        let seen_host_key = host_key.clone();
        let opened = runtime.block_on(async {
            let left = until.saturating_sub(origin.elapsed());
            let opening = async {
                let socket = TcpStream::from_std(socket).map_err(|error| io_error(error.to_string()))?;
                let session = client::connect_stream(configuration(), socket, host_key).await;
                let mut session = session.map_err(|error| io_error(format!("no SSH session: {error}")))?;
                auth::log_in(&mut session, target, login, key).await?;
                let channel = session.channel_open_session().await;
                let channel = channel.map_err(|error| io_error(format!("no terminal: {error}")))?;
                let (reader, writer) = channel.split();
                let asked = terminal(&writer, login.command.as_deref()).await;
                asked.map_err(|error| io_error(format!("no terminal: {error}")))?;
                Ok((session, reader, writer))
            };
            timeout(left, opening).await.unwrap_or_else(|_| {
                let why = "something listens, but no SSH login came about in time".to_owned();
                Err(LinkError::Unreachable { target: target.clone(), why })
            })
        });
        let (session, reader, writer) = opened?;
        let target = target.clone();
        Ok((
            Self { runtime, session, reader, writer, target, origin, ended: false },
            seen_host_key.fingerprint(),
        ))
    }
}

/// Asks for a terminal, and for a shell or a command in it.
async fn terminal(channel: &ChannelWriteHalf<Msg>, command: Option<&str>) -> Result<(), russh::Error> {
    // A device without terminals refuses the request, but still gives a shell.
    channel.request_pty(false, TERMINAL, COLUMNS, ROWS, 0, 0, &[]).await?;
    match command {
        Some(command) => channel.exec(true, command).await,
        None => channel.request_shell(true).await,
    }
}

impl StreamLink for SshLink {
    fn now(&self) -> Duration {
        self.origin.elapsed()
    }

    fn send(&mut self, bytes: &[u8]) -> Result<(), LinkError> {
        if self.ended {
            return Ok(());
        }
        let sending = self.writer.data_bytes(bytes.to_vec());
        // A closed connection shows at the next receive.
        let sent = self.runtime.block_on(async { timeout(SEND_LIMIT, sending).await });
        sent.map(drop).map_err(|_| LinkError::Io {
            target: self.target.clone(),
            why: format!("it takes no bytes for {} s", SEND_LIMIT.as_secs()),
        })
    }

    fn receive(&mut self, until: Duration) -> Result<ReadResult, LinkError> {
        while !self.ended {
            let left = until.saturating_sub(self.origin.elapsed());
            // The outer `None` is a timeout, and the inner one is the end of the channel.
            let received = if left.is_zero() {
                self.runtime.block_on(poll_message(&mut self.reader))
            } else {
                self.runtime.block_on(async { timeout(left, self.reader.wait()).await.ok() })
            };
            match received {
                None => return Ok(ReadResult::Silence),
                Some(Some(ChannelMsg::Data { data } | ChannelMsg::ExtendedData { data, .. }))
                    if !data.is_empty() =>
                {
                    return Ok(ReadResult::Bytes(data.to_vec()));
                }
                Some(Some(ChannelMsg::Eof | ChannelMsg::Close | ChannelMsg::Failure) | None) => {
                    self.ended = true
                }
                Some(Some(_)) => {}
            }
        }
        Ok(ReadResult::End)
    }
}

/// Returns a message that has already arrived, or `None` if there is none.
async fn poll_message(reader: &mut ChannelReadHalf) -> Option<Option<ChannelMsg>> {
    let mut waiting = pin!(reader.wait());
    for _ in 0..TURNS {
        let polled = poll_fn(|context| Poll::Ready(waiting.as_mut().poll(context))).await;
        if let Poll::Ready(received) = polled {
            return Some(received);
        }
        yield_now().await;
    }
    None
}

impl Drop for SshLink {
    fn drop(&mut self) {
        let session = &mut self.session;
        // Nothing can be done if the device ignores the disconnect.
        let _ = self.runtime.block_on(async {
            timeout(DISCONNECT_LIMIT, async {
                let _ = session.disconnect(Disconnect::ByApplication, "", "en").await;
                let _ = session.await;
            })
            .await
        });
    }
}

/// The SSH client handler, which accepts any host key and keeps its fingerprint.
#[derive(Clone, Default)]
struct HostKey(Arc<Mutex<String>>);

impl HostKey {
    fn fingerprint(&self) -> String {
        self.0.lock().map(|shown| shown.clone()).unwrap_or_default()
    }
}

impl client::Handler for HostKey {
    type Error = russh::Error;

    async fn check_server_key(&mut self, shown: &PublicKeyOrCertificate) -> Result<bool, russh::Error> {
        let fingerprint = match shown {
            PublicKeyOrCertificate::PublicKey { key, .. } => {
                format!("{} {}", key.algorithm(), key.fingerprint(HashAlg::Sha256))
            }
            PublicKeyOrCertificate::Certificate(certificate) => {
                let key = certificate.public_key();
                format!("{} {}", certificate.algorithm(), key.fingerprint(HashAlg::Sha256))
            }
        };
        if let Ok(mut kept) = self.0.lock() {
            *kept = fingerprint;
        }
        Ok(true)
    }
}

fn configuration() -> Arc<client::Config> {
    let mut config = client::Config::default();
    config.preferred = crate::ssh::client();
    Arc::new(config)
}
