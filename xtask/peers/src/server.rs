//! Starts any server that takes its TCP port as an argument.

use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;

use crate::HANG_LIMIT;

/// A running TCP server. Dropping it kills the process.
#[derive(Debug)]
pub struct ServerProcess {
    /// Where it listens on loopback.
    pub address: SocketAddr,
    child: Child,
    _folder: TempDir,
}

impl ServerProcess {
    /// Starts `program`, and waits until it listens. `{port}` in its arguments stands for the port, and its folder has `cert.pem` and
    /// `key.pem`.
    ///
    /// # Panics
    /// When it does not start, or openssl makes no certificate for it.
    #[must_use]
    pub fn start(program: &Path, arguments: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 -subj /CN=localhost \
                       -keyout key.pem -out cert.pem";
        let made = Command::new("openssl").args(request.split_whitespace()).current_dir(&folder).output();
        assert!(made.is_ok_and(|made| made.status.success()), "openssl makes a certificate");
        // It cannot let the kernel choose a port, so it gets one that was free a moment ago.
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .and_then(|socket| socket.local_addr())
            .expect("loopback has a free port");
        // A relative path would be looked for in the new folder.
        let program = program.canonicalize().unwrap_or_else(|_| program.to_owned());
        let child = Command::new(&program)
            .args(arguments.replace("{port}", &address.port().to_string()).split(' '))
            .current_dir(&folder)
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|error| {
                panic!("can't run {program:?}: {error}; benches/README.md says how to install it")
            });
        let mut service = Self { address, child, _folder: folder };
        let begun = Instant::now();
        while TcpStream::connect(address).is_err() {
            assert_eq!(service.child.try_wait().expect("its status"), None, "{program:?} ended at once");
            assert!(begun.elapsed() < HANG_LIMIT, "{program:?} does not listen at {address}");
            std::thread::yield_now();
        }
        service
    }

    /// Returns the id of its process.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for ServerProcess {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
