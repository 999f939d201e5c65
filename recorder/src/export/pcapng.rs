//! Exports a transcript of datagrams as unencrypted pcapng, for tshark, Wireshark and similar tools.
//!
//! The IP and UDP headers are synthetic: the device is 127.0.0.2 with its protocol's usual port, and each
//! session's client is 127.0.0.1 with its own port. The contents are real. Every message of the transcript is
//! encoded by its [protocol](crate::link::DatagramProtocol::datagram), with zero for each redacted byte, and
//! datagrams that were not understood are exported unchanged. `open`, `close` and marks become comments of
//! the next packet.

use std::borrow::Cow;
use std::collections::HashMap;
use std::io::Write;
use std::time::Duration;

use etherparse::PacketBuilder;
use fencelab_transcript::{EventKind, Map, MessageBody, Side, Transcript, TranscriptEvent, TranscriptHeader};
use pcap_file::pcapng::PcapNgWriter;
use pcap_file::pcapng::blocks::enhanced_packet::{EnhancedPacketBlock, EnhancedPacketOption};
use pcap_file::pcapng::blocks::interface_description::{
    InterfaceDescriptionBlock, InterfaceDescriptionOption,
};
use pcap_file::pcapng::blocks::opt_common::CommonOption;
use pcap_file::pcapng::blocks::section_header::{SectionHeaderBlock, SectionHeaderOption};
use pcap_file::{DataLink, Endianness};

use crate::link::{DatagramProtocol, SessionContext, datagrams};

/// The device in the exported packets.
const DEVICE: [u8; 4] = [127, 0, 0, 2];
/// The client in the exported packets.
const AGENT: [u8; 4] = [127, 0, 0, 1];
/// The client's port for messages outside any session. Session n uses this port plus n.
const AGENT_PORT: u16 = 49_152;
const TIME_TO_LIVE: u8 = 64;
/// The number of ports from [`AGENT_PORT`] to the highest one.
const PORTS: u32 = 16_384;

/// The result of an export to pcapng.
#[derive(Clone, Debug, Default, Eq, PartialEq)]
pub struct PcapngExport {
    /// Packets written.
    pub packets: u64,
    /// Warnings for the user about events that could not be exported.
    pub warnings: Vec<String>,
}

/// Why a transcript could not be exported.
#[derive(Debug, thiserror::Error)]
pub enum ExportError {
    /// The transcript is of another protocol.
    #[error("a transcript of `{0}` cannot be exported to pcapng; the supported protocols are {known}", known = supported_protocols())]
    Protocol(String),
    /// The capture could not be written.
    #[error("cannot write the capture: {0}")]
    Write(String),
}

fn supported_protocols() -> String {
    let names: Vec<_> = datagrams::protocols().map(|protocol| format!("`{}`", protocol.name())).collect();
    names.join(" and ")
}

/// Writes a transcript as pcapng.
///
/// # Errors
/// The transcript's protocol does not use datagrams, or the output cannot be written.
pub fn export(transcript: &Transcript, to: impl Write) -> Result<PcapngExport, ExportError> {
    let protocol = &transcript.header.link.protocol;
    let Some(protocol) = datagrams::protocol(protocol) else {
        return Err(ExportError::Protocol(protocol.clone()));
    };
    let opens = transcript.events.iter().filter_map(|event| match &event.kind {
        EventKind::Open(details) => Some((event.session, details)),
        _ => None,
    });
    let mut exporter = PcapngExporter::new(&transcript.header, protocol, opens.collect(), to)?;
    for (index, event) in transcript.events.iter().enumerate() {
        // Line 1 is the header.
        exporter.export_event(index + 2, event)?;
    }
    exporter.finish()
}

/// The state of an export in progress.
struct PcapngExporter<'a, W: Write> {
    protocol: &'static dyn DatagramProtocol,
    /// The details of each session's `open`.
    opens: HashMap<u32, &'a Map>,
    writer: PcapNgWriter<W>,
    start: Duration,
    /// The events that are not packets. They become comments of the next packet.
    comments: Vec<String>,
    /// The last packet, held back for comments that may follow it.
    last: Option<EnhancedPacketBlock<'static>>,
    exported: PcapngExport,
}

impl<'a, W: Write> PcapngExporter<'a, W> {
    fn new(
        header: &TranscriptHeader,
        protocol: &'static dyn DatagramProtocol,
        opens: HashMap<u32, &'a Map>,
        to: W,
    ) -> Result<Self, ExportError> {
        let program = concat!("fencelab ", env!("CARGO_PKG_VERSION"));
        let only_header = Transcript { header: header.clone(), events: Vec::new() };
        let section = SectionHeaderBlock {
            endianness: Endianness::Little,
            options: vec![
                SectionHeaderOption::UserApplication(Cow::Borrowed(program)),
                SectionHeaderOption::Common(CommonOption::Comment(
                    only_header.canonical().trim_end().to_owned().into(),
                )),
            ],
            ..SectionHeaderBlock::default()
        };
        let mut writer =
            PcapNgWriter::with_section_header(to, section).map_err(|error| write_error(&error))?;
        let interface = InterfaceDescriptionBlock {
            linktype: DataLink::RAW,
            snaplen: 0,
            options: vec![InterfaceDescriptionOption::IfName(Cow::Borrowed("fencelab-export"))],
        };
        writer.write_pcapng_block(interface).map_err(|error| write_error(&error))?;
        let captured = header.captured.as_deref().and_then(|time| time.parse::<jiff::Timestamp>().ok());
        let start =
            captured.and_then(|time| u64::try_from(time.as_microsecond()).ok()).map(Duration::from_micros);
        Ok(Self {
            protocol,
            opens,
            writer,
            start: start.unwrap_or_default(),
            comments: Vec::new(),
            last: None,
            exported: PcapngExport::default(),
        })
    }

    fn export_event(&mut self, line: usize, event: &TranscriptEvent) -> Result<(), ExportError> {
        let EventKind::Say { from, body } = &event.kind else {
            self.comments.push(event_line(event));
            return Ok(());
        };
        match self.payload(event.session, body) {
            Ok(payload) => self.write_packet(event, *from, self.is_unasked(body), &payload),
            Err(reason) => {
                self.exported.warnings.push(format!("line {line} is exported as a comment: {reason}"));
                self.comments.push(event_line(event));
                Ok(())
            }
        }
    }

    /// Returns the UDP payload for the body of an event.
    fn payload(&self, session: u32, body: &MessageBody) -> Result<Vec<u8>, String> {
        match body {
            MessageBody::Text(text) => Ok(text.as_bytes().into()),
            MessageBody::Hex(bytes) => Ok(bytes.to_lossy()),
            MessageBody::Object { protocol, value } => {
                let session = SessionContext { number: session, details: self.opens.get(&session).copied() };
                self.protocol.datagram(&session, protocol, value)
            }
        }
    }

    fn is_unasked(&self, body: &MessageBody) -> bool {
        matches!(body, MessageBody::Object { protocol, value } if self.protocol.is_notification(protocol, value))
    }

    fn write_packet(
        &mut self,
        event: &TranscriptEvent,
        from: Side,
        is_notification: bool,
        payload: &[u8],
    ) -> Result<(), ExportError> {
        // The remainder is below 16,384, so the sum is a port.
        let session_port =
            AGENT_PORT.saturating_add(u16::try_from(event.session % PORTS).unwrap_or_default());
        let agent_port = match self.protocol.client_ports().first() {
            Some(port) if is_notification => *port,
            _ => session_port,
        };
        let device_port = self.protocol.ports().first().copied().unwrap_or_default();
        let builder = match from {
            Side::Agent => PacketBuilder::ipv4(AGENT, DEVICE, TIME_TO_LIVE).udp(agent_port, device_port),
            Side::Device => PacketBuilder::ipv4(DEVICE, AGENT, TIME_TO_LIVE).udp(device_port, agent_port),
        };
        let mut data = Vec::with_capacity(builder.size(payload.len()));
        builder.write(&mut data, payload).map_err(|error| ExportError::Write(error.to_string()))?;
        self.flush_last()?;
        self.last = Some(EnhancedPacketBlock {
            interface_id: 0,
            timestamp: self.start.saturating_add(event.at),
            original_len: u32::try_from(data.len()).unwrap_or(u32::MAX),
            options: self.comments.drain(..).map(comment).collect(),
            data: Cow::Owned(data),
        });
        Ok(())
    }

    /// Adds the events after the last packet to its comments, and writes it.
    fn finish(mut self) -> Result<PcapngExport, ExportError> {
        let comments = std::mem::take(&mut self.comments);
        match &mut self.last {
            Some(last) => last.options.extend(comments.into_iter().map(comment)),
            None if comments.is_empty() => {}
            None => self.exported.warnings.push("there is no packet to attach the comment to".into()),
        }
        self.flush_last()?;
        self.writer.get_mut().flush().map_err(|error| ExportError::Write(error.to_string()))?;
        Ok(self.exported)
    }

    fn flush_last(&mut self) -> Result<(), ExportError> {
        let Some(last) = self.last.take() else { return Ok(()) };
        self.writer.write_pcapng_block(last).map_err(|error| write_error(&error))?;
        self.exported.packets += 1;
        Ok(())
    }
}

fn comment<'a>(text: String) -> EnhancedPacketOption<'a> {
    EnhancedPacketOption::Common(CommonOption::Comment(Cow::Owned(text)))
}

/// Returns an event's line in a transcript.
fn event_line(event: &TranscriptEvent) -> String {
    let header = TranscriptHeader::new(Default::default(), Default::default());
    let text = Transcript { header, events: vec![event.clone()] }.canonical();
    text.lines().nth(1).unwrap_or_default().into()
}

fn write_error(error: &dyn std::error::Error) -> ExportError {
    let cause = error.source().map(|cause| format!(": {cause}")).unwrap_or_default();
    ExportError::Write(format!("{error}{cause}"))
}
