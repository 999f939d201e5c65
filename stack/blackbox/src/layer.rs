//! Turns events into records: a printf format and its arguments. Numbers and texts are formatted only when they are read.

use std::cell::RefCell;
use std::fmt::{self, Write};
use std::fs::File;
use std::sync::{Mutex, PoisonError};
use std::time::UNIX_EPOCH;

use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::layer::{Context, Layer};

use crate::ring::Ring;

/// qb-blackbox stops at a message of more than 512 bytes, whether stored or formatted.
const MESSAGE_MAX: usize = 480;
/// What a number and the signs around it may need of that.
const NUMBER: usize = 24;

/// The layer that writes the ring.
pub struct Recorder(Mutex<Ring>);

impl Recorder {
    /// Makes a ring of about `size` bytes in a new file that is open for reading and writing.
    ///
    /// # Errors
    /// There is no room, or the file cannot be mapped.
    pub fn new(file: &File, size: usize) -> std::io::Result<Self> {
        Ok(Self(Mutex::new(Ring::new(file, size)?)))
    }

    fn record(&self, event: &Event<'_>) {
        thread_local!(static DRAFT: RefCell<Draft> = const { RefCell::new(Draft { record: Vec::new(), arguments: Vec::new(), room: 0 }) });
        // An event is lost if it comes from the formatting of another one, or while its thread ends.
        let _ = DRAFT.try_with(|draft| {
            if let Ok(mut draft) = draft.try_borrow_mut() {
                draft.fill(event);
                self.0.lock().unwrap_or_else(PoisonError::into_inner).push(&draft.record);
            }
        });
    }
}

impl<S: Subscriber> Layer<S> for Recorder {
    fn on_event(&self, event: &Event<'_>, _: Context<'_, S>) {
        self.record(event);
    }
}

struct Draft {
    record: Vec<u8>,
    arguments: Vec<u8>,
    room: usize,
}

impl Draft {
    fn fill(&mut self, event: &Event<'_>) {
        let (about, now) = (event.metadata(), UNIX_EPOCH.elapsed().unwrap_or_default());
        let target = &about.target().as_bytes()[..about.target().len().min(128)];
        let priority = match *about.level() {
            Level::ERROR => 3,
            Level::WARN => 4,
            Level::INFO => 6,
            Level::DEBUG => 7,
            Level::TRACE => 8,
        };
        let record = &mut self.record;
        record.clear();
        // The line is followed by tags, of which there are none.
        record.extend_from_slice(&u64::from(about.line().unwrap_or(0)).to_le_bytes());
        record.extend_from_slice(&[priority, target.len() as u8 + 1, 0, 0, 0]);
        record.extend_from_slice(target);
        let mut time = [0; 21];
        time[1..9].copy_from_slice(&now.as_secs().to_le_bytes());
        time[9..13].copy_from_slice(&now.subsec_nanos().to_le_bytes());
        record.extend_from_slice(&time);
        let start = record.len();
        self.arguments.clear();
        self.room = MESSAGE_MAX;
        event.record(self);
        self.record.push(0);
        self.record.extend_from_slice(&self.arguments);
        let length = (self.record.len() - start) as u32;
        self.record[start - 4..start].copy_from_slice(&length.to_le_bytes());
    }

    /// Adds a field to the format, and returns whether there was room.
    #[inline]
    fn begin(&mut self, field: &Field, conversion: &[u8]) -> bool {
        let name = field.name();
        let Some(room) = self.room.checked_sub(name.len() + NUMBER) else { return false };
        if std::mem::replace(&mut self.room, room) < MESSAGE_MAX {
            self.record.push(b' ');
        }
        if name != "message" {
            self.record.extend(name.bytes().map(|byte| if byte == b'%' { b'_' } else { byte }));
            self.record.push(b'=');
        }
        self.record.extend_from_slice(conversion);
        true
    }

    #[inline]
    fn number(&mut self, field: &Field, conversion: &[u8], bytes: [u8; 8]) {
        if self.begin(field, conversion) {
            self.arguments.extend_from_slice(&bytes);
        }
    }

    fn text(&mut self, field: &Field, write: impl FnOnce(&mut Self) -> fmt::Result) {
        if self.begin(field, b"%s") {
            let _ = write(self);
            self.arguments.push(0);
        }
    }
}

impl Write for Draft {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let kept = &text[..text.floor_char_boundary(self.room)];
        self.room -= kept.len();
        self.arguments.extend(kept.bytes().map(|byte| if byte == 0 { b' ' } else { byte }));
        Ok(())
    }
}

impl Visit for Draft {
    fn record_i64(&mut self, field: &Field, value: i64) {
        self.number(field, b"%lld", value.to_le_bytes());
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        self.number(field, b"%llu", value.to_le_bytes());
    }

    fn record_f64(&mut self, field: &Field, value: f64) {
        self.number(field, b"%g", value.to_le_bytes());
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.text(field, |draft| draft.write_str(value));
    }

    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        self.text(field, |draft| write!(draft, "{value:?}"));
    }
}
