//! Starts OpenSSH's `sshd`, an SSH server that we did not write, with a real shell.

use std::fs;
use std::io::Read;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;

use crate::{HANG_LIMIT, run};

/// The path on Debian. sshd must be started by its absolute path.
const PROGRAM: &str = "/usr/sbin/sshd";

/// A running `sshd` on loopback, which accepts the current user with a generated key. Dropping it kills the
/// process.
#[derive(Debug)]
pub struct Sshd {
    /// Where it listens.
    pub address: SocketAddr,
    child: Child,
    folder: TempDir,
}

impl Sshd {
    /// Starts it, and waits for its greeting. `lines` are added to sshd_config(5).
    ///
    /// # Panics
    /// When it is not installed or does not start.
    #[must_use]
    pub fn start(lines: &str) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = |name: &str| folder.path().join(name);
        host_key(&path("host"));
        keygen(&path("key"), &["-t", "ed25519"]);
        // It cannot let the kernel choose a port, so it gets one that was free a moment ago.
        let address = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))
            .and_then(|listener| listener.local_addr())
            .expect("loopback has a free port");
        // With another home, a login does not run the user's .bashrc, which may be slow or print something.
        let configuration = format!(
            "ListenAddress {address}\nHostKey {}\nAuthorizedKeysFile {}\nStrictModes no\nPidFile none\nUsePAM no\n\
             PasswordAuthentication no\nKbdInteractiveAuthentication no\nPermitRootLogin yes\nPrintMotd no\nPrintLastLog no\n{lines}\n\
             SetEnv HOME={}\n",
            path("host").display(),
            path("key.pub").display(),
            folder.path().display(),
        );
        fs::write(path("sshd_config"), configuration).expect("sshd_config is written");
        // As root, sshd needs this folder, which exists only if its service has run.
        let _ = fs::create_dir("/run/sshd");
        let log = fs::File::create(path("log")).expect("its log is made");
        let child = Command::new(PROGRAM)
            .args(["-D", "-e", "-f"])
            .arg(path("sshd_config"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .unwrap_or_else(|error| {
                panic!("can't run {PROGRAM}: {error}; Debian's package openssh-server has it")
            });
        let mut sshd = Self { address, child, folder };
        sshd.wait_until_it_greets();
        sshd
    }

    /// Returns the path of a file in its temporary folder.
    #[must_use]
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Returns the private key that it accepts.
    #[must_use]
    pub fn identity(&self) -> PathBuf {
        self.path("key")
    }

    /// Returns the same key, encrypted with a passphrase.
    ///
    /// # Panics
    /// When `ssh-keygen` does not change it.
    #[must_use]
    pub fn encrypted_identity(&self, passphrase: &str) -> PathBuf {
        let copy = self.path("encrypted");
        fs::copy(self.identity(), &copy).expect("the key is copied");
        // One round of key derivation is enough. A debug build needs half a minute for the usual 24.
        let change = ["-q", "-p", "-a", "1", "-P", "", "-N", passphrase, "-f"];
        let ran = run(Command::new("ssh-keygen").args(change).arg(&copy));
        assert_eq!(ran.code, Some(0), "{}", ran.text());
        copy
    }

    /// Returns the user that it accepts, who is the one that runs the tests.
    ///
    /// # Panics
    /// If the name is unknown.
    #[must_use]
    pub fn user() -> String {
        let ran = run(Command::new("id").arg("-un"));
        assert_eq!(ran.code, Some(0), "{}", ran.text());
        ran.stdout.trim().to_owned()
    }

    /// Returns its log.
    #[must_use]
    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    fn wait_until_it_greets(&mut self) {
        let started = Instant::now();
        while started.elapsed() < HANG_LIMIT {
            let ended = self.child.try_wait().expect("its status");
            assert_eq!(ended, None, "sshd ended at once: {}", self.log());
            let mut greeting = [0; 4];
            let greets = TcpStream::connect(self.address).and_then(|mut link| link.read_exact(&mut greeting));
            if greets.is_ok() && &greeting == b"SSH-" {
                return;
            }
            std::thread::yield_now();
        }
        panic!("sshd does not greet at {}: {}", self.address, self.log());
    }
}

impl Drop for Sshd {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Writes the host key. Making an RSA key often takes longer than the test, so all servers of a run share a small one.
fn host_key(path: &Path) {
    let key = crate::once_per_run("host-key", || {
        keygen(path, &["-t", "rsa", "-b", "2048"]);
        fs::read_to_string(path).expect("the key is read")
    });
    fs::write(path, key).expect("the key is written");
    fs::set_permissions(path, fs::Permissions::from_mode(0o600)).expect("the key is made private");
}

fn keygen(path: &Path, kind: &[&str]) {
    let ran = run(Command::new("ssh-keygen").args(kind).args(["-q", "-N", "", "-f"]).arg(path));
    assert_eq!(ran.code, Some(0), "{}", ran.text());
}
