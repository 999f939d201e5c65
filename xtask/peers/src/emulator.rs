//! Starts `fencelab` as a user would, and reads the addresses of its endpoints.

use std::ffi::OsStr;
use std::io::{BufRead, BufReader};
use std::net::SocketAddr;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use serde_json::Value;

/// A running `fencelab emulate`, or another verb that serves. Dropping it kills the process.
#[derive(Debug)]
pub struct EmulatorProcess {
    /// Its endpoints, in the order in which it announced them.
    pub faces: Vec<ReadyLine>,
    child: Child,
}

/// The line with which an endpoint announces that it is ready.
#[derive(Clone, Debug)]
pub struct ReadyLine {
    /// The address of the endpoint.
    pub address: SocketAddr,
    /// The whole line.
    pub line: Value,
}

impl EmulatorProcess {
    /// Starts `program` with `args`, and waits until it has announced `faces` endpoints.
    ///
    /// # Panics
    /// If it can't be started, or prints anything else.
    pub fn start<S: AsRef<OsStr>>(program: &Path, args: impl IntoIterator<Item = S>, faces: usize) -> Self {
        Self::start_with(program, args, faces, &[])
    }

    /// Like [`EmulatorProcess::start`], with additional environment variables.
    ///
    /// # Panics
    /// As [`EmulatorProcess::start`].
    pub fn start_with<S: AsRef<OsStr>>(
        program: &Path,
        args: impl IntoIterator<Item = S>,
        faces: usize,
        environment: &[(&str, &str)],
    ) -> Self {
        let mut child = Command::new(program)
            .args(args)
            .envs(environment.iter().copied())
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(Stdio::inherit())
            .spawn()
            .unwrap_or_else(|error| {
                panic!("can't run {}: {error}; `cargo build --bins` builds it", program.display())
            });
        let output = child.stdout.take().expect("its output was asked for");
        let faces = BufReader::new(output)
            .lines()
            .take(faces)
            .map(|line| ReadyLine::parse(&line.expect("it prints text")))
            .collect();
        Self { faces, child }
    }

    /// Returns the process id.
    #[must_use]
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    /// Returns the address of its first endpoint.
    ///
    /// # Panics
    /// When it has none.
    #[must_use]
    pub fn address(&self) -> SocketAddr {
        self.faces.first().expect("it has a face").address
    }
}

impl ReadyLine {
    fn parse(line: &str) -> Self {
        let value: Value =
            serde_json::from_str(line).unwrap_or_else(|error| panic!("it is not ready: {error}: {line:?}"));
        let address = value["address"].as_str().and_then(|address| address.parse().ok());
        let port = value["port"].as_u64().and_then(|port| u16::try_from(port).ok());
        let (Some(ip), Some(port)) = (address, port) else { panic!("no address and port in {line}") };
        Self { address: SocketAddr::new(ip, port), line: value }
    }
}

impl Drop for EmulatorProcess {
    fn drop(&mut self) {
        // The process may have ended already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
