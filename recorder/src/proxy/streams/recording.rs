//! The handles through which relay tasks report their streams to the writer, and the count of connected
//! clients.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use fencelab_base::sync::lock;
use fencelab_transcript::{Map, Side};
use fencelab_wire::Secret;

use super::super::{RelayMessage, WriterQueue};
use crate::dialogues::StreamEvent;

/// A factory for the stream handles of one proxy.
#[derive(Clone)]
pub(in crate::proxy) struct ReporterFactory {
    to_writer: WriterQueue,
    next: Arc<AtomicU64>,
    clients: Arc<ConnectedClients>,
}

/// The number of clients that are connected now, and the total so far.
#[derive(Default)]
pub(in crate::proxy) struct ConnectedClients {
    count: Mutex<usize>,
    total_count: AtomicU64,
    client_left: Condvar,
}

/// A guard that counts one client as connected while it lives.
pub(in crate::proxy) struct ClientGuard(Arc<ConnectedClients>);

/// The handle that records one stream from its beginning to its end.
pub(in crate::proxy) struct StreamReporter {
    to_writer: WriterQueue,
    stream: u64,
}

impl ReporterFactory {
    pub(in crate::proxy) fn new(to_writer: WriterQueue) -> Self {
        Self { to_writer, next: Arc::default(), clients: Arc::default() }
    }

    pub(in crate::proxy) fn clients(&self) -> &Arc<ConnectedClients> {
        &self.clients
    }

    /// Counts a new client.
    pub(in crate::proxy) fn register_client(&self) -> ClientGuard {
        *self.clients.count() += 1;
        self.clients.total_count.fetch_add(1, Ordering::Relaxed);
        ClientGuard(Arc::clone(&self.clients))
    }

    /// Begins recording a stream.
    pub(in crate::proxy) fn open(&self, details: Map) -> StreamReporter {
        let stream = self.next.fetch_add(1, Ordering::Relaxed);
        let reporter = StreamReporter { to_writer: self.to_writer.clone(), stream };
        reporter.send_event(StreamEvent::Begins(details));
        reporter
    }

    /// Warns the user about a client that has no stream.
    pub(super) fn warn(&self, warning: String) {
        self.to_writer.send(RelayMessage::Warning(warning));
    }

    /// Notes that a client without a stream has asked for another server.
    pub(super) fn refuse_server(&self, server: RefusedServer) {
        server.report(&self.to_writer);
    }

    /// Records a stream that could not be opened.
    pub(super) fn refuse(&self, mut details: Map, why: String) {
        details.insert("error".to_owned(), why.into());
        self.open(details);
    }
}

impl StreamReporter {
    /// Records bytes of one side. Call it before passing them on, so that no answer is recorded before them.
    pub(in crate::proxy) fn record_bytes(&self, side: Side, bytes: &[u8]) {
        self.send_event(StreamEvent::Bytes(side, bytes.to_vec()));
    }

    /// Reports a secret that the client gave outside the stream.
    pub(super) fn add_secret(&self, secret: Secret) {
        self.send_event(StreamEvent::Secret(secret));
    }

    /// Records a note that is not part of the dialogue.
    pub(in crate::proxy) fn note(&self, text: String) {
        self.send_event(StreamEvent::Note(text));
    }

    /// Warns the user that the recording may be incomplete.
    pub(super) fn warn(&self, warning: String) {
        self.to_writer.send(RelayMessage::Warning(warning));
    }

    /// Notes that the client has asked for another server.
    pub(super) fn refuse_server(&self, server: RefusedServer) {
        server.report(&self.to_writer);
    }

    /// Records the end of the stream.
    pub(in crate::proxy) fn close(self, by: Side, extra: Map) {
        self.send_event(StreamEvent::Ends(by, extra));
    }

    fn send_event(&self, event: StreamEvent) {
        self.to_writer.send(RelayMessage::Stream { at: Instant::now(), stream: self.stream, event });
    }
}

impl ConnectedClients {
    /// Returns the number of clients so far.
    pub(in crate::proxy) fn total(&self) -> u64 {
        self.total_count.load(Ordering::Relaxed)
    }

    /// Waits until no client is connected, for at most `timeout`.
    pub(in crate::proxy) fn wait_until_gone(&self, timeout: Duration) {
        let waited = self.client_left.wait_timeout_while(self.count(), timeout, |count| *count > 0);
        drop(waited);
    }

    fn count(&self) -> MutexGuard<'_, usize> {
        lock(&self.count)
    }
}

impl Drop for ClientGuard {
    fn drop(&mut self) {
        let mut count = self.0.count();
        *count = count.saturating_sub(1);
        self.0.client_left.notify_all();
    }
}

/// A server other than the device, for which a client has asked the recorder as its proxy.
pub(super) struct RefusedServer {
    pub(super) name: String,
    pub(super) warning: String,
}

impl RefusedServer {
    fn report(self, to_writer: &WriterQueue) {
        to_writer.send(RelayMessage::Warning(self.warning));
        to_writer.send(RelayMessage::RefusedServer(self.name));
    }
}
