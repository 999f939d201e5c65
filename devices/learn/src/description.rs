//! Writes the start of a learnt `device.toml`: the opening comment and the table `[device]`, which are the same
//! for all protocols.

use std::collections::BTreeSet;
use std::fmt::Write as _;

pub(crate) use fencelab_devices::spec::toml_text::{list, quoted};

use crate::device::{LearnOptions, NamedTranscript, evidence_name};
use crate::escape::escape_controls;

/// The length of the date at the start of a timestamp.
const DATE_LENGTH: usize = "YYYY-MM-DD".len();

/// Returns the start of the file, up to the heading of the table `[device]`.
pub(crate) fn head(transcripts: &[NamedTranscript]) -> String {
    let names: Vec<&str> = transcripts.iter().map(|named| evidence_name(&named.name)).collect();
    format!(
        "# Written by `fencelab learn` from {}.\n# Comments mark what is only likely. Anything that \
         the recordings do not show is left out.\nformat = \"1.0\"\n\n[device]\n",
        escape_controls(&names.join(", "))
    )
}

/// Appends the keys of the table `[device]` to `text`. Their values come from `options`, or else from the
/// headers of the transcripts.
///
/// With `lists_evidence`, the key `evidence` names the transcripts. A draft that is loaded before its folder
/// exists has to leave that key out. `default_agent` is listed if no fence agent was recorded.
pub(crate) fn device(
    text: &mut String,
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
    lists_evidence: bool,
    default_agent: Option<&str>,
) {
    write_identity(text, transcripts, options);
    write_agents(text, transcripts, default_agent);
    if lists_evidence {
        let names = transcripts.iter().map(|named| evidence_name(&named.name));
        let _ = writeln!(text, "evidence = [{}]", list(names));
    }
    write_provenance(text, transcripts);
}

/// Writes the keys `vendor`, `model` and `firmware`.
fn write_identity(text: &mut String, transcripts: &[NamedTranscript], options: &LearnOptions) {
    // An imported SNMP walk does not name its device, so prefer a transcript that does.
    let with_vendor = transcripts.iter().find(|named| named.transcript.header.device.vendor != "unknown");
    let source = with_vendor.or(transcripts.first());
    let recorded = source.map(|named| named.transcript.header.device.clone()).unwrap_or_default();

    let vendor = options.vendor.as_deref().unwrap_or(&recorded.vendor);
    let model = options.model.as_deref().unwrap_or(&recorded.model);
    let _ = writeln!(text, "vendor = {}", quoted(vendor));
    let _ = writeln!(text, "model = {}", quoted(model));
    if let Some(firmware) = options.firmware.as_ref().or(recorded.firmware.as_ref()) {
        let _ = writeln!(text, "firmware = {}", quoted(firmware));
    }
}

/// Writes the key `agents`, with the recorded clients that are fence agents.
fn write_agents(text: &mut String, transcripts: &[NamedTranscript], default_agent: Option<&str>) {
    let mut agents: BTreeSet<&str> = transcripts
        .iter()
        .filter_map(|named| named.transcript.header.speaker.as_ref())
        .map(|speaker| speaker.name.as_str())
        .filter(|name| name.starts_with("fence_") || name.starts_with("external/"))
        .collect();
    if agents.is_empty()
        && let Some(agent) = default_agent
    {
        agents.insert(agent);
    }
    let _ = writeln!(text, "agents = [{}]", list(agents));
}

/// Writes the key `provenance`, which says when and how the transcripts were made.
fn write_provenance(text: &mut String, transcripts: &[NamedTranscript]) {
    let mut provenances =
        transcripts.iter().filter_map(|named| named.transcript.header.provenance.as_deref());
    let kind =
        if provenances.any(|provenance| provenance.contains("imported")) { "imported" } else { "recorded" };

    // Transcripts with the same origin count as one source.
    let mut names_by_origin: Vec<(String, Vec<&str>)> = Vec::new();
    for named in transcripts {
        let origin = describe_origin(named);
        let name = evidence_name(&named.name);
        match names_by_origin.iter_mut().find(|(known_origin, _)| *known_origin == origin) {
            Some((_, names)) => names.push(name),
            None => names_by_origin.push((origin, vec![name])),
        }
    }

    let mut sources: Vec<String> = Vec::new();
    for (origin, names) in names_by_origin {
        let names = names.join(", ");
        sources.push(if origin.is_empty() { names } else { format!("{names}: {origin}") });
    }
    let _ = writeln!(
        text,
        "provenance = {{ kind = \"{kind}\", learnt = true, from = [{}] }}",
        list(sources.iter().map(String::as_str))
    );
}

/// Returns the day and the provenance of a transcript, as far as its header has them.
fn describe_origin(named: &NamedTranscript) -> String {
    let header = &named.transcript.header;
    let mut parts: Vec<String> = Vec::new();
    if let Some(day) = header.captured.as_deref().and_then(|timestamp| timestamp.get(..DATE_LENGTH)) {
        parts.push(format!("captured {day}"));
    }
    if let Some(provenance) = &header.provenance {
        parts.push(provenance.clone());
    }
    parts.join(", ")
}

/// Writes a pattern as TOML, without further escapes if it can.
pub(crate) fn toml_pattern(text: &str) -> String {
    if text.contains(|letter: char| letter == '\'' || letter.is_control()) {
        quoted(text)
    } else {
        format!("'{text}'")
    }
}
