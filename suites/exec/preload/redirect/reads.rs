//! Opens an ordinary file for reading without a question to the filter, which would allow that anyway.
//!
//! Most questions would be of this kind. For example, snmpget looks for some forty files at each start.

use core::ffi::{c_char, c_int, c_long, c_void};
use core::ptr::null_mut;
use core::sync::atomic::AtomicPtr;
use core::sync::atomic::Ordering::Relaxed;

use super::restart::{AT_FDCWD, FileKind, file_kind, syscall};
use super::text;

const SYS_OPENAT: c_long = if cfg!(target_arch = "x86_64") { 257 } else { 56 };
const O_CLOEXEC: c_int = 0o2_000_000;
/// The flags that such an open may have: `O_CLOEXEC`, `O_NONBLOCK` and `O_NOCTTY`.
const READING_FLAGS: c_int = O_CLOEXEC | 0o4000 | 0o400;
/// The mode by which the filter recognises an open that needs no question (`UNASKED_OPEN_MODE` of fencelab-base).
const UNASKED_MODE: c_long = 0xc10c_0000;

/// The value of `FENCELAB_REPLACED` at the start: a line for the name of each file that the filter replaces.
pub(super) static REPLACED_NAMES: AtomicPtr<c_char> = AtomicPtr::new(null_mut());

unsafe extern "C" {
    fn fdopen(descriptor: c_int, mode: *const c_char) -> *mut c_void;
    fn close(descriptor: c_int) -> c_int;
}

/// Returns the result of openat(2), unless the filter has to decide.
pub(super) unsafe fn open(folder: c_int, path: *const c_char, flags: c_int) -> Option<c_int> {
    let replaced = REPLACED_NAMES.load(Relaxed);
    if flags & !READING_FLAGS != 0 || replaced.is_null() {
        return None;
    }
    // SAFETY: the kernel checks the path first, and the strings of the first environment are never freed.
    unsafe {
        if !matches!(file_kind(folder, path), FileKind::Ordinary | FileKind::Missing) {
            return None;
        }
        let name = text(path).rsplit('/').next()?;
        if text(replaced).lines().any(|line| line == name) {
            return None;
        }
        Some(syscall(SYS_OPENAT, c_long::from(folder), path, c_long::from(flags), UNASKED_MODE) as c_int)
    }
}

/// Returns the result of fopen(3), unless the filter has to decide.
pub(super) unsafe fn open_stream(path: *const c_char, mode: *const c_char) -> Option<*mut c_void> {
    // SAFETY: the caller passes C strings, and the new descriptor belongs to nobody else.
    unsafe {
        let flags = match text(mode) {
            "r" | "rb" => 0,
            "re" | "rbe" => O_CLOEXEC,
            _ => return None,
        };
        let descriptor = open(AT_FDCWD, path, flags)?;
        if descriptor == -1 {
            return Some(null_mut());
        }
        let stream = fdopen(descriptor, mode);
        if stream.is_null() {
            close(descriptor);
        }
        Some(stream)
    }
}
