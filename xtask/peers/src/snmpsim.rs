//! Starts `snmpsim-command-responder` from PyPI's snmpsim, a common simulator of SNMP agents.

use std::fs;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use tempfile::TempDir;

/// A running snmpsim. Dropping it kills the process.
#[derive(Debug)]
pub struct Snmpsim {
    /// Where it listens on loopback.
    pub address: SocketAddr,
    /// The time from its start until it answered.
    pub started_in: Duration,
    child: Child,
    _folder: TempDir,
}

/// The time limit of a start. With ten thousand devices, it takes over a minute.
const PATIENCE: Duration = Duration::from_secs(600);

impl Snmpsim {
    /// Starts `program` with devices that each have a community and a table in the format snmprec. Waits
    /// until the request `ping` is answered.
    ///
    /// # Panics
    /// When it does not start or stays silent.
    #[must_use]
    pub fn start<'a>(
        program: &Path,
        devices: impl IntoIterator<Item = (String, &'a str)>,
        ping: &[u8],
    ) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let data = folder.path().join("data");
        let cache = folder.path().join("cache");
        for path in [&data, &cache] {
            fs::create_dir(path).expect("a folder in it");
        }
        for (community, table) in devices {
            fs::write(data.join(format!("{community}.snmprec")), table).expect("a table is written");
        }
        // It cannot let the kernel choose a port, so it gets one that was free a moment ago.
        let address = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))
            .and_then(|socket| socket.local_addr())
            .expect("loopback has a free port");
        let begun = Instant::now();
        let child = Command::new(program)
            .arg(format!("--data-dir={}", data.display()))
            .arg(format!("--cache-dir={}", cache.display()))
            .arg(format!("--agent-udpv4-endpoint={address}"))
            // As root it needs the name of a user. Another user may be unable to read its Python or its modules.
            .args(["--process-user=root", "--process-group=root", "--log-level=error"])
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|error| {
                let program = program.display();
                panic!("can't run {program}: {error}; `pip install snmpsim pysmi` in a virtual environment has it")
            });
        let mut snmpsim = Self { address, started_in: Duration::ZERO, child, _folder: folder };
        snmpsim.wait_until_it_answers(begun, ping);
        snmpsim
    }

    /// Returns the process id, for measuring its memory.
    #[must_use]
    pub fn process(&self) -> u32 {
        self.child.id()
    }

    fn wait_until_it_answers(&mut self, begun: Instant, ping: &[u8]) {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a loopback socket");
        socket.set_read_timeout(Some(Duration::from_millis(20))).expect("a timeout");
        while begun.elapsed() < PATIENCE {
            assert_eq!(self.child.try_wait().expect("its status"), None, "snmpsim ended at once");
            if socket.send_to(ping, self.address).is_ok() && socket.recv(&mut [0; 2048]).is_ok() {
                self.started_in = begun.elapsed();
                return;
            }
        }
        panic!("snmpsim does not answer at {}", self.address);
    }
}

impl Drop for Snmpsim {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
