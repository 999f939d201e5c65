//! The HTTP control interface of `emulate` and `lab serve`, through which users' own tests read and set the
//! true state. `docs/devices/control.md` describes it.

mod address;
mod device_json;
mod page;
mod response;
mod routes;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_devices::fault::{Fault, FaultKind};
use fencelab_hardware::StateStore;
use fencelab_hardware::inventory::LabNode;
use fencelab_hardware::machine::MachineHandle;
use fencelab_recorder::ListenLocation;
use fencelab_serve::DeviceHandle;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::sync::SetOnce;
use tokio::task::JoinHandle;

pub(crate) use address::ControlAddress;

/// How long a client may take for the head of a request, and then for its body.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// The number of simultaneous connections. One more closes the oldest, so that idle clients cannot lock
/// others out.
const CONNECTIONS_MAX: usize = 256;

/// An emulated device, as the control interface sees it.
#[derive(Debug)]
pub(crate) struct EmulatedDevice {
    /// The id, `vendor/model`.
    pub(crate) id: String,
    /// The device itself.
    pub(crate) shared: DeviceHandle,
    /// The protocol and the address of each endpoint.
    pub(crate) faces: Vec<(String, ListenLocation)>,
    /// Whether it was ever given the fault `wrong-plug`. Only then can it have orders for a neighbouring device.
    pub(crate) may_misdirect: AtomicBool,
    /// This is set as soon as any of the devices may misdirect an order.
    pub(crate) any_may_misdirect: Arc<SetOnce<()>>,
}

impl EmulatedDevice {
    /// Takes note of the faults that the device is about to get.
    pub(crate) fn note_faults<'a>(&self, faults: impl IntoIterator<Item = &'a Fault>) {
        if faults.into_iter().any(|fault| fault.kind == FaultKind::WrongPlug) {
            self.may_misdirect.store(true, Ordering::Relaxed);
            // It may be set already.
            let _ = self.any_may_misdirect.set(());
        }
    }
}

/// The devices, machines and nodes that the control interface reports on.
#[derive(Default)]
pub(crate) struct ControlState {
    pub(crate) devices: Vec<EmulatedDevice>,
    /// The machines behind their plugs.
    pub(crate) machines: Vec<MachineHandle>,
    /// Real nodes, and the folder that has their state.
    pub(crate) lab: Option<(Vec<Arc<LabNode>>, StateStore)>,
}

/// Starts the server and returns its address. It serves until the runtime ends.
pub(crate) async fn serve(
    address: ControlAddress,
    state: Arc<ControlState>,
) -> Result<SocketAddr, VerbError> {
    let failure = |error| {
        VerbError::new(
            ExitKind::Network,
            format!("cannot serve the control interface on {}: {error}", address.socket),
        )
    };
    let listener = TcpListener::bind(address.socket).await.map_err(failure)?;
    let bound = listener.local_addr().map_err(failure)?;
    let address = Arc::new(address);
    tokio::spawn(async move {
        let mut connections: VecDeque<JoinHandle<()>> = VecDeque::new();
        loop {
            connections.retain(|connection| !connection.is_finished());
            let accepted = listener.accept().await;
            if accepted.is_err() || connections.len() >= CONNECTIONS_MAX {
                // If no file descriptor is free, the oldest connection is closed to get one.
                if let Some(oldest) = connections.pop_front() {
                    oldest.abort();
                }
            }
            match accepted {
                Ok((stream, _)) => {
                    connections.push_back(tokio::spawn(serve_connection(
                        stream,
                        address.clone(),
                        state.clone(),
                    )));
                }
                Err(error) => {
                    tracing::warn!(%error, "a connection to the control interface was not accepted");
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    });
    Ok(bound)
}

/// Serves one connection until it ends.
async fn serve_connection(
    stream: tokio::net::TcpStream,
    address: Arc<ControlAddress>,
    state: Arc<ControlState>,
) {
    let service = service_fn(move |request| routes::handle_request(request, address.clone(), state.clone()));
    let served = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(REQUEST_TIMEOUT)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "a connection to the control interface ended early");
    }
}
