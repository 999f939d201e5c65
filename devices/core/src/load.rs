//! Loads a device from its folder, or from a single transcript.

mod draft;
mod lint;
mod shaped;
mod summary;
mod variants;

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use fencelab_base::encoding;
use fencelab_transcript::Transcript;
use serde::de::DeserializeOwned;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::error::{Error, nearest};
use crate::folder::DeviceFolder;
use crate::plant::PlugDelays;
use crate::protocol::replay::ReplayFace;
use crate::protocol::{PROTOCOLS, replayed_names};
use crate::quirk::Quirk;
use crate::spec::FaceSpec;
use crate::spec::place::SpecSource;
use crate::spec::raw::RawFace;
use crate::spec::reader;
use crate::spec::{DeviceProvenance, DeviceSpec, PlantSpec, PlugNaming, ProvenanceKind, lower, raw};
use crate::time::AnswerTimes;

pub use shaped::ParsedDescription;
pub use summary::DeviceSummary;

/// Larger files than this are refused: a `device.toml` is written by hand.
const FILE_LIMIT: u64 = 1 << 20;

impl DeviceSpec {
    /// Reads `device.toml` and the transcripts that it names from a folder: a path, or one that a
    /// [corpus](crate::corpus::Corpus) has.
    ///
    /// # Errors
    /// The first thing that is wrong: file, line, column, what, and how to fix it.
    pub fn load(folder: impl Into<DeviceFolder>) -> Result<Arc<Self>, Error> {
        let folder = folder.into();
        let (file, text) = read(&folder)?;
        Self::parse(&file, &text, &folder)
    }

    /// Reads the text of a `device.toml`; `file` is the name used in errors, `folder` holds the transcripts.
    ///
    /// # Errors
    /// As [`load`](Self::load).
    pub fn parse(file: &Path, text: &str, folder: impl Into<DeviceFolder>) -> Result<Arc<Self>, Error> {
        let folder = folder.into();
        let place = SpecSource::new(file, text, &folder);
        device(read_text(file, text)?, &place).map(Arc::new)
    }

    /// Creates a device that replays one transcript again and again, without delays. See
    /// [`at_pace`](Self::at_pace) for the recorded times.
    ///
    /// # Errors
    /// Transcripts of this protocol cannot be replayed.
    pub fn from_transcript(transcript: Transcript) -> Result<Arc<Self>, Error> {
        Self::from_recordings(transcript, &[])
    }

    /// Like [`from_transcript`](Self::from_transcript), with other recorded actions of the same plug. They show which
    /// requests switch, and answer the reads that the transcript lacks.
    ///
    /// # Errors
    /// Transcripts of this protocol cannot be replayed.
    pub fn from_recordings(transcript: Transcript, others: &[Arc<Transcript>]) -> Result<Arc<Self>, Error> {
        let header = transcript.header.clone();
        let Some(face) = ReplayFace::new(transcript, others) else {
            let what = format!("a transcript of `{}` cannot be replayed", header.link.protocol);
            let hint = format!("available: {}", replayed_names().join(", "));
            return Err(Error::in_file(Path::new("transcript"), what, Some(hint)));
        };
        let plugs = face.plugs_at_start();
        let slug = |text: &str| text.to_lowercase().replace(char::is_whitespace, "-");
        let from = header
            .captured
            .iter()
            .map(|at| format!("captured {at}"))
            .chain(header.provenance.clone())
            .collect();
        Ok(Arc::new(Self {
            id: format!("{}/{}", slug(&header.device.vendor), slug(&header.device.model)),
            vendor: header.device.vendor.clone(),
            model: header.device.model.clone(),
            firmware: header.device.firmware.clone(),
            agents: header.speaker.iter().map(|speaker| speaker.name.clone()).collect(),
            provenance: DeviceProvenance {
                kind: ProvenanceKind::Recorded,
                software: None,
                from,
                checked: Vec::new(),
                draft: None,
                unchecked_login: Vec::new(),
                unconfirmed: Vec::new(),
                left_out: Vec::new(),
                call: None,
            },
            evidence: Vec::new(),
            note: None,
            tls: None,
            sandbox: None,
            options: std::collections::BTreeMap::new(),
            folder: DeviceFolder::default(),
            plant: PlantSpec {
                plugs,
                timing: PlugDelays::default(),
                answers: AnswerTimes::default(),
                pace: None,
                naming: PlugNaming::default(),
                namesakes: None,
            },
            faces: vec![Arc::new(face)],
            variant: None,
        }))
    }
}

/// Returns the path and the text of the folder's `device.toml`.
pub(crate) fn read(folder: &DeviceFolder) -> Result<(PathBuf, String), Error> {
    const NAME: &str = "device.toml";
    let file = folder.path.join(NAME);
    let unreadable = |error: std::io::Error| {
        let hint = "a device is a folder with a device.toml (see DEVICE.md)".to_owned();
        Error::in_file(&file, format!("cannot be read: {error}"), Some(hint))
    };
    let size = folder.size(NAME).map_err(unreadable)?;
    if size > FILE_LIMIT {
        let what = format!("the file has {size} bytes; the limit is {FILE_LIMIT}");
        return Err(Error::in_file(&file, what, None));
    }
    let bytes = folder.read(NAME).map_err(unreadable)?;
    if let Some(position) = encoding::find_invalid_in_toml(&bytes) {
        return Err(Error {
            position: Some((position.line, position.column)),
            ..Error::in_file(&file, encoding::INVALID_BYTE, None)
        });
    }
    Ok((file, encoding::decode(&bytes)))
}

/// Checks a parsed `device.toml`, and builds the device's description.
fn device(raw: raw::RawDeviceFile, place: &SpecSource<'_>) -> Result<DeviceSpec, Error> {
    lower::format_version(&raw.format, place)?;
    let mut provenance = lower::provenance(&raw, place)?;
    if provenance.from.is_empty() {
        let hint = "name at least one document, capture or agent in `from`".to_owned();
        return Err(place.error(&raw.device.provenance, "a provenance without a source", Some(hint)));
    }
    let mut evidence = Vec::new();
    let mut recordings = Vec::new();
    for name in &raw.device.evidence {
        recordings.push(lower::transcript(name, place)?);
        evidence.push(name.get_ref().clone());
    }
    provenance.draft = draft::read(&raw, &recordings).map(Arc::new);
    let plant = lower::plant(&raw.plant, place)?;
    let mut faces: Vec<Arc<dyn FaceSpec>> = Vec::new();
    for written in &raw.faces {
        faces.extend(written.faces(&raw.device, &plant, place)?);
    }
    let mut options = raw.device.options;
    let sandbox = raw.sandbox.map(|sandbox| sandbox.lower(&faces, &mut options, place)).transpose()?;
    Ok(DeviceSpec {
        id: place.folder.id.clone(),
        vendor: lower::not_empty(&raw.device.vendor, place)?,
        model: lower::not_empty(&raw.device.model, place)?,
        firmware: raw.device.firmware,
        agents: raw.device.agents,
        provenance,
        evidence,
        note: raw.device.note,
        tls: raw.device.tls,
        sandbox,
        options,
        folder: place.folder.clone(),
        plant,
        faces,
        variant: raw.applied,
    })
}

/// Parses the text of a `device.toml`.
pub(crate) fn read_text(file: &Path, text: &str) -> Result<raw::RawDeviceFile, Error> {
    read_with(file, text, None, None)
}

/// Parses the text of a `device.toml`, as one of its variants and with one more quirk.
///
/// The variant and the quirks change the tree of TOML before any of it is read into its types. `quirk` is
/// added after the quirks that the file itself lists.
fn read_with(
    file: &Path,
    text: &str,
    variant: Option<&str>,
    quirk: Option<&Quirk>,
) -> Result<raw::RawDeviceFile, Error> {
    let syntax_error = |error: toml::de::Error| from_toml(file, text, error.message(), error.span());
    let table = DeTable::parse(text).map_err(syntax_error)?;
    let file_span = table.span();
    let mut table = table.into_inner();
    let unreadable = |error: reader::ReadError| from_toml(file, text, &error.message, error.span);
    let written = variants::take_all(&mut table).map_err(unreadable)?;
    let variant = variant.map(|name| variants::named(&written, name)).transpose().map_err(unreadable)?;
    if let Some(variant) = variant {
        variant.apply(&mut table).map_err(unreadable)?;
    }

    // Each protocol parses its own table of `[face]`, so `[face]` is set aside while the rest is parsed.
    let mut common = DeTable::new();
    let mut face = None;
    for (key, value) in table {
        if key.get_ref() == "face" {
            face = Some(value);
        } else {
            common.insert(key, value);
        }
    }
    let mut raw_file: raw::RawDeviceFile =
        read_value(file, text, &Spanned::new(file_span.clone(), DeValue::Table(common)))?;
    let mut face = face.ok_or_else(|| from_toml(file, text, "missing field `face`", Some(file_span)))?;
    if let DeValue::Table(tables) = face.get_mut() {
        for (name, table) in tables.iter_mut() {
            let DeValue::Table(table) = table.get_mut() else { continue };
            add_quirks(file, text, name.get_ref(), table)?;
            if let Some(quirk) = quirk.filter(|quirk| quirk.face == name.get_ref()) {
                quirk.add_to(table, &name.span());
            }
            raw_file.tables.push(name.get_ref().to_string());
        }
    }
    raw_file.faces = faces(file, text, face)?;
    raw_file.applied = variant.map(|variant| variant.facts.clone());
    raw_file.variants = written.into_iter().map(|variant| variant.facts).collect();
    Ok(raw_file)
}

fn read_value<T: DeserializeOwned>(
    file: &Path,
    text: &str,
    value: &Spanned<DeValue<'_>>,
) -> Result<T, Error> {
    reader::read(value).map_err(|error| from_toml(file, text, &error.message, error.span))
}

/// Replaces the key `quirks` of a table of `[face]` by what the quirks stand for.
fn add_quirks(file: &Path, text: &str, face: &str, table: &mut DeTable<'_>) -> Result<(), Error> {
    let Some(names) = table.remove("quirks") else { return Ok(()) };
    // Each quirk puts its rules in front, so the reverse order keeps them in the order of the list.
    for name in read_value::<Vec<raw::SpannedText>>(file, text, &names)?.iter().rev() {
        let invalid = |what: String| Error::at(file, text, name.span().start, what, None);
        let quirk = Quirk::named(name.get_ref()).map_err(invalid)?;
        if quirk.face != face {
            return Err(invalid(format!("`{}` is a quirk of [face.{}]", quirk.name, quirk.face)));
        }
        quirk.add_to(table, &name.span());
    }
    Ok(())
}

/// Lets each protocol parse its table of `[face]`, in the order of the table of protocols.
fn faces(file: &Path, text: &str, face: Spanned<DeValue<'_>>) -> Result<Vec<Box<dyn RawFace>>, Error> {
    let names = || PROTOCOLS.iter().map(|protocol| format!("`{}`", protocol.name)).collect::<Vec<_>>();
    let span = face.span();
    let DeValue::Table(table) = face.into_inner() else {
        return Err(from_toml(file, text, "`face` is not a table", Some(span)));
    };
    let mut faces = Vec::new();
    for (key, value) in table {
        let Some(position) = PROTOCOLS.iter().position(|protocol| protocol.name == key.get_ref()) else {
            let what = format!("unknown field `{}`, expected one of {}", key.get_ref(), names().join(", "));
            return Err(from_toml(file, text, &what, Some(key.span())));
        };
        let raw_face = (PROTOCOLS[position].read)(&value)
            .map_err(|error| from_toml(file, text, &error.message, error.span))?;
        faces.push((position, raw_face));
    }
    if faces.is_empty() {
        let names = names().join(", ").replace('`', "");
        let hint = format!("describe a table of [face], one for each of its protocols: {names}");
        return Err(Error::at(file, text, span.start, "a device without an endpoint", Some(hint)));
    }
    faces.sort_by_key(|(position, _)| *position);
    Ok(faces.into_iter().map(|(_, raw_face)| raw_face).collect())
}

/// Converts an error of the TOML parser, and adds a suggestion for a misspelt key.
fn from_toml(file: &Path, text: &str, message: &str, span: Option<Range<usize>>) -> Error {
    let message = message.trim().replace('\n', ", ");
    let hint = misspelt(&message);
    // The list of all that could stand here only buries the suggestion.
    let message = match message.split_once(", expected one of") {
        Some((before_list, _)) if hint.is_some() => before_list,
        _ => message.as_str(),
    };
    match span {
        Some(span) => Error::at(file, text, span.start, message, hint),
        None => Error::in_file(file, message, hint),
    }
}

/// Suggests the nearest name for serde's message ``unknown field `x`, expected one of `a`, `b` `` (or
/// `unknown variant`).
fn misspelt(message: &str) -> Option<String> {
    if !message.starts_with("unknown ") {
        return None;
    }
    let mut words = message.split('`').skip(1).step_by(2);
    let word = words.next()?;
    let near = nearest(word, words)?;
    Some(format!("did you mean `{near}`?"))
}
