//! Imports SNMP walks from text: `.snmprec` files of snmpsim, and the output of net-snmp's `snmpwalk`.
//!
//! A walk has the value of each object but not the requests, and the transcript does not invent them. It
//! contains only messages of the device, with up to [`OBJECTS`] objects each, all at time zero and between
//! two marks of the action `walk`.

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use fencelab_base::input::InputKind;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::Secret;
use fencelab_transcript::{
    ActionMark, DeviceIdentity, EventKind, Map, MessageBody, Side, Transcript, TranscriptEvent,
    TranscriptHeader,
};
use fencelab_wire::snmp::body;
use fencelab_wire::snmp::walk::{self, ParsedWalk, WalkEntry};
use fencelab_wire::snmp::{Oid, Pdu, PduKind, Value};

use crate::DeviceLink;
use crate::link::RecordedProtocol as _;
use crate::link::snmp::{BODY, SnmpOverUdp, observed_community};
use crate::walk::PrivateSubtree;

/// The most objects in one turn.
pub const OBJECTS: usize = 25;

/// The most bytes of values in one turn. A byte may take six characters in a transcript, whose lines have at
/// most 16 MiB.
const TURN_BYTES: usize = 2 << 20;

/// The number of warnings about single lines that are shown in full. The rest are only counted.
const WARNINGS_MAX: usize = 200;

/// snmpCommunityName of SNMP-COMMUNITY-MIB.
const COMMUNITY_NAME: [u32; 11] = [1, 3, 6, 1, 6, 3, 18, 1, 1, 1, 2];

/// The warning about lines with names from an unknown MIB.
const UNKNOWN: &str = "use names from an unknown MIB, and are skipped; run `snmpwalk -On` to get numeric object identifiers, \
     or translate the names with `snmptranslate -On`";

/// A text format of SNMP walks.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub enum WalkFormat {
    /// snmpsim's: `OID|TAG|VALUE`.
    Snmprec,
    /// net-snmp's: `OID = TYPE: VALUE`.
    Snmpwalk,
}

/// The options for importing a walk.
#[derive(Clone, Debug)]
pub struct WalkImportOptions {
    /// The link whose secrets are masked wherever they occur in the walk.
    pub link: DeviceLink,
    /// The format. `None` detects it from the contents.
    pub format: Option<WalkFormat>,
    /// The identity for the transcript's header, which a walk does not contain.
    pub device: Option<DeviceIdentity>,
    /// The program, as the header's `by`.
    pub by: Option<String>,
}

impl WalkImportOptions {
    /// Returns the default options, which mask the secrets of this link.
    pub fn new(link: DeviceLink) -> Self {
        Self { link, format: None, device: None, by: None }
    }
}

/// The result of importing a walk.
#[derive(Clone, Debug)]
pub struct WalkImport {
    /// The transcript with the device's objects.
    pub transcript: Transcript,
    /// The number of objects.
    pub objects: usize,
    /// Warnings for the user about lines that were skipped or guessed, with their numbers.
    pub warnings: Vec<String>,
}

/// Why a walk could not be imported at all.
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
    /// A value does not fit into a line of a transcript.
    #[error(
        "{file}: the value of {object} has {size} bytes, but a transcript allows at most {TURN_BYTES}; \
         remove that line from the walk"
    )]
    TooLong {
        /// The file.
        file: String,
        /// The object.
        object: Oid,
        /// The length of its value.
        size: usize,
    },
    /// The file contains no object.
    #[error("{file} contains no readable object; each line must be `OID|TAG|VALUE` (snmprec) or `OID = TYPE: \
         VALUE` (snmpwalk){}", first(.warnings))]
    Nothing {
        /// The file.
        file: String,
        /// What is wrong with its lines.
        warnings: Vec<String>,
    },
}

fn first(warnings: &[String]) -> String {
    warnings.first().map(|warning| format!("; {warning}")).unwrap_or_default()
}

/// Returns the number of objects in the marked walks of a transcript, or 0 if it has no walk.
#[must_use]
pub fn objects(transcript: &Transcript) -> usize {
    let mut is_walk = false;
    let mut objects = 0;
    for event in &transcript.events {
        match &event.kind {
            EventKind::Mark(mark) if mark.action.as_deref() == Some("walk") => {
                is_walk = mark.phase == ActionMark::BEGIN
            }
            EventKind::Say { from: Side::Device, body: MessageBody::Object { protocol, value } }
                if is_walk && protocol == BODY =>
            {
                objects += value.get("vars").and_then(serde_json::Value::as_array).map_or(0, Vec::len);
            }
            _ => {}
        }
    }
    objects
}

/// Imports a file.
///
/// # Errors
/// It cannot be read, or holds no object.
pub fn import_file(path: &Path, options: &WalkImportOptions) -> Result<WalkImport, ImportError> {
    let name = path.display().to_string();
    let bytes =
        InputKind::Recording.read(path).map_err(|source| ImportError::Read { file: name.clone(), source })?;
    let base_name = path.file_name().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    import_named(&name, &base_name, &bytes, options)
}

/// Imports a walk from memory. `name` identifies it in errors and in the header's provenance.
///
/// # Errors
/// As [`import_file`].
pub fn import(name: &str, bytes: &[u8], options: &WalkImportOptions) -> Result<WalkImport, ImportError> {
    import_named(name, name, bytes, options)
}

/// Imports a walk. `name` is used in messages, and `base_name` in the header's provenance.
fn import_named(
    name: &str,
    base_name: &str,
    bytes: &[u8],
    options: &WalkImportOptions,
) -> Result<WalkImport, ImportError> {
    let ParsedWalk { mut entries, mut skipped, unsorted, guessed, unknown, mut writable, notes } =
        match options.format {
            None => walk::read(bytes),
            Some(WalkFormat::Snmprec) => walk::snmprec(bytes),
            Some(WalkFormat::Snmpwalk) => walk::snmpwalk(bytes),
        };
    // An unknown MIB makes most lines fail in the same way, so that gets one warning.
    skipped.retain(|skipped| unknown.binary_search(&skipped.line).is_err());
    // Net-SNMP ends every complete walk with this remark.
    skipped.retain(|skipped| !skipped.what.contains("No more variables"));
    let mut warnings: Vec<String> = skipped
        .iter()
        .take(WARNINGS_MAX)
        .map(|skipped| format!("{name}:{}: {}; the line is skipped", skipped.line, skipped.what))
        .collect();
    if skipped.len() > WARNINGS_MAX {
        warnings.push(format!("{name}: {} more lines are skipped", skipped.len() - WARNINGS_MAX));
    }
    warnings.extend(notes.warnings(name));
    for (lines, what) in [
        (unsorted, "are out of order, and have been sorted"),
        (guessed, "do not give the type of their value, so the type was guessed"),
        (unknown, UNKNOWN),
    ] {
        if let Some(first) = lines.first() {
            warnings.push(format!("{name}:{first}: {} lines, starting with this one, {what}", lines.len()));
        }
    }
    let communities = communities(&entries);
    let notes = leave_out_private(&mut entries, &mut writable);
    warnings.extend(notes.iter().map(|note| format!("{name}: {note}")));
    if entries.is_empty() {
        return Err(ImportError::Nothing { file: name.into(), warnings });
    }
    if let Some(entry) = entries.iter().find(|entry| size(entry) > TURN_BYTES) {
        let object = entry.object.clone();
        let size = size(entry);
        return Err(ImportError::TooLong { file: name.into(), object, size });
    }
    let objects = entries.len();
    let mut transcript = transcript(base_name, entries, &writable, &communities, options);
    let note =
        |text| TranscriptEvent::mark(Duration::ZERO, 0, ActionMark::new(ActionMark::NOTE)).with("text", text);
    // The notes go before the last event, which is the mark that ends the walk.
    let end = transcript.events.pop();
    transcript.events.extend(notes.into_iter().map(note).chain(end));
    Ok(WalkImport { transcript, objects, warnings })
}

/// Returns the communities that the device lists, because its own tables may hold them too.
fn communities(entries: &[WalkEntry]) -> Vec<Secret> {
    let names = entries.iter().filter(|entry| entry.object.as_arcs().starts_with(&COMMUNITY_NAME));
    let secret = |entry: &WalkEntry| match &entry.value {
        Value::OctetString(community) => observed_community(community),
        _ => None,
    };
    names.filter_map(secret).collect()
}

/// Removes the subtrees that a live walk leaves out, and returns a note for each one that was there.
fn leave_out_private(entries: &mut Vec<WalkEntry>, writable: &mut BTreeSet<Oid>) -> Vec<String> {
    let mut notes = Vec::new();
    for PrivateSubtree { root, what } in PrivateSubtree::under_root(&Oid::from([1, 3])) {
        let count = entries.len();
        entries.retain(|entry| !entry.object.starts_with(&root));
        writable.retain(|object| !object.starts_with(&root));
        if entries.len() < count {
            notes.push(format!("{root} ({what}) is left out, because it may contain passwords"));
        }
    }
    notes
}

/// Returns the length of a value, or 0 if its type has none.
fn size(entry: &WalkEntry) -> usize {
    match &entry.value {
        Value::OctetString(bytes) | Value::Opaque(bytes) | Value::Unknown(_, bytes) => bytes.len(),
        _ => 0,
    }
}

/// Groups the objects into responses of the device, and masks the secrets in them. `writable` is listed in the `open`.
fn transcript(
    file: &str,
    entries: Vec<WalkEntry>,
    writable: &BTreeSet<Oid>,
    communities: &[Secret],
    options: &WalkImportOptions,
) -> Transcript {
    let secrets = options.link.secrets();
    let start = Duration::ZERO;
    let session = 1;
    let mut redactor = Redactor::new(secrets.clone());
    redactor.extend(communities);
    let mut details = Map::new();
    details.insert("unheard".into(), "imported from a walk: how it was asked for is not known".into());
    if !writable.is_empty() {
        details.insert("writable".into(), writable.iter().map(ToString::to_string).collect());
    }
    let mut events = vec![
        TranscriptEvent::mark(start, 0, ActionMark::begin("walk", None)),
        TranscriptEvent::open(start, session, details),
    ];
    let mut redacted = false;
    let mut entries = entries.into_iter().peekable();
    while entries.peek().is_some() {
        let mut bindings = Vec::new();
        let mut room = TURN_BYTES;
        while bindings.len() < OBJECTS
            && let Some(entry) = entries.next_if(|entry| size(entry) <= room)
        {
            room -= size(&entry);
            bindings.push(entry);
        }
        let mut value = body::to_json(&Pdu::new(PduKind::Response, 0, bindings).into(), b"");
        let masked_in_identifiers = options.link.clean(&mut value);
        redacted |= !masked_in_identifiers.is_empty();
        let event = TranscriptEvent::say_object(start, session, Side::Device, BODY, value);
        redactor.learn(&event);
        events.push(event);
    }
    // All secrets are known only now, so the masking is a second pass.
    for event in events.iter_mut().filter(|event| matches!(event.kind, EventKind::Say { .. })) {
        let masked = redactor.redact(event);
        if !masked.is_empty() || !redactor.scan().event(event).is_empty() {
            redacted = true;
            redactor.clean(event);
        }
    }
    events.push(TranscriptEvent::mark(start, 0, ActionMark::end("walk", None, None)));
    let identity = options.device.clone().unwrap_or_else(|| DeviceIdentity::new("unknown", "unknown"));
    let names = if redacted { SnmpOverUdp.redacted() } else { &[] };
    let header = TranscriptHeader {
        by: options.by.clone(),
        provenance: Some(format!("a walk, {}", TranscriptHeader::imported_from(file))),
        redacted: names.iter().copied().map(String::from).collect(),
        ..TranscriptHeader::new(identity, options.link.info(None))
    };
    Transcript { header, events }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn private_subtrees_are_left_out_and_named_secrets_are_masked() {
        let walk = r#".1.3.6.1.2.1.1.1.0 = STRING: "PDU (MN: AP7953 SN: 5A1)"
.1.3.6.1.2.1.1.4.0 = STRING: "ftp://bob:Ur1passw@files/x"
.1.3.6.1.2.1.1.5.0 = STRING: "Wr1teComm"
.1.3.6.1.2.1.1.6.0 = STRING: "backup --password=Opt1onPw"
.1.3.6.1.2.1.25.4.2.1.5.77 = STRING: "-u root -pPr0cessPw"
.1.3.6.1.6.3.18.1.1.1.2.1.97 = STRING: "Wr1teComm"
"#;
        let imported =
            import("w", walk.as_bytes(), &WalkImportOptions::new(crate::link::snmp::link(Vec::new())))
                .unwrap();
        let text = imported.transcript.canonical();
        for secret in ["Ur1passw", "Wr1teComm", "Opt1onPw", "Pr0cessPw"] {
            assert!(!text.contains(secret), "{text}");
        }
        assert!(text.contains("PDU (MN: AP7953 SN: 5A1)"), "{text}");
        assert_eq!(
            (imported.objects, imported.warnings.len(), text.matches("is left out").count()),
            (4, 2, 2)
        );
    }
}
