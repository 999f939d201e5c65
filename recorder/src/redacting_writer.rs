//! Writes a recording event by event, after redacting each event and checking it for secrets.

use std::fs::File;
use std::io::{self, BufWriter, IntoInnerError, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use fencelab_base::atomic::{self, AtomicFile};
use fencelab_transcript::joined::{JoinedLine, LineJoiner, SecretParts};
use fencelab_transcript::redact::Redactor;
use fencelab_transcript::scan::{Secret, SecretScan};
use fencelab_transcript::{
    Error, EventKind, Side, TranscriptEvent, TranscriptHeader, TranscriptReader, Writer,
};

use crate::{ValueScreen, link};

/// Earlier events are searched for a new secret at once until this many bytes have been read again. After that, a search waits
/// until the file has doubled, so that many logins do not take quadratic time.
const REREAD_BYTES: u64 = 4 << 20;

/// A transcript writer that keeps secrets out of the file.
///
/// Each event is masked, checked for remaining secrets, written and flushed. An event that still holds a
/// secret is not dropped; its whole content is masked instead. If a secret becomes known after the file
/// already contains it, the file is replaced by a masked copy. The same happens at the end of a line in which
/// a secret was typed key by key.
pub struct RedactingWriter {
    writer: Writer<Box<dyn Write + Send>>,
    redactor: Redactor,
    /// The time of the last event.
    last: Duration,
    events: u64,
    /// The number of events that were removed from the file again, because they held only a part of a secret.
    removed: u64,
    masked: u64,
    /// Whether the file exists. It is shared with a `DeferredFile`, which creates the file at its next write once this is set.
    is_started: Arc<AtomicBool>,
    path: Option<PathBuf>,
    /// The number of known secrets for which the whole file has been searched.
    searched: usize,
    /// The bytes that these searches have read.
    reread: u64,
    joiner: LineJoiner,
    /// Whether what has been written holds a secret that is spread over several events.
    has_spread_secret: bool,
    screen: Option<ValueScreen>,
}

impl RedactingWriter {
    /// Starts a new file. An existing file is never overwritten.
    ///
    /// If the header's `redacted` is empty, it becomes what its link's protocol
    /// [masks](crate::link::RecordedProtocol::redacted).
    ///
    /// # Errors
    /// The file exists or cannot be written, or the header holds a secret.
    pub fn create(path: &Path, header: TranscriptHeader, secrets: SecretScan) -> Result<Self, Error> {
        let file = File::options().write(true).create_new(true).open(path);
        let file = file.map_err(|source| Error::Io { doing: "create", path: PathBuf::from(path), source })?;
        // An empty file would keep the next attempt from using the name.
        let mut writer = Self::from_writer(Box::new(file), header, secrets)
            .inspect_err(|_| _ = std::fs::remove_file(path))?;
        writer.path = Some(path.into());
        writer.is_started = Arc::new(AtomicBool::new(true));
        Ok(writer)
    }

    /// Starts a file that replaces any existing one. The old file stays if the new one cannot be started.
    ///
    /// # Errors
    /// The file cannot be written, or the header holds a secret.
    pub fn replace(path: &Path, header: TranscriptHeader, secrets: SecretScan) -> Result<Self, Error> {
        Self::create_deferred(path, true, Arc::new(AtomicBool::new(true)), header, secrets)
    }

    /// Creates the file only when the device first sends something. If it never does, no file is created and
    /// an existing one stays. An existing file is replaced only with `overwrite`.
    ///
    /// # Errors
    /// The file exists and `overwrite` is false, it cannot be written, or the header holds a secret.
    pub fn create_on_answer(
        path: &Path,
        overwrite: bool,
        header: TranscriptHeader,
        secrets: SecretScan,
    ) -> Result<Self, Error> {
        let io_error = |source| Error::Io { doing: "create", path: PathBuf::from(path), source };
        // Check the path now, so that an error is reported before any traffic.
        if overwrite && path.exists() {
            File::options().write(true).open(path).map_err(io_error)?;
        } else {
            File::create_new(path).and_then(|_| std::fs::remove_file(path)).map_err(io_error)?;
        }
        Self::create_deferred(path, overwrite, Arc::default(), header, secrets)
    }

    /// Creates a writer whose file appears with the first write after `is_answered` has been set.
    fn create_deferred(
        path: &Path,
        overwrite: bool,
        is_answered: Arc<AtomicBool>,
        header: TranscriptHeader,
        secrets: SecretScan,
    ) -> Result<Self, Error> {
        let deferred = DeferredFile {
            path: PathBuf::from(path),
            overwrite,
            is_answered: Arc::clone(&is_answered),
            held: Vec::new(),
            file: None,
        };
        let mut writer = Self::from_writer(Box::new(deferred), header, secrets)?;
        writer.path = Some(path.into());
        writer.is_started = is_answered;
        Ok(writer)
    }

    /// Writes to any destination, which should not buffer: each event is one write and one flush. Unlike in a
    /// file, text that later turns out to be a secret cannot be removed.
    ///
    /// # Errors
    /// The header cannot be written or holds a secret.
    pub fn from_writer(
        destination: Box<dyn Write + Send>,
        mut header: TranscriptHeader,
        secrets: SecretScan,
    ) -> Result<Self, Error> {
        if header.redacted.is_empty() {
            let protocol = link::protocol(&header.link.protocol);
            let names = protocol.map_or(&[][..], |protocol| protocol.redacted());
            header.redacted = names.iter().copied().map(String::from).collect();
        }
        Ok(Self {
            writer: Writer::guarded(destination, &header, secrets.clone())?,
            searched: secrets.secrets().len(),
            redactor: Redactor::new(secrets),
            last: Duration::ZERO,
            events: 0,
            removed: 0,
            masked: 0,
            is_started: Arc::default(),
            path: None,
            reread: 0,
            joiner: LineJoiner::default(),
            has_spread_secret: false,
            screen: None,
        })
    }

    /// Lets only those events into the file that have passed a screen.
    #[must_use]
    pub fn with_screen(mut self, screen: ValueScreen) -> Self {
        self.screen = Some(screen);
        self
    }

    /// Masks these secrets too, also in what has been written.
    pub fn add_secrets(&mut self, secrets: &[Secret]) {
        self.redactor.extend(secrets);
    }

    /// Writes one event. Time never goes back in a transcript: an earlier event gets the time of the
    /// one before it.
    ///
    /// # Errors
    /// The event cannot be written.
    pub fn record(&mut self, mut event: TranscriptEvent) -> Result<(), Error> {
        event.at = event.at.max(self.last);
        self.last = event.at;
        if is_answer(&event) {
            self.is_started.store(true, Ordering::Relaxed);
        }
        // Learn first, because the event may itself reveal the secret that must be masked in it.
        self.redactor.learn(&event);
        self.masked += u64::from(self.redactor.clean(&mut event));
        match &self.screen {
            Some(screen) => self.write_screened(screen.push(event)),
            None => self.write(&event),
        }
    }

    /// A secret may have become known while these events waited.
    fn write_screened(&mut self, mut events: Vec<TranscriptEvent>) -> Result<(), Error> {
        if events.len() > 1 {
            self.redactor.clean_all(&mut events);
        }
        events.iter().try_for_each(|event| self.write(event))
    }

    fn write(&mut self, event: &TranscriptEvent) -> Result<(), Error> {
        self.writer.write(event)?;
        let lines = self.joiner.push(usize::try_from(self.events).unwrap_or(usize::MAX), event);
        self.search(&lines);
        self.events += 1;
        tracing::trace!(events = self.events, session = event.session, masked = self.masked, "recorded");
        self.mask_earlier(false)
    }

    /// Makes sure that the file holds none of the secrets that are known by now. Dropping the writer does the same, but cannot
    /// return an error.
    ///
    /// # Errors
    /// The file holds one and cannot be replaced.
    pub fn finish(&mut self) -> Result<(), Error> {
        if let Some(screen) = self.screen.take() {
            self.write_screened(screen.finish(&self.redactor))?;
        }
        let lines = self.joiner.finish();
        self.search(&lines);
        self.mask_earlier(true)?;
        // The flag is still set only if there was no file to rewrite.
        let is_secret_left = std::mem::take(&mut self.has_spread_secret);
        if is_secret_left && self.is_started.load(Ordering::Relaxed) {
            let path = self.path.clone().unwrap_or_else(|| "the transcript".into());
            let source = io::Error::other(
                "the secret was typed key by key, and the output is not a file that can be rewritten; \
                     record to a file instead",
            );
            return Err(Error::Io { doing: "remove a secret from", path, source });
        }
        Ok(())
    }

    /// Looks for secrets in complete lines, which may be spread over several events.
    fn search(&mut self, lines: &[JoinedLine]) {
        let mut parts = SecretParts::default();
        for line in lines {
            self.redactor.learn_line(line);
            parts.add(line, self.redactor.scan());
        }
        self.has_spread_secret |= !parts.is_empty();
    }

    /// Rewrites the file if it contains a secret that was unknown when it was written, or one that is spread over several events.
    ///
    /// Unless `is_last` is set, the search is put off while earlier searches have read too much; see [`REREAD_BYTES`].
    fn mask_earlier(&mut self, is_last: bool) -> Result<(), Error> {
        let secret_count = self.redactor.scan().secrets().len();
        let is_due = (secret_count > self.searched || self.has_spread_secret)
            && self.is_started.load(Ordering::Relaxed);
        let path = match &self.path {
            Some(path) if is_due && path.is_file() => path.clone(),
            _ => return Ok(()),
        };
        let io_error = |source| Error::Io { doing: "remove a secret from", path: path.clone(), source };
        let size = path.metadata().map_err(io_error)?.len();
        if !is_last && self.reread > REREAD_BYTES + size / 2 {
            return Ok(());
        }
        self.reread += size;
        if let Some(parts) = self.secrets_in(&path, is_last)? {
            // Write a masked copy and rename it over the file, so that a crash leaves a complete transcript.
            let mut reader = TranscriptReader::open(&path)?;
            let file = AtomicFile::create(&path, atomic::SHARED).map_err(io_error)?;
            let mut writer = Writer::new(BufWriter::new(file), reader.header())?;
            let mut removed = 0;
            for (number, event) in reader.by_ref().enumerate() {
                let mut event = event?;
                let is_kept = parts.mask(number, &mut event);
                if !is_kept {
                    removed += 1;
                    continue;
                }
                self.masked += u64::from(self.redactor.clean(&mut event));
                writer.add(&event)?;
            }
            let file = writer.into_inner().into_inner().map_err(IntoInnerError::into_error);
            // Later events are appended to the new file.
            *self.writer.get_mut() = Box::new(file.and_then(AtomicFile::commit).map_err(io_error)?);
            self.removed += removed;
        }
        self.searched = secret_count;
        self.has_spread_secret = false;
        Ok(())
    }

    /// Returns `None` if the file holds no secret, and otherwise the parts of the secrets that are spread
    /// over several events.
    fn secrets_in(&self, path: &Path, is_last: bool) -> Result<Option<SecretParts>, Error> {
        let mut joiner = LineJoiner::default();
        let mut parts = SecretParts::default();
        let mut is_found = false;
        for (number, event) in TranscriptReader::open(path)?.enumerate() {
            let event = event?;
            for line in joiner.push(number, &event) {
                parts.add(&line, self.redactor.scan());
            }
            if !is_found {
                let mut masked = event.clone();
                self.redactor.clean(&mut masked);
                is_found = masked != event;
            }
        }
        // Before the end, a longer secret may go on in a line that has not ended.
        if is_last {
            for line in joiner.finish() {
                parts.add(&line, self.redactor.scan());
            }
        }
        Ok((is_found || !parts.is_empty()).then_some(parts))
    }

    /// Returns the number of events in the file.
    pub fn events(&self) -> u64 {
        self.events - self.removed
    }

    /// Returns the number of events that had to be masked completely.
    pub fn masked(&self) -> u64 {
        self.masked
    }
}

impl Drop for RedactingWriter {
    fn drop(&mut self) {
        if let Err(error) = self.finish() {
            tracing::error!("{error}");
        }
    }
}

/// A file that is created with the device's first answer. Earlier output is buffered until then.
struct DeferredFile {
    path: PathBuf,
    overwrite: bool,
    is_answered: Arc<AtomicBool>,
    held: Vec<u8>,
    file: Option<File>,
}

impl Write for DeferredFile {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(file) = &mut self.file {
            return file.write(bytes);
        }
        if self.is_answered.load(Ordering::Relaxed) {
            let start = [&self.held, bytes].concat();
            self.file = Some(if self.overwrite {
                let mut new = AtomicFile::create(&self.path, atomic::SHARED)?;
                new.write_all(&start)?;
                new.commit()?
            } else {
                let mut file = File::create_new(&self.path)?;
                file.write_all(&start)?;
                file
            });
            self.held = Vec::new();
        } else {
            self.held.extend(bytes);
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Returns the current time in the format of the header's `captured`.
pub fn captured_now() -> String {
    format_captured(jiff::Timestamp::now())
}

/// Formats a time for the header's `captured`: RFC 3339 in UTC, truncated to microseconds.
pub(crate) fn format_captured(time: jiff::Timestamp) -> String {
    let micros = jiff::Timestamp::from_microsecond(time.as_microsecond());
    micros.unwrap_or(time).to_string()
}

/// Returns whether the device has answered with this event. A command over SSH may answer with its exit status alone.
pub(crate) fn is_answer(event: &TranscriptEvent) -> bool {
    match event.kind {
        EventKind::Say { from, .. } => from == Side::Device,
        EventKind::Close(Side::Device) => event.extra.contains_key("status"),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use fencelab_transcript::{DeviceIdentity, LinkInfo, Side, Transcript};
    use serde_json::json;

    use super::*;

    /// A buffer that a test can read while the writer owns a clone.
    #[derive(Clone, Default)]
    struct SharedBuffer(Arc<Mutex<Vec<u8>>>);

    impl Write for SharedBuffer {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    fn header() -> TranscriptHeader {
        TranscriptHeader::new(DeviceIdentity::new("V", "M"), LinkInfo::new("ipmi", "udp", 623))
    }

    #[test]
    fn the_recording_can_be_read_at_any_moment_and_holds_no_secret() {
        let shared = SharedBuffer::default();
        let scan = SecretScan::new().with("password", "calvin");
        let mut writer =
            RedactingWriter::from_writer(Box::new(shared.clone()), header(), scan.clone()).unwrap();
        let at = Duration::from_millis;
        let events = [
            TranscriptEvent::say_text(at(3), 0, Side::Agent, "root/calvin"),
            TranscriptEvent::say_object(at(2), 0, Side::Agent, "ipmi", json!({"data": "63616c76696e"})),
        ];
        for (count, event) in events.into_iter().enumerate() {
            writer.record(event).unwrap();
            let text = String::from_utf8(shared.0.lock().unwrap().clone()).unwrap();
            let transcript = Transcript::parse("t", &text).unwrap();
            assert_eq!(transcript.events.len(), count + 1);
            assert_eq!(transcript.events[count].at, at(3), "time does not go back");
            assert_eq!(transcript.find_leaks(&scan), []);
            assert!(!transcript.header.redacted.is_empty());
        }
        assert_eq!((writer.events(), writer.masked()), (2, 0));
    }

    #[test]
    fn a_secret_that_is_named_late_is_removed_from_the_file_at_once() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("t.jsonl");
        let say = |side, text: &str| TranscriptEvent::say_text(Duration::ZERO, 1, side, text);
        let answer = |length, value| {
            format!("HTTP/1.1 200 OK\r\nContent-Length: {length}\r\n\r\n{{\"value\":\"{value}\"}}")
        };
        let request = |value| format!("GET / HTTP/1.1\r\nvmware-api-session-id: {value}\r\n\r\n");
        let mut writer =
            RedactingWriter::create_on_answer(&path, false, header(), SecretScan::new()).unwrap();
        writer.record(say(Side::Device, &answer(22, "7f3c9a51e2"))).unwrap();
        writer.record(say(Side::Agent, &request("7f3c9a51e2"))).unwrap();
        writer.record(say(Side::Device, "bye")).unwrap();
        assert_eq!(
            Transcript::load(&path).unwrap().events,
            [
                say(Side::Device, &answer(20, "********")),
                say(Side::Agent, &request("********")),
                say(Side::Device, "bye")
            ]
        );
    }

    #[test]
    fn a_file_that_is_there_is_not_overwritten() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("t.jsonl");
        std::fs::write(&path, "precious").unwrap();
        let error = RedactingWriter::create(&path, header(), SecretScan::new()).err().unwrap().to_string();
        assert!(error.starts_with("cannot create ") && error.contains("exists"), "{error}");
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "precious");
    }

    #[test]
    fn without_a_word_of_the_device_there_is_no_file() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("t.jsonl");
        let say = |side| TranscriptEvent::say_text(Duration::ZERO, 1, side, "x");
        let mut writer =
            RedactingWriter::create_on_answer(&path, false, header(), SecretScan::new()).unwrap();
        writer.record(say(Side::Agent)).unwrap();
        assert!(!path.exists());
        writer.record(say(Side::Device)).unwrap();
        writer.record(say(Side::Agent)).unwrap();
        assert_eq!(Transcript::load(&path).unwrap().events.len(), 3);

        assert!(RedactingWriter::create_on_answer(&path, false, header(), SecretScan::new()).is_err());
        let mut writer = RedactingWriter::create_on_answer(&path, true, header(), SecretScan::new()).unwrap();
        writer.record(say(Side::Agent)).unwrap();
        assert_eq!(
            Transcript::load(&path).unwrap().events.len(),
            3,
            "the old file stays until there is a new one"
        );
        writer.record(say(Side::Device)).unwrap();
        assert_eq!(Transcript::load(&path).unwrap().events.len(), 2);
    }

    fn type_keys(writer: &mut RedactingWriter, text: &str) {
        for key in text.chars() {
            for side in [Side::Agent, Side::Device] {
                writer.record(TranscriptEvent::say_text(Duration::ZERO, 1, side, key)).unwrap();
            }
        }
    }

    #[test]
    fn a_secret_that_is_typed_key_by_key_is_removed_at_the_end_of_its_line() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("t.jsonl");
        let secret = "Zk7mQ9vx-Zk7mQ9vy-Zk7mQ9vz";
        let scan = SecretScan::new();
        let line = |texts: &[&str]| -> Vec<TranscriptEvent> {
            let both = |text: &&str| {
                [Side::Agent, Side::Device]
                    .map(|side| TranscriptEvent::say_text(Duration::ZERO, 1, side, *text))
            };
            texts.iter().flat_map(both).collect()
        };
        let mut writer =
            RedactingWriter::create(&path, header(), scan.clone().with("password", secret)).unwrap();
        type_keys(&mut writer, &format!("a {secret}\r"));
        assert_eq!(Transcript::load(&path).unwrap().events, line(&["a", " ", "********", "\r"]));
        type_keys(&mut writer, secret);
        writer.finish().unwrap();
        assert_eq!(Transcript::load(&path).unwrap().events, line(&["a", " ", "********", "\r", "********"]));
        assert_eq!(writer.events(), 10);

        let mut piped = RedactingWriter::from_writer(
            Box::new(SharedBuffer::default()),
            header(),
            scan.with("password", secret),
        )
        .unwrap();
        type_keys(&mut piped, secret);
        assert!(piped.finish().is_err());
    }

    #[test]
    fn a_file_is_replaced_only_by_one_that_could_be_started() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("t.jsonl");
        let new = directory.path().join("new.jsonl");
        std::fs::write(&path, "precious").unwrap();
        let in_header = || SecretScan::new().with("password", "V");
        assert!(RedactingWriter::replace(&path, header(), in_header()).is_err());
        assert_eq!(std::fs::read_to_string(&path).unwrap(), "precious");
        assert!(RedactingWriter::create(&new, header(), in_header()).is_err() && !new.exists());
        let _tape = RedactingWriter::replace(&path, header(), SecretScan::new()).unwrap();
        assert_eq!(Transcript::load(&path).unwrap().events, []);
    }
}
