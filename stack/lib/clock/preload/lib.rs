//! The library that `LD_PRELOAD` loads into an agent and its tools. It replaces the functions of the C library that read the time,
//! wait, set timers or start programs. Without a page, each of them only calls the original.
//!
//! These functions may be called in signal handlers and after vfork(2), so nothing here allocates or takes a lock.
//!
//! # Safety
//!
//! Each exported function has the contract of the C function of its name, and relies on nothing else.

#![no_std]

#[macro_use]
mod c;
mod alarms;
mod clock_files;
mod executable;
mod lists;
#[path = "../src/page.rs"]
mod page;
mod programs;
mod raw_calls;
mod time;
mod waits;

use core::ptr;
use core::sync::atomic::AtomicPtr;
use core::sync::atomic::Ordering::SeqCst;

use page::{Obstacle, PAGE_VARIABLE, Page, ProcessEvent, Work};

static PAGE: AtomicPtr<Page> = AtomicPtr::new(ptr::null_mut());

/// Makes the loader call [`start`] before the program's own code.
#[used]
#[unsafe(link_section = ".init_array")]
static START: extern "C" fn() = start;

extern "C" fn start() {
    c::require_libraries();
    c::keeping_errno(c::find_originals);
    page();
}

/// Returns the page of this process. A warm interpreter has none, and each of its forks sets the variable later.
fn page() -> Option<&'static Page> {
    // SAFETY: the pointer is null or that of a mapping which is never removed.
    unsafe { PAGE.load(SeqCst).as_ref() }.or_else(|| c::keeping_errno(join))
}

/// Maps the page that the environment names, and reports to the keeper that this process follows the clock.
fn join() -> Option<&'static Page> {
    // SAFETY: the name and the path are C strings. The file has the size of a page, and any bytes are a valid one.
    let page = unsafe {
        let path = ptr::NonNull::new(c::getenv(PAGE_VARIABLE.as_ptr()))?;
        let file = c::open(path.as_ptr(), c::O_RDWR | c::O_CLOEXEC);
        let address = c::mmap(ptr::null_mut(), size_of::<Page>(), c::PROT_READ_WRITE, c::MAP_SHARED, file, 0);
        c::close(file);
        if address as isize == -1 {
            return None;
        }
        &*address.cast::<Page>()
    };
    PAGE.store(ptr::from_ref(page).cast_mut(), SeqCst);
    let process = c::process_id();
    // The program that this process was before may have left these.
    waits::forget_all(page, process);
    alarms::forget_created(page, process);
    alarms::note_inherited_timer();
    page.record(process, ProcessEvent::Joined);
    waits::charge(page, Work::StartProgram);
    Some(page)
}

/// Makes the keeper give up, with the name of this program.
fn report(obstacle: Obstacle) {
    let Some(page) = page() else { return };
    let mut name = [0; 16];
    // SAFETY: the path is a C string, and the buffer has this length. A failure leaves the name empty.
    c::keeping_errno(|| unsafe {
        let file = c::open(c"/proc/self/comm".as_ptr(), c::O_CLOEXEC);
        c::pread(file, name.as_mut_ptr(), name.len(), 0);
        c::close(file);
    });
    page.report(obstacle, &name);
}

#[cfg(standalone)]
#[panic_handler]
fn panic(_: &core::panic::PanicInfo<'_>) -> ! {
    c::abort()
}
