//! A library for `LD_PRELOAD` that asks the [observer](../src/observer.rs) before a program connects, starts another
//! program, or opens one of a few files. If the observer does not answer, every call goes through unchanged.
//!
//! Its functions also run between vfork(2) and exec, so they allocate nothing.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name.

#![no_std]

#[macro_use]
mod original;
#[path = "observe/files.rs"]
mod files;
#[path = "../../../stack/lib/clock/preload/lists.rs"]
mod lists;
#[path = "observe/network.rs"]
mod network;
#[path = "observe/programs.rs"]
mod programs;
#[path = "observe/question.rs"]
mod question;
mod sockets;

use core::ffi::c_int;

use network::{route, shown_address};
use original as c;
use original::{Strings, abort};
use question::Question;

/// Makes the loader call [`start`] before the program's own code, which may wipe a password from its arguments.
#[used]
#[unsafe(link_section = ".init_array")]
static START: unsafe extern "C" fn(c_int, Strings, Strings) = start;

unsafe extern "C" fn start(_: c_int, arguments: Strings, variables: Strings) {
    // SAFETY: no other thread runs yet.
    unsafe { question::find_observer() };
    let mut question = Question::new("start");
    // SAFETY: the loader passes the lists that execve(2) takes.
    unsafe {
        match question.ask() {
            [b'w', b'r', b'a', b'p', 0, words @ ..] => programs::become_wrapper(words, arguments, variables),
            [b'w', b'a', b't', b'c', b'h', 0, list @ ..] => files::watch(list),
            _ => {}
        }
    }
}

#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    abort()
}
