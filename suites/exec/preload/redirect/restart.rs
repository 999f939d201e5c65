//! Repeats the calls for files that a signal has interrupted while they waited for the filter.
//!
//! Until fencelab has taken the question, a handler without `SA_RESTART` makes such a call fail with `EINTR`, which no
//! program expects of an ordinary file. The call has done nothing by then.
//!
//! The mode of open(2) is an optional argument. Both processors pass it in the same register as a fixed one.

use core::ffi::{c_char, c_int, c_long, c_uint, c_void};
use core::ptr::null_mut;

use super::original::__errno_location;
use super::reads;

pub(super) const AT_FDCWD: c_int = -100;
const ENOENT: c_int = 2;
const EINTR: c_int = 4;
/// Older versions of the C library have no function for this call.
const SYS_STATX: c_long = if cfg!(target_arch = "x86_64") { 332 } else { 291 };
const STATX_TYPE: c_long = 1;
const S_IFMT: u16 = 0o170_000;
const S_IFREG: u16 = 0o100_000;
const S_IFIFO: u16 = 0o010_000;
const S_IFCHR: u16 = 0o020_000;

type Text = *const c_char;
type Stream = *mut c_void;

unsafe extern "C" {
    pub(super) fn syscall(number: c_long, ...) -> c_long;
}

pub(super) enum FileKind {
    Ordinary,
    Missing,
    /// A named pipe or a terminal. Opening one may really wait, and a program may end that with an alarm.
    Waiting,
    Other,
}

/// Returns what is at a path, and leaves `errno` as it was.
pub(super) unsafe fn file_kind(folder: c_int, path: Text) -> FileKind {
    /// The position of `stx_mode` in a `struct statx`, in units of its own size.
    const MODE: usize = 14;
    let mut status = [0_u16; 128];
    // SAFETY: each thread has an `errno`, and the buffer has the size of a `struct statx`.
    let (result, error) = unsafe {
        let before = __errno_location().read();
        let result =
            syscall(SYS_STATX, c_long::from(folder), path, 0 as c_long, STATX_TYPE, status.as_mut_ptr());
        (result, __errno_location().replace(before))
    };
    match status[MODE] & S_IFMT {
        S_IFREG => FileKind::Ordinary,
        S_IFIFO | S_IFCHR => FileKind::Waiting,
        _ if result == -1 && error == ENOENT => FileKind::Missing,
        _ => FileKind::Other,
    }
}

/// Returns whether a call that has failed is to be repeated.
unsafe fn should_repeat(folder: c_int, path: Text) -> bool {
    // SAFETY: each thread has an `errno`.
    unsafe { __errno_location().read() == EINTR && !matches!(file_kind(folder, path), FileKind::Waiting) }
}

/// Defines functions that repeat their originals. Each has its result for a failure, and the place of its file.
/// Some first try a [way without a question](reads).
macro_rules! repeating {
    ($(
        $symbol:literal $name:ident($($argument:ident: $kind:ty),*) -> $result:ty = $failure:expr, $folder:expr, $path:expr
        $(, $unasked:expr)?;
    )*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $kind),*) -> $result {
            // SAFETY: the caller's promise.
            unsafe {
                $(if let Some(result) = $unasked {
                    return result;
                })?
                loop {
                    let result = original!($symbol($($argument => $kind),*) -> $result);
                    let failure: $result = $failure;
                    if result != failure || !should_repeat($folder, $path) {
                        return result;
                    }
                }
            }
        }
    )*};
}

repeating! {
    c"open" open(path: Text, flags: c_int, mode: c_uint) -> c_int = -1, AT_FDCWD, path,
        reads::open(AT_FDCWD, path, flags);
    c"open64" open64(path: Text, flags: c_int, mode: c_uint) -> c_int = -1, AT_FDCWD, path,
        reads::open(AT_FDCWD, path, flags);
    c"__open_2" __open_2(path: Text, flags: c_int) -> c_int = -1, AT_FDCWD, path,
        reads::open(AT_FDCWD, path, flags);
    c"__open64_2" __open64_2(path: Text, flags: c_int) -> c_int = -1, AT_FDCWD, path,
        reads::open(AT_FDCWD, path, flags);
    c"openat" openat(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int = -1, folder, path,
        reads::open(folder, path, flags);
    c"openat64" openat64(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int = -1, folder, path,
        reads::open(folder, path, flags);
    c"fopen" fopen(path: Text, mode: Text) -> Stream = null_mut(), AT_FDCWD, path, reads::open_stream(path, mode);
    c"fopen64" fopen64(path: Text, mode: Text) -> Stream = null_mut(), AT_FDCWD, path, reads::open_stream(path, mode);
    c"creat" creat(path: Text, mode: c_uint) -> c_int = -1, AT_FDCWD, path;
    c"creat64" creat64(path: Text, mode: c_uint) -> c_int = -1, AT_FDCWD, path;
    c"mkdir" mkdir(path: Text, mode: c_uint) -> c_int = -1, AT_FDCWD, path;
    c"rmdir" rmdir(path: Text) -> c_int = -1, AT_FDCWD, path;
    c"unlink" unlink(path: Text) -> c_int = -1, AT_FDCWD, path;
    c"unlinkat" unlinkat(folder: c_int, path: Text, flags: c_int) -> c_int = -1, folder, path;
    c"rename" rename(path: Text, new_path: Text) -> c_int = -1, AT_FDCWD, path;
    c"chmod" chmod(path: Text, mode: c_uint) -> c_int = -1, AT_FDCWD, path;
}
