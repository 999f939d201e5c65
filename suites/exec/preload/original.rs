//! Calls the functions of the C library that a preloaded library replaces.

use core::ffi::{CStr, c_char, c_int, c_void};

pub(crate) const RTLD_NEXT: *mut c_void = -1_isize as *mut c_void;

pub(crate) type Strings = *const *const c_char;

// Before glibc 2.34, `dlsym` is in a library of its own.
#[link(name = "dl")]
#[link(name = "c")]
unsafe extern "C" {
    pub(crate) fn dlsym(handle: *mut c_void, name: *const c_char) -> *mut c_void;
    pub(crate) safe fn __errno_location() -> *mut c_int;
    pub(crate) safe fn abort() -> !;
}

/// Calls the function of the C library that has this name. Each argument is followed by its type.
macro_rules! original {
    ($name:literal ($($value:expr => $kind:ty),*) -> $result:ty) => {{
        use core::sync::atomic::{AtomicPtr, Ordering::Relaxed};
        static FOUND: AtomicPtr<core::ffi::c_void> = AtomicPtr::new(core::ptr::null_mut());
        if FOUND.load(Relaxed).is_null() {
            FOUND.store($crate::original::dlsym($crate::original::RTLD_NEXT, $name.as_ptr()), Relaxed);
        }
        core::mem::transmute::<*mut _, unsafe extern "C" fn($($kind),*) -> $result>(FOUND.load(Relaxed))($($value),*)
    }};
}

/// # Safety
/// The pointer is null, or a C string that is never freed.
pub(crate) unsafe fn text(pointer: *const c_char) -> &'static str {
    // SAFETY: the caller's promise.
    if pointer.is_null() { "" } else { unsafe { CStr::from_ptr(pointer) }.to_str().unwrap_or_default() }
}
