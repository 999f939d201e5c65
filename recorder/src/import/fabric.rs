//! Captures of a cluster's own traffic: corosync (knet and totem), InfiniBand and RoCE.
//!
//! A transcript has two sides, a cluster many nodes: a session is all that two nodes, or the members of a multicast group, say to
//! each other, and its `open` names both ends. What nodes tell each other is never kept, only its length and time: it holds the
//! cluster's configuration with the passwords in it.
//!
//! A capture may be of a day, and larger than the memory. A [`Capture`] is therefore read more than once: first to learn which nodes
//! there are, then to tell event by event what they say. What is remembered on the way is limited.

mod corosync;
mod infiniband;
mod packets;
mod recent;
mod sessions;

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Cursor, Read, Seek};
use std::ops::ControlFlow;
use std::path::Path;
use std::time::Duration;

use fencelab_transcript::{DeviceIdentity, Event, Header, LinkInfo, Mark, Transcript};

use super::frames::Packet;
use super::pcap::ImportError;
use crate::memory::Room;
use crate::tape;
use packets::Packets;
use sessions::Events;

/// What a cluster's nodes speak.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum Fabric {
    /// Corosync 3: knet and totem.
    Corosync,
    /// InfiniBand, and RoCE over Ethernet and UDP.
    InfiniBand,
}

impl Fabric {
    /// As it is written.
    pub fn spelling(self) -> &'static str {
        match self {
            Self::Corosync => "corosync",
            Self::InfiniBand => "InfiniBand or RoCE",
        }
    }

    /// What never stands in a transcript of it.
    fn redacted(self) -> &'static [&'static str] {
        match self {
            Self::Corosync => &["totem.contents"],
            Self::InfiniBand => &["infiniband.payload", "infiniband.key", "cm.private", "mad.data"],
        }
    }
}

/// How to read a capture.
#[derive(Clone, Debug)]
pub struct Options {
    /// What to look for.
    pub fabric: Fabric,
    /// The UDP port: all that goes to it is corosync's, or RoCE's. Without it corosync is recognised on any port, and
    /// what is encrypted on its usual ones; RoCE has its own.
    pub port: Option<u16>,
    /// What the transcript's header shall name; a capture does not tell.
    pub device: Option<DeviceIdentity>,
    /// The program, as the header's `by`.
    pub by: Option<String>,
}

impl Options {
    /// Looks for this, and nothing else is known.
    pub fn new(fabric: Fabric) -> Self {
        Self { fabric, port: None, device: None, by: None }
    }
}

/// What a capture held.
#[derive(Clone, Debug)]
pub struct Imported {
    /// All that was said.
    pub transcript: Transcript,
    /// What could not be read or understood, and where; for a person.
    pub warnings: Vec<String>,
}

/// Imports a file into memory; see [`Capture`] for one that may be large.
///
/// # Errors
/// It cannot be read, is no capture, or holds nothing of it.
pub fn import_file(path: &Path, options: &Options) -> Result<Imported, ImportError> {
    let name = path.display().to_string();
    let file = File::open(path).map_err(|source| ImportError::Read { file: name.clone(), source })?;
    // A pipe can be read only once.
    let is_file = file.metadata().is_ok_and(|file| file.is_file());
    if is_file { whole(Capture::new(&name, file, options)?) } else { import(&name, file, options) }
}

/// Imports any source into memory; `name` stands for it in errors and in the header's provenance.
///
/// # Errors
/// As [`import_file`].
pub fn import(name: &str, mut source: impl Read, options: &Options) -> Result<Imported, ImportError> {
    let mut bytes = Vec::new();
    source.read_to_end(&mut bytes).map_err(|source| ImportError::Read { file: name.into(), source })?;
    whole(Capture::new(name, Cursor::new(bytes), options)?)
}

fn whole(capture: Capture<impl Read + Seek>) -> Result<Imported, ImportError> {
    let file = capture.name.clone();
    let header = capture.header.clone();
    let mut events = Vec::new();
    let mut warnings = Vec::new();
    let mut room = Room::one_of(2);
    capture.tell(|heard| {
        match heard {
            Heard::Event(_) if !room.take() => {
                // Each packet gives an event or more.
                let packets = u64::try_from(events.len()).unwrap_or(u64::MAX);
                return Err(ImportError::TooLarge { file: file.clone(), packets });
            }
            Heard::Event(event) => events.push(event),
            Heard::Warning(warning) => warnings.push(warning),
        }
        Ok(())
    })?;
    Ok(Imported { transcript: Transcript { header, events }, warnings })
}

/// A capture that was looked through, and can now be told event by event, in nearly constant memory.
pub struct Capture<R> {
    /// The first line of its transcript.
    pub header: Header,
    name: String,
    packets: Packets<R>,
    known: Box<dyn Known>,
    left_out: LeftOut,
}

/// What a capture tells, one after the other.
#[derive(Clone, Debug)]
#[expect(clippy::large_enum_variant, reason = "nearly all are events, and only one is there at a time")]
pub enum Heard {
    /// The next event of the transcript.
    Event(Event),
    /// What could not be read or understood, and where; for a person.
    Warning(String),
}

impl<R: Read + Seek> Capture<R> {
    /// Looks through a capture, from its beginning; `name` stands for it in errors and in the header's provenance.
    ///
    /// # Errors
    /// It cannot be read, is no capture, or holds nothing of what is looked for.
    pub fn new(name: &str, source: R, options: &Options) -> Result<Self, ImportError> {
        let mut packets = Packets::new(source);
        let survey = match options.fabric {
            Fabric::Corosync => corosync::survey(&mut packets, options.port),
            Fabric::InfiniBand => infiniband::survey(&mut packets, options.port),
        };
        let Survey { start, link, left_out, known } =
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
        let short = name.rsplit('/').next().unwrap_or(name);
        let header = Header {
            captured: captured.map(tape::captured),
            by: options.by.clone(),
            provenance: Some(format!("imported from {short}")),
            redacted: options.fabric.redacted().iter().copied().map(String::from).collect(),
            ..Header::new(identity, link)
        };
        Ok(Self { header, name: name.into(), packets, known, left_out })
    }

    /// Hands all events and warnings to `each`, until it fails.
    ///
    /// # Errors
    /// Those of `each`.
    pub fn tell<E>(self, mut each: impl FnMut(Heard) -> Result<(), E>) -> Result<(), E> {
        let Self { name, mut packets, known, left_out, .. } = self;
        let mut warnings = std::mem::take(&mut packets.warnings);
        let mut speaker = known.speaker();
        let mut told = Ok(());
        let read = packets.read_while(|packet| {
            speaker.hear(packet, &mut warnings);
            told = warnings
                .drain(..)
                .try_for_each(|warning| each(Heard::Warning(warning)))
                .and_then(|()| speaker.events().ready().try_for_each(|event| each(Heard::Event(event))));
            if told.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        });
        told?;
        if let Err(reason) = read {
            each(Heard::Warning(format!("{name}: {reason}")))?;
        }
        let mut last = Duration::ZERO;
        for event in speaker.events().rest() {
            last = event.at;
            each(Heard::Event(event))?;
        }
        left_out.note(last).into_iter().try_for_each(|note| each(Heard::Event(note)))?;
        left_out.warnings().into_iter().try_for_each(|warning| each(Heard::Warning(warning)))
    }
}

/// What a capture holds, after it was looked through.
struct Survey {
    /// The time of the first event, since 1970.
    start: Duration,
    /// `None`: there is nothing of what was looked for.
    link: Option<LinkInfo>,
    left_out: LeftOut,
    known: Box<dyn Known>,
}

/// What has to be known of all packets before the first is told.
trait Known {
    fn speaker(&self) -> Box<dyn Speaker + '_>;
}

/// Makes events of packets.
trait Speaker {
    fn hear(&mut self, packet: &Packet<'_>, warnings: &mut Vec<String>);

    /// The events that nobody has taken yet.
    fn events(&mut self) -> &mut Events;
}

/// What was not read: how often, and where first, for each reason.
#[derive(Clone, Debug, Default)]
struct LeftOut(BTreeMap<String, (u64, u64)>);

impl LeftOut {
    fn count(&mut self, reason: impl Into<String>, number: u64) {
        self.0.entry(reason.into()).or_insert((0, number)).0 += 1;
    }

    /// Each reason in words.
    fn warnings(&self) -> Vec<String> {
        let all = self.0.iter();
        all.map(|(reason, (count, first))| {
            let packets = if *count == 1 { "packet is" } else { "packets are" };
            format!("{count} {packets} left out, the first is packet {first}: {reason}")
        })
        .collect()
    }

    /// All of it as a remark at the end, so that the transcript says so, too.
    fn note(&self, at: Duration) -> Option<Event> {
        if self.0.is_empty() {
            return None;
        }
        let counts: serde_json::Map<_, _> =
            self.0.iter().map(|(reason, (count, _))| (reason.clone(), (*count).into())).collect();
        let note = Event::mark(at, 0, Mark::new(Mark::NOTE)).with("text", self.warnings().join("; "));
        Some(note.with("left_out", counts))
    }
}
