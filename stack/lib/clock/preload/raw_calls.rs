//! System calls that a program makes with syscall(2). The keeper sees those that wait, but not those that read the time, set a timer
//! or start a program.

use core::ffi::{c_int, c_long, c_uint};

use crate::c::{CLOCK_REALTIME, SYS_OPENAT, Strings, Timespec, call_number, original};
use crate::executable::Executable;
use crate::{alarms, clock_files, programs, time};

const CLOCK_GETTIME: c_long = call_number(228, 113);
const GETTIMEOFDAY: c_long = call_number(96, 169);
const TIMES: c_long = call_number(100, 153);
const SYSINFO: c_long = call_number(99, 179);
const ADJTIMEX: c_long = call_number(159, 171);
const CLOCK_ADJTIME: c_long = call_number(305, 266);
const GETITIMER: c_long = call_number(36, 102);
// AArch64 does not have these three calls.
const ALARM: c_long = call_number(37, -1);
const TIME: c_long = call_number(201, -2);
const OPEN: c_long = call_number(2, -3);
const SETITIMER: c_long = call_number(38, 103);
const TIMER_SETTIME: c_long = call_number(223, 110);
const TIMERFD_SETTIME: c_long = call_number(286, 86);
const SETSOCKOPT: c_long = call_number(54, 208);
const EXECVE: c_long = call_number(59, 221);
const EXECVEAT: c_long = call_number(322, 281);
const CLONE: c_long = call_number(56, 220);
const UNSHARE: c_long = call_number(272, 97);

/// Makes a system call.
///
/// # Safety
/// The arguments are valid for this call.
pub(crate) unsafe fn call(number: c_long, [a, b, c, d, e, f]: [usize; 6]) -> c_long {
    // SAFETY: the caller's promise. Each argument is used only as the kernel would use it.
    unsafe {
        // The third argument of execve(2) and the fourth of execveat(2) are the environment, which is replaced.
        let call = |c: usize, d: usize| original::syscall(number, a, b, c, d, e, f);
        match number {
            CLOCK_GETTIME => {
                if let (Some(now), Some(result)) = (time::read(a as c_int), (b as *mut Timespec).as_mut()) {
                    *result = Timespec::from_nanos(now);
                    return 0;
                }
            }
            GETTIMEOFDAY => return time::gettimeofday(a as _, b as _).into(),
            TIME => return time::time(a as _),
            TIMES => return time::times(a as _),
            SYSINFO => return time::sysinfo(a as _).into(),
            ADJTIMEX => return time::correct_state(call(c, d) as c_int, CLOCK_REALTIME, a as _).into(),
            CLOCK_ADJTIME => return time::correct_state(call(c, d) as c_int, a as c_int, b as _).into(),
            GETITIMER => return alarms::getitimer(a as c_int, b as _).into(),
            OPEN | SYS_OPENAT => {
                let file = call(c, d);
                clock_files::check(file != -1, if number == OPEN { a } else { b } as _);
                return file;
            }
            ALARM | SETITIMER | TIMER_SETTIME | TIMERFD_SETTIME => alarms::note_foreign_timer(),
            SETSOCKOPT => {
                return alarms::setsockopt(a as c_int, b as c_int, c as c_int, d as _, e as c_uint).into();
            }
            EXECVE => {
                let program = Executable::at(a as _);
                return programs::execute(program, c as Strings, |variables| {
                    call(variables as usize, d) as c_int
                })
                .into();
            }
            EXECVEAT => {
                let program = Executable::in_folder(a as c_int, b as _);
                return programs::execute(program, d as Strings, |variables| {
                    call(c, variables as usize) as c_int
                })
                .into();
            }
            CLONE | UNSHARE => programs::check_namespaces(a),
            _ => {}
        }
        call(c, d)
    }
}
