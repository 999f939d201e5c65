//! Notices a program that opens a file from which the kernel gives the real time.
//!
//! The mode of open(2) is an optional argument. Both processors pass it in the same register as a fixed one.

use core::ffi::{CStr, c_char, c_int, c_uint};

use crate::c::{Opaque, original};
use crate::page::Obstacle;
use crate::report;

const CLOCK_FILES: [&[u8]; 3] = [b"/proc/uptime", b"/proc/timer_list", b"/proc/driver/rtc"];
const CLOCK_DEVICES: [&[u8]; 2] = [b"/dev/rtc", b"/sys/class/rtc/"];

/// Reports the file, if the call has opened it and it is a clock.
///
/// # Safety
/// The path is that of the call, and so a C string if that has succeeded.
pub(crate) unsafe fn check(is_open: bool, path: *const c_char) {
    if !is_open {
        return;
    }

    // SAFETY: the caller's promise.
    let path = unsafe { CStr::from_ptr(path) }.to_bytes();
    if CLOCK_FILES.contains(&path) || CLOCK_DEVICES.iter().any(|start| path.starts_with(start)) {
        report(Obstacle::ForeignClock);
    }
}

/// Defines functions that call their originals, and then [`check`] the argument `path`.
macro_rules! checking {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $result:ty, $path:ident, $failure:expr;)*) => {
        replace! {$(
            fn $name($($argument: $kind),*) -> $result {
                let file = original::$name($($argument),*);
                check(file != $failure, $path);
                file
            }
        )*}
    };
}

checking! {
    open(path: *const c_char, flags: c_int, mode: c_uint) -> c_int, path, -1;
    open64(path: *const c_char, flags: c_int, mode: c_uint) -> c_int, path, -1;
    __open_2(path: *const c_char, flags: c_int) -> c_int, path, -1;
    __open64_2(path: *const c_char, flags: c_int) -> c_int, path, -1;
    openat(folder: c_int, path: *const c_char, flags: c_int, mode: c_uint) -> c_int, path, -1;
    openat64(folder: c_int, path: *const c_char, flags: c_int, mode: c_uint) -> c_int, path, -1;
    fopen(path: *const c_char, mode: *const c_char) -> Opaque, path, Opaque::default();
    fopen64(path: *const c_char, mode: *const c_char) -> Opaque, path, Opaque::default();
}
