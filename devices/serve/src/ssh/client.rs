//! Handles one SSH client: its login, its channel, and its connection to the console.

use std::borrow::Cow;
use std::net::SocketAddr;
use std::sync::Arc;

use russh::server::{Auth, ChannelOpenHandle, Handle, Handler, Msg, PublicKeyOffer, Response, Session};
use russh::{Channel, ChannelId, ChannelOpenFailure, Error, MethodKind, MethodSet, Pty};
use tokio::sync::{mpsc, watch};

use crate::ssh::Manners;
use crate::ssh::command::Wanted;
use crate::ssh::list::{self, Item, Stream};
use crate::stream::{Pump, Running};
use fencelab_devices::protocol::console::NOT_FOUND;

/// The only prompt of keyboard-interactive authentication.
const QUESTION: &[(Cow<'static, str>, bool)] = &[(Cow::Borrowed("Password: "), false)];

/// Returns the supported authentication methods.
pub(super) fn methods() -> MethodSet {
    MethodSet::from(&[MethodKind::Password, MethodKind::KeyboardInteractive][..])
}

/// The server's state for one SSH client.
pub(super) struct Client {
    pump: Arc<Pump>,
    peer: SocketAddr,
    manners: Manners,
    /// Whether it is at the console.
    presence: watch::Sender<bool>,
    user: String,
    /// The number of wrong passwords.
    wrong: u32,
    /// The connection's only channel.
    channel: Option<ChannelId>,
    line: Option<Line>,
    /// Whether the client has asked for a terminal, which ends lines with CR LF.
    has_terminal: bool,
}

impl Client {
    pub(super) fn new(
        pump: Arc<Pump>,
        peer: SocketAddr,
        manners: Manners,
        presence: watch::Sender<bool>,
    ) -> Self {
        let user = String::new();
        Self { pump, peer, manners, presence, user, wrong: 0, channel: None, line: None, has_terminal: false }
    }

    /// Checks a user's password.
    async fn judge(&mut self, user: &str, password: &str) -> Result<Auth, Error> {
        if self.wrong >= self.manners.tries {
            return Err(Error::Disconnect);
        }
        if !self.pump.asks_itself() {
            tokio::time::sleep(self.manners.delay).await;
            if !self.pump.admits(user, password) {
                self.wrong += 1;
                return Ok(refused());
            }
        }
        user.clone_into(&mut self.user);
        Ok(Auth::Accept)
    }

    /// Starts a shell, or a command instead of it (RFC 4254, 6.5). A command that is a shell opens the
    /// console, and so does any command if the device does not run single commands.
    fn open(&mut self, channel: ChannelId, wanted: &Wanted, session: &mut Session) -> Result<(), Error> {
        if self.channel != Some(channel) || self.line.is_some() {
            return session.channel_failure(channel);
        }
        session.channel_success(channel)?;
        self.line = Some(Line { pump: Arc::clone(&self.pump), peer: self.peer });
        let presence = Presence::new(self.presence.clone());
        let speech = Speech { session: session.handle(), channel, is_plain: false, _presence: presence };
        match wanted {
            Wanted::Command(line) if self.pump.takes_commands() => {
                let speech = Speech { is_plain: !self.has_terminal, ..speech };
                tokio::spawn(speech.run(
                    list::parse(line),
                    Arc::clone(&self.pump),
                    self.peer,
                    self.user.clone(),
                ));
            }
            Wanted::Command(_) | Wanted::Shell => {
                let output = self.pump.connect(self.peer, Some(&self.user));
                tokio::spawn(async move {
                    speech.speak(output, Stream::Output).await;
                    speech.end(Some(0)).await;
                });
            }
        }
        Ok(())
    }
}

/// Rejects an attempt, and lets the client try another method or password.
fn refused() -> Auth {
    Auth::Reject { proceed_with_methods: Some(methods()), partial_success: false }
}

impl Handler for Client {
    type Error = Error;

    async fn auth_none(&mut self, user: &str) -> Result<Auth, Error> {
        if !self.pump.asks_itself() {
            return Ok(refused());
        }
        user.clone_into(&mut self.user);
        Ok(Auth::Accept)
    }

    async fn auth_password(&mut self, user: &str, password: &str) -> Result<Auth, Error> {
        self.judge(user, password).await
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
        self.judge(user, &String::from_utf8_lossy(&password)).await
    }

    async fn auth_publickey_offered(&mut self, _: &str, _: PublicKeyOffer<'_>) -> Result<Auth, Error> {
        Ok(refused())
    }

    async fn channel_open_session(
        &mut self,
        channel: Channel<Msg>,
        reply: ChannelOpenHandle,
        _: &mut Session,
    ) -> Result<(), Error> {
        if self.channel.is_some() {
            reply.reject(ChannelOpenFailure::ResourceShortage).await;
        } else {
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
            line.hear(data).await;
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
        self.open(channel, &Wanted::Shell, session)
    }

    async fn exec_request(
        &mut self,
        channel: ChannelId,
        command: &[u8],
        session: &mut Session,
    ) -> Result<(), Error> {
        self.open(channel, &Wanted::by(&String::from_utf8_lossy(command)), session)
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
struct Line {
    pump: Arc<Pump>,
    peer: SocketAddr,
}

impl Line {
    async fn hear(&self, bytes: &[u8]) {
        // A client that was disconnected sends nothing more, and empty bytes would end the stream.
        if !bytes.is_empty() && self.pump.is_open(self.peer) {
            self.pump.hear(self.peer, bytes).await;
        }
    }
}

impl Line {
    /// Signals the end of input.
    fn finish(&self) {
        if self.pump.is_open(self.peer) {
            self.pump.finish(self.peer);
        }
    }
}

impl Drop for Line {
    fn drop(&mut self) {
        if self.pump.is_open(self.peer) {
            self.pump.feed(self.peer, &[]);
        }
    }
}

/// A guard that marks the client as being at the console while it lives.
struct Presence(watch::Sender<bool>);

impl Presence {
    fn new(presence: watch::Sender<bool>) -> Self {
        presence.send_replace(true);
        Self(presence)
    }
}

impl Drop for Presence {
    fn drop(&mut self) {
        self.0.send_replace(false);
    }
}

/// The sender of the device's output to an SSH channel. Output after the client has left is lost.
struct Speech {
    session: Handle,
    channel: ChannelId,
    /// Whether lines end with LF alone, as for a program that does not write to a terminal.
    is_plain: bool,
    _presence: Presence,
}

impl Speech {
    /// Runs commands one after the other, as a shell does.
    async fn run(self, list: Vec<Item>, pump: Arc<Pump>, peer: SocketAddr, user: String) {
        let mut last = 0;
        for item in list {
            if item.if_success.is_some_and(|success| success != (last == 0)) {
                continue;
            }
            if let Some((duration, status)) = item.builtin() {
                tokio::time::sleep(duration).await;
                last = status;
                continue;
            }
            let Running { output, status } = pump.carry_out(peer, &user, &item.command);
            // A shell writes its message about an unknown command to standard error.
            self.speak(output, if status == Some(NOT_FOUND) { item.errors } else { item.output }).await;
            let Some(status) = status else { return self.end(None).await };
            last = status;
        }
        self.end(Some(last)).await;
    }

    /// Forwards the device's output until it ends.
    async fn speak(&self, mut output: mpsc::UnboundedReceiver<Vec<u8>>, to: Stream) {
        while let Some(piece) = output.recv().await.filter(|piece| !piece.is_empty()) {
            let piece = if self.is_plain { without_cr(&piece) } else { piece };
            let _ = match to {
                Stream::Output => self.session.data(self.channel, piece).await,
                Stream::Errors => self.session.extended_data(self.channel, STDERR, piece).await,
                Stream::Null => Ok(()),
            };
        }
    }

    async fn end(self, status: Option<u32>) {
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
