//! The methods of a device that deal with streams: connections, logins and serial lines.

use std::net::SocketAddr;
use std::time::Duration;

use fencelab_wire::serial;

use crate::device::{Device, DeviceOutput};
use crate::face::FaceReply;
use crate::fault::RequestKind;
use crate::interpreter::session::SERIAL_PEER;

impl Device {
    /// Notes that a client has begun a handshake of TLS or SSH, and returns how long it has to wait for the device.
    pub fn begin_handshake(&mut self, face: usize) -> Duration {
        let time = self.spec.faces.get(face).map(|face| face.handshake_time(self.handshakes));
        self.handshakes = self.handshakes.saturating_add(1);
        let time = self.pace.stretch(time.unwrap_or_default());
        // A client that gives up meanwhile has found the device all the same.
        self.contacts += u64::from(!time.is_zero());
        time
    }

    /// Returns whether a client has begun a handshake. If that has failed, the device may have had no contact.
    #[must_use]
    pub fn has_begun_handshake(&self) -> bool {
        self.handshakes > 0
    }

    /// Connects a client to a stream endpoint. Over SSH, `user` is the user that [`admits`](Self::admits) has
    /// accepted.
    ///
    /// A serial line takes one client at a time and disconnects any other. Its console does not notice
    /// clients coming or going, so the session stays as it is.
    pub fn connect(&mut self, now: Duration, face: usize, peer: SocketAddr, user: Option<&str>) {
        self.advance(now);
        self.contacts += 1;
        self.faults.begin_exchange();
        if let Some(wire) = self.wires.get_mut(face).and_then(Option::as_mut) {
            let Some(opening) = wire.attach(peer) else { return self.network.hang_up(now, face, peer) };
            self.network.pass(now, face, peer, opening);
            if let Some(recording) = &mut self.recording {
                recording.open(now, face, SERIAL_PEER, None);
            }
            return;
        }
        let replies = if self.is_restarting(now, face) {
            Some(vec![(peer, FaceReply::end(RequestKind::Session))])
        } else {
            self.with_face(face, |face, context| face.connect(now, peer, user, context))
        };
        if let Some(recording) = &mut self.recording {
            recording.open(now, face, peer, user);
        }
        self.send_replies(self.answer_time(now, RequestKind::Session), face, replies.unwrap_or_default());
    }

    /// Notes the variables that the client which connects next has given to its shell, such as its locale.
    pub fn set_next_variables(&mut self, face: usize, variables: &crate::shell::ShellVariables) {
        self.with_face(face, |face, _| face.set_next_variables(variables));
    }

    /// Notes the command that the client which connects next runs in the place of a shell, such as `sudo -S reboot`.
    pub fn set_next_command(&mut self, face: usize, command: Option<&str>) {
        self.with_face(face, |face, _| face.set_next_command(command));
    }

    /// Connects a client that starts a shell, and may have given it a prompt in the variable `PS1`.
    pub fn connect_shell(
        &mut self,
        now: Duration,
        face: usize,
        peer: SocketAddr,
        user: Option<&str>,
        prompt: Option<&str>,
    ) {
        self.with_face(face, |face, _| face.set_next_prompt(prompt));
        self.connect(now, face, peer, user);
    }

    /// Returns whether a client may connect to an endpoint with a single command instead of a shell.
    #[must_use]
    pub fn takes_commands(&self, face: usize) -> bool {
        self.faces.get(face).is_some_and(|face| face.takes_commands())
    }

    /// Returns whether an endpoint takes such a command as one text, as the replay of a recording does.
    #[must_use]
    pub fn takes_whole_commands(&self, face: usize) -> bool {
        self.faces.get(face).is_some_and(|face| face.takes_whole_commands())
    }

    /// Connects a client with a single command to an endpoint that [takes commands](Self::takes_commands).
    /// Returns the exit status to send after the answer, or `None` if the device disconnects without one.
    pub fn run(
        &mut self,
        now: Duration,
        face: usize,
        peer: SocketAddr,
        user: &str,
        command: &str,
    ) -> Option<u32> {
        self.advance(now);
        self.faults.begin_exchange();
        let logins = self.logins;
        let outcome = if self.is_restarting(now, face) {
            Some((vec![(peer, FaceReply::end(RequestKind::Session))], None))
        } else {
            self.with_face(face, |face, context| face.run(now, peer, Some(user), command, context))
        };
        // The session of a single command may be over already.
        self.logins = logins.saturating_add(1);
        let (replies, status) = outcome.unwrap_or_default();
        if let Some(recording) = &mut self.recording {
            recording.open(now, face, peer, Some(user));
            recording.record_input(now, face, peer, format!("{command}\n").as_bytes(), false);
        }
        let kind = RequestKind::of_batch(replies.iter().map(|(_, reply)| reply.op));
        self.send_replies(self.answer_time(now, kind.unwrap_or(RequestKind::Other)), face, replies);
        status
    }

    /// Handles a client that has closed the input of its SSH channel: the device sends what is due, and then disconnects.
    /// Returns `false`, and does nothing, if the endpoint does not support this.
    pub fn finish(&mut self, now: Duration, face: usize, peer: SocketAddr) -> bool {
        self.advance(now);
        let replies = self.with_face(face, |face, _| face.finish(now, peer)).flatten();
        let is_done = replies.is_some();
        self.send_replies(now, face, replies.unwrap_or_default());
        is_done
    }

    /// Handles the end of a client's input over TCP, which does not show whether the client still reads.
    ///
    /// The endpoint takes the client for gone. Answers that are on their way are still sent at their times, and then the
    /// device disconnects. Returns `false` if there are none, so that the connection is over.
    pub fn half_close(&mut self, now: Duration, face: usize, peer: SocketAddr) -> bool {
        self.advance(now);
        let is_line = self.wires.get(face).is_some_and(Option::is_some);
        if is_line || !self.network.half_close(face, peer) {
            self.handle(now, face, peer, &[]);
            return false;
        }
        self.contacts += 1;
        self.pass_to_face(now, face, peer, &[]);
        true
    }

    /// Returns whether a user may open a session with this password, or with none. A device that prompts for
    /// the login inside the session accepts every client.
    pub fn admits(&mut self, now: Duration, face: usize, user: &str, password: Option<&str>) -> bool {
        self.advance(now);
        self.contacts += 1;
        self.with_face(face, |face, context| face.admits(now, user, password, context)).unwrap_or(false)
    }

    /// Returns whether a stream endpoint prompts for the login itself, so that the transport need not
    /// authenticate.
    #[must_use]
    pub fn prompts_for_login(&self, face: usize) -> bool {
        self.faces.get(face).is_some_and(|face| face.prompts_for_login())
    }

    /// Returns whether an endpoint for SSH offers the method keyboard-interactive besides passwords.
    #[must_use]
    pub fn offers_interactive_login(&self, face: usize) -> bool {
        self.faces.get(face).is_some_and(|face| face.offers_interactive_login())
    }

    /// Sets the settings of the client's end of a serial line. `None` means the same as the device's.
    pub fn set_client_line(&mut self, face: usize, line: Option<serial::Line>) {
        if let Some(wire) = self.wires.get_mut(face).and_then(Option::as_mut) {
            wire.client = line;
        }
    }

    /// Handles bytes from the current or a former client of a serial line. No bytes mean that the client has
    /// left.
    pub(super) fn handle_line(&mut self, now: Duration, face: usize, peer: SocketAddr, bytes: &[u8]) {
        let Some(wire) = self.wires.get_mut(face).and_then(Option::as_mut) else { return };
        let input = wire.receive(peer, bytes);
        self.network.pass(now, face, peer, input.reply);
        if input.has_gone
            && let Some(recording) = &mut self.recording
        {
            recording.record_input(now, face, SERIAL_PEER, &[], false);
        }
        if !input.data.is_empty() {
            self.arrive(now, face, SERIAL_PEER, &input.data);
        }
    }

    /// Records the due output, and passes it through the serial line if the endpoint has one.
    pub(super) fn deliver_output(&mut self, due: Vec<(Duration, DeviceOutput)>) -> Vec<DeviceOutput> {
        let mut outputs = Vec::with_capacity(due.len());
        for (at, mut output) in due {
            let wire = if output.to == SERIAL_PEER {
                self.wires.get_mut(output.face).and_then(Option::as_mut)
            } else {
                None
            };
            if let Some(wire) = &wire {
                wire.distort(&mut output);
            }
            if let Some(recording) = &mut self.recording {
                recording.record_output(at, &output);
            }
            match wire {
                Some(wire) => outputs.extend(wire.send(output)),
                None => outputs.push(output),
            }
        }
        outputs
    }
}
