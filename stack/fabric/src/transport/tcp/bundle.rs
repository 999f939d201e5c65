//! Several TCP connections between two nodes. One connection uses one queue of the adapter and one processor, which a
//! fast link outruns.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags};

use super::LINK_LIMIT;
use super::connector::begin_connect;
use crate::transport::{EndpointOptions, Error, NodeId, WaitMode, socket, wait};

/// A node's end of the connections. The first node opens them, and the second accepts them.
pub(crate) struct TcpBundle {
    listener: TcpListener,
    interface: Option<String>,
    count: usize,
    pub(crate) connections: Vec<TcpStream>,
    pub(crate) waiting: WaitMode,
}

impl TcpBundle {
    /// Returns it with the address for the peer.
    pub(crate) fn open(options: &EndpointOptions, count: usize) -> Result<(Self, String), Error> {
        let listener = socket::listen(options.ip, options.interface.as_deref())
            .map_err(Error::system(format!("TCP at {}", options.ip)))?;
        let address = listener.local_addr().map_err(Error::system("an address"))?.to_string();
        Ok((
            Self {
                listener,
                interface: options.interface.clone(),
                count,
                connections: Vec::new(),
                waiting: options.waiting,
            },
            address,
        ))
    }

    pub(crate) fn connect(&mut self, own: NodeId, peer: &str) -> Result<(), Error> {
        let peer: SocketAddr =
            peer.parse().map_err(|_| Error::Unfit(format!("`{peer}` is not an address")))?;
        let start = Instant::now();
        while self.connections.len() < self.count {
            let left = LINK_LIMIT.saturating_sub(start.elapsed());
            if left.is_zero() {
                return Err(Error::Unfit(format!("{peer} did not open {} connections in time", self.count)));
            }

            if own == 0 {
                self.connections.push(self.call(peer, left)?);
            } else if wait::for_any(&mut [wait::readable(&self.listener)], left)? {
                self.connections.push(self.listener.accept().map_err(Error::system("accepting TCP"))?.0);
            }
        }
        Ok(())
    }

    /// Makes one connection from the address and the interface of the listener.
    fn call(&self, peer: SocketAddr, timeout: Duration) -> Result<TcpStream, Error> {
        let failure = || Error::system::<std::io::Error>(format!("TCP to {peer}"));
        let own = self.listener.local_addr().map_err(failure())?;
        let stream = begin_connect(own.ip(), self.interface.as_deref(), peer).map_err(failure())?;

        if !wait::for_any(&mut [PollFd::new(&stream, PollFlags::OUT)], timeout)? {
            return Err(failure()(std::io::ErrorKind::TimedOut.into()));
        }
        if let Some(error) = stream.take_error().map_err(failure())? {
            return Err(failure()(error));
        }
        stream.set_nonblocking(false).map_err(failure())?;
        Ok(stream)
    }
}
