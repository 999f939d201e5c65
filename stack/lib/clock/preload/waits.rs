//! Replaces the functions that wait. Each one writes its deadline into a slot of the page, and calls the original without a timeout.
//! When the virtual clock reaches the deadline, the keeper ends the wait with a signal.
//!
//! The page is the memory that is shared with the keeper, which moves the clock. Most functions have the same three steps:
//! [`Wait::begin`] claims a slot, or returns `None` to leave the call to the original. [`Wait::run`] repeats the original until it
//! has a result of its own. If the deadline comes first, the function returns what it would return after a timeout.

use core::ffi::{c_int, c_long, c_uint};
use core::ptr::{null, null_mut};
use core::sync::atomic::Ordering::SeqCst;

use crate::c::{self, Opaque, SignalAction, SignalSet, Timespec, Timeval, original};
use crate::page::{BUSY_PAUSE, FAR_FUTURE, LATENESS, NEVER, Page, WAKE_SIGNAL, WaitSlot, Work};
use crate::{page, raw_calls, time};

const WAKE_BIT: u64 = 1 << (WAKE_SIGNAL - 1);

/// The nanoseconds that a sleep of no time takes. A program asks for it to let the others go first, for example to let its tool
/// send a logout before it ends that tool.
const YIELD: u64 = 1_000_000;

/// What else can end a wait.
#[derive(Clone, Copy, Eq, PartialEq)]
enum WaitKind {
    /// Nothing but a signal.
    Sleep,
    /// A file descriptor.
    Poll,
    /// A lock, a semaphore, another thread, or a signal that is waited for.
    Lock,
}

/// A wait that the keeper knows of, until this is dropped.
struct Wait {
    page: &'static Page,
    slot: &'static WaitSlot,
    /// The end that the program has asked for.
    end: u64,
    /// Whether the program had blocked the keeper's signal before the wait.
    was_blocked: bool,
}

/// Handles the keeper's signal: it marks the interrupted wait, which can then tell this signal from those of the program.
extern "C" fn on_wake(_: c_int) {
    if let Some(slot) = page().and_then(|page| page.latest_wait(c::thread_id())) {
        slot.is_poked.store(1, SeqCst);
    }
}

/// Counts some work, and makes a busy loop pause. So its time passes by jumps, which keep the order of all deadlines.
pub(crate) fn charge(page: &Page, work: Work) {
    if !page.count(work) {
        return;
    }
    if let Some(wait) = Wait::begin(Some(BUSY_PAUSE), WaitKind::Sleep) {
        // SAFETY: this call has no pointers. Unlike ppoll(3), it is no point at which a thread can be cancelled.
        let sleep = || unsafe { original::syscall(c::SYS_PPOLL, 0, 0, 0, 0, 0, 0) as c_int };
        c::keeping_errno(|| wait.run(sleep));
        page.end_pause();
    }
}

impl Wait {
    /// Returns `None` if the original function is to do the whole job: there is no page, or no valid duration, or no time to wait.
    fn begin(duration: Option<u64>, kind: WaitKind) -> Option<Wait> {
        let page = page()?;
        let duration = duration?;
        if duration == 0 {
            charge(page, Work::ReadClock);
            return None;
        }
        // A pause here could take a signal that is meant to interrupt the wait.
        page.count(Work::ReadClock);
        let end = page.now.load(SeqCst).saturating_add(duration);
        let thread = c::thread_id();
        let try_claim = |slot: &&WaitSlot| slot.thread.compare_exchange(0, thread, SeqCst, SeqCst).is_ok();
        let Some(slot) = page.waits.iter().find(try_claim) else {
            page.has_overflowed.store(1, SeqCst);
            return None;
        };
        slot.process.store(c::process_id(), SeqCst);
        slot.deadline.store(end.saturating_add(LATENESS), SeqCst);
        slot.is_poll.store(u32::from(kind == WaitKind::Poll), SeqCst);
        slot.is_expired.store(0, SeqCst);
        slot.limit[0].store(FAR_FUTURE, SeqCst);
        slot.limit_address.store(slot.limit.as_ptr() as u64, SeqCst);
        slot.serial.store(page.progress.fetch_add(1, SeqCst), SeqCst);
        // The program may have reset or blocked all signals since its last wait.
        let action =
            SignalAction { handler: on_wake, mask: SignalSet::default(), flags: c::SA_RESTART, restorer: 0 };
        let mut old_mask = SignalSet::default();
        // SAFETY: all pointers are those of local values, or of a text in the page that ends with a zero.
        c::keeping_errno(|| unsafe {
            c::sigaction(WAKE_SIGNAL, &raw const action, null_mut());
            c::pthread_sigmask(c::SIG_UNBLOCK, &wake_signal(), &raw mut old_mask);
            // Most other waits end by themselves. The keeper finds the rest when it looks next.
            if kind == WaitKind::Sleep {
                let bell = c::open(page.bell_path.as_ptr().cast(), c::O_RDWR | c::O_NONBLOCK | c::O_CLOEXEC);
                c::write(bell, &0, 1);
                c::close(bell);
            }
        });
        Some(Wait { page, slot, end, was_blocked: old_mask.0[0] & WAKE_BIT != 0 })
    }

    /// Repeats a call that the keeper interrupts, and returns its result, or `None` when the deadline has come.
    fn run(&self, mut call: impl FnMut() -> c_int) -> Option<c_int> {
        let errno = c::errno();
        let is_expired = || self.slot.is_expired.load(SeqCst) != 0;
        while !is_expired() {
            self.slot.is_poked.store(0, SeqCst);
            let result = call();
            let has_no_result = result == -1 && matches!(c::errno(), c::EINTR | c::ETIMEDOUT);
            let was_ended_by_keeper = has_no_result && (is_expired() || self.slot.is_poked.load(SeqCst) != 0);
            if !was_ended_by_keeper {
                return Some(result);
            }
            // Restore errno, because the program must not notice the interruption.
            c::fail(errno);
        }
        None
    }

    fn left(&self) -> u64 {
        self.end.saturating_sub(self.page.now.load(SeqCst))
    }

    /// Returns the timeout for a function that needs one. It is in the far future until the keeper moves it to the past.
    fn limit(&self) -> *const Timespec {
        self.slot.limit.as_ptr().cast()
    }
}

impl Drop for Wait {
    fn drop(&mut self) {
        self.page.progress.fetch_add(1, SeqCst);
        self.slot.thread.store(0, SeqCst);
        if self.was_blocked {
            // SAFETY: the pointer is that of a local value.
            unsafe { c::pthread_sigmask(c::SIG_BLOCK, &wake_signal(), null_mut()) };
        }
    }
}

/// Frees the slots of the main thread of a process.
pub(crate) fn forget_all(page: &Page, process: u32) {
    for slot in &page.waits {
        if slot.thread.load(SeqCst) == process {
            slot.thread.store(0, SeqCst);
        }
    }
}

fn wake_signal() -> SignalSet {
    let mut set = SignalSet::default();
    set.0[0] = WAKE_BIT;
    set
}

/// Returns the program's mask for a wait, without our signal.
fn without_wake(mask: Option<&SignalSet>) -> Option<SignalSet> {
    let mut mask = *mask?;
    mask.0[0] &= !WAKE_BIT;
    Some(mask)
}

fn pointer<T>(value: &Option<T>) -> *const T {
    value.as_ref().map_or(null(), core::ptr::from_ref)
}

/// Returns the duration of a timeout, where none means no limit.
fn timeout<const UNIT: u64>(time: Option<&c::CTime<UNIT>>) -> Option<u64> {
    time.map_or(Some(NEVER), c::CTime::nanos)
}

fn from_millis(millis: c_int) -> Option<Timespec> {
    Some(Timespec::from_nanos(u64::try_from(millis).ok()? * 1_000_000))
}

/// Returns a time in the past if the deadline has come on the virtual clock, and `time` otherwise. On the real clock, that deadline
/// may be far ahead.
fn past_or(time: *const Timespec, duration: Option<u64>) -> *const Timespec {
    static PAST: [i64; 2] = [0; 2];
    if duration == Some(0) { PAST.as_ptr().cast() } else { time }
}

/// Calls a function that goes on waiting after a signal, until this clock shows this time.
fn with_limit(clock: c_int, time: Option<&Timespec>, call: impl FnOnce(*const Timespec) -> c_int) -> c_int {
    let duration = page().and_then(|page| time::until(page, clock, time));
    match Wait::begin(duration, WaitKind::Lock) {
        Some(wait) => call(wait.limit()),
        None => call(past_or(time.map_or(null(), core::ptr::from_ref), duration)),
    }
}

replace! {
    fn clock_nanosleep(clock: c_int, flags: c_int, time: *const Timespec, left: *mut Timespec) -> c_int {
        let is_absolute = flags & c::TIMER_ABSTIME != 0;
        let duration = page().and_then(|page| {
            time::start_of(page, clock)?;
            if is_absolute { time::until(page, clock, time.as_ref()) } else { time.as_ref()?.nanos() }
        });
        let duration = duration.map(|nanos| if nanos == 0 { YIELD } else { nanos });
        let Some(wait) = Wait::begin(duration, WaitKind::Sleep) else {
            return original::clock_nanosleep(clock, flags, past_or(time, duration), left);
        };
        let interruption = c::keeping_errno(|| wait.run(|| original::ppoll(null_mut(), 0, null(), null())));
        if interruption.is_none() {
            return 0;
        }
        if !is_absolute && let Some(left) = left.as_mut() {
            *left = Timespec::from_nanos(wait.left());
        }
        c::EINTR
    }

    fn nanosleep(time: *const Timespec, left: *mut Timespec) -> c_int {
        match clock_nanosleep(c::CLOCK_MONOTONIC, 0, time, left) {
            0 => 0,
            error => c::fail(error),
        }
    }

    fn usleep(micros: c_uint) -> c_int {
        nanosleep(&Timespec::from_nanos(u64::from(micros) * 1000), null_mut())
    }

    fn sleep(seconds: c_uint) -> c_uint {
        let mut left = Timespec::from_nanos(0);
        nanosleep(&Timespec::from_nanos(u64::from(seconds) * c::SECOND), &raw mut left);
        (left.nanos().unwrap_or_default() / c::SECOND) as c_uint
    }

    fn ppoll(files: Opaque, count: usize, time: *const Timespec, mask: *const SignalSet) -> c_int {
        let kind = if count == 0 { WaitKind::Sleep } else { WaitKind::Poll };
        let Some(wait) = Wait::begin(timeout(time.as_ref()), kind) else {
            return original::ppoll(files, count, time, mask);
        };
        let mask = without_wake(mask.as_ref());
        wait.run(|| original::ppoll(files, count, null(), pointer(&mask)))
            .unwrap_or_else(|| original::ppoll(files, count, &Timespec::from_nanos(0), null()))
    }

    fn poll(files: Opaque, count: usize, millis: c_int) -> c_int {
        ppoll(files, count, pointer(&from_millis(millis)), null())
    }

    fn __poll_chk(files: Opaque, count: usize, millis: c_int, _size: usize) -> c_int {
        poll(files, count, millis)
    }

    fn __ppoll_chk(files: Opaque, count: usize, time: *const Timespec, mask: *const SignalSet, _size: usize) -> c_int {
        ppoll(files, count, time, mask)
    }

    fn pselect(count: c_int, read: Opaque, write: Opaque, other: Opaque, time: *const Timespec, mask: *const SignalSet) -> c_int {
        let kind = if count == 0 { WaitKind::Sleep } else { WaitKind::Poll };
        let Some(wait) = Wait::begin(timeout(time.as_ref()), kind) else {
            return original::pselect(count, read, write, other, time, mask);
        };
        let mask = without_wake(mask.as_ref());
        // An interrupted call leaves the sets as they were. The last one clears them.
        wait.run(|| original::pselect(count, read, write, other, null(), pointer(&mask)))
            .unwrap_or_else(|| original::pselect(count, read, write, other, &Timespec::from_nanos(0), null()))
    }

    fn select(count: c_int, read: Opaque, write: Opaque, other: Opaque, time: *mut Timeval) -> c_int {
        let (Some(page), Some(duration)) = (page(), timeout(time.as_ref())) else {
            return original::select(count, read, write, other, time);
        };
        let end = page.now.load(SeqCst).saturating_add(duration);
        let limit = (!time.is_null()).then(|| Timespec::from_nanos(duration));
        let result = pselect(count, read, write, other, pointer(&limit), null());
        // Linux leaves the remaining time there.
        if let Some(time) = time.as_mut() {
            *time = Timeval::from_nanos(end.saturating_sub(page.now.load(SeqCst)));
        }
        result
    }

    fn epoll_pwait(file: c_int, events: Opaque, count: c_int, millis: c_int, mask: *const SignalSet) -> c_int {
        let Some(wait) = Wait::begin(timeout(from_millis(millis).as_ref()), WaitKind::Poll) else {
            return original::epoll_pwait(file, events, count, millis, mask);
        };
        let mask = without_wake(mask.as_ref());
        wait.run(|| original::epoll_pwait(file, events, count, -1, pointer(&mask))).unwrap_or(0)
    }

    fn epoll_wait(file: c_int, events: Opaque, count: c_int, millis: c_int) -> c_int {
        epoll_pwait(file, events, count, millis, null())
    }

    fn sigtimedwait(set: *const SignalSet, info: Opaque, time: *const Timespec) -> c_int {
        let Some(wait) = Wait::begin(time.as_ref().and_then(Timespec::nanos), WaitKind::Lock) else {
            return original::sigtimedwait(set, info, time);
        };
        let set = without_wake(set.as_ref());
        wait.run(|| original::sigtimedwait(pointer(&set), info, null())).unwrap_or_else(|| c::fail(c::EAGAIN))
    }

    fn sem_clockwait(semaphore: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        let duration = page().and_then(|page| time::until(page, clock, time.as_ref()));
        let Some(wait) = Wait::begin(duration, WaitKind::Lock) else {
            return original::sem_clockwait(semaphore, clock, past_or(time, duration));
        };
        wait.run(|| original::sem_timedwait(semaphore, wait.limit())).unwrap_or_else(|| c::fail(c::ETIMEDOUT))
    }

    fn sem_timedwait(semaphore: Opaque, time: *const Timespec) -> c_int {
        let duration = page().and_then(|page| time::until(page, c::CLOCK_REALTIME, time.as_ref()));
        let Some(wait) = Wait::begin(duration, WaitKind::Lock) else {
            return original::sem_timedwait(semaphore, past_or(time, duration));
        };
        wait.run(|| original::sem_timedwait(semaphore, wait.limit())).unwrap_or_else(|| c::fail(c::ETIMEDOUT))
    }

    fn pthread_cond_clockwait(condition: Opaque, mutex: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        with_limit(clock, time.as_ref(), |limit| original::pthread_cond_clockwait(condition, mutex, clock, limit))
    }

    fn pthread_cond_timedwait(condition: Opaque, mutex: Opaque, time: *const Timespec) -> c_int {
        // The condition's clock is private. But the date is decades ahead of the uptime, so the value shows which one it is.
        let is_date = page().zip(time.as_ref().and_then(Timespec::nanos)).is_some_and(|(page, end)| end > page.start_date.load(SeqCst) / 2);
        let clock = if is_date { c::CLOCK_REALTIME } else { c::CLOCK_MONOTONIC };
        with_limit(clock, time.as_ref(), |limit| original::pthread_cond_timedwait(condition, mutex, limit))
    }

    fn pthread_mutex_timedlock(lock: Opaque, time: *const Timespec) -> c_int {
        with_limit(c::CLOCK_REALTIME, time.as_ref(), |limit| original::pthread_mutex_timedlock(lock, limit))
    }

    fn pthread_mutex_clocklock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        with_limit(clock, time.as_ref(), |limit| original::pthread_mutex_clocklock(lock, clock, limit))
    }

    fn pthread_rwlock_timedrdlock(lock: Opaque, time: *const Timespec) -> c_int {
        with_limit(c::CLOCK_REALTIME, time.as_ref(), |limit| original::pthread_rwlock_timedrdlock(lock, limit))
    }

    fn pthread_rwlock_clockrdlock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        with_limit(clock, time.as_ref(), |limit| original::pthread_rwlock_clockrdlock(lock, clock, limit))
    }

    fn pthread_rwlock_timedwrlock(lock: Opaque, time: *const Timespec) -> c_int {
        with_limit(c::CLOCK_REALTIME, time.as_ref(), |limit| original::pthread_rwlock_timedwrlock(lock, limit))
    }

    fn pthread_rwlock_clockwrlock(lock: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        with_limit(clock, time.as_ref(), |limit| original::pthread_rwlock_clockwrlock(lock, clock, limit))
    }

    fn pthread_timedjoin_np(thread: usize, result: Opaque, time: *const Timespec) -> c_int {
        with_limit(c::CLOCK_REALTIME, time.as_ref(), |limit| original::pthread_timedjoin_np(thread, result, limit))
    }

    fn pthread_clockjoin_np(thread: usize, result: Opaque, clock: c_int, time: *const Timespec) -> c_int {
        with_limit(clock, time.as_ref(), |limit| original::pthread_clockjoin_np(thread, result, clock, limit))
    }

    /// Rust's standard library and GLib wait for a futex with this function.
    fn syscall(number: c_long, a: usize, operation: usize, c: usize, time: usize, e: usize, f: usize) -> c_long {
        const WAIT: usize = 0;
        const WAIT_BITSET: usize = 9;
        const ON_REALTIME: usize = 256;
        const COMMAND_MASK: usize = 0x7f;
        let call = |time: usize| original::syscall(number, a, operation, c, time, e, f);
        let limit = time as *const Timespec;
        let clock = if operation & ON_REALTIME == 0 { c::CLOCK_MONOTONIC } else { c::CLOCK_REALTIME };
        let duration = match (number, operation & COMMAND_MASK) {
            (c::SYS_FUTEX, WAIT) => page().and_then(|_| limit.as_ref()?.nanos()),
            (c::SYS_FUTEX, WAIT_BITSET) => page().and_then(|page| time::until(page, clock, limit.as_ref())),
            _ => return raw_calls::call(number, [a, operation, c, time, e, f]),
        };
        let Some(wait) = Wait::begin(duration, WaitKind::Lock) else { return call(past_or(limit, duration) as usize) };
        wait.run(|| call(wait.limit() as usize) as c_int).unwrap_or_else(|| c::fail(c::ETIMEDOUT)).into()
    }
}
