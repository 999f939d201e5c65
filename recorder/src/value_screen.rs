//! Keeps the values that may be secrets out of a running recording, and remembers them for the user's answer.

use std::sync::{Arc, Mutex};

use fencelab_base::sync::lock;
use fencelab_transcript::TranscriptEvent;
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::values::{ValueKind, ValueMasker, ValueSorter};

/// A filter before the file of a recording. The file gets a numbered mask for each unknown value, so it is safe however the
/// recording ends. The values themselves stay in memory.
#[derive(Clone)]
pub struct ValueScreen(Arc<Mutex<ScreenState>>);

struct ScreenState {
    sorter: ValueSorter,
    masker: ValueMasker,
    question_count: u32,
    /// All events, with their unknown values.
    events: Vec<TranscriptEvent>,
    /// The number of events that have been passed on.
    released: usize,
    /// It has all secrets that were known at the end.
    redactor: Redactor,
}

impl ValueScreen {
    /// Creates a screen whose sorter knows the harmless values.
    #[must_use]
    pub fn new(sorter: ValueSorter) -> Self {
        let (masker, redactor) = Default::default();
        let state =
            ScreenState { sorter, masker, question_count: 0, events: Vec::new(), released: 0, redactor };
        Self(Arc::new(Mutex::new(state)))
    }

    /// Returns the events of a finished recording without their secrets, but with their unknown values.
    #[must_use]
    pub fn take_events(&self) -> Vec<TranscriptEvent> {
        let mut state = lock(&self.0);
        let mut events = std::mem::take(&mut state.events);
        state.redactor.clean_all(&mut events);
        events
    }

    /// Takes an event, and returns those that may be written now. Nothing is written while a line is being typed.
    pub(crate) fn push(&self, event: TranscriptEvent) -> Vec<TranscriptEvent> {
        let mut state = lock(&self.0);
        state.sorter.read(&event);
        state.events.push(event);
        if state.sorter.is_in_line() { Vec::new() } else { state.release() }
    }

    /// Returns the remaining events.
    pub(crate) fn finish(&self, redactor: &Redactor) -> Vec<TranscriptEvent> {
        let mut state = lock(&self.0);
        state.redactor = redactor.clone();
        state.sorter.finish();
        state.release()
    }
}

impl ScreenState {
    fn release(&mut self) -> Vec<TranscriptEvent> {
        for found in self.sorter.take_found() {
            if found.kind == ValueKind::Unknown {
                self.question_count += 1;
                self.masker.add_question(&found, self.question_count);
            } else {
                self.masker.add_secret(&found);
            }
        }
        let mut events = self.events.get(self.released..).unwrap_or_default().to_vec();
        self.released = self.events.len();
        self.masker.mask(&mut events);
        events
    }
}
