//! An imported transcript on its way to a file or to standard output. It may be larger than the memory.

use std::io::Write as _;
use std::path::Path;

use fencelab_common::exit::{ExitKind, VerbError};
use fencelab_common::output;
use fencelab_devices::protocol::console::replay as console;
use fencelab_recorder::import::pcap::ImportError;
use fencelab_transcript::review::{self, MaskingReview};
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::values::{OpenQuestions, ValueSorter};
use fencelab_transcript::{Transcript, TranscriptEvent, TranscriptFile, TranscriptHeader, Writer};

use super::LoadedTranscript;
use crate::questions::Questions;
use crate::transcript_file;
use crate::unknown_values::{UnknownValues, print_unanswered};

/// The protocols whose messages are texts, beside those of consoles.
const OTHER_TEXT_PROTOCOLS: [&str; 3] = ["http", "https", "redfish"];

/// A callback that writes one event.
pub(crate) type EventSink<'a> = &'a mut dyn FnMut(&TranscriptEvent) -> Result<(), VerbError>;
/// A function that passes all events of a transcript to a sink.
type EventSource = Box<dyn FnOnce(EventSink<'_>) -> Result<(), VerbError>>;

/// An imported transcript whose events are produced while it is written.
pub(crate) struct ImportedTranscript {
    /// The device or the cluster that it is about.
    pub(crate) subject: String,
    pub(crate) header: TranscriptHeader,
    /// The secrets that must not be in it.
    pub(crate) secrets: SecretScan,
    pub(crate) events: EventSource,
}

impl ImportedTranscript {
    /// Masks the values that may be secrets, and asks about them. That takes the whole dialogue, so one of texts is held in memory.
    pub(super) fn without_unknown_values(self, sorter: ValueSorter) -> Self {
        let protocol = self.header.link.protocol.as_str();
        if !console::NAMES.contains(&protocol) && !OTHER_TEXT_PROTOCOLS.contains(&protocol) {
            return self;
        }

        let mut transcript = Transcript { header: self.header.clone(), events: Vec::new() };
        let source = self.events;
        let events: EventSource = Box::new(move |write| {
            source(&mut |event| {
                transcript.events.push(event.clone());
                Ok(())
            })?;
            let mut values = UnknownValues::default();
            values.add(sorter.sort(&transcript.events));
            values.ask(&mut Questions::of_messages(), &|| false)?;
            values.masker().mask(&mut transcript.events);
            transcript.events.iter().try_for_each(write)
        });
        Self { events, ..self }
    }

    /// Writes it to a file, and returns the number of its events and their review.
    pub(crate) fn save(self, path: &Path) -> Result<(usize, MaskingReview), VerbError> {
        let mut saver = transcript_file::check_saved(TranscriptFile::new(path, &self.header, self.secrets))?;
        let written = write_all(self.events, &path.display().to_string(), &mut |event| {
            transcript_file::check_saved(saver.write(event))
        })?;
        transcript_file::check_saved(saver.finish()).map(|()| written)
    }

    pub(crate) fn print(self) -> Result<MaskingReview, VerbError> {
        let mut writer =
            transcript_file::check_saved(Writer::guarded(output::stdout(), &self.header, self.secrets))?;
        let (_, review) =
            write_all(self.events, "FILE", &mut |event| transcript_file::check_saved(writer.add(event)))?;
        output::check_printed(writer.into_inner().flush()).map(|()| review)
    }
}

fn write_all(
    events: EventSource,
    file: &str,
    write: EventSink<'_>,
) -> Result<(usize, MaskingReview), VerbError> {
    let mut count = 0;
    let mut review = MaskingReview::default();
    let mut questions = OpenQuestions::default();
    events(&mut |event| {
        count += 1;
        questions.add(count + 1, event);
        // The header is line 1.
        review::add_event(&mut review, &format!("line {}", count + 1), event);
        write(event)
    })?;
    print_unanswered(file, &questions.into_list());
    Ok((count, review))
}

impl From<LoadedTranscript> for ImportedTranscript {
    fn from(
        LoadedTranscript { subject, transcript: Transcript { header, events }, secrets }: LoadedTranscript,
    ) -> Self {
        Self { subject, header, secrets, events: Box::new(move |write| events.iter().try_for_each(write)) }
    }
}

/// Returns the error for a capture that cannot be imported.
pub(crate) fn import_failure(error: ImportError) -> VerbError {
    let exit = if matches!(error, ImportError::Spool(_)) { ExitKind::System } else { ExitKind::Input };
    VerbError { exit, error: error.into() }
}
