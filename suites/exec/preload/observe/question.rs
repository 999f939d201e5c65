//! One question to the observer. A question and its answer are lists of fields, each of which ends with a zero byte.

use core::ffi::{CStr, c_char, c_int, c_uint, c_void};
use core::fmt::{self, Write};

use crate::original::{__errno_location, text};

const AF_UNIX: u16 = 1;
const SOCK_STREAM: c_int = 1;
const SOCK_CLOEXEC: c_int = 0o2_000_000;
const SHUT_WR: c_int = 1;
const MSG_NOSIGNAL: c_int = 0x4000;
const EINTR: c_int = 4;
/// The most bytes of a question or an answer. It has room for a path and a list of folders.
const MESSAGE_BYTES: usize = 8192;

/// `struct sockaddr_un`.
#[repr(C)]
struct UnixAddress {
    family: u16,
    path: [u8; 108],
}

/// The observer's socket, which is beside this library.
static mut OBSERVER: UnixAddress = UnixAddress { family: AF_UNIX, path: [0; _] };
/// The path of this library.
static mut LIBRARY: &str = "";

unsafe extern "C" {
    fn dladdr(address: *const c_void, details: &mut [*const c_char; 4]) -> c_int;
    safe fn socket(family: c_int, kind: c_int, protocol: c_int) -> c_int;
    fn send(socket: c_int, data: *const u8, size: usize, flags: c_int) -> isize;
    fn recv(socket: c_int, data: *mut u8, size: usize, flags: c_int) -> isize;
    safe fn shutdown(socket: c_int, how: c_int) -> c_int;
    fn close(descriptor: c_int) -> c_int;
}

/// # Safety
/// No other thread runs.
pub(crate) unsafe fn find_observer() {
    let mut details = [core::ptr::null(); 4];
    // SAFETY: the buffer has the size of a `Dl_info`, whose first field is a path that is never freed.
    unsafe {
        dladdr(find_observer as *const c_void, &mut details);
        LIBRARY = text(details[0]);
        let folder = library().rsplit_once('/').unwrap_or_default().0;
        let mut path = [0; 108];
        path.iter_mut().take(107).zip(folder.bytes().chain(*b"/observer")).for_each(|(to, byte)| *to = byte);
        OBSERVER = UnixAddress { family: AF_UNIX, path };
    }
}

pub(crate) fn library() -> &'static str {
    // SAFETY: it is written only before the program starts.
    unsafe { LIBRARY }
}

pub(crate) struct Question {
    bytes: [u8; MESSAGE_BYTES],
    length: usize,
}

impl Question {
    /// The second field is for the id of another process than the one that asks, and stays empty.
    pub(crate) fn new(kind: &str) -> Self {
        let mut question = Self { bytes: [0; _], length: 0 };
        question.add(kind).add("");
        question
    }

    pub(crate) fn add(&mut self, field: impl fmt::Display) -> &mut Self {
        // The observer takes a question that is cut off for none.
        let _ = write!(self, "{field}\0");
        self
    }

    /// # Safety
    /// The pointer is null or a C string.
    pub(crate) unsafe fn add_c_string(&mut self, field: *const c_char) -> &mut Self {
        // SAFETY: the caller's promise.
        self.push(if field.is_null() { c"" } else { unsafe { CStr::from_ptr(field) } }.to_bytes_with_nul());
        self
    }

    fn push(&mut self, bytes: &[u8]) {
        let room = &mut self.bytes[self.length..];
        let count = bytes.len().min(room.len());
        room[..count].copy_from_slice(&bytes[..count]);
        self.length += count;
    }

    /// Returns the answer, which is empty if the observer has ended. `errno` stays as it was.
    pub(crate) fn ask(&mut self) -> &[u8] {
        // SAFETY: each thread has an `errno`, and the socket is ours or invalid.
        let length = unsafe {
            let error = __errno_location().read();
            let observer = socket(AF_UNIX.into(), SOCK_STREAM | SOCK_CLOEXEC, 0);
            let length = self.exchange(observer);
            close(observer);
            __errno_location().write(error);
            length
        };
        let answer = &self.bytes[..length.unwrap_or_default()];
        if answer.ends_with(&[0]) { answer } else { &[] }
    }

    fn exchange(&mut self, observer: c_int) -> Option<usize> {
        let (address, size) = (&raw const OBSERVER, size_of::<UnixAddress>() as c_uint);
        // SAFETY: each pointer comes with the size of its buffer.
        unsafe {
            without_interrupts(|| {
                original!(c"connect"(observer => c_int, address => *const UnixAddress, size => c_uint) -> c_int)
                    as isize
            })?;
            without_interrupts(|| send(observer, self.bytes.as_ptr(), self.length, MSG_NOSIGNAL))?;
            shutdown(observer, SHUT_WR);

            let mut length = 0;
            loop {
                let room = &mut self.bytes[length..];
                match without_interrupts(|| recv(observer, room.as_mut_ptr(), room.len(), 0))? {
                    0 => return Some(length),
                    count => length += count,
                }
            }
        }
    }
}

impl Write for Question {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        self.push(text.as_bytes());
        Ok(())
    }
}

fn without_interrupts(mut call: impl FnMut() -> isize) -> Option<usize> {
    loop {
        match usize::try_from(call()) {
            // SAFETY: each thread has an `errno`.
            Err(_) if unsafe { __errno_location().read() } == EINTR => {}
            result => return result.ok(),
        }
    }
}

/// Returns the fields of an answer. A zero byte follows each.
pub(crate) fn fields(answer: &[u8]) -> impl Iterator<Item = &[u8]> {
    answer.split_inclusive(|byte| *byte == 0).map(|field| &field[..field.len() - 1])
}

pub(crate) fn parse<T: core::str::FromStr>(field: &[u8]) -> Option<T> {
    core::str::from_utf8(field).ok()?.parse().ok()
}
