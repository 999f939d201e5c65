//! The turns of an HTTP connection. A message stays in one turn, so that it can be unpacked and masked as a whole.

use std::collections::VecDeque;
use std::time::Duration;

use fencelab_secrets::http::{CONTENT_MAX, split, starts_message};

use crate::redact::{OMITTED, PLACEHOLDER, body_from_bytes};
use crate::{EventKind, Side, TranscriptEvent};

/// The maximum size of a turn that is kept. Masking leaves out such long content anyway.
const TURN_BYTES_MAX: usize = CONTENT_MAX + (1 << 20);

/// A function that returns what one side sent, with the content of its messages decompressed.
pub type UnpackFn = fn(&[u8]) -> Vec<u8>;

/// A collector of the turns of one HTTP connection.
#[derive(Debug)]
pub(super) struct MessageTurns {
    unpack: UnpackFn,
    /// The last turn, and those that wait with it for the rest of a message.
    open: VecDeque<HttpTurn>,
    /// Whether the open turns have waited long, so that other sessions should not wait for them.
    is_paused: bool,
    /// Whether the device has switched to another protocol, such as WebSocket, whose frames cannot be searched.
    is_upgraded: bool,
}

/// The bytes that one side of an HTTP connection has sent in one turn.
#[derive(Debug)]
struct HttpTurn {
    at: Duration,
    from: Side,
    content: Vec<u8>,
    dropped: usize,
    /// Whether it ends inside a message. This is decided when the other side speaks.
    is_cut: bool,
}

impl MessageTurns {
    pub(super) fn new(unpack: UnpackFn) -> Self {
        Self { unpack, open: VecDeque::new(), is_paused: false, is_upgraded: false }
    }

    /// Returns when the first open turn began.
    pub(super) fn turn_start(&self) -> Option<Duration> {
        self.open.front().filter(|_| !self.is_paused).map(|turn| turn.at)
    }

    /// Takes the next bytes, and returns the turns that are over.
    pub(super) fn push(
        &mut self,
        session: u32,
        at: Duration,
        from: Side,
        bytes: &[u8],
    ) -> Vec<TranscriptEvent> {
        self.is_paused = false;
        if let Some(other) = self.open.back_mut().filter(|last| last.from != from) {
            other.is_cut = other.ends_inside_message(false);
        }
        let count = self.open.len();
        let own = self.open.iter_mut().enumerate().rfind(|(_, turn)| turn.from == from);
        match own {
            // The content of a request follows the answer `100 Continue`.
            Some((index, turn)) if index + 1 < count && turn.is_cut && !starts_message(bytes) => {
                turn.extend(bytes);
                turn.is_cut = turn.ends_inside_message(false);
            }
            Some((index, turn))
                if index + 1 == count
                    && (turn.content.len() < CONTENT_MAX / 2 || starts_message(&turn.content)) =>
            {
                turn.extend(bytes);
            }
            own => {
                own.into_iter().for_each(|(_, turn)| turn.is_cut = false);
                let mut turn = HttpTurn { at, from, content: Vec::new(), dropped: 0, is_cut: false };
                turn.extend(bytes);
                self.open.push_back(turn);
            }
        }
        let over = self.open.iter().take(self.open.len() - 1).take_while(|turn| !turn.is_cut).count();
        self.take(session, over)
    }

    /// Returns the open turns up to the first one that ends inside a message.
    pub(super) fn pause(&mut self, session: u32) -> Vec<TranscriptEvent> {
        self.is_paused = true;
        let is_over = |(index, turn): &(usize, &HttpTurn)| match index + 1 == self.open.len() {
            true => !turn.ends_inside_message(true),
            false => !turn.is_cut,
        };
        let over = self.open.iter().enumerate().take_while(is_over).count();
        self.take(session, over)
    }

    /// Returns all open turns.
    pub(super) fn flush(&mut self, session: u32) -> Vec<TranscriptEvent> {
        self.take(session, self.open.len())
    }

    fn take(&mut self, session: u32, count: usize) -> Vec<TranscriptEvent> {
        let unpack = self.unpack;
        let is_upgraded = &mut self.is_upgraded;
        let event = |HttpTurn { at, from, mut content, dropped, .. }| {
            let end_of_http = if *is_upgraded { Some(0) } else { end_of_upgrade(from, &content) };
            *is_upgraded = end_of_http.is_some();
            if let Some(end) = end_of_http.filter(|end| *end < content.len()) {
                let note = format!(
                    "{} bytes: frames of WebSocket cannot be searched",
                    content.len() - end + dropped
                );
                content.truncate(end);
                content.extend(if end == 0 { PLACEHOLDER.as_bytes() } else { &[] });
                return TranscriptEvent::new(
                    at,
                    session,
                    EventKind::Say { from, body: body_from_bytes(content) },
                )
                .with(OMITTED, note);
            }
            let event = TranscriptEvent::new(
                at,
                session,
                EventKind::Say { from, body: body_from_bytes(unpack(&content)) },
            );
            if dropped == 0 {
                event
            } else {
                event.with(OMITTED, format!("the last {dropped} bytes: the turn is longer than 8 MiB"))
            }
        };
        self.open.drain(..count).map(event).collect()
    }
}

/// Returns where the answer `101 Switching Protocols` ends, if a turn begins with it.
fn end_of_upgrade(from: Side, content: &[u8]) -> Option<usize> {
    let is_upgrade = from == Side::Device && content.starts_with(b"HTTP/1.1 101");
    is_upgrade
        .then(|| content.windows(4).position(|end| end == b"\r\n\r\n").map_or(content.len(), |at| at + 4))
}

impl HttpTurn {
    fn extend(&mut self, bytes: &[u8]) {
        let (kept, dropped) = bytes.split_at(bytes.len().min(TURN_BYTES_MAX - self.content.len()));
        self.content.extend_from_slice(kept);
        self.dropped += dropped.len();
    }

    /// `is_last` says that the other side has not spoken since.
    fn ends_inside_message(&self, is_last: bool) -> bool {
        match split(&self.content) {
            // Once the client goes on, an answer without content was one to HEAD.
            (messages, []) => messages.last().is_some_and(|last| {
                !last.is_complete && (is_last || self.from == Side::Agent || last.has_content())
            }),
            // This may be the beginning of a start line.
            (_, rest) => {
                is_last && rest.first().is_some_and(u8::is_ascii_uppercase) && !rest.contains(&b'\n')
            }
        }
    }
}
