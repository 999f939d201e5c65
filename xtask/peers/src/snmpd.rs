//! Starts net-snmp's `snmpd`, an SNMP agent that we did not write.

use std::fmt::Write as _;
use std::fs;
use std::net::{Ipv4Addr, SocketAddr};
use std::process::{Child, Command, Stdio};
use std::time::Instant;

use tempfile::TempDir;

use crate::HANG_LIMIT;

/// A user of SNMPv3 as `createUser` takes it.
#[derive(Clone, Copy, Debug)]
pub struct SnmpUser<'a> {
    /// The name.
    pub name: &'a str,
    /// Protocol (`MD5`, `SHA`, `SHA-256` …) and passphrase, at least 8 characters.
    pub auth: Option<(&'a str, &'a str)>,
    /// Protocol (`DES`, `AES`, `AES-192`, `AES-256`) and passphrase, at least 8 characters.
    pub privacy: Option<(&'a str, &'a str)>,
}

/// The accounts and objects that `snmpd` gets in addition to its own tables.
#[derive(Clone, Debug, Default)]
pub struct SnmpdSetup {
    lines: String,
}

impl SnmpdSetup {
    /// Returns a setup without any account.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds any line of snmpd.conf(5).
    #[must_use]
    pub fn line(mut self, line: &str) -> Self {
        self.lines.push_str(line);
        self.lines.push('\n');
        self
    }

    /// Adds a community that may read, and may write if `writes` is set.
    #[must_use]
    pub fn community(self, name: &str, writes: bool) -> Self {
        self.line(&format!("{} {name} 127.0.0.0/8", if writes { "rwcommunity" } else { "rocommunity" }))
    }

    /// Adds a user that may read and write at its own security level and above.
    #[must_use]
    pub fn user(self, user: SnmpUser<'_>) -> Self {
        let mut create = format!("createUser {}", user.name);
        for (protocol, passphrase) in [user.auth, user.privacy].into_iter().flatten() {
            // Writing to a String cannot fail.
            let _ = write!(create, " {protocol} \"{passphrase}\"");
        }
        let level = match (user.auth, user.privacy) {
            (None, _) => "noauth",
            (Some(_), None) => "auth",
            (Some(_), Some(_)) => "priv",
        };
        self.line(&create).line(&format!("rwuser {} {level}", user.name))
    }

    /// Adds a writable object. `kind` is a type of snmpd.conf's `override`, such as `integer`, `octet_str` or
    /// `object_id`.
    #[must_use]
    pub fn object(self, oid: &str, kind: &str, value: &str) -> Self {
        self.line(&format!("override -rw {oid} {kind} {value}"))
    }
}

/// A running `snmpd` on loopback. Dropping it kills the process.
#[derive(Debug)]
pub struct Snmpd {
    /// Where it listens, on a port of the kernel's choice.
    pub address: SocketAddr,
    child: Child,
    /// The temporary folder of its configuration and its persistent files.
    _folder: TempDir,
}

impl Snmpd {
    /// Starts it, and waits until it listens.
    ///
    /// # Panics
    /// When it is not installed or does not start.
    #[must_use]
    pub fn start(setup: &SnmpdSetup) -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let configuration = folder.path().join("snmpd.conf");
        // Without the first line, it would try to become the AgentX master, on a socket that the whole
        // machine shares.
        fs::write(&configuration, format!("master no\n{}", setup.lines)).expect("snmpd.conf is written");
        let child = Command::new("/usr/sbin/snmpd")
            .args(["-m", "", "-f", "-Lo", "-C", "-c"])
            .arg(&configuration)
            .arg("udp:127.0.0.1:0")
            .env("MIBS", "")
            .env("SNMP_PERSISTENT_DIR", folder.path().join("state"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .spawn()
            .unwrap_or_else(|error| panic!("can't run snmpd: {error}; Debian's package snmpd has it"));
        let mut snmpd = Self { address: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)), child, _folder: folder };
        let started = Instant::now();
        loop {
            assert_eq!(snmpd.child.try_wait().expect("its status"), None, "snmpd ended at once");
            if let Some(port) = loopback_port(snmpd.child.id()) {
                snmpd.address.set_port(port);
                return snmpd;
            }
            assert!(started.elapsed() < HANG_LIMIT, "snmpd does not listen");
            std::thread::yield_now();
        }
    }

    /// Returns the address as net-snmp's tools take it.
    #[must_use]
    pub fn peer(&self) -> String {
        format!("udp:{}", self.address)
    }

    /// Returns the process id, for measuring its memory.
    #[must_use]
    pub fn process(&self) -> u32 {
        self.child.id()
    }
}

impl Drop for Snmpd {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Returns the UDP port on 127.0.0.1 on which a process listens. snmpd does not print the port that the
/// kernel chose.
fn loopback_port(process: u32) -> Option<u16> {
    let sockets: Vec<String> = fs::read_dir(format!("/proc/{process}/fd"))
        .ok()?
        .filter_map(|entry| {
            let target = fs::read_link(entry.ok()?.path()).ok()?;
            let inode = target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?;
            Some(inode.to_owned())
        })
        .collect();
    // proc(5): local address is the second column, as hex ADDRESS:PORT; the inode is the tenth.
    fs::read_to_string("/proc/net/udp").ok()?.lines().skip(1).find_map(|line| {
        let columns: Vec<&str> = line.split_whitespace().collect();
        let address = columns.get(1)?;
        let inode = columns.get(9)?;
        let (ip, port) = address.split_once(':')?;
        let ours = ip == "0100007F" && sockets.iter().any(|socket| socket == inode);
        u16::from_str_radix(port, 16).ok().filter(|port| ours && *port != 0)
    })
}
