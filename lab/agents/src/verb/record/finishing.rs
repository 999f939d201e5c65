//! Finishes the transcripts of a job after it has ended: asks about their unknown values, completes their headers, and saves them.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use fencelab_common::exit::VerbError;
use fencelab_common::signals;
use fencelab_recorder::proxy::RecordingSummary;
use fencelab_recorder::run::CommandIntent;
use fencelab_transcript::Transcript;

use super::call::PendingCall;
use super::file::{RecordingFile, write_through};
use super::login::LoginSearch;
use super::{RecordArgs, outcome};
use crate::questions::Questions;
use crate::unknown_values::UnknownValues;
use crate::wire_marks;

/// The recording of a device that has answered.
pub(super) struct EndedRecording<'a> {
    pub(super) args: &'a RecordArgs,
    pub(super) file: RecordingFile<'a>,
    pub(super) summary: RecordingSummary,
    pub(super) call: Option<PendingCall>,
    pub(super) search: Option<Arc<LoginSearch>>,
}

/// Saves each transcript and says what it contains. All are tried, whatever becomes of the others.
pub(super) fn save_all(recordings: Vec<EndedRecording<'_>>, intent: &CommandIntent) -> Result<(), VerbError> {
    let mut values = UnknownValues::default();
    let mut transcripts = Vec::new();
    for recording in &recordings {
        let (transcript, found) = recording.file.read()?;
        values.add(found.into_iter().filter(|_| recording.args.hand_over.is_none()));
        transcripts.push(transcript);
    }
    ask(&mut values)?;

    let saved =
        recordings.into_iter().zip(transcripts).map(|(it, transcript)| it.save(transcript, &values, intent));
    Vec::from_iter(saved).into_iter().collect()
}

fn ask(values: &mut UnknownValues) -> Result<(), VerbError> {
    let mut questions = Questions::of_messages();
    if !values.has_questions() || !questions.has_terminal() {
        return Ok(());
    }
    let is_interrupted = Arc::new(AtomicBool::new(false));
    let flag = Arc::clone(&is_interrupted);
    signals::stop_on_signal("the values stay masked", move || flag.store(true, Ordering::Relaxed))?;
    values.ask(&mut questions, &|| is_interrupted.load(Ordering::Relaxed))
}

impl EndedRecording<'_> {
    fn save(
        mut self,
        mut transcript: Transcript,
        values: &UnknownValues,
        intent: &CommandIntent,
    ) -> Result<(), VerbError> {
        let mut masker = values.masker();
        masker.mask(&mut transcript.events);
        let proven = self.search.as_ref().and_then(|search| search.complete(&mut transcript));

        if let Some(mut call) = self.call.take() {
            proven.iter().for_each(|login| call.add_login(login));
            call.add_masked(masker.redactor().scan());
            call.write_to(&mut transcript);
        }
        let mut intent = intent.clone();
        if wire_marks::complete(&mut transcript) {
            let marked =
                transcript.actions().first().map(|it| (it.name().map(Into::into), it.plug().map(Into::into)));
            (intent.action, intent.plug) = marked.unwrap_or_default();
        }

        match &self.args.hand_over {
            Some(memory) => write_through(memory, &transcript)?,
            None => self.file.save(&transcript)?,
        }
        outcome::report((self.file.path, &transcript), self.args.link, &self.summary, &intent);
        Ok(())
    }
}
