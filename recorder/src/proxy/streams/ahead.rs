//! Connects to the device before its client does, so that the client meets a closed port as it would without the recorder.

use std::io;
use std::net::{SocketAddr, TcpStream};
use std::sync::{Arc, Mutex, mpsc};
use std::time::{Duration, Instant};

use fencelab_base::sync::lock;
use fencelab_transcript::Map;

use super::ReporterFactory;

/// The time for which a client is held up. It allows for one lost packet, after which TCP tries again a second later.
const PATIENCE: Duration = Duration::from_millis(1500);
/// A connection whose client has not come after this time is closed.
const STALE: Duration = Duration::from_secs(10);

/// How the device takes a connection.
#[derive(Debug)]
pub enum DeviceReach {
    /// It has accepted, and the recorder's next client gets that connection.
    Accepted,
    /// The connection has failed.
    Failed(io::Error),
    /// It has not answered yet.
    Silent(SilentDevice),
}

/// A connection that the device has not answered in time.
#[derive(Debug)]
pub struct SilentDevice(mpsc::Receiver<io::Result<TcpStream>>);

impl SilentDevice {
    /// Waits for the end of the attempt, and returns whether the device has accepted it after all.
    #[must_use]
    pub fn accepts_later(self) -> bool {
        matches!(self.0.recv(), Ok(Ok(_)))
    }
}

/// The connections to a device that wait for their clients.
#[derive(Clone)]
pub struct EarlyConnections {
    device: SocketAddr,
    reporters: ReporterFactory,
    waiting: Arc<Mutex<Vec<(Instant, TcpStream)>>>,
}

impl EarlyConnections {
    pub(in crate::proxy) fn new(device: SocketAddr, reporters: ReporterFactory) -> Self {
        Self { device, reporters, waiting: Arc::default() }
    }

    /// Connects to the device for a client that is about to come.
    pub fn connect(&self) -> DeviceReach {
        let (device, started, (sender, receiver)) = (self.device, Instant::now(), mpsc::channel());
        std::thread::spawn(move || drop(sender.send(TcpStream::connect(device))));

        let (why, reach) = match receiver.recv_timeout(PATIENCE) {
            Ok(Ok(stream)) => {
                lock(&self.waiting).push((started, stream));
                return DeviceReach::Accepted;
            }
            Ok(Err(error)) => (error.to_string(), DeviceReach::Failed(error)),
            Err(_) => ("it does not answer".to_owned(), DeviceReach::Silent(SilentDevice(receiver))),
        };
        let _client = self.reporters.register_client();
        self.reporters.refuse(Map::new(), format!("the device cannot be reached: {why}"));
        reach
    }

    /// Returns the connection for a client that has just come, and the time at which it was begun.
    pub(super) async fn take(&self) -> io::Result<(Instant, tokio::net::TcpStream)> {
        let early = {
            let mut waiting = lock(&self.waiting);
            waiting.retain(|(started, _)| started.elapsed() < STALE);
            (!waiting.is_empty()).then(|| waiting.remove(0))
        };
        let Some((started, stream)) = early else {
            return Ok((Instant::now(), tokio::net::TcpStream::connect(self.device).await?));
        };
        stream.set_nonblocking(true)?;
        Ok((started, tokio::net::TcpStream::from_std(stream)?))
    }
}
