//! Handles one SSH client: its login, its channel, and its connection to the console.

use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use russh::server::{
    Auth, ChannelOpenHandle, Handle, Handler, Msg, PublicKeyOffer, Response, Session, VerifiedPublicKey,
};
use russh::{Channel, ChannelId, ChannelOpenFailure, Error, MethodKind, MethodSet, Pty};
use tokio::sync::{mpsc, watch};

use crate::security::KeyLogin;
use crate::ssh::LoginPolicy;
use crate::ssh::command::ExecRequest;
use crate::ssh::list::{self, ListCommand, OutputTarget};
use crate::stream::{RunningCommand, StreamPump};
use fencelab_devices::protocol::console::NOT_FOUND;

/// The only prompt of keyboard-interactive authentication.
const QUESTION: &[(Cow<'static, str>, bool)] = &[(Cow::Borrowed("Password: "), false)];

/// Returns the supported authentication methods.
pub(super) fn methods(key_login: Option<&KeyLogin>) -> MethodSet {
    MethodSet::from(match key_login {
        Some(_) => &[MethodKind::PublicKey][..],
        None => &[MethodKind::Password, MethodKind::KeyboardInteractive][..],
    })
}

/// The server's state for one SSH client.
pub(super) struct SshClient {
    pump: Arc<StreamPump>,
    peer: SocketAddr,
    policy: LoginPolicy,
    /// The login that is accepted instead of a password.
    key_login: Option<KeyLogin>,
    /// Whether it is at the console.
    presence: watch::Sender<bool>,
    user: String,
    /// The number of wrong passwords.
    wrong_passwords: u32,
    /// The connection's current channel. Another one may follow it.
    channel: Option<ChannelId>,
    /// Whether the device has ended that channel. The client need not confirm that before it opens the next.
    has_channel_ended: Arc<AtomicBool>,
    line: Option<ConsoleLink>,
    /// Whether the client has asked for a terminal, which ends lines with CR LF.
    has_terminal: bool,
}

impl SshClient {
    pub(super) fn new(
        pump: Arc<StreamPump>,
        peer: SocketAddr,
        policy: LoginPolicy,
        key_login: Option<KeyLogin>,
        presence: watch::Sender<bool>,
    ) -> Self {
        let user = String::new();
        Self {
            pump,
            peer,
            policy,
            key_login,
            presence,
            user,
            wrong_passwords: 0,
            channel: None,
            has_channel_ended: Arc::default(),
            line: None,
            has_terminal: false,
        }
    }

    /// Rejects an attempt, and lets the client try another method or password.
    fn reject(&self) -> Auth {
        // The library sleeps before it sends a rejection.
        self.pump.device.clock.hold_for_real_timers();
        let offered = match &self.key_login {
            None if !self.pump.offers_interactive_login() => MethodSet::from(&[MethodKind::Password][..]),
            login => methods(login.as_ref()),
        };
        Auth::Reject { proceed_with_methods: Some(offered), partial_success: false }
    }

    /// Checks a password that the client has sent.
    async fn check_password(&mut self, user: &str, password: &str) -> Result<Auth, Error> {
        if self.key_login.is_some() { Ok(self.reject()) } else { self.log_in(user, password).await }
    }

    /// Asks the device whether a user may log in with this password.
    async fn log_in(&mut self, user: &str, password: &str) -> Result<Auth, Error> {
        if self.wrong_passwords >= self.policy.tries {
            return Err(Error::Disconnect);
        }
        if !self.pump.prompts_for_login() {
            self.pump.device.clock.sleep(self.policy.delay).await;
            if !self.pump.admits(self.peer, user, password) {
                self.wrong_passwords += 1;
                return Ok(self.reject());
            }
        }
        user.clone_into(&mut self.user);
        Ok(Auth::Accept)
    }

    /// Starts a shell, or a command instead of it (RFC 4254, 6.5). A command that is a shell opens the
    /// console, and so does any command if the device does not run single commands.
    fn open(
        &mut self,
        channel: ChannelId,
        request: &ExecRequest,
        session: &mut Session,
    ) -> Result<(), Error> {
        if self.channel != Some(channel) || self.line.is_some() {
            return session.channel_failure(channel);
        }
        session.channel_success(channel)?;
        self.line = Some(ConsoleLink { pump: Arc::clone(&self.pump), peer: self.peer });
        let presence = PresenceGuard::new(self.presence.clone());
        let has_ended = Arc::clone(&self.has_channel_ended);
        let writer = ChannelWriter {
            session: session.handle(),
            channel,
            is_plain: false,
            has_ended,
            _presence: presence,
        };
        match request {
            ExecRequest::Command(line) if self.pump.takes_whole_commands() => {
                let RunningCommand { output, status } = self.pump.carry_out(self.peer, &self.user, line);
                tokio::spawn(async move {
                    writer.forward(output, OutputTarget::Output).await;
                    writer.end(status).await;
                });
            }
            ExecRequest::Command(line) if self.pump.takes_commands() => {
                let writer = ChannelWriter { is_plain: !self.has_terminal, ..writer };
                tokio::spawn(writer.run(
                    list::parse(line),
                    Arc::clone(&self.pump),
                    self.peer,
                    self.user.clone(),
                ));
            }
            ExecRequest::Command(_) | ExecRequest::Shell(_) => {
                let output = self.pump.connect_shell(
                    self.peer,
                    Some(&self.user),
                    request.variables(),
                    request.command(),
                );
                tokio::spawn(async move {
                    writer.forward(output, OutputTarget::Output).await;
                    writer.end(Some(0)).await;
                });
            }
        }
        Ok(())
    }
}

impl Handler for SshClient {
    type Error = Error;

    async fn auth_none(&mut self, user: &str) -> Result<Auth, Error> {
        if let Some(login) = self.key_login.clone().filter(|login| login.key.is_none()) {
            return self.log_in(user, &login.password).await;
        }
        if !self.pump.prompts_for_login() {
            return Ok(self.reject());
        }
        user.clone_into(&mut self.user);
        Ok(Auth::Accept)
    }

    async fn auth_password(&mut self, user: &str, password: &str) -> Result<Auth, Error> {
        self.check_password(user, password).await
    }

    async fn auth_keyboard_interactive<'a>(
        &'a mut self,
        user: &str,
        _: &str,
        response: Option<Response<'a>>,
    ) -> Result<Auth, Error> {
        let Some(mut response) = response else {
            return Ok(Auth::Partial {
                name: Cow::Borrowed(""),
                instructions: Cow::Borrowed(""),
                prompts: Cow::Borrowed(QUESTION),
            });
        };
        let password = response.next().unwrap_or_default();
        self.check_password(user, &String::from_utf8_lossy(&password)).await
    }

    async fn auth_publickey_offered(&mut self, _: &str, offer: PublicKeyOffer<'_>) -> Result<Auth, Error> {
        let is_known = self
            .key_login
            .as_ref()
            .is_some_and(|login| login.key.is_none_or(|key| key.matches(offer.public_key)));
        Ok(if is_known { Auth::Accept } else { self.reject() })
    }

    async fn auth_publickey(&mut self, user: &str, key: VerifiedPublicKey<'_>) -> Result<Auth, Error> {
        match self
            .key_login
            .clone()
            .filter(|login| login.key.is_none_or(|known| known.matches(key.public_key)))
        {
            Some(login) => self.log_in(user, &login.password).await,
            None => Ok(self.reject()),
        }
    }

    async fn channel_open_session(
        &mut self,
        channel: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), Error> {
        if self.channel.is_some() && !self.has_channel_ended.load(Ordering::Relaxed) {
            reply.reject(ChannelOpenFailure::ResourceShortage).await;
        } else {
            (self.line, self.has_terminal, self.has_channel_ended) = (None, false, Arc::default());
            self.channel = Some(channel.id());
            reply.accept().await;
        }
        Ok(())
    }

    async fn channel_close(&mut self, channel: ChannelId, _: &mut Session) -> Result<(), Error> {
        if self.channel == Some(channel) {
            self.channel = None;
            self.line = None;
        }
        Ok(())
    }

    async fn channel_eof(&mut self, channel: ChannelId, _: &mut Session) -> Result<(), Error> {
        // A client that has closed its input still gets the output that is due.
        if self.channel == Some(channel)
            && let Some(line) = &self.line
        {
            line.finish();
        }
        Ok(())
    }

    async fn data(&mut self, channel: ChannelId, data: &[u8], _: &mut Session) -> Result<(), Error> {
        if self.channel == Some(channel)
            && let Some(line) = &self.line
        {
            line.send_input(data).await;
        }
        Ok(())
    }

    async fn pty_request(
        &mut self,
        channel: ChannelId,
        _: &str,
        _: u32,
        _: u32,
        _: u32,
        _: u32,
        _: &[(Pty, u32)],
        session: &mut Session,
    ) -> Result<(), Error> {
        self.has_terminal = true;
        session.channel_success(channel)
    }

    async fn window_change_request(
        &mut self,
        channel: ChannelId,
        _: u32,
        _: u32,
        _: u32,
        _: u32,
        session: &mut Session,
    ) -> Result<(), Error> {
        session.channel_success(channel)
    }

    async fn env_request(
        &mut self,
        channel: ChannelId,
        _: &str,
        _: &str,
        session: &mut Session,
    ) -> Result<(), Error> {
        session.channel_success(channel)
    }

    async fn shell_request(&mut self, channel: ChannelId, session: &mut Session) -> Result<(), Error> {
        self.open(channel, &ExecRequest::Shell(fencelab_devices::ShellVariables::default()), session)
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        command: &[u8],
        session: &mut Session,
    ) -> Result<(), Error> {
        let line = String::from_utf8_lossy(command);
        let request = match ExecRequest::parse(&line) {
            _ if self.pump.takes_whole_commands() => ExecRequest::Command(line.into()),
            ExecRequest::Command(_) if !self.pump.takes_commands() => ExecRequest::Command(line.into()),
            parsed => parsed,
        };
        self.open(channel, &request, session)
    }

    async fn subsystem_request(
        &mut self,
        channel: ChannelId,
        _: &str,
        session: &mut Session,
    ) -> Result<(), Error> {
        session.channel_failure(channel)
    }

    async fn x11_request(
        &mut self,
        channel: ChannelId,
        _: bool,
        _: &str,
        _: &str,
        _: u32,
        session: &mut Session,
    ) -> Result<(), Error> {
        session.channel_failure(channel)
    }
}

/// A connection to the console. Dropping it tells the device that the client has left.
struct ConsoleLink {
    pump: Arc<StreamPump>,
    peer: SocketAddr,
}

impl ConsoleLink {
    async fn send_input(&self, bytes: &[u8]) {
        // A client that was disconnected sends nothing more, and empty bytes would end the stream.
        if !bytes.is_empty() && self.pump.is_open(self.peer) {
            self.pump.feed_in_portions(self.peer, bytes).await;
        }
    }

    /// Signals the end of input.
    fn finish(&self) {
        if self.pump.is_open(self.peer) {
            self.pump.finish(self.peer);
        }
    }
}

impl Drop for ConsoleLink {
    fn drop(&mut self) {
        if self.pump.is_open(self.peer) {
            self.pump.feed(self.peer, &[]);
        }
    }
}

/// A guard that marks the client as being at the console while it lives.
struct PresenceGuard(watch::Sender<bool>);

impl PresenceGuard {
    fn new(presence: watch::Sender<bool>) -> Self {
        presence.send_replace(true);
        Self(presence)
    }
}

impl Drop for PresenceGuard {
    fn drop(&mut self) {
        self.0.send_replace(false);
    }
}

/// The sender of the device's output to an SSH channel. Output after the client has left is lost.
struct ChannelWriter {
    session: Handle,
    channel: ChannelId,
    /// Whether lines end with LF alone, as for a program that does not write to a terminal.
    is_plain: bool,
    has_ended: Arc<AtomicBool>,
    _presence: PresenceGuard,
}

impl ChannelWriter {
    /// Runs commands one after the other, as a shell does.
    async fn run(self, list: Vec<ListCommand>, pump: Arc<StreamPump>, peer: SocketAddr, user: String) {
        let mut last_status = 0;
        for item in list {
            if item.if_success.is_some_and(|success| success != (last_status == 0)) {
                continue;
            }
            if let Some((duration, status)) = item.builtin() {
                pump.device.clock.sleep(duration).await;
                last_status = status;
                continue;
            }
            let RunningCommand { output, status } = pump.carry_out(peer, &user, &item.command);
            // A shell writes its message about an unknown command to standard error.
            self.forward(output, if status == Some(NOT_FOUND) { item.errors } else { item.output }).await;
            let Some(status) = status else { return self.end(None).await };
            last_status = status;
        }
        self.end(Some(last_status)).await;
    }

    /// Forwards the device's output until it ends.
    async fn forward(&self, mut output: mpsc::UnboundedReceiver<Vec<u8>>, to: OutputTarget) {
        while let Some(piece) = output.recv().await.filter(|piece| !piece.is_empty()) {
            let piece = if self.is_plain { without_cr(&piece) } else { piece };
            let _ = match to {
                OutputTarget::Output => self.session.data(self.channel, piece).await,
                OutputTarget::Errors => self.session.extended_data(self.channel, STDERR, piece).await,
                OutputTarget::Null => Ok(()),
            };
        }
    }

    async fn end(self, status: Option<u32>) {
        self.has_ended.store(true, Ordering::Relaxed);
        if let Some(status) = status {
            let _ = self.session.exit_status_request(self.channel, status).await;
        }
        let _ = self.session.eof(self.channel).await;
        let _ = self.session.close(self.channel).await;
    }
}

/// The kind of extended data that is a program's standard error (RFC 4254, 5.2).
const STDERR: u32 = 1;

/// Replaces each CR LF by LF.
fn without_cr(piece: &[u8]) -> Vec<u8> {
    let next = piece.iter().skip(1).map(Some).chain([None]);
    piece.iter().zip(next).filter(|pair| *pair != (&b'\r', Some(&b'\n'))).map(|(byte, _)| *byte).collect()
}
