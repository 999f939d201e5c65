//! Replaces the functions that read the time, so that they return the time of the page.

use core::ffi::{c_int, c_long};
use core::sync::atomic::Ordering::SeqCst;

use crate::c::{self, Opaque, Timespec, Timeval, original};
use crate::page::{Page, Work};
use crate::{page, waits};

/// Returns what a clock shows at the start, or `None` if it counts processor time (clock_gettime(2)).
pub(crate) fn start_of(page: &Page, clock: c_int) -> Option<u64> {
    match clock {
        // REALTIME, REALTIME_COARSE, REALTIME_ALARM and TAI.
        0 | 5 | 8 | 11 => Some(page.start_date.load(SeqCst)),
        // MONOTONIC, MONOTONIC_RAW, MONOTONIC_COARSE, BOOTTIME and BOOTTIME_ALARM.
        1 | 4 | 6 | 7 | 9 => Some(page.start_uptime.load(SeqCst)),
        _ => None,
    }
}

/// Returns how long it is until a clock shows this time.
pub(crate) fn until(page: &Page, clock: c_int, time: Option<&Timespec>) -> Option<u64> {
    Some(time?.nanos()?.saturating_sub(start_of(page, clock)? + page.now.load(SeqCst)))
}

/// Returns what a clock shows, or `None` if it is a real one.
pub(crate) fn read(clock: c_int) -> Option<u64> {
    let page = page()?;
    let start = start_of(page, clock)?;
    waits::charge(page, Work::ReadClock);
    Some(start + page.now.load(SeqCst))
}

fn date() -> u64 {
    read(c::CLOCK_REALTIME).unwrap_or_else(|| {
        let mut time = Timespec::from_nanos(0);
        // SAFETY: the pointer is that of a local value.
        unsafe { original::clock_gettime(c::CLOCK_REALTIME, &raw mut time) };
        time.nanos().unwrap_or_default()
    })
}

/// The nanoseconds of a tick of times(2). `sysconf(_SC_CLK_TCK)` is 100 on both processors.
const TICK: u64 = c::SECOND / 100;

/// A `struct timeb`.
#[repr(C)]
pub(crate) struct MilliTime {
    seconds: i64,
    millis: u16,
    zone: [i16; 2],
}

/// The start of a `struct timex`.
#[repr(C)]
pub(crate) struct ClockState {
    modes_and_errors: [i64; 5],
    status: c_int,
    tuning: [i64; 3],
    time: Timeval,
}

/// Puts the virtual time into the result of adjtimex(2), and passes its return value on.
///
/// # Safety
/// The pointer is that with which the call was made.
pub(crate) unsafe fn correct_state(result: c_int, clock: c_int, state: *mut ClockState) -> c_int {
    const STA_NANO: c_int = 0x2000;
    if result >= 0
        && let Some(now) = read(clock)
    {
        // SAFETY: the call has succeeded, so it has written there. Both forms of a time have the same layout.
        unsafe {
            let time = &raw mut (*state).time;
            if (*state).status & STA_NANO == 0 {
                time.write(Timeval::from_nanos(now));
            } else {
                time.cast::<Timespec>().write(Timespec::from_nanos(now));
            }
        }
    }
    result
}

/// Does the same for ntp_gettime(3), whose result begins with the time.
///
/// # Safety
/// The pointer is that with which the call was made.
unsafe fn correct_ntp_time(result: c_int, time: *mut Timeval) -> c_int {
    if result >= 0
        && let Some(now) = read(c::CLOCK_REALTIME)
    {
        // SAFETY: the call has succeeded, so it has written there.
        unsafe { time.write(Timeval::from_nanos(now)) };
    }
    result
}

replace! {
    /// The processor times stay real. The result is the time since the start of the machine.
    fn times(used: Opaque) -> c_long {
        let real = original::times(used);
        if real == -1 { real } else { read(c::CLOCK_MONOTONIC).map_or(real, |now| (now / TICK) as c_long) }
    }

    /// The first field is the time since the start of the machine.
    fn sysinfo(uptime: *mut c_long) -> c_int {
        let result = original::sysinfo(uptime);
        if result == 0 && let Some(now) = read(c::CLOCK_MONOTONIC) {
            *uptime = (now / c::SECOND) as c_long;
        }
        result
    }

    fn ftime(time: *mut MilliTime) -> c_int {
        let now = date();
        *time = MilliTime { seconds: (now / c::SECOND) as i64, millis: (now % c::SECOND / 1_000_000) as u16, zone: [0; 2] };
        0
    }

    fn adjtimex(state: *mut ClockState) -> c_int {
        correct_state(original::adjtimex(state.cast()), c::CLOCK_REALTIME, state)
    }

    fn ntp_adjtime(state: *mut ClockState) -> c_int {
        adjtimex(state)
    }

    fn clock_adjtime(clock: c_int, state: *mut ClockState) -> c_int {
        correct_state(original::clock_adjtime(clock, state.cast()), clock, state)
    }

    fn ntp_gettime(time: *mut Timeval) -> c_int {
        correct_ntp_time(original::ntp_gettime(time), time)
    }

    fn ntp_gettimex(time: *mut Timeval) -> c_int {
        correct_ntp_time(original::ntp_gettimex(time), time)
    }

    fn clock_gettime(clock: c_int, time: *mut Timespec) -> c_int {
        let (Some(now), Some(time)) = (read(clock), time.as_mut()) else { return original::clock_gettime(clock, time) };
        *time = Timespec::from_nanos(now);
        0
    }

    fn gettimeofday(time: *mut Timeval, zone: Opaque) -> c_int {
        if let Some(time) = time.as_mut() {
            *time = Timeval::from_nanos(date());
        }
        if let Some(zone) = zone.cast::<[c_int; 2]>().as_mut() {
            *zone = [0; 2];
        }
        0
    }

    fn time(place: *mut i64) -> i64 {
        let seconds = (date() / c::SECOND) as i64;
        if let Some(place) = place.as_mut() {
            *place = seconds;
        }
        seconds
    }

    fn timespec_get(time: *mut Timespec, base: c_int) -> c_int {
        const TIME_UTC: c_int = 1;
        if base == TIME_UTC && clock_gettime(c::CLOCK_REALTIME, time) == 0 { base } else { 0 }
    }
}
