//! Records the programs that a command runs. Each has a [`wrapper`], which runs the real one and reports to a socket.

mod input;
mod output;
pub(crate) mod secrets;
mod signals;
pub mod wrapper;

use std::io::{self, BufRead, BufReader, Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use fencelab_base::sync::lock;
use fencelab_transcript::scan::SecretScan;
use fencelab_transcript::{ActionMark, EventKind, Map, Side, TranscriptEvent};
use fencelab_wire::command::{CommandAnswer, CommandCall, CommandMessage, MESSAGE_MAX, NAME};

use crate::RedactingWriter;
use crate::proxy::RecordingSummary;

/// What is known about the real device before the recording.
#[derive(Clone, Default)]
pub struct RecordedSite {
    /// Its `host`, `port` and `user`. A replay accepts others in their place.
    pub facts: Map,
    /// Its passwords.
    pub passwords: Vec<String>,
    /// Its other secrets, such as communities, keys and tokens.
    pub secrets: Vec<String>,
}

/// A recorder of the calls that wrappers report. It keeps them until the end, when all secrets are known.
pub struct ProgramRecorder {
    started: Instant,
    calls: Arc<Mutex<Vec<ReportedCall>>>,
    marks: Vec<TranscriptEvent>,
}

/// One run of a real program.
pub(crate) struct ReportedCall {
    pub(crate) at: Duration,
    pub(crate) call: CommandCall,
    pub(crate) answer: Option<(Duration, CommandAnswer)>,
}

impl ProgramRecorder {
    /// Starts to listen. Secrets pass through the socket, so it must be in a private folder.
    ///
    /// # Errors
    /// The socket cannot be made.
    pub fn start(socket: &Path) -> io::Result<Self> {
        let listener = UnixListener::bind(socket)?;
        let recorder = Self { started: Instant::now(), calls: Arc::default(), marks: Vec::new() };
        let (started, calls) = (recorder.started, Arc::clone(&recorder.calls));
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let calls = Arc::clone(&calls);
                std::thread::spawn(move || receive(&stream, started, &calls));
            }
        });
        Ok(recorder)
    }

    /// Adds a mark at the present time.
    pub fn mark(&mut self, mark: ActionMark) {
        self.marks.push(TranscriptEvent::mark(self.started.elapsed(), 0, mark));
    }

    /// Writes all that has been reported so far.
    ///
    /// # Errors
    /// The transcript cannot be written.
    pub fn finish(
        self,
        site: &RecordedSite,
        writer: &mut RedactingWriter,
    ) -> Result<RecordingSummary, fencelab_transcript::Error> {
        let mut calls = std::mem::take(&mut *lock(&self.calls));
        let mut summary = RecordingSummary::default();
        let plug = self.marks.iter().find_map(|event| match &event.kind {
            EventKind::Mark(mark) => mark.plug.as_deref(),
            _ => None,
        });
        let secrets = secrets::mask(&mut calls, site, plug, &mut summary.warnings);
        let scan = secrets.iter().fold(SecretScan::new(), |scan, secret| scan.with("password", secret));
        writer.add_secrets(scan.secrets());
        let mut events = self.marks;
        for (session, ReportedCall { at, call, answer }) in (1..).zip(calls) {
            events.push(TranscriptEvent::open(at, session, site.facts.clone()));
            events.push(TranscriptEvent::say_object(at, session, Side::Agent, NAME, call.to_value()));
            summary.to_device += 1;
            let Some((ended, answer)) = answer else {
                summary.warnings.push(format!("`{}` did not exit, or printed too much output", call.program));
                continue;
            };
            if [&answer.stdout, &answer.stderr].iter().any(|text| text.contains(char::REPLACEMENT_CHARACTER))
            {
                summary
                    .warnings
                    .push(format!("`{}` printed bytes that are not UTF-8; they are replaced", call.program));
            }
            events.push(TranscriptEvent::say_object(ended, session, Side::Device, NAME, answer.to_value()));
            events.push(TranscriptEvent::close(ended, session, Side::Device));
            summary.from_device += 1;
        }
        events.sort_by_key(|event| event.at);
        events.into_iter().try_for_each(|event| writer.record(event))?;
        writer.finish()?;
        summary.warnings.sort();
        summary.warnings.dedup();
        Ok(RecordingSummary {
            clients: summary.to_device,
            events: writer.events(),
            masked: writer.masked(),
            ..summary
        })
    }
}

/// Takes the report of one wrapper, which has three lines: the call when it begins, and at its end the call with its input,
/// and the answer. Returns `None` if the report breaks off. A call that has begun then stays without an answer.
fn receive(mut stream: &UnixStream, started: Instant, calls: &Mutex<Vec<ReportedCall>>) -> Option<()> {
    let mut reader = BufReader::new(stream);
    let mut next_line = || {
        let mut line = Vec::new();
        reader.by_ref().take(MESSAGE_MAX as u64).read_until(b'\n', &mut line).ok().map(|_| line)
    };
    let call = CommandCall::from_line(&next_line()?)?;
    let index = {
        let mut calls = lock(calls);
        calls.push(ReportedCall { at: started.elapsed(), call, answer: None });
        calls.len() - 1
    };
    // The wrapper waits for this, so no program can have run without being counted.
    stream.write_all(b"\n").ok()?;

    let call = CommandCall::from_line(&next_line()?)?;
    let answer = CommandAnswer::from_line(&next_line()?)?;
    let mut calls = lock(calls);
    let reported = calls.get_mut(index)?;
    reported.call = call;
    reported.answer = Some((started.elapsed(), answer));
    Some(())
}
