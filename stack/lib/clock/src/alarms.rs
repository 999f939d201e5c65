//! Sends the signal of a program's timer.

use std::sync::atomic::Ordering::SeqCst;

use nix::libc;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use crate::page::AlarmSlot;

/// A `siginfo_t` of a timer on 64-bit Linux.
#[derive(Default)]
#[repr(C)]
struct TimerInfo {
    signal: i32,
    errno: i32,
    code: i32,
    padding: i32,
    timer: i32,
    overrun: i32,
    value: u64,
    rest: [u64; 12],
}

/// Makes a timer expire. Its signal fails only for a process that has just ended, which needs none.
pub(crate) fn expire(alarm: &AlarmSlot, process: u32, now: u64) {
    let interval = alarm.interval.load(SeqCst);
    alarm.deadline.store(if interval == 0 { 0 } else { now.saturating_add(interval) }, SeqCst);

    if alarm.is_created.load(SeqCst) == 0 {
        let _ = kill(Pid::from_raw(process.cast_signed()), Signal::SIGALRM);
        return;
    }

    // A program may use the code and the value to tell its timer from a signal that someone has sent.
    let signal = alarm.signal.load(SeqCst);
    let info =
        TimerInfo { signal, code: libc::SI_TIMER, value: alarm.value.load(SeqCst), ..TimerInfo::default() };
    // SAFETY: the calls only read `info`, which has the size of a `siginfo_t`. Signal 0 is not delivered.
    unsafe {
        match alarm.thread.load(SeqCst) {
            0 => libc::syscall(libc::SYS_rt_sigqueueinfo, process, signal, &raw const info),
            thread => libc::syscall(libc::SYS_rt_tgsigqueueinfo, process, thread, signal, &raw const info),
        }
    };
}
