//! Starts `ser2net`, a port server that we did not write.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;

use crate::HANG_LIMIT;

/// The path on Debian, which is not in every PATH.
const PROGRAM: &str = "/usr/sbin/ser2net";

/// A running `ser2net` with one port on loopback. Dropping it kills the process.
#[derive(Debug)]
pub struct Ser2net {
    /// Where it listens.
    pub address: SocketAddr,
    child: Child,
    _folder: TempDir,
}

impl Ser2net {
    /// Starts it for the serial port at `path`, and waits until it listens. It speaks telnet, with RFC 2217
    /// if `rfc2217` is set. The speed is 9600 bits a second until a client changes it.
    ///
    /// # Panics
    /// When it is not installed or does not start.
    #[must_use]
    pub fn start(path: &Path, rfc2217: bool) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        // It cannot let the kernel choose a port, so it gets one that was free a moment ago.
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .and_then(|listener| listener.local_addr())
            .expect("loopback has a free port");
        let telnet = if rfc2217 { "telnet(rfc2217)" } else { "telnet" };
        let configuration = format!(
            "%YAML 1.1\n---\nconnection: &port\n  accepter: {telnet},tcp,{},{}\n  connector: serialdev,{},9600n81,local\n",
            address.ip(),
            address.port(),
            path.display(),
        );
        let file = folder.path().join("ser2net.yaml");
        fs::write(&file, configuration).expect("its configuration is written");
        let child = Command::new(PROGRAM)
            // In the foreground, and without lock files in the system's folder.
            .args(["-n", "-u", "-c"])
            .arg(&file)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap_or_else(|error| panic!("can't run {PROGRAM}: {error}; Debian's package ser2net has it"));
        let mut server = Self { address, child, _folder: folder };
        server.wait_until_it_listens();
        server
    }

    /// Waits until the system lists the socket. A trial connection would occupy the serial port.
    fn wait_until_it_listens(&mut self) {
        let listening = format!(":{:04X} 00000000:0000 0A", self.address.port());
        let started = Instant::now();
        while started.elapsed() < HANG_LIMIT {
            let ended = self.child.try_wait().expect("its status");
            assert_eq!(ended, None, "ser2net ended at once");
            if fs::read_to_string("/proc/net/tcp").is_ok_and(|sockets| sockets.contains(&listening)) {
                return;
            }
            std::thread::yield_now();
        }
        panic!("ser2net does not listen on {}", self.address);
    }
}

impl Drop for Ser2net {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
