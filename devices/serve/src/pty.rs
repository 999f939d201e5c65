//! Serves a serial line on a pseudo-terminal, which any terminal program can open by its path like a serial
//! port.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::Arc;

use fencelab_base::pty::PtyEvent;
use fencelab_wire::serial::Line;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinHandle;

use crate::handle::DeviceHandle;
use crate::stream::StreamPump;
use fencelab_devices::spec::FaceTransport;

/// The address that stands for the client of the terminal.
const TERMINAL_PEER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 1);

/// One serial endpoint of a device on a pseudo-terminal. Dropping it closes the terminal.
#[derive(Debug)]
pub struct PtyEndpoint {
    /// The path that clients open.
    pub path: PathBuf,
    /// The device.
    pub device: DeviceHandle,
    /// The index of the endpoint.
    pub face: usize,
    task: JoinHandle<()>,
    /// Each request is answered when the device has all input up to then.
    catch_ups: mpsc::UnboundedSender<oneshot::Sender<()>>,
}

impl PtyEndpoint {
    /// Serves the endpoint with index `face`. Needs a tokio runtime.
    ///
    /// # Errors
    /// The endpoint is not a serial line, or the system has no more pseudo-terminals.
    pub fn share(device: &DeviceHandle, face: usize) -> io::Result<Self> {
        let spec = std::sync::Arc::clone(device.lock().spec());
        let serial = spec.faces.get(face).filter(|face| face.transport() == FaceTransport::Serial);
        let Some(line) = serial.and_then(|face| face.line()) else {
            return Err(io::Error::new(io::ErrorKind::Unsupported, "this endpoint is not a serial line"));
        };
        let terminal = fencelab_base::pty::Pty::open(line.speed)?;
        let path = terminal.path().to_owned();
        let pump = StreamPump::new(device, face);
        let (catch_ups, requests) = mpsc::unbounded_channel();
        let task = tokio::spawn(async move {
            tokio::select! { () = serve(terminal, line, Arc::clone(&pump), requests) => {} () = pump.run() => {} }
        });
        Ok(Self { path, device: device.clone(), face, task, catch_ups })
    }

    /// Waits until the device has got all that its clients have written so far.
    pub async fn catch_up(&self) {
        let (done, is_done) = oneshot::channel();
        let _ = self.catch_ups.send(done);
        let _ = is_done.await;
    }
}

impl Drop for PtyEndpoint {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Serves each client that opens the terminal. Never returns.
async fn serve(
    terminal: fencelab_base::pty::Pty,
    line: Line,
    pump: Arc<StreamPump>,
    mut catch_ups: mpsc::UnboundedReceiver<oneshot::Sender<()>>,
) {
    let mut output: Option<mpsc::UnboundedReceiver<Vec<u8>>> = None;
    let mut unwritten: Vec<u8> = Vec::new();
    loop {
        let mut catch_up = None;
        let events = tokio::select! {
            Some(done) = catch_ups.recv() => {
                catch_up = Some(done);
                Ok(terminal.take_waiting())
            }
            events = terminal.next(true) => events,
            written = terminal.write(&unwritten), if !unwritten.is_empty() => {
                written.map(|length| drop(unwritten.drain(..length))).map(|()| Vec::new())
            }
            piece = next(&mut output), if unwritten.is_empty() => {
                match piece {
                    Some(piece) => unwritten = piece,
                    None => output = None,
                }
                Ok(Vec::new())
            }
        };
        let events = match events {
            Ok(events) => events,
            Err(error) => {
                tracing::debug!(%error, "a terminal has ended");
                return;
            }
        };
        for event in events {
            match event {
                PtyEvent::Came => {
                    pump.set_client_line(client_line(&terminal, line));
                    output = Some(pump.connect(TERMINAL_PEER, None));
                }
                PtyEvent::Went => {
                    pump.feed(TERMINAL_PEER, &[]);
                    (output, unwritten) = (None, Vec::new());
                }
                PtyEvent::Bytes(bytes) => {
                    pump.set_client_line(client_line(&terminal, line));
                    pump.feed_in_portions(TERMINAL_PEER, &bytes).await;
                }
            }
        }
        if let Some(done) = catch_up {
            let _ = done.send(());
        }
    }
}

/// Returns the line settings of the client's end.
fn client_line(terminal: &fencelab_base::pty::Pty, line: Line) -> Option<Line> {
    terminal.speed().map(|speed| Line { speed, ..line })
}

/// Waits for the next chunk of output, if there is a client.
async fn next(output: &mut Option<mpsc::UnboundedReceiver<Vec<u8>>>) -> Option<Vec<u8>> {
    match output {
        Some(output) => output.recv().await,
        None => std::future::pending().await,
    }
}
