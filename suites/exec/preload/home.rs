//! A library for `LD_PRELOAD`, with which the user's own entry in the password file has the home that
//! `FENCELAB_HOME` or `HOME` names.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name, and so has each that takes a name.

#![no_std]

use core::ffi::{CStr, c_char, c_int, c_void};
use core::mem::transmute;
use core::ptr::null_mut;

const RTLD_NEXT: *mut c_void = -1_isize as *mut c_void;

/// `struct passwd`.
#[repr(C)]
struct Entry {
    name: *mut c_char,
    password: *mut c_char,
    user: u32,
    group: u32,
    comment: *mut c_char,
    home: *mut c_char,
    shell: *mut c_char,
}

type LookUp<Key> = unsafe extern "C" fn(Key) -> *mut Entry;
type LookUpInto<Key> = unsafe extern "C" fn(Key, *mut Entry, *mut c_char, usize, *mut *mut Entry) -> c_int;

// Before glibc 2.34, `dlsym` is in a library of its own.
#[link(name = "dl")]
#[link(name = "c")]
unsafe extern "C" {
    fn dlsym(handle: *mut c_void, name: *const c_char) -> *mut c_void;
    fn getenv(name: *const c_char) -> *mut c_char;
    safe fn getuid() -> u32;
    safe fn abort() -> !;
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpwuid(user: u32) -> *mut Entry {
    // SAFETY: the caller's promise.
    unsafe { look_up(c"getpwuid", user) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpwuid_r(
    user: u32,
    entry: *mut Entry,
    buffer: *mut c_char,
    size: usize,
    result: *mut *mut Entry,
) -> c_int {
    // SAFETY: the caller's promise.
    unsafe { look_up_into(c"getpwuid_r", user, entry, buffer, size, result) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpwnam(user: *const c_char) -> *mut Entry {
    // SAFETY: the caller's promise.
    unsafe { look_up(c"getpwnam", user) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn getpwnam_r(
    user: *const c_char,
    entry: *mut Entry,
    buffer: *mut c_char,
    size: usize,
    result: *mut *mut Entry,
) -> c_int {
    // SAFETY: the caller's promise.
    unsafe { look_up_into(c"getpwnam_r", user, entry, buffer, size, result) }
}

unsafe fn look_up<Key>(name: &CStr, key: Key) -> *mut Entry {
    // SAFETY: the function of this name has this type, and returns null or an entry.
    unsafe {
        let original: Option<LookUp<Key>> = transmute(dlsym(RTLD_NEXT, name.as_ptr()));
        let Some(original) = original else { return null_mut() };
        let entry = original(key);
        replace_home(entry.as_mut());
        entry
    }
}

unsafe fn look_up_into<Key>(
    name: &CStr,
    key: Key,
    entry: *mut Entry,
    buffer: *mut c_char,
    size: usize,
    result: *mut *mut Entry,
) -> c_int {
    // SAFETY: the function of this name has this type, and sets `result` to null or to an entry.
    unsafe {
        *result = null_mut();
        let original: Option<LookUpInto<Key>> = transmute(dlsym(RTLD_NEXT, name.as_ptr()));
        let Some(original) = original else { return 0 };
        let error = original(key, entry, buffer, size, result);
        replace_home((*result).as_mut());
        error
    }
}

fn replace_home(entry: Option<&mut Entry>) {
    let Some(entry) = entry.filter(|entry| entry.user == getuid()) else { return };

    // SAFETY: the names are C strings.
    let homes = [c"FENCELAB_HOME", c"HOME"].map(|name| unsafe { getenv(name.as_ptr()) });
    entry.home =
        homes.into_iter().find(|home| !home.is_null()).unwrap_or(c"/nonexistent".as_ptr().cast_mut());
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
