//! The body of the fuzz target for the arbiter and the quorum device, which the test of its corpus shares.
//!
//! An input is a list of steps (see `steps.rs`). The lowest two bits of a step's kind choose one of four connections to the
//! arbiter, and the other bits are one of the constants below.

#[path = "../../../../xtask/fuzz/steps.rs"]
mod steps;

use std::sync::LazyLock;
use std::time::Duration;

use fencelab_quorum::arbiter::{Arbiter, ArbiterOutput, ConnectionEnd};
use fencelab_quorum::client::{ClientSettings, NodeState, QnetClient};
use fencelab_quorum::conf::ConfSection;
use fencelab_quorum::device::{DeviceConfig, DeviceModel};
use fencelab_quorum::qnet::{
    ChannelError, Message, MessageBody, QnetChannel, Ring, RingId, TlsCredentials, TlsMode, VoteAnswer,
};
use rcgen::{CertificateParams, DnType, KeyPair, PKCS_ECDSA_P256_SHA256};

/// The bytes arrive at the arbiter.
pub(crate) const BYTES: u8 = 0;
/// The bytes are the type and the fields of a message for the arbiter. Its length is added, which a change would seldom get right.
pub(crate) const MESSAGE: u8 = 4;
/// The same, for the quorum device of node 1.
pub(crate) const MESSAGE_TO_DEVICE: u8 = 8;
/// Each byte is a pause of so many seconds.
pub(crate) const PAUSE: u8 = 12;
/// The node closes the connection.
pub(crate) const CLOSE: u8 = 16;
/// The bytes are a `corosync.conf`.
pub(crate) const CONFIGURATION: u8 = 20;

pub(crate) const CONFIG: &str = "totem {\ncluster_name: lab\n}\nnodelist {\nnode {\nnodeid: 1\n}\nnode {\nnodeid: 2\n}\n}\n\
    quorum {\nprovider: corosync_votequorum\ndevice {\nmodel: net\nnet {\nhost: arbiter\ntls: off\n}\n}\n}\n";
/// The ring of the quorum device.
pub(crate) const RING: RingId = RingId { representative: 1, sequence: 4 };

static SETTINGS: LazyLock<ClientSettings> = LazyLock::new(|| read_settings(CONFIG).unwrap());

static CREDENTIALS: LazyLock<TlsCredentials> = LazyLock::new(|| {
    let pem = |label: &str, der: &[u8]| {
        pem_rfc7468::encode_string(label, pem_rfc7468::LineEnding::LF, der).unwrap()
    };
    let mut parameters = CertificateParams::default();
    parameters.distinguished_name.push(DnType::CommonName, "Qnetd Server");
    let [own, authority] = [(); 2].map(|()| KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256).unwrap());
    let certificate = |key| pem("CERTIFICATE", parameters.self_signed(key).unwrap().der());
    let bundle = [pem("PRIVATE KEY", &own.serialize_der()), certificate(&own), certificate(&authority)];
    TlsCredentials::for_arbiter(bundle.concat().as_bytes()).unwrap()
});

fn read_settings(text: &str) -> Option<ClientSettings> {
    let device = DeviceConfig::from_conf(&ConfSection::parse(text).ok()?).ok()??;
    let DeviceModel::Net(net) = &device.model else { return None };
    Some(ClientSettings::new(&device, net))
}

/// How far an input has got.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct DialogueResult {
    pub(crate) arbiter_gave_vote: bool,
    pub(crate) arbiter_answered_tls: bool,
    pub(crate) device_had_vote: bool,
}

/// An arbiter with four connections, and one quorum device.
struct FuzzedDaemons {
    now: Duration,
    arbiter: Arbiter,
    /// The number and the channel of each connection. A new connection replaces one that has ended.
    connections: [(u64, QnetChannel); 4],
    device: QnetClient,
    result: DialogueResult,
}

impl FuzzedDaemons {
    /// Does what the arbiter's program does with the bytes of a connection.
    fn receive(&mut self, slot: usize, bytes: &[u8]) -> Result<(), ChannelError> {
        let (id, channel) = &mut self.connections[slot];
        channel.handle_bytes(bytes)?;
        while let Some(message) = channel.receive()? {
            assert!(!channel.is_encrypted(), "a peer without a certificate has got a message through TLS");
            assert_survives_encoding(&message);
            if message.body == MessageBody::StartTls {
                channel.start_tls(CREDENTIALS.connection()?)?;
            } else {
                self.arbiter.receive(self.now, *id, None, &message);
            }
        }
        self.result.arbiter_answered_tls |= !channel.unsent.is_empty();
        Ok(())
    }

    fn pass_to_arbiter(&mut self, slot: usize, bytes: &[u8]) {
        let id = self.connections[slot].0;
        match self.receive(slot, bytes) {
            Ok(()) => {}
            Err(ChannelError::Decode(error)) => self.arbiter.refuse(id, error.into()),
            Err(_) => self.arbiter.close(id, ConnectionEnd::Broken),
        }
    }

    fn carry_out_outbox(&mut self) {
        for (id, output) in std::mem::take(&mut self.arbiter.outbox) {
            match output {
                ArbiterOutput::Send(message) => {
                    assert_survives_encoding(&message);
                    self.result.arbiter_gave_vote |=
                        matches!(message.body, MessageBody::Vote(verdict) if verdict.vote == VoteAnswer::Yes);
                }
                ArbiterOutput::Close => {
                    assert!(!self.arbiter.is_admitted(id));
                    for connection in self.connections.iter_mut().filter(|(own, _)| *own == id) {
                        *connection = (id + 4, QnetChannel::default());
                    }
                }
            }
        }
    }

    fn pass_to_device(&mut self, mut bytes: Vec<u8>) {
        if let Ok(Some(message)) = Message::take(&mut bytes)
            && self.device.receive(&message).is_err()
        {
            self.device = QnetClient::new(self.now, &SETTINGS, 1);
        }
        self.tick_device();
    }

    fn tick_device(&mut self) {
        let ring = Ring { id: RING, members: [1, 2].into() };
        match self
            .device
            .tick(self.now, NodeState { configured: &ring.members, ring: &ring, passes: Some(true) })
        {
            Ok(Some(true)) => {
                assert!(self.device.is_admitted());
                self.result.device_had_vote = true;
            }
            Ok(_) => {}
            Err(_) => self.device = QnetClient::new(self.now, &SETTINGS, 1),
        }
        self.device.outbox.drain(..).for_each(|message| assert_survives_encoding(&message));
    }
}

fn assert_survives_encoding(message: &Message) {
    assert_eq!(Message::take(&mut message.encode()).ok().flatten().as_ref(), Some(message));
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    let (kind, fields) = bytes.split_at(bytes.len().min(2));
    [kind, &(fields.len() as u32).to_be_bytes(), fields].concat()
}

/// Plays the steps. Nothing may panic, each message must survive encoding, and none may get through TLS.
pub(crate) fn play(input: &[u8]) -> DialogueResult {
    let mut daemons = FuzzedDaemons {
        now: Duration::ZERO,
        arbiter: Arbiter::new(TlsMode::On),
        connections: [0, 1, 2, 3].map(|id| (id, QnetChannel::default())),
        device: QnetClient::new(Duration::ZERO, &SETTINGS, 1),
        result: DialogueResult::default(),
    };
    for (kind, bytes) in steps::steps(input) {
        let slot = usize::from(kind & 3);
        match kind & !3 {
            BYTES => daemons.pass_to_arbiter(slot, bytes),
            MESSAGE => daemons.pass_to_arbiter(slot, &with_length(bytes)),
            MESSAGE_TO_DEVICE => daemons.pass_to_device(with_length(bytes)),
            PAUSE => {
                for seconds in bytes {
                    daemons.now += Duration::from_secs((*seconds).into());
                    daemons.arbiter.tick(daemons.now);
                    daemons.tick_device();
                }
            }
            CLOSE => daemons.arbiter.close(daemons.connections[slot].0, ConnectionEnd::ClosedByNode),
            CONFIGURATION => drop(read_settings(&String::from_utf8_lossy(bytes))),
            _ => {}
        }
        daemons.carry_out_outbox();
    }
    daemons.result
}

/// The entry point for the fuzzer, which needs no result.
pub(crate) fn take(input: &[u8]) {
    play(input);
}
