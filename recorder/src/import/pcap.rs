//! Imports datagram protocols from packet captures (pcap and pcapng).

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fs::File;
use std::io::Read;
use std::net::SocketAddr;
use std::ops::ControlFlow;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{
    DeviceIdentity, EventKind, MessageBody, Transcript, TranscriptEvent, TranscriptHeader,
};

use super::dialogue::{DatagramEntry, DatagramFilter};
use super::spool::DatagramSpool;
use super::tally::PacketTally;
use super::{frames, udp};
use crate::link::{DatagramSettings, LinkKind};
use crate::listen::DatagramTranscriber;
use crate::memory::MemoryBudget;
use crate::{DeviceLink, redacting_writer};

/// The options for importing a packet capture.
#[derive(Clone, Debug)]
pub struct CaptureOptions {
    /// The protocol to look for, with the credentials. Without the right ones, encrypted messages stay
    /// opaque.
    pub link: DeviceLink,
    /// The device's UDP port. Without one, the link's protocol is recognised by its bytes on any port.
    pub port: Option<u16>,
    /// The identity for the transcript's header, which a capture does not contain.
    pub device: Option<DeviceIdentity>,
    /// The program, as the header's `by`.
    pub by: Option<String>,
}

impl CaptureOptions {
    /// Returns the default options for a link.
    pub fn new(link: DeviceLink) -> Self {
        Self { link, port: None, device: None, by: None }
    }
}

/// The result of importing a packet capture.
#[derive(Clone, Debug)]
pub struct CaptureImport<D = DeviceDialogue> {
    /// One dialogue for each device, in the order of their addresses.
    pub dialogues: Vec<D>,
    /// Warnings for the user about what could not be read or understood.
    pub warnings: Vec<String>,
    /// Whether there are datagrams that a login might decrypt, and none was given.
    pub needs_login: bool,
}

/// The transcript of the traffic to and from one device.
#[derive(Clone, Debug)]
pub struct DeviceDialogue {
    /// The device's address in the capture.
    pub device: SocketAddr,
    /// The traffic.
    pub transcript: Transcript,
}

/// Why a capture could not be imported at all.
#[derive(Debug, thiserror::Error)]
pub enum ImportError {
    /// The file cannot be read.
    #[error("cannot read {file}: {source}")]
    Read {
        /// The file.
        file: String,
        /// The system's reason.
        source: std::io::Error,
    },
    /// The temporary file for a large capture cannot be used.
    #[error(
        "cannot keep the datagrams in a temporary file: {0}; set TMPDIR to a folder with enough free space \
         for the capture"
    )]
    Spool(std::io::Error),
    /// It is neither pcap nor pcapng.
    #[error("{file} is not a pcap or pcapng file: {reason}")]
    NoCapture {
        /// The file.
        file: String,
        /// What it seems to be.
        reason: String,
    },
    /// The link carries streams.
    #[error(
        "{file}: {spelling} is a stream protocol, so it cannot be read as datagrams; see import::telnet, \
         or record it live"
    )]
    Streams {
        /// The file.
        file: String,
        /// The protocol that was looked for.
        spelling: &'static str,
    },
    /// The capture does not fit into memory.
    #[error(
        "{file} is too large to import at once: there is only enough memory for the first {packets} \
         packets; split the file, for example with `editcap -c {packets} {file} part.pcap`, and import \
         each part"
    )]
    TooLarge {
        /// The file.
        file: String,
        /// How many packets were read until the memory was used up.
        packets: u64,
    },
    /// There is nothing in it to import.
    #[error("{file} contains no {spelling} ({packets} packets read{}); if the device uses a non-standard port, \
         give it with --port", list(.warnings))]
    Nothing {
        /// The file.
        file: String,
        /// The protocol that was looked for.
        spelling: &'static str,
        /// How many packets were read.
        packets: u64,
        /// The warnings from reading it.
        warnings: Vec<String>,
    },
}

fn list(warnings: &[String]) -> String {
    warnings.iter().map(|warning| format!("; {warning}")).collect()
}

/// Imports a file.
///
/// # Errors
/// The file cannot be read, is not a capture, or has no traffic of the link's protocol.
pub fn import_file(path: &Path, options: &CaptureOptions) -> Result<CaptureImport, ImportError> {
    let name = path.display().to_string();
    let file = File::open(path).map_err(|source| ImportError::Read { file: name.clone(), source })?;
    import(&name, file, options)
}

/// Imports any source. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// As [`import_file`].
pub fn import(name: &str, source: impl Read, options: &CaptureOptions) -> Result<CaptureImport, ImportError> {
    let CaptureImport { dialogues, warnings, needs_login } = survey(name, source, options)?;
    let load_events = |spooled: SpooledDialogue| {
        let mut events = Vec::new();
        spooled.for_each(|event| {
            events.push(event);
            Ok::<_, ImportError>(())
        })?;
        Ok(DeviceDialogue {
            device: spooled.device,
            transcript: Transcript { header: spooled.header, events },
        })
    };
    Ok(CaptureImport {
        dialogues: dialogues.into_iter().map(load_events).collect::<Result<_, _>>()?,
        warnings,
        needs_login,
    })
}

/// Finds the dialogues of a capture without holding their events in memory.
///
/// # Errors
/// As [`import_file`].
pub fn survey(
    name: &str,
    source: impl Read,
    options: &CaptureOptions,
) -> Result<CaptureImport<SpooledDialogue>, ImportError> {
    let LinkKind::Datagrams(datagrams) = options.link.kind() else {
        let spelling = options.link.protocol().spelling();
        return Err(ImportError::Streams { file: name.into(), spelling });
    };
    let mut warnings = Vec::new();
    let mut filter = DatagramFilter::new(datagrams.protocol(), options.port);
    let mut counts = PacketTally::default();
    let mut budget = MemoryBudget::with_share(3);
    let mut spool = DatagramSpool::new();
    let mut failure = None;
    let read = frames::read(source, &mut warnings, |packet| {
        match udp::udp(packet.link, packet.data) {
            Ok(datagram) => {
                counts.count();
                match filter.offer(packet.time, &datagram, &mut spool) {
                    Ok(true) if datagram.missing > 0 => {
                        counts.count_truncated(packet.number, datagram.missing)
                    }
                    Ok(_) => {}
                    Err(error) => failure = Some(ImportError::Spool(error)),
                }
            }
            Err(unusable) => counts.count_skipped(&packet, unusable),
        }
        if !budget.admit_item() {
            failure = Some(ImportError::TooLarge { file: name.into(), packets: packet.number / 2 });
        }
        if failure.is_none() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(|reason| ImportError::NoCapture { file: name.into(), reason })?;
    if let Some(error) = failure {
        return Err(error);
    }
    let packets = counts.packets();
    warnings.extend(counts.warnings());
    let spool = Rc::new(RefCell::new(spool));
    let mut dialogues = Vec::new();
    let mut needs_login = false;
    for (device, entries) in filter.dialogues(&mut warnings) {
        let header = header(name, device, &entries, options);
        let datagrams = datagrams.clone();
        let link = options.link.clone();
        let mut spooled = SpooledDialogue {
            device,
            header,
            entries,
            spool: Rc::clone(&spool),
            datagrams,
            link,
            learnt: RefCell::default(),
        };
        let unread = spooled.inspect()?;
        needs_login |= !unread.is_empty() && !options.link.knows_credentials();
        warnings.extend(unread);
        dialogues.push(spooled);
    }
    if dialogues.is_empty() {
        let spelling = options.link.protocol().spelling();
        return Err(ImportError::Nothing { file: name.into(), spelling, packets, warnings });
    }
    Ok(CaptureImport { dialogues, warnings, needs_login })
}

fn header(
    file: &str,
    device: SocketAddr,
    entries: &[DatagramEntry],
    options: &CaptureOptions,
) -> TranscriptHeader {
    let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
    let start = entries
        .first()
        .and_then(|first| jiff::Timestamp::from_microsecond(first.micros.try_into().ok()?).ok());
    TranscriptHeader {
        captured: start.map(redacting_writer::format_captured),
        by: options.by.clone(),
        provenance: Some(TranscriptHeader::imported_from(file.rsplit('/').next().unwrap_or(file))),
        ..TranscriptHeader::new(identity, options.link.info(Some(device.port())))
    }
}

/// The dialogue of one device, whose events are decoded on demand.
pub struct SpooledDialogue {
    /// The device's address in the capture.
    pub device: SocketAddr,
    /// The first line of its transcript.
    pub header: TranscriptHeader,
    entries: Vec<DatagramEntry>,
    spool: Rc<RefCell<DatagramSpool>>,
    datagrams: DatagramSettings,
    link: DeviceLink,
    /// The secrets that the first pass has found, so that later passes mask them from the first event on.
    learnt: RefCell<Vec<fencelab_transcript::scan::Secret>>,
}

impl SpooledDialogue {
    /// Hands each event to `each`, and returns the names of the secrets that were masked.
    ///
    /// # Errors
    /// The first error of `each`, or the temporary file cannot be read.
    pub fn for_each<E: From<ImportError>>(
        &self,
        mut each: impl FnMut(TranscriptEvent) -> Result<(), E>,
    ) -> Result<BTreeSet<String>, E> {
        let start = self.entries.first().map_or(0, |first| first.micros);
        let secrets = self.link.secrets();
        let mut redactor = Redactor::new(secrets.clone());
        redactor.extend(&self.learnt.borrow());
        let mut transcriber = DatagramTranscriber::new(&self.datagrams);
        let mut redacted = BTreeSet::new();
        let mut last_index_of_flow = HashMap::new();
        for (index, entry) in self.entries.iter().enumerate() {
            last_index_of_flow.insert(entry.flow, index);
        }
        for (index, entry) in self.entries.iter().enumerate() {
            let payload = self.spool.borrow_mut().read(entry.slot).map_err(ImportError::Spool)?;
            let at = Duration::from_micros(entry.micros - start);
            for mut event in transcriber.observe(entry.flow, at, entry.direction, &payload) {
                redacted.extend(secrets.event(&event).into_iter().map(|leak| leak.secret));
                redactor.clean(&mut event);
                each(event)?;
            }
            if last_index_of_flow.get(&entry.flow) == Some(&index) {
                transcriber.forget(&entry.flow);
            }
        }
        self.learnt.replace(transcriber.secrets().to_vec());
        redacted.extend(transcriber.redacted().map(String::from));
        Ok(redacted)
    }

    /// Decodes everything once, because the header names what is masked. Returns a warning for each reason why datagrams could
    /// not be read.
    fn inspect(&mut self) -> Result<Vec<String>, ImportError> {
        let mut reasons: BTreeMap<String, usize> = BTreeMap::new();
        let redacted = self.for_each(|event| {
            if let (EventKind::Say { body: MessageBody::Hex(_), .. }, Some(why)) =
                (&event.kind, event.extra.get("why"))
            {
                *reasons.entry(why.as_str().unwrap_or_default().to_owned()).or_default() += 1;
            }
            Ok::<_, ImportError>(())
        })?;
        self.header.redacted = redacted.into_iter().collect();
        let hint = if self.link.knows_credentials() {
            "are the user and password correct?"
        } else {
            "no password was given"
        };
        let warning = |(why, count)| {
            format!(
                "{}: {count} datagrams could not be read, and are kept as bytes: {why} ({hint})",
                self.device
            )
        };
        Ok(reasons.into_iter().map(warning).collect())
    }
}
