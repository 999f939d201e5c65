//! Replaces the functions that set timers, and those of sockets that would make the kernel use a timer.
//!
//! A timer that only sends a signal gets a slot in the shared page, and the keeper of the clock sends the signal. Any other timer
//! would run in real time, so it is reported to the keeper as foreign. TCP sockets are made to send at once.

use core::ffi::{CStr, c_int, c_uint, c_void};
use core::sync::atomic::Ordering::SeqCst;

use crate::c::{self, CTime, Opaque, SignalEvent, Timespec, Timeval, original};
use crate::page::{AlarmSlot, LATENESS, Obstacle, Page, WAKE_SIGNAL};
use crate::{page, report, time};

const ITIMER_REAL: c_int = 0;
const IPPROTO_TCP: c_int = 6;
const TCP_NODELAY: c_int = 1;
const SIGALRM: c_int = 14;
const FIRST_REAL_TIME_SIGNAL: c_int = 32;
const SIGEV_SIGNAL: c_int = 0;
const SIGEV_NONE: c_int = 1;
const SIGEV_THREAD_ID: c_int = 4;

/// Returns whether this program is ping, which waits with poll(2) if its socket takes no timeout.
fn is_ping() -> bool {
    // SAFETY: the C library points it to a C string before any code of the program runs.
    let name = unsafe { CStr::from_ptr(c::program_invocation_short_name) };
    matches!(name.to_bytes(), b"ping" | b"ping4" | b"ping6")
}

/// Returns the event of a timer with zeros in its unused fields, or `None` if the keeper cannot deliver it.
fn deliverable(event: Option<&SignalEvent>) -> Option<SignalEvent> {
    let Some(&event) = event else {
        return Some(SignalEvent { value: 0, signal: SIGALRM, notify: SIGEV_SIGNAL, thread: 0 });
    };
    match event.notify {
        SIGEV_NONE => Some(SignalEvent { signal: 0, thread: 0, ..event }),
        _ if !(1..=64).contains(&event.signal) || event.signal == WAKE_SIGNAL => None,
        SIGEV_SIGNAL => Some(SignalEvent { thread: 0, ..event }),
        SIGEV_THREAD_ID => Some(event),
        _ => None,
    }
}

/// Claims a slot for timer_create(2). Returns `None` if the timer has to be one of the kernel.
fn create(clock: c_int, event: Option<&SignalEvent>) -> Option<&'static AlarmSlot> {
    let page = page()?;
    time::start_of(page, clock)?;
    let event = deliverable(event)?;

    let slot = new_slot(page, true)?;
    slot.clock.store(clock, SeqCst);
    slot.signal.store(event.signal, SeqCst);
    slot.thread.store(event.thread, SeqCst);
    slot.value.store(event.value, SeqCst);
    slot.interval.store(0, SeqCst);
    Some(slot)
}

/// Claims a free slot for this process. `is_created` says that the timer comes from timer_create(2).
fn new_slot(page: &Page, is_created: bool) -> Option<&AlarmSlot> {
    let process = c::process_id();
    let try_claim = |slot: &&AlarmSlot| slot.process.compare_exchange(0, process, SeqCst, SeqCst).is_ok();
    let Some(slot) = page.alarms.iter().find(try_claim) else {
        page.has_overflowed.store(1, SeqCst);
        return None;
    };
    slot.is_created.store(u32::from(is_created), SeqCst);
    Some(slot)
}

fn free(slot: &AlarmSlot) {
    slot.deadline.store(0, SeqCst);
    slot.process.store(0, SeqCst);
}

/// Frees the timers that a process has from timer_create(2), because they end with an exec.
pub(crate) fn forget_created(page: &Page, process: u32) {
    let is_own =
        |slot: &&AlarmSlot| slot.process.load(SeqCst) == process && slot.is_created.load(SeqCst) != 0;
    page.alarms.iter().filter(is_own).for_each(free);
}

/// Returns the slot of the timer that alarm(2) and setitimer(2) share.
fn process_timer(page: &Page) -> Option<&AlarmSlot> {
    let process = c::process_id();
    page.alarms.iter().find(|slot| slot.process.load(SeqCst) == process && slot.is_created.load(SeqCst) == 0)
}

/// Returns the slot of a timer that [`timer_create`] has made. Its id is its address.
fn created_timer(timer: Opaque) -> Option<(&'static Page, &'static AlarmSlot)> {
    let page = page()?;
    Some((page, page.alarms.iter().find(|slot| core::ptr::eq(*slot, timer.cast()))?))
}

/// Returns the interval of a timer, and the time until it expires.
fn setting<const UNIT: u64>(page: &Page, slot: Option<&AlarmSlot>) -> [CTime<UNIT>; 2] {
    let Some(slot) = slot.filter(|slot| slot.deadline.load(SeqCst) != 0) else {
        return [CTime::from_nanos(0); 2];
    };
    let left = slot.deadline.load(SeqCst).saturating_sub(page.now.load(SeqCst) + LATENESS);
    [slot.interval.load(SeqCst), left.max(UNIT)].map(CTime::from_nanos)
}

/// Sets a timer, or stops it if `delay` is 0.
fn set(page: &Page, slot: &AlarmSlot, interval: u64, delay: u64) {
    slot.interval.store(interval, SeqCst);
    let deadline = if delay == 0 { 0 } else { delay.saturating_add(page.now.load(SeqCst) + LATENESS) };
    slot.deadline.store(deadline, SeqCst);
}

pub(crate) fn note_foreign_timer() {
    report(Obstacle::ForeignTimer);
}

/// Notices a real alarm, which a program without the library has set before it has executed this one.
pub(crate) fn note_inherited_timer() {
    let mut setting = [Timeval::from_nanos(0); 2];
    // SAFETY: the pointer is that of a local value of the right type.
    unsafe { original::getitimer(ITIMER_REAL, &raw mut setting) };
    if setting[1].nanos() != Some(0) {
        note_foreign_timer();
    }
}

/// Switches Nagle's algorithm off, which would hold bytes back until a timer of the peer's kernel has run out.
fn send_at_once(socket: c_int) {
    let on: c_int = 1;
    if page().is_some() {
        // SAFETY: the pointer is that of a local value of this size. Other sockets refuse the option.
        c::keeping_errno(|| unsafe {
            original::setsockopt(
                socket,
                IPPROTO_TCP,
                TCP_NODELAY,
                (&raw const on).cast(),
                size_of::<c_int>() as c_uint,
            )
        });
    }
}

replace! {
    fn getitimer(which: c_int, value: *mut [Timeval; 2]) -> c_int {
        let (Some(page), ITIMER_REAL, Some(value)) = (page(), which, value.as_mut()) else {
            return original::getitimer(which, value);
        };
        *value = setting(page, process_timer(page));
        0
    }

    fn setitimer(which: c_int, new: *const [Timeval; 2], old: *mut [Timeval; 2]) -> c_int {
        let times = new.as_ref().and_then(|[interval, delay]| interval.nanos().zip(delay.nanos()));
        let (Some(page), ITIMER_REAL, Some((interval, delay))) = (page(), which, times) else {
            return original::setitimer(which, new, old);
        };
        let slot = process_timer(page);
        if let Some(old) = old.as_mut() {
            *old = setting(page, slot);
        }
        if delay == 0 {
            if let Some(slot) = slot {
                free(slot);
            }
        } else if let Some(slot) = slot.or_else(|| new_slot(page, false)) {
            set(page, slot, interval, delay);
        }
        0
    }

    fn alarm(seconds: c_uint) -> c_uint {
        let mut old = [Timeval::from_nanos(0); 2];
        setitimer(ITIMER_REAL, &[0, u64::from(seconds) * c::SECOND].map(Timeval::from_nanos), &raw mut old);
        // The kernel rounds to the nearest second, but never says 0 for an alarm that was set.
        let left = old[1].nanos().unwrap_or_default();
        (left.saturating_add(c::SECOND / 2) / c::SECOND).max(u64::from(left > 0)) as c_uint
    }

    fn ualarm(micros: c_uint, interval: c_uint) -> c_uint {
        let mut old = [Timeval::from_nanos(0); 2];
        let new = [interval, micros].map(|micros| Timeval::from_nanos(u64::from(micros) * 1000));
        setitimer(ITIMER_REAL, &raw const new, &raw mut old);
        (old[1].nanos().unwrap_or_default() / 1000) as c_uint
    }

    fn timer_create(clock: c_int, event: *const SignalEvent, timer: *mut Opaque) -> c_int {
        let Some(slot) = create(clock, event.as_ref()) else {
            note_foreign_timer();
            return original::timer_create(clock, event, timer);
        };
        *timer = core::ptr::from_ref(slot).cast_mut().cast();
        0
    }

    fn timer_gettime(timer: Opaque, value: *mut [Timespec; 2]) -> c_int {
        let Some((page, slot)) = created_timer(timer) else { return original::timer_gettime(timer, value) };
        *value = setting(page, Some(slot));
        0
    }

    fn timer_settime(timer: Opaque, flags: c_int, new: *const [Timespec; 2], old: *mut [Timespec; 2]) -> c_int {
        let Some((page, slot)) = created_timer(timer) else { return original::timer_settime(timer, flags, new, old) };
        let Some([interval, end]) = new.as_ref() else { return c::fail(c::EINVAL) };
        let (Some(interval), Some(mut delay)) = (interval.nanos(), end.nanos()) else {
            return c::fail(c::EINVAL);
        };
        if flags & c::TIMER_ABSTIME != 0 && delay != 0 {
            // A time in the past makes the timer expire, while a delay of 0 would stop it.
            delay = time::until(page, slot.clock.load(SeqCst), Some(end)).unwrap_or_default().max(1);
        }
        // The kernel queues one such signal for a timer, but those of the keeper would pile up.
        if interval != 0 && slot.signal.load(SeqCst) >= FIRST_REAL_TIME_SIGNAL {
            note_foreign_timer();
        }

        if let Some(old) = old.as_mut() {
            *old = setting(page, Some(slot));
        }
        set(page, slot, interval, delay);
        0
    }

    /// The keeper does not count the signals of a repeating timer that were lost.
    fn timer_getoverrun(timer: Opaque) -> c_int {
        let Some((_, slot)) = created_timer(timer) else { return original::timer_getoverrun(timer) };
        if slot.interval.load(SeqCst) != 0 {
            note_foreign_timer();
        }
        0
    }

    fn timer_delete(timer: Opaque) -> c_int {
        let Some((_, slot)) = created_timer(timer) else { return original::timer_delete(timer) };
        free(slot);
        0
    }

    fn timerfd_settime(file: c_int, flags: c_int, new: Opaque, old: Opaque) -> c_int {
        note_foreign_timer();
        original::timerfd_settime(file, flags, new, old)
    }

    fn setsockopt(socket: c_int, level: c_int, name: c_int, value: *const c_void, size: c_uint) -> c_int {
        const SOL_SOCKET: c_int = 1;
        // SO_RCVTIMEO and SO_SNDTIMEO, each with its old and its new number.
        const TIMEOUTS: [c_int; 4] = [20, 21, 66, 67];
        // It holds bytes back for a fifth of a real second.
        const TCP_CORK: c_int = 3;
        if level == SOL_SOCKET && TIMEOUTS.contains(&name) && is_ping() {
            return c::fail(c::EINVAL);
        }
        let result = original::setsockopt(socket, level, name, value, size);
        match (result, level, name) {
            (0, SOL_SOCKET, _) if TIMEOUTS.contains(&name) && value.cast::<[i64; 2]>().read_unaligned() != [0; 2] => note_foreign_timer(),
            (0, IPPROTO_TCP, TCP_CORK) if value.cast::<c_int>().read_unaligned() != 0 => note_foreign_timer(),
            // The program may have switched Nagle's algorithm on again.
            (0, IPPROTO_TCP, TCP_NODELAY) => send_at_once(socket),
            _ => {}
        }
        result
    }

    fn connect(socket: c_int, address: Opaque, size: c_uint) -> c_int {
        send_at_once(socket);
        original::connect(socket, address, size)
    }

    /// Accepted sockets inherit the option.
    fn listen(socket: c_int, backlog: c_int) -> c_int {
        send_at_once(socket);
        original::listen(socket, backlog)
    }
}
