//! Imports the log of an agent that runs ipmitool or the tools of net-snmp, as a transcript of those calls.

mod reader;

use fencelab_base::encoding::to_utf8;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::{
    ActionMark, DeviceIdentity, LinkInfo, Map, Side, Transcript, TranscriptEvent, TranscriptHeader,
};
use fencelab_wire::command::{CommandCall, CommandMessage, NAME};

use super::{ConsoleImport, ConsoleOptions, SourceFile, agent_log};
use crate::import::marks::{AGENT_SAYS, SAME_RUN};
use crate::programs::{RecordedSite, ReportedCall, secrets};
use reader::{IPMITOOL, ToolLog};

/// Returns whether this is such a log, with at least one answer, and without the dialogue of a console.
#[must_use]
pub fn is_tool_log(bytes: &[u8]) -> bool {
    let bytes = to_utf8(bytes);
    let text = String::from_utf8_lossy(&bytes);
    (text.contains(IPMITOOL) || text.contains("-Oeqn"))
        && !text.contains("Sent: ")
        && read(&bytes).calls.iter().any(|call| call.answer.is_some())
}

fn read(bytes: &[u8]) -> ToolLog {
    let unwrapped = agent_log::unwrap(bytes);
    ToolLog::read(&String::from_utf8_lossy(unwrapped.as_ref().map_or(bytes, |log| &log.bytes)))
}

pub(super) fn import(file: SourceFile<'_>, options: &ConsoleOptions) -> ConsoleImport {
    let mut log = read(file.bytes);
    let mut warnings = Vec::new();
    let unanswered = log.calls.iter().filter(|call| call.answer.is_none()).count();
    if unanswered > 0 {
        warnings.push(format!("the log has no answer to {unanswered} of {} calls", log.calls.len()));
    }
    if log.damaged > 0 {
        warnings.push(format!("{} calls are cut off or wrapped, and are left out", log.damaged));
    }

    // The options of these tools are known. With a password, `-p PORT` is not suspected of being one.
    let site =
        RecordedSite { passwords: vec![fencelab_secrets::PLACEHOLDER.to_owned()], ..RecordedSite::default() };
    let found = secrets::mask(&mut log.calls, &site, None, &mut warnings);
    let scan = found.iter().fold(options.secrets.clone(), |scan, secret| scan.with("password", secret));
    let mut events = events(log);
    Redactor::new(scan).clean_all(&mut events);

    let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
    let header = TranscriptHeader {
        by: options.by.clone(),
        provenance: Some(TranscriptHeader::imported_from(file.name.rsplit('/').next().unwrap_or(file.name))),
        redacted: vec!["password".to_owned(), "token".to_owned()],
        ..TranscriptHeader::new(identity, LinkInfo::new(NAME, "pipe", None))
    };
    let warnings = warnings.iter().map(|warning| format!("{}: {warning}", file.name)).collect();
    ConsoleImport { transcripts: vec![Transcript { header, events }], warnings }
}

fn events(mut log: ToolLog) -> Vec<TranscriptEvent> {
    let mut events = Vec::new();
    let mut is_same_run = false;
    for (session, ReportedCall { mut at, call, answer }) in (1..).zip(log.calls) {
        let mut details = site_of(&call);
        if is_same_run {
            details.insert(SAME_RUN.to_owned(), true.into());
        }
        events.push(TranscriptEvent::open(at, session, details));
        events.push(TranscriptEvent::say_object(at, session, Side::Agent, NAME, call.to_value()));
        if let Some((ended, answer)) = answer {
            at = ended;
            events.push(TranscriptEvent::say_object(at, session, Side::Device, NAME, answer.to_value()));
            events.push(TranscriptEvent::close(at, session, Side::Device));
        }

        let result = log.results.remove(&(session as usize));
        is_same_run = result.is_none();
        if let Some(result) = result {
            let mut note = TranscriptEvent::mark(at, 0, ActionMark::new(ActionMark::NOTE));
            note.extra.insert("text".to_owned(), format!("{AGENT_SAYS}{result}").into());
            events.push(note);
        }
    }
    events
}

/// Returns the host, the port and the user of a call, for which a replay accepts others.
fn site_of(call: &CommandCall) -> Map {
    let values = if call.program == IPMITOOL {
        ["-H", "-p", "-U"].map(|option| value_of(call, option))
    } else {
        // The address comes before the object, and `snmpset` adds a type and a value.
        let address = call.arguments.iter().rev().nth(if call.program == "snmpset" { 3 } else { 1 });
        let (host, port) = address.and_then(|address| address.rsplit_once(':')).unzip();
        [host.or(address.map(String::as_str)), port, value_of(call, "-u")]
    };
    let named = ["host", "port", "user"].into_iter().zip(values);
    named.filter_map(|(name, value)| Some((name.to_owned(), value?.into()))).collect()
}

fn value_of<'a>(call: &'a CommandCall, option: &str) -> Option<&'a str> {
    call.arguments.iter().map(String::as_str).skip_while(|word| *word != option).nth(1)
}
