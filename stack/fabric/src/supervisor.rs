//! Supervises the processes of a node: passes orders to it, and kills, freezes and thaws it.

use std::ffi::OsString;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::process::{ChildStdin, Stdio};
use std::sync::mpsc::channel;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use fencelab_base::process::ProcessGroup;
use fencelab_base::sync::lock;
use nix::sys::signal::Signal;

use crate::measure;
use crate::namespaces::command;
use crate::order::{NodeAnswer, NodeOrder};

/// The first line of a launched node, which its version follows.
pub(crate) const GREETING: &str = "fencelab bench node ";
/// The version of the program. The orders may change with it.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");
/// The longest time for which a benchmark sends nothing to a launched node.
pub(crate) const HEARTBEAT: Duration = Duration::from_secs(2);
/// The most nodes that run on one host at a time. By default, sshd accepts ten logins at once.
pub(crate) const NODES_PER_HOST_MAX: usize = 8;
/// The silence after which a launched node takes its benchmark for lost.
const SILENCE_LIMIT: Duration = Duration::from_secs(30);

/// A callback that takes each output line of a node.
type LineCallback = Arc<dyn Fn(String) + Send + Sync>;

/// The supervisor of one node's processes, which end when it is dropped.
pub(crate) struct NodeSupervisor {
    command: Vec<OsString>,
    on_line: LineCallback,
    processes: ProcessGroup,
    input: ChildStdin,
}

impl NodeSupervisor {
    /// Starts the node's process.
    pub(crate) fn start(command: &[OsString], on_line: LineCallback) -> std::io::Result<Self> {
        let (processes, input) = spawn(command, &on_line)?;
        Ok(Self { command: command.to_vec(), on_line, processes, input })
    }

    /// Carries out an order, or passes it to the node.
    pub(crate) fn handle_order(&mut self, order: &NodeOrder) -> std::io::Result<()> {
        let signal = match order {
            NodeOrder::Kill => Signal::SIGKILL,
            NodeOrder::Freeze => Signal::SIGSTOP,
            NodeOrder::Thaw => Signal::SIGCONT,
            order => {
                let line = serde_json::to_string(order)?;
                return writeln!(self.input, "{line}").and_then(|()| self.input.flush());
            }
        };
        let at = measure::now();
        self.processes.signal(signal)?;
        if signal == Signal::SIGKILL {
            self.processes.wait()?;
            (self.processes, self.input) = spawn(&self.command, &self.on_line)?;
        }
        (self.on_line)(serde_json::to_string(&NodeAnswer::Done(at))?);
        Ok(())
    }
}

/// Starts a node as a process group, so that a signal also reaches everything that it has started.
fn spawn(words: &[OsString], on_line: &LineCallback) -> std::io::Result<(ProcessGroup, ChildStdin)> {
    let mut command = command(words);
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut processes = ProcessGroup::spawn(command)?;
    let input = processes.take_stdin()?;
    let output = processes.take_stdout()?;
    let on_line = Arc::clone(on_line);
    std::thread::spawn(move || {
        BufReader::new(output).lines().map_while(Result::ok).for_each(|line| on_line(line));
    });
    Ok((processes, input))
}

/// Serves the benchmarks of other machines. `command` starts a node for each connection. Several connections are served
/// at a time, because a control needs all its nodes on one host.
///
/// # Errors
/// A connection cannot be accepted.
pub fn serve(listener: &TcpListener, command: &[OsString]) -> std::io::Result<()> {
    std::thread::scope(|scope| {
        for _ in 1..NODES_PER_HOST_MAX {
            scope.spawn(|| serve_in_turn(listener, command));
        }
        serve_in_turn(listener, command)
    })
}

fn serve_in_turn(listener: &TcpListener, command: &[OsString]) -> std::io::Result<()> {
    loop {
        let (stream, peer) = listener.accept()?;
        tracing::info!(%peer, "a bench begins");
        if let Err(error) = serve_connection(stream, command) {
            tracing::warn!(%peer, %error, "a bench ended with an error");
        }
    }
}

/// Serves one benchmark until it closes the connection.
fn serve_connection(stream: TcpStream, command: &[OsString]) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let output = Mutex::new(stream.try_clone()?);
    let on_line = move |line: String| {
        let mut output = lock(&output);
        // A closed connection needs no answer.
        let _ = output.write_all(format!("{line}\n").as_bytes());
    };
    let mut supervisor = NodeSupervisor::start(command, Arc::new(on_line))?;
    for line in BufReader::new(stream).lines() {
        let order = serde_json::from_str(&line?)?;
        supervisor.handle_order(&order)?;
    }
    Ok(())
}

/// Serves the one benchmark that has launched this process, until `orders` ends or stays silent. The latter
/// happens when the connection is lost without being closed. `command` starts the node.
///
/// # Errors
/// The node cannot be started, an order is invalid, or `answers` cannot be written to.
pub fn serve_launched(
    orders: impl BufRead + Send + 'static,
    mut answers: impl Write + Send + 'static,
    command: &[OsString],
) -> std::io::Result<()> {
    writeln!(answers, "{GREETING}{VERSION}").and_then(|()| answers.flush())?;
    let (send_answer, pending) = channel::<String>();
    // A lost connection can block a write, so that must not happen where the silence is timed.
    std::thread::spawn(move || {
        pending.iter().try_for_each(|line| writeln!(answers, "{line}").and_then(|()| answers.flush()))
    });
    let (send_order, received) = channel();
    std::thread::spawn(move || {
        orders.lines().map_while(Result::ok).try_for_each(|line| send_order.send(line))
    });
    let mut supervisor = NodeSupervisor::start(command, Arc::new(move |line| drop(send_answer.send(line))))?;
    while let Ok(line) = received.recv_timeout(SILENCE_LIMIT) {
        if !line.is_empty() {
            supervisor.handle_order(&serde_json::from_str(&line)?)?;
        }
    }
    Ok(())
}
