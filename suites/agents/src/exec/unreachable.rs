//! Gives an agent an address to which it cannot connect.

use std::io;
use std::net::SocketAddr;
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use fencelab_exec::isolation;
use fencelab_exec::sandbox::CaseSandbox;
use fencelab_serve::BoundEndpoint;
use tokio::net::TcpSocket;

use crate::exec::arguments::TargetAddress;
use crate::model::call_detail::ConnectFailure;

/// These two are reserved by RFC 2606 and RFC 5737. They are used only in a sandbox, which has neither DNS
/// nor routes.
const UNKNOWN_NAME: &str = "device.invalid";
const ADDRESS_WITHOUT_ROUTE: &str = "192.0.2.1";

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
        (ConnectFailure::UnknownHost, true) => UNKNOWN_NAME.clone_into(&mut place.host),
        (ConnectFailure::NoRoute, true) => ADDRESS_WITHOUT_ROUTE.clone_into(&mut place.host),
        (ConnectFailure::Refused, false) if is_stream => (sockets, place.port) = closed_tcp_port(any_port)?,
        (ConnectFailure::Refused, false) => (sockets, place.port) = closed_udp_port(any_port)?,
        (ConnectFailure::Timeout, false) if is_stream => (sockets, place.port) = silent_tcp_port(any_port)?,
        (ConnectFailure::Timeout, _) => {
            return Err(io::Error::other(
                "`connect-timeout` needs TCP, and an agent that runs without a sandbox",
            ));
        }
        (ConnectFailure::UnknownHost | ConnectFailure::NoRoute, false) => {
            return Err(io::Error::other("`unknown-host` and `no-route` need a sandbox"));
        }
    }
    Ok(sockets)
}

fn closed_udp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    // A connected socket refuses the datagrams of everybody else.
    let socket = isolation::network()?.bind_datagrams(any_port)?;
    let address = socket.local_addr()?;
    socket.connect(address)?;
    Ok((vec![socket.into()], address.port()))
}

fn closed_tcp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    let socket = bind(any_port)?;
    Ok((vec![socket.as_fd().try_clone_to_owned()?], socket.local_addr()?.port()))
}

/// Linux ignores new connections while the queue of a listener is full. It holds one more than the backlog.
fn silent_tcp_port(any_port: SocketAddr) -> io::Result<(Vec<OwnedFd>, u16)> {
    const BACKLOG: u32 = 1;
    let listener = bind(any_port)?.listen(BACKLOG)?.into_std()?;
    let address = listener.local_addr()?;

    let mut sockets = vec![listener.into()];
    for _ in 0..=BACKLOG {
        sockets.push(isolation::network()?.connect_within(address, Duration::from_secs(10))?.into());
    }
    Ok((sockets, address.port()))
}

fn bind(address: SocketAddr) -> io::Result<TcpSocket> {
    let socket = isolation::network()?.stream_socket(address)?;
    socket.bind(address)?;
    Ok(socket)
}
