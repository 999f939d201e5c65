//! A quorum device's side of one connection to an arbiter.

use std::time::Duration;

use anyhow::{Context, bail};

use crate::Nodes;
use crate::conf::Section;
use crate::qnet::{Field, Message, Ring, kind, refusal, value};
use crate::rules::Rules;

/// What a device tells its arbiter about the cluster.
#[derive(Clone)]
pub struct Settings {
    /// The name of the cluster.
    pub cluster: String,
    /// The longest time between two messages.
    pub heartbeat: Duration,
    nodes: Nodes,
    algorithm: u16,
    tie_breaker: u64,
    keeps_active: bool,
}

impl Settings {
    /// Reads the options of corosync-qdevice.
    ///
    /// # Errors
    /// One of them is wrong or not supported.
    pub fn of(file: &Section) -> anyhow::Result<Self> {
        let net = |name: &str| file.get(&format!("quorum.device.net.{name}"));
        let rules = Rules::of(file)?;
        let algorithm = match net("algorithm").unwrap_or("ffsplit") {
            "ffsplit" => value::FFSPLIT,
            "lms" => value::LMS,
            _ => bail!(refusal::ALGORITHM.1),
        };
        if net("tls") == Some("required") {
            bail!("the file has `tls: required`, but this device does not support TLS; use corosync-qdevice");
        }
        let timeout = u64::from(file.number("quorum.device.timeout")?.unwrap_or(10_000));
        if !(1250..=150_000).contains(&timeout) {
            bail!("the timeout of the device must be between 1250 and 150000 ms");
        }
        Ok(Self {
            cluster: file
                .get("totem.cluster_name")
                .context("the section `totem` needs a cluster_name")?
                .to_owned(),
            heartbeat: Duration::from_millis(timeout * 4 / 5),
            nodes: rules.votes.into_keys().collect(),
            algorithm,
            tie_breaker: match net("tie_breaker").unwrap_or("lowest") {
                "lowest" => value::LOWEST,
                "highest" => value::HIGHEST,
                id => {
                    value::NAMED
                        + u64::from(
                            id.parse::<u32>().context("tie_breaker must be lowest, highest or a nodeid")?,
                        )
                }
            },
            keeps_active: !matches!(net("keep_active_partition_tie_breaker"), Some("off" | "no" | "0")),
        })
    }
}

/// One connection. After an error, the device has no vote and has to connect again.
pub struct Client {
    settings: Settings,
    node: u32,
    is_admitted: bool,
    ring: Ring,
    passes: bool,
    vote: Option<bool>,
    sequence: u32,
    /// When the last echo that was answered had been sent. The arbiter has heard this node since then.
    confirmed: Duration,
    unanswered: Option<Duration>,
    /// What to send, after corosync has been given the current vote.
    pub outbox: Vec<Message>,
}

impl Client {
    /// Starts the dialogue of a node.
    #[must_use]
    pub fn new(now: Duration, settings: &Settings, node: u32) -> Self {
        let hello = Message::new(kind::PREINIT).with_bytes(Field::CLUSTER, settings.cluster.as_bytes());
        Self {
            settings: settings.clone(),
            node,
            is_admitted: false,
            ring: Ring::default(),
            passes: true,
            vote: None,
            sequence: 0,
            confirmed: now,
            unanswered: None,
            outbox: vec![hello],
        }
    }

    fn send(&mut self, message: Message) {
        self.sequence = self.sequence.wrapping_add(1);
        self.outbox.push(message.with(Field::SEQUENCE, self.sequence));
    }

    /// Takes in the ring and, once it is known for that ring, the result of the heuristics. Returns the vote if there is one yet.
    ///
    /// # Errors
    /// The arbiter is silent.
    pub fn tick(&mut self, now: Duration, ring: &Ring, passes: Option<bool>) -> anyhow::Result<Option<bool>> {
        // corosync-qnetd gives the vote away after one and a half heartbeats, and corosync keeps that of a killed device for 1.25.
        if now > self.confirmed + self.settings.heartbeat * 9 / 10 {
            bail!("the arbiter does not answer");
        }
        if !self.is_admitted {
            return Ok(Some(false));
        }
        if self.unanswered.is_none() && now > self.confirmed + self.settings.heartbeat / 4 {
            self.unanswered = Some(now);
            self.send(Message::new(kind::ECHO));
            // With lms, corosync-qnetd does not reconsider a vote by itself.
            if self.settings.algorithm == value::LMS && self.vote != Some(true) && self.ring.id > 0 {
                self.send(Message::new(kind::ASK));
            }
        }
        if let Some(passes) = passes.filter(|passes| *passes != self.passes || *ring != self.ring) {
            let mut news = Message::new(kind::HEURISTICS);
            if *ring != self.ring {
                (self.ring, self.vote) = (ring.clone(), None);
                news = Message::new(kind::NODE_LIST)
                    .with(Field::LIST, value::MEMBERSHIP)
                    .with(Field::RING, ring.id)
                    .with_nodes(&ring.members);
            }
            self.passes = passes;
            self.send(news.with(Field::HEURISTICS, if passes { value::YES } else { value::NO }));
        }
        Ok(self.vote.filter(|_| *ring == self.ring))
    }

    /// Takes in a message.
    ///
    /// # Errors
    /// It is a refusal.
    pub fn receive(&mut self, message: &Message) -> anyhow::Result<()> {
        if let Ok(code @ 1_u16..) = message.get(Field::ERROR) {
            let meaning =
                refusal::ALL.iter().find(|known| known.0 == code).map_or("see its log", |known| known.1);
            bail!("the arbiter refuses with error {code}: {meaning}");
        }
        match message.kind {
            kind::PREINIT_REPLY => {
                let init = Message::new(kind::INIT)
                    .with_abilities()
                    .with(Field::NODE_ID, self.node)
                    .with(Field::RING, self.ring.id);
                let Settings { algorithm, tie_breaker, heartbeat, .. } = self.settings;
                self.send(
                    init.with(Field::ALGORITHM, algorithm)
                        .with(Field::TIE_BREAKER, tie_breaker)
                        .with(Field::HEARTBEAT, heartbeat.as_millis()),
                );
            }
            kind::INIT_REPLY => {
                self.is_admitted = true;
                self.send(
                    Message::new(kind::SET_OPTION).with(Field::KEEP_ACTIVE, self.settings.keeps_active),
                );
                self.send(
                    Message::new(kind::NODE_LIST)
                        .with(Field::LIST, value::FIRST_CONFIGURATION)
                        .with_nodes(&self.settings.nodes),
                );
            }
            kind::ECHO_REPLY => self.confirmed = self.unanswered.take().unwrap_or(self.confirmed),
            kind::VOTE => self.outbox.push(message.reply(&[])),
            _ => {}
        }
        if let Ok(vote @ (value::YES | value::NO)) = message.get(Field::VOTE)
            && message.get(Field::RING) == Ok(self.ring.id)
        {
            self.vote = Some(vote == value::YES);
        }
        Ok(())
    }
}
