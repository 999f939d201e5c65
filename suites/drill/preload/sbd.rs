//! A library with which files stand in for the disks, the watchdog and the reset of a node. Each program of a node
//! with SBD loads it. `src/harness/watchdog.rs` reads what it writes.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name. On the supported systems, the optional last
//! argument of `open` and `ioctl` is passed as a fixed one is.

#![no_std]

use core::ffi::{CStr, c_char, c_int, c_ulong, c_void};
use core::mem::transmute_copy;

const DISKS: &[u8] = b"/run/drill/disks/";
const RESET: &CStr = c"/run/drill/reset";
const SYSRQ: &CStr = c"/proc/sysrq-trigger";

const RTLD_NEXT: *mut c_void = -1_isize as *mut c_void;
const AT_FDCWD: c_int = -100;
const O_WRONLY_APPEND: c_int = 0o2001;
const O_DIRECT: c_int = if cfg!(target_arch = "x86_64") { 0o40000 } else { 0o200000 };
/// The place of `st_mode` in a `struct stat`, in units of its own size.
const MODE_PLACE: usize = if cfg!(target_arch = "x86_64") { 6 } else { 4 };
const BLOCK_DEVICE_MODE: u32 = 0o060600;
const SECTOR_SIZE: c_int = 512;
const BLKSSZGET: u32 = 0x1268;
const WDIOC_SETOPTIONS: u32 = 0x8004_5704;
const WDIOC_SETTIMEOUT: u32 = 0xc004_5706;
const RB_POWER_OFF: c_int = 0x4321_fedc;

// Before glibc 2.34, `dlsym` is in a library of its own.
#[link(name = "dl")]
#[link(name = "c")]
unsafe extern "C" {
    fn dlsym(handle: *mut c_void, name: *const c_char) -> *mut c_void;
    fn openat(folder: c_int, path: *const c_char, flags: c_int, ...) -> c_int;
    fn write(file: c_int, bytes: *const c_void, size: usize) -> isize;
    safe fn pause() -> c_int;
    safe fn abort() -> !;
}

#[unsafe(no_mangle)]
unsafe extern "C" fn ioctl(file: c_int, request: c_ulong, value: *mut c_int) -> c_int {
    type Ioctl = unsafe extern "C" fn(c_int, c_ulong, ...) -> c_int;
    // SAFETY: the caller's promise. The first two requests have an `int` as their argument.
    unsafe {
        match request as u32 {
            BLKSSZGET => *value = SECTOR_SIZE,
            WDIOC_SETTIMEOUT => {
                let [a, b, c, d] = (*value).to_le_bytes();
                write(file, [b'T', a, b, c, d].as_ptr().cast(), 5);
            }
            // To stop the watchdog, sbd also writes a `V`.
            WDIOC_SETOPTIONS => {}
            _ => return original::<Ioctl>(c"ioctl")(file, request, value),
        }
    }
    0
}

/// The disks are files in memory, for which older kernels refuse `O_DIRECT`.
#[unsafe(no_mangle)]
unsafe extern "C" fn open(path: *const c_char, flags: c_int, mode: u32) -> c_int {
    // SAFETY: the caller's promise.
    unsafe { openat(AT_FDCWD, path, if is_disk(path) { flags & !O_DIRECT } else { flags }, mode) }
}

#[unsafe(no_mangle)]
unsafe extern "C" fn fopen(path: *const c_char, mode: *const c_char) -> *mut c_void {
    type Fopen = unsafe extern "C" fn(*const c_char, *const c_char) -> *mut c_void;
    // SAFETY: the caller's promise.
    unsafe {
        let is_sysrq = !path.is_null() && CStr::from_ptr(path) == SYSRQ;
        original::<Fopen>(c"fopen")(if is_sysrq { RESET.as_ptr() } else { path }, mode)
    }
}

/// The system call is never made. The harness ends the node.
#[unsafe(no_mangle)]
extern "C" fn reboot(how: c_int) -> c_int {
    let letter = if how == RB_POWER_OFF { b"o" } else { b"b" };
    // SAFETY: the path is a C string, and the letter has one byte.
    unsafe { write(openat(AT_FDCWD, RESET.as_ptr(), O_WRONLY_APPEND), letter.as_ptr().cast(), 1) };
    loop {
        pause();
    }
}

/// fence_sbd demands a block device.
#[unsafe(no_mangle)]
unsafe extern "C" fn lstat64(path: *const c_char, status: *mut u32) -> c_int {
    type Lstat = unsafe extern "C" fn(*const c_char, *mut u32) -> c_int;
    // SAFETY: the caller's promise.
    unsafe { show_as_block_device(original::<Lstat>(c"lstat64")(path, status), path, status) }
}

/// This is `lstat64` before glibc 2.33.
#[unsafe(no_mangle)]
unsafe extern "C" fn __lxstat64(version: c_int, path: *const c_char, status: *mut u32) -> c_int {
    type Lstat = unsafe extern "C" fn(c_int, *const c_char, *mut u32) -> c_int;
    // SAFETY: the caller's promise.
    unsafe { show_as_block_device(original::<Lstat>(c"__lxstat64")(version, path, status), path, status) }
}

unsafe fn show_as_block_device(result: c_int, path: *const c_char, status: *mut u32) -> c_int {
    // SAFETY: after a success, `path` is a C string and `status` is a `struct stat`.
    unsafe {
        if result == 0 && is_disk(path) {
            *status.add(MODE_PLACE) = BLOCK_DEVICE_MODE;
        }
    }
    result
}

unsafe fn is_disk(path: *const c_char) -> bool {
    // SAFETY: the path is null or a C string.
    !path.is_null() && unsafe { CStr::from_ptr(path) }.to_bytes().starts_with(DISKS)
}

/// Returns the function of the C library that has this name and the type `F`.
unsafe fn original<F>(name: &CStr) -> F {
    // SAFETY: the name is a C string, and the caller promises the type.
    unsafe {
        let address = dlsym(RTLD_NEXT, name.as_ptr());
        if address.is_null() {
            abort();
        }
        transmute_copy(&address)
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
