//! Replaces the functions that start programs. Each new program gets the clock's variables, whatever environment it is given, and
//! is reported to the keeper.

use core::ffi::{CStr, c_char, c_int};
use core::ptr::null;
use core::sync::atomic::Ordering::SeqCst;

use crate::c::{self, Opaque, Strings, original};
use crate::executable::Executable;
use crate::page::{Obstacle, PAGE_VARIABLE, Page, ProcessEvent, SharedText};
use crate::{page, report};

const PRELOAD: &[u8] = b"LD_PRELOAD=";
/// The limits of what is built on the stack.
const VARIABLE_COUNT: usize = 1024;
const VARIABLE_SIZE: usize = 2048;

fn text(shared: &SharedText) -> &[u8] {
    // SAFETY: the keeper has written a C string there before any program started, and does not change it.
    unsafe { CStr::from_ptr(shared.as_ptr().cast()) }.to_bytes()
}

/// Joins parts into a C string in a buffer of zeros.
pub(crate) fn join(buffer: &mut [u8; VARIABLE_SIZE], parts: &[&[u8]]) -> Option<*const c_char> {
    let mut free_bytes = buffer.iter_mut().take(VARIABLE_SIZE - 1);
    for byte in parts.iter().copied().flatten() {
        *free_bytes.next()? = *byte;
    }
    Some(buffer.as_ptr().cast())
}

/// Calls `start` with these variables and those of the clock. Returns `None` if they are too many.
///
/// # Safety
/// `given` is null or a list of C strings.
unsafe fn with_clock<T>(page: &Page, given: Strings, start: impl FnOnce(Strings) -> T) -> Option<T> {
    let library = text(&page.library_path);
    let mut variables = [null(); VARIABLE_COUNT];
    let mut free_entries = variables.iter_mut().take(VARIABLE_COUNT - 1);
    let mut other_libraries: &[u8] = b"";
    // Copy all variables except the two of the clock, which are added below.
    for index in 0.. {
        if given.is_null() {
            break;
        }
        // SAFETY: the loop ends at the null pointer that ends the list.
        let Some(entry) = (unsafe { given.add(index).read().as_ref() }) else { break };
        // SAFETY: each entry is a C string.
        let variable = unsafe { CStr::from_ptr(entry) }.to_bytes();
        if let Some(value) = variable.strip_prefix(PRELOAD) {
            other_libraries =
                value.strip_prefix(library).map_or(value, |rest| rest.strip_prefix(b":").unwrap_or(rest));
        } else if !variable.strip_prefix(PAGE_VARIABLE.to_bytes()).is_some_and(|rest| rest.starts_with(b"="))
        {
            *free_entries.next()? = entry;
        }
    }
    let [mut preload, mut clock] = [[0; VARIABLE_SIZE]; 2];
    let separator: &[u8] = if other_libraries.is_empty() { b"" } else { b":" };
    *free_entries.next()? = join(&mut preload, &[PRELOAD, library, separator, other_libraries])?;
    *free_entries.next()? = join(&mut clock, &[PAGE_VARIABLE.to_bytes(), b"=", text(&page.own_path)])?;
    Some(start(variables.as_ptr()))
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
///
/// # Safety
/// As for [`with_clock`].
pub(crate) unsafe fn execute(
    program: Executable<'_>,
    variables: Strings,
    call: impl Fn(Strings) -> c_int,
) -> c_int {
    if let Some(page) = page() {
        let event = if program.is_static { ProcessEvent::ExecutesStatic } else { ProcessEvent::Executes };
        page.record_named(c::process_id(), event, program.name);
    }
    // SAFETY: the caller's promise.
    let result = unsafe { start(variables, call) };
    record(c::process_id(), ProcessEvent::Joined);
    result
}

/// Notes a shell that will not follow the clock. The C library starts it with the variables of this process, which we cannot
/// change safely while other threads run.
fn check_variables() {
    let Some(page) = page() else { return };
    let begins_with = |name: &CStr, start: &SharedText| {
        // SAFETY: the name is a C string, and so is a value that is not null.
        let value = unsafe { c::getenv(name.as_ptr()).as_ref().map(|value| CStr::from_ptr(value)) };
        value.is_some_and(|value| value.to_bytes().starts_with(text(start)))
    };
    if !begins_with(c"LD_PRELOAD", &page.library_path) || !begins_with(PAGE_VARIABLE, &page.own_path) {
        report(Obstacle::StrayProgram);
    }
}

/// Notes a new namespace of process ids. To the keeper, the ids that its processes write into the page would mean other processes.
pub(crate) fn check_namespaces(flags: usize) {
    const CLONE_NEWPID: usize = 0x2000_0000;
    if flags & CLONE_NEWPID != 0 {
        report(Obstacle::StrayProgram);
    }
}

/// Calls a function like posix_spawn(3).
fn spawn(
    program: Executable<'_>,
    child: Option<&mut c_int>,
    call: impl FnOnce(*mut c_int) -> c_int,
) -> c_int {
    let mut id = 0;
    let error = call(&raw mut id);
    if error == 0 {
        if let Some(page) = page() {
            let event = if program.is_static { ProcessEvent::SpawnedStatic } else { ProcessEvent::Spawned };
            page.record_named(id as u32, event, program.name);
        }
        if let Some(child) = child {
            *child = id;
        }
    }
    error
}

fn record_terminal() {
    record(c::process_id(), ProcessEvent::OpenedTerminal);
}

replace! {
    fn execve(path: *const c_char, arguments: Strings, variables: Strings) -> c_int {
        let program = Executable::at(path);
        execute(program, variables, |variables| original::execve(path, arguments, variables))
    }

    fn execvpe(name: *const c_char, arguments: Strings, variables: Strings) -> c_int {
        let program = Executable::search(name);
        execute(program, variables, |variables| original::execvpe(name, arguments, variables))
    }

    fn fexecve(file: c_int, arguments: Strings, variables: Strings) -> c_int {
        let program = Executable::in_file(file);
        execute(program, variables, |variables| original::fexecve(file, arguments, variables))
    }

    fn execveat(folder: c_int, path: *const c_char, arguments: Strings, variables: Strings, flags: c_int) -> c_int {
        let program = Executable::in_folder(folder, path);
        execute(program, variables, |variables| original::execveat(folder, path, arguments, variables, flags))
    }

    fn execv(path: *const c_char, arguments: Strings) -> c_int {
        execve(path, arguments, c::environ)
    }

    fn execvp(name: *const c_char, arguments: Strings) -> c_int {
        execvpe(name, arguments, c::environ)
    }

    fn posix_spawn(child: *mut c_int, path: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int {
        let program = Executable::at(path);
        spawn(program, child.as_mut(), |id| start(variables, |variables| original::posix_spawn(id, path, actions, settings, arguments, variables)))
    }

    fn posix_spawnp(child: *mut c_int, name: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int {
        let program = Executable::search(name);
        spawn(program, child.as_mut(), |id| start(variables, |variables| original::posix_spawnp(id, name, actions, settings, arguments, variables)))
    }

    /// The parent may end before the child has run, and then nothing else leads to the child.
    fn fork() -> c_int {
        let child = original::fork();
        if child > 0 {
            record(child as u32, ProcessEvent::Forked);
        }
        child
    }

    /// The original forks without calling [`fork`], and its parent ends at once.
    fn daemon(keeps_folder: c_int, keeps_streams: c_int) -> c_int {
        if page().is_none() {
            return original::daemon(keeps_folder, keeps_streams);
        }
        match fork() {
            -1 => return -1,
            0 => c::setsid(),
            _ => c::_exit(0),
        };
        if keeps_folder == 0 {
            c::chdir(c"/".as_ptr());
        }
        if keeps_streams == 0 {
            let null_device = c::open(c"/dev/null".as_ptr(), c::O_RDWR);
            if (0..=2).any(|stream| c::dup2(null_device, stream) == -1) {
                return -1;
            }
            if null_device > 2 {
                c::close(null_device);
            }
        }
        0
    }

    fn system(command: *const c_char) -> c_int {
        check_variables();
        original::system(command)
    }

    fn popen(command: *const c_char, mode: *const c_char) -> Opaque {
        check_variables();
        original::popen(command, mode)
    }

    fn unshare(flags: c_int) -> c_int {
        check_namespaces(flags as usize);
        original::unshare(flags)
    }

    fn unlockpt(master: c_int) -> c_int {
        record_terminal();
        original::unlockpt(master)
    }

    fn openpty(master: *mut c_int, slave: Opaque, name: Opaque, modes: Opaque, size: Opaque) -> c_int {
        let result = original::openpty(master, slave, name, modes, size);
        if result == 0 {
            record_terminal();
        }
        result
    }

    fn forkpty(master: *mut c_int, name: Opaque, modes: Opaque, size: Opaque) -> c_int {
        let child = original::forkpty(master, name, modes, size);
        if child > 0 {
            record(child as u32, ProcessEvent::Forked);
            record_terminal();
        }
        child
    }
}
