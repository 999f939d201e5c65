//! All that a contribution is made of, and its form as documents that can be cleaned.

use std::collections::BTreeMap;

use fencelab_base::encoding;
use fencelab_common::exit::{ExitKind, OrExit, VerbError};
use fencelab_devices::corpus::{Corpus, DeviceFolder};
use fencelab_recorder::anonymize::{CleanDocuments, RecordedDocument};
use fencelab_transcript::Transcript;
use fencelab_verify::DeviceRecording;
use serde_json::Value;

use super::assembly::DESCRIPTION;
use super::description;
use super::questions::ContributionFacts;
use super::sources::SourceRecording;
use crate::identity::{CONTRIBUTOR, is_unknown};

/// The device whose copy gets the recordings.
#[derive(Clone)]
pub(super) struct BaseDevice {
    pub(super) id: String,
    /// The contents of its files, by their names.
    pub(super) files: BTreeMap<String, Vec<u8>>,
    /// Whether the corpus has these files. Any other folder may be as private as the recordings.
    pub(super) is_published: bool,
}

impl BaseDevice {
    pub(super) fn read(
        folder: &DeviceFolder,
        corpus: &Corpus,
        facts: &ContributionFacts,
    ) -> Result<Self, VerbError> {
        let files = files_of(folder)?;
        let is_same = |other: &DeviceFolder| {
            other.read(DESCRIPTION).ok().as_ref() == files.get(DESCRIPTION)
                && files_of(other).is_ok_and(|others| others == files)
        };
        let is_published = corpus.folders().or_exit(ExitKind::Input)?.iter().any(is_same);
        let mut base = Self { id: folder.id.clone(), files, is_published };
        if !is_published {
            base.check_encodings(folder)?;
            base.declare(folder, facts)?;
        }
        Ok(base)
    }

    /// Refuses a text with an invalid byte, because a private name with that byte would not be found. Loading the
    /// device checks its description.
    fn check_encodings(&self, folder: &DeviceFolder) -> Result<(), VerbError> {
        for (name, bytes) in &self.files {
            if name != DESCRIPTION
                && let Some(line) = encoding::find_invalid_line(bytes)
                && !encoding::decode(bytes).contains('\0')
            {
                let message =
                    format!("{}:{line}: {}", folder.path.join(name).display(), encoding::INVALID_BYTE);
                return Err(VerbError::new(ExitKind::Input, message));
            }
        }
        Ok(())
    }

    /// Writes the contributor's facts into the files of a draft. A transcript that has a licence and a vendor
    /// may be somebody else's, and stays as it is.
    fn declare(&mut self, folder: &DeviceFolder, facts: &ContributionFacts) -> Result<(), VerbError> {
        let mut is_draft = is_unknown(&super::identity_of(folder)?.vendor);
        for (name, bytes) in &mut self.files {
            let Ok(transcript) = Transcript::read(name, &bytes[..]) else { continue };
            if transcript.header.licence.is_some() && !is_unknown(&transcript.header.device.vendor) {
                continue;
            }
            let mut source = SourceRecording::of_folder(&folder.path, name, transcript)?;
            source.fill_header(facts);
            *bytes = source.content();
            is_draft = true;
        }

        if is_draft && let Some(bytes) = self.files.get_mut(DESCRIPTION) {
            let mut text = description::with_plain_dashes(&encoding::decode(bytes));
            description::set_identity(&mut text, &facts.device).or_exit(ExitKind::Input)?;
            *bytes = text.into_bytes();
            self.id = facts.device_id();
        }
        Ok(())
    }
}

fn files_of(folder: &DeviceFolder) -> Result<BTreeMap<String, Vec<u8>>, VerbError> {
    let read = |name: String| match folder.read(&name) {
        Ok(bytes) => Ok((name, bytes)),
        Err(error) => Err(fencelab_common::input::unreadable(&folder.path.join(name), error)),
    };
    folder.names().into_iter().filter(|name| !name.starts_with('.')).map(read).collect()
}

/// The recordings, and the device to which they are added.
#[derive(Clone)]
pub(super) struct ContributedMaterial {
    pub(super) sources: Vec<SourceRecording>,
    pub(super) base: Option<BaseDevice>,
}

impl ContributedMaterial {
    /// Returns all that is not published yet, with the names of the files.
    ///
    /// Each recording is followed by its copyright notice if it has one, and the files of an unpublished base come
    /// last. [`cleaned`](Self::cleaned) relies on this order.
    pub(super) fn documents(&self) -> Vec<(String, RecordedDocument)> {
        let mut documents = Vec::new();
        for source in &self.sources {
            let name = source.recording.name();
            let document = match &source.recording {
                DeviceRecording::Transcript(named) => {
                    RecordedDocument::Transcript(Box::new(named.transcript.clone()))
                }
                DeviceRecording::Crawl { resources, .. } => {
                    RecordedDocument::Crawl(Value::Object(resources.clone().into_iter().collect()))
                }
            };
            documents.push((name.to_owned(), document));
            if let Some(credit) = &source.credit {
                documents.push((
                    format!("the copyright notice of {name}"),
                    RecordedDocument::Text(credit.clone()),
                ));
            }
        }
        if let Some(base) = &self.base
            && !base.is_published
        {
            for (name, bytes) in &base.files {
                documents.push((name.clone(), document_of(name, bytes)));
            }
        }
        documents
    }

    /// Returns the material with the cleaned form of its [`documents`](Self::documents), and with the name of the contributor.
    pub(super) fn cleaned(&self, clean: &CleanDocuments, facts: &ContributionFacts) -> Self {
        let mut material = self.clone();
        let mut documents = clean.documents.iter().map(|(_, document)| document);
        for source in &mut material.sources {
            match (&mut source.recording, documents.next()) {
                (DeviceRecording::Transcript(named), Some(RecordedDocument::Transcript(transcript))) => {
                    named.transcript.clone_from(transcript);
                    named
                        .transcript
                        .header
                        .extra
                        .insert(CONTRIBUTOR.to_owned(), facts.contributor.clone().into());
                }
                (
                    DeviceRecording::Crawl { resources, .. },
                    Some(RecordedDocument::Crawl(Value::Object(crawl))),
                ) => {
                    *resources = crawl.clone().into_iter().collect();
                }
                _ => unreachable!("cleaning keeps the order and the kinds of the documents"),
            }
            if let Some(credit) = &mut source.credit
                && let Some(RecordedDocument::Text(text)) = documents.next()
            {
                credit.clone_from(text);
            }
        }
        // The remaining documents are the files of the base. There are none if it is published.
        for ((name, bytes), document) in
            material.base.iter_mut().flat_map(|base| &mut base.files).zip(documents)
        {
            *bytes = match document {
                // A file in which nothing was replaced keeps its exact bytes.
                _ if *document == document_of(name, bytes) => continue,
                RecordedDocument::Transcript(transcript) => transcript.canonical().into_bytes(),
                RecordedDocument::Crawl(crawl) => format!("{crawl:#}\n").into_bytes(),
                RecordedDocument::Text(text) => text.clone().into_bytes(),
            };
        }
        material
    }
}

/// Reads a file of a device's folder.
fn document_of(name: &str, bytes: &[u8]) -> RecordedDocument {
    if let Ok(transcript) = Transcript::read(name, bytes) {
        RecordedDocument::Transcript(Box::new(transcript))
    } else if let Ok(crawl @ Value::Object(_)) = serde_json::from_slice(bytes) {
        RecordedDocument::Crawl(crawl)
    } else {
        RecordedDocument::Text(encoding::decode(bytes))
    }
}
