//! The turns of an HTTP connection. A message stays in one turn, so that it can be unpacked and masked as a whole.

use std::collections::VecDeque;
use std::time::Duration;

use fencelab_secrets::http::{CONTENT_MAX, split, starts_message};

use crate::redact::{OMITTED, PLACEHOLDER, body_from_bytes};
use crate::{EventKind, Side, TranscriptEvent, uploads};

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
    /// The number of bytes beyond [`TURN_BYTES_MAX`], which are not kept.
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
        if self.is_paused { None } else { self.open.front().map(|turn| turn.at) }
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
        if let Some(last) = self.open.back_mut()
            && last.from != from
        {
            last.is_cut = last.ends_inside_message(false);
        }
        // The sender's latest turn is either the last of all, or the other side has spoken since.
        let count = self.open.len();
        let latest_of_sender = self.open.iter_mut().enumerate().rfind(|(_, turn)| turn.from == from);
        match latest_of_sender {
            // The content of a request follows the answer `100 Continue`.
            Some((index, turn)) if index + 1 < count && turn.is_cut && !starts_message(bytes) => {
                turn.extend(bytes);
                turn.is_cut = turn.ends_inside_message(false);
            }
            // The same side goes on. A very long turn is ended here, unless it is a message, which must stay whole.
            Some((index, turn))
                if index + 1 == count
                    && (turn.content.len() < CONTENT_MAX / 2 || starts_message(&turn.content)) =>
            {
                turn.extend(bytes);
            }
            // A new turn begins, so the sender's previous one will not be continued.
            latest_of_sender => {
                if let Some((_, turn)) = latest_of_sender {
                    turn.is_cut = false;
                }
                let mut turn = HttpTurn { at, from, content: Vec::new(), dropped: 0, is_cut: false };
                turn.extend(bytes);
                self.open.push_back(turn);
            }
        }
        // All turns but the last are over, up to the first one that waits for the rest of its message.
        let finished_count =
            self.open.iter().take(self.open.len() - 1).take_while(|turn| !turn.is_cut).count();
        self.take(session, finished_count)
    }

    /// Returns the open turns up to the first one that ends inside a message.
    pub(super) fn pause(&mut self, session: u32) -> Vec<TranscriptEvent> {
        self.is_paused = true;
        let is_over = |(index, turn): &(usize, &HttpTurn)| {
            let is_last = index + 1 == self.open.len();
            if is_last { !turn.ends_inside_message(true) } else { !turn.is_cut }
        };
        let finished_count = self.open.iter().enumerate().take_while(is_over).count();
        self.take(session, finished_count)
    }

    /// Returns all open turns.
    pub(super) fn flush(&mut self, session: u32) -> Vec<TranscriptEvent> {
        self.take(session, self.open.len())
    }

    /// Removes the first `count` open turns, and returns them as events.
    fn take(&mut self, session: u32, count: usize) -> Vec<TranscriptEvent> {
        let turns: Vec<HttpTurn> = self.open.drain(..count).collect();
        turns.into_iter().map(|turn| self.make_event(session, turn)).collect()
    }

    /// Converts a turn into an event with its content unpacked. All that follows a switch to another protocol is left out.
    fn make_event(&mut self, session: u32, turn: HttpTurn) -> TranscriptEvent {
        let HttpTurn { at, from, mut content, dropped, .. } = turn;
        let say = |bytes: Vec<u8>| {
            TranscriptEvent::new(at, session, EventKind::Say { from, body: body_from_bytes(bytes) })
        };

        let end_of_http = if self.is_upgraded { Some(0) } else { end_of_upgrade(from, &content) };
        self.is_upgraded = end_of_http.is_some();
        if let Some(end) = end_of_http
            && end < content.len()
        {
            let note =
                format!("{} bytes: frames of WebSocket cannot be searched", content.len() - end + dropped);
            content.truncate(end);
            if end == 0 {
                content.extend_from_slice(PLACEHOLDER.as_bytes());
            }
            return say(content).with(OMITTED, note);
        }

        let content = (self.unpack)(&content);
        if from == Side::Agent
            && let Some((request, note)) = uploads::request_without_files(&content)
        {
            return say(request).with(OMITTED, note);
        }
        let event = say(content);
        if dropped == 0 {
            event
        } else {
            event.with(OMITTED, format!("the last {dropped} bytes: the turn is longer than 8 MiB"))
        }
    }
}

/// Returns where the answer `101 Switching Protocols` ends, if a turn begins with it.
fn end_of_upgrade(from: Side, content: &[u8]) -> Option<usize> {
    const END_OF_HEAD: &[u8] = b"\r\n\r\n";
    if from != Side::Device || !content.starts_with(b"HTTP/1.1 101") {
        return None;
    }
    let position = memchr::memmem::find(content, END_OF_HEAD);
    Some(position.map_or(content.len(), |start| start + END_OF_HEAD.len()))
}

impl HttpTurn {
    fn extend(&mut self, bytes: &[u8]) {
        let (kept, dropped) = bytes.split_at(bytes.len().min(TURN_BYTES_MAX - self.content.len()));
        self.content.extend_from_slice(kept);
        self.dropped += dropped.len();
    }

    /// Returns whether the rest of a message is still to come. `is_last` says that the other side has not spoken since.
    fn ends_inside_message(&self, is_last: bool) -> bool {
        match split(&self.content) {
            // Once the client goes on, an answer without content was one to HEAD.
            (messages, []) => messages.last().is_some_and(|last| {
                let is_answer_to_head = !is_last && self.from != Side::Agent && !last.has_content();
                !last.is_complete && !is_answer_to_head
            }),
            // This may be the beginning of a start line.
            (_, rest) => {
                is_last && rest.first().is_some_and(u8::is_ascii_uppercase) && !rest.contains(&b'\n')
            }
        }
    }
}
