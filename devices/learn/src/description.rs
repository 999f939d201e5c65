//! Assembles, loads and amends a learnt `device.toml`, and builds the parts that are the same for all protocols.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;

use fencelab_devices::{DeviceSpec, Power};
use toml_edit::{DocumentMut, Item, Table, Value};

use crate::device::{LearnOptions, NamedTranscript, evidence_name};
use crate::error::LearnError;
use crate::values::{IntoItem, TableEdits, braces, list, rows, table};

/// The length of the date at the start of a timestamp.
const DATE_LENGTH: usize = "YYYY-MM-DD".len();

/// A draft while it is being built.
pub(crate) struct Description<'a> {
    pub(crate) transcripts: &'a [NamedTranscript],
    pub(crate) device: Table,
    pub(crate) plant: Table,
    /// The name of the face, and its table.
    pub(crate) face: (&'static str, Table),
}

impl Description<'_> {
    /// Returns the text of `device.toml`.
    pub(crate) fn text(&self) -> String {
        self.render(self.device.clone(), self.face.1.clone())
    }

    /// Loads the draft without the keys that name files, because its folder does not exist yet.
    pub(crate) fn load(&self) -> Result<Arc<DeviceSpec>, LearnError> {
        let (mut device, mut face) = (self.device.clone(), self.face.1.clone());
        device.remove("evidence");
        face.retain(|key, _| !["answers", "resources"].contains(&key));
        DeviceSpec::parse(Path::new("device.toml"), &self.render(device, face), Path::new("."))
            .map_err(LearnError::Broken)
    }

    fn render(&self, device: Table, face: Table) -> String {
        let mut faces = table! { self.face.0 => face };
        faces.set_implicit(true);
        let mut root =
            table! { "format" => "1.0", "device" => device, "plant" => self.plant.clone(), "face" => faces };

        let names = Vec::from_iter(file_names(self.transcripts)).join(", ");
        root.explain("format", &format!("Written by `fencelab learn` from {names}."));
        root.explain(
            "format",
            "Comments mark what is only likely. Anything that the recordings do not show is left out.",
        );
        DocumentMut::from(root).to_string()
    }
}

/// Sets a key of a finished description, below the tables in `path`. Further tables are appended to an array of
/// tables. A text that is no description stays as it is, and fails when it is loaded.
pub(crate) fn amend(description: &mut String, path: &[&str], key: &str, value: impl IntoItem) {
    let Ok(mut document) = description.parse::<DocumentMut>() else { return };
    let Some(parent) = path.iter().try_fold(document.as_item_mut(), Item::get_mut) else { return };
    match (parent.get_mut(key), value.into_item()) {
        (Some(Item::ArrayOfTables(tables)), Item::ArrayOfTables(further)) => tables.extend(further),
        (Some(old), new) => *old = new,
        (None, _) => return,
    }
    if let Some(braces) = parent.as_inline_table_mut() {
        braces.fmt();
    }
    *description = document.to_string();
}

/// Returns the names of the transcripts in the device's folder.
pub(crate) fn file_names(transcripts: &[NamedTranscript]) -> impl Iterator<Item = &str> {
    transcripts.iter().map(|named| evidence_name(&named.name))
}

/// Returns the value of `plant.plugs`.
pub(crate) fn plugs(plugs: impl IntoIterator<Item = (impl IntoItem, Power)>) -> Value {
    rows(plugs.into_iter().map(|(name, power)| table! { "name" => name, "power" => power }))
}

/// Returns an entry of a face's `state`.
pub(crate) fn state(name: &str, means: impl IntoItem, seen: Table, source: impl IntoItem) -> Table {
    table! { "name" => name, "means" => means, "seen" => list([seen]), "source" => source }
}

/// Returns the table `[device]`. Its values come from `options`, or else from the headers of the transcripts.
///
/// `default_agent` is listed if no fence agent was recorded.
pub(crate) fn device(
    transcripts: &[NamedTranscript],
    options: &LearnOptions,
    default_agent: Option<&str>,
) -> Table {
    // An imported SNMP walk does not name its device, so prefer a transcript that does.
    let with_vendor = transcripts.iter().find(|named| named.transcript.header.device.vendor != "unknown");
    let source = with_vendor.or(transcripts.first());
    let recorded = source.map(|named| named.transcript.header.device.clone()).unwrap_or_default();

    table! {
        "vendor" => options.vendor.as_ref().unwrap_or(&recorded.vendor),
        "model" => options.model.as_ref().unwrap_or(&recorded.model),
        "firmware" => options.firmware.as_ref().or(recorded.firmware.as_ref()),
        "agents" => agents(transcripts, default_agent),
        "evidence" => list(file_names(transcripts)),
        "provenance" => provenance(transcripts),
    }
}

/// Returns the recorded clients that are fence agents.
fn agents(transcripts: &[NamedTranscript], default_agent: Option<&str>) -> Value {
    let agents: BTreeSet<&str> = transcripts
        .iter()
        .filter_map(|named| named.transcript.header.speaker.as_ref())
        .map(|speaker| speaker.name.as_str())
        .filter(|name| name.starts_with("fence_") || name.starts_with("external/"))
        .collect();
    if agents.is_empty() { list(default_agent) } else { list(agents) }
}

/// Returns when and how the transcripts were made.
fn provenance(transcripts: &[NamedTranscript]) -> Value {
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
    braces! { "kind" => kind, "learnt" => true, "from" => list(sources) }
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
