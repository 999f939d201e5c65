//! A library for `LD_PRELOAD` that does the work of a network namespace and of mounts where those are missing. It leads
//! the address of a device to the socket that stands for the device, and starts a wrapper in place of a program. It
//! also [repeats](restart) the calls that a signal has interrupted only because of the filter, and spares the filter
//! the [reads of ordinary files](reads). It reports the ports of [failed lookups](lookups), and on request the
//! [logins] of tools.
//!
//! The library protects nothing. The sandbox's filter stops a program that ignores it.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name.

#![no_std]

use core::ffi::{c_char, c_int, c_ulong};
use core::net::SocketAddr;
use core::ptr::null_mut;
use core::sync::atomic::AtomicPtr;
use core::sync::atomic::Ordering::Relaxed;

const AT_EXECFN: c_ulong = 31;
const PATH_MAX: usize = 4096;

/// The value of `FENCELAB_REDIRECTS` at the start: lines that alternate between a device's address and its socket's.
static REDIRECTS: AtomicPtr<c_char> = AtomicPtr::new(null_mut());

unsafe extern "C" {
    fn getenv(name: *const c_char) -> *mut c_char;
    fn readlink(path: *const c_char, target: *mut u8, size: usize) -> isize;
    safe fn getauxval(kind: c_ulong) -> *const c_char;
}

#[macro_use]
mod original;
#[path = "redirect/logins.rs"]
mod logins;
#[path = "redirect/lookups.rs"]
mod lookups;
#[path = "redirect/reads.rs"]
mod reads;
#[path = "redirect/restart.rs"]
mod restart;
mod sockets;

use original::{Strings, abort, text};
use sockets::Route;

/// Makes the loader call [`start`] before the program's own code.
#[used]
#[unsafe(link_section = ".init_array")]
static START: unsafe extern "C" fn(c_int, Strings, Strings) = start;

unsafe extern "C" fn start(_: c_int, arguments: Strings, variables: Strings) {
    // SAFETY: the names are C strings, and the loader passes the lists that execve(2) takes.
    unsafe {
        REDIRECTS.store(getenv(c"FENCELAB_REDIRECTS".as_ptr()), Relaxed);
        reads::REPLACED_NAMES.store(getenv(c"FENCELAB_REPLACED".as_ptr()), Relaxed);
        logins::note_start(arguments, variables);
        if let Some(wrapper) = find_wrapper(text(getenv(c"FENCELAB_WRAPPERS".as_ptr()))) {
            original!(c"execve"(wrapper.as_ptr() => *const u8, arguments => Strings, variables => Strings) -> c_int);
        }
    }
}

/// Returns the wrapper of this program as a C string. The lines of `table` alternate between a program and its wrapper.
fn find_wrapper(table: &str) -> Option<[u8; PATH_MAX]> {
    let mut path = [0; PATH_MAX];
    // SAFETY: the buffer has this size.
    let length =
        usize::try_from(unsafe { readlink(c"/proc/self/exe".as_ptr(), path.as_mut_ptr(), PATH_MAX) }).ok()?;
    let (_, wrapper) = pairs(table).find(|(program, _)| Some(program.as_bytes()) == path.get(..length))?;

    // The wrapper starts the real program by a link in its own folder.
    let (folder, _) = wrapper.rsplit_once('/')?;
    // SAFETY: the kernel passes the path of the program as a C string.
    if unsafe { text(getauxval(AT_EXECFN)) }.starts_with(folder) {
        return None;
    }
    path.get_mut(..wrapper.len())?.copy_from_slice(wrapper.as_bytes());
    *path.get_mut(wrapper.len())? = 0;
    Some(path)
}

fn pairs(table: &str) -> impl Iterator<Item = (&str, &str)> {
    let mut lines = table.lines();
    core::iter::from_fn(move || Some((lines.next()?, lines.next()?)))
}

/// Returns each device's address with that of its socket.
fn redirects() -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
    // SAFETY: the strings of the first environment are never freed.
    let table = unsafe { text(REDIRECTS.load(Relaxed)) };
    pairs(table).filter_map(|(shown, local)| Some((shown.parse().ok()?, local.parse().ok()?)))
}

/// Returns where a socket is to send in place of `wanted`.
fn route(_socket: c_int, wanted: SocketAddr) -> Route {
    redirects()
        .find(|(shown, _)| *shown == wanted)
        .map_or(Route::Direct, |(_, local)| Route::Redirected(local))
}

/// Returns the address of the device for which a socket of fencelab stands.
fn shown_address(local: SocketAddr) -> Option<SocketAddr> {
    redirects().find(|(_, known)| *known == local).map(|(shown, _)| shown)
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
