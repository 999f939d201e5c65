//! A second process that restores a node if the process of the test does not.
//!
//! The test sends lines of JSON through a pipe: first what the supervisor needs to know, and then the journals before each order.
//! The kernel closes the pipe however the test ends. The supervisor then acts on the last journals, which it has in memory.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader, Write};
use std::path::PathBuf;
use std::process::{Child, ChildStdin, Command, Stdio};
use std::sync::{Arc, Mutex};

use fencelab_devices::DeviceLogin;
use fencelab_devices::corpus::Corpus;
use serde::{Deserialize, Serialize};

use crate::access::Access;
use crate::interlock::Interlock;
use crate::inventory::Node;
use crate::journal::Journal;
use crate::{Error, Session, Store, lock, reservation};

/// The first message. It has the logins, because their file may be gone when they are needed.
#[derive(Deserialize, Serialize)]
struct Handover {
    state: PathBuf,
    file: PathBuf,
    snapshot: String,
    logins: BTreeMap<String, BTreeMap<String, String>>,
}

/// The test's end of the pipe.
#[derive(Clone)]
pub(crate) struct SupervisorLink(Arc<Mutex<Option<ChildStdin>>>);

impl SupervisorLink {
    pub(crate) fn send(&self, message: &impl Serialize) -> Result<(), Error> {
        let line = serde_json::to_string(message).map_err(|error| Error::System(error.to_string()))? + "\n";
        match lock(&self.0).as_mut().map(|pipe| pipe.write_all(line.as_bytes())) {
            Some(Ok(())) => Ok(()),
            _ => Err(Error::System("the supervisor has ended, so nothing more is switched".to_owned())),
        }
    }
}

/// A running supervisor. Dropping it waits for its end, which after a panic includes restoring the node.
pub(crate) struct Supervisor {
    process: Child,
    pub(crate) link: SupervisorLink,
}

impl Supervisor {
    /// Starts a command that calls [`supervise`], and waits until it is able to restore the node.
    pub(crate) fn start(mut command: Command, node: &Node, store: &Store) -> Result<Self, Error> {
        let failure = |why: String| Error::System(format!("cannot start the supervisor: {why}"));
        let spawned = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn();
        let mut process = spawned.map_err(|error| failure(error.to_string()))?;
        let answers = process.stdout.take();
        let link = SupervisorLink(Arc::new(Mutex::new(process.stdin.take())));
        let supervisor = Self { process, link };
        supervisor.link.send(&Handover {
            state: store.folder().to_owned(),
            file: node.file.clone(),
            snapshot: node.snapshot.clone(),
            logins: node.logins.iter().map(|(name, login)| (name.clone(), login.0.clone())).collect(),
        })?;
        let line = answers.and_then(|answers| BufReader::new(answers).lines().next()?.ok());
        let answer = line.and_then(|line| serde_json::from_str::<Result<(), String>>(&line).ok());
        answer.unwrap_or_else(|| Err("it has ended at once".to_owned())).map_err(failure)?;
        Ok(supervisor)
    }
}

impl Drop for Supervisor {
    fn drop(&mut self) {
        lock(&self.link.0).take();
        let _ = self.process.wait();
    }
}

/// All that restoring needs from the disk, fetched while the disk still works.
struct Prepared {
    node: Arc<Node>,
    store: Store,
    access: Arc<Access>,
    locks: Vec<File>,
}

impl Prepared {
    fn new(line: &str, corpus: &Corpus) -> Result<Self, Error> {
        // The error of the parser could quote a login.
        let handover: Handover = serde_json::from_str(line)
            .map_err(|_| Error::Input("only `fencelab test --lab` starts a supervisor".to_owned()))?;
        let logins = handover.logins.into_iter().map(|(name, login)| (name, DeviceLogin(login))).collect();
        let node = Node::from_snapshot(&handover.file, &handover.snapshot, Some(logins), corpus)?;
        let store = Store::open(&handover.state)?;
        let access = Access::new()?;
        access.prepare(&node)?;
        let locks = reservation::lock_for_supervisor(&store, &node)?;
        Ok(Self { node: Arc::new(node), store, access, locks })
    }
}

/// Does the work of the supervisor. The caller has made the process deaf to the signals that end the test.
///
/// # Errors
/// It cannot prepare, or cannot restore. The journal has the reason for the latter, if it can be written.
pub fn supervise(input: impl BufRead, mut output: impl Write, corpus: &Corpus) -> Result<(), Error> {
    let mut lines = input.lines().map_while(Result::ok);
    let prepared = Prepared::new(&lines.next().unwrap_or_default(), corpus);
    let answer = prepared.as_ref().map(drop).map_err(ToString::to_string);
    // A test that does not get the answer switches nothing.
    let _ = writeln!(output, "{}", serde_json::json!(answer)).and_then(|()| output.flush());
    let Prepared { node, store, access, locks } = prepared?;
    // If the test dies in the middle of a line, the order of that line has not passed.
    let last = lines.filter_map(|line| serde_json::from_str::<Vec<Journal>>(&line).ok()).last();
    let journals = last.unwrap_or_else(|| vec![Journal::default(); node.outlets.len()]);
    let interlock = Interlock::new(&node, &store, journals, locks);
    // A broken node is one that the test has tried to restore already.
    if interlock.unfinished().is_none_or(|run| run.broken.is_some()) {
        return Ok(());
    }
    Session::for_restoring(interlock, &node, &access, &store, &|_| {}).restore()
}
