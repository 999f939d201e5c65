//! Gives an agent an address to which it cannot connect.

use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use fencelab_exec::agent_sandbox::CaseSandbox;
use fencelab_exec::sandbox::agents::{self, ADDRESS_WITHOUT_ROUTE, UNKNOWN_NAME};
use fencelab_serve::BoundEndpoint;

use crate::execution::arguments::TargetAddress;
use crate::model::call_detail::ConnectFailure;

/// Changes `place` so that connecting fails in the given way, as long as the returned sockets are open.
/// Needs a tokio runtime.
pub(super) fn redirect(
    place: &mut TargetAddress,
    failure: ConnectFailure,
    target: &BoundEndpoint,
    is_sandboxed: bool,
) -> io::Result<Vec<OwnedFd>> {
    let any_port = SocketAddr::new(target.address.ip(), 0);
    let is_stream = target.with(|device, _| device.is_stream(target.face));
    let mut sockets = Vec::new();

    match (failure, is_sandboxed) {
        // The port may be fixed, and the proxy must be closed, too.
        (ConnectFailure::Refused, true) => place.host = CaseSandbox::CLOSED_ADDRESS.to_string(),
        (ConnectFailure::UnknownHost, _) if is_sandboxed || agents::is_isolated() => {
            UNKNOWN_NAME.clone_into(&mut place.host)
        }
        (ConnectFailure::NoRoute, _) if is_sandboxed || agents::is_isolated() => {
            place.host = ADDRESS_WITHOUT_ROUTE.to_string()
        }
        (ConnectFailure::Refused, false) if is_stream => (sockets, place.port) = closed_tcp_port(any_port)?,
        (ConnectFailure::Refused, false) => (sockets, place.port) = closed_udp_port(any_port)?,
        (ConnectFailure::Timeout, false) if is_stream => (sockets, place.port) = silent_tcp_port(any_port)?,
        (ConnectFailure::Timeout, _) => {
            return Err(io::Error::other(
                "`connect-timeout` needs TCP, and an agent that runs without a sandbox",
            ));
        }
        (ConnectFailure::UnknownHost | ConnectFailure::NoRoute, _) => {
            return Err(io::Error::other("`unknown-host` and `no-route` need a sandbox"));
        }
    }
    Ok(sockets)
}

fn closed_udp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    // A connected socket refuses the datagrams of everybody else.
    let socket = agents::network()?.bind_datagrams(any_port)?;
    let address = socket.local_addr()?;
    socket.connect(address)?;
    Ok((vec![socket.into()], address.port()))
}

fn closed_tcp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    let socket = agents::network()?.bind_stream(any_port)?;
    Ok((vec![socket.as_fd().try_clone_to_owned()?], socket.local_addr()?.port()))
}

/// Linux ignores new connections while the queue of a listener is full. It holds one more than the backlog.
fn silent_tcp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    const BACKLOG: u32 = 1;
    let listener = agents::network()?.bind_stream(any_port)?.listen(BACKLOG)?.into_std()?;
    let address = listener.local_addr()?;

    let mut sockets = vec![listener.into()];
    for _ in 0..=BACKLOG {
        sockets.push(agents::network()?.connect_within(address, Duration::from_secs(10))?.into());
    }
    Ok((sockets, address.port()))
}
