//! An emulated console behind a connection that a test can watch, slow down, cut and falsify.

use std::{
    cell::{RefCell, RefMut},
    collections::VecDeque,
    net::SocketAddr,
    rc::Rc,
    sync::Arc,
    time::Duration,
};

use fencelab_agents::Outcome;
use fencelab_devices::{DeviceSpec, Power};
use fencelab_link::{StreamTransport, memory::Peer};

use crate::{
    console::models::ConsoleModel,
    emulated::{DevicePeer, PASSWORD, TestBench, USER},
};

/// The byte that begins each command of telnet (RFC 854).
const IAC: u8 = 0xff;

/// A function that takes the agent's last line and a piece of the device's output, and returns the bytes to send instead.
pub(crate) type RewriteOutput = Box<dyn FnMut(&str, Vec<u8>) -> Vec<u8>>;

/// A relay between an agent and a console, for what faults cannot do: a pause at a given byte, and arbitrary output.
pub(crate) struct ConsoleTap {
    device: Rc<RefCell<DevicePeer>>,
    /// The time that output takes to reach the agent.
    pub(crate) latency: Duration,
    /// The additional time that the answer to a line takes, unless the line is empty.
    pub(crate) thinking_time: Duration,
    /// A position in the output, and the duration for which the output pauses there.
    pub(crate) cut: Option<(usize, Duration)>,
    /// Changes all output after the login.
    pub(crate) rewrite: Option<RewriteOutput>,
    /// The number of bytes of output so far.
    pub(crate) output_length: usize,
    /// The lines and single keys that the agent has typed, without its name and password.
    pub(crate) typed: Vec<String>,
    pub(crate) connections: usize,
    is_telnet: bool,
    /// The output that is on its way, with the time at which it arrives.
    queue: VecDeque<(Duration, SocketAddr, Vec<u8>)>,
    /// No output arrives before this time.
    busy_until: Duration,
}

impl ConsoleTap {
    /// Moves the output that the device has at `now` into the queue.
    fn collect_output(&mut self, now: Duration) {
        let mut pieces: Vec<(SocketAddr, Vec<u8>)> = Vec::new();
        for (to, bytes) in self.device.borrow_mut().take(now) {
            match pieces.last_mut() {
                // An empty piece ends the connection, so it is never joined with another.
                Some((last_to, last)) if *last_to == to && !last.is_empty() && !bytes.is_empty() => {
                    last.extend(bytes)
                }
                _ => pieces.push((to, bytes)),
            }
        }
        for (to, bytes) in pieces {
            match (&mut self.rewrite, self.typed.last()) {
                (Some(rewrite), Some(line)) if !bytes.is_empty() => {
                    let mut bytes = rewrite(line, bytes);
                    if self.is_telnet && bytes.contains(&IAC) {
                        bytes = bytes
                            .into_iter()
                            .flat_map(|byte| vec![byte; 1 + usize::from(byte == IAC)])
                            .collect();
                    }
                    if !bytes.is_empty() {
                        self.send(now, to, bytes);
                    }
                }
                _ => self.send(now, to, bytes),
            }
        }
    }

    fn send(&mut self, now: Duration, to: SocketAddr, mut bytes: Vec<u8>) {
        let arrival = self.busy_until.max(now + self.latency);
        let start = self.output_length;
        self.output_length += bytes.len();
        match self.cut {
            Some((cut, pause)) if (start..self.output_length).contains(&cut) => {
                let tail = bytes.split_off(cut - start);
                if !bytes.is_empty() {
                    self.queue.push_back((arrival, to, bytes));
                }
                self.busy_until = arrival + pause;
                self.queue.push_back((self.busy_until, to, tail));
            }
            _ => self.queue.push_back((arrival, to, bytes)),
        }
    }
}

impl Peer for ConsoleTap {
    fn connect(&mut self, now: Duration, from: SocketAddr, way: &StreamTransport) -> bool {
        let is_connected = self.device.borrow_mut().connect(now, from, way);
        self.connections += usize::from(is_connected);
        self.collect_output(now);
        is_connected
    }

    fn deliver(&mut self, now: Duration, from: SocketAddr, bytes: &[u8]) {
        // The agent writes each negotiation, line and key by itself.
        if bytes.first().is_some_and(|first| *first != IAC) {
            let line = String::from_utf8_lossy(bytes).trim_end_matches(['\r', '\n', '\0']).to_owned();
            if line != USER && line != PASSWORD {
                if !line.is_empty() {
                    self.busy_until = self.busy_until.max(now) + self.thinking_time;
                }
                self.typed.push(line);
            }
        }
        self.device.borrow_mut().deliver(now, from, bytes);
        self.collect_output(now);
    }

    fn next(&self) -> Option<Duration> {
        self.queue.front().map(|(arrival, ..)| *arrival).into_iter().chain(self.device.borrow().next()).min()
    }

    fn take(&mut self, now: Duration) -> Vec<(SocketAddr, Vec<u8>)> {
        self.collect_output(now);
        let due = std::iter::from_fn(|| self.queue.pop_front_if(|(arrival, ..)| *arrival <= now));
        due.map(|(_, to, bytes)| (to, bytes)).collect()
    }
}

/// A console of `models.toml` with its agent.
pub(crate) struct ConsoleBench {
    pub(crate) bench: TestBench,
    model: &'static ConsoleModel,
    tap: Rc<RefCell<ConsoleTap>>,
    /// The number of orders that `take_orders` has returned.
    known_orders: usize,
}

impl ConsoleBench {
    pub(crate) fn new(model: &'static ConsoleModel) -> Self {
        Self::from_spec(model, &model.spec)
    }

    /// Returns a bench whose device does not echo its input.
    pub(crate) fn without_echo(model: &'static ConsoleModel) -> Self {
        Self::from_spec(model, &model.spec_without_echo)
    }

    fn from_spec(model: &'static ConsoleModel, spec: &Arc<DeviceSpec>) -> Self {
        let mut bench = TestBench::new(DevicePeer::new(spec, None));
        let tap = Rc::new(RefCell::new(ConsoleTap {
            device: bench.peer.clone(),
            latency: Duration::from_millis(20),
            thinking_time: Duration::ZERO,
            cut: None,
            rewrite: None,
            output_length: 0,
            typed: Vec::new(),
            connections: 0,
            is_telnet: spec.faces[0].protocol() == "telnet",
            queue: VecDeque::new(),
            busy_until: Duration::ZERO,
        }));
        bench.world.route("device", spec.faces[0].default_port(), tap.clone());
        Self { bench, model, tap, known_orders: 0 }
    }

    /// Adds the faults of an expression, such as `not-done@off`.
    pub(crate) fn with_faults(self, expression: &str) -> Self {
        Self { bench: self.bench.with_faults(expression), ..self }
    }

    pub(crate) fn tap(&self) -> RefMut<'_, ConsoleTap> {
        self.tap.borrow_mut()
    }

    /// Gives the model's plug this power, and all other plugs the opposite.
    pub(crate) fn set_apart(&self, power: Power) {
        for (plug, _) in &self.model.spec.plant.plugs {
            self.bench.set_power(plug, if *plug == self.model.plug { power } else { power.opposite() });
        }
    }

    /// Runs the agent. `input` has further lines of its input, among them the action.
    pub(crate) fn run(&mut self, input: &str) -> Outcome {
        let port = self.model.spec.faces[0].default_port();
        let options = &self.model.options;
        let stdin =
            format!("ip=device\nipport={port}\nusername={USER}\npassword={PASSWORD}\n{options}\n{input}\n");
        self.bench.run_with_stdin(&self.model.agent, stdin).outcome
    }

    /// Runs an action, and returns its exit code and output.
    pub(crate) fn run_action(&mut self, action: &str) -> (i32, String) {
        let Outcome { exit, stdout, stderr } = self.run(&format!("action={action}\nverbose=1"));
        assert!(exit == 0 || exit == 2 || stderr.contains("ERROR: Failed: "), "{stderr}");
        (exit, stdout)
    }

    /// Returns whether the model's plug has power.
    pub(crate) fn is_on(&self) -> bool {
        !self.bench.plugs_off().contains(&self.model.plug)
    }

    /// Returns the plug and the command of each order since the last call.
    pub(crate) fn take_orders(&mut self) -> Vec<(String, String)> {
        let orders = self.bench.orders().split_off(self.known_orders);
        self.known_orders += orders.len();
        orders
    }
}
