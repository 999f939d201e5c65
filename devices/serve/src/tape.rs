//! What the clients of a device did, and when. A device is a function of that, so a tape shows whether another device, such as one
//! with other faults, would have given the same answers at the same times.

use std::borrow::Cow;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use fencelab_devices::{Device, DeviceOutput};

/// The port of the first client when a tape is played. The others follow it.
const FIRST_CLIENT_PORT: u16 = 1024;

/// Something that a client does to a device. The transports reach a device only through these.
#[derive(Clone, Debug)]
pub(crate) enum ClientAction<'a> {
    /// Sends bytes. On a stream, no bytes mean that the client has disconnected.
    Send(Cow<'a, [u8]>),
    Connect {
        user: Option<String>,
        variables: fencelab_devices::ShellVariables,
        /// The command that reads the input in the place of a shell.
        command: Option<String>,
    },
    /// Tries a password before it connects, as with SSH.
    LogIn { user: String, password: String },
    /// Runs a single command.
    Run { user: String, command: String },
    /// Closes the input of its SSH channel.
    Finish,
    /// Closes its sending side of TCP, and perhaps the whole connection.
    HalfClose,
}

/// What a device does at once after a [`ClientAction`].
pub(crate) struct DeviceReaction {
    pub(crate) due: Vec<DeviceOutput>,
    /// Whether it has accepted a login or the end of the input.
    pub(crate) is_accepted: bool,
    /// The exit status of a command.
    pub(crate) status: Option<u32>,
}

impl ClientAction<'_> {
    pub(crate) fn apply(
        &self,
        device: &mut Device,
        now: Duration,
        face: usize,
        peer: SocketAddr,
    ) -> DeviceReaction {
        let mut is_accepted = false;
        let mut status = None;
        device.advance(now);
        match self {
            ClientAction::Send(bytes) => device.handle(now, face, peer, bytes),
            ClientAction::Connect { user, variables, command } => {
                device.set_next_command(face, command.as_deref());
                device.set_next_variables(face, variables);
                device.connect_shell(now, face, peer, user.as_deref(), variables.prompt());
            }
            ClientAction::LogIn { user, password } => {
                is_accepted = device.admits(now, face, user, Some(password))
            }
            ClientAction::Run { user, command } => status = device.run(now, face, peer, user, command),
            ClientAction::Finish => is_accepted = device.finish(now, face, peer),
            ClientAction::HalfClose => is_accepted = device.half_close(now, face, peer),
        }
        DeviceReaction { due: device.take_output_for(now, face), is_accepted, status }
    }

    fn to_static(&self) -> ClientAction<'static> {
        match self.clone() {
            ClientAction::Send(bytes) => ClientAction::Send(bytes.into_owned().into()),
            ClientAction::Connect { user, variables, command } => {
                ClientAction::Connect { user, variables, command }
            }
            ClientAction::LogIn { user, password } => ClientAction::LogIn { user, password },
            ClientAction::Run { user, command } => ClientAction::Run { user, command },
            ClientAction::Finish => ClientAction::Finish,
            ClientAction::HalfClose => ClientAction::HalfClose,
        }
    }
}

/// The actions of the clients of one endpoint during one run.
#[derive(Debug, Default)]
pub struct DeviceTape {
    steps: Vec<TapeStep>,
    peers: Vec<SocketAddr>,
    face: usize,
    started: Duration,
    took: Duration,
}

#[derive(Debug)]
struct TapeStep {
    at: Duration,
    /// The index of the client in `peers`.
    peer: usize,
    action: ClientAction<'static>,
}

/// Checksums of all that clients get from a device between two of their actions.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub struct StepDigest {
    /// Of the bytes and their times.
    pub exact: u64,
    /// Of the times, the lengths and the device's log, which leave out what a client has drawn at random. It can be compared between
    /// tapes, but proves nothing.
    pub rough: u64,
}

impl DeviceTape {
    /// Returns the bytes that the clients have sent, in pieces. They are not masked.
    pub fn sent(&self) -> impl Iterator<Item = &[u8]> {
        self.steps.iter().filter_map(|step| match &step.action {
            ClientAction::Send(bytes) => Some(&**bytes),
            _ => None,
        })
    }

    /// Returns the first user and password that a client has tried over SSH.
    #[must_use]
    pub fn first_login(&self) -> Option<(&str, &str)> {
        self.steps.iter().find_map(|step| match &step.action {
            ClientAction::LogIn { user, password } => Some((user.as_str(), password.as_str())),
            _ => None,
        })
    }

    pub(crate) fn push(&mut self, at: Duration, face: usize, peer: SocketAddr, action: &ClientAction<'_>) {
        let index = self.peers.iter().rposition(|other| *other == peer).unwrap_or_else(|| {
            self.peers.push(peer);
            self.peers.len() - 1
        });
        self.face = face;
        self.steps.push(TapeStep { at, peer: index, action: action.to_static() });
    }

    /// Sets when its run began and ended.
    #[must_use]
    pub fn spanning(self, started: Duration, ended: Duration) -> Self {
        Self { started, took: ended.saturating_sub(started), ..self }
    }

    /// Returns how long its run took.
    #[must_use]
    pub fn took(&self) -> Duration {
        self.took
    }

    /// Returns about how much memory it takes.
    #[must_use]
    pub fn size(&self) -> usize {
        let bytes =
            |step: &TapeStep| if let ClientAction::Send(bytes) = &step.action { bytes.len() } else { 0 };
        self.steps.iter().map(|step| size_of::<TapeStep>() + bytes(step)).sum()
    }

    /// Plays it to a device from the time `start` on, and passes the digest of each step to `check`, and a last one at the end.
    /// Returns false as soon as `check` does. `run` tells the runs on one device apart, whose clients have different addresses.
    pub fn play(
        &self,
        device: &mut Device,
        start: Duration,
        run: u8,
        check: &mut dyn FnMut(StepDigest) -> bool,
    ) -> bool {
        let host = Ipv4Addr::new(127, 0, 1, run);
        let steps = self.steps.iter().map(|step| (step.at.saturating_sub(self.started), Some(step)));
        for (at, step) in steps.chain([(self.took, None)]) {
            let [mut exact, mut rough] = [DefaultHasher::new(), DefaultHasher::new()];
            let mut hash_outputs = |at: Duration, due: Vec<DeviceOutput>| {
                // The clients of earlier runs are gone.
                for output in due.iter().filter(|output| output.to.ip() == host) {
                    (at, output.to.port(), &output.bytes).hash(&mut exact);
                    (at, output.bytes.len()).hash(&mut rough);
                }
            };
            // Take the output that the device sends by itself before this step.
            let mut last_wake = None;
            while let Some(wake) = device.next_wake_for(self.face).filter(|wake| *wake <= start + at) {
                // A device that makes no progress is not one that was served.
                if last_wake == Some(wake) {
                    return false;
                }
                last_wake = Some(wake);
                hash_outputs(wake.saturating_sub(start), device.take_output_for(wake.max(start), self.face));
            }
            if let Some(step) = step {
                let peer = SocketAddr::from((host, (step.peer as u16).wrapping_add(FIRST_CLIENT_PORT)));
                let reaction = step.action.apply(device, start + at, self.face, peer);
                hash_outputs(at, reaction.due);
                (reaction.is_accepted, reaction.status).hash(&mut exact);
            }
            device.advance(start + at);
            let last_entry = device.requests().last().filter(|entry| entry.at >= start);
            last_entry.map(|entry| &entry.answer).hash(&mut rough);
            if !check(StepDigest { exact: exact.finish(), rough: rough.finish() }) {
                return false;
            }
        }
        true
    }
}
