//! A quorum device's side of one connection to an arbiter.

use std::time::Duration;

use crate::NodeSet;
use crate::device::{DeviceConfig, NetOptions};
use crate::qnet::{
    ArbiterAlgorithm, HeuristicsResult, Message, MessageBody, NodeIntroduction, NodeList, NodeOptions,
    RefusalCode, Ring, RingVote, TlsMode, VoteAnswer,
};

/// The reason why a connection no longer provides a vote.
#[derive(Clone, Copy, Debug, Eq, PartialEq, thiserror::Error)]
#[expect(missing_docs, reason = "the messages describe the variants")]
pub enum ClientError {
    #[error("the arbiter does not answer")]
    Silent,
    #[error("the arbiter refuses: {0}")]
    Refused(RefusalCode),
    #[error("the file has `tls: required`, but the arbiter does not offer TLS")]
    ArbiterLacksTls,
    #[error("the arbiter requires TLS, but this node has `tls: off` or no certificate")]
    ArbiterNeedsTls,
    #[error("the arbiter has sent a message that is not expected now")]
    Unexpected,
}

/// The settings that a quorum device needs to talk to its arbiter.
#[derive(Clone)]
pub struct ClientSettings {
    /// The name of the cluster.
    pub cluster: String,
    /// The longest time between two messages.
    pub heartbeat: Duration,
    /// The options of the file. `tls` must be off unless the caller can start TLS.
    pub net: NetOptions,
}

impl ClientSettings {
    /// Returns the settings of a device with the model `net`.
    #[must_use]
    pub fn new(device: &DeviceConfig, net: &NetOptions) -> Self {
        Self { cluster: device.cluster.clone(), heartbeat: device.heartbeat(), net: net.clone() }
    }
}

/// The current state of a node, as corosync and the heuristics report it.
#[derive(Clone, Copy)]
pub struct NodeState<'a> {
    /// The nodes of the configuration.
    pub configured: &'a NodeSet,
    /// The ring.
    pub ring: &'a Ring,
    /// Whether the heuristics pass, once that is known for this ring.
    pub passes: Option<bool>,
}

/// The progress of the handshake with the arbiter.
#[derive(Clone, Copy, PartialEq)]
enum HandshakePhase {
    Greeting,
    Introducing,
    Admitted,
}

/// The state machine of a quorum device for one connection to its arbiter. After an error, the device has no
/// vote and has to connect again.
pub struct QnetClient {
    settings: ClientSettings,
    node: u32,
    phase: HandshakePhase,
    /// The configured nodes as they were last reported to the arbiter. The same holds for `ring` and
    /// `passes`.
    configured: NodeSet,
    ring: Ring,
    passes: bool,
    vote: Option<bool>,
    sequence: u32,
    /// The time at which the last answered echo was sent. The arbiter has received a message from this node
    /// since then.
    confirmed_at: Duration,
    /// The time at which the echo was sent that has no reply yet.
    echo_sent_at: Option<Duration>,
    /// The messages to send, after corosync has been given the current vote. The caller starts TLS after
    /// [`MessageBody::StartTls`].
    pub outbox: Vec<Message>,
}

impl QnetClient {
    /// Starts the dialogue of a node.
    #[must_use]
    pub fn new(now: Duration, settings: &ClientSettings, node: u32) -> Self {
        let mut client = Self {
            settings: settings.clone(),
            node,
            phase: HandshakePhase::Greeting,
            configured: NodeSet::new(),
            ring: Ring::default(),
            passes: true,
            vote: None,
            sequence: 0,
            confirmed_at: now,
            echo_sent_at: None,
            outbox: Vec::new(),
        };
        client.send(MessageBody::Preinit(settings.cluster.clone()));
        client
    }

    /// Returns whether the arbiter has accepted this node.
    #[must_use]
    pub fn is_admitted(&self) -> bool {
        self.phase == HandshakePhase::Admitted
    }

    fn send(&mut self, body: MessageBody) {
        self.sequence = self.sequence.wrapping_add(1);
        self.outbox.push(Message { sequence: Some(self.sequence), body });
    }

    /// Reports what has changed at the node, and returns the vote for its ring if there is one yet.
    ///
    /// # Errors
    /// The arbiter is silent.
    pub fn tick(&mut self, now: Duration, state: NodeState<'_>) -> Result<Option<bool>, ClientError> {
        // The device gives up after 0.9 heartbeats, well before corosync-qnetd gives the vote away at 1.5. If it is
        // killed just before that, corosync keeps its vote for another 1.25, which ends within our arbiter's 2.25.
        if now > self.confirmed_at + self.settings.heartbeat * 9 / 10 {
            return Err(ClientError::Silent);
        }
        if !self.is_admitted() {
            return Ok(Some(false));
        }
        if *state.configured != self.configured {
            let list =
                if self.configured.is_empty() { NodeList::FirstConfigured } else { NodeList::Configured };
            self.configured.clone_from(state.configured);
            self.send(MessageBody::NodeList(list(state.configured.clone())));
        }
        if self.echo_sent_at.is_none() && now > self.confirmed_at + self.settings.heartbeat / 4 {
            self.echo_sent_at = Some(now);
            self.send(MessageBody::Echo);
            // With lms, corosync-qnetd does not reconsider a vote by itself.
            if self.settings.net.algorithm == ArbiterAlgorithm::Lms
                && self.vote != Some(true)
                && !self.ring.members.is_empty()
            {
                self.send(MessageBody::Ask);
            }
        }
        let is_same_ring = *state.ring == self.ring;
        // A new ring is reported only when the result of its heuristics is known.
        if let Some(passes) = state.passes {
            let result = if passes { HeuristicsResult::Pass } else { HeuristicsResult::Fail };
            if !is_same_ring {
                (self.ring, self.vote) = (state.ring.clone(), None);
                self.send(MessageBody::NodeList(NodeList::Membership(state.ring.clone(), result)));
            } else if passes != self.passes {
                self.send(MessageBody::Heuristics(result));
            }
            self.passes = passes;
        }
        // A vote counts only in the ring that was reported to the arbiter.
        Ok(self.vote.filter(|_| is_same_ring))
    }

    /// Handles a message of the arbiter.
    ///
    /// # Errors
    /// It is a refusal, or is not expected in this phase.
    pub fn receive(&mut self, message: &Message) -> Result<(), ClientError> {
        match (self.phase, &message.body) {
            (_, MessageBody::Error(refusal) | MessageBody::InitReply(Err(refusal))) => {
                return Err(ClientError::Refused(*refusal));
            }
            (HandshakePhase::Greeting, MessageBody::PreinitReply(offer, _)) => self.introduce(*offer)?,
            (HandshakePhase::Introducing, MessageBody::InitReply(Ok(()))) => {
                self.phase = HandshakePhase::Admitted;
                let keeps_active = Some(self.settings.net.keeps_active);
                self.send(MessageBody::SetOption(NodeOptions { heartbeat: None, keeps_active }));
            }
            (HandshakePhase::Admitted, MessageBody::SetOptionReply(_)) => {}
            (HandshakePhase::Admitted, MessageBody::EchoReply) => {
                self.confirmed_at = self.echo_sent_at.take().unwrap_or(self.confirmed_at)
            }
            (HandshakePhase::Admitted, MessageBody::Vote(verdict)) => {
                self.record_vote(*verdict);
                self.outbox.push(message.reply(MessageBody::VoteReply));
            }
            (
                HandshakePhase::Admitted,
                MessageBody::NodeListReply(_, verdict)
                | MessageBody::AskReply(verdict)
                | MessageBody::HeuristicsReply(_, verdict),
            ) => self.record_vote(*verdict),
            _ => return Err(ClientError::Unexpected),
        }
        Ok(())
    }

    fn introduce(&mut self, offer: TlsMode) -> Result<(), ClientError> {
        match (self.settings.net.tls, offer) {
            (TlsMode::Required, TlsMode::Off) => return Err(ClientError::ArbiterLacksTls),
            (TlsMode::Off, TlsMode::Required) => return Err(ClientError::ArbiterNeedsTls),
            (TlsMode::Off, _) | (_, TlsMode::Off) => {}
            _ => self.send(MessageBody::StartTls),
        }
        let ClientSettings { heartbeat, net: NetOptions { algorithm, tie_breaker, .. }, .. } = self.settings;
        self.phase = HandshakePhase::Introducing;
        self.send(MessageBody::Init(NodeIntroduction {
            node: self.node,
            ring: self.ring.id,
            algorithm,
            tie_breaker,
            heartbeat,
        }));
        Ok(())
    }

    /// Stores a vote, if it is a yes or a no for the current ring.
    fn record_vote(&mut self, verdict: RingVote) {
        if verdict.ring == self.ring.id && matches!(verdict.vote, VoteAnswer::Yes | VoteAnswer::No) {
            self.vote = Some(verdict.vote == VoteAnswer::Yes);
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::device::DeviceModel;
    use crate::qnet::RingId;
    use crate::rules::tests::file;

    /// Returns the settings for these options of the section `net`.
    pub(crate) fn settings(options: &str) -> ClientSettings {
        let options = format!("device {{;model: net;net {{;host: q;{options};}};}}");
        let device = DeviceConfig::from_conf(&file(&[1, 1], &options)).unwrap().unwrap();
        let DeviceModel::Net(net) = &device.model else { unreachable!() };
        ClientSettings::new(&device, net)
    }

    fn deliver(client: &mut QnetClient, body: MessageBody) -> Result<Vec<MessageBody>, ClientError> {
        client.outbox.clear();
        client.receive(&Message { sequence: Some(1), body })?;
        Ok(client.outbox.drain(..).map(|message| message.body).collect())
    }

    fn admitted() -> QnetClient {
        let mut client = QnetClient::new(Duration::ZERO, &settings(""), 1);
        deliver(&mut client, MessageBody::PreinitReply(TlsMode::Off, false)).unwrap();
        deliver(&mut client, MessageBody::InitReply(Ok(()))).unwrap();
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
            let mut client = QnetClient::new(Duration::ZERO, &settings(&format!("tls: {own}")), 1);
            let sent = deliver(&mut client, MessageBody::PreinitReply(offer, true));
            assert_eq!(sent.map(|sent| sent[0] == MessageBody::StartTls), expected, "{own} and {offer:?}");
        }
    }

    #[test]
    fn the_greeting_cannot_be_skipped_or_repeated() {
        let vote = MessageBody::Vote(RingVote { ring: RingId::default(), vote: VoteAnswer::Yes });
        for body in [MessageBody::InitReply(Ok(())), vote, MessageBody::EchoReply] {
            let mut client = QnetClient::new(Duration::ZERO, &settings("tls: required"), 1);
            assert_eq!(deliver(&mut client, body), Err(ClientError::Unexpected));
        }
        assert_eq!(
            deliver(&mut admitted(), MessageBody::PreinitReply(TlsMode::Off, false)),
            Err(ClientError::Unexpected)
        );
    }

    #[test]
    fn a_vote_counts_only_in_its_ring_and_while_the_arbiter_answers() {
        for (voted_ring, vote, ring_now, milliseconds, expected) in [
            (4, VoteAnswer::Yes, 4, 7200, Ok(Some(true))),
            (4, VoteAnswer::No, 4, 0, Ok(Some(false))),
            (4, VoteAnswer::Wait, 4, 0, Ok(None)),
            (3, VoteAnswer::Yes, 4, 0, Ok(None)),
            (4, VoteAnswer::Yes, 8, 0, Ok(None)),
            (4, VoteAnswer::Yes, 4, 7201, Err(ClientError::Silent)),
        ] {
            let mut client = admitted();
            let configured = &ring(0).members;
            client
                .tick(Duration::ZERO, NodeState { configured, ring: &ring(4), passes: Some(true) })
                .unwrap();
            deliver(&mut client, MessageBody::Vote(RingVote { ring: ring(voted_ring).id, vote })).unwrap();
            let state = NodeState { configured, ring: &ring(ring_now), passes: None };
            assert_eq!(client.tick(Duration::from_millis(milliseconds), state), expected);
        }
    }

    #[test]
    fn each_change_is_reported_once() {
        let mut client = admitted();
        let three = NodeSet::from([1, 2, 3]);
        let two = NodeSet::from([1, 2]);
        for (configured, sequence, passes, expected) in [
            (&three, 4, None, Some(MessageBody::NodeList(NodeList::FirstConfigured(three.clone())))),
            (
                &three,
                4,
                Some(true),
                Some(MessageBody::NodeList(NodeList::Membership(ring(4), HeuristicsResult::Pass))),
            ),
            (&three, 4, Some(true), None),
            (&three, 4, Some(false), Some(MessageBody::Heuristics(HeuristicsResult::Fail))),
            (&two, 4, Some(false), Some(MessageBody::NodeList(NodeList::Configured(two.clone())))),
            (&two, 8, None, None),
        ] {
            client.tick(Duration::ZERO, NodeState { configured, ring: &ring(sequence), passes }).unwrap();
            let sent: Vec<_> = client.outbox.drain(..).map(|message| message.body).collect();
            assert_eq!(sent, Vec::from_iter(expected));
        }
    }
}
