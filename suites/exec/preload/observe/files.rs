//! Asks about the few files in whose place a program may have to open another, such as its list of authorities.
//!
//! The mode of open(2) is an optional argument. Both processors pass it in the same register as a fixed one.

use core::ffi::{c_char, c_int, c_long, c_uint, c_void};

use crate::original::{__errno_location, text};
use crate::question::{Question, fields, parse};

const AT_FDCWD: c_int = -100;
const O_ACCMODE: c_int = 3;
/// Older versions of the C library have no function for this call.
const SYS_STATX: c_long = if cfg!(target_arch = "x86_64") { 332 } else { 291 };
const STATX_INO: c_long = 0x100;

type Text = *const c_char;

/// The fields of the observer: a part of the names of the watched files, and the inodes of further ones.
static mut WATCHED: ([u8; 2048], usize) = ([0; _], 0);

unsafe extern "C" {
    fn syscall(number: c_long, ...) -> c_long;
}

/// # Safety
/// No other thread runs.
pub(crate) unsafe fn watch(list: &[u8]) {
    let mut bytes = [0; 2048];
    bytes.iter_mut().zip(list).for_each(|(to, byte)| *to = *byte);
    // SAFETY: the caller's promise.
    unsafe { WATCHED = (bytes, list.len().min(bytes.len())) };
}

unsafe fn is_watched(folder: c_int, path: Text) -> bool {
    let watched = &raw const WATCHED;
    // SAFETY: the list is written only before the program starts.
    let (bytes, length) = unsafe { &*watched };
    let mut watched = fields(&bytes[..*length]).peekable();
    let Some(name) = watched.next() else { return false };

    // SAFETY: the caller passes a C string.
    let path_bytes = unsafe { text(path) }.as_bytes();
    if !name.is_empty() && path_bytes.windows(name.len()).any(|part| part == name) {
        return true;
    }
    // SAFETY: the same.
    let inode = watched.peek().and_then(|_| unsafe { inode_of(folder, path) });
    inode.is_some() && watched.any(|known| parse(known) == inode)
}

unsafe fn inode_of(folder: c_int, path: Text) -> Option<u64> {
    /// The position of `stx_ino` in a `struct statx`, in units of its own size.
    const INODE: usize = 4;
    let mut status = [0_u64; 32];
    // SAFETY: each thread has an `errno`, and the buffer has the size of a `struct statx`.
    unsafe {
        let error = __errno_location().read();
        let result =
            syscall(SYS_STATX, c_long::from(folder), path, 0 as c_long, STATX_INO, status.as_mut_ptr());
        __errno_location().write(error);
        (result == 0).then_some(status[INODE])
    }
}

#[inline(never)]
unsafe fn open_watched<T>(folder: c_int, path: Text, is_written: bool, open: impl FnOnce(Text) -> T) -> T {
    let mut question = Question::new("open");
    // SAFETY: the caller passes a C string.
    unsafe { question.add(folder).add(is_written).add_c_string(path) };
    match question.ask() {
        [] => open(path),
        other => open(other.as_ptr().cast()),
    }
}

/// Defines functions that open the file which the observer names. Each says where its path starts, and whether it writes.
macro_rules! replacing {
    ($($symbol:literal $name:ident($($argument:ident: $kind:ty),*) -> $result:ty, $folder:expr, $path:ident, $is_written:expr;)*) => {$(
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $kind),*) -> $result {
            // SAFETY: the caller's promise.
            unsafe {
                let open = |$path: Text| original!($symbol($($argument => $kind),*) -> $result);
                if is_watched($folder, $path) { open_watched($folder, $path, $is_written, open) } else { open($path) }
            }
        }
    )*};
}

replacing! {
    c"open" open(path: Text, flags: c_int, mode: c_uint) -> c_int, AT_FDCWD, path, flags & O_ACCMODE != 0;
    c"open64" open64(path: Text, flags: c_int, mode: c_uint) -> c_int, AT_FDCWD, path, flags & O_ACCMODE != 0;
    c"__open_2" __open_2(path: Text, flags: c_int) -> c_int, AT_FDCWD, path, flags & O_ACCMODE != 0;
    c"__open64_2" __open64_2(path: Text, flags: c_int) -> c_int, AT_FDCWD, path, flags & O_ACCMODE != 0;
    c"openat" openat(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int, folder, path, flags & O_ACCMODE != 0;
    c"openat64" openat64(folder: c_int, path: Text, flags: c_int, mode: c_uint) -> c_int, folder, path, flags & O_ACCMODE != 0;
    c"fopen" fopen(path: Text, mode: Text) -> *mut c_void, AT_FDCWD, path, text(mode).contains(['w', 'a', '+']);
    c"fopen64" fopen64(path: Text, mode: Text) -> *mut c_void, AT_FDCWD, path, text(mode).contains(['w', 'a', '+']);
}
