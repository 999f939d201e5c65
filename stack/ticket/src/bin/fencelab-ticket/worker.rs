//! The thread of one ticket. A slow command for one ticket does not delay the others.

use std::net::UdpSocket;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::mpsc::{Receiver, Sender, SyncSender};
use std::time::{Duration, Instant};

use fencelab_host::command;
use fencelab_ticket::config::Ticket;
use fencelab_ticket::lease::{Effect, Event, Lease};
use fencelab_ticket::wire::{Body, Code, Message};

use crate::store::Store;
use crate::{Site, client, clock, local_time};

pub(crate) enum Input {
    Event(Event),
    Request(Message, [String; 3], Sender<Answer>),
}

#[derive(Default)]
pub(crate) struct Answer {
    pub(crate) result: Code,
    pub(crate) leader: Option<usize>,
    pub(crate) text: String,
}

impl From<Code> for Answer {
    fn from(result: Code) -> Self {
        Self { result, ..Self::default() }
    }
}

impl From<String> for Answer {
    fn from(text: String) -> Self {
        Self { text, ..Self::default() }
    }
}

pub(crate) struct Worker {
    site: &'static Site,
    ticket: &'static Ticket,
    lease: Lease<'static>,
    store: Store,
    socket: UdpSocket,
    inbox: SyncSender<Input>,
    started: Instant,
    /// When storing last failed, unless it has succeeded since.
    failed: Option<Instant>,
    client: Option<Sender<Answer>>,
}

impl Worker {
    pub(crate) fn load(
        site: &'static Site,
        ticket: &'static Ticket,
        folder: &Path,
        socket: UdpSocket,
        inbox: SyncSender<Input>,
    ) -> anyhow::Result<Self> {
        let (started, mut store) = (Instant::now(), Store::new(site, ticket, folder)?);
        let (state, attributes) = store.load()?;
        let mut lease =
            Lease::new(&site.config().members, ticket, site.own, state, clock().as_micros() as u32);
        lease.attributes = attributes;
        Ok(Self { site, ticket, lease, store, socket, inbox, started, failed: None, client: None })
    }

    pub(crate) fn run(mut self, inputs: &Receiver<Input>) {
        loop {
            self.handle(Event::Tick);
            match inputs.recv_timeout(Duration::from_millis(50)) {
                Ok(Input::Event(event)) => self.handle(event),
                Ok(Input::Request(request, names, client)) => self.request(&request, names, client),
                Err(_) => {}
            }
        }
    }

    fn handle(&mut self, event: Event) {
        if !matches!(event, Event::Tick) {
            tracing::debug!("{}: {event:?}", self.ticket.name);
        }
        let (time, mut effects) = (clock(), self.lease.handle(self.started.elapsed(), event));
        if self.failed.is_some_and(|at| at.elapsed() > self.ticket.timeout) {
            effects.push(Effect::Store(self.lease.state()));
        }
        for effect in effects {
            match effect {
                Effect::Store(state) => {
                    let result = self
                        .store
                        .save(time, state)
                        .inspect_err(|error| tracing::error!("Cannot store {}: {error:#}", self.ticket.name));
                    self.failed = result.err().map(|_| Instant::now());
                }
                Effect::Send(..) if self.failed.is_some() => {}
                Effect::Send(to, message) => drop(self.socket.send_to(
                    &self.site.encode(&message, Body::Ticket(&self.ticket.name)),
                    self.site.address(to),
                )),
                Effect::Check => self.check(),
                Effect::Answer(result) => {
                    let result = if self.failed.is_some() { Code::FAILED } else { result };
                    let is_heard = |client: &Sender<Answer>| {
                        client.send(Answer { leader: self.lease.leader(), ..result.into() }).is_ok()
                    };
                    self.client = self
                        .client
                        .take()
                        .filter(is_heard)
                        .filter(|_| matches!(result, Code::MORE | Code::PENDING));
                }
            }
        }
    }

    fn check(&self) {
        let (site, ticket, inbox) = (self.site, self.ticket, self.inbox.clone());
        let variables = [
            ("BOOTH_TICKET", ticket.name.clone()),
            ("BOOTH_LOCAL", site.address(site.own).ip().to_string()),
            ("BOOTH_CONF_NAME", site.path.file_stem().unwrap_or_default().display().to_string()),
            ("BOOTH_CONF_PATH", site.path.display().to_string()),
            ("BOOTH_TICKET_EXPIRES", (clock() + self.lease.state().left).as_secs().to_string()),
        ];
        std::thread::spawn(move || {
            let result =
                ticket.handler.iter().take(1).flat_map(|path| programs(path)).try_for_each(|program| {
                    command::output(
                        Command::new(program).args(&ticket.handler[1..]).envs(variables.clone()),
                        &[],
                        ticket.expire,
                    )
                    .map(drop)
                });
            let passes = result
                .inspect_err(|error| tracing::warn!("The handler of {}: {error:#}", ticket.name))
                .is_ok();
            let _ = inbox.send(Input::Event(Event::Checked(passes)));
        });
    }

    fn request(&mut self, request: &Message, [_, name, value]: [String; 3], client: Sender<Answer>) {
        let attributes = &mut self.lease.attributes;
        let answer = match request.command {
            Code::GRANT | Code::REVOKE => {
                let earlier = self.client.replace(client);
                let is_forced = request.options & client::FORCED != 0;
                self.handle(if request.command == Code::GRANT {
                    Event::Grant { is_forced }
                } else {
                    Event::Revoke
                });
                if self.client.is_none() && request.command == Code::GRANT {
                    self.client = earlier;
                } else if let Some(earlier) = earlier {
                    let _ = earlier.send(Code::FAILED.into());
                }
                return;
            }
            Code::LIST => self.line().into(),
            Code::ATTRIBUTES => {
                attributes.iter().map(|(name, value)| format!("{name} {value}\n")).collect::<String>().into()
            }
            Code::GET | Code::DELETE if !attributes.contains_key(&name) => Code::NO_ATTRIBUTE.into(),
            Code::GET => format!("{}\n", attributes[&name]).into(),
            Code::SET | Code::DELETE => {
                let value = (request.command == Code::SET).then_some(value);
                if let Err(error) = self.store.set_attribute(&name, value.as_deref()) {
                    tracing::warn!("Cannot change the attribute {name:?}: {error:#}");
                    Code::FAILED.into()
                } else {
                    attributes.remove(&name);
                    attributes.extend(value.map(|value| (name, value)));
                    Code::OK.into()
                }
            }
            _ => Code::FAILED.into(),
        };
        let _ = client.send(answer);
    }

    fn line(&self) -> String {
        let (state, is_manual) = (self.lease.state(), self.ticket.is_manual);
        let leader = self.lease.leader().map_or("NONE".to_owned(), |leader| {
            let end = if is_manual { "INF".to_owned() } else { local_time(clock() + state.left) };
            let pending = if leader == self.site.own && !state.is_granted { " (commit pending)" } else { "" };
            format!("{}, expires: {end}{pending}", self.site.address(leader).ip())
        });
        format!(
            "ticket: {}, leader: {leader}{}\n",
            self.ticket.name,
            if is_manual { " [manual mode]" } else { "" }
        )
    }
}

/// Returns the handler, or the programs in it if it is a folder.
fn programs(path: &str) -> Vec<PathBuf> {
    let Ok(entries) = std::fs::read_dir(path) else { return vec![path.into()] };
    let visible = entries
        .flatten()
        .filter(|entry| !entry.file_name().as_encoded_bytes().starts_with(b"."))
        .map(|entry| entry.path());
    let mut programs: Vec<_> = visible
        .filter(|path| path.metadata().is_ok_and(|file| file.is_file() && file.mode() & 0o111 != 0))
        .collect();
    programs.sort();
    programs
}
