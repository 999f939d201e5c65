//! A quorum device's side of one connection to an arbiter.

use std::time::Duration;

use crate::Nodes;
use crate::device::{Device, NetOptions};
use crate::qnet::{
    Algorithm, Body, HeuristicsResult, Init, Message, NodeList, Options, Refusal, Ring, TlsMode, Verdict,
    Vote,
};

/// The reason why a connection no longer provides a vote.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ClientError {
    #[error("the arbiter does not answer")]
    Silent,
    #[error("the arbiter refuses: {0}")]
    Refused(Refusal),
    #[error("the file has `tls: required`, but the arbiter does not offer TLS")]
    ArbiterLacksTls,
    #[error("the arbiter requires TLS, but this node has `tls: off` or no certificate")]
    ArbiterNeedsTls,
    #[error("the arbiter has sent a message that is not expected now")]
    Unexpected,
}

/// The settings that a quorum device needs to talk to its arbiter.
#[derive(Clone)]
pub struct Settings {
    /// The name of the cluster.
    pub cluster: String,
    /// The longest time between two messages.
    pub heartbeat: Duration,
    /// The options of the file. `tls` must be off unless the caller can start TLS.
    pub net: NetOptions,
}

impl Settings {
    /// Returns the settings of a device with the model `net`.
    #[must_use]
    pub fn new(device: &Device, net: &NetOptions) -> Self {
        Self { cluster: device.cluster.clone(), heartbeat: device.heartbeat(), net: net.clone() }
    }
}

/// The current state of a node, as corosync and the heuristics report it.
#[derive(Clone, Copy)]
pub struct NodeState<'a> {
    /// The nodes of the configuration.
    pub configured: &'a Nodes,
    /// The ring.
    pub ring: &'a Ring,
    /// Whether the heuristics pass, once that is known for this ring.
    pub passes: Option<bool>,
}

/// The progress of the handshake with the arbiter.
#[derive(Clone, Copy, PartialEq)]
enum Phase {
    Greeting,
    Introducing,
    Admitted,
}

/// The state machine of a quorum device for one connection to its arbiter. After an error, the device has no
/// vote and has to connect again.
pub struct Client {
    settings: Settings,
    node: u32,
    phase: Phase,
    /// The configured nodes as they were last reported to the arbiter. The same holds for `ring` and
    /// `passes`.
    configured: Nodes,
    ring: Ring,
    passes: bool,
    vote: Option<bool>,
    sequence: u32,
    /// The time at which the last answered echo was sent. The arbiter has received a message from this node
    /// since then.
    confirmed: Duration,
    unanswered: Option<Duration>,
    /// The messages to send, after corosync has been given the current vote. The caller starts TLS after
    /// [`Body::StartTls`].
    pub outbox: Vec<Message>,
}

impl Client {
    /// Starts the dialogue of a node.
    #[must_use]
    pub fn new(now: Duration, settings: &Settings, node: u32) -> Self {
        let mut client = Self {
            settings: settings.clone(),
            node,
            phase: Phase::Greeting,
            configured: Nodes::new(),
            ring: Ring::default(),
            passes: true,
            vote: None,
            sequence: 0,
            confirmed: now,
            unanswered: None,
            outbox: Vec::new(),
        };
        client.send(Body::Preinit(settings.cluster.clone()));
        client
    }

    /// Returns whether the arbiter has accepted this node.
    #[must_use]
    pub fn is_admitted(&self) -> bool {
        self.phase == Phase::Admitted
    }

    fn send(&mut self, body: Body) {
        self.sequence = self.sequence.wrapping_add(1);
        self.outbox.push(Message { sequence: Some(self.sequence), body });
    }

    /// Reports what has changed at the node, and returns the vote for its ring if there is one yet.
    ///
    /// # Errors
    /// The arbiter is silent.
    pub fn tick(&mut self, now: Duration, state: NodeState<'_>) -> Result<Option<bool>, ClientError> {
        // corosync-qnetd gives the vote away after one and a half heartbeats, and corosync keeps that of a killed device for 1.25.
        if now > self.confirmed + self.settings.heartbeat * 9 / 10 {
            return Err(ClientError::Silent);
        }
        if !self.is_admitted() {
            return Ok(Some(false));
        }
        if *state.configured != self.configured {
            let list =
                if self.configured.is_empty() { NodeList::FirstConfigured } else { NodeList::Configured };
            self.configured.clone_from(state.configured);
            self.send(Body::NodeList(list(state.configured.clone())));
        }
        if self.unanswered.is_none() && now > self.confirmed + self.settings.heartbeat / 4 {
            self.unanswered = Some(now);
            self.send(Body::Echo);
            // With lms, corosync-qnetd does not reconsider a vote by itself.
            if self.settings.net.algorithm == Algorithm::Lms
                && self.vote != Some(true)
                && !self.ring.members.is_empty()
            {
                self.send(Body::Ask);
            }
        }
        if let Some(passes) = state.passes {
            let result = if passes { HeuristicsResult::Pass } else { HeuristicsResult::Fail };
            if *state.ring != self.ring {
                (self.ring, self.vote) = (state.ring.clone(), None);
                self.send(Body::NodeList(NodeList::Membership(state.ring.clone(), result)));
            } else if passes != self.passes {
                self.send(Body::Heuristics(result));
            }
            self.passes = passes;
        }
        Ok(self.vote.filter(|_| *state.ring == self.ring))
    }

    /// Handles a message of the arbiter.
    ///
    /// # Errors
    /// It is a refusal, or is not expected in this phase.
    pub fn receive(&mut self, message: &Message) -> Result<(), ClientError> {
        match (self.phase, &message.body) {
            (_, Body::Error(refusal) | Body::InitReply(Err(refusal))) => {
                return Err(ClientError::Refused(*refusal));
            }
            (Phase::Greeting, Body::PreinitReply(offer, _)) => self.introduce(*offer)?,
            (Phase::Introducing, Body::InitReply(Ok(()))) => {
                self.phase = Phase::Admitted;
                let keeps_active = Some(self.settings.net.keeps_active);
                self.send(Body::SetOption(Options { heartbeat: None, keeps_active }));
            }
            (Phase::Admitted, Body::SetOptionReply(_)) => {}
            (Phase::Admitted, Body::EchoReply) => {
                self.confirmed = self.unanswered.take().unwrap_or(self.confirmed)
            }
            (Phase::Admitted, Body::Vote(verdict)) => {
                self.note(*verdict);
                self.outbox.push(message.reply(Body::VoteReply));
            }
            (
                Phase::Admitted,
                Body::NodeListReply(_, verdict) | Body::AskReply(verdict) | Body::HeuristicsReply(_, verdict),
            ) => self.note(*verdict),
            _ => return Err(ClientError::Unexpected),
        }
        Ok(())
    }

    fn introduce(&mut self, offer: TlsMode) -> Result<(), ClientError> {
        match (self.settings.net.tls, offer) {
            (TlsMode::Required, TlsMode::Off) => return Err(ClientError::ArbiterLacksTls),
            (TlsMode::Off, TlsMode::Required) => return Err(ClientError::ArbiterNeedsTls),
            (TlsMode::Off, _) | (_, TlsMode::Off) => {}
            _ => self.send(Body::StartTls),
        }
        let Settings { heartbeat, net: NetOptions { algorithm, tie_breaker, .. }, .. } = self.settings;
        self.phase = Phase::Introducing;
        self.send(Body::Init(Init {
            node: self.node,
            ring: self.ring.id,
            algorithm,
            tie_breaker,
            heartbeat,
        }));
        Ok(())
    }

    /// Stores a vote, if it is a yes or a no for the current ring.
    fn note(&mut self, verdict: Verdict) {
        if verdict.ring == self.ring.id && matches!(verdict.vote, Vote::Yes | Vote::No) {
            self.vote = Some(verdict.vote == Vote::Yes);
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::device::Model;
    use crate::qnet::RingId;
    use crate::rules::tests::file;

    /// Returns the settings for these options of the section `net`.
    pub(crate) fn settings(options: &str) -> Settings {
        let options = format!("device {{;model: net;net {{;host: q;{options};}};}}");
        let device = Device::of(&file(&[1, 1], &options)).unwrap().unwrap();
        let Model::Net(net) = &device.model else { unreachable!() };
        Settings::new(&device, net)
    }

    fn hear(client: &mut Client, body: Body) -> Result<Vec<Body>, ClientError> {
        client.outbox.clear();
        client.receive(&Message { sequence: Some(1), body })?;
        Ok(client.outbox.drain(..).map(|message| message.body).collect())
    }

    fn admitted() -> Client {
        let mut client = Client::new(Duration::ZERO, &settings(""), 1);
        hear(&mut client, Body::PreinitReply(TlsMode::Off, false)).unwrap();
        hear(&mut client, Body::InitReply(Ok(()))).unwrap();
        client
    }

    fn ring(sequence: u64) -> Ring {
        Ring { id: RingId { representative: 1, sequence }, members: [1, 2].into() }
    }

    #[test]
    fn tls_starts_if_both_sides_can_and_never_is_dropped_if_one_requires_it() {
        for (own, offer, expected) in [
            ("off", TlsMode::Off, Ok(false)),
            ("off", TlsMode::On, Ok(false)),
            ("off", TlsMode::Required, Err(ClientError::ArbiterNeedsTls)),
            ("on", TlsMode::Off, Ok(false)),
            ("on", TlsMode::On, Ok(true)),
            ("on", TlsMode::Required, Ok(true)),
            ("required", TlsMode::Off, Err(ClientError::ArbiterLacksTls)),
            ("required", TlsMode::On, Ok(true)),
            ("required", TlsMode::Required, Ok(true)),
        ] {
            let mut client = Client::new(Duration::ZERO, &settings(&format!("tls: {own}")), 1);
            let sent = hear(&mut client, Body::PreinitReply(offer, true));
            assert_eq!(sent.map(|sent| sent[0] == Body::StartTls), expected, "{own} and {offer:?}");
        }
    }

    #[test]
    fn the_greeting_cannot_be_skipped_or_repeated() {
        let vote = Body::Vote(Verdict { ring: RingId::default(), vote: Vote::Yes });
        for body in [Body::InitReply(Ok(())), vote, Body::EchoReply] {
            let mut client = Client::new(Duration::ZERO, &settings("tls: required"), 1);
            assert_eq!(hear(&mut client, body), Err(ClientError::Unexpected));
        }
        assert_eq!(
            hear(&mut admitted(), Body::PreinitReply(TlsMode::Off, false)),
            Err(ClientError::Unexpected)
        );
    }

    #[test]
    fn a_vote_counts_only_in_its_ring_and_while_the_arbiter_answers() {
        for (voted_ring, vote, ring_now, milliseconds, expected) in [
            (4, Vote::Yes, 4, 7200, Ok(Some(true))),
            (4, Vote::No, 4, 0, Ok(Some(false))),
            (4, Vote::Wait, 4, 0, Ok(None)),
            (3, Vote::Yes, 4, 0, Ok(None)),
            (4, Vote::Yes, 8, 0, Ok(None)),
            (4, Vote::Yes, 4, 7201, Err(ClientError::Silent)),
        ] {
            let mut client = admitted();
            let configured = &ring(0).members;
            client
                .tick(Duration::ZERO, NodeState { configured, ring: &ring(4), passes: Some(true) })
                .unwrap();
            hear(&mut client, Body::Vote(Verdict { ring: ring(voted_ring).id, vote })).unwrap();
            let state = NodeState { configured, ring: &ring(ring_now), passes: None };
            assert_eq!(client.tick(Duration::from_millis(milliseconds), state), expected);
        }
    }

    #[test]
    fn each_change_is_reported_once() {
        let mut client = admitted();
        let three = Nodes::from([1, 2, 3]);
        let two = Nodes::from([1, 2]);
        for (configured, sequence, passes, expected) in [
            (&three, 4, None, Some(Body::NodeList(NodeList::FirstConfigured(three.clone())))),
            (
                &three,
                4,
                Some(true),
                Some(Body::NodeList(NodeList::Membership(ring(4), HeuristicsResult::Pass))),
            ),
            (&three, 4, Some(true), None),
            (&three, 4, Some(false), Some(Body::Heuristics(HeuristicsResult::Fail))),
            (&two, 4, Some(false), Some(Body::NodeList(NodeList::Configured(two.clone())))),
            (&two, 8, None, None),
        ] {
            client.tick(Duration::ZERO, NodeState { configured, ring: &ring(sequence), passes }).unwrap();
            let sent: Vec<_> = client.outbox.drain(..).map(|message| message.body).collect();
            assert_eq!(sent, Vec::from_iter(expected));
        }
    }
}
