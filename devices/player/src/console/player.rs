//! Types at an emulated console, in virtual time, for both learning and verifying.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_devices::protocol::console::EnterKey;
use fencelab_devices::{ConsoleCarrier, ConsoleFace, Credentials, Device};
use fencelab_transcript::redact::PLACEHOLDER;
use fencelab_wire::telnet::{Config, Telnet};

/// A client waits this long for more output.
const PATIENCE: Duration = Duration::from_secs(15);
/// The pause of a client at each prompt of the login, and after it.
const PAUSE: Duration = Duration::from_secs(1);

/// A client of one emulated console.
pub struct ConsolePlayer {
    /// The emulated device.
    pub device: Device,
    /// The virtual time.
    pub now: Duration,
    connection: Option<OpenConsole>,
    /// The number of connections so far, which is also the client's port.
    count: u16,
}

struct OpenConsole {
    index: usize,
    face: ConsoleFace,
    peer: SocketAddr,
    telnet: Telnet,
}

impl ConsolePlayer {
    /// Returns a client of this device.
    pub fn new(device: Device) -> Self {
        Self { device, now: Duration::ZERO, connection: None, count: 0 }
    }

    /// Lets the time pass, unless it is later already.
    pub fn wait_until(&mut self, time: Duration) {
        self.now = self.now.max(time);
    }

    /// Leaves the open session, begins another, and returns the greeting. Returns `None` if no console has this
    /// carrier.
    pub fn connect(&mut self, carrier: ConsoleCarrier) -> Option<String> {
        if let Some(open) = self.connection.take() {
            self.device.handle(self.now, open.index, open.peer, &[]);
            self.device.take_output_for(self.now, open.index);
        }

        let faces = &self.device.spec().faces;
        let index = faces.iter().position(|face| face.carrier() == Some(carrier))?;
        let face = faces[index].downcast_ref::<ConsoleFace>()?.clone();
        self.count = self.count.wrapping_add(1);
        let peer = SocketAddr::from(([192, 0, 2, 1], self.count));
        let user = (!self.device.prompts_for_login(index)).then(|| Credentials::default().user);
        self.device.connect(self.now, index, peer, user.as_deref());
        self.connection = Some(OpenConsole { index, face, peer, telnet: Telnet::new(Config::client()) });
        Some(self.receive())
    }

    /// Like [`Self::connect`], for a recorded session without a login. It found a serial line logged in, so
    /// that of a new device is logged in first.
    pub fn resume(&mut self, carrier: ConsoleCarrier) -> Option<String> {
        let is_new = self.count == 0;
        let greeting = self.connect(carrier)?;
        if is_new && carrier.is_line() {
            self.log_in();
        }
        Some(greeting)
    }

    /// Presses Enter until the console shows its first prompt, unless it does so by itself. Returns the last answer.
    pub fn wake(&mut self) -> String {
        let Some(open) = &self.connection else { return String::new() };
        let login = open.face.console.login.as_ref().filter(|_| self.device.prompts_for_login(open.index));
        if !open.face.carrier.is_line() && login.is_none_or(|login| !login.waits_for_enter) {
            return String::new();
        }

        if login.is_some_and(|login| login.takes_empty_user) {
            self.send("", false);
        }
        self.send("", false)
    }

    /// Logs in as the lab's user. Returns the answer to the name, if the device asks for one, and that to the
    /// password.
    pub fn log_in(&mut self) -> Vec<String> {
        let Credentials { user, password, .. } = Credentials::default();
        let open = self.connection.as_ref().filter(|open| self.device.prompts_for_login(open.index));
        let lines = match open.and_then(|open| open.face.console.login.as_ref()) {
            Some(login) if login.password.is_some() && login.user.is_some() => vec![user, password],
            Some(login) if login.password.is_some() => vec![password],
            _ => Vec::new(),
        };

        let mut answers = Vec::new();
        for line in lines {
            self.now += PAUSE;
            answers.push(self.send(&line, false));
        }
        self.now += PAUSE;
        answers
    }

    /// Types a line or presses a key, and returns the answer. The lab's login replaces a masked one.
    pub fn send(&mut self, input: &str, is_key: bool) -> String {
        let Some(open) = &self.connection else { return String::new() };
        let mut text = with_lab_login(input);
        if !is_key {
            text.push(if open.face.console.enter == EnterKey::Lf { '\n' } else { '\r' });
        }
        self.device.handle(self.now, open.index, open.peer, text.as_bytes());
        self.receive()
    }

    /// Takes the output until the device has no more to say.
    fn receive(&mut self) -> String {
        let Some(open) = &mut self.connection else { return String::new() };
        let mut bytes = Vec::new();
        let mut time = self.now;
        loop {
            for output in self.device.take_output_for(time, open.index) {
                bytes.extend(open.telnet.receive(&output.bytes).data);
                self.now = time;
            }
            match self.device.next_wake_for(open.index) {
                Some(wake) if wake > time && wake <= self.now + PATIENCE => time = wake,
                _ => break,
            }
        }

        self.now = self.now.max(time);
        String::from_utf8_lossy(&bytes).into_owned()
    }
}

/// Puts the lab's login into a line that has a masked password, as in `login USER PASSWORD`.
pub fn with_lab_login(line: &str) -> String {
    let Credentials { user, password, .. } = Credentials::default();
    match line.split(' ').collect::<Vec<_>>().as_slice() {
        [command, name, PLACEHOLDER] if !name.starts_with('-') => format!("{command} {user} {password}"),
        _ => line.replace(PLACEHOLDER, &password),
    }
}
