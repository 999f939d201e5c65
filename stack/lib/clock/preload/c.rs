//! The types, numbers and functions of the GNU C library on 64-bit Linux.

use core::ffi::{CStr, c_char, c_int, c_long, c_uint, c_void};
use core::sync::atomic::AtomicPtr;
use core::sync::atomic::Ordering::Relaxed;

use crate::page::{OWN_OPEN_MODE, Obstacle};

pub(crate) const EINTR: c_int = 4;
pub(crate) const EAGAIN: c_int = 11;
pub(crate) const EINVAL: c_int = 22;
const ENOSYS: c_int = 38;
pub(crate) const ETIMEDOUT: c_int = 110;
pub(crate) const O_RDWR: c_int = 2;
pub(crate) const O_NONBLOCK: c_int = 0o4000;
pub(crate) const O_CLOEXEC: c_int = 0o2_000_000;
pub(crate) const PROT_READ_WRITE: c_int = 3;
pub(crate) const MAP_SHARED: c_int = 1;
pub(crate) const SIG_BLOCK: c_int = 0;
pub(crate) const SIG_UNBLOCK: c_int = 1;
pub(crate) const CLOCK_REALTIME: c_int = 0;
pub(crate) const CLOCK_MONOTONIC: c_int = 1;
pub(crate) const TIMER_ABSTIME: c_int = 1;
pub(crate) const SA_RESTART: c_int = 0x1000_0000;
const SYS_GETTID: c_long = call_number(186, 178);
pub(crate) const SYS_OPENAT: c_long = call_number(257, 56);
pub(crate) const SYS_FUTEX: c_long = call_number(202, 98);
pub(crate) const SYS_PPOLL: c_long = call_number(271, 73);

/// Returns the number that a system call has on this processor.
pub(crate) const fn call_number(x86_64: c_long, aarch64: c_long) -> c_long {
    if cfg!(target_arch = "x86_64") { x86_64 } else { aarch64 }
}

pub(crate) const SECOND: u64 = 1_000_000_000;

/// A `timespec` or a `timeval`: seconds, and a fraction in units of `UNIT` nanoseconds.
#[repr(C)]
#[derive(Clone, Copy)]
pub(crate) struct CTime<const UNIT: u64> {
    seconds: i64,
    fraction: i64,
}
pub(crate) type Timespec = CTime<1>;
pub(crate) type Timeval = CTime<1000>;

impl<const UNIT: u64> CTime<UNIT> {
    pub(crate) fn from_nanos(nanos: u64) -> Self {
        Self { seconds: (nanos / SECOND) as i64, fraction: (nanos % SECOND / UNIT) as i64 }
    }

    /// Returns `None` for a value that the kernel refuses. The original function then reports the error.
    pub(crate) fn nanos(&self) -> Option<u64> {
        let fraction = u64::try_from(self.fraction).ok()?.checked_mul(UNIT)?;
        if UNIT == 1 && fraction >= SECOND {
            return None;
        }
        Some(u64::try_from(self.seconds).ok()?.saturating_mul(SECOND).saturating_add(fraction))
    }
}

/// A `sigset_t`. The kernel knows only the first word.
#[repr(C)]
#[derive(Clone, Copy, Default)]
pub(crate) struct SignalSet(pub(crate) [u64; 16]);

/// A `struct sigaction`.
#[repr(C)]
pub(crate) struct SignalAction {
    pub(crate) handler: extern "C" fn(c_int),
    pub(crate) mask: SignalSet,
    pub(crate) flags: c_int,
    pub(crate) restorer: usize,
}

/// The start of a `struct sigevent`.
#[repr(C)]
#[derive(Clone, Copy)]
pub(crate) struct SignalEvent {
    pub(crate) value: u64,
    pub(crate) signal: c_int,
    pub(crate) notify: c_int,
    pub(crate) thread: u32,
}

/// A list of C strings that ends with a null pointer.
pub(crate) type Strings = *const *const c_char;
/// A pointer that is only passed on.
pub(crate) type Opaque = *mut c_void;

// Before glibc 2.34, the C library is split into these parts.
#[link(name = "dl")]
#[link(name = "pthread")]
#[link(name = "rt")]
#[link(name = "util")]
#[link(name = "c")]
unsafe extern "C" {
    pub(crate) static environ: Strings;
    pub(crate) static program_invocation_short_name: *const c_char;
    #[cfg(standalone)]
    pub(crate) safe fn abort() -> !;
    safe fn getpid() -> c_int;
    safe fn __errno_location() -> *mut c_int;
    fn dlsym(handle: isize, name: *const c_char) -> Opaque;
    fn dlvsym(handle: isize, name: *const c_char, version: *const c_char) -> Opaque;
    safe fn dlerror() -> *const c_char;
    fn sem_post(semaphore: Opaque) -> c_int;
    fn mq_close(queue: c_int) -> c_int;
    fn login_tty(terminal: c_int) -> c_int;
    pub(crate) safe fn _exit(status: c_int) -> !;
    pub(crate) safe fn setsid() -> c_int;
    pub(crate) fn chdir(path: *const c_char) -> c_int;
    pub(crate) fn dup2(file: c_int, copy: c_int) -> c_int;
    pub(crate) fn getenv(name: *const c_char) -> *mut c_char;
    pub(crate) fn access(path: *const c_char, rights: c_int) -> c_int;
    pub(crate) fn pread(file: c_int, bytes: *mut u8, length: usize, from: i64) -> isize;
    pub(crate) fn write(file: c_int, bytes: *const u8, length: usize) -> isize;
    pub(crate) fn close(file: c_int) -> c_int;
    pub(crate) fn mmap(
        at: Opaque,
        size: usize,
        rights: c_int,
        flags: c_int,
        file: c_int,
        from: i64,
    ) -> Opaque;
    pub(crate) fn sigaction(signal: c_int, action: *const SignalAction, old: *mut SignalAction) -> c_int;
    pub(crate) fn pthread_sigmask(how: c_int, set: *const SignalSet, old: *mut SignalSet) -> c_int;
}

/// Refers to a function each of libpthread, librt and libutil, so that they are loaded with this library.
///
/// If a plug-in loaded one of them later, its calls would reach us, but [`find`] would not see the originals.
pub(crate) fn require_libraries() {
    core::hint::black_box([sem_post as *const (), mq_close as *const (), login_tty as *const ()]);
}

/// Opens a file that exists, with a system call. The search for an original of `open` could report an obstacle, and
/// so come back here.
///
/// # Safety
/// The path is a C string.
pub(crate) unsafe fn openat(folder: c_int, path: *const c_char, flags: c_int) -> c_int {
    let (folder, flags, mode) = (folder as usize, flags as usize, OWN_OPEN_MODE as usize);
    // SAFETY: the caller's promise.
    unsafe { original::syscall(SYS_OPENAT, folder, path as usize, flags, mode, 0, 0) as c_int }
}

/// Does the same in the working folder.
///
/// # Safety
/// The path is a C string.
pub(crate) unsafe fn open(path: *const c_char, flags: c_int) -> c_int {
    const AT_FDCWD: c_int = -100;
    // SAFETY: the caller's promise.
    unsafe { openat(AT_FDCWD, path, flags) }
}

pub(crate) fn process_id() -> u32 {
    getpid() as u32
}

pub(crate) fn thread_id() -> u32 {
    // SAFETY: gettid(2) has no arguments.
    unsafe { original::syscall(SYS_GETTID, 0, 0, 0, 0, 0, 0) as u32 }
}

pub(crate) fn errno() -> c_int {
    // SAFETY: each thread has its own errno.
    unsafe { *__errno_location() }
}

/// Sets errno, and returns -1.
pub(crate) fn fail(error: c_int) -> c_int {
    // SAFETY: each thread has its own errno.
    unsafe { *__errno_location() = error };
    -1
}

/// Does our own work without changing what the program finds in errno.
pub(crate) fn keeping_errno<T>(work: impl FnOnce() -> T) -> T {
    let before = errno();
    let result = work();
    fail(before);
    result
}

/// Returns the current version of a function that also has an older one, which dlsym(3) prefers before glibc 2.36.
fn current_version(name: &CStr) -> Option<&'static CStr> {
    match name.to_bytes() {
        _ if !cfg!(target_arch = "x86_64") => None,
        b"pthread_cond_timedwait" => Some(c"GLIBC_2.3.2"),
        b"timer_create" | b"timer_settime" | b"timer_gettime" | b"timer_getoverrun" | b"timer_delete" => {
            Some(c"GLIBC_2.3.3")
        }
        b"posix_spawn" | b"posix_spawnp" => Some(c"GLIBC_2.15"),
        _ => None,
    }
}

/// Returns the address of the next function of this name, which may be that of another preloaded library.
fn find(cache: &AtomicPtr<c_void>, name: &str) -> Option<Opaque> {
    /// Marks a search that has failed, so that it is not repeated in a signal handler.
    const MISSING: Opaque = core::ptr::dangling_mut();
    const RTLD_NEXT: isize = -1;
    if cache.load(Relaxed).is_null()
        && let Ok(name) = CStr::from_bytes_with_nul(name.as_bytes())
    {
        // SAFETY: the name and the version are C strings.
        let address = unsafe {
            match current_version(name) {
                Some(version) => dlvsym(RTLD_NEXT, name.as_ptr(), version.as_ptr()),
                None => dlsym(RTLD_NEXT, name.as_ptr()),
            }
        };
        if address.is_null() {
            // The program must not take this error for one of its own.
            dlerror();
        }
        cache.store(if address.is_null() { MISSING } else { address }, Relaxed);
    }

    let address = cache.load(Relaxed);
    (!address.is_null() && address != MISSING).then_some(address)
}

/// The result of a call whose original this C library does not have.
macro_rules! failure {
    () => {
        -1
    };
    ($result:expr) => {
        $result
    };
}

/// Declares the replaced functions whose originals are needed. One that does not fail with -1 has its result
/// after `=>`.
macro_rules! originals {
    ($(fn $name:ident($($argument:ident: $kind:ty),*) -> $result:ty $(=> $failure:expr)?;)*) => {
        #[allow(non_upper_case_globals)]
        mod address {
            $(pub(super) static $name: super::AtomicPtr<super::c_void> = super::AtomicPtr::new(core::ptr::null_mut());)*
        }

        /// The functions of the C library under their own names.
        pub(crate) mod original {
            use super::*;
            $(pub(crate) unsafe fn $name($($argument: $kind),*) -> $result {
                let Some(address) = find(&address::$name, concat!(stringify!($name), "\0")) else {
                    // The program has looked for the function, and would have done without it if it had not
                    // found ours.
                    crate::report(Obstacle::MissingFunction);
                    fail(ENOSYS);
                    return failure!($($failure)?);
                };
                // SAFETY: the function has this signature, and the caller keeps its contract.
                unsafe { core::mem::transmute::<Opaque, unsafe extern "C" fn($($kind),*) -> $result>(address)($($argument),*) }
            })*
        }

        /// Looks all of them up now, because dlsym(3) may not be called in a signal handler.
        pub(crate) fn find_originals() {
            $(find(&address::$name, concat!(stringify!($name), "\0"));)*
        }
    };
}

originals! {
    fn syscall(number: c_long, a: usize, b: usize, c: usize, d: usize, e: usize, f: usize) -> c_long;
    fn clock_gettime(clock: c_int, time: *mut Timespec) -> c_int;
    fn times(used: Opaque) -> c_long;
    fn sysinfo(uptime: *mut c_long) -> c_int;
    fn adjtimex(state: Opaque) -> c_int;
    fn clock_adjtime(clock: c_int, state: Opaque) -> c_int;
    fn ntp_gettime(time: *mut Timeval) -> c_int;
    fn ntp_gettimex(time: *mut Timeval) -> c_int;
    fn open(path: *const c_char, flags: c_int, mode: c_uint) -> c_int;
    fn open64(path: *const c_char, flags: c_int, mode: c_uint) -> c_int;
    fn __open_2(path: *const c_char, flags: c_int) -> c_int;
    fn __open64_2(path: *const c_char, flags: c_int) -> c_int;
    fn openat(folder: c_int, path: *const c_char, flags: c_int, mode: c_uint) -> c_int;
    fn openat64(folder: c_int, path: *const c_char, flags: c_int, mode: c_uint) -> c_int;
    fn fopen(path: *const c_char, mode: *const c_char) -> Opaque => core::ptr::null_mut();
    fn fopen64(path: *const c_char, mode: *const c_char) -> Opaque => core::ptr::null_mut();
    fn clock_nanosleep(clock: c_int, flags: c_int, time: *const Timespec, left: *mut Timespec) -> c_int => ENOSYS;
    fn ppoll(files: Opaque, count: usize, time: *const Timespec, mask: *const SignalSet) -> c_int;
    fn select(count: c_int, read: Opaque, write: Opaque, other: Opaque, time: *mut Timeval) -> c_int;
    fn pselect(count: c_int, read: Opaque, write: Opaque, other: Opaque, time: *const Timespec, mask: *const SignalSet) -> c_int;
    fn epoll_pwait(file: c_int, events: Opaque, count: c_int, millis: c_int, mask: *const SignalSet) -> c_int;
    fn sigtimedwait(set: *const SignalSet, info: Opaque, time: *const Timespec) -> c_int;
    fn sem_timedwait(semaphore: Opaque, time: *const Timespec) -> c_int;
    fn sem_clockwait(semaphore: Opaque, clock: c_int, time: *const Timespec) -> c_int;
    fn pthread_cond_timedwait(condition: Opaque, mutex: Opaque, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_cond_clockwait(condition: Opaque, mutex: Opaque, clock: c_int, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_mutex_timedlock(lock: Opaque, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_mutex_clocklock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_rwlock_timedrdlock(lock: Opaque, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_rwlock_clockrdlock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_rwlock_timedwrlock(lock: Opaque, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_rwlock_clockwrlock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_timedjoin_np(thread: usize, result: Opaque, time: *const Timespec) -> c_int => ENOSYS;
    fn pthread_clockjoin_np(thread: usize, result: Opaque, clock: c_int, time: *const Timespec) -> c_int => ENOSYS;
    fn setitimer(which: c_int, new: *const [Timeval; 2], old: *mut [Timeval; 2]) -> c_int;
    fn getitimer(which: c_int, value: *mut [Timeval; 2]) -> c_int;
    fn timer_create(clock: c_int, event: *const SignalEvent, timer: *mut Opaque) -> c_int;
    fn timer_settime(timer: Opaque, flags: c_int, new: *const [Timespec; 2], old: *mut [Timespec; 2]) -> c_int;
    fn timer_gettime(timer: Opaque, value: *mut [Timespec; 2]) -> c_int;
    fn timer_getoverrun(timer: Opaque) -> c_int;
    fn timer_delete(timer: Opaque) -> c_int;
    fn timerfd_settime(file: c_int, flags: c_int, new: Opaque, old: Opaque) -> c_int;
    fn setsockopt(socket: c_int, level: c_int, name: c_int, value: *const c_void, size: c_uint) -> c_int;
    fn connect(socket: c_int, address: Opaque, size: c_uint) -> c_int;
    fn listen(socket: c_int, backlog: c_int) -> c_int;
    fn fork() -> c_int;
    fn execve(path: *const c_char, arguments: Strings, variables: Strings) -> c_int;
    fn execvpe(name: *const c_char, arguments: Strings, variables: Strings) -> c_int;
    fn fexecve(file: c_int, arguments: Strings, variables: Strings) -> c_int;
    fn execveat(folder: c_int, path: *const c_char, arguments: Strings, variables: Strings, flags: c_int) -> c_int;
    fn system(command: *const c_char) -> c_int;
    fn popen(command: *const c_char, mode: *const c_char) -> Opaque => core::ptr::null_mut();
    fn daemon(keeps_folder: c_int, keeps_streams: c_int) -> c_int;
    fn unshare(flags: c_int) -> c_int;
    fn posix_spawn(child: *mut c_int, path: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int => ENOSYS;
    fn posix_spawnp(child: *mut c_int, name: *const c_char, actions: Opaque, settings: Opaque, arguments: Strings, variables: Strings) -> c_int => ENOSYS;
    fn unlockpt(master: c_int) -> c_int;
    fn openpty(master: *mut c_int, slave: Opaque, name: Opaque, modes: Opaque, size: Opaque) -> c_int;
    fn forkpty(master: *mut c_int, name: Opaque, modes: Opaque, size: Opaque) -> c_int;
}

/// Defines functions that replace those of the C library. Their bodies rely on the contracts of these, such as valid pointers.
macro_rules! replace {
    ($($(#[$note:meta])* fn $name:ident($($argument:ident: $kind:ty),*) -> $result:ty $body:block)*) => {$(
        $(#[$note])*
        #[unsafe(no_mangle)]
        pub(crate) unsafe extern "C" fn $name($($argument: $kind),*) -> $result {
            // SAFETY: the caller keeps the contract of the C function, and its arguments are used only as that function does.
            unsafe { $body }
        }
    )*};
}
