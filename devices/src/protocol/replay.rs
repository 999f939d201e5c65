//! Strict replay of one transcript, whatever its protocol.

use std::sync::Arc;

use fencelab_transcript::{Kind, Transcript};
use fencelab_wire::serial::Line;

use crate::credentials::Credentials;
use crate::face::{DynFace, Random};
use crate::plant::Power;
use crate::replay::Replayed;
use crate::spec::Carrier;
use crate::spec::{DeviceSpec, FaceSpec, Transport};

/// How many requests a transcript holds that a replay of it must hear again. What opens and closes sessions is answered anew, and
/// is not among them.
#[must_use]
pub fn recorded_requests(transcript: &Transcript) -> usize {
    super::replayed(&transcript.header.link.protocol).map_or(0, |replayed| (replayed.requests)(transcript))
}

/// A transcript that is replayed.
#[derive(Clone, Debug)]
pub struct ReplayFace {
    transcript: Arc<Transcript>,
    replayed: &'static Replayed,
}

impl ReplayFace {
    /// `None`: no transcript of this protocol can be replayed.
    pub(crate) fn new(transcript: Transcript) -> Option<Self> {
        let replayed = super::replayed(&transcript.header.link.protocol)?;
        Some(Self { transcript: Arc::new(transcript), replayed })
    }

    /// The plugs with their power at the start of the record, as far as it tells.
    pub(crate) fn plugs_at_start(&self) -> Vec<(String, Power)> {
        (self.replayed.plugs_at_start)(&self.transcript)
    }
}

impl FaceSpec for ReplayFace {
    fn protocol(&self) -> &str {
        &self.transcript.header.link.protocol
    }

    fn default_port(&self) -> u16 {
        let recorded = self.transcript.header.link.port;
        recorded.unwrap_or_else(|| (self.replayed.port)(self.protocol()))
    }

    fn client(&self) -> String {
        (self.replayed.client)(self.protocol()).to_owned()
    }

    fn open(
        self: Arc<Self>,
        _device: &DeviceSpec,
        credentials: &Credentials,
        random: Random<'_>,
    ) -> Box<dyn DynFace> {
        (self.replayed.player)(&self.transcript, credentials, random)
    }

    fn transport(&self) -> Transport {
        (self.replayed.transport)(&self.transcript.header.link)
    }

    fn carrier(&self) -> Option<Carrier> {
        Carrier::of_protocol(self.protocol())
    }

    fn line(&self) -> Option<Line> {
        self.carrier().filter(|carrier| carrier.is_line())?;
        let opens = self.transcript.events.iter().filter_map(|event| match &event.kind {
            Kind::Open(details) => details.get("line")?.as_str()?.parse().ok(),
            _ => None,
        });
        Some(opens.into_iter().next().unwrap_or_default())
    }
}
