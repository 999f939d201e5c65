//! HTTP, plain or inside TLS. It is relayed as messages, so that the device gets its own name and its links lead to the recorder.
//!
//! The transcript has the dialogue as the client saw it. Its links therefore lead to the recorded `Host`, and a replay can move them.

use std::io;

use fencelab_transcript::{Map, Side};
use fencelab_wire::http::Response;
use fencelab_wire::http::relay::{RelayAction, RelayProblem};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::DeviceAddress;
use super::recording::{RefusedServer, ReporterFactory, StreamReporter};
use super::web_proxy::{FORBIDDEN, WebRoute};

/// The most bytes that are read at once.
const READ_BYTES: usize = 16_384;

/// The connection to one side, with or without TLS.
pub(super) trait HttpTransport {
    /// Returns the next bytes, or none at the end. Nothing is lost if it is cancelled.
    async fn receive(&mut self) -> Vec<u8>;

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Closes the sending direction. Returns whether the other side may still answer.
    async fn finish(&mut self) -> bool;
}

impl HttpTransport for TcpStream {
    async fn receive(&mut self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(READ_BYTES);
        // A broken connection has ended, too.
        let _ = self.read_buf(&mut bytes).await;
        bytes
    }

    async fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.write_all(bytes).await
    }

    async fn finish(&mut self) -> bool {
        self.shutdown().await.is_ok()
    }
}

/// Relays one connection without TLS to its end.
pub(super) async fn relay_plain(
    mut client: TcpStream,
    device: TcpStream,
    address: &DeviceAddress,
    reporters: ReporterFactory,
) {
    // A device may close the connection, or speak, before the client has sent anything.
    let has_client_begun = tokio::select! {
        biased;
        _ = client.readable() => true,
        _ = device.readable() => false,
    };
    let route = if has_client_begun {
        WebRoute::accept(&mut client, address, false, &reporters).await
    } else {
        WebRoute::direct(&client, address, false)
    };

    if let Some(route) = route {
        relay(client, device, &route, reporters.open(Map::new())).await;
    }
}

/// Relays one connection to its end.
pub(super) async fn relay(
    mut client: impl HttpTransport,
    mut device: impl HttpTransport,
    route: &WebRoute<'_>,
    reporter: StreamReporter,
) {
    let mut relay = route.new_relay();
    let mut has_client_ended = false;
    loop {
        let (side, bytes) = tokio::select! {
            bytes = client.receive(), if !has_client_ended => (Side::Agent, bytes),
            bytes = device.receive() => (Side::Device, bytes),
        };
        let outputs = match (side, bytes.is_empty()) {
            (Side::Agent, false) => relay.client_sent(&bytes),
            (Side::Agent, true) => relay.client_ended(),
            (Side::Device, false) => relay.device_sent(&bytes),
            (Side::Device, true) => break,
        };
        if let Err(why) = pass(outputs, &mut client, &mut device, route, &reporter).await {
            reporter.refuse_server(why);
            let _ = client.send(FORBIDDEN).await;
            has_client_ended = true;
            break;
        }
        if bytes.is_empty() {
            has_client_ended = true;
            if !device.finish().await {
                break;
            }
        }
    }
    // No request is passed on any more, so none can be refused.
    let _ = pass(relay.device_ended(), &mut client, &mut device, route, &reporter).await;
    client.finish().await;
    reporter.close(if has_client_ended { Side::Agent } else { Side::Device }, Map::new());
}

/// Performs the actions, up to a request for another host. The error describes that host.
async fn pass(
    outputs: Vec<RelayAction>,
    client: &mut impl HttpTransport,
    device: &mut impl HttpTransport,
    route: &WebRoute<'_>,
    reporter: &StreamReporter,
) -> Result<(), RefusedServer> {
    for output in outputs {
        // If a side has gone, reading from it shows that after its last bytes.
        let _ = match output {
            RelayAction::ToDevice { original, bytes } => {
                reporter.record_bytes(Side::Agent, &route.direct_request(original)?);
                device.send(&route.direct_request(bytes)?).await
            }
            RelayAction::ToClient(bytes) => {
                reporter.record_bytes(Side::Device, &bytes);
                client.send(&bytes).await
            }
            // The device did not send this, so it is not recorded.
            RelayAction::Continue => client.send(Response::CONTINUE).await,
            RelayAction::Problem(problem) => {
                reporter.warn(warning(&problem));
                continue;
            }
        };
    }
    Ok(())
}

fn warning(problem: &RelayProblem) -> String {
    match problem {
        RelayProblem::OtherHost(_) => format!(
            "{problem}, so requests that follow such a link are not recorded; if that host is the device, \
             use its name in --device"
        ),
        _ => format!(
            "{problem}, so it was passed on with its links unchanged; requests that follow a link to the device are not recorded"
        ),
    }
}
