//! The sockets of the daemon: UDP for members, and TCP for clients.

use std::collections::BTreeMap;
use std::io::Write;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, channel, sync_channel};
use std::thread;
use std::time::Duration;

use anyhow::{Context, bail, ensure};
use fencelab_ticket::wire::{Body, Code, Message, Packet};

use crate::worker::{Answer, Input, Worker};
use crate::{Site, clock, local_time, read_message};

/// The number of clients that are served at the same time.
const CLIENTS_MAX: usize = 16;

struct Server {
    site: &'static Site,
    workers: BTreeMap<&'static str, SyncSender<Input>>,
    /// When each member was last heard, in seconds since 1970.
    heard: Vec<AtomicU64>,
}

pub(crate) fn run(site: &'static Site, folder: &Path) -> anyhow::Result<()> {
    let address = site.address(site.own);
    let sockets = UdpSocket::bind(address).and_then(|socket| Ok((socket, TcpListener::bind(address)?)));
    let (socket, listener) = sockets.with_context(|| format!("cannot listen on {address}"))?;
    let mut server = Server {
        site,
        workers: BTreeMap::new(),
        heard: site.config().members.iter().map(|_| 0.into()).collect(),
    };
    for ticket in &site.config().tickets {
        let (inbox, inputs) = sync_channel(256);
        let worker = Worker::load(site, ticket, folder, socket.try_clone()?, inbox.clone())?;
        server.workers.insert(&ticket.name, inbox);
        thread::spawn(move || worker.run(&inputs));
    }
    tracing::info!("Listening on {address}");
    thread::scope(|scope| {
        for _ in 0..CLIENTS_MAX {
            scope.spawn(|| {
                listener
                    .incoming()
                    .flatten()
                    .filter_map(|stream| server.serve(stream).err())
                    .for_each(|error| tracing::debug!("A client has left: {error:#}"))
            });
        }
        let (mut bytes, mut newest, mut warned) =
            ([0; 512], vec![Duration::ZERO; server.heard.len()], Duration::ZERO);
        loop {
            if let Ok((size, sender)) = socket.recv_from(&mut bytes)
                && let Err(error) = server.route(&bytes[..size], &mut newest)
                && clock().abs_diff(warned).as_secs() > 10
            {
                tracing::warn!("Ignoring a message from {sender}: {error}");
                warned = clock();
            }
        }
    })
}

impl Server {
    fn is_recent(&self, packet: &Packet) -> bool {
        packet.signed.is_none_or(|time| time + self.site.config().skew_max > clock())
    }

    fn route(&self, bytes: &[u8], newest: &mut [Duration]) -> anyhow::Result<()> {
        let packet = self.site.codec.decode(bytes)?;
        let from =
            packet.from.filter(|from| *from != self.site.own).context("the sender is no other member")?;
        ensure!(
            packet.signed > Some(newest[from]) || self.is_recent(&packet),
            "it is older than maxtimeskew"
        );
        newest[from] = packet.signed.unwrap_or_default();
        self.heard[from].store(clock().as_secs(), Ordering::Relaxed);
        let worker =
            self.workers.get(packet.names[0].as_str()).context("its ticket is not in the configuration")?;
        worker
            .try_send(Input::Event(fencelab_ticket::lease::Event::Message(from, packet.message)))
            .ok()
            .context("too many messages are waiting")
    }

    fn peers(&self) -> String {
        let others = self
            .site
            .config()
            .members
            .iter()
            .zip(&self.heard)
            .enumerate()
            .filter(|(at, _)| *at != self.site.own);
        let lines = others.map(|(_, (member, heard))| {
            let heard = match heard.load(Ordering::Relaxed) {
                0 => "never".to_owned(),
                seconds => local_time(Duration::from_secs(seconds)),
            };
            format!(
                "{:12} {}, last recv: {heard}\n",
                if member.is_site { "site" } else { "arbitrator" },
                member.address
            )
        });
        lines.collect()
    }

    fn serve(&self, mut stream: TcpStream) -> anyhow::Result<()> {
        stream.set_read_timeout(Some(Duration::from_secs(5)))?;
        stream.set_write_timeout(Some(Duration::from_secs(5)))?;
        let packet =
            self.site.codec.decode(&read_message(&stream)?).ok().filter(|packet| self.is_recent(packet));
        let order =
            packet.as_ref().filter(|packet| matches!(packet.message.command, Code::GRANT | Code::REVOKE));
        let mut send = |Answer { result, leader, text }| {
            let body = order.map_or(Body::Text(&text), |packet| Body::Ticket(&packet.names[0]));
            stream.write_all(
                &self
                    .site
                    .encode(&Message { command: Code::RESULT, result, leader, ..Message::default() }, body),
            )
        };
        let Some(packet) = &packet else {
            send(Code::UNSIGNED.into())?;
            bail!("its signature is wrong or too old");
        };
        let ask = |worker: &SyncSender<Input>| -> Receiver<Answer> {
            let (client, answers) = channel();
            let _ = worker.send(Input::Request(packet.message, packet.names.clone(), client));
            answers
        };
        match (packet.message.command, self.workers.get(packet.names[0].as_str())) {
            (Code::PEERS, _) => send(self.peers().into())?,
            (Code::LIST, _) => send(
                self.workers.values().flat_map(ask).map(|answer| answer.text).collect::<String>().into(),
            )?,
            (_, None) => send(Code::UNKNOWN.into())?,
            (_, Some(worker)) => {
                let (answers, mut progress) = (ask(worker), Code::MORE);
                loop {
                    match answers.recv_timeout(Duration::from_secs(2)) {
                        // The other sites usually answer a moment after the majority, so this is not worth reporting yet.
                        Ok(answer) if answer.result == Code::PENDING => progress = Code::PENDING,
                        Ok(answer) => send(answer)?,
                        Err(RecvTimeoutError::Timeout) => order.map_or(Ok(()), |_| send(progress.into()))?,
                        Err(RecvTimeoutError::Disconnected) => break,
                    }
                }
            }
        }
        // Closing a connection with unread bytes resets it, and booth's client sends more than it announces.
        stream.shutdown(std::net::Shutdown::Write)?;
        let _ = std::io::Read::read(&mut stream, &mut [0; 64]);
        Ok(())
    }
}
