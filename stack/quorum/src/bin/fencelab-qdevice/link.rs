//! The connection to the arbiter. Nothing here blocks, because corosync waits for the vote.

use std::io::{self, ErrorKind, Read, Write};
use std::net::{Shutdown, TcpStream, ToSocketAddrs};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use fencelab_quorum::client::{Client, Settings};
use fencelab_quorum::conf::Section;
use fencelab_quorum::qnet::{Message, PORT, Ring};

pub(crate) struct Link {
    address: (String, u16),
    settings: Settings,
    started: Instant,
    connecting: Option<JoinHandle<io::Result<TcpStream>>>,
    connection: Option<(TcpStream, Vec<u8>, Client)>,
    /// corosync-qnetd gives the vote away as soon as a connection closes, so it stays open until corosync has dropped the vote.
    failed: Option<TcpStream>,
    last_error: String,
}

impl Link {
    pub(crate) fn of(file: &Section, settings: Settings) -> anyhow::Result<Option<Self>> {
        if file.get("quorum.device.model") != Some("net") {
            return Ok(None);
        }
        let host =
            file.get("quorum.device.net.host").context("the section quorum.device.net needs `host`")?;
        let port = file
            .number("quorum.device.net.port")?
            .map_or(Ok(PORT), u16::try_from)
            .context("the port must be below 65536")?;
        Ok(Some(Self {
            address: (host.to_owned(), port),
            settings,
            started: Instant::now(),
            connecting: None,
            connection: None,
            failed: None,
            last_error: String::new(),
        }))
    }

    pub(crate) fn vote(&mut self, node: u32, ring: &Ring, passes: Option<bool>) -> Option<bool> {
        self.advance(node, ring, passes).unwrap_or_else(|error| {
            self.failed = self.connection.take().map(|(stream, ..)| stream);
            if std::mem::replace(&mut self.last_error, error.to_string()) != self.last_error {
                tracing::warn!("There is no vote from {} port {}: {error}", self.address.0, self.address.1);
            }
            Some(false)
        })
    }

    fn advance(&mut self, node: u32, ring: &Ring, passes: Option<bool>) -> anyhow::Result<Option<bool>> {
        let now = self.started.elapsed();
        if let Some(Ok(stream)) = self.connecting.take_if(|thread| thread.is_finished()).map(JoinHandle::join)
        {
            self.connection = Some((stream?, Vec::new(), Client::new(now, &self.settings, node)));
        }
        let Some((stream, received, client)) = &mut self.connection else {
            let (address, limit) = (self.address.clone(), self.settings.heartbeat);
            self.connecting.get_or_insert_with(|| thread::spawn(move || connect(&address, limit)));
            return Ok(Some(false));
        };
        let mut bytes = [0; 4096];
        match stream.read(&mut bytes) {
            Ok(0) => bail!("the arbiter has closed the connection"),
            Err(error) if error.kind() == ErrorKind::WouldBlock => {}
            read => received.extend(&bytes[..read?]),
        }
        while let Some(message) = Message::take(received)? {
            client.receive(&message)?;
        }
        client.tick(now, ring, passes)
    }

    pub(crate) fn flush(&mut self) {
        self.failed = None;
        if let Some((stream, _, client)) = &mut self.connection
            && client.outbox.drain(..).any(|message| stream.write_all(&message.encode()).is_err())
        {
            let _ = stream.shutdown(Shutdown::Read);
        }
    }
}

fn connect(address: &(String, u16), limit: Duration) -> io::Result<TcpStream> {
    thread::sleep(limit / 8);
    let mut stream = Err(ErrorKind::NotFound.into());
    for address in address.to_socket_addrs()? {
        stream = stream.or_else(|_| TcpStream::connect_timeout(&address, limit));
    }
    let stream = stream?;
    stream.set_nodelay(true)?;
    stream.set_nonblocking(true)?;
    Ok(stream)
}
