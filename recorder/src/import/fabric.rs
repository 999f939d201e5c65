//! Imports captures of a cluster's own traffic: corosync (knet and totem), InfiniBand, RoCE and any IP.
//!
//! A transcript has two sides, but a cluster has many nodes. A session is therefore the traffic between two
//! nodes or within a multicast group, and its `open` names both ends. Only the length and time of a payload
//! are kept, because payloads contain the cluster's configuration with its passwords.
//!
//! A capture may cover a day and exceed the memory. A [`Capture`] is therefore read more than once: first to
//! find the nodes, then to emit the events one by one. The state that is kept meanwhile is bounded.

mod corosync;
mod infiniband;
mod ip;
mod packets;
mod recent;
mod sessions;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Cursor, Read, Seek};
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Transcript, TranscriptEvent, TranscriptHeader,
};

use super::frames::CapturedPacket;
use super::pcap::ImportError;
use crate::memory::MemoryBudget;
use crate::redacting_writer;
pub use corosync::ClusterKey;
use packets::RereadableCapture;
use sessions::PendingEvents;

/// A protocol family of cluster traffic.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum FabricProtocol {
    /// Corosync 3: knet and totem.
    Corosync,
    /// InfiniBand, and RoCE over Ethernet and UDP.
    InfiniBand,
    /// Any IP traffic, also on IPoIB.
    Ip,
}

impl FabricProtocol {
    /// Returns the name as it is written in prose.
    pub fn spelling(self) -> &'static str {
        match self {
            Self::Corosync => "corosync",
            Self::InfiniBand => "InfiniBand or RoCE",
            Self::Ip => "IP traffic",
        }
    }

    /// Returns the names of what its transcripts never contain.
    fn redacted(self) -> &'static [&'static str] {
        match self {
            Self::Corosync => &["totem.contents"],
            Self::InfiniBand => &["infiniband.payload", "infiniband.key", "cm.private", "mad.data"],
            Self::Ip => &["ip.payload"],
        }
    }
}

/// The options for importing a capture of cluster traffic.
#[derive(Clone, Debug)]
pub struct FabricOptions {
    /// The protocol family to look for.
    pub fabric: FabricProtocol,
    /// The UDP port whose traffic is all taken as corosync or RoCE. Without it, plain corosync is recognised
    /// on any port, encrypted corosync on its usual ports, and RoCE on its own. Of IP traffic, only that
    /// from or to this port is kept.
    pub port: Option<u16>,
    /// The identity for the transcript's header, which a capture does not contain.
    pub device: Option<DeviceIdentity>,
    /// The program, as the header's `by`.
    pub by: Option<String>,
}

impl FabricOptions {
    /// Returns the default options for a protocol family.
    pub fn new(fabric: FabricProtocol) -> Self {
        Self { fabric, port: None, device: None, by: None }
    }
}

/// The result of importing a capture of cluster traffic.
#[derive(Clone, Debug)]
pub struct FabricImport {
    /// The transcript of all traffic.
    pub transcript: Transcript,
    /// Warnings for the user about what could not be read or understood.
    pub warnings: Vec<String>,
}

/// Imports a file into memory; see [`Capture`] for one that may be large.
///
/// # Errors
/// The file cannot be read, is not a capture, or has no traffic of the chosen family.
pub fn import_file(path: &Path, options: &FabricOptions) -> Result<FabricImport, ImportError> {
    let name = path.display().to_string();
    let file = File::open(path).map_err(|source| ImportError::Read { file: name.clone(), source })?;
    // A pipe can be read only once.
    let is_file = file.metadata().is_ok_and(|file| file.is_file());
    if is_file { collect_events(Capture::new(&name, file, options)?) } else { import(&name, file, options) }
}

/// Imports any source into memory. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// As [`import_file`].
pub fn import(
    name: &str,
    mut source: impl Read,
    options: &FabricOptions,
) -> Result<FabricImport, ImportError> {
    let mut bytes = Vec::new();
    source.read_to_end(&mut bytes).map_err(|source| ImportError::Read { file: name.into(), source })?;
    collect_events(Capture::new(name, Cursor::new(bytes), options)?)
}

fn collect_events(capture: Capture<impl Read + Seek>) -> Result<FabricImport, ImportError> {
    let file = capture.name.clone();
    let header = capture.header.clone();
    let mut events = Vec::new();
    let mut warnings = Vec::new();
    let mut budget = MemoryBudget::with_share(2);
    capture.for_each_event(|capture_event| {
        match capture_event {
            CaptureEvent::Event(_) if !budget.admit_item() => {
                // Each packet gives an event or more.
                let packets = u64::try_from(events.len()).unwrap_or(u64::MAX);
                return Err(ImportError::TooLarge { file: file.clone(), packets });
            }
            CaptureEvent::Event(event) => events.push(event),
            CaptureEvent::Warning(warning) => warnings.push(warning),
        }
        Ok(())
    })?;
    Ok(FabricImport { transcript: Transcript { header, events }, warnings })
}

/// A capture that has been surveyed and can now be converted event by event, in nearly constant memory.
pub struct Capture<R> {
    /// The first line of its transcript.
    pub header: TranscriptHeader,
    name: String,
    packets: RereadableCapture<R>,
    known: Box<dyn CaptureFacts>,
    left_out: SkippedPackets,
}

/// The numbers of encrypted packets in a capture.
#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub struct EncryptedPackets {
    /// Those that the key has decrypted.
    pub opened: u64,
    /// Those that stay encrypted.
    pub closed: u64,
    /// Those of `closed` whose end was not captured, so that no key can be checked against them.
    pub truncated: u64,
}

/// One item of the output of a [`Capture`].
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly all are events, and only one is there at a time")]
pub enum CaptureEvent {
    /// The next event of the transcript.
    Event(TranscriptEvent),
    /// A warning for the user about what could not be read or understood.
    Warning(String),
}

impl<R: Read + Seek> Capture<R> {
    /// Surveys a capture from its beginning. `name` identifies it in errors and in the header's provenance.
    ///
    /// # Errors
    /// The source cannot be read, is not a capture, or has no traffic of the chosen family.
    pub fn new(name: &str, source: R, options: &FabricOptions) -> Result<Self, ImportError> {
        Self::with_key(name, source, options, None)
    }

    /// Like [`Self::new`], but decrypts knet with the key.
    ///
    /// # Errors
    /// As [`Self::new`]. A wrong key is no error: see [`Self::encrypted`].
    pub fn with_key(
        name: &str,
        source: R,
        options: &FabricOptions,
        key: Option<ClusterKey>,
    ) -> Result<Self, ImportError> {
        let mut packets = RereadableCapture::new(source);
        let survey = match options.fabric {
            FabricProtocol::Corosync => corosync::survey(&mut packets, options.port, key),
            FabricProtocol::Ip => ip::survey(&mut packets, options.port),
            FabricProtocol::InfiniBand => infiniband::survey(&mut packets, options.port),
        };
        let CaptureSurvey { start, link, left_out, known } =
            survey.map_err(|reason| ImportError::NoCapture { file: name.into(), reason })?;
        let Some(link) = link else {
            let mut warnings = packets.warnings;
            warnings.extend(left_out.warnings());
            let spelling = options.fabric.spelling();
            let packets = packets.count.unwrap_or_default();
            return Err(ImportError::Nothing { file: name.into(), spelling, packets, warnings });
        };
        let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
        let micros = i64::try_from(start.as_micros()).ok();
        let captured = micros.and_then(|micros| jiff::Timestamp::from_microsecond(micros).ok());
        let base_name = name.rsplit('/').next().unwrap_or(name);
        let header = TranscriptHeader {
            captured: captured.map(redacting_writer::format_captured),
            by: options.by.clone(),
            provenance: Some(TranscriptHeader::imported_from(base_name)),
            redacted: options.fabric.redacted().iter().copied().map(String::from).collect(),
            ..TranscriptHeader::new(identity, link)
        };
        Ok(Self { header, name: name.into(), packets, known, left_out })
    }

    /// Returns what has become of the encrypted packets.
    pub fn encrypted(&self) -> EncryptedPackets {
        self.known.encrypted()
    }

    /// Hands all events and warnings to `each`, until it fails.
    ///
    /// # Errors
    /// The first error of `each`.
    pub fn for_each_event<E>(self, mut each: impl FnMut(CaptureEvent) -> Result<(), E>) -> Result<(), E> {
        let Self { name, mut packets, known, left_out, .. } = self;
        let mut warnings = std::mem::take(&mut packets.warnings);
        let mut converter = known.converter();
        let mut delivery = Ok(());
        let read = packets.read_while(|packet| {
            converter.handle_packet(packet, &mut warnings);
            delivery = warnings
                .drain(..)
                .try_for_each(|warning| each(CaptureEvent::Warning(warning)))
                .and_then(|()| {
                    converter.events().take_ready().try_for_each(|event| each(CaptureEvent::Event(event)))
                });
            if delivery.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        delivery?;
        if let Err(reason) = read {
            each(CaptureEvent::Warning(format!("{name}: {reason}")))?;
        }
        let mut last = Duration::ZERO;
        for event in converter.events().take_all() {
            last = event.at;
            each(CaptureEvent::Event(event))?;
        }
        if let Some(note) = left_out.note(last) {
            each(CaptureEvent::Event(note))?;
        }
        left_out.warnings().into_iter().try_for_each(|warning| each(CaptureEvent::Warning(warning)))
    }
}

/// The result of the first pass over a capture.
struct CaptureSurvey {
    /// The time of the first event, since 1970.
    start: Duration,
    /// `None` if the capture has no traffic of the chosen family.
    link: Option<LinkInfo>,
    left_out: SkippedPackets,
    known: Box<dyn CaptureFacts>,
}

/// The facts about a whole capture that are needed before its first packet can be converted.
trait CaptureFacts {
    fn converter(&self) -> Box<dyn PacketConverter + '_>;

    fn encrypted(&self) -> EncryptedPackets {
        EncryptedPackets::default()
    }
}

/// A converter from packets to events.
trait PacketConverter {
    fn handle_packet(&mut self, packet: &CapturedPacket<'_>, warnings: &mut Vec<String>);

    /// Returns the queue of events that have not been taken yet.
    fn events(&mut self) -> &mut PendingEvents;
}

/// The packets that were skipped, by reason.
#[derive(Clone, Debug, Default)]
struct SkippedPackets(BTreeMap<String, SkipCount>);

#[derive(Clone, Debug)]
struct SkipCount {
    count: u64,
    /// The number of the first such packet in the capture.
    first: u64,
}

impl SkippedPackets {
    fn count(&mut self, reason: impl Into<String>, number: u64) {
        self.0.entry(reason.into()).or_insert(SkipCount { count: 0, first: number }).count += 1;
    }

    /// Returns one warning for each reason.
    fn warnings(&self) -> Vec<String> {
        let all = self.0.iter();
        all.map(|(reason, SkipCount { count, first })| {
            let packets = if *count == 1 { "packet is" } else { "packets are" };
            format!("{count} {packets} left out, the first is packet {first}: {reason}")
        })
        .collect()
    }

    /// Returns a final note, so that the transcript also records what was skipped.
    fn note(&self, at: Duration) -> Option<TranscriptEvent> {
        if self.0.is_empty() {
            return None;
        }
        let counts: serde_json::Map<_, _> =
            self.0.iter().map(|(reason, skipped)| (reason.clone(), skipped.count.into())).collect();
        let note = TranscriptEvent::mark(at, 0, ActionMark::new(ActionMark::NOTE))
            .with("text", self.warnings().join("; "));
        Some(note.with("left_out", counts))
    }
}
