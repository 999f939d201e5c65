//! SSH. The recorder exchanges keys with each side, and passes the messages on as they are.
//!
//! The client sees the host keys of the lab, so the recorder checks that of the device. Its login, its channels and its requests go to the device, so a refusal and its
//! delay are the device's own.

mod channels;
mod client_keys;
#[cfg(any(test, feature = "fuzzing"))]
pub(in crate::proxy) mod fuzz;
mod host_keys;
mod login;
mod message;
mod signature;
mod transport;
mod waits;

use std::io;
use std::time::{Duration, Instant};

use fencelab_transcript::{Map, Side};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::recording::ReporterFactory;
use crate::link::ClientTrust;
use crate::link::console::SshIdentity;
use channels::ChannelTable;
use host_keys::{HostVerdict, KnownHostKeys};
use login::{LoginState, MessageAction};
use transport::{SshRole, SshTransport};
use waits::{DeviceWaits, SetupStep};

/// How long one side has to take the last messages of the other.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The number of buffered bytes at which a fast side has to wait for a slow one.
const BACKLOG_MAX: usize = 1 << 20;
/// The room that is made for each read.
const READ_BYTES: usize = 16_384;

const MISSING_KEY: &str = "the client offered a key that the recorder cannot read, for example one with a passphrase or in \
     ssh-agent; give --credentials a file with that key as identity=FILE, and password=PASSPHRASE";

/// Relays between one client and its device until one of them ends the connection. `accepted` is when the
/// client has connected.
pub(super) async fn relay(
    client: TcpStream,
    device: TcpStream,
    (identity, trust): (Option<SshIdentity>, ClientTrust),
    accepted: Instant,
    reporters: ReporterFactory,
) {
    let known = match KnownHostKeys::read(trust.host_keys.as_deref()) {
        Ok(known) => known,
        Err(error) => {
            return reporters.refuse(Map::new(), format!("the known host keys cannot be read: {error}"));
        }
    };
    let mut client = SshSide { socket: client, transport: SshTransport::new(SshRole::Server) };
    let mut device =
        SshSide { socket: device, transport: SshTransport::new(SshRole::Client).preferring(known.types()) };
    let mut login = LoginState::new(identity).with_key_list(trust.key_list);
    let mut channels = ChannelTable::new(reporters.clone());
    let mut waits = DeviceWaits::new(accepted);
    let (by, error) = 'relaying: loop {
        let (side, moved) = tokio::select! {
            moved = client.move_bytes() => (Side::Agent, moved),
            moved = device.move_bytes() => (Side::Device, moved),
        };
        if matches!(moved, Ok(ByteFlow::Received)) {
            waits.note(Instant::now(), side, setup_step(&device.transport, &login));
            channels.note_setup(waits.times());
        }

        for sender in [Side::Device, Side::Agent] {
            let client = &mut client.transport;
            let device = &mut device.transport;
            let (from, to) = match sender {
                Side::Device => (device, client),
                // A login with a key needs the session id of the device, so the client waits for that.
                Side::Agent if !device.is_established() => continue,
                Side::Agent => match known.judge(device.host_key()) {
                    HostVerdict::Refuse => {
                        return reporters.refuse(Map::new(), host_keys::describe_changed(device.host_key()));
                    }
                    verdict => {
                        login.withholds_passwords = verdict == HostVerdict::WithholdPasswords;
                        (client, device)
                    }
                },
            };
            // Messages wait while their receiver is far behind, unless the connection is ending and they are the last.
            let may_pass = to.output.len() < BACKLOG_MAX || moved.is_err();
            if may_pass && let Err(error) = pass(sender, from, to, &mut login, &mut channels) {
                break 'relaying (sender, error);
            }
        }
        if let Err(error) = moved {
            break (side, error);
        }
    };
    tracing::debug!(%error, ?by, "an SSH connection has ended");
    channels.close(by);
    if login.lacks_key && !login.is_accepted {
        reporters.warn(MISSING_KEY.to_owned());
    }
    if login.withholds_passwords {
        reporters.warn(host_keys::describe_changed(device.transport.host_key()));
    }
    if !device.transport.is_established() {
        reporters.refuse(Map::new(), format!("no SSH session: {error}"));
    } else if !login.is_accepted && !login.details.is_empty() {
        reporters.refuse(login.details, "nobody was let in".to_owned());
    }
    // A side that has gone needs nothing more.
    let _ = tokio::time::timeout(CLOSE_TIMEOUT, async { tokio::join!(client.close(), device.close()) }).await;
}

fn setup_step(device: &SshTransport, login: &LoginState) -> SetupStep {
    if !device.is_established() {
        return SetupStep::KeyExchange;
    }
    if login.is_accepted || !login.secrets.is_empty() { SetupStep::Login } else { SetupStep::BeforeLogin }
}

/// Passes on the messages that have arrived from one side.
fn pass(
    side: Side,
    from: &mut SshTransport,
    to: &mut SshTransport,
    login: &mut LoginState,
    channels: &mut ChannelTable,
) -> io::Result<()> {
    while let Some(message) = from.receive()? {
        let handling = match side {
            Side::Agent => login.handle_client_message(&message, [from.session_id(), to.session_id()])?,
            Side::Device => login.handle_device_message(&message)?,
        };
        if let Err(error) = channels.observe(side, &message, login) {
            // The other side may be more tolerant.
            tracing::debug!(%error, ?side, "an SSH message is passed on without being recorded");
        }
        match handling {
            MessageAction::Pass => to.send(message)?,
            MessageAction::Drop => {}
            MessageAction::Replace(message) => to.send(message.0)?,
            MessageAction::Answer(message) => from.send(message.0)?,
        }
    }
    Ok(())
}

/// The direction in which the socket of one side has moved bytes.
enum ByteFlow {
    Received,
    Sent,
}

/// The socket and the SSH transport of one side.
struct SshSide {
    socket: TcpStream,
    transport: SshTransport,
}

impl SshSide {
    /// Sends or receives some bytes. Nothing is lost if it is cancelled.
    async fn move_bytes(&mut self) -> io::Result<ByteFlow> {
        let (mut reader, mut writer) = self.socket.split();
        let SshTransport { input, output, .. } = &mut self.transport;
        input.reserve(READ_BYTES);
        let has_room = input.len() < BACKLOG_MAX;
        tokio::select! {
            read = reader.read_buf(input), if has_room => match read? {
                0 => Err(io::Error::new(io::ErrorKind::UnexpectedEof, "the connection was closed")),
                _ => Ok(ByteFlow::Received),
            },
            // After a failed write there may still be messages to read, and reading reports the end.
            written = writer.write(output), if !output.is_empty() => {
                output.drain(..written.unwrap_or(output.len()));
                Ok(ByteFlow::Sent)
            },
            else => std::future::pending().await,
        }
    }

    async fn close(mut self) -> io::Result<()> {
        self.socket.write_all(&self.transport.output).await?;
        self.socket.shutdown().await?;
        // Unread bytes would make the kernel reset the connection, and the peer would lose the last messages.
        tokio::io::copy(&mut self.socket, &mut tokio::io::sink()).await.map(drop)
    }
}
