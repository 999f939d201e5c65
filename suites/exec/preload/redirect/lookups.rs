//! Tells the sandbox for which port a lookup has failed. The question to DNS holds only the name.

use core::ffi::{c_char, c_int, c_uint, c_void};

use crate::original::{__errno_location, text};

/// The flag with which a program only asks whether a text is an address.
const AI_NUMERICHOST: c_int = 4;

#[unsafe(no_mangle)]
unsafe extern "C" fn getaddrinfo(
    name: *const c_char,
    service: *const c_char,
    hints: *const c_void,
    found: *mut *mut c_void,
) -> c_int {
    // SAFETY: the arguments are passed on unchanged, and each thread has an `errno`.
    unsafe {
        let result = original!(c"getaddrinfo"(
            name => *const c_char, service => *const c_char, hints => *const c_void, found => *mut *mut c_void
        ) -> c_int);
        // The flags are the first field of the hints.
        let is_lookup = hints.is_null() || hints.cast::<c_int>().read() & AI_NUMERICHOST == 0;
        if result != 0 && is_lookup && !name.is_null() {
            let (errno, port) = (__errno_location().read(), text(service).parse::<u16>().unwrap_or(0));
            // The filter asks about each connect(2). Without a socket, the call has no other effect.
            original!(c"connect"(-1 => c_int, name => *const c_char, c_uint::from(port) => c_uint) -> c_int);
            __errno_location().write(errno);
        }
        result
    }
}
