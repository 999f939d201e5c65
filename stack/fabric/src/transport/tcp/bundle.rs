//! Several TCP connections between two nodes. One connection uses one queue of the adapter and one processor, which a
//! fast link outruns.

use std::net::{SocketAddr, TcpListener, TcpStream};
use std::time::Instant;

use super::LINK_LIMIT;
use crate::transport::{EndpointOptions, Error, NodeId, WaitMode, wait};

/// A node's end of the connections. The first node opens them, and the second accepts them.
pub(crate) struct TcpBundle {
    listener: TcpListener,
    count: usize,
    pub(crate) connections: Vec<TcpStream>,
    pub(crate) waiting: WaitMode,
}

impl TcpBundle {
    /// Returns it with the address for the peer.
    pub(crate) fn open(options: &EndpointOptions, count: usize) -> Result<(Self, String), Error> {
        let listener =
            TcpListener::bind((options.ip, 0)).map_err(Error::system(format!("TCP at {}", options.ip)))?;
        let address = listener.local_addr().map_err(Error::system("an address"))?.to_string();
        Ok((Self { listener, count, connections: Vec::new(), waiting: options.waiting }, address))
    }

    pub(crate) fn connect(&mut self, own: NodeId, peer: &str) -> Result<(), Error> {
        let peer: SocketAddr = peer.parse().map_err(|_| Error::Unfit(format!("`{peer}` is no address")))?;
        let start = Instant::now();
        while self.connections.len() < self.count {
            let left = LINK_LIMIT.saturating_sub(start.elapsed());
            if left.is_zero() {
                return Err(Error::Unfit(format!("{peer} has not made {} connections in time", self.count)));
            }

            if own == 0 {
                let connection = TcpStream::connect_timeout(&peer, left);
                self.connections.push(connection.map_err(Error::system(format!("TCP to {peer}")))?);
            } else if wait::for_any(&mut [wait::readable(&self.listener)], left)? {
                self.connections.push(self.listener.accept().map_err(Error::system("accepting TCP"))?.0);
            }
        }
        Ok(())
    }
}
