//! The channel for orders to one node.

use std::ffi::OsString;
use std::io::{BufRead, BufReader};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::mpsc::Sender;

use super::ORDER_LIMIT;
use crate::launcher::LaunchedNode;
use crate::supervisor::NodeSupervisor;
use crate::transport::{Error, NodeId};

/// The channel for orders to one node, which is a local process, a remote server or a launched one.
pub(super) enum NodeHandle {
    Here(Box<NodeSupervisor>),
    There(TcpStream),
    Launched(LaunchedNode),
}

impl NodeHandle {
    /// Starts a node on this machine. Its lines go to `answers`.
    pub(super) fn start_here(
        node: NodeId,
        command: &[OsString],
        answers: Sender<(NodeId, String)>,
    ) -> Result<Self, Error> {
        // After the benchmark has ended, answers are dropped.
        let on_line = Arc::new(move |line| drop(answers.send((node, line))));
        let supervisor =
            NodeSupervisor::start(command, on_line).map_err(Error::system(format!("node {node}")))?;
        Ok(Self::Here(Box::new(supervisor)))
    }
}

/// Connects to a node on another machine, and starts a thread that passes its lines to `answers`.
pub(super) fn connect(
    node: NodeId,
    address: &SocketAddr,
    answers: Sender<(NodeId, String)>,
) -> std::io::Result<TcpStream> {
    let stream = TcpStream::connect_timeout(address, ORDER_LIMIT)?;
    stream.set_nodelay(true)?;
    let lines = BufReader::new(stream.try_clone()?);
    std::thread::spawn(move || {
        for line in lines.lines().map_while(Result::ok) {
            if answers.send((node, line)).is_err() {
                break;
            }
        }
    });
    Ok(stream)
}

impl Drop for NodeHandle {
    fn drop(&mut self) {
        if let Self::There(stream) = self {
            // The reading thread also holds the connection, and it has to end before the node can serve the
            // next benchmark.
            let _ = stream.shutdown(std::net::Shutdown::Both);
        }
    }
}
