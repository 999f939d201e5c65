//! The recordings of a contribution: their order, their names and their headers.

use std::path::{Path, PathBuf};

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::terminal::print_notice;
use fencelab_learn::NamedTranscript;
use fencelab_recorder::anonymize::is_understood;
use fencelab_transcript::{EventKind, Transcript, TranscriptHeader};
use fencelab_verify::DeviceRecording;
use jiff::Timestamp;
use serde_json::Value;

use super::questions::{ContributionFacts, slug};
use crate::emulation_recorder;
use crate::identity::author_name;
use crate::protocol::formats::{DeviceDraft, RecordingArgs};

/// One recording. Its name is the one that it gets in the folder.
#[derive(Clone)]
pub(super) struct SourceRecording {
    pub(super) recording: DeviceRecording,
    /// The copyright notice of a crawl.
    pub(super) credit: Option<String>,
    /// The time of its file.
    modified: Timestamp,
}

/// Reads the recordings, and puts them into the order of their time.
pub(super) fn read(files: &[PathBuf], reading: &RecordingArgs) -> Result<Vec<SourceRecording>, VerbError> {
    let files = Vec::from_iter(files.iter().flat_map(|path| transcripts_or_itself(path)));
    if files.len() > 1 && reading.is_for_one_file() {
        let words = "--timing and --input apply to a single recording; run `fencelab import` for each, and contribute the transcripts";
        return Err(VerbError::new(ExitKind::Usage, words));
    }
    let mut crawls = Vec::new();
    let mut transcripts = Vec::new();
    let mut times = Vec::new();
    for file in &files {
        let loaded = reading.read(file)?;
        if loaded.len() > 1 {
            let names: Vec<&str> = loaded.iter().map(|source| source.recording.name()).collect();
            let words = format!(
                "the recordings contain dialogues of several devices ({}); write a transcript for each with `fencelab import -o`, and contribute one of them",
                names.join(", ")
            );
            return Err(VerbError::new(ExitKind::Usage, words));
        }
        for source in loaded {
            times.push((source.recording.name().to_owned(), modified(file)));
            match source.recording {
                DeviceRecording::Transcript(named) => transcripts.push(check_is_real(*named)?),
                recording => crawls.push(SourceRecording {
                    recording,
                    credit: source.credit,
                    modified: modified(file),
                }),
            }
        }
    }
    crate::verb::learn::sort(&mut transcripts).into_iter().for_each(print_notice);
    let source = |named: NamedTranscript| SourceRecording {
        modified: times
            .iter()
            .find(|(name, _)| *name == named.name)
            .map_or_else(Timestamp::now, |(_, time)| *time),
        recording: DeviceRecording::Transcript(Box::new(named)),
        credit: None,
    };
    Ok(crawls.into_iter().chain(transcripts.into_iter().map(source)).collect())
}

/// Returns the transcripts of a folder, such as one that `new` has written. Any other folder may be a crawl.
fn transcripts_or_itself(path: &Path) -> Vec<PathBuf> {
    let entries = path.read_dir().into_iter().flatten().flatten().map(|entry| entry.path());
    let mut found = Vec::from_iter(entries.filter(|file| file.extension().is_some_and(|it| it == "jsonl")));
    found.sort();
    if found.is_empty() { vec![path.to_owned()] } else { found }
}

fn modified(file: &Path) -> Timestamp {
    // A path may go on inside an archive.
    let time =
        file.ancestors().find_map(|path| path.metadata().and_then(|metadata| metadata.modified()).ok());
    let time = time.and_then(|time| Timestamp::try_from(time).ok()).unwrap_or_else(Timestamp::now);
    Timestamp::from_second(time.as_second()).unwrap_or(time)
}

fn check_is_real(named: NamedTranscript) -> Result<NamedTranscript, VerbError> {
    if named
        .transcript
        .header
        .provenance
        .as_deref()
        .is_some_and(|text| text.starts_with(emulation_recorder::PROVENANCE))
    {
        let words = format!(
            "{} was recorded by `fencelab emulate`, so it is not evidence about a real device",
            named.name
        );
        return Err(VerbError::new(ExitKind::Input, words));
    }
    Ok(named)
}

/// Names the recordings after their order and their actions, because the names of people's files tell hosts and customers.
/// The names in `taken` are avoided.
pub(super) fn rename(sources: &mut [SourceRecording], taken: &[String]) {
    let mut numbers = 1..;
    let width = (sources.len() + taken.len()).to_string().len();
    for (index, source) in sources.iter_mut().enumerate() {
        // A new device is made of the first crawl, which must then have the name that its description refers to.
        let is_new_service = index == 0 && taken.is_empty() && source.transcript().is_none();
        let (name, ending) = match &mut source.recording {
            DeviceRecording::Crawl { name, .. } => (name, "crawl.json".to_owned()),
            DeviceRecording::Transcript(named) => {
                let action = named.transcript.events.iter().find_map(|event| match &event.kind {
                    EventKind::Mark(mark) => {
                        mark.action.as_deref().filter(|action| action.len() <= 12 && is_understood(action))
                    }
                    _ => None,
                });
                let ending = format!("{}.jsonl", slug(action.unwrap_or("dialogue")));
                (&mut named.name, ending)
            }
        };
        let mut candidates = numbers.by_ref().map(|number: usize| format!("{number:0width$}-{ending}"));
        let new = candidates.find(|candidate| !taken.contains(candidate)).unwrap_or_default();
        let new = if is_new_service { DeviceDraft::CRAWL_FILE.to_owned() } else { new };
        print_notice(format!("the copy of {name} is called {new}"));
        *name = new;
    }
}

impl SourceRecording {
    /// Returns a transcript of a device's folder.
    pub(super) fn of_folder(folder: &Path, name: &str, transcript: Transcript) -> Result<Self, VerbError> {
        let named = check_is_real(NamedTranscript { name: name.to_owned(), transcript })?;
        Ok(Self {
            recording: DeviceRecording::Transcript(Box::new(named)),
            credit: None,
            modified: modified(&folder.join(name)),
        })
    }

    pub(super) fn transcript(&self) -> Option<&Transcript> {
        match &self.recording {
            DeviceRecording::Transcript(named) => Some(&named.transcript),
            DeviceRecording::Crawl { .. } => None,
        }
    }

    pub(super) fn named_mut(&mut self) -> Option<&mut NamedTranscript> {
        match &mut self.recording {
            DeviceRecording::Transcript(named) => Some(named),
            DeviceRecording::Crawl { .. } => None,
        }
    }

    /// Writes what `lint --strict` asks for into the header of a transcript.
    pub(super) fn fill_header(&mut self, facts: &ContributionFacts) {
        let DeviceRecording::Transcript(named) = &mut self.recording else { return };
        let header = &mut named.transcript.header;
        let earlier_licence = header.licence.replace(facts.licence.clone());
        if let Some(earlier) = earlier_licence
            && earlier != facts.licence
        {
            print_notice(format!(
                "{} had the licence {earlier}; only its author may change that",
                named.name
            ));
        }
        header.device = facts.device.clone();
        header.by.get_or_insert_with(|| author_name("contribute"));

        let mut parts: Vec<String> = Vec::new();
        if let Some(provenance) = &facts.provenance {
            parts.push(provenance.clone());
        }
        parts.push(match header.provenance.as_deref() {
            // The name of the imported file may be private.
            Some(text) => match text.split_once(TranscriptHeader::IMPORTED_FROM) {
                Some((before, _)) => format!("{before}{}", TranscriptHeader::imported_from("a file")),
                None => text.to_owned(),
            },
            None => "a transcript of unknown origin".to_owned(),
        });
        if header.captured.is_none() {
            header.captured = Some(facts.captured.unwrap_or(self.modified).to_string());
            if facts.captured.is_none() {
                parts.push("the time is that of the file".to_owned());
            }
        }
        parts.push("private data replaced".to_owned());
        header.provenance = Some(parts.join("; "));
    }

    /// Returns the content of its file. That of a crawl has one resource on each line, and `import` reads it.
    pub(super) fn content(&self) -> Vec<u8> {
        match &self.recording {
            DeviceRecording::Transcript(named) => named.transcript.canonical().into_bytes(),
            DeviceRecording::Crawl { resources, .. } => {
                let lines: Vec<String> = resources
                    .iter()
                    .map(|(address, resource)| format!("{}:{resource}", Value::from(address.as_str())))
                    .collect();
                format!("{{\n{}\n}}\n", lines.join(",\n")).into_bytes()
            }
        }
    }
}
