//! Measures bandwidth over several TCP connections, with a thread for each, as `iperf3 --parallel` does.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use super::{LoadControl, PairRole, StreamLoad, StreamResult};
use crate::measure::ResourceUsage;
use crate::transport::{Error, TcpBundle, WaitMode};

/// The interval at which a thread checks whether it should stop.
const STOP_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// What one connection has carried.
struct CarriedBytes {
    bytes: u64,
    /// When the first and the last bytes were moved.
    span: Option<(Instant, Instant)>,
}

/// Runs one side of a stream. The receiver runs until it is stopped.
///
/// # Errors
/// A connection failed.
pub(crate) fn parallel_stream(
    bundle: &TcpBundle,
    load: &StreamLoad,
    control: &LoadControl,
) -> Result<StreamResult, Error> {
    let usage = ResourceUsage::now();
    let carried: io::Result<Vec<CarriedBytes>> = std::thread::scope(|scope| {
        let start = |connection| scope.spawn(move || carry(connection, bundle.waiting, load, control));
        let threads: Vec<_> = bundle.connections.iter().map(start).collect();
        threads
            .into_iter()
            .map(|it| it.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .collect()
    });
    let carried = carried.map_err(Error::system("a connection of the stream"))?;

    let spans = carried.iter().filter_map(|it| it.span);
    let span = spans.reduce(|(first, last), (begin, end)| (first.min(begin), last.max(end)));
    let bytes = carried.iter().map(|it| it.bytes).sum();
    Ok(StreamResult {
        messages: bytes / load.bytes.max(1) as u64,
        bytes,
        seconds: span.map_or(0.0, |(first, last)| (last - first).as_secs_f64()),
        usage: ResourceUsage::now().since(usage),
        ..StreamResult::default()
    })
}

fn carry(
    mut connection: &TcpStream,
    waiting: WaitMode,
    load: &StreamLoad,
    control: &LoadControl,
) -> io::Result<CarriedBytes> {
    connection.set_nonblocking(waiting == WaitMode::Polled)?;
    connection.set_read_timeout(Some(STOP_CHECK_INTERVAL))?;
    connection.set_write_timeout(Some(STOP_CHECK_INTERVAL))?;

    let mut buffer = vec![0x5A; load.bytes.max(1)];
    let mut carried = CarriedBytes { bytes: 0, span: None };
    let start = Instant::now();
    while !control.is_stopped() {
        let moved = match load.role {
            PairRole::Asks if start.elapsed().as_secs_f64() >= load.seconds => break,
            PairRole::Asks => connection.write(&buffer),
            PairRole::Answers => connection.read(&mut buffer),
        };
        match moved {
            Ok(0) => return Err(ErrorKind::UnexpectedEof.into()),
            Ok(bytes) => {
                let now = Instant::now();
                carried.bytes += bytes as u64;
                carried.span = Some((carried.span.map_or(now, |(first, _)| first), now));
            }
            // There may be more threads than processors.
            Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => {
                std::thread::yield_now();
            }
            Err(error) => return Err(error),
        }
    }
    Ok(carried)
}
