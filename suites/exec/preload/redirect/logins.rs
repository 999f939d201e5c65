//! Tells fencelab how a client of IPMI or SNMP was called, because an emulated device needs the client's password to
//! answer it. `src/sandbox/tool_calls.rs` describes the datagram. Nothing is sent unless `FENCELAB_CALLS` names a port.

use core::ffi::{CStr, c_char, c_int, c_uint, c_void};
use core::ptr::null_mut;
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicPtr, AtomicU16};

use super::{Strings, getenv, text};

const AF_INET: u16 = 2;
const SOCK_DGRAM: c_int = 2;
const DATAGRAM_BYTES: usize = 4096;
/// The beginnings of the names of ipmitool, and of the tools of FreeIPMI and net-snmp.
const TOOLS: [&str; 3] = ["ipmi", "bmc-", "snmp"];

/// It stays 0 in all other programs.
static PORT: AtomicU16 = AtomicU16::new(0);
static ARGUMENTS: AtomicPtr<*const c_char> = AtomicPtr::new(null_mut());
static VARIABLES: AtomicPtr<*const c_char> = AtomicPtr::new(null_mut());
/// Whether the next line that the program reads is its password. The file of `-f` may be a pipe, or exist only briefly.
static AWAITS_LINE: AtomicBool = AtomicBool::new(false);

unsafe extern "C" {
    safe fn socket(family: c_int, kind: c_int, protocol: c_int) -> c_int;
    fn close(descriptor: c_int) -> c_int;
}

/// # Safety
/// The lists are those that execve(2) takes.
pub(super) unsafe fn note_start(arguments: Strings, variables: Strings) {
    // SAFETY: the caller's promise.
    unsafe {
        let Ok(port) = text(getenv(c"FENCELAB_CALLS".as_ptr())).parse() else { return };
        let name = text(arguments.read()).rsplit('/').next().unwrap_or_default();
        if !TOOLS.iter().any(|tool| name.starts_with(tool)) {
            return;
        }
        PORT.store(port, Relaxed);
        ARGUMENTS.store(arguments.cast_mut(), Relaxed);
        VARIABLES.store(variables.cast_mut(), Relaxed);

        if name == "ipmitool" && entries(arguments).any(|word| word.starts_with(b"-f")) {
            AWAITS_LINE.store(true, Relaxed);
        } else {
            report(c"".as_ptr());
        }
    }
}

/// Returns the strings of a list that ends with a null pointer, each with its zero byte.
unsafe fn entries(list: Strings) -> impl Iterator<Item = &'static [u8]> {
    // SAFETY: the caller passes such a list, which is never freed.
    let pointers = (0..).map(move |index| unsafe { list.add(index).read() }).take_while(|it| !it.is_null());
    // SAFETY: each entry is a C string.
    pointers.map(|entry| unsafe { CStr::from_ptr(entry) }.to_bytes_with_nul())
}

/// `line` is null, or a C string with the password that the program has read.
unsafe fn report(line: *const c_char) {
    let port = PORT.load(Relaxed);
    if port == 0 || line.is_null() {
        return;
    }
    let mut address = [0_u8; 16];
    address[..2].copy_from_slice(&AF_INET.to_ne_bytes());
    address[2..4].copy_from_slice(&port.to_be_bytes());
    address[4..8].copy_from_slice(&[127, 0, 0, 1]);

    // SAFETY: the lists were stored with the port, and each pointer comes with the size of its buffer.
    unsafe {
        let variables = entries(VARIABLES.load(Relaxed)).filter(|entry| entry.starts_with(b"IPMI"));
        let fields = [CStr::from_ptr(line).to_bytes_with_nul()].into_iter().chain(variables);
        let fields = fields.chain([&b"\0"[..]]).chain(entries(ARGUMENTS.load(Relaxed)));
        let mut datagram = [0; DATAGRAM_BYTES];
        let length = datagram.iter_mut().zip(fields.flatten()).map(|(to, byte)| *to = *byte).count();

        let sender = socket(AF_INET.into(), SOCK_DGRAM, 0);
        original!(c"sendto"(
            sender => c_int, datagram.as_ptr() => *const u8, length => usize, 0 => c_int,
            address.as_ptr() => *const u8, 16 => c_uint
        ) -> isize);
        close(sender);
    }
}

unsafe fn note_line(line: *mut c_char) -> *mut c_char {
    if AWAITS_LINE.load(Relaxed) {
        AWAITS_LINE.store(false, Relaxed);
        // SAFETY: the caller passes a result of fgets(3).
        unsafe { report(line) };
    }
    line
}

#[unsafe(no_mangle)]
unsafe extern "C" fn fgets(line: *mut c_char, size: c_int, stream: *mut c_void) -> *mut c_char {
    // SAFETY: the caller's promise.
    unsafe {
        note_line(
            original!(c"fgets"(line => *mut c_char, size => c_int, stream => *mut c_void) -> *mut c_char),
        )
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __fgets_chk(
    line: *mut c_char,
    room: usize,
    size: c_int,
    stream: *mut c_void,
) -> *mut c_char {
    // SAFETY: the caller's promise.
    unsafe {
        note_line(original!(c"__fgets_chk"(
            line => *mut c_char, room => usize, size => c_int, stream => *mut c_void
        ) -> *mut c_char))
    }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpass(prompt: *const c_char) -> *mut c_char {
    // SAFETY: the caller's promise.
    unsafe {
        let line = original!(c"getpass"(prompt => *const c_char) -> *mut c_char);
        report(line);
        line
    }
}
