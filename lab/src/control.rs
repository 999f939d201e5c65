//! The control interface of `emulate` and `lab serve`: the ground truth over HTTP, for anybody's own test. `docs/control.md` describes it.

mod address;
mod device_json;
mod page;
mod response;
mod routes;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use fencelab_hardware::Store;
use fencelab_hardware::inventory::Node;
use fencelab_hardware::machine::Running;
use fencelab_recorder::Place;
use fencelab_serve::Shared;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use crate::exit::{Exit, Failure};
pub(crate) use address::Address;

/// How long a client may take for the head of a request, and then for its body.
const PATIENCE: Duration = Duration::from_secs(10);

/// Connections at a time. One more ends the eldest: nobody can keep the others out by staying.
const CONNECTIONS_MAX: usize = 256;

/// A device that is being emulated.
#[derive(Debug)]
pub(crate) struct Emulated {
    /// `vendor/model`.
    pub(crate) id: String,
    /// The device itself.
    pub(crate) shared: Shared,
    /// Each face's protocol, and where it is.
    pub(crate) faces: Vec<(String, Place)>,
    /// Whether it was ever given faults: only then it may have something for its neighbour.
    pub(crate) faulty: AtomicBool,
}

/// Everything that the interface tells about.
#[derive(Default)]
pub(crate) struct Site {
    pub(crate) devices: Vec<Emulated>,
    /// The machines behind their plugs.
    pub(crate) machines: Vec<Running>,
    /// Real nodes, and the folder that has their state.
    pub(crate) lab: Option<(Vec<Arc<Node>>, Store)>,
}

/// Starts serving; answers where. It serves until the runtime ends.
pub(crate) async fn serve(address: Address, site: Arc<Site>) -> Result<SocketAddr, Failure> {
    let failure = |error| {
        Failure::new(
            Exit::Network,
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
                // Without a free descriptor, the eldest connection gives its own.
                if let Some(eldest) = connections.pop_front() {
                    eldest.abort();
                }
            }
            match accepted {
                Ok((stream, _)) => {
                    connections.push_back(tokio::spawn(converse(stream, address.clone(), site.clone())));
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

/// One connection, to its end.
async fn converse(stream: tokio::net::TcpStream, address: Arc<Address>, site: Arc<Site>) {
    let service = service_fn(move |request| routes::answer(request, address.clone(), site.clone()));
    let served = hyper::server::conn::http1::Builder::new()
        .timer(TokioTimer::new())
        .header_read_timeout(PATIENCE)
        .serve_connection(TokioIo::new(stream), service)
        .await;
    if let Err(error) = served {
        tracing::debug!(%error, "a connection to the control interface ended early");
    }
}
