//! Compares a BMC or a PDU with recorded calls of ipmitool or net-snmp. Each call is translated into the
//! request that it stands for, and the comparison of that protocol does the rest.

pub(super) mod ipmitool;
pub(super) mod net_snmp;

use std::time::Duration;

use fencelab_devices::protocol::command::recorded::{RecordedCall, calls};
use fencelab_player::NamedTranscript;
use fencelab_transcript::{ActionMark, LinkInfo, Map, Side, Transcript, TranscriptEvent};
use serde_json::Value;

use super::comparison::Comparison;

pub(super) const IPMITOOL: &str = "ipmitool";
pub(super) const NET_SNMP: &str = "net-snmp";

/// The time between two translated calls. The recorded times include the start of a tool and its login, so
/// they are not compared, and the device gets time to finish each power command.
const PAUSE: Duration = Duration::from_secs(300);

/// Returns the tool that a transcript calls.
pub(super) fn recorded_in(transcript: &Transcript) -> Option<&'static str> {
    if transcript.header.link.protocol != fencelab_wire::command::NAME {
        return None;
    }
    calls(transcript).iter().find_map(|recorded| match recorded.call.program.as_str() {
        IPMITOOL => Some(IPMITOOL),
        name => name.starts_with("snmp").then_some(NET_SNMP),
    })
}

/// A transcript of the protocol that a tool speaks. Each request is in the line of its call.
struct Translation {
    named: NamedTranscript,
    sessions: u32,
    gaps: Vec<String>,
}

impl Translation {
    fn new(original: &NamedTranscript, protocol: &str) -> Self {
        let mut named = original.clone();
        named.transcript.header.link = LinkInfo::new(protocol, "udp", None);
        named.transcript.events.clear();
        Self { named, sessions: 0, gaps: Vec::new() }
    }

    fn add(&mut self, recorded: &RecordedCall, details: Map, [request, answer]: [Value; 2]) {
        let at = PAUSE * self.sessions;
        self.sessions += 1;
        let Transcript { header, events } = &mut self.named.transcript;
        // The header and the start of the session come before the request.
        let earlier = recorded.line.saturating_sub(3).max(events.len());
        events.resize(earlier, TranscriptEvent::mark(at, 0, ActionMark::new(ActionMark::NOTE)));
        events.extend([
            TranscriptEvent::open(at, self.sessions, details),
            TranscriptEvent::say_object(at, self.sessions, Side::Agent, &header.link.protocol, request),
            TranscriptEvent::say_object(at, self.sessions, Side::Device, &header.link.protocol, answer),
        ]);
    }

    /// Notes a call that has read something, but cannot be translated.
    fn skip(&mut self, recorded: &RecordedCall) {
        self.gaps.push(format!("the call in line {} shows no answer from the device", recorded.line));
    }

    /// Notes a call that may have switched a plug, after which the true state is not known.
    fn stop_at(&mut self, recorded: &RecordedCall) {
        self.gaps.push(format!(
            "the effect of the call in line {} is not known, so the comparison ends there",
            recorded.line
        ));
    }

    fn finish(self, compared: Option<Comparison>) -> Option<Comparison> {
        let mut comparison = if self.sessions == 0 { Comparison::default() } else { compared? };
        comparison.add_note("the login and the times, which the output of a tool does not show");
        comparison.gaps.extend(self.gaps);
        Some(comparison)
    }
}
