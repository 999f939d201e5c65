//! Starting programs. Each one gets the clock's variables, whatever environment it is given, and the keeper hears of it.

use core::ffi::{CStr, c_char, c_int};
use core::ptr::null;
use core::sync::atomic::Ordering::SeqCst;

use crate::c::{self, Opaque, Strings, original};
use crate::page;
use crate::page::{PAGE_VARIABLE, Page, ProcessEvent, SharedText};

const PRELOAD: &[u8] = b"LD_PRELOAD=";
/// The limits of what is built on the stack.
const VARIABLE_COUNT: usize = 1024;
const VARIABLE_SIZE: usize = 2048;

fn text(shared: &SharedText) -> &[u8] {
    // SAFETY: the keeper has written a C string there before any program started, and does not change it.
    unsafe { CStr::from_ptr(shared.as_ptr().cast()) }.to_bytes()
}

/// Joins parts into a C string in a buffer of zeros.
fn join(buffer: &mut [u8; VARIABLE_SIZE], parts: &[&[u8]]) -> Option<*const c_char> {
    let mut places = buffer.iter_mut().take(VARIABLE_SIZE - 1);
    for byte in parts.iter().copied().flatten() {
        *places.next()? = *byte;
    }
    Some(buffer.as_ptr().cast())
}

/// Calls `start` with these variables and those of the clock. Returns `None` if they are too many.
///
/// # Safety
/// `given` is null or a list of C strings.
unsafe fn with_clock<T>(page: &Page, given: Strings, start: impl FnOnce(Strings) -> T) -> Option<T> {
    let library = text(&page.library_path);
    let mut all = [null(); VARIABLE_COUNT];
    let mut places = all.iter_mut().take(VARIABLE_COUNT - 1);
    let mut others: &[u8] = b"";
    for at in (0..).take_while(|_| !given.is_null()) {
        // SAFETY: the loop ends at the null pointer that ends the list.
        let Some(entry) = (unsafe { given.add(at).read().as_ref() }) else { break };
        // SAFETY: each entry is a C string.
        let variable = unsafe { CStr::from_ptr(entry) }.to_bytes();
        if let Some(value) = variable.strip_prefix(PRELOAD) {
            others =
                value.strip_prefix(library).map_or(value, |rest| rest.strip_prefix(b":").unwrap_or(rest));
        } else if !variable.strip_prefix(PAGE_VARIABLE.to_bytes()).is_some_and(|rest| rest.starts_with(b"="))
        {
            *places.next()? = entry;
        }
    }
    let [mut preload, mut clock] = [[0; VARIABLE_SIZE]; 2];
    let separator: &[u8] = if others.is_empty() { b"" } else { b":" };
    *places.next()? = join(&mut preload, &[PRELOAD, library, separator, others])?;
    *places.next()? = join(&mut clock, &[PAGE_VARIABLE.to_bytes(), b"=", text(&page.own_path)])?;
    Some(start(all.as_ptr()))
}

/// Calls a function that starts a program with these variables.
///
/// # Safety
/// As for [`with_clock`].
unsafe fn start(variables: Strings, call: impl Fn(Strings) -> c_int) -> c_int {
    let Some(page) = page() else { return call(variables) };
    // SAFETY: the caller's promise.
    unsafe { with_clock(page, variables, &call) }.unwrap_or_else(|| {
        page.has_overflowed.store(1, SeqCst);
        call(variables)
    })
}

fn record(process: u32, event: ProcessEvent) {
    if let Some(page) = page() {
        page.record(process, event);
    }
}

/// Calls a function of the exec family, which returns only if it has failed.
fn execute(call: impl FnOnce() -> c_int) -> c_int {
    record(c::process_id(), ProcessEvent::Executes);
    let result = call();
    record(c::process_id(), ProcessEvent::Joined);
    result
}

/// Calls a function like posix_spawn(3).
fn spawn(child: Option<&mut c_int>, call: impl FnOnce(*mut c_int) -> c_int) -> c_int {
    let mut id = 0;
    let error = call(&raw mut id);
    if error == 0 {
        record(id as u32, ProcessEvent::Spawned);
        child.into_iter().for_each(|child| *child = id);
    }
    error
}

fn record_terminal(master: c_int) {
    record(c::process_id(), ProcessEvent::OpenedTerminal(master as u16));
}

replace! {
    fn execve(path: *const c_char, arguments: Strings, variables: Strings) -> c_int {
        execute(|| start(variables, |variables| original::execve(path, arguments, variables)))
    }

    fn execvpe(name: *const c_char, arguments: Strings, variables: Strings) -> c_int {
        execute(|| start(variables, |variables| original::execvpe(name, arguments, variables)))
    }

    fn execv(path: *const c_char, arguments: Strings) -> c_int {
        execve(path, arguments, c::environ)
    }

    fn execvp(name: *const c_char, arguments: Strings) -> c_int {
        execvpe(name, arguments, c::environ)
    }

    fn posix_spawn(child: *mut c_int, path: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int {
        spawn(child.as_mut(), |id| start(variables, |variables| original::posix_spawn(id, path, actions, settings, arguments, variables)))
    }

    fn posix_spawnp(child: *mut c_int, name: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int {
        spawn(child.as_mut(), |id| start(variables, |variables| original::posix_spawnp(id, name, actions, settings, arguments, variables)))
    }

    /// The parent may end before the child has run, and then nothing else leads to the child.
    fn fork() -> c_int {
        let child = original::fork();
        if child > 0 {
            record(child as u32, ProcessEvent::Forked);
        }
        child
    }

    fn unlockpt(master: c_int) -> c_int {
        record_terminal(master);
        original::unlockpt(master)
    }

    fn openpty(master: *mut c_int, slave: Opaque, name: Opaque, modes: Opaque, size: Opaque) -> c_int {
        let result = original::openpty(master, slave, name, modes, size);
        if result == 0 {
            record_terminal(*master);
        }
        result
    }

    fn forkpty(master: *mut c_int, name: Opaque, modes: Opaque, size: Opaque) -> c_int {
        let child = original::forkpty(master, name, modes, size);
        if child > 0 {
            record(child as u32, ProcessEvent::Forked);
            record_terminal(*master);
        }
        child
    }
}
