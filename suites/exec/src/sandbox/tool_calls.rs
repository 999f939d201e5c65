//! The calls of the clients of IPMI and SNMP in a sandbox, as `preload/redirect/logins.rs` reports them.
//!
//! A call is one datagram to the sandbox's loopback, so no password reaches a file. Each of its fields ends with a zero
//! byte: the password that the tool has read, its variables for IPMI, an empty field, and its arguments.

use std::ffi::{OsStr, OsString};
use std::io;
use std::net::Ipv4Addr;
use std::os::unix::ffi::OsStrExt;
use std::process::Command;
use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use tokio::net::UdpSocket;
use tokio::task::AbortHandle;

use super::Sandbox;
use crate::procfs::ProgramCall;

const PORT_VARIABLE: &str = "FENCELAB_CALLS";
const DATAGRAM_BYTES: usize = 4096;
/// The number of different calls that are kept.
const CALLS_MAX: usize = 4096;

/// The call of a tool. It may hold secrets.
pub struct ToolCall {
    /// Its arguments, and its variables for IPMI.
    pub call: ProgramCall,
    /// The password that it has read from a file or from its input.
    pub password: Option<String>,
}

/// Collects the calls in one sandbox until it is dropped.
pub struct CallWatch {
    datagrams: Arc<Mutex<Vec<Vec<u8>>>>,
    reader: AbortHandle,
}

impl CallWatch {
    /// Makes the tools that `command` starts in this sandbox report their calls. Needs a tokio runtime.
    ///
    /// # Errors
    /// The sandbox has no socket left.
    pub fn start(sandbox: &Sandbox, command: &mut Command) -> io::Result<Self> {
        let socket = sandbox.network()?.bind_datagrams((Ipv4Addr::LOCALHOST, 0).into())?;
        socket.set_nonblocking(true)?;
        command.env(PORT_VARIABLE, socket.local_addr()?.port().to_string());

        let datagrams = Arc::default();
        let reader = tokio::spawn(collect(UdpSocket::from_std(socket)?, Arc::clone(&datagrams)));
        Ok(Self { datagrams, reader: reader.abort_handle() })
    }

    /// Returns the different calls so far, in their order.
    #[must_use]
    pub fn calls(&self) -> Vec<ToolCall> {
        lock(&self.datagrams).iter().map(|datagram| parse(datagram)).collect()
    }
}

impl Drop for CallWatch {
    fn drop(&mut self) {
        self.reader.abort();
    }
}

impl std::fmt::Debug for CallWatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("CallWatch").finish_non_exhaustive()
    }
}

impl std::fmt::Debug for ToolCall {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ToolCall").finish_non_exhaustive()
    }
}

async fn collect(socket: UdpSocket, datagrams: Arc<Mutex<Vec<Vec<u8>>>>) {
    let mut buffer = vec![0; DATAGRAM_BYTES];
    while let Ok(length) = socket.recv(&mut buffer).await {
        let (mut known, datagram) = (lock(&datagrams), buffer[..length].to_vec());
        if known.len() < CALLS_MAX && !known.contains(&datagram) {
            known.push(datagram);
        }
    }
}

fn parse(datagram: &[u8]) -> ToolCall {
    let whole = datagram.split_inclusive(|byte| *byte == 0).filter_map(|field| field.strip_suffix(&[0]));
    let mut fields = whole.map(|field| OsStr::from_bytes(field).to_owned());
    let line = fields.next().unwrap_or_default();
    let variables: Vec<OsString> = fields.by_ref().take_while(|field| !field.is_empty()).collect();

    // ipmitool ends a password at these characters.
    let line = line.to_string_lossy();
    let password = line.split(['\r', '\n', '\t']).next().filter(|it| !it.is_empty()).map(str::to_owned);
    ToolCall {
        call: ProgramCall { arguments: fields.collect(), variables, ..ProgramCall::default() },
        password,
    }
}
