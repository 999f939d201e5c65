//! An imported transcript on its way to a file or to standard output. It may be larger than the memory.

use std::io::Write as _;
use std::path::Path;

use fencelab_recorder::import::pcap::ImportError;
use fencelab_transcript::review::{self, Review};
use fencelab_transcript::scan::Scan;
use fencelab_transcript::{Event, Header, Saver, Transcript, Writer};

use super::Read;
use crate::exit::{Exit, Failure};
use crate::output;

/// A callback that writes one event.
pub(crate) type Sink<'a> = &'a mut dyn FnMut(&Event) -> Result<(), Failure>;
/// A function that passes all events of a transcript to a sink.
type Events = Box<dyn FnOnce(Sink<'_>) -> Result<(), Failure>>;

/// An imported transcript whose events are produced while it is written.
pub(crate) struct Imported {
    /// The device or the cluster that it is about.
    pub(crate) of: String,
    pub(crate) header: Header,
    /// The secrets that must not be in it.
    pub(crate) secrets: Scan,
    pub(crate) events: Events,
}

impl Imported {
    /// Writes it to a file, and returns the number of its events and their review.
    pub(crate) fn save(self, path: &Path) -> Result<(usize, Review), Failure> {
        let mut saver = output::saved(Saver::new(path, &self.header, self.secrets))?;
        let written = write_all(self.events, &mut |event| output::saved(saver.write(event)))?;
        output::saved(saver.finish()).map(|()| written)
    }

    pub(crate) fn print(self) -> Result<Review, Failure> {
        let mut writer = output::saved(Writer::guarded(output::stdout(), &self.header, self.secrets))?;
        let (_, review) = write_all(self.events, &mut |event| output::saved(writer.add(event)))?;
        output::printed(writer.into_inner().flush()).map(|()| review)
    }
}

fn write_all(events: Events, write: Sink<'_>) -> Result<(usize, Review), Failure> {
    let mut count = 0;
    let mut review = Review::default();
    events(&mut |event| {
        count += 1;
        // The header is line 1.
        review::add_event(&mut review, &format!("line {}", count + 1), event);
        write(event)
    })?;
    Ok((count, review))
}

impl From<Read> for Imported {
    fn from(Read { of, transcript: Transcript { header, events }, secrets }: Read) -> Self {
        Self { of, header, secrets, events: Box::new(move |write| events.iter().try_for_each(write)) }
    }
}

impl From<ImportError> for Failure {
    fn from(error: ImportError) -> Self {
        let exit = if matches!(error, ImportError::Spool(_)) { Exit::System } else { Exit::Input };
        Self { exit, error: error.into() }
    }
}
